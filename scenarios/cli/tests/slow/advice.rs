//! What `rehearse`, `run`, `import`, `check` and `runbook` advise, and what they must not.

use redrill_reports::document::View;
use redrill_reports::rehearsal::{Loss, Rehearsal, Rehearsed, Stop};
use tempfile::TempDir;

use crate::support::{Done, redrill};

const FAST: &str = "cluster-node-timeout = 1000\n";
pub(crate) const AOF: &str = "appendonly = 'yes'\n";

/// Three masters and their replicas. `hosts` has the host of each node, masters first, and `replicas` the keys of
/// each replica.
pub(crate) fn cluster(config: &str, hosts: &[u8], replicas: &[&str]) -> String {
    let masters = ["0-5460", "5461-10922", "10923-16383"].map(|it| format!("slots = '{it}'"));
    let keys = masters
        .iter()
        .map(String::as_str)
        .chain(replicas.iter().copied());
    let nodes = hosts
        .iter()
        .zip(keys)
        .enumerate()
        .map(|(index, (host, keys))| {
            let name = if index < 3 {
                format!("m{}", index + 1)
            } else {
                format!("r{}", index - 2)
            };
            format!(
                "[[cluster.node]]\nname = '{name}'\naddress = '10.0.0.{host}:{}'\n{}\n",
                7000 + index,
                keys.replace("; ", "\n")
            )
        });
    format!("[config]\n{FAST}{config}{}", String::from_iter(nodes))
}

pub(crate) const ONE_EACH: [&str; 3] = [
    "replica-of = 'm1'",
    "replica-of = 'm2'",
    "replica-of = 'm3'",
];
pub(crate) const APART: [u8; 6] = [1, 2, 3, 4, 5, 6];

pub(crate) struct Place(TempDir);

impl Place {
    pub(crate) fn with(text: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("mine.toml"), text).unwrap();
        Self(folder)
    }

    pub(crate) fn run(&self, command: &str) -> Done {
        redrill(self.0.path(), &Vec::from_iter(command.split(' ')))
    }

    /// Standard output and error in one line.
    fn says(&self, command: &str) -> String {
        let done = self.run(command);
        Vec::from_iter(
            done.out
                .split_whitespace()
                .chain(done.err.split_whitespace()),
        )
        .join(" ")
    }

    pub(crate) fn rehearse(&self, options: &str) -> Rehearsal {
        let done = self.run(&format!(
            "rehearse mine.toml --seeds 1 --format json{options}"
        ));
        Rehearsal::read(&done.out).unwrap_or_else(|error| panic!("{error}: {}", done.err))
    }
}

fn failure<'a>(all: &'a [Rehearsed], name: &str) -> &'a Rehearsed {
    all.iter()
        .find(|it| it.name == name)
        .unwrap_or_else(|| panic!("{name}: {all:#?}"))
}

fn details(rehearsal: &Rehearsal) -> String {
    rehearsal.screen(true).text(View {
        details: true,
        color: false,
    })
}

fn titles(rehearsal: &Rehearsal) -> Vec<String> {
    rehearsal
        .changes()
        .iter()
        .map(|change| change.title.in_drill())
        .collect()
}

#[test]
fn a_cluster_that_needs_nothing_gets_no_change() {
    let rehearsal = Place::with(&cluster(AOF, &APART, &ONE_EACH)).rehearse("");
    assert_eq!(
        (
            titles(&rehearsal),
            rehearsal.on_the_day.len(),
            rehearsal.wrong_now.len()
        ),
        (vec![], 0, 0)
    );
    assert!(
        rehearsal
            .answer()
            .headline()
            .in_drill()
            .contains("recovers by itself from all")
    );
}

