//! What an import says about a damaged cluster, and what it must not say about a healthy one.

use redrill_node::{NodeId, Slot};

use crate::import::tests::{cluster, id, list, made, says, told};
use crate::import::*;

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The warnings and problems in one line. The drill need not be valid.
fn answer(cluster: &RealCluster) -> String {
    let drill = cluster.drill("made", &[]).unwrap();
    one_line(
        &[drill.warnings, drill.problems]
            .concat()
            .join(" ")
            .replace("\\\n", ""),
    )
}

pub(super) fn with(text: &str, node: u8, edit: impl Fn(&str) -> String) -> String {
    let lines = text.lines().map(|line| {
        let is_meant = line.starts_with(&id(node));
        (if is_meant {
            edit(line)
        } else {
            line.to_owned()
        }) + "\n"
    });
    lines.collect()
}

/// The same list, printed by another node.
pub(super) fn seen_by(text: &str, node: u8) -> String {
    with(&text.replace("myself,", ""), node, |line| {
        line.replacen("@16379 ", "@16379 myself,", 1)
    })
}

/// The list of m2, which has forgotten the dead m1 and got it back from gossip.
pub(super) fn forgotten() -> String {
    seen_by(&list(&[(1, ",fail")]), 2).replace("connected 0-5460", "connected")
}

/// A node with keys in this slot shows them in `INFO` only.
const HIDDEN: Slot = Slot::MAX;

/// Nodes by the last number of their address, each with its list and a slot in which it has keys.
pub(super) struct Running(pub(super) Vec<(u8, String, Option<Slot>)>);

impl Running {
    fn at(&self, address: &str) -> Option<&(u8, String, Option<Slot>)> {
        self.0
            .iter()
            .find(|(node, ..)| address == format!("10.0.0.{node}:6379"))
    }

    fn imported(mut self) -> RealCluster {
        let (first, text, _) = self.0[0].clone();
        cluster(&text).with_running(&format!("10.0.0.{first}:6379"), &mut self)
    }
}

impl RunningNodes for Running {
    fn answers(&mut self, addresses: &[String]) -> Vec<NodeAnswers> {
        let each = addresses.iter().map(|address| {
            let mut answers = NodeAnswers::default();
            if let Some((_, text, with_keys)) = self.at(address) {
                answers.set_info(&format!("db0:keys={}", u8::from(with_keys.is_some())));
                answers.set_nodes(text);
            }
            answers
        });
        each.collect()
    }

    fn count_keys(&mut self, address: &str, slots: &[Slot]) -> Option<Vec<u64>> {
        let (_, _, with_keys) = self.at(address)?;
        Some(
            slots
                .iter()
                .map(|slot| u64::from(Some(*slot) == *with_keys))
                .collect(),
        )
    }
}

/// All six nodes print this list. `holder` has keys in a slot.
pub(super) fn running(text: &str, holder: (u8, Slot)) -> Running {
    let each = (1..=6).map(|node| {
        (
            node,
            seen_by(text, node),
            (node == holder.0).then_some(holder.1),
        )
    });
    Running(each.collect())
}

/// All nodes but m2 answer, and r2 has keys. `flags` are those of m2.
fn asked_without_m2(flags: &str) -> RealCluster {
    let mut nodes = running(&list(&[(2, flags)]), (5, 6000));
    nodes.0.remove(1);
    nodes.imported()
}

#[test]
fn a_healthy_cluster_has_no_warning_from_any_evidence() {
    let text = list(&[]);
    let all: String = (1..=6).map(|node| seen_by(&text, node)).collect();
    let with_info = format!("{text}cluster_state:ok\ncluster_slots_fail:0\n");
    for known in [
        cluster(&text),
        cluster(&all),
        cluster(&with_info),
        running(&text, (1, 0)).imported(),
    ] {
        assert_eq!(answer(&known), "");
    }
}

