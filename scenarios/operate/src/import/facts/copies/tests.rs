//! m2 has ended at second 1000, and has the replicas r2a and r2b. We ask at second 1100.

use std::collections::BTreeMap;

use redrill_node::NodeId;

use super::choice::{Choice, Kept};
use crate::import::facts::imported::Imported;
use crate::import::facts::logged::Logged;
use crate::import::facts::paste::{LeftOut, Material};
use crate::import::tests::{cluster, id, list};
use crate::import::{NodeAnswers, RealCluster};

const M2: u8 = 2;
const R2A: u8 = 5;
const R2B: u8 = 7;

/// The replicas are down unless they have an `INFO`.
#[derive(Default)]
struct Evidence {
    infos: BTreeMap<u8, String>,
    looks: String,
    /// The offsets that m1 has last heard of.
    heard: BTreeMap<u8, u64>,
    /// Whether m2 runs again.
    has_restarted: bool,
    logged: Vec<Logged>,
    /// Whether r2a is listed as a dead master without slots.
    has_former_master: bool,
    keep: Vec<String>,
    gone: Vec<String>,
}

fn node_id(node: u8) -> NodeId {
    NodeId::from_hex(id(node).as_bytes()).unwrap()
}

fn history(letter: char) -> String {
    letter.to_string().repeat(40)
}

/// `down_s` is the time since the end of its link, or -1.
fn replica(keys: u64, letter: char, offset: u64, down_s: i64) -> String {
    format!(
        "server_time_usec:1100000000\nloading:0\nrole:slave\nmaster_link_status:down\n\
         master_link_down_since_seconds:{down_s}\nmaster_replid:{}\nmaster_repl_offset:{offset}\ndb0:keys={keys}\n",
        history(letter)
    )
}

fn snapshot(keys: u64, letter: char, offset: u64) -> String {
    let id = history(letter);
    format!("snapshot-keys={keys} snapshot-time=900 snapshot-id={id} snapshot-offset={offset}")
}

fn appended(time_s: u64) -> String {
    format!("base-keys=0 base-time=10 aof-time={time_s} aof-bytes=5000")
}

/// r2b is gone, which leaves two copies.
fn pair() -> Evidence {
    Evidence::default().gone("r2b")
}

impl Evidence {
    fn info(mut self, node: u8, info: String) -> Self {
        self.infos.insert(node, info);
        self
    }

    fn look(mut self, node: u8, fields: &str) -> Self {
        self.looks += &format!("redrill-files {} at=1100 {fields} end\n", id(node));
        self
    }

    fn heard(mut self, node: u8, offset: u64) -> Self {
        self.heard.insert(node, offset);
        self
    }

    /// It has run for 50 s, and no node has heard of its replicas for longer.
    fn restarted(mut self, keys: u64, fields: &str) -> Self {
        self.has_restarted = true;
        let info = format!(
            "server_time_usec:1100000000\nuptime_in_seconds:50\nloading:0\nrole:master\ncluster_enabled:1\n\
             master_replid:{}\n{fields}\ndb0:keys={keys}\n",
            history('f')
        );
        self.info(M2, info)
    }

    fn logged(mut self, fact: Logged) -> Self {
        self.logged.push(fact);
        self
    }

    fn gone(mut self, name: &str) -> Self {
        self.gone.push(name.to_owned());
        self
    }

    fn keep(mut self, name: &str) -> Self {
        self.keep.push(name.to_owned());
        self
    }

    fn list(&self) -> String {
        let flags = |node| {
            if self.infos.contains_key(&node) {
                ""
            } else {
                ",fail"
            }
        };
        let second = format!(
            "{} 10.0.0.7:6379@16379 slave{} {} 0 0 2 connected\n",
            id(R2B),
            flags(R2B),
            id(M2)
        );
        let mut text = list(&[
            (M2, if self.has_restarted { "" } else { ",fail" }),
            (R2A, flags(R2A)),
        ]) + &second;
        if self.has_former_master {
            text = text.replacen(
                &format!("slave,fail {} 0 0 2", id(M2)),
                "master,fail - 0 0 1",
                1,
            );
        }
        text.replace(
            "master,fail - 0 0 2 connected",
            "master,fail - 1000500 999500 2 disconnected",
        )
    }

