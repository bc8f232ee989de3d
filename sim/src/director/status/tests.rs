//! The answers were recorded in a cluster of two masters and one replica. The first master has two keys, a migrating and
//! an importing slot, `maxmemory 1` and `min-replicas-to-write 2`. Its replica answered 3.5 s after it was killed.

use redrill_node::SlotRange;

use super::*;

const REDIS_7_0: &str = include_str!("answers/redis-7.0.txt");
const REDIS_8_8: &str = include_str!("answers/redis-8.8.txt");
const VALKEY_9_1: &str = include_str!("answers/valkey-9.1.txt");

/// The three answers of the master, and then those of the replica.
fn answers(file: &str) -> Vec<String> {
    let answers = file.split("===\n");
    answers.map(|text| text.replace('\n', "\r\n")).collect()
}

fn statuses(answers: &[String]) -> [ServerStatus; 2] {
    [0, 3].map(|at| ServerStatus::parse(&answers[at], &answers[at + 1], &answers[at + 2]).unwrap())
}

#[test]
fn the_tables_of_real_servers_are_read() {
    for file in [REDIS_7_0, REDIS_8_8, VALKEY_9_1] {
        let [master, replica] = statuses(&answers(file));
        let myself = master.myself();
        assert!(myself.votes() && myself.config_epoch == 1 && master.node_count() == 3);
        let (first, last) = (0, 8191);
        assert_eq!(myself.slots.ranges(), [SlotRange { first, last }]);
        assert_eq!(Vec::from_iter(master.importing().iter()), [9000]);
        let open = master.nodes().iter().flat_map(|node| &node.migrating);
        assert_eq!(Vec::from_iter(open.map(|it| it.0)), [7]);
        assert!(master.info.state_ok && !replica.info.state_ok);

        assert_eq!(replica.myself().master, Some(myself.id));
        let killed = replica.peers().find(|peer| peer.id == myself.id).unwrap();
        assert!(killed.is_failing() && !killed.is_failed() && killed.ping_sent.is_some());
        assert_eq!(killed.address, myself.address);
        let unlinked = replica.nodes().iter().filter(|node| !node.link_up);
        assert_eq!(Vec::from_iter(unlinked.map(|it| it.id)), [myself.id]);
    }
}

#[test]
fn the_info_of_real_servers_is_read() {
    // Of Redis 6.2 we have `INFO` only, from a master and a replica without a cluster.
    let mut old = answers(REDIS_7_0);
    let info = answers(include_str!("answers/redis-6.2-info.txt"));
    (old[2], old[5]) = (info[0].clone(), info[1].clone());
    for answers in [REDIS_7_0, REDIS_8_8, VALKEY_9_1]
        .map(answers)
        .iter()
        .chain([&old])
    {
        let [master, replica] = statuses(answers).map(|status| status.info);
        assert_eq!((master.keys, replica.keys), (2, 2));
        assert_eq!(master.replication_id, replica.replication_id);
        assert!(master.replication_offset > 0);
        assert_eq!(master.replication_offset, replica.replication_offset);
        assert_eq!(master.is_out_of_memory, Some(true));
        assert_eq!(replica.is_out_of_memory, Some(false));
        assert!(!replica.in_sync && matches!(replica.data_age_s, Some(3 | 4)));
    }
}

#[test]
fn what_a_server_does_not_tell_is_unknown() {
    let told = |file| {
        let info = statuses(&answers(file))[0].info;
        (info.bus_bytes_sent, info.migrates_slots, info.data_version)
    };
    assert_eq!(told(REDIS_7_0), (None, None, None));
    assert_eq!(told(REDIS_8_8), (None, Some(false), None));
    assert_eq!(told(VALKEY_9_1), (Some(122_600), None, None));
}

#[test]
fn the_settings_decide_whether_one_replica_is_enough() {
    let [master, _] = statuses(&answers(REDIS_7_0));
    let lacks_replicas = |min_replicas_to_write| {
        let config = Config {
            min_replicas_to_write,
            ..Config::default()
        };
        master
            .clone()
            .with_config(config.into())
            .info
            .lacks_replicas
    };
    assert_eq!(master.info.lacks_replicas, None);
    assert_eq!([1, 2].map(lacks_replicas), [Some(false), Some(true)]);
}

#[test]
fn an_error_instead_of_an_answer_is_no_status() {
    let answers = answers(REDIS_7_0);
    for refused in 0..3 {
        let mut texts = [0, 1, 2].map(|at| answers[at].as_str());
        texts[refused] = "BUSY Redis is busy running a script.";
        assert!(ServerStatus::parse(texts[0], texts[1], texts[2]).is_err());
    }
}
