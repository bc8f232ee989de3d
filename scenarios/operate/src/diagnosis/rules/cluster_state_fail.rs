//! ## cluster-state-fail
//!
//! `CLUSTER INFO` shows that a node cannot serve all slots. Its counts tell a failed master from slots without an owner and
//! from a missing majority, but they name no node. `redrill incident HOST:PORT` does.

use redrill_node::SLOT_COUNT;
use redrill_reports::diagnostics::{Diagnostic, Severity, codes};
use redrill_reports::text::counted;

use crate::import::read::cluster_info::ClusterInfo;

/// What its numbers show about the cause; `None` if all slots are served.
pub(crate) fn find(info: ClusterInfo) -> Option<Diagnostic> {
    let unowned = SLOT_COUNT.saturating_sub(info.assigned_slots.unwrap_or(SLOT_COUNT));
    let slots = |count: usize| counted(count as u64, "slot");
    let (title, sign) = if info.failed_slots > 0 {
        let count = info.failed_slots;
        (
            format!(
                "The master of {} has failed, and is not replaced",
                slots(count)
            ),
            format!("cluster_slots_fail:{count}"),
        )
    } else if unowned > 0 && info.known_nodes == Some(1) {
        (
            "The node knows no other node, and slots have no owner".to_owned(),
            "cluster_known_nodes:1".to_owned(),
        )
    } else if unowned > 0 {
        (
            format!("The node knows no owner for {}", slots(unowned)),
            format!("cluster_slots_assigned:{}", SLOT_COUNT - unowned),
        )
    } else if info.is_failed != Some(true) {
        return None;
    } else if info.suspected_slots > 0 {
        let count = info.suspected_slots;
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
