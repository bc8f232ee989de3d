//! When the other nodes last heard of a lost master, and whether a replica was in sync until then.
//!
//! The end of a process closes its bus links and its replication links at once. So the link of a replica that was in sync
//! ends between the last pong and the first ping without an answer. A link that ends later has timed out. The master may
//! then have been cut off and have taken more writes, so we conclude nothing.

use redrill_node::NodeId;

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;

/// `INFO` counts whole seconds, and so does the time of a pong that gossip has passed on.
const ROUNDING_MS: u64 = 2000;

/// Unix milliseconds, on the clocks of the observers.
#[derive(Clone, Copy)]
pub(super) struct LastContact {
    pub(super) answered_ms: u64,
    silent_ms: u64,
}

impl LastContact {
    pub(super) fn with(master: NodeId, known: &RealCluster) -> Option<Self> {
        let each = known.views.iter().filter_map(|view| {
            let line = view.line(master)?;
            let contact = Self {
                answered_ms: line.pong_received_ms.try_into().ok()?,
                silent_ms: line.ping_sent_ms.try_into().ok()?,
            };
            // A node that starts sets both times of all its peers to that moment.
            let answers = view.observer().and_then(|id| known.answers.get(&id));
            let is_of_start = answers
                .and_then(started_ms)
                .is_some_and(|start_ms| contact.answered_ms <= start_ms + ROUNDING_MS);
            (contact.answered_ms > 0 && !is_of_start).then_some(contact)
        });
        each.reduce(|one, other| Self {
            answered_ms: one.answered_ms.max(other.answered_ms),
            silent_ms: one.silent_ms.max(other.silent_ms),
        })
    }

    pub(super) fn was_silent_at(self, at_ms: u64) -> bool {
        self.silent_ms > 0 && at_ms > self.silent_ms.saturating_add(ROUNDING_MS)
    }

    pub(super) fn has_ended_link(self, link_end_ms: u64) -> bool {
        let earliest_ms = self.answered_ms.saturating_sub(ROUNDING_MS);
        (earliest_ms..=self.silent_ms.saturating_add(ROUNDING_MS)).contains(&link_end_ms)
    }
}

impl RealCluster {
    /// Whether a running master has started from a snapshot, or from nothing, since this replica last answered.
    pub(crate) fn may_have_gone_back(&self, master: NodeId, dead_replica: NodeId) -> bool {
        let answers = self
            .answers
            .get(&master)
            .filter(|answers| !answers.appends());
        // After a restart of all nodes, none remembers its last answer.
        let answered_ms = LastContact::with(dead_replica, self).map(|contact| contact.answered_ms);
        answers.and_then(started_ms).is_some_and(|start_ms| {
            answered_ms.is_none_or(|last_ms| start_ms + ROUNDING_MS > last_ms)
        })
    }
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
