//! Votes that leave before they are saved.
//!
//! Redis saves a vote in `beforeSleep`, and sends its messages in the next turn of the event loop. So a vote
//! is normally durable before it leaves. There is one exception (`clusterSendMessage`): if the previous turn
//! queued a message on the same link, the kernel reports the link as writable in this turn. If it reports the
//! request for the vote first, the server answers the request and then sends everything that is queued, the
//! vote too, before it saves anything. A voter that crashes in this moment can vote again.
//!
//! The kernel lists connections in the order in which they became ready. A connection that had data in the
//! previous turn keeps its position, so it comes before links that were written in that turn. Both must have
//! happened, and the request must have arrived before the previous turn ended. Turns take no time in the
//! simulation except when they wait for the disk, so only these matter here.

use redrill_node::{Action, Body, Bug, Node};

use super::connection_table::ConnectionHandle;
use super::simulation::Simulation;
use crate::log::trace::NodeNumber;
use crate::machine::tcp::Side;

/// What a turn did that waited for the disk, if the next one follows at once.
#[derive(Debug, Default)]
pub(super) struct LastTurn {
    /// Whether the present turn has waited for the disk.
    pub(super) has_waited: bool,
    /// The bus connections with data in the present turn.
    pub(super) read: Vec<ConnectionHandle>,
    /// The same for the last turn.
    read_before: Vec<ConnectionHandle>,
    /// The connections that the last turn wrote to.
    written_before: Vec<ConnectionHandle>,
}

impl LastTurn {
    /// The turn ends. `follows` says whether the next one begins at once.
    pub(super) fn end(&mut self, follows: bool, written: &[(ConnectionHandle, Side)]) {
        self.read_before.clear();
        self.written_before.clear();
        if std::mem::take(&mut self.has_waited) && follows {
            std::mem::swap(&mut self.read, &mut self.read_before);
            let written = written.iter().map(|(handle, _)| *handle);
            self.written_before.extend(written);
        }
        self.read.clear();
    }
}

impl Simulation {
    /// Sends the votes that leave before the node saves them.
    pub(super) fn send_early_votes(&mut self, node: NodeNumber, actions: &mut Vec<Action>) {
        let host = &self.hosts[usize::from(node)];
        let has_bug = |node: &Node| node.config().has_bug(Bug::VotesBeforeSaving);
        if host.last_turn.written_before.is_empty() || !host.node.as_ref().is_some_and(has_bug) {
            return;
        }
        let is_early = |action: &mut Action| self.is_early_vote(node, action);
        let votes: Vec<Action> = actions.extract_if(.., is_early).collect();
        for vote in votes {
            self.run_action(node, vote);
        }
        for (handle, side) in std::mem::take(&mut self.written) {
            self.flush(handle, side);
        }
    }

    fn is_early_vote(&self, node: NodeNumber, action: &Action) -> bool {
        let host = &self.hosts[usize::from(node)];
        let Action::SendBus { link, message } = action else {
            return false;
        };
        let Some(&(link, side)) = host.links.get(link.0) else {
            return false;
        };
        let candidate = self.connections.host(link, side.other());
        let LastTurn {
            read_before,
            written_before,
            ..
        } = &host.last_turn;
        let is_from_candidate =
            |handle: &ConnectionHandle| self.connections.host(*handle, Side::Opener) == candidate;
        matches!(message.body, Body::FailoverAuthAck)
            && written_before.contains(&link)
            && read_before.iter().any(is_from_candidate)
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::Fact;

    use super::super::tests::{id, run_until, world};
    use super::*;
    use crate::log::trace::Event;
    use crate::scenario::Latency;

    const VOTER: NodeNumber = 1;
    const FSYNC_US: u64 = 50_000;

    /// The time from a vote to its arrival, while an fsync of the voter takes [`FSYNC_US`].
    fn vote_takes_us(links_are_writable: bool) -> u64 {
        let mut simulation = world(1, 10.0);
        run_until(&mut simulation, 5_000_000);
        let value_us = FSYNC_US as f64;
        let disk = &mut simulation.disks[usize::from(VOTER)].times;
        disk.set_slow(0, Some(Latency::Constant { value_us }));
        simulation.kill(0);
        let (mut seen, mut granted_us) = (simulation.recorder.borrow().len(), None);
        while simulation.run_next(20_000_000) {
            let recorder = simulation.recorder.borrow();
            for record in recorder.records_from(seen) {
                let Event::Node { node, fact } = &record.event else {
                    continue;
                };
                if matches!(fact, Fact::VoteGranted { .. }) && *node == VOTER {
                    granted_us = Some(record.at_us);
                }
                if matches!(fact, Fact::VoteReceived { from, .. } if *from == id(VOTER)) {
                    return record.at_us - granted_us.unwrap();
                }
            }
            seen = recorder.len();
            drop(recorder);
            if links_are_writable {
                let host = &mut simulation.hosts[usize::from(VOTER)];
                let links: Vec<_> = host.links.values().map(|(link, _)| *link).collect();
                host.last_turn.read_before.clone_from(&links);
                host.last_turn.written_before = links;
            }
        }
        panic!("the voter did not vote");
    }

    #[test]
    fn a_vote_waits_for_the_disk_unless_its_link_is_already_writable() {
        assert!(vote_takes_us(false) > FSYNC_US);
        assert!(vote_takes_us(true) < FSYNC_US);
    }
}
