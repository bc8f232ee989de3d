//! C, L: after all faults the cluster becomes healthy, or an operator has to help. Then it passes its exam.
//!
//! Reads what the director saw in the nodes themselves ([`crate::exam`]). A cluster that cannot recover alone is no
//! violation: [`crate::dead_ends`] says why, and what an operator must do.

use redrill_node::{Fact, SlotChange};

use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::dead_ends::needs_operator;
use crate::judge::exam::{Examined, Task};
use crate::log::trace::{Event, Record};

#[derive(Default)]
pub(super) struct Exam {
    needs_operator: bool,
    /// A slot of each range that an operator took from its owner, and did not give to a node that accepts it. Other nodes
    /// never learn that, so the slots look disputed.
    removed: Vec<u16>,
}

impl Checker for Exam {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::State(state) = &record.event {
            let owned = state.running().flat_map(|(_, node)| &node.slots);
            let is_unowned = |slot: &u16| !owned.clone().any(|it| it.contains(*slot));
            self.needs_operator = self.removed.iter().any(is_unowned)
                || needs_operator(state, &cluster.header().nodes);
        } else if let Event::Node {
            node,
            fact:
                Fact::SlotsOwned {
                    owner,
                    slots,
                    why: SlotChange::Operator | SlotChange::SetSlot,
                    ..
                },
        } = &record.event
            && let Some(now) = cluster.node(*node)
        {
            let pieces = slots.iter().flat_map(|it| now.view.slots.pieces(*it));
            let given = pieces.filter(|it| it.1 == Some(*node)).map(|it| it.0.first);
            let target = owner.and_then(|id| cluster.number(id));
            let view = target.and_then(|target| cluster.node(target));
            let is_accepted =
                |slot: &u16| view.is_some_and(|it| it.view.slots.owner(*slot) == target);
            self.removed.extend(given.filter(|slot| !is_accepted(slot)));
        }
        let Event::Examined(examined) = &record.event else {
            return;
        };
        let Examined {
            task,
            node,
            limit_us,
            problem: Some(problem),
        } = &**examined
        else {
            return;
        };
        let limit_s = *limit_us as f64 / 1e6;
        let is_recovery = *task == Task::Recovery;
        if is_recovery && self.needs_operator {
            return;
        }
        let (check, words) = match is_recovery {
            true => {
                let words = format!(
                    "{limit_s:.0} s after the last fault, the cluster has not recovered: {problem}"
                );
                (Check::Recovery, words)
            }
            false => {
                let words = format!(
                    "{} took longer than {limit_s:.1} s: {problem}",
                    task.words()
                );
                (Check::Exam, words)
            }
        };
        let nodes: Vec<_> = node.iter().copied().collect();
        findings.violation(check, record.at_us, &nodes, &[index], words);
    }
}
