//! What `plan.sh` makes of the replies of nodes.

use super::operator::Ended;
use super::staged::{M1, MASTER, R1, REPLICA, Stage};

const DONE: &str = "Done: the cluster is as the plan promised";
const REFUSED: &str = "Could not connect to Redis at 10.0.0.1: Connection refused\n";
const NOT_EMPTY: &str = "Do not start a master empty";

/// They share one rehearsal.
#[test]
fn the_script_tells_harm_from_normal_work() {
    let stage = Stage::new();
    events_stop_the_plan(&stage);
    normal_work_and_the_effects_of_a_step_are_no_events(&stage);
    a_silent_node_holds_the_next_step(&stage);
    an_event_lasts_until_it_is_accepted_and_a_loss_for_good(&stage);
    a_program_that_waits_is_watched(&stage);
    no_node_drops_keys_that_its_master_lacks(&stage);
    only_a_file_that_two_nodes_share_is_refused(&stage);
    a_refused_rewrite_has_a_way_out(&stage);
    either_client_will_do(&stage);
}

/// The node has these replies from the first step on.
fn with_change(stage: &Stage, node: &str, replies: &str, meant: &str) -> Ended {
    stage.reset();
    stage.write("next", replies);
    stage.start(
        meant,
        &format!("step 1 m1 30 mv next {node}\nstep 2 m1 30 pause 2"),
        &[],
    )
}

fn emptied(master: &str) -> String {
    master.replace("keys=1000", "keys=3")
}

fn restarted(replies: &str) -> String {
    replies.replace("run_id:", "run_id:another-")
}

fn in_other_shard() -> String {
    let [old, new] = ["a", "b"].map(|digit| format!("slave {}", digit.repeat(40)));
    REPLICA.replace(&old, &new)
}

fn events_stop_the_plan(stage: &Stage) {
    let advice = [
        NOT_EMPTY,
        "Bring this replica back",
        "its shard has all keys",
        "Copy the data files",
        "get a repair",
        "old roles",
    ];
    let cases = [
        (M1, REFUSED.to_owned(), "m1 did not answer", Some(0)),
        (R1, REFUSED.to_owned(), "r1 did not answer", Some(1)),
        (M1, restarted(MASTER), "m1 has restarted", Some(2)),
        (R1, restarted(REPLICA), "r1 has restarted", None),
        (M1, emptied(MASTER), "had 1000 keys, and then 3", Some(3)),
        (
            M1,
            emptied(MASTER).replace("expires=0", "expires=3"),
            "then 3",
            Some(3),
        ),
        (
            R1,
            REPLICA.replace("state:ok", "state:fail"),
            "The cluster went down",
            Some(4),
        ),
        (
            R1,
            REPLICA.replace("myself,slave", "myself,master"),
            "it became a master",
            Some(5),
        ),
        (
            R1,
            in_other_shard(),
            "r1 has another role or shard",
            Some(5),
        ),
    ];
    for (node, replies, event, own_advice) in cases {
        // What is meant for another node excuses nothing.
        let ended = with_change(stage, node, &replies, "role:m2 restart:m2 state:m2 keys:m2");
        ended.assert(1, event);
        assert!(!ended.says("Step 2"), "{}", ended.printed);
        for (index, sentence) in advice.iter().enumerate() {
            assert_eq!(
                ended.says(sentence),
                own_advice == Some(index),
                "{sentence}: {}",
                ended.printed
            );
        }
    }
}

fn normal_work_and_the_effects_of_a_step_are_no_events(stage: &Stage) {
    let cases = [
        (M1, MASTER.replace("keys=1000", "keys=400"), ""),
        (
            M1,
            emptied(MASTER).replace("expired_keys:0", "expired_keys:990"),
            "",
        ),
        (
            M1,
            emptied(MASTER).replace("evicted_keys:0", "evicted_keys:990"),
            "",
        ),
        (M1, emptied(MASTER).replace("calls=0", "calls=990"), ""),
        (
            M1,
            emptied(&restarted(MASTER)).replace("loading:0", "loading:1"),
            "restart:m1",
        ),
        (R1, emptied(&in_other_shard()), "role:r1"),
        (R1, restarted(REPLICA), "restart:all"),
        (R1, REFUSED.to_owned(), "restart:r1"),
    ];
    for (node, replies, meant) in cases {
        with_change(stage, node, &replies, meant).assert(0, DONE);
    }
    with_change(
        stage,
        M1,
        &emptied(&restarted(MASTER)),
        "restart:all role:all",
    )
    .assert(1, "then 3");
}

