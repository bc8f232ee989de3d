//! Why did it happen, and what would help?

use std::sync::OnceLock;

use redrill::Drill;
use redrill_reports::remedies::{Harm, Remedies};

use crate::one_line;

const SPLIT: &str = "step = [{ at = '2s', partition = [['m1', 'c1'], 'rest'], for = '9s' }]";

fn drill(keys: &str) -> Drill {
    let start =
        "duration = '14s'\nconfig.cluster-node-timeout = 3000\nworkload.clients.rate = '30/s'";
    Drill::parse(format!("{start}\n{keys}")).unwrap()
}

fn told(drill: &Drill) -> String {
    one_line(drill.simulate(&|_| ()).unwrap())
}

fn titles(found: &Remedies) -> Vec<&str> {
    found
        .remedies
        .iter()
        .map(|remedy| remedy.title.as_str())
        .collect()
}

#[test]
fn each_sentence_is_in_its_own_story_and_in_no_other() {
    let cases = [
        (SPLIT, "The resync erases the writes that only m1 had"),
        (
            "data.size = '2GB'\nconfig.repl-diskless-sync-delay = 0\nstep = [{ at = '1s', resync = 'r1' }, { at = '4s', crash = 'm1', restart-after = '1s' }]",
            "r1 has not finished its sync",
        ),
        (
            "step = [{ at = '2s', crash = ['m1', 'r1'] }]",
            "That came only when the drill ended",
        ),
        (
            "step = [{ at = '1s', cut = ['m1', 'm2'], for = '9s' }]",
            "r3 could not reach a majority of the masters",
        ),
        (
            "step = [{ at = '1s', stall = ['m1', 'm2'], for = '9s' }]",
            "An election needs 2 of the 3 masters",
        ),
        (
            "step = [{ at = '1s', partition = ['m1', 'r1'] }]",
            "m1 had no replica in sync for 13 s",
        ),
        (
            "step = [{ at = '1s', stall = 'm1', for = '12s' }, { at = '2s', crash = 'r1', disk = 'empty', restart-after = '1s' }]",
            "r1 no longer replicated m1",
        ),
        (
            "supervisor.liveness = { check = 'ping', period = '1s', failures = 1 }\nstep = [{ at = '1s', stall = 'm1', for = '3s' }]",
            " s Node m1 is stopped by its liveness probe",
        ),
        (
            "step = [{ at = '1s', fill-disk = 'm2', for = '9s' }, { at = '2s', run = 'CLUSTER FAILOVER', on = 'r1' }]",
            "m2 exits with an error",
        ),
    ];
    for (keys, own) in cases {
        let text = told(&drill(keys));
        for (_, words) in cases {
            assert_eq!(text.contains(words), words == own, "{words}: {text}");
        }
    }
}

#[test]
fn a_story_names_a_second_step_only_if_that_has_mattered() {
    let crash = "{ at = '2s', crash = 'm1' }";
    for (steps, has_mattered) in [
        (format!("{crash}, {{ at = '3s', run = 'CLUSTER FAILOVER FORCE', on = 'r1' }}"), true),
        (format!("{crash}, {{ at = '3s', run = 'PING', on = 'r1' }}"), false),
        (format!("{crash}, {{ after = 'Start of election', stall = 'm2', for = '2s' }}"), true),
        ("{ at = '1s', crash = ['m1', 'm2'] }, { at = '9s', stall = 'm3', for = '20ms' }".to_owned(), false),
        ("{ at = '5s', run = 'CLUSTER FAILOVER TAKEOVER', on = 'r1' }, { at = '1s', degrade = { between = ['m1', 'r1'], delay = '+400ms' } }".to_owned(), true),
    ] {
        let outcome = drill(&format!("step = [{steps}]")).simulate(&|_| ()).unwrap();
        let mut events = outcome.summary.measures()[0].stories[0].events.iter();
        assert_eq!(events.any(|event| event.step == Some(1)), has_mattered, "{steps}\n{outcome}");
    }
}

#[test]
fn a_short_pause_during_a_long_outage_of_other_shards_is_not_why_nobody_took_over() {
    let pause = "{ at = '9s', stall = 'm3', for = '20ms' }";
    let text = told(&drill(&format!(
        "step = [{{ at = '1s', crash = ['m1', 'm2'] }}, {pause}]"
    )));
    assert!(
        text.contains("m3 ran, but answered CLUSTERDOWN") && !text.contains("was back within"),
        "{text}"
    );
}

