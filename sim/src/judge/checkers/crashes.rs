//! C: no command and no message ends a server.
//!
//! A server stops if an assertion in its code fails. The node knows these assertions, and stops too.

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, Record};

#[derive(Default)]
pub(super) struct Crashes;

impl Checker for Crashes {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::Node { node, fact } = &record.event
            && let Some(why) = fact.crash()
        {
            let words = format!("{} crashed: {why}", cluster.name(*node));
            findings.violation(Check::NoCrash, record.at_us, &[*node], &[index], words);
        }
    }
}
