//! ## one-host
//!
//! All nodes share a host, so the cluster stops with it. An automatic failover after the loss of a host needs three hosts.
//! Nodes with the same IP address count as one host; `--host` corrects that.

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Level, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Spread the masters over at least three hosts",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    let nodes: Vec<usize> = absence.absent.iter().copied().collect();
    let are_all = nodes.len() > 1 && nodes.len() == absence.state.members.len();
    if are_all && absence.level(&nodes) == Level::Host {
        nodes
    } else {
        Vec::new()
    }
}

fn describe(_: &Blamed<'_>) -> Diagnostic {
    problem(codes::ONE_HOST, "All nodes run on one host")
}