#[test]
fn each_sign_of_damage_is_reported() {
    let healthy = list(&[]);
    let follows = |master: String| with(&healthy, 5, |line| line.replace(&id(2), &master));
    let handshake = format!(
        "{healthy}{} 10.0.0.9:6379@16379 handshake - 1 0 0 disconnected\n",
        id(9)
    );
    for (text, words) in [
        (list(&[(5, ",fail")]), "r2: marked as failed"),
        (list(&[(2, ",fail?")]), "Otherwise the slots of m2 are down"),
        (
            healthy.replace("2 connected 5461", "2 disconnected 5461"),
            "m2: no link on the cluster bus",
        ),
        (list(&[(5, ",noaddr")]), "(noaddr)"),
        (handshake, "(handshake)"),
        (
            healthy.replace("0-5460", &format!("0-5460 [7->-{}]", id(2))),
            "slot 7 is open on m1",
        ),
        (
            follows(id(4)),
            "r1b (10.0.0.5:6379) is a replica of the replica r1a",
        ),
        (
            follows("-".to_owned()),
            "(10.0.0.5:6379) is a replica of no master",
        ),
        (follows(id(9)), "(10.0.0.5:6379) is a replica of no master"),
        (
            format!("{healthy}cluster_state:fail\n"),
            "says cluster_state:fail",
        ),
        (
            healthy.clone() + &seen_by(&healthy.replace("connected 0-", "disconnected 0-"), 2),
            "m1 runs, but without a link",
        ),
        (
            healthy.clone() + &seen_by(&list(&[(1, ",fail?")]), 2),
            "m1 runs, but cannot be reached",
        ),
    ] {
        says(&one_line(&made(&cluster(&text)).warnings), words);
    }
}

#[test]
fn a_silent_master_is_down_when_the_others_have_had_the_time_to_agree() {
    let silent_for = |seconds: u64| {
        let text = list(&[(2, ",fail?")]).replace(" 0 0 ", " 0 1000000 ");
        let ping = format!(" {} 1 ", 1_000_000 - seconds * 1000);
        answer(&cluster(&with(&text, 2, |line| {
            line.replace(" 0 1000000 ", &ping)
        })))
    };
    says(&silent_for(26), "cannot recover by itself, unless");
    assert!(!silent_for(16).contains("cannot recover"));
}

#[test]
fn a_disconnected_master_is_down_if_cluster_info_counts_its_slots_as_failed() {
    let text = list(&[(5, ",fail")]).replace("2 connected 5461", "2 disconnected 5461");
    let with_count = |count| answer(&cluster(&format!("{text}cluster_slots_fail:{count}\n")));
    says(&with_count(5462), "m2 does not run");
    assert!(!with_count(0).contains("does not run"));
}

#[test]
fn the_replica_of_a_forgotten_master_is_promoted_instead_of_giving_its_slots_away() {
    let without_line = forgotten().lines().skip(1).collect::<Vec<_>>().join("\n");
    for text in [forgotten(), without_line.replace(&id(1), "-")] {
        let answer = answer(&told(cluster(&text), &["10.0.0.4:6379"], &[]));
        says(&answer, "Promote r1.");
        says(&answer, "try CLUSTER FAILOVER TAKEOVER");
        says(&answer, "on 10.0.0.2:6379 has_no_keys 0-5460");
        assert!(!answer.contains("Give "), "{answer}");
    }
}

#[test]
fn slots_without_an_owner_go_to_the_node_that_has_their_keys() {
    let text = list(&[]).replace("0-5460", "1000-5460");
    let guessed = answer(&cluster(&text));
    says(
        &guessed,
        "Give slots 0-999 to m1. Their keys may be on any node",
    );
    says(&guessed, "on 10.0.0.3:6379 has_no_keys 0-999");
    says(&guessed, "is_master\" send CLUSTER ADDSLOTSRANGE 0 999");
    assert!(!guessed.contains("loses no key"), "{guessed}");
    says(
        &answer(&running(&text, (3, 7)).imported()),
        "Give slots 0-999 to m3. m3 has keys",
    );
    says(
        &answer(&running(&text, (3, 12_000)).imported()),
        "all others have forgotten, may still have some",
    );
}

#[test]
fn a_failed_master_that_answers_gets_no_failover() {
    let mut nodes = running(&list(&[(1, ",fail")]), (1, 0));
    nodes.0[0].1 = list(&[]);
    let answer = answer(&nodes.imported());
    says(&answer, "m1 runs, but cannot be reached by the other nodes");
    assert!(!answer.contains("CLUSTER FAILOVER"), "{answer}");
}

#[test]
fn an_answer_belongs_to_the_id_of_the_node_and_not_to_its_address() {
    let mut swapped = running(&list(&[]), (1, 0));
    swapped.0[1].0 = 3;
    swapped.0[2].0 = 2;
    let nodes = made(&swapped.imported()).scenario.cluster.nodes;
    assert_eq!(nodes[1].ip.unwrap().to_string(), "10.0.0.3");

    let mut replaced = running(&list(&[]), (1, 0));
    replaced.0[1].1 = format!("{} :6379@16379 myself,master - 0 0 0 connected\n", id(9));
    says(
        &answer(&replaced.imported()),
        "Another node answers at the old address of m2",
    );
}