fn a_silent_node_holds_the_next_step(stage: &Stage) {
    let ended = with_change(stage, M1, "", "");
    ended.assert(1, "No answer from m1. The plan waits for up to 10 s");
    ended.assert(1, NOT_EMPTY);
    ended.assert(1, "1 of ");
    stage.reset();
    let fork = format!("mv {M1} away; pause 8; mv away {M1}");
    let steps = format!("fork() {{ {fork}; }}\nstep 1 m1 30 fork\nstep 2 m1 30 true");
    stage.start("", &steps, &[]).assert(0, DONE);
}

fn an_event_lasts_until_it_is_accepted_and_a_loss_for_good(stage: &Stage) {
    let rest = "step 2 m1 30 true";
    for (replies, code, end) in [
        (restarted(MASTER), 0, DONE),
        (emptied(MASTER), 1, "but keys were lost"),
    ] {
        with_change(stage, M1, &replies, "").assert(1, "start plan.sh --accept");
        stage
            .start("", rest, &[])
            .assert(1, "The plan did not cause this");
        stage.start("", rest, &["--accept"]).assert(code, end);
        stage.start("", rest, &[]).assert(code, end);
    }
    stage.reset();
    let first = stage.start("", "step 1 m1 30 false", &[]);
    assert!(!first.says("--accept"), "{}", first.printed);
    stage.write(M1, &restarted(MASTER));
    stage.start("", rest, &[]).assert(1, "m1 has restarted");
}

fn a_program_that_waits_is_watched(stage: &Stage) {
    stage.reset();
    stage
        .start("", "step 1 m1 30 watching sh -c 'exit 1'", &[])
        .assert(1, "Step 1 failed");
    stage.reset();
    stage.write("next", REFUSED);
    let step = format!("step 1 m1 600 watching sh -c 'mv next {M1}; exec sleep 60'");
    stage.start("", &step, &[]).assert(1, "m1 did not answer");
}

fn no_node_drops_keys_that_its_master_lacks(stage: &Stage) {
    let other_history = MASTER.replace(":history", ":new");
    let cases = [
        (
            MASTER.replace("keys=1000", "keys=950"),
            "copied_by",
            0,
            DONE,
        ),
        (
            emptied(MASTER),
            "copied_by",
            2,
            "m1 has only 3 keys, and r1 has 1000",
        ),
        (other_history.clone(), "copied_by", 2, "not in sync"),
        (REFUSED.to_owned(), "copied_by", 2, "m1 does not answer"),
        (other_history, "keys_are_on", 0, DONE),
        (emptied(MASTER), "keys_are_on", 2, "set ACCEPT_LOSS=yes"),
    ];
    for (master, condition, code, words) in cases {
        stage.reset();
        stage.write(M1, &master);
        let step = format!("step 1 r1 1 --if '{condition} m1' true");
        let ended = stage.start("", &step, &[]);
        ended.assert(code, words);
        assert_eq!(ended.says("ACCEPT_LOSS"), words.contains("ACCEPT_LOSS"));
    }
    let step = "ACCEPT_LOSS=yes\nstep 1 r1 1 --if 'keys_are_on m1' true";
    stage.start("", step, &[]).assert(0, DONE);
}

fn only_a_file_that_two_nodes_share_is_refused(stage: &Stage) {
    let shared = REPLICA.replace("r1.conf", "m1.conf");
    let cases = [
        (REPLICA.to_owned(), 0, DONE),
        (shared.replace("process_id:12", "process_id:11"), 0, DONE),
        (shared.replace("/data/r1", "/data/m1"), 0, DONE),
        (
            shared
                .replace("/data/r1", "/data/m1")
                .replace("nodes.conf", "r1.nodes"),
            2,
            "read-only",
        ),
        (shared, 2, "m1 and r1 share /etc/m1.conf"),
    ];
    for (replica, code, words) in cases {
        stage.reset();
        stage.write(R1, &replica);
        stage
            .start("", "step 1 m1 1 --if 'has_own_files m1 r1' true", &[])
            .assert(code, words);
    }
}

fn a_refused_rewrite_has_a_way_out(stage: &Stage) {
    let (rewrite, way_out) = (
        "step 1 m1 1 send CONFIG REWRITE",
        "go on with: sh plan.sh --done 1",
    );
    stage.reset();
    stage.start("", rewrite, &[]).assert(1, way_out);
    stage.start("", rewrite, &["--done", "1"]).assert(0, DONE);
    stage.reset();
    assert!(
        !stage
            .start("", "step 1 m1 1 send CLUSTER FAILOVER", &[])
            .says(way_out)
    );
}

fn either_client_will_do(stage: &Stage) {
    let step = "step 1 m1 1 --if is_master true";
    stage.reset();
    stage.rename("bin/redis-cli", "bin/valkey-cli");
    stage.start("", step, &[]).assert(0, DONE);
    stage.rename("bin/valkey-cli", "away");
    stage
        .start("", step, &[])
        .assert(2, "install redis-cli or valkey-cli");
}
