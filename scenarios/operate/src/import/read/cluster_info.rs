//! Reads `CLUSTER INFO`, which people often paste beside a list, or instead of one.

/// What it says about the health of the cluster. Of several replies, the last one counts.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct ClusterInfo {
    /// Whether `cluster_state` is `fail`; `None` without a reply.
    pub(crate) is_failed: Option<bool>,
    /// `cluster_slots_fail`.
    pub(crate) failed_slots: usize,
    pub(crate) suspected_slots: usize,
    pub(crate) assigned_slots: Option<usize>,
    pub(crate) known_nodes: Option<usize>,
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
}