#[test]
fn a_stalled_voter_stops_other_shards_only_after_the_node_timeout() {
    for (stall, is_blamed) in [("2s", false), ("20s", true)] {
        let steps = format!(
            "step = [{{ at = '1s', crash = 'm1' }}, {{ after = 'Start of election', stall = 'm2', for = '{stall}' }}]"
        );
        let text = told(&drill(&steps).set("duration=30s").unwrap());
        assert_eq!(
            text.contains("An election needs 2 of the 3 masters"),
            is_blamed,
            "{text}"
        );
    }
}

#[test]
fn a_long_story_keeps_the_outage_of_other_shards_and_counts_all_lost_writes() {
    let drill = drill(
        "step = [{ at = '2s', crash = 'r1', restart-after = '3s' }, { at = '4s', crash = 'm1', restart-after = '8s' }]",
    );
    let barred = told(&drill);
    assert!(
        barred.contains("spread to all other shards")
            && barred.contains("14 writes were acknowledged and then lost"),
        "{barred}"
    );
    let outcome = drill
        .set("config.cluster-replica-validity-factor=0")
        .unwrap()
        .simulate(&|_| ())
        .unwrap();
    let run = outcome.summary.measures()[0];
    let losses = run.stories.iter().filter(|story| story.lost_writes > 0);
    let count = format!(
        "{} writes were acknowledged and then lost",
        run.lost_acked_writes
    );
    assert!(
        losses.count() == 2 && one_line(&outcome).contains(&count),
        "{outcome}"
    );
}

#[test]
fn a_loss_has_the_events_of_its_failover_and_not_of_an_earlier_outage() {
    let outcome = Drill::from_library("upgrade-master-first")
        .unwrap()
        .simulate(&|_| ())
        .unwrap();
    let run = outcome.summary.measures()[0];
    let loss = run
        .stories
        .iter()
        .find(|story| story.lost_writes > 0)
        .unwrap();
    let text = loss.to_string();
    assert!(
        text.contains("r1 wins the election") && !text.contains("pauses all writes"),
        "{loss}"
    );
}

