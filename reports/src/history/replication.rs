//! Which replicas receive the writes of their masters.

use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::{Event, NodeNumber};

/// The master of each replica that runs, is in sync, and reaches its client port.
pub(crate) fn replicated_masters(
    model: &ClusterModel<'_>,
    reaches: impl Fn(NodeNumber, NodeNumber) -> bool,
) -> impl Iterator<Item = NodeNumber> {
    let in_sync = model.running().filter(|(_, now)| now.master_link_up);
    in_sync
        .filter_map(move |(replica, now)| now.replica_of.filter(|master| reaches(replica, *master)))
}

pub(crate) fn changes_replicas(model: &ClusterModel<'_>, event: &Event) -> bool {
    let Event::Node { node, fact } = event else {
        return matches!(
            event,
            Event::Process { .. } | Event::Phase { .. } | Event::Contact(_)
        );
    };
    if let Fact::SlotsOwned { owner, .. } = fact {
        // Each node records each move. In a large cluster, one look for all of them is enough.
        return owner.and_then(|id| model.number(id)) == Some(*node);
    }
    matches!(
        fact,
        Fact::Role { .. }
            | Fact::MasterLinkLost
            | Fact::SyncStarted { .. }
            | Fact::FullResyncDone { .. }
            | Fact::PartialResyncDone { .. }
    )
}
