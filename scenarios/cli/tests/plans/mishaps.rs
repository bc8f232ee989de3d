//! `plan.sh` on real servers, with one thing that goes wrong.

use redrill::reports::rehearsal::{PlacedNode, Rehearsal};

use super::operator::{Ended, Operator};
use crate::support::dice::Dice;

#[derive(Clone, Debug)]
pub(super) enum Mishap {
    None,
    /// After the command with this number, counted from 1.
    Crash {
        node: String,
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

impl Mishap {
    /// Six seeds in a row have all kinds, if their plans allow them.
    pub(super) fn draw(seed: u64, rehearsal: &Rehearsal, script: &str) -> Self {
        let dice = &mut Dice::new(!seed);
        let commands = script
            .lines()
            .filter(|line| line.starts_with("step ") && line.contains(" send "))
            .count();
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
        match (seed % 6, replica) {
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
                operator.restart(node);
                // It cannot reach the promise if a replica has taken over.
                return operator.start("PATIENCE=60", "");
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
                return changes_nothing(operator, "expected 'is_master'");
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

    /// Whether the rehearsal has said that it can destroy old data.
    pub(super) fn may_lose_keys(&self, rehearsal: &Rehearsal) -> bool {
        let windows = rehearsal
            .plan
            .iter()
            .flat_map(|plan| &plan.risks)
            .flat_map(|risk| &risk.windows);
        let kills = rehearsal
            .failures
            .iter()
            .filter(|failure| failure.name.ends_with("is killed"));
        let mut effects = windows
            .map(|window| window.effect)
            .chain(kills.map(|failure| failure.result.effect));
        matches!(self, Self::Crash { .. }) && effects.any(|effect| effect.loss.is_grave())
    }
}

/// Lines for bash that do something before and after the script sends the command with this number.
fn around_command(number: usize, before: &str, after: &str) -> String {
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