#[test]
fn shards_on_one_host_each_are_spread_with_the_nodes_that_exist() {
    let rehearsal = Place::with(&cluster(AOF, &[1, 2, 3, 1, 2, 3], &ONE_EACH)).rehearse("");
    let [change] = rehearsal.changes() else {
        panic!("{}", details(&rehearsal))
    };
    assert_eq!(
        change
            .commands
            .iter()
            .filter(|it| it.contains("CLUSTER REPLICATE"))
            .count(),
        3
    );
    let answer = rehearsal.answer();
    let problems: Vec<_> = answer.problems().collect();
    assert_eq!(
        answer.headline().in_drill(),
        "Each master shares a host with its only replica"
    );
    assert!(
        problems.len() == 1
            && problems[0].next_steps[0]
                .action
                .in_drill()
                .starts_with(&change.title.in_drill())
    );
    let cost = &rehearsal.plan.as_ref().unwrap().cost;
    assert!(
        cost.contains("one shard at a time without a replica in sync"),
        "{cost}"
    );
    // With the plan, the replica of m1 is on another host.
    let risk = &failure(&rehearsal.failures, "master m1 is killed").afterwards;
    assert!(
        risk.iter().all(|it| !it.risk.contains("host 10.0.0.1")),
        "{risk:?}"
    );
    let host = failure(&rehearsal.failures, "host 10.0.0.2 fails");
    assert_eq!(
        (host.result.effect.stop, host.fix.as_ref()),
        (Stop::UntilItReturns, Some(&change.title.in_drill()))
    );
    assert!(
        rehearsal
            .plan
            .unwrap()
            .failures
            .iter()
            .all(|it| !it.result.effect.is_serious())
    );
}

#[test]
fn a_loss_is_a_whole_shard_without_files_and_an_hour_with_snapshots() {
    for (save, loss) in [
        ("", Loss::Shard),
        (
            "3600 1 60 10000",
            Loss::Unsaved {
                up_to_ms: Some(3.6e6),
            },
        ),
    ] {
        let rehearsal =
            Place::with(&cluster(&format!("save = '{save}'\n"), &APART, &ONE_EACH)).rehearse("");
        let restart = failure(&rehearsal.failures, "m1 crashes and restarts at once");
        assert_eq!(
            (
                restart.result.effect.loss,
                restart.with_plan.as_ref().unwrap().effect.loss
            ),
            (loss, Loss::Nothing)
        );
        let words = loss.words().replace("a whole shard", "all keys of a shard");
        assert!(
            rehearsal.diagnostics[0]
                .paragraph()
                .in_drill()
                .contains(&words)
        );
        let commands = rehearsal.changes()[0].commands.join("\n");
        let order = [
            "aof_is_written\" \\\n    send CONFIG SET appendonly yes",
            "CONFIG REWRITE",
        ]
        .map(|it| commands.find(it).unwrap());
        assert!(order.is_sorted(), "{commands}");
    }
}

#[test]
fn a_dead_replica_comes_first_and_is_started_unless_it_is_gone() {
    let with = |state: &str| {
        let first = format!("replica-of = 'm1'; state = '{state}'");
        Place::with(&cluster(AOF, &APART, &[&first, ONE_EACH[1], ONE_EACH[2]])).rehearse("")
    };
    let down = with("down");
    assert!(
        down.answer().headline().in_drill()
            == "Replica r1 is down, and no other replica can take over for m1"
    );
    assert_eq!(
        failure(&down.failures, "master m1 is killed")
            .result
            .effect
            .stop,
        Stop::UntilItReturns
    );
    assert_eq!(titles(&down), ["Start r1"]);
    assert!(!details(&down).contains("Do this only if"));
    assert!(!details(&down).contains("came back without files"));
    assert_eq!(titles(&with("out-of-sync")), ["Let r1 sync again"]);
    assert_eq!(
        titles(&with("gone")),
        ["Add a node on a new host. Make new1 a replica of m1"]
    );
}

#[test]
fn a_drill_whose_master_stays_down_gets_no_plan_because_it_does_not_show_the_copies() {
    let replicas = [
        "replica-of = 'm1'; state = 'stuck'",
        ONE_EACH[1],
        ONE_EACH[2],
    ];
    let text = cluster("save = '3600 1'\n", &APART, &replicas);
    let text = text.replace("slots = '0-5460'", "slots = '0-5460'\nstate = 'down'");
    let rehearsal = Place::with(&text).rehearse("");
    assert!(rehearsal.wrong_now[0].starts_with("The cluster is down now"));
    assert!(titles(&rehearsal).is_empty());
    assert!(details(&rehearsal).contains("Repair it with `redrill incident`"));
    // No client can write to this cluster, and it still has writes to lose.
    let restart = failure(&rehearsal.failures, "m2 crashes and restarts at once");
    assert!(restart.result.effect.loss.is_grave());
}

