//! What the other nodes last heard of a node that is down: when, and at which replication offset.

use redrill_node::NodeId;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::merged::View;

/// `INFO` counts whole seconds, and so does the time of a pong that gossip has passed on.
const ROUNDING_MS: u64 = 2000;

/// Unix milliseconds, on the clocks of the observers.
#[derive(Clone, Copy)]
pub(super) struct LastContact {
    pub(super) answered_ms: u64,
    /// The first ping without an answer after that. An observer that was frozen or loading sends its own much later.
    silent_ms: Option<u64>,
}

/// Each packet of the cluster bus has the offset of its sender, but not its replication id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Heard {
    pub(crate) offset: u64,
    pub(super) at_ms: u64,
}

impl LastContact {
    pub(super) fn with(node: NodeId, known: &RealCluster) -> Option<Self> {
        Self::in_views(node, known, known.views.iter())
    }

    /// By all nodes but one, whose own times are in question.
    pub(super) fn without(observer: NodeId, node: NodeId, known: &RealCluster) -> Option<Self> {
        let views = known.views.iter();
        let others = views.filter(|view| view.observer() != Some(observer));
        Self::in_views(node, known, others)
    }

    /// By the nodes of other shards. The replicas of one master are often frozen or loading together.
    pub(super) fn from_outside(master: NodeId, known: &RealCluster) -> Option<Self> {
        let others = known.views.iter().filter(|view| {
            let own = view.observer().and_then(|id| view.line(id));
            own.is_none_or(|own| own.replica_of != Some(master))
        });
        Self::in_views(master, known, others)
    }

    fn in_views<'a>(
        node: NodeId,
        known: &RealCluster,
        views: impl Iterator<Item = &'a View>,
    ) -> Option<Self> {
        let each = views.filter_map(|view| {
            let line = view.line(node)?;
            let contact = Self {
                answered_ms: line.pong_received_ms.try_into().ok()?,
                silent_ms: line.ping_sent_ms.try_into().ok().filter(|ms| *ms > 0),
            };
            // A node that starts sets both times of all its peers to that moment.
            let answers = view.observer().and_then(|id| known.answers.get(&id));
            let is_of_start = answers
                .and_then(started_ms)
                .is_some_and(|start_ms| contact.answered_ms <= start_ms + ROUNDING_MS);
            (contact.answered_ms > 0 && !is_of_start).then_some(contact)
        });
        let all: Vec<Self> = each.collect();
        let answered_ms = all.iter().map(|contact| contact.answered_ms).max()?;
        let pings = all.iter().filter_map(|contact| contact.silent_ms);
        Some(Self {
            answered_ms,
            silent_ms: pings.filter(|ms| *ms >= answered_ms).min(),
        })
    }

    pub(super) fn was_silent_at(self, at_ms: u64) -> bool {
        self.silent_ms
            .is_some_and(|silent_ms| at_ms > silent_ms.saturating_add(ROUNDING_MS))
    }

    /// The end of a process closes its bus links and its replication links at once. A link that ends later has timed out,
    /// so the master may have been cut off and have taken more writes.
    pub(super) fn has_ended_link(self, link_end_ms: u64) -> bool {
        let is_early = link_end_ms < self.answered_ms.saturating_sub(ROUNDING_MS);
        self.silent_ms.is_some() && !is_early && !self.was_silent_at(link_end_ms)
    }
}

impl Heard {
    /// A node that has started since has heard nothing.
    pub(super) fn of(node: NodeId, known: &RealCluster) -> Option<Self> {
        let offsets = known.answers.values();
        let offsets = offsets.filter_map(|answers| answers.heard_offset(node));
        Some(Self {
            offset: offsets.max()?,
            at_ms: LastContact::with(node, known)?.answered_ms,
        })
    }
}

/// Whether a running master has started since this replica last answered. After a restart of all nodes, none remembers that.
pub(super) fn has_started_since(
    master: &NodeAnswers,
    replica: NodeId,
    known: &RealCluster,
) -> bool {
    let contact = LastContact::with(replica, known);
    started_ms(master).is_some_and(|start_ms| {
        contact.is_none_or(|contact| start_ms + ROUNDING_MS > contact.answered_ms)
    })
}

/// `None` if the link is up, or has never been since the start of the replica.
pub(super) fn link_end_ms(replica: &NodeAnswers) -> Option<u64> {
    earlier_ms(replica, "master_link_down_since_seconds")
}

pub(super) fn started_ms(answers: &NodeAnswers) -> Option<u64> {
    earlier_ms(answers, "uptime_in_seconds")
}

fn earlier_ms(answers: &NodeAnswers, seconds_field: &str) -> Option<u64> {
    let whole = |name| answers.field(name)?.parse::<u64>().ok();
    (whole("server_time_usec")? / 1000).checked_sub(whole(seconds_field)?.checked_mul(1000)?)
}