    fn read(&self) -> Result<RealCluster, String> {
        let answers = self.infos.iter().map(|(node, info)| {
            let mut answers = NodeAnswers::default();
            answers.set_info(info);
            (node_id(*node), answers)
        });
        let mut answers: BTreeMap<NodeId, NodeAnswers> = answers.collect();
        for (node, offset) in &self.heard {
            let words = ["id", &id(*node), "replication-offset", &offset.to_string()];
            answers.entry(node_id(1)).or_default().set_shards(&words);
        }
        let known = cluster(&self.list()).with_answers(answers);
        let mut material = Material::default();
        material.add("files.txt", &self.looks);
        let mut known = material.sort(Some(known)).cluster;
        known.add_logged(self.logged.iter().map(|fact| (node_id(M2), *fact)));
        known.tell(&self.keep, &self.gone)?;
        Ok(known)
    }

    #[track_caller]
    fn gives(&self, wanted: &str) {
        let known = self.read().unwrap();
        let imported = Imported::new(&known, &[]).unwrap();
        let names = |nodes: Vec<usize>| imported.names(nodes).join(" ");
        let choice = match imported.shards_at_stake()[0].choice() {
            Choice::Keep(kept) => {
                let Kept { copy, at_risk } = *kept;
                let kept = names(Vec::from_iter(copy.map(|copy| copy.node)));
                format!("keep [{kept}], save [{}]", names(at_risk))
            }
            Choice::Look(copies) => {
                format!(
                    "look at {}",
                    names(copies.iter().map(|copy| copy.node).collect())
                )
            }
            Choice::Diverged(_) => "diverged".to_owned(),
            Choice::Disputed(_) => "disputed".to_owned(),
            Choice::Unordered => "unordered".to_owned(),
        };
        assert_eq!(choice, wanted);
    }
}

#[test]
fn a_replica_with_the_last_offset_heard_of_its_master_is_kept_but_proves_nothing() {
    let linked = || pair().info(R2A, replica(300, 'a', 900, 100));
    linked().heard(M2, 900).gives("keep [r2a], save [m2]");
    linked().heard(M2, 901).gives("look at m2");
    linked().gives("look at m2");
}

#[test]
fn a_later_append_only_file_of_the_master_outweighs_the_offset_that_was_heard() {
    let of_master = |time_s| {
        let linked = pair().info(R2A, replica(300, 'a', 900, 100));
        linked.heard(M2, 900).look(M2, &appended(time_s))
    };
    of_master(990).gives("keep [r2a], save [m2]");
    of_master(1010).gives("keep [m2], save [r2a]");
}

#[test]
fn a_shorter_append_only_file_is_not_kept_whatever_its_time() {
    let of_master = |fields: &str| pair().look(M2, fields).look(R2A, &appended(1000));
    let cut = |time_s| appended(time_s).replace("bytes=5000", "bytes=2500");
    of_master(&cut(1000)).gives("keep [r2a], save [m2]");
    of_master(&cut(1005)).gives("disputed");
    let rewritten = "base-keys=70 base-time=900 aof-time=1005 aof-bytes=10";
    of_master(rewritten).gives("keep [m2], save [r2a]");
}

#[test]
fn a_master_that_has_restarted_is_replaced_only_by_a_copy_that_was_seen_to_have_more() {
    let loaded = format!("master_replid2:{}\nsecond_repl_offset:501", history('a'));
    let master = |offset| pair().restarted(100, &format!("{loaded}\nmaster_repl_offset:{offset}"));
    master(500).gives("look at r2a");
    for (offset, of_replica, wanted) in [
        (500, snapshot(100, 'a', 500), "keep [m2], save []"),
        (500, snapshot(200, 'a', 900), "keep [r2a], save [m2]"),
        (500, snapshot(100, 'a', 528), "keep [m2], save [r2a]"),
        (700, snapshot(200, 'a', 900), "keep [m2], save [r2a]"),
    ] {
        master(offset).look(R2A, &of_replica).gives(wanted);
    }
    let empty = || pair().restarted(0, "");
    empty().gives("look at r2a");
    empty().keep("r2a").gives("keep [r2a], save [m2 r2a]");
    empty()
        .look(R2A, &snapshot(200, 'a', 900))
        .gives("keep [r2a], save [m2]");
}

