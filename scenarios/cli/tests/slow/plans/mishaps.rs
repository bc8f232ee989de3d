//! `plan.sh` on real servers, with one thing that goes wrong.

use redrill_reports::rehearsal::{PlacedNode, Rehearsal};
use redrill_testing::Dice;

use super::operator::{Ended, Operator};

#[derive(Clone, Debug)]
pub(super) enum Mishap {
    None,
    /// After the command with this number, counted from 1.
    Crash {
        node: String,
        after: usize,
    },
    /// The same for a master without files, which is back before a replica takes over.
    EmptyMaster {
        node: String,
        after: usize,
    },
    Interruption {
        signal: &'static str,
        after: usize,
    },
    Refusal {
        of: usize,
    },
    KilledScript {
        after: usize,
    },
    FailoverSince {
        replica: String,
    },
    WrongAssumption {
        node: String,
    },
}

/// A `CLUSTER REPLICATE` of a script for a node that has a master.
pub(super) struct Move {
    /// Its number among the commands.
    pub(super) command: usize,
    pub(super) node: String,
    pub(super) from: String,
    pub(super) to: String,
}

/// The steps that send something, each in one line.
fn commands(script: &str) -> impl Iterator<Item = String> {
    let unfolded = script.replace(" \\\n    ", " ");
    let steps = unfolded.lines().map(|line| line.trim_start().to_owned());
    let steps: Vec<_> = steps.collect();
    steps
        .into_iter()
        .filter(|line| line.starts_with("step ") && line.contains(" send "))
}

pub(super) fn moves(script: &str) -> Vec<Move> {
    let each = (1..).zip(commands(script)).filter_map(|(command, line)| {
        let (_, to) = line.split_once("REPLICATE id:")?;
        let from = line.split_once("\"on ")?.1.split(' ').next()?;
        let node = line.split(' ').nth(2)?;
        (from != to).then(|| Move {
            command,
            node: node.to_owned(),
            from: from.to_owned(),
            to: to.to_owned(),
        })
    });
    each.collect()
}

impl Mishap {
    /// Whether the mishap of this seed needs a cluster that saves nothing, before and after its plan.
    pub(super) const fn needs_cache(seed: u64) -> bool {
        seed % 8 == 6
    }

    /// Eight seeds in a row have all kinds, if their plans allow them.
    pub(super) fn draw(seed: u64, rehearsal: &Rehearsal, script: &str) -> Self {
        let dice = &mut Dice::new(!seed);
        let commands = commands(script).count();
        let number = 1 + dice.below(commands.max(1));
        let well: Vec<_> = rehearsal
            .nodes
            .iter()
            .filter(|node| node.state.is_none())
            .collect();
        let has_master = |replica: &PlacedNode| {
            well.iter()
                .any(|node| node.is_master && node.shard == replica.shard)
        };
        let replica = well
            .iter()
            .find(|node| !node.is_master && has_master(node) && rehearsal.wrong_now.is_empty());
        let node = dice.pick(&well).name.clone();
        match (seed % 8, replica) {
            (6, _) if commands > 0 => Self::empty_master(dice, &well, script, number),
            (7, _) if commands > 0 => Self::Interruption {
                signal: dice.pick(&["TERM", "HUP"]),
                after: number,
            },
            (1, _) if commands > 0 => Self::Crash {
                node,
                after: number,
            },
            (2, _) if commands > 0 => Self::Refusal { of: number },
            (3, _) if commands > 0 => Self::KilledScript { after: number },
            (4, Some(replica)) => Self::FailoverSince {
                replica: replica.name.clone(),
            },
            (4 | 5, _) => Self::WrongAssumption { node },
            _ => Self::None,
        }
    }

    /// The master that a replica has just left, if the plan moves any.
    fn empty_master(dice: &mut Dice, well: &[&PlacedNode], script: &str, after: usize) -> Self {
        let mut moves = moves(script);
        if moves.is_empty() {
            let master = well.iter().find(|node| node.is_master).unwrap();
            let node = master.name.clone();
            return Self::EmptyMaster { node, after };
        }
        let chosen = moves.remove(dice.below(moves.len()));
        Self::EmptyMaster {
            node: chosen.from,
            after: chosen.command,
        }
    }