#[test]
fn a_master_without_address_gets_no_guessed_cause() {
    let replicas = [
        "replica-of = 'm1'; state = 'stuck'",
        ONE_EACH[1],
        ONE_EACH[2],
    ];
    let text = cluster(AOF, &APART, &replicas)
        .replace("slots = '0-5460'", "slots = '0-5460'\nstate = 'replaced'");
    let rehearsal = Place::with(&text).rehearse("");
    assert_eq!(rehearsal.wrong_now[0], "The cluster is down now.");
    let printed = details(&rehearsal);
    let assumed = "In the rehearsed failures, m1 came back without files";
    assert!(printed.contains(assumed), "{printed}");
    assert!(!printed.contains("lost its files"), "{printed}");
}

#[test]
fn with_two_zones_nothing_helps_and_the_way_out_is_a_takeover() {
    let place = Place::with(&format!(
        "cluster.zones = ['a', 'b']\n[config]\n{FAST}{AOF}"
    ));
    let rehearsal = place.rehearse("");
    assert!(details(&rehearsal).contains("redrill found no change that helps."));
    let [way_out] = &rehearsal.on_the_day[..] else {
        panic!("{}", details(&rehearsal))
    };
    let commands = way_out.advice.commands.concat();
    assert!(
        way_out.when.in_drill().starts_with("zone a fails")
            && commands.contains("TAKEOVER")
            && !commands.contains("FORCE")
    );
}

#[test]
fn an_outage_that_only_our_restart_ends_has_no_time_and_migration_is_not_forbidden() {
    let replicas = ["m1", "m1", "m2", "m2", "m3", "m3"].map(|it| format!("replica-of = '{it}'"));
    let with = |migration: &str| {
        let config = format!(
            "{AOF}min-replicas-to-write = 1\ncluster-allow-replica-migration = '{migration}'\n"
        );
        Place::with(&cluster(
            &config,
            &[1, 2, 3, 4, 4, 5, 6, 7, 8],
            &replicas.each_ref().map(String::as_str),
        ))
    };
    let stop = |it: &Place| {
        failure(&it.rehearse(" --no-plan").failures, "host 10.0.0.4 fails")
            .result
            .effect
            .stop
    };
    let (migrating, fixed) = (with("yes"), with("no"));
    assert!(matches!(
        (stop(&migrating), stop(&fixed)),
        (Stop::Ends { .. }, Stop::UntilItReturns)
    ));
    assert!(
        migrating
            .says("check mine.toml")
            .contains("host 10.0.0.4: r1, r2 ok in")
    );
    assert!(
        fixed
            .says("check mine.toml")
            .contains("host 10.0.0.4: r1, r2 NO")
    );
}

#[test]
fn limits_decide_the_exit_code_and_two_nights_can_be_compared() {
    let place = Place::with(&cluster("save = ''\n", &APART, &ONE_EACH));
    let night =
        |options: &str| place.run(&format!("rehearse mine.toml --seeds 1 --no-plan {options}"));
    let missed = night("--out old --expect outage<10s,loss<5s --format prometheus");
    assert_eq!(missed.code, 100, "{}", missed.err);
    assert!(missed.out.contains(
        "limit_met{limit=\"outage<10s\"} 1\nredrill_rehearsal_limit_met{limit=\"loss<5s\"} 0"
    ));
    let what_if = night("--out new --expect outage<10s,loss<5s --set config.appendonly=yes");
    assert!(
        what_if.code == 0
            && what_if
                .out
                .replace('\n', " ")
                .contains("What if: config.appendonly=yes"),
        "{}",
        what_if.out
    );
    assert!(place.says("compare old new").contains(
        "Better If m1 crashes and restarts at once, lost: none seen instead of a whole shard."
    ));
    assert_eq!(night("--set workload.writes=0").code, 2);
}

#[test]
fn a_rehearsal_of_version_1_can_be_compared() {
    let old = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/released/d7513af2/rehearsal.json"
    );
    let place = Place::with(&cluster(AOF, &APART, &ONE_EACH));
    place.rehearse(" --no-plan --out new");
    let done = redrill(place.0.path(), &["compare", old, "new"]);
    assert!(
        done.code == 0
            && done.out.contains("If master m1 is killed, writes stop")
            && done.out.contains("redrill 0.4"),
        "{}{}",
        done.out,
        done.err
    );
}

#[test]
fn an_empty_file_is_no_cluster_and_a_name_may_have_a_port() {
    let empty = Place::with("# nothing\n");
    assert_eq!(
        [
            empty.run("rehearse mine.toml").code,
            empty.run("run kill-master --cluster mine.toml").code
        ],
        [2, 3]
    );
    let named = Place::with(&cluster(AOF, &APART, &ONE_EACH).replace("'m1'", "'db:6379'"));
    assert_eq!(
        named.rehearse(" --no-plan").failures[0].name,
        "master db:6379 is killed"
    );
}