#[test]
fn a_running_replica_counts_until_it_has_copied_the_master_that_has_restarted() {
    let loaded = format!(
        "master_replid2:{}\nsecond_repl_offset:101\nmaster_repl_offset:100",
        history('a')
    );
    let beside = |history| {
        let stopped = Evidence::default()
            .restarted(10, &loaded)
            .look(R2A, &snapshot(100, 'a', 500));
        stopped.info(R2B, replica(300, history, 900, 50))
    };
    beside('a').gives("keep [r2b], save [m2]");
    beside('f').gives("keep [r2a], save [m2]");
}

#[test]
fn the_late_file_of_a_full_sync_is_no_reason_to_stop_a_master_with_the_same_keys() {
    let synced = |keys: u64| {
        let file = format!("base-keys={keys} base-time=990 aof-time=990 aof-bytes=0");
        let master = pair().restarted(100, "aof_enabled:1");
        master.look(M2, &appended(900)).look(R2A, &file)
    };
    synced(100).gives("keep [m2], save [r2a]");
    synced(101).gives("keep [r2a], save [m2]");
}

#[test]
fn an_empty_node_must_be_saved_if_a_look_shows_a_snapshot_that_it_has_not_loaded() {
    let empty = replica(0, 'c', 0, -1) + "aof_enabled:1\n";
    let beside = pair().info(R2A, empty).look(M2, &appended(1000));
    beside.gives("keep [m2], save []");
    beside
        .look(R2A, &snapshot(300, 'a', 900))
        .gives("keep [m2], save [r2a]");
}

#[test]
fn a_link_that_ended_earlier_or_timed_out_or_never_began_proves_nothing() {
    for down_s in [104, 40, -1] {
        pair()
            .info(R2A, replica(300, 'a', 900, down_s))
            .heard(M2, 900)
            .gives("look at m2");
    }
}

#[test]
fn a_master_that_may_have_restarted_empty_is_no_reason_to_overwrite_a_dead_replica() {
    let in_sync = Evidence::default()
        .info(R2A, replica(3, 'b', 90, 100))
        .heard(M2, 90);
    in_sync.gives("look at m2 r2b");
    let seen = in_sync.look(R2B, &snapshot(300, 'a', 900));
    seen.look(M2, &snapshot(3, 'b', 90)).gives("diverged");
}

#[test]
fn within_one_history_the_highest_offset_wins_even_with_fewer_keys() {
    let restarted = || pair().info(R2A, replica(200, 'a', 500, -1));
    restarted()
        .look(M2, &snapshot(9, 'a', 900))
        .gives("keep [m2], save []");
    restarted()
        .look(M2, &snapshot(900, 'a', 400))
        .gives("keep [r2a], save []");
}

#[test]
fn a_history_that_continues_another_contains_it_only_up_to_their_fork() {
    let info = replica(300, 'b', 900, -1)
        + &format!("master_replid2:{}\nsecond_repl_offset:501\n", history('a'));
    let continued = || pair().info(R2A, info.clone());
    continued()
        .look(M2, &snapshot(200, 'a', 500))
        .gives("keep [r2a], save []");
    continued()
        .look(M2, &snapshot(200, 'a', 501))
        .gives("diverged");
}

#[test]
fn the_time_of_an_append_only_file_chooses_but_the_other_copy_must_be_saved() {
    let of_master = |time_s| pair().look(M2, &appended(time_s)).look(R2A, &appended(950));
    of_master(1000).gives("keep [m2], save [r2a]");
    of_master(949).gives("keep [m2], save [r2a]");
    of_master(900).gives("keep [r2a], save [m2]");
}

#[test]
fn an_append_only_file_that_began_empty_after_the_other_ended_has_diverged() {
    let refilled = "base-keys=0 base-time=960 aof-time=1000 aof-bytes=5000";
    pair()
        .look(M2, refilled)
        .look(R2A, &appended(950))
        .gives("diverged");
}

#[test]
fn a_late_snapshot_of_a_replica_may_have_old_data() {
    let late = "snapshot-keys=300 snapshot-time=1050";
    pair()
        .look(M2, &appended(1000))
        .look(R2A, late)
        .gives("unordered");
}

