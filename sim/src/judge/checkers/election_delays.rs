//! How long a replica waits between planning an election and asking for votes.

use super::cluster_model::ClusterView;
use crate::log::trace::NodeNumber;

const FIXED_US: u64 = 500_000;

/// The fixed delay, and twice that for each sibling with newer data. From Valkey 9 on, it `is_scaled`.
pub(super) fn least_delay_us(node_timeout_us: u64, is_scaled: bool, rank: usize) -> u64 {
    let share_us = node_timeout_us / 30_000 * 1000;
    let fixed_us = if is_scaled {
        share_us.min(FIXED_US)
    } else {
        FIXED_US
    };
    fixed_us * (1 + 2 * rank as u64)
}

/// In any engine, for the worst replica of a master. Valkey adds a delay for offset 0, and for each other failed master.
pub(super) fn longest_delay_us(view: &ClusterView, master: NodeNumber) -> u64 {
    let replicas = view
        .known()
        .filter(|it| view.peer(*it).replica_of == Some(master));
    let failed = view
        .known()
        .filter(|it| view.peer(*it).ever_suspected && *it != master);
    FIXED_US * (1 + 2 * replicas.count() + failed.count()) as u64
}