#[test]
fn the_plan_of_an_earlier_rehearsal_does_not_stay() {
    let place = Place::with(&cluster("save = ''\n", &APART, &ONE_EACH));
    let has_script = || {
        place
            .0
            .path()
            .join("redrill-out/rehearsal/plan.sh")
            .exists()
    };
    place.rehearse("");
    assert!(has_script());
    place.rehearse(" --no-plan");
    assert!(!has_script());
}

#[test]
#[cfg(unix)]
fn ctrl_c_keeps_the_finished_runs() {
    let place = Place::with(&cluster(AOF, &APART, &ONE_EACH));
    let mut command = std::process::Command::new("timeout");
    command.args([
        "--foreground",
        "--preserve-status",
        "-s",
        "INT",
        "3",
        env!("CARGO_BIN_EXE_redrill"),
    ]);
    let done = command
        .args("rehearse mine.toml --seeds 50000 --jobs 1".split(' '))
        .current_dir(place.0.path())
        .output()
        .unwrap();
    let json = std::fs::read_to_string(place.0.path().join("redrill-out/rehearsal/rehearsal.json"))
        .unwrap();
    let rehearsal = Rehearsal::read(&json).unwrap();
    assert_eq!(
        (done.status.code(), rehearsal.is_interrupted, rehearsal.plan),
        (Some(103), true, None)
    );
}

fn with_step(config: &str, step: &str) -> Place {
    Place::with(&format!(
        "duration = '12s'\n{}[[step]]\nat = '1s'\n{}",
        cluster(config, &APART, &ONE_EACH),
        step.replace("; ", "\n")
    ))
}

#[test]
fn a_run_prints_the_repair_that_worked_and_none_without_a_dead_end() {
    let said = |step| with_step(AOF, step).says("run mine.toml --details");
    let no_majority = said("crash = 'm1,m2'; returns = 'never'");
    assert!(
        no_majority.contains("Repair Promote r1 and r2")
            && no_majority.contains("TAKEOVER")
            && !no_majority.contains("FORCE"),
        "{no_majority}"
    );
    let no_copy = said("crash = 'm1,r1'; returns = 'never'");
    assert!(
        no_copy.contains("This gives up all keys of m1")
            && no_copy.contains("CLUSTER ADDSLOTSRANGE 0 5460"),
        "{no_copy}"
    );
    let moved = said("crash = 'all'; address = 'new'; restart-after = '1s'");
    assert!(
        moved.contains("CLUSTER MEET address:m2")
            && moved.contains("'m2') echo \"${IP_OF_m2:?}\"")
            && !moved.contains("FAILOVER"),
        "{moved}"
    );
    assert!(!said("crash = 'm1'").contains("Repair"));
}

#[test]
fn a_runbook_warns_before_the_step_that_destroys_data_and_not_otherwise() {
    let runbook = |config| {
        let steps = "crash = 'r2'; restart-after = '100ms'; [[step]]; at = '2s'; crash = 'm1'; restart-after = '300ms'";
        with_step(config, steps).says("runbook mine.toml --seeds 1")
    };
    let without_files = runbook("save = ''\n");
    let warning = without_files.find("Warning: Step 2 deletes all keys of a shard (m1)");
    assert!(
        warning.is_some() && warning < without_files.find("step 1:"),
        "{without_files}"
    );
    assert!(
        runbook("save = '900 1'\n")
            .contains("Step 2 deletes all that a shard has not saved yet, which is up to 15 min")
    );
    assert!(!runbook(AOF).contains("Warning"));
}

#[test]
fn the_way_out_of_a_runbook_is_force_only_with_a_majority_and_never_a_start_that_deletes_a_shard() {
    let runbook = |config, step| with_step(config, step).says("runbook mine.toml --seeds 1");
    let one = runbook("save = ''\n", "crash = 'm1'");
    assert!(
        one.contains("FAILOVER FORCE") && !one.contains("TAKEOVER"),
        "{one}"
    );
    let slow = with_step("save = ''\n", "crash = 'm1'")
        .says("runbook mine.toml --seeds 1 --set config.cluster-node-timeout=3000");
    assert!(
        slow.contains("Do not start the nodes of step 1 before a replica has taken over"),
        "{slow}"
    );
    let two = runbook(AOF, "crash = 'm1,m2'");
    assert!(
        two.contains("TAKEOVER") && !two.contains("FORCE") && !two.contains("Do not start"),
        "{two}"
    );
}