#[test]
fn a_replica_that_has_loaded_an_append_only_file_has_no_history() {
    let info = replica(200, 'c', 500, -1) + "aof_enabled:1\n";
    let restarted = pair().info(R2A, info);
    restarted.gives("look at m2 r2a");
    let seen = restarted
        .look(M2, &appended(1000))
        .look(R2A, &appended(950));
    seen.gives("keep [m2], save [r2a]");
}

#[test]
fn a_replica_that_has_migrated_here_has_no_copy() {
    let of_m3 = format!(
        "role:master\nmaster_replid:{}\nmaster_repl_offset:7000\n",
        history('c')
    );
    let migrated = pair().info(R2A, replica(300, 'c', 900, 100)).heard(M2, 900);
    migrated.gives("keep [r2a], save [m2]");
    migrated.info(3, of_m3).gives("keep [m2], save [m2]");
}

#[test]
fn logs_show_a_final_snapshot_and_files_that_cannot_be_loaded() {
    let saved = pair().logged(Logged::SavedAtEnd);
    saved.gives("keep [m2], save [r2a]");
    saved.logged(Logged::StartedEmpty).gives("look at m2 r2a");
    pair()
        .logged(Logged::CannotLoad)
        .gives("keep [r2a], save [m2 r2a]");
}

#[test]
fn a_look_from_before_the_end_of_the_master_does_not_count() {
    let mut old = pair()
        .look(M2, &snapshot(100, 'a', 100))
        .look(R2A, &snapshot(200, 'a', 500));
    old.gives("keep [r2a], save []");
    old.looks = old.looks.replacen("at=1100", "at=900", 1);
    old.gives("look at m2");
}

#[test]
fn a_line_that_is_cut_anywhere_is_refused_and_never_an_empty_folder() {
    let whole = pair()
        .look(M2, &format!("{} {}", snapshot(9, 'a', 900), appended(1000)))
        .looks;
    for end in "redrill-files a".len()..whole.trim_end().len() {
        let mut material = Material::default();
        material.add("files.txt", &whole[..end]);
        let sorted = material.sort(Some(cluster(&pair().list())));
        assert!(sorted.cluster.looks.is_empty(), "{}", &whole[..end]);
        assert!(
            matches!(sorted.left_out[..], [LeftOut::DamagedLook(_)]),
            "{}",
            &whole[..end]
        );
    }
}

#[test]
fn keys_are_given_up_only_if_no_node_can_start() {
    pair().gone("m2").gives("keep [r2a], save [r2a]");
    pair()
        .gone("m2")
        .gone("10.0.0.5:6379")
        .gives("keep [], save []");
}

#[test]
fn the_operator_can_name_any_copy_and_must_save_the_others() {
    Evidence::default()
        .keep("r2b")
        .gives("keep [r2b], save [m2 r2a r2b]");
}

#[test]
fn a_name_that_cannot_be_meant_is_refused() {
    let running = || Evidence::default().info(R2A, replica(300, 'a', 900, 100));
    for (evidence, why) in [
        (running().gone("r2a"), "that node runs"),
        (running().keep("m1"), "the nodes with a copy to choose are"),
        (running().keep("m2").keep("r2a"), "only one node of a shard"),
        (running().keep("m2").gone("m2"), "cannot start"),
    ] {
        let error = evidence.read().err().unwrap();
        assert!(error.contains(why), "{error}");
    }
}

#[test]
fn a_replica_that_was_in_sync_does_not_contain_a_much_fuller_snapshot_of_another_history() {
    let in_sync = || pair().info(R2A, replica(300, 'b', 90, 100)).heard(M2, 90);
    in_sync()
        .look(M2, &snapshot(310, 'a', 900))
        .gives("keep [r2a], save [m2]");
    in_sync()
        .look(M2, &snapshot(9000, 'a', 900))
        .gives("diverged");
}

#[test]
fn a_file_that_the_look_cannot_read_may_still_be_the_best_copy() {
    let unreadable = || pair().look(M2, "snapshot=unreadable");
    unreadable()
        .look(R2A, &snapshot(200, 'a', 500))
        .gives("unordered");
    unreadable().keep("m2").gives("keep [m2], save [r2a]");
    unreadable().gone("r2a").gives("keep [m2], save []");
    let beside = format!(
        "{} base=unreadable aof-time=5 aof-bytes=9",
        snapshot(300, 'a', 900)
    );
    let with_replica = |offset| {
        pair()
            .look(M2, &beside)
            .look(R2A, &snapshot(300, 'a', offset))
    };
    with_replica(500).gives("keep [m2], save [m2]");
    with_replica(950).gives("keep [r2a], save [m2]");
}

