//! Reads `CLUSTER INFO`, which people often paste beside a list.

/// What it says about the health of the cluster. Of several replies, the last one counts.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct ClusterInfo {
    /// `cluster_state:fail`.
    pub(super) is_failed: bool,
    /// `cluster_slots_fail`.
    pub(super) failed_slots: usize,
}

impl ClusterInfo {
    pub(super) fn in_text(text: &str) -> Self {
        let plain = super::pasted::plain(text);
        let last = |field: &str| {
            let (_, rest) = plain.rsplit_once(field)?;
            rest.split(|letter: char| !letter.is_ascii_alphanumeric())
                .next()
        };
        let failed_slots = last("cluster_slots_fail:").and_then(|count| count.parse().ok());
        Self {
            is_failed: last("cluster_state:") == Some("fail"),
            failed_slots: failed_slots.unwrap_or_default(),
        }
    }
}
