use redrill_cluster::key_slot;

use super::*;
use crate::contract::reply::Reply;
use crate::view::ReadBack;

/// A client that connects and has not sent anything yet.
const NEWCOMER: ClientId = ClientId(77);

impl Lone {
    /// The reply to `GET` for a new client. Checks that reading back returns the same.
    fn reads(&mut self, key: &str) -> String {
        let read_back = self.read_back(key, false);
        self.connect(NEWCOMER);
        let answer = self.ask_as(NEWCOMER, &format!("GET {key}"));
        self.give(Input::ClientClosed { client: NEWCOMER });
        assert_eq!(read_back, answer, "answer to GET {key}");
        answer
    }

    /// The same after `ASKING`.
    fn reads_asking(&mut self, key: &str) -> String {
        let read_back = self.read_back(key, true);
        self.connect(NEWCOMER);
        self.ask_as(NEWCOMER, "ASKING");
        let answer = self.ask_as(NEWCOMER, &format!("GET {key}"));
        self.give(Input::ClientClosed { client: NEWCOMER });
        assert_eq!(read_back, answer, "answer to ASKING, GET {key}");
        answer
    }

    /// The result of reading back, as readable text. Empty if there would be no reply.
    fn read_back(&self, key: &str, asking: bool) -> String {
        let key = Word::from(key.to_owned());
        let Some(read_back) = self.node.view().read_back(&key, asking) else {
            return String::new();
        };
        shown(&match read_back {
            ReadBack::Value(value) => Reply::Bulk(value.clone()),
            ReadBack::Nil => Reply::Nil,
            ReadBack::Error(text) => Reply::Error(text.into()),
        })
    }
}

#[test]
fn reading_back_matches_the_reply_to_get() {
    let mut lone = serving();
    let other = lone.know(2, NodeFlags::MASTER);
    lone.ask("SET mine 1");
    lone.ask("RPUSH list 1");
    assert_eq!(lone.reads("mine"), "\"1\"");
    assert_eq!(lone.reads("missing"), "(nil)");
    assert!(lone.reads("list").starts_with("-WRONGTYPE"));
    lone.node
        .cluster
        .set_migrating(&mut lone.node.data, key_slot(b"mine"), other);
    assert_eq!(lone.reads("mine"), "\"1\"");
    assert!(lone.reads("{mine}gone").starts_with("-ASK "));
    lone.node
        .cluster
        .arrange()
        .set_owner(key_slot(b"foo"), Some(other));
    assert_eq!(lone.reads("foo"), "-MOVED 12182 10.0.0.2:7002");
    lone.node
        .cluster
        .set_importing(&mut lone.node.data, key_slot(b"foo"), other);
    assert_eq!(lone.reads("foo"), "-MOVED 12182 10.0.0.2:7002");
    assert_eq!(lone.reads_asking("foo"), "(nil)");
    lone.node
        .cluster
        .arrange()
        .set_owner(key_slot(b"nobody"), None);
    assert_eq!(lone.reads("nobody"), "-CLUSTERDOWN Hash slot not served");
    lone.node.cluster.arrange().set_ok(false);
    assert!(lone.reads("mine").starts_with("-CLUSTERDOWN"));
}

#[test]
fn the_value_of_an_own_key_is_known_although_the_cluster_is_down() {
    let mut lone = serving();
    let other = lone.know(2, NodeFlags::MASTER);
    lone.ask("SET mine 1");
    lone.ask("SET foo 2");
    let foo = key_slot(b"foo");
    lone.node.cluster.arrange().set_owner(foo, Some(other));
    lone.node.cluster.arrange().set_ok(false);
    let view = lone.node.view();
    let one = Word::from_static(b"1");
    let mine = view.stored(&Word::from_static(b"mine"));
    assert_eq!(mine, Some(ReadBack::Value(&one)));
    assert_eq!(view.stored(&Word::from_static(b"foo")), None);
}

#[test]
fn reading_back_from_a_replica_matches_its_reply() {
    let mut lone = serving();
    lone.become_replica();
    assert_eq!(lone.reads("foo"), "-MOVED 12182 10.0.0.2:7002");
}

#[test]
fn reading_back_needs_no_password() {
    let mut lone = serving();
    lone.ask("SET mine 1");
    lone.ask("CONFIG SET requirepass secret");
    assert_eq!(lone.read_back("mine", false), "\"1\"");
}

#[test]
fn nothing_is_read_back_while_all_clients_are_paused() {
    let mut lone = serving();
    lone.ask("SET mine 1");
    lone.ask("CLIENT PAUSE 100 WRITE");
    assert_eq!(lone.reads("mine"), "\"1\"");
    lone.ask("CLIENT PAUSE 100 ALL");
    assert_eq!(lone.reads("mine"), "");
}

#[test]
fn reading_back_has_no_side_effects() {
    let mut lone = serving();
    lone.ask("SET mine 1 PX 10");
    lone.pass_ms(11);
    lone.give(Input::TurnEnd);
    let before = lone.ask("INFO stats");
    assert_eq!(lone.read_back("mine", false), "(nil)");
    assert_eq!(lone.read_back("missing", false), "(nil)");
    let untouched = lone.ask("DBSIZE");
    let hits = |info: &str| {
        let lines = info.lines().filter(|line| line.starts_with("keyspace_"));
        lines.map(str::to_owned).collect::<Vec<String>>()
    };
    assert_eq!(hits(&lone.ask("INFO stats")), hits(&before));
    assert_eq!(untouched, "1");
}