    /// Starts the script with the mishap, removes its cause if that is possible, and returns the second start.
    pub(super) fn play(&self, operator: &Operator, rehearsal: &Rehearsal) -> Ended {
        match self {
            Self::None => operator.start("", "").assert(0, "Done"),
            Self::Crash { node, after } => {
                let crash = operator.step_command(&format!("crash = \"{node}\""));
                let first = operator.start(
                    &around_command(*after, ":", &format!("{crash}; PATIENCE=12")),
                    "",
                );
                first.assert(1, "To go on");
                operator.sleep(10);
                operator.cause_and_sleep(&format!("restart = '{node}'"));
                operator.start("", "").assert(1, &operator.shown_name(node));
                // It cannot reach the promise if a replica has taken over.
                return operator.start("PATIENCE=60", "--accept");
            }
            Self::EmptyMaster { node, after } => {
                let restart = operator.step_command(&format!("restart = \"{node}\""));
                let first = operator.start(&around_command(*after, ":", &restart), "");
                first.assert(1, "The plan did not cause this");
                operator.sleep(10);
                let second = operator.start("", "");
                second.assert(1, &format!("{} has restarted", operator.shown_name(node)));
                return second;
            }
            Self::Interruption { signal, after } => {
                let kill = format!("kill -{signal} $$");
                operator
                    .start(&around_command(*after, ":", &kill), "")
                    .assert(1, "Interrupted");
                operator.assert_no_node_stays_barred();
            }
            Self::Refusal { of } => {
                let forbid = "ask ACL SETUSER default '-config|set' '-config|rewrite' '-cluster|replicate' '-cluster|failover' \
                              '-cluster|meet' '-cluster|addslotsrange' '-cluster|setslot'";
                operator
                    .start(&around_command(*of, forbid, ":"), "")
                    .assert(1, "NOPERM");
                for node in &rehearsal.plan.as_ref().unwrap().nodes {
                    operator.ask(&node.name, "ACL SETUSER default +@all");
                }
            }
            Self::KilledScript { after } => {
                let first = operator.start(&around_command(*after, ":", "kill -KILL $$"), "");
                assert!(
                    first.code.is_none_or(|code| code == 137),
                    "{}",
                    first.printed
                );
            }
            Self::FailoverSince { replica } => {
                operator.cause(&format!("run = 'CLUSTER FAILOVER'\non = '{replica}'"));
                return changes_nothing(operator, "is a master, but found");
            }
            Self::WrongAssumption { node } => {
                operator.ask(node, "CONFIG SET cluster-replica-validity-factor 0");
                changes_nothing(operator, "found: cluster-replica-validity-factor 0");
                operator.ask(node, "CONFIG SET cluster-replica-validity-factor 10");
            }
        }
        let second = operator.start("", "");
        second.assert(0, "Done");
        second
    }

    /// Whether it destroys old data by itself, or the rehearsal has said that it can.
    pub(super) fn may_lose_keys(&self, rehearsal: &Rehearsal) -> bool {
        let windows = rehearsal
            .plan
            .iter()
            .flat_map(|plan| &plan.risks)
            .flat_map(|risk| &risk.windows);
        let kills = rehearsal
            .failures
            .iter()
            .filter(|failure| failure.name.in_drill().ends_with("is killed"));
        let mut effects = windows
            .map(|window| window.effect)
            .chain(kills.map(|failure| failure.result.effect));
        matches!(self, Self::EmptyMaster { .. })
            || matches!(self, Self::Crash { .. }) && effects.any(|effect| effect.loss.is_grave())
    }
}

/// Lines for bash that do something before and after the script sends the command with this number.
pub(super) fn around_command(number: usize, before: &str, after: &str) -> String {
    format!(
        "eval \"real_$(declare -f send)\"; sent=0
        send() {{
          ((++sent == {number})) || {{ real_send \"$@\"; return; }}
          {before}; real_send \"$@\" || return; {after}
        }}"
    )
}

fn changes_nothing(operator: &Operator, reason: &str) -> Ended {
    let ended = operator.start("", "");
    ended.assert(2, reason);
    assert!(!ended.printed.contains("Step 1"), "{}", ended.printed);
    ended
}
