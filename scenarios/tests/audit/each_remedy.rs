//! "To do" names only what a run has confirmed for that kind of cause: here, each remedy removes the harm of one drill.

use redrill_reports::summary::{Asker, Label};

use crate::case::Case;
use crate::run::Run;
use crate::sentences;

/// What a remedy must remove.
#[derive(Clone, Copy, Debug)]
enum Harm {
    /// At least half of the longest outage.
    Outage,
    /// At least half of those that failed.
    FailedCommands,
    LostWrites,
    Failover,
    FullSync,
    BrokenCheck,
}

struct Remedy {
    /// With which its sentence begins.
    words: &'static str,
    drill: &'static str,
    /// A text of the drill, and what replaces it.
    change: [&'static str; 2],
    harm: Harm,
}

/// These only name a command, or ask for nothing. A repair has a referee of its own.
const WITHOUT_ADVICE: [&str; 4] = [
    "Nothing: ",
    "Look for an open slot",
    "Run the drill with --what-helps",
    "Run the repair below",
];

const SCRIPT: &str = "local s = tonumber(redis.call('TIME')[1]) while tonumber(redis.call('TIME')[1]) < s + 8 do end";

const REMEDIES: &[Remedy] = &[
    Remedy {
        words: "A lower cluster-node-timeout",
        drill: "config.cluster-node-timeout = 8000\nexpect.write-gap = 'max < 5s'\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["8000", "1000"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "A higher cluster-node-timeout",
        drill: "config.cluster-node-timeout = 4000\nstep = [{ at = '1s', stall = 'm1', for = '8s' }]",
        change: ["4000", "9000"],
        harm: Harm::Failover,
    },
    Remedy {
        words: "Spread the masters over three zones",
        drill: "cluster.zones = ['a', 'b']\nstep = [{ at = '1s', crash = 'zone:a' }]",
        change: ["'b'", "'b', 'c'"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Use at least three masters",
        drill: "cluster.masters = 2\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["= 2", "= 3"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Give each master a replica",
        drill: "cluster.replicas-per-master = 0\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["= 0", "= 1"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Place the replicas",
        drill: "step = [{ at = '1s', crash = ['m1', 'r1'] }]",
        change: ["r1", "r2"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Place the masters",
        drill: "step = [{ at = '1s', crash = ['m1', 'm2'] }]",
        change: ["m2", "r3"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "If the master cannot return, CLUSTER FAILOVER FORCE",
        drill: "step = [{ at = '1s', crash = 'r1', restart-after = '2s' }, { at = '2s', crash = 'm1' }]",
        change: [
            "}]",
            "}, { at = '5s', run = 'CLUSTER FAILOVER FORCE', on = 'r1' }]",
        ],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Set cluster-replica-no-failover no",
        drill: "config.cluster-replica-no-failover = 'yes'\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["yes", "no"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "SCRIPT KILL",
        drill: "config.busy-reply-threshold = 200\nstep = [{ at = '1s', run = \"EVAL \\\"$SCRIPT\\\" 0\", on = 'm1', optional = true }]",
        change: ["}]", "}, { at = '2s', run = 'SCRIPT KILL', on = 'm1' }]"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Keep busy-reply-threshold",
        drill: "config.busy-reply-threshold = 5000\nstep = [{ at = '1s', run = \"EVAL \\\"redis.call('SET', KEYS[1], 'x') $SCRIPT\\\" 1 b\", on = 'm1', optional = true }]",
        change: ["5000", "200"],
        harm: Harm::BrokenCheck,
    },
    Remedy {
        words: "Before you stop a master",
        drill: "step = [{ at = '3s', crash = 'm1', how = 'shutdown' }]",
        change: [
            "[{",
            "[{ at = '1s', run = 'CLUSTER FAILOVER', on = 'r1' }, {",
        ],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Free some disk space",
        drill: "config.appendonly = 'yes'\nstep = [{ at = '1s', fill-disk = 'm1', for = '12s' }]",
        change: ["12s", "2s"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Free some disk space",
        drill: "config.save = '3600 1'\nstep = [{ at = '1s', fill-disk = 'm1', for = '2s' }, { at = '2s', run = 'BGSAVE', on = 'm1' }]",
        change: ["}]", "}, { at = '4s', run = 'BGSAVE', on = 'm1' }]"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Give each master more replicas than WAIT",
        drill: "cluster.replicas-per-master = 1\nworkload.wait-for-replicas = 1\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["master = 1", "master = 2"],
        harm: Harm::FailedCommands,
    },
    Remedy {
        words: "Let clients reload their slot map",
        drill: "workload.refresh-interval = '14s'\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["workload.refresh-interval = '14s'", ""],
        harm: Harm::FailedCommands,
    },
    Remedy {
        words: "Use BGSAVE",
        drill: "data.size = '1GB'\nstep = [{ at = '1s', run = 'SAVE', on = 'm1' }]",
        change: ["SAVE", "BGSAVE"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Raise maxmemory",
        drill: "step = [{ at = '1s', run = 'CONFIG SET maxmemory 1', on = 'm1' }]",
        change: [
            "}]",
            "}, { at = '3s', run = 'CONFIG SET maxmemory 1gb', on = 'm1' }]",
        ],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Give each master more replicas",
        drill: "cluster.replicas-per-master = 1\nconfig.min-replicas-to-write = 1\nstep = [{ at = '1s', crash = 'm1' }]",
        change: ["master = 1", "master = 2"],
        harm: Harm::Outage,
    },
    Remedy {
        words: "Turn on appendonly",
        drill: "config.appendonly = 'no'\nstep = [{ at = '3s', crash = 'm1', restart-after = '100ms' }]",
        change: ["'no'", "'yes'"],
        harm: Harm::LostWrites,
    },
    Remedy {
        words: "Set appendfsync always",
        drill: "config.appendonly = 'yes'\nconfig.appendfsync = 'everysec'\nstep = [{ at = '3700ms', crash = 'm1', how = 'power-off', restart-after = '100ms' }]",
        change: ["everysec", "always"],
        harm: Harm::LostWrites,
    },
    Remedy {
        words: "Raise repl-backlog-size",
        drill: "config.repl-backlog-size = '16kb'\nworkload.value-size = '4KB'\nstep = [{ at = '1s', crash = 'r1', how = 'shutdown', restart-after = '4s' }]",
        change: ["16kb", "64mb"],
        harm: Harm::FullSync,
    },
];

/// A result says nothing else.
pub(crate) fn check(run: &Run) {
    let answer = run.outcome.summary.answer(Asker::default());
    let known = REMEDIES
        .iter()
        .map(|remedy| remedy.words)
        .chain(WITHOUT_ADVICE);
    for to_do in answer.sentences_of(Label::ToDo) {
        let fits = known.clone().any(|words| to_do.text.starts_with(words));
        require!(run, fits, "no run has confirmed a remedy", to_do);
    }
}

fn run(drill: &str) -> Run {
    let drill = drill.replace("$SCRIPT", SCRIPT);
    Run::new(&Case::written(&format!(
        "config.cluster-node-timeout = 1000\nduration = '16s'\n{drill}"
    )))
}

fn amount(harm: Harm, run: &Run) -> f64 {
    match harm {
        Harm::Outage => run.result.coverage_gap_ms,
        Harm::FailedCommands => run
            .log
            .operations
            .iter()
            .filter(|each| !each.is_ok())
            .count() as f64,
        Harm::LostWrites => run.result.lost_acked_writes as f64,
        Harm::Failover => run.log.wins.len() as f64,
        Harm::BrokenCheck => crate::result::list(run.field("violations")).len() as f64,
        Harm::FullSync => {
            let facts = run.facts_of(run.log.node("r1").unwrap());
            facts
                .filter(|(at, fact)| {
                    *at > 0.0 && matches!(fact, redrill_node::Fact::FullResyncDone { .. })
                })
                .count() as f64
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_run_confirms_each_remedy_and_then_does_not_repeat_it() {
    let to_do = |run: &Run| {
        sentences::to_do(&run.outcome.summary.markdown())
            .unwrap_or_default()
            .replace('\\', "")
    };
    let mut failures = Vec::new();
    for Remedy {
        words,
        drill,
        change: [old, new],
        harm,
    } in REMEDIES
    {
        let [before, after] = [run(drill), run(&drill.replacen(old, new, 1))];
        let [was, is] = [&before, &after].map(|run| amount(*harm, run));
        let is_gone = if matches!(harm, Harm::Outage | Harm::FailedCommands) {
            is < was / 2.0
        } else {
            was > 0.0 && is == 0.0
        };
        // An action ends the outage, whose story stays.
        let is_action = new.starts_with('}') || *old == "12s";
        if !to_do(&before).contains(words)
            || !is_gone
            || !is_action && to_do(&after).contains(words)
        {
            failures.push(format!(
                "{words}: {harm:?} from {was} to {is}\n{}\n{}",
                before.outcome, after.outcome
            ));
        }
    }
    assert!(
        failures.is_empty(),
        "{}\ncargo t --test audit each_remedy -- --ignored",
        failures.join("\n")
    );
}
