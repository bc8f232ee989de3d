//! S: a node that has followed a claim shows the new owner in every command that lists slots.
//!
//! The world of real servers compares the answers, and records a difference as a remark. An event of its own would make the
//! log unreadable for older releases.

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, Record};

/// In such a remark, these words follow the name of the node.
pub(crate) const CONTRADICTS_ITSELF: &str = " contradicts itself: ";

#[derive(Default)]
pub(super) struct Contradictions;

impl Checker for Contradictions {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::Remark { text } = &record.event
            && let Some((name, _)) = text.split_once(CONTRADICTS_ITSELF)
            && let Some((node, _)) = (0..)
                .zip(&cluster.header().nodes)
                .find(|it| it.1.name == name)
        {
            findings.violation(Check::Claim, record.at_us, &[node], &[index], text.clone());
        }
    }
}