#[test]
fn the_list_of_a_node_that_the_others_have_forgotten_is_not_of_another_cluster() {
    let text = list(&[]);
    let without_m1 = seen_by(&text, 2)
        .lines()
        .skip(1)
        .collect::<Vec<_>>()
        .join("\n");
    let both = format!("{}\n{text}", without_m1.replace(&id(1), "-"));
    let forgotten = answer(&cluster(&both));
    says(&forgotten, "m1 runs, but cannot be found in the list");
    says(&forgotten, "send CLUSTER MEET address:10.0.0.1:6379");
    says(&forgotten, "'10.0.0.1:6379') echo 10.0.0.1 6379");
    let given_away = answer(&cluster(&both.replacen("5461-10922", "0-10922", 1)));
    assert!(!given_away.contains("send CLUSTER MEET"), "{given_away}");
}

#[test]
fn a_dead_replica_is_started_only_after_its_files_are_saved_and_its_master_has_shown_keys() {
    let config = "cluster-enabled yes\nmin-replicas-to-write 1";
    let known = cluster(&list(&[(5, ",fail")])).with_config(config, "redis.conf");
    let dead = answer(&known.unwrap());
    let position = |words| dead.find(words).expect(&dead);
    let start = position("by_hand 'Start 10.0.0.5:6379");
    assert!(position("'Copy the files of 10.0.0.5:6379") < start);
    assert!(position("has_keys_for 10.0.0.5:6379") < start);
}

#[test]
fn a_master_at_a_new_address_is_met_only_if_it_has_the_keys_of_its_replica() {
    let moved = answer(&asked_without_m2(",fail,noaddr"));
    let position = |words| moved.find(words).expect(&moved);
    assert!(position("--until \"has_no_more_keys_than ") < position("CLUSTER MEET"));
    assert!(position("confirm 'Save the data") < position("send CLUSTER MEET"));
}

#[test]
fn slots_go_to_the_only_master_that_hides_keys_and_to_none_of_two() {
    let text = list(&[]).replace("0-5460", "1000-5460");
    says(
        &answer(&running(&text, (3, HIDDEN)).imported()),
        "Give slots 0-999 to m3",
    );
    let mut two = running(&text, (3, HIDDEN));
    two.0[0].2 = Some(HIDDEN);
    let answer = answer(&two.imported());
    says(&answer, "m1 and m3 have keys in slots that they do not own");
    assert!(!answer.contains("Give slots"), "{answer}");
}

#[test]
fn slots_that_only_their_owners_have_deleted_go_back_to_these() {
    let mut nodes = running(&list(&[]), (1, 2000));
    nodes.0[0].1 = nodes.0[0].1.replace("0-5460", "0-1999");
    nodes.0[1].1 = nodes.0[1].1.replace("5461-10922", "9501-10922");
    let answer = answer(&nodes.imported());
    says(&answer, "Give slots 2000-5460 to m1");
    says(&answer, "Give slots 5461-9500 to m2");
}

#[test]
fn a_paused_master_is_not_called_dead_and_keeps_its_slots() {
    let with_master_that = |hangs| {
        let mut answers = NodeAnswers::default();
        answers.hangs = hangs;
        let id = NodeId::from_hex(id(2).as_bytes()).unwrap();
        answer(&cluster(&list(&[(2, ",fail"), (5, ",fail")])).with_answers([(id, answers)].into()))
    };
    let paused = with_master_that(true);
    says(&paused, "Look at the process of m2 first");
    assert!(
        !paused.contains("does not run") && !paused.contains("FORGET"),
        "{paused}"
    );
    assert!(!with_master_that(false).contains("Look at the process"));
}

#[test]
fn a_migration_says_if_its_target_is_down() {
    let open = |flags| {
        answer(&cluster(
            &list(flags).replace("0-5460", &format!("0-5460 [7->-{}]", id(2))),
        ))
    };
    says(&open(&[(2, ",fail")]), "Its target is down");
    assert!(!open(&[]).contains("target is down"));
}