#[test]
fn an_old_look_does_not_count_if_no_node_remembers_the_master() {
    for (now_ms, counts) in [(2_000_000, true), (9_000_000, false)] {
        let text = pair().list().replace("1000500 999500", "0 0");
        let text = text.replace("master - 0 0 3", &format!("master - 0 {now_ms} 3"));
        let mut material = Material::default();
        material.add("files.txt", &pair().look(M2, &snapshot(9, 'a', 900)).looks);
        let known = material.sort(Some(cluster(&text))).cluster;
        let imported = Imported::new(&known, &[]).unwrap();
        let shards = imported.lost_shards();
        assert_eq!(shards[0].copies[0].seen().is_some(), counts);
    }
}

#[test]
fn a_snapshot_that_is_much_later_than_the_append_only_file_beside_it_must_be_saved() {
    for (changed_s, at_risk) in [(890, 0), (100, 1)] {
        let both = format!("{} {}", snapshot(9, 'a', 900), appended(changed_s));
        let known = pair().gone("r2a").look(M2, &both).read().unwrap();
        let known = known
            .with_config("cluster-enabled yes\nappendonly yes", "redis.conf")
            .unwrap();
        let choice = Imported::new(&known, &[]).unwrap().lost_shards()[0].choice();
        assert!(matches!(choice, Choice::Keep(kept) if kept.at_risk.len() == at_risk));
    }
}

#[test]
fn a_file_that_has_changed_after_the_end_of_the_master_is_not_the_newer_one() {
    let restarted = replica(200, 'c', 500, -1) + "aof_enabled:1\nuptime_in_seconds:60\n";
    for (time_s, wanted) in [(1000, "keep [m2], save [r2a]"), (900, "unordered")] {
        let files = pair()
            .look(M2, &appended(time_s))
            .look(R2A, &appended(1050));
        files.gives(wanted);
        files.info(R2A, restarted.clone()).gives(wanted);
    }
}

#[test]
fn a_file_that_has_changed_without_a_link_is_not_the_newer_one() {
    let started_at_950 = replica(200, 'c', 500, -1) + "aof_enabled:1\nuptime_in_seconds:150\n";
    let of_replica = |time_s| {
        pair()
            .info(R2A, started_at_950.clone())
            .look(M2, &appended(900))
            .look(R2A, &appended(time_s))
    };
    of_replica(940).gives("keep [r2a], save [m2]");
    of_replica(950).gives("unordered");
}

#[test]
fn a_former_master_belongs_to_the_shard_of_its_old_slots_and_its_successor_continues_it() {
    let with = |slot: u16, keys| {
        let evidence = Evidence {
            has_former_master: true,
            ..Evidence::default()
        };
        evidence
            .gone(&id(R2B))
            .look(M2, &snapshot(keys, 'b', 900))
            .look(R2A, &format!("slot={slot} {}", snapshot(200, 'a', 500)))
    };
    with(6000, 300).gives("keep [m2], save [r2a]");
    with(6000, 3).gives("diverged");
    with(0, 300).gives("keep [m2], save []");
}

#[test]
fn a_replica_that_was_cut_off_with_its_master_may_have_later_writes_than_its_sibling() {
    Evidence::default()
        .gone("m2")
        .look(R2A, &appended(1010))
        .look(R2B, &appended(1000))
        .gives("unordered");
}

#[test]
fn equal_replicas_whose_links_have_timed_out_are_compared_with_the_master_by_their_files() {
    let info = replica(300, 'a', 900, 40) + "aof_enabled:1\n";
    let timed_out = Evidence::default().info(R2A, info.clone()).info(R2B, info);
    timed_out.gives("look at m2 r2a r2b");
    timed_out
        .look(M2, &appended(990))
        .look(R2A, &appended(1000))
        .look(R2B, &appended(1000))
        .gives("keep [r2a], save [m2]");
}
