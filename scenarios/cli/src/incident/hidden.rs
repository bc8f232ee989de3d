//! `--hide-addresses` for the diagnostics of lists and running nodes. Those of logs never get an address.

use std::cmp::Reverse;

use redrill::import::RealCluster;
use redrill::reports::diagnostics::{Diagnostic, codes};
use tiny_sort::stable::sort_by_key;

pub(super) const ADDRESS: &str = "HOST";

pub(super) fn hide(cluster: &RealCluster, diagnostics: &mut [Diagnostic]) {
    let mut hosts = cluster.hosts();
    // One address can be the start of another.
    sort_by_key(&mut hosts, |host| Reverse(host.len()));
    for diagnostic in diagnostics {
        // These quote the input.
        if diagnostic.code == codes::UNREAD_INPUT {
            diagnostic.consequence = None;
        }
        for text in diagnostic.texts_mut() {
            for host in &hosts {
                *text = text.replace(host, ADDRESS);
            }
        }
    }
}