#[test]
fn of_two_replicas_with_as_many_keys_the_one_with_later_writes_is_promoted() {
    let text = with(&list(&[(2, ",fail")]), 6, |line| {
        line.replace(&id(3), &id(2))
    });
    let answers = [(5, 10), (6, 20)].map(|(node, offset)| {
        let mut answers = NodeAnswers::default();
        answers.set_info(&format!(
            "master_replid:{}\nmaster_repl_offset:{offset}\ndb0:keys=9",
            id(9)
        ));
        (NodeId::from_hex(id(node).as_bytes()).unwrap(), answers)
    });
    says(
        &answer(&told(
            cluster(&text).with_answers(answers.into()),
            &[],
            &["m2"],
        )),
        "Promote r2b.",
    );
    assert!(!answer(&told(cluster(&text), &[], &["m2"])).contains("Promote"));
}

#[test]
fn the_list_after_that_of_a_reset_node_keeps_its_first_lines() {
    let alone = format!(
        "{} 10.0.0.4:6379@16379 myself,master - 0 0 0 connected\n",
        id(4)
    );
    let text = list(&[]) + &alone + &seen_by(&list(&[]), 3);
    let warnings = one_line(&made(&cluster(&text)).warnings);
    assert!(!warnings.contains("list of m3"), "{warnings}");
}

#[test]
fn a_list_alone_never_chooses_between_a_dead_master_and_its_replica() {
    for settings in ["appendonly yes", "appendonly no\nsave \"\""] {
        let known = cluster(&list(&[(2, ",fail")]));
        let config = format!("cluster-enabled yes\n{settings}");
        let known = known.with_config(&config, "redis.conf").unwrap();
        let dead = answer(&known);
        says(&dead, "Keep the master m2 stopped");
        says(&dead, "Let redrill ask all nodes, to see which copy is the");
        assert!(
            !dead.contains("Start m2") && !dead.contains("Promote"),
            "{dead}"
        );
        says(&answer(&told(known, &[], &["m2"])), "Promote r2.");
    }
}

#[test]
fn a_master_that_has_just_gone_silent_is_named_unless_the_others_reach_it() {
    let without_m2 = |ping: &str| {
        let text = with(&list(&[]), 2, |line| line.replace(" - 0 ", ping));
        let mut nodes = running(&text, (1, 0));
        nodes.0.remove(1);
        answer(&nodes.imported())
    };
    says(&without_m2(" - 5 "), "m2: no answer to redrill");
    assert_eq!(without_m2(" - 0 "), "");
}

#[test]
fn keys_that_only_the_replica_of_the_heir_has_are_named_before_it_gets_the_slots() {
    let text = list(&[]).replace("0-5460", "0-5000");
    let warns = |holder| {
        let mut nodes = running(&list(&[]), (holder, 5100));
        nodes.0[0].1 = seen_by(&text, 1);
        answer(&nodes.imported()).contains("This overwrites what r1 may have")
    };
    assert!(warns(4) && !warns(1));
}

/// The codes for a healthy list, if m1 and r1 give these answers.
fn codes_with(master: NodeAnswers, replica: NodeAnswers) -> Vec<String> {
    let ids = [1, 4].map(|node| NodeId::from_hex(id(node).as_bytes()).unwrap());
    let known = cluster(&list(&[])).with_answers(ids.into_iter().zip([master, replica]).collect());
    let warnings = known.diagnose(&[]).unwrap().diagnosis.warnings;
    warnings
        .iter()
        .map(|found| found.code.to_string())
        .collect()
}

#[test]
fn more_keys_on_a_replica_count_only_beyond_what_its_lag_explains() {
    let node = |role: &str, keys: u32, offset: u32| {
        let mut answers = NodeAnswers::default();
        answers.set_info(&format!(
            "{role}\nmaster_repl_offset:{offset}\ndb0:keys={keys}"
        ));
        answers
    };
    let codes = |keys, offset| {
        codes_with(
            node("role:master", 251, 9000),
            node("master_link_status:up", keys, offset),
        )
    };
    assert_eq!(codes(297, 8986), ["replica-has-more-keys"]);
    assert!(codes(251, 9000).is_empty() && codes(297, 5000).is_empty());
    let is_named =
        |master, replica, code: &str| codes_with(master, replica).contains(&code.to_owned());
    let cut_off = || node("master_link_status:down", 297, 9000);
    assert!(is_named(
        node("role:master", 0, 0),
        cut_off(),
        "replica-has-more-keys"
    ));
    assert!(!is_named(
        node("role:master", 290, 0),
        cut_off(),
        "replica-has-more-keys"
    ));
}