#[test]
fn a_runbook_asks_for_a_look_before_a_restart_only_if_an_early_one_deletes_data() {
    let asks = |config| {
        with_step(config, "crash = 'm1'\nrestart-after = '15s'")
            .says("runbook mine.toml --seeds 1 --set config.cluster-node-timeout=3000")
            .contains("First look at")
    };
    assert!(asks("save = ''\n"));
    assert!(!asks(AOF));
}

#[test]
fn a_runbook_does_not_prefer_giving_up_a_shard_to_starting_it() {
    let both = with_step("save = '900 1'\n", "crash = 'm1,r1'").says("runbook mine.toml --seeds 1");
    assert!(
        both.contains("no way out that keeps all data") && !both.contains("Do not start"),
        "{both}"
    );
}

#[test]
fn a_runbook_expects_only_what_runs_with_its_own_nodes_have_shown() {
    let warned = ["m1", "m2", "m3"].map(|weak| {
        let steps = format!("crash = 'one:masters'; restart-after = '300ms'; [config.{weak}]; appendonly = 'no'; save = ''");
        let runbook = with_step(AOF, &steps).says("runbook mine.toml --seeds 6");
        let kills_it = runbook.contains(&format!("step 1: {weak}"));
        assert_eq!(runbook.contains("Warning"), kills_it, "{runbook}");
        kills_it
    });
    assert!(warned.contains(&true));
}

#[test]
fn a_runbook_keeps_all_seeds_and_has_a_way_out_although_its_drill_waits() {
    let drawn = with_step(AOF, "crash = 'one:masters'").says("runbook mine.toml --seeds 4");
    assert!(drawn.contains(", 4 runs."), "{drawn}");
    let steps = "crash = 'm1,m2'; how = 'power-off'; [[step]]; at = '1500ms'; wait = 'settled'";
    let waiting = with_step(AOF, steps)
        .says("runbook mine.toml --seeds 1 --set config.cluster-node-timeout=5000");
    assert!(waiting.contains("TAKEOVER"), "{waiting}");
}

#[test]
fn what_if_names_the_nodes_that_keep_their_own_value() {
    let place = Place::with(&(cluster(AOF, &APART, &ONE_EACH) + "[config.r3]\nappendfsync = 'no'"));
    let sets = " --no-plan --set config.appendfsync=always --set config.hz=20";
    assert_eq!(
        place.rehearse(sets).what_if,
        [
            "config.appendfsync=always (except on r3: see [config.r3])",
            "config.hz=20"
        ]
    );
}

#[test]
fn a_zone_with_a_whole_shard_and_the_majority_has_a_way_out_of_two_steps() {
    let text = cluster(AOF, &[1, 1, 2], &[]);
    let text = text + "[[cluster.node]]\nname = 'r1'\naddress = '10.0.0.2:7003'\nreplica-of = 'm1'";
    let rehearsal = Place::with(&text).rehearse(" --no-plan");
    let way_out = rehearsal
        .on_the_day
        .iter()
        .find(|emergency| emergency.when.in_drill().starts_with("host 10.0.0.1 fails"));
    assert_eq!(
        way_out.unwrap().advice.title,
        "Promote r1. Give the slots of m2 to m3, without their keys"
    );
}

#[test]
fn no_placement_is_planned_while_it_is_open_which_replica_takes_over() {
    let replicas = [ONE_EACH[0], ONE_EACH[0], ONE_EACH[1], ONE_EACH[2]];
    let text = cluster(AOF, &[1, 2, 3, 4, 5, 2, 3], &replicas);
    let rehearsal = Place::with(&text.replace("'0-5460'", "'0-5460'\nstate = 'down'")).rehearse("");
    assert_eq!(titles(&rehearsal), ["Start m1"]);
    let commands = rehearsal.changes()[0].commands.join("\n");
    assert!(
        commands
            .split_once("Start m1")
            .unwrap()
            .0
            .contains("owner_runs 0"),
        "{commands}"
    );
    assert!(
        rehearsal.plan.unwrap().rejected[0]
            .in_drill()
            .contains("which replica takes over for m1")
    );
}