#[test]
fn the_expectation_that_a_failure_suggests_lets_the_drill_pass() {
    let drill = drill(
        "cluster.zones = ['a', 'b', 'c']\nconfig.min-replicas-to-write = 1\nstep = [{ at = '1s', crash = 'zone:b', restart-after = '11s' }]",
    );
    let text = told(&drill);
    let suggested: Vec<_> = text
        .split("add expect = \"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .collect();
    assert!(!suggested.is_empty(), "{text}");
    for expect in suggested {
        drill
            .clone()
            .set(format!("step.1.expect={expect}"))
            .unwrap()
            .simulate(&|_| ())
            .unwrap()
            .assert_valid();
    }
}

#[test]
fn a_lost_election_names_the_missing_vote_and_the_fault_of_its_links() {
    let text = told(&Drill::from_library("bus-port-blocked").unwrap());
    assert!(
        text.contains("No vote arrived from m1") && text.contains("Step 1: "),
        "{text}"
    );
}

#[test]
fn old_data_are_the_obstacle_before_the_server_logs_that() {
    let keys = "config.repl-timeout = 12\nconfig.cluster-replica-validity-factor = 1
        step = [{ at = '1s', partition = ['m1', 'r1'] }, { at = '4s', crash = 'm1' }]";
    let text = told(
        &drill(keys)
            .set("duration=46s")
            .unwrap()
            .set("step.2.at=40s")
            .unwrap(),
    );
    assert!(
        text.contains("too long for cluster-replica-validity-factor 1")
            && text.contains("has received no write for 39 s"),
        "{text}"
    );
}

#[test]
fn many_seeds_have_the_story_of_the_largest_loss_and_the_number_of_runs_with_a_loss() {
    let outcome = drill(SPLIT).seeds(0..3).simulate(&|_| ()).unwrap();
    let text = one_line(&outcome);
    let most = outcome
        .summary
        .measures()
        .iter()
        .map(|run| run.lost_acked_writes)
        .max()
        .unwrap();
    assert!(text.contains(&format!("up to {most} in one run")), "{text}");
    assert_eq!(text.matches("The network cuts off").count(), 1, "{text}");
    assert!(text.contains("Each of the 3 runs lost"), "{text}");
}

#[test]
fn the_first_line_of_a_pass_names_lost_writes_and_whether_they_have_a_limit() {
    for (keys, end) in [
        (
            "step = [{ at = '1s', block = { from = 'm1', to = 'r1' }, for = '1s' }, { at = '1900ms', crash = 'm1' }]",
            "lost, no more than a normal failover loses",
        ),
        (
            &format!("{SPLIT}\nexpect.lost-acked-writes = 'max < 999'"),
            "which the drill allows",
        ),
        ("", "all expectations were met"),
    ] {
        let outcome = drill(keys).simulate(&|_| ()).unwrap();
        assert!(
            outcome
                .assert_valid()
                .summary
                .assessment()
                .headline()
                .ends_with(end),
            "{outcome}"
        );
    }
}

#[test]
fn a_key_has_the_story_of_its_own_writes() {
    let steps = "step = [{ at = '1s', run = 'SET b old', on = 'm1' }, { at = '2s', cut = 'm1' }, { at = '3s', run = 'SET b new', on = 'm1' }]";
    let stories = OnceLock::new();
    let _ = drill(steps).simulate(&|run| {
        stories
            .set(["b", "other"].map(|key| one_line(run.story_of_key(key).unwrap())))
            .unwrap()
    });
    let [written, other] = stories.get().unwrap();
    for words in [
        "2 acknowledged writes in the log, and lost 1.",
        "`SET b old`, the last that is kept",
        "`SET b new`, the first that is lost.",
    ] {
        assert!(written.contains(words), "{written}");
    }
    assert!(
        other.contains("has 0 acknowledged writes in the log.") && !other.contains("lost"),
        "{other}"
    );
}

#[test]
fn a_remedy_has_its_price_and_its_overrides_give_its_figures() {
    let drill = drill(SPLIT);
    let found = drill.what_helps().unwrap();
    let price = |title| {
        found
            .remedies
            .iter()
            .find(|remedy| remedy.title == title)
            .unwrap_or_else(|| panic!("{found}"))
            .prices
            .join(" ")
    };
    let [wait, timeout] = ["clients use WAIT 1", "cluster-node-timeout 1000"].map(price);
    assert!(
        wait.contains("If replica r1 is killed, writes then stop until")
            && !wait.contains("A pause of"),
        "{found}"
    );
    assert!(
        timeout.contains("A pause of") && !timeout.contains("replica r1"),
        "{found}"
    );
    let text = one_line(&found);
    assert!(
        text.contains("Not advised: cluster-node-timeout 9000 only outlasts this fault"),
        "{text}"
    );
    assert_eq!(text.matches("busy-reply-threshold").count(), 1, "{text}");
    assert!(
        text.contains("--set config.busy-reply-threshold=300"),
        "{text}"
    );
    let best = &found.remedies[0];
    let changed = best
        .set
        .iter()
        .fold(drill, |drill, set| drill.set(set).unwrap());
    let summary = changed
        .seeds(found.seeds.clone())
        .simulate(&|_| ())
        .unwrap()
        .summary;
    assert_eq!(
        summary.lost_writes().value / summary.runs.len() as f64,
        best.means[&Harm::LostWrites].value
    );
    assert!(!titles(&found).concat().contains("append"), "{found}");
}

#[test]
fn a_remedy_is_the_first_answer_of_an_operator_and_holds_beyond_its_drill() {
    for (keys, advised, objection) in [
        (
            "step = [{ at = '2s', stall = 'm1', for = '8s' }]",
            "cluster-node-timeout 9000",
            Some("cluster-node-timeout 1000 gets the master replaced"),
        ),
        (
            "step = [{ at = '2s', crash = 'm1', how = 'shutdown' }]",
            "CLUSTER FAILOVER before the stop",
            None,
        ),
        (
            "step = [{ at = '2s', stall = 'm1', for = '18s' }]",
            "cluster-node-timeout 1000",
            Some("avoids the failover, but raises the outage"),
        ),
        (
            "step = [{ at = '2s', stall = 'm1', for = '2s' }]",
            "a client timeout of",
            None,
        ),
        (
            "step = [{ at = '2s', restart = ['master-of:slot:0'] }]",
            "CLUSTER FAILOVER before the stop",
            None,
        ),
        (
            "step = [{ each = 'masters', then = '4s', restart = 'each' }]",
            "CLUSTER FAILOVER before the stop",
            None,
        ),
        (
            "step = [{ at = '7s', partition = [['m1', 'c1'], 'rest'] }]",
            "WAIT",
            Some("cluster-node-timeout 9000 only outlasts"),
        ),
        (
            "config.appendonly = 'yes'\nstep = [{ at = '1s', fill-disk = 'm1' }]",
            "free disk space",
            Some("appendfsync always helps only because a node then exits"),
        ),
    ] {
        let duration = if keys.contains("partition") { 14 } else { 22 };
        let drill = drill(keys).set(format!("duration={duration}s")).unwrap();
        let found = drill.what_helps().unwrap();
        assert!(titles(&found).concat().contains(advised), "{found}");
        let names_restart = one_line(&found).contains("restarted after 7 s is no longer replaced");
        assert_eq!(names_restart, advised.ends_with("9000"), "{found}");
        match objection {
            Some(words) => assert!(found.not_advised.concat().contains(words), "{found}"),
            None => assert!(found.not_advised.is_empty(), "{found}"),
        }
    }
}

#[test]
fn another_placement_is_tried_for_a_lost_zone_but_not_for_a_named_master() {
    for (victim, is_tried) in [("zone:a", true), ("m1", false)] {
        let drill = drill(&format!(
            "cluster.zones = ['a', 'b']\nstep = [{{ at = '1s', crash = '{victim}' }}]"
        ));
        let found = drill
            .set("workload.clients.rate=1/s")
            .unwrap()
            .what_helps()
            .unwrap();
        assert_eq!(
            found.tried.concat().contains("placement"),
            is_tried,
            "{found}"
        );
        assert_eq!(
            titles(&found).concat().contains("placement"),
            is_tried,
            "{found}"
        );
    }
}

#[test]
fn one_lost_election_does_not_rule_out_a_lower_timeout() {
    let zone = drill(
        "cluster.masters = 9\ncluster.zones = ['a', 'b', 'c']\nstep = [{ at = '1s', crash = 'zone:a' }]",
    );
    let zone = zone.set("workload.clients=[]").unwrap();
    let outage_ms = |drill: Drill| {
        Harm::OutageMs
            .of(&drill.simulate(&|_| ()).unwrap().summary.runs[0])
            .value
    };
    let lower = zone
        .clone()
        .set("config.cluster-node-timeout=1000")
        .unwrap();
    let is_unlucky =
        |seed: &u64| outage_ms(lower.clone().seed(*seed)) > outage_ms(zone.clone().seed(*seed));
    // Few seeds are, so the search begins at one that we know.
    let seed = (148..500)
        .find(is_unlucky)
        .expect("some run loses an election");
    let found = zone.seed(seed).what_helps().unwrap();
    assert_eq!(titles(&found)[0], "cluster-node-timeout 1000", "{found}");
}

#[test]
fn the_story_of_a_zone_ends_although_the_other_shards_have_stopped_twice() {
    let zone = drill(
        "cluster.masters = 15\ncluster.zones = ['a', 'b', 'c']\nstep = [{ at = '1s', crash = 'zone:a' }]",
    );
    let zone = zone.set("workload.clients=[]").unwrap();
    let zone = zone
        .set("config.cluster-node-timeout=15000")
        .unwrap()
        .set("duration=90s")
        .unwrap();
    for seed in [17, 26, 34] {
        let text = told(&zone.clone().seed(seed));
        assert!(
            text.contains("All shards serve again."),
            "seed {seed}: {text}"
        );
    }
}

#[test]
fn no_remedy_and_no_harm_are_two_answers() {
    let answer = |keys| {
        drill(keys)
            .set("workload.clients=[]")
            .unwrap()
            .what_helps()
            .unwrap()
            .to_string()
    };
    assert!(answer("").starts_with("No change was tried"));
    let text = answer("step = [{ at = '1s', crash = 'all' }]");
    assert!(text.starts_with("Nothing that was tried helps"), "{text}");
}

#[test]
fn a_cluster_that_does_not_form_is_not_called_harmless() {
    let never_syncs = drill("config.repl-ping-replica-period = 1\nconfig.repl-timeout = 3");
    let error = never_syncs.what_helps().unwrap_err().to_string();
    assert!(
        error.contains("no run of the drill could be measured"),
        "{error}"
    );
}

#[test]
fn refusing_all_writes_is_no_remedy_for_losing_them() {
    let found = drill("cluster.replicas-per-master = 0\nstep = [{ at = '5s', crash = 'm1', restart-after = '1s' }]").what_helps().unwrap();
    assert_eq!(titles(&found)[0], "appendonly yes", "{found}");
    assert!(!titles(&found).concat().contains("min-replicas"), "{found}");
}

/// Each case has the keys of a drill, a sentence of its answer, and one that would be wrong.
#[track_caller]
fn assert_answers(cases: &[(&str, &str, &str)]) {
    for (keys, right, wrong) in cases {
        let text = told(&drill(keys));
        assert!(
            text.contains(right) && !text.contains(wrong),
            "{keys}\n{text}"
        );
    }
}

#[test]
fn the_first_paragraph_says_what_clients_got() {
    assert_answers(&[
        (
            "workload.wait-for-replicas = 1\nstep = [{ at = '1s', crash = 'm1' }]",
            "Writes to m1's shard failed for at least 14 s, although the outage itself",
            "Commands for m1's shard failed",
        ),
        (
            "workload.read-from-replicas = true\nstep = [{ at = '1s', crash = 'm1' }]",
            "Some reads failed too.",
            "Reads failed only for",
        ),
        (
            "workload.writes = 0\ndata.size = '10MB'\nstep = [{ at = '1s', crash = 'm1', restart-after = '1s' }]",
            "m1's shard lost all its keys.",
            "Nothing was lost",
        ),
        (
            "workload.writes = 0\nstep = [{ at = '1s', crash = 'm1', restart-after = '1s' }]",
            "does not show whether data would be lost",
            "Nothing was lost",
        ),
        (
            "config.repl-diskless-sync-delay = 0\nstep = [{ at = '2s', crash = 'm1', restart-after = '1s' }, { at = '7s', crash = 'm1' }]",
            "m1's shard lost all its keys.",
            "That came only when the drill ended",
        ),
        (
            "config.cluster-allow-reads-when-down = 'yes'\nstep = [{ at = '1s', crash = ['m1', 'r1'], returns = 'never' }]",
            "answer writes with CLUSTERDOWN",
            "now answer CLUSTERDOWN",
        ),
        (
            "step = [{ at = '1s', cut = 'r1', for = '8s' }, { at = '11s', stall = 'm2', for = '2s' }]",
            "r1 could not reach m1 for 8.0 s",
            "There was no failover",
        ),
    ]);
}

#[test]
fn a_story_has_what_decided_and_what_came_later() {
    assert_answers(&[
        (
            "step = [{ at = '1s', stall = 'm1', for = '3s' }, { at = '2s', stall = 'm1', for = '2500ms' }]",
            "2.0 s m1 sleeps (DEBUG SLEEP 2.5).",
            "agree. The other masters mark m1 as FAIL.",
        ),
        (
            "config.appendonly = 'yes'\nconfig.appendfsync = 'always'\nstep = [{ at = '1s', slow-disk = { node = 'm1', fsync = '300ms' }, for = '9s' }]",
            "outages in a row",
            "more outages",
        ),
        (
            "step = [{ at = '1s', crash = 'm1', restart-after = '7s' }, { at = '13900ms', run = 'CLUSTER FAILOVER FORCE', on = 'm1' }]",
            "m1 gets the command `CLUSTER FAILOVER FORCE`",
            "Another outage",
        ),
        (
            "config.save = '3600 1'\ndata.size = '500MB'\nstep = [{ at = '1s', restart = 'all' }]",
            "All nodes shut down to restart",
            "validity-factor",
        ),
        (
            "workload.read-from-replicas = true\nstep = [{ at = '1s', crash = 'r1', how = 'power-off' }]",
            "Some reads from m1's shard failed over a period of",
            "reload their slot map",
        ),
        (
            "workload.wait-for-replicas = 1\nstep = [{ at = '1s', crash = 'r1' }, { at = '2s', stall = 'm1', for = '1500ms' }, { at = '5s', stall = 'm1', for = '8s' }]",
            "mark m1 as FAIL",
            "in a row",
        ),
        (
            "step = [{ at = '1s', partition = ['m2', 'r2'] }, { at = '2s', crash = 'm1' }]",
            "had no replica in sync",
            "normal failover",
        ),
        (
            "cluster.replicas-per-master = 2\nworkload.wait-for-replicas = 1\nstep = [{ at = '1s', cut = ['r1a', 'r1b'], for = '9s' }]",
            "WAIT found too few replicas",
            "more replicas than",
        ),
    ]);
}

#[test]
fn a_remedy_fits_the_cluster_and_all_that_went_wrong() {
    const NORMAL: &str = "this is a normal failover";
    assert_answers(&[
        ("step = [{ at = '1s', crash = 'm1' }]", NORMAL, "what_helps"),
        (
            "config.appendonly = 'yes'\nstep = [{ at = '1s', crash = 'm1' }, { at = '9s', fill-disk = 'm2', for = '2s' }]",
            "what_helps",
            NORMAL,
        ),
        (
            "config.appendonly = 'yes'\nstep = [{ at = '1s', restart = 'm1' }]",
            "Before you stop a master",
            "what_helps",
        ),
        (
            "config.appendonly = 'yes'\ncluster.replicas-per-master = 0\nstep = [{ at = '1s', restart = 'm1' }]",
            "what_helps",
            "its replica",
        ),
        (
            "cluster = { masters = 4, zones = ['a', 'b', 'c'] }\nstep = [{ at = '1s', crash = 'zone:a' }]",
            "no single failure takes half of them",
            "over three zones",
        ),
        (
            "cluster.zones = ['a', 'b', 'c']\nstep = [{ at = '1s', crash = ['zone:a', 'zone:b'] }]",
            "An election needs 2 of the 3 masters",
            "Place the masters",
        ),
        (
            "cluster.replicas-per-master = 2\nconfig.min-replicas-to-write = 1\nstep = [{ at = '1s', crash = ['r1a', 'r1b'] }]",
            "NOREPLICAS",
            "more replicas than",
        ),
        (
            "step = [{ at = '1s', run = 'PING', on = 'm1' }, { at = '3s', restart = 'm1' }]",
            "Turn on appendonly",
            "The writes were lost because",
        ),
    ]);
}

#[test]
fn the_verdict_has_each_missed_limit_of_a_line() {
    let limits = "expect = { write-gap = 'max < 1s', lost-acked-writes = 'max == 0' }";
    let text = told(&drill(&format!("{limits}\n{SPLIT}")));
    for limit in ["write-gap max < 1s: it", "lost-acked-writes max == 0: it"] {
        assert!(text.contains(limit), "{text}");
    }
}

#[test]
fn the_verdict_of_several_runs_holds_for_each_of_them() {
    let keys = "expect.failovers = 'max < 1'\nstep = [{ at = '1s', stall = 'm1', for = '4300ms' }, { at = '8s', stall = 'm2', for = '4600ms' }]";
    let outcome = drill(keys).seeds(0..8).simulate(&|_| ()).unwrap();
    let counts: Vec<usize> = outcome
        .summary
        .measures()
        .iter()
        .map(|run| run.failovers.len())
        .collect();
    assert!(
        [0, 1, 2].iter().all(|count| counts.contains(count)),
        "{counts:?}"
    );
    let missed = counts.iter().filter(|count| **count > 0).count();
    let text = one_line(outcome);
    assert!(
        text.contains(&format!("missed in {missed} of 8 runs")),
        "{text}"
    );
    assert!(
        text.contains("expect = \"any\"") && !text.contains("no-failover"),
        "{text}"
    );
}

#[test]
fn a_client_that_writes_rarely_does_not_prolong_an_outage() {
    let keys = "duration = '40s'\nworkload.clients.rate = '3/s'\nstep = [{ at = '10s', stall = 'm1', for = '2s' }]";
    let text = told(&Drill::parse(keys).unwrap().seeds(0..20));
    assert!(
        text.contains(" 2.0 s") && !text.contains("2.0 to "),
        "{text}"
    );
    assert!(!text.contains("was not over"), "{text}");
}

#[test]
fn the_story_of_a_zone_calls_a_spare_node_no_replica() {
    let keys = "cluster = { zones = ['a', 'b', 'c'], spares = 1 }\nstep = [{ at = '2s', crash = 'zone:a' }]";
    let story = told(&drill(keys));
    assert!(story.contains(", and node s1) is killed"), "{story}");
}

#[test]
fn a_master_that_is_down_from_the_start_may_be_replaced_during_the_drill() {
    let keys = "config.cluster-replica-validity-factor = 0
        step = [{ at = '1s', on = 'r2', run = 'CLUSTER FAILOVER TAKEOVER' }]
        cluster.node = [
            { name = 'm1', address = '192.0.2.1:6379', slots = '0-5460' },
            { name = 'm2', address = '192.0.2.2:6379', slots = '5461-10922', state = 'down' },
            { name = 'm3', address = '192.0.2.3:6379', slots = '10923-16383', state = 'down' },
            { name = 'r2', address = '192.0.2.4:6379', replica-of = 'm2' },
            { name = 'r3', address = '192.0.2.5:6379', replica-of = 'm3' },
        ]";
    let story = told(&drill(keys));
    assert!(
        story.contains("r3 wins the election") && story.contains("PASS"),
        "{story}"
    );
}

#[test]
fn a_master_that_lacks_replicas_blames_the_step_that_has_cut_its_own() {
    for (own, words) in [
        ("", "from r1 to m1"),
        (", port = 'client'", "r1 cannot connect to m1"),
    ] {
        for other in [
            "cut = 'r3'",
            "block = { from = 'r3', to = 'all' }, port = 'client'",
        ] {
            let story = told(&drill(&format!(
                "config.min-replicas-to-write = 1\nconfig.min-replicas-max-lag = 5
                step = [
                    {{ at = '1s', block = {{ from = 'r1', to = 'm1' }}{own} }},
                    {{ at = '4s', {other}, for = '5s' }},
                ]"
            )));
            assert!(
                story.contains("Step 1: ") && story.contains(words),
                "{story}"
            );
            assert!(
                !story.contains("cuts off r3") && !story.contains("Step 2"),
                "{story}"
            );
        }
    }
}

#[test]
fn a_replica_that_is_cut_off_from_the_start_does_not_take_over_even_after_a_restart() {
    let steps = "{ at = '1s', restart = 'r1' }, { at = '4s', crash = 'm1' }";
    let [cut_off, linked] = [true, false].map(|is_cut_off| {
        let keys = format!("state = 'out-of-sync', cut-off = {is_cut_off}");
        told(
            &with_damaged_replica(&keys, steps)
                .set("config.cluster-replica-validity-factor=0")
                .unwrap(),
        )
    });
    assert!(cut_off.contains("No replica took over"), "{cut_off}");
    assert!(linked.contains("r1 wins the election"), "{linked}");
}

/// Only the first master has a replica, which has these keys.
fn with_damaged_replica(keys: &str, steps: &str) -> Drill {
    drill(&format!(
        "config.appendonly = 'yes'
        step = [{steps}]
        cluster.node = [
            {{ name = 'm1', address = '192.0.2.1:6379', slots = '0-5460' }},
            {{ name = 'm2', address = '192.0.2.2:6379', slots = '5461-10922' }},
            {{ name = 'm3', address = '192.0.2.3:6379', slots = '10923-16383' }},
            {{ name = 'r1', address = '192.0.2.4:6379', replica-of = 'm1', {keys} }},
        ]"
    ))
}

#[test]
fn the_state_of_a_replica_is_why_it_does_not_take_over() {
    for (keys, why) in [
        (
            "state = 'out-of-sync'",
            "r1 had been out of sync since before the drill",
        ),
        (
            "cut-off = true",
            "r1 could not reach a majority of the masters",
        ),
    ] {
        let story = told(&with_damaged_replica(keys, "{ at = '2s', crash = 'm1' }"));
        assert!(
            story.contains(why) && !story.contains("restarted"),
            "{story}"
        );
    }
}

#[test]
fn a_fail_mark_ends_an_outage_only_if_its_master_serves_again() {
    // With this seed, a node clears the mark just before the replica wins.
    let text = include_str!("../data/mark-cleared-before-election.toml");
    let story = told(&Drill::parse(text).unwrap().seed(0));
    assert!(
        story.contains("r1 wins the election") && !story.contains("clear the FAIL mark"),
        "{story}"
    );
}

#[test]
fn more_replicas_are_no_remedy_for_a_master_that_is_cut_off() {
    let keys = "cluster = { zones = ['a', 'b', 'c'], replicas-per-master = 2 }
        config.min-replicas-to-write = 1
        config.min-replicas-max-lag = 1
        step = [{ at = '1s', cut = 'zone:a', for = '9s' }]";
    let story = told(&drill(keys));
    assert!(
        story.contains("NOREPLICAS") && !story.contains("more replicas"),
        "{story}"
    );
}