#[test]
fn a_master_that_is_busy_or_refuses_us_is_reported_although_no_list_flags_it() {
    for (is_busy, code) in [(true, "node-busy"), (false, "unread-input")] {
        let mut master = NodeAnswers::default();
        master.problems.push("INFO was refused".to_owned());
        master.is_busy = is_busy;
        assert_eq!(codes_with(master, NodeAnswers::default()), [code]);
    }
}

#[test]
fn a_missing_replica_is_damage_only_if_other_masters_have_one() {
    let troubles = |lines| {
        let text: String = list(&[]).split_inclusive('\n').take(lines).collect();
        !cluster(&text)
            .diagnose(&[])
            .unwrap()
            .diagnosis
            .unprotected
            .is_empty()
    };
    assert_eq!([6, 5, 3].map(troubles), [false, true, false]);
}

#[test]
fn the_slots_of_a_dead_shard_are_given_away_only_if_none_of_its_nodes_can_start() {
    for (gone, way) in [
        (&[][..], "Look at the files of m2 and r2"),
        (&["m2"], "Promote r2."),
        (&["m2", "r2"], "Give the slots of m2"),
    ] {
        let known = cluster(&list(&[(2, ",fail"), (5, ",fail")]));
        let dead = answer(&told(known, &[], gone));
        says(&dead, way);
        assert_eq!(dead.contains("Give the slots"), gone.len() == 2, "{dead}");
    }
}

#[test]
fn an_empty_master_is_a_suspect_only_if_it_has_started_later_than_its_replica() {
    let is_suspect = |uptime_s| {
        let answers =
            [(1, uptime_s, 0), (4, 900, 0), (2, 900, 300)].map(|(node, uptime_s, keys)| {
                let mut answers = NodeAnswers::default();
                answers.set_info(&format!("uptime_in_seconds:{uptime_s}\ndb0:keys={keys}"));
                (NodeId::from_hex(id(node).as_bytes()).unwrap(), answers)
            });
        let known = cluster(&list(&[])).with_answers(answers.into());
        let warnings = known.diagnose(&[]).unwrap().diagnosis.warnings;
        warnings
            .iter()
            .any(|found| found.title.in_drill().contains("m1 has restarted"))
    };
    assert!(is_suspect(6) && !is_suspect(899));
}

#[test]
fn the_operator_is_told_to_wait_only_while_a_failover_can_still_be_in_progress() {
    let is_told = |ping_sent_ms: u32| {
        let timed = |line: &str, times: [&str; 2]| {
            let mut words: Vec<_> = line.split(' ').collect();
            words[4..6].copy_from_slice(&times);
            words.join(" ")
        };
        let text = with(&seen_by(&list(&[(1, ",fail")]), 2), 3, |line| {
            timed(line, ["0", "100000"])
        });
        let text = with(&text, 1, |line| {
            timed(line, [&ping_sent_ms.to_string(), "1"]).replace(" connected", " disconnected")
        });
        let outage = cluster(&text)
            .examine("made", &[])
            .unwrap()
            .outage(&Default::default());
        outage
            .unwrap()
            .paragraph()
            .in_drill()
            .contains("wait for twice")
    };
    assert!(is_told(84_000) && !is_told(10_000));
}

#[test]
fn a_master_without_address_has_a_repair_for_each_cause() {
    let known = asked_without_m2(",fail,noaddr");
    let moved = answer(&known);
    says(&moved, "Tell the cluster");
    says(&moved, "--gone m2");
    says(&answer(&told(known, &[], &["m2"])), "Promote r2");
}

#[test]
fn a_replica_that_is_not_kept_is_barred_before_the_repair_of_another_shard_brings_the_quorum_back()
{
    let second = format!(
        "{} 10.0.0.7:6379@16379 slave {} 0 0 3 connected\n",
        id(7),
        id(3)
    );
    let bars = |dead: &[(u8, &str)], kept: &[&str]| {
        let mut known = cluster(&(list(dead) + &second));
        let kept: Vec<String> = kept.iter().map(ToString::to_string).collect();
        known.tell(&kept, &[]).unwrap();
        let answer = answer(&known);
        let bar = answer.find("CONFIG SET cluster-replica-no-failover yes");
        bar.is_some_and(|bar| bar < answer.find("CLUSTER FAILOVER").unwrap())
    };
    assert!(bars(&[(2, ",fail"), (3, ",fail")], &["r2", "r3a"]));
    assert!(!bars(&[(3, ",fail")], &["r3a"]));
}
