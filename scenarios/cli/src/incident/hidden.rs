//! `--hide-addresses` for the diagnostics of lists and running nodes. Those of logs never get an address.

use std::cmp::Reverse;

use redrill_operate::import::RealCluster;
use redrill_reports::diagnostics::{Diagnostic, codes};

pub(super) const ADDRESS: &str = "HOST";

pub(super) fn hide(cluster: &RealCluster, diagnostics: &mut [Diagnostic]) {
    let mut hosts = cluster.hosts();
    // One address can be the start of another.
    hosts.sort_by_key(|host| Reverse(host.len()));
    for diagnostic in diagnostics {
        // These quote the input.
        if diagnostic.code == codes::UNREAD_INPUT {
            diagnostic.consequence = None;
        }
        for host in &hosts {
            for sentence in diagnostic.sentences_mut() {
                sentence.replace(host, ADDRESS);
            }
            let steps = diagnostic.next_steps.iter_mut();
            for command in steps.flat_map(|step| &mut step.commands) {
                *command = command.replace(host, ADDRESS);
            }
        }
    }
}
