//! Reads `CLUSTER INFO`, which people often paste beside a list, or instead of one.

use redrill_node::SLOT_COUNT;
use redrill_reports::diagnostics::{Diagnostic, Severity, codes};
use redrill_reports::text::counted;

/// What it says about the health of the cluster. Of several replies, the last one counts.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct ClusterInfo {
    /// Whether `cluster_state` is `fail`; `None` without a reply.
    pub(crate) is_failed: Option<bool>,
    /// `cluster_slots_fail`.
    pub(crate) failed_slots: usize,
    suspected_slots: usize,
    assigned_slots: Option<usize>,
    known_nodes: Option<usize>,
}

impl ClusterInfo {
    pub(crate) fn in_text(text: &str) -> Self {
        let plain = super::pasted::plain(text);
        let last = |field: &str| {
            let (_, rest) = plain.rsplit_once(field)?;
            rest.split(|letter: char| !letter.is_ascii_alphanumeric())
                .next()
        };
        let count = |field| last(field)?.parse().ok();
        let state = last("cluster_state:").filter(|state| ["ok", "fail"].contains(state));
        Self {
            is_failed: state.map(|state| state == "fail"),
            failed_slots: count("cluster_slots_fail:").unwrap_or_default(),
            suspected_slots: count("cluster_slots_pfail:").unwrap_or_default(),
            assigned_slots: count("cluster_slots_assigned:"),
            known_nodes: count("cluster_known_nodes:"),
        }
    }

    /// What its numbers show about the cause; `None` if all slots are served.
    pub(crate) fn diagnostic(self) -> Option<Diagnostic> {
        let unowned = SLOT_COUNT.saturating_sub(self.assigned_slots.unwrap_or(SLOT_COUNT));
        let slots = |count: usize| counted(count as u64, "slot");
        let (title, sign) = if self.failed_slots > 0 {
            let count = self.failed_slots;
            (
                format!(
                    "The master of {} has failed, and is not replaced",
                    slots(count)
                ),
                format!("cluster_slots_fail:{count}"),
            )
        } else if unowned > 0 && self.known_nodes == Some(1) {
            (
                "The node knows no other node, and slots have no owner".to_owned(),
                "cluster_known_nodes:1".to_owned(),
            )
        } else if unowned > 0 {
            (
                format!("The node knows no owner for {}", slots(unowned)),
                format!("cluster_slots_assigned:{}", SLOT_COUNT - unowned),
            )
        } else if self.is_failed != Some(true) {
            return None;
        } else if self.suspected_slots > 0 {
            let count = self.suspected_slots;
            (
                "The node does not reach a majority of the masters".to_owned(),
                format!("cluster_state:fail and cluster_slots_pfail:{count}"),
            )
        } else {
            (
                "The node refuses commands (CLUSTERDOWN)".to_owned(),
                "cluster_state:fail".to_owned(),
            )
        };
        let found = Diagnostic::new(Severity::Down, codes::CLUSTER_STATE_FAIL, title);
        Some(found.evidence([format!("CLUSTER INFO in the text says {sign}.")]))
    }
}
