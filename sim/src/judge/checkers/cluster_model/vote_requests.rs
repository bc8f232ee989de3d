//! What a voter knew when it read a request for its vote.
//!
//! We see the vote of a real server only when it leaves, and it may wait for a connection until the election is over. So a
//! vote is wrong only if it was already wrong at the request.

use redrill_node::{Fact, MessageKind, SlotChange, SlotRange};
use rustc_hash::FxHashMap;

use super::ClusterModel;
use crate::log::trace::NodeNumber;

/// In this time and a node-timeout, a master pings every peer and repeats its claim, µs.
const PING_US: u64 = 1_000_000;

/// Voter, candidate and epoch.
type Vote = (NodeNumber, NodeNumber, u64);

#[derive(Debug, Default)]
pub(super) struct VoteRequests {
    read: FxHashMap<Vote, Request>,
    /// By candidate and epoch: the slots of its master and their config epoch, as the candidate knows them.
    claims: FxHashMap<(NodeNumber, u64), (Vec<SlotRange>, u64)>,
    /// When a node last learned by `CLUSTER SETSLOT` that another one owns a slot.
    told_us: FxHashMap<(NodeNumber, NodeNumber), u64>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub(crate) read_us: u64,
    /// It is forced, or the voter had marked the candidate's master FAIL.
    pub(crate) has_reason: bool,
    pub(crate) had_slots: bool,
    /// See [`ClusterModel::newer_owner`]. If the request came twice: both times.
    pub(crate) knew_newer_owner: bool,
}

impl ClusterModel<'_> {
    pub(crate) fn vote_request(&self, vote: Vote) -> Option<Request> {
        self.vote_requests.read.get(&vote).copied()
    }

    /// Slots of the request that the voter knows under a newer config epoch, their owner, and the config epoch of the
    /// request.
    pub(crate) fn newer_owner(
        &self,
        (voter, candidate, epoch): Vote,
        at_us: u64,
    ) -> Option<(SlotRange, NodeNumber, u64)> {
        let (claimed, config_epoch) = self.vote_requests.claims.get(&(candidate, epoch))?;
        let view = &self.node(voter)?.view;
        let pieces = claimed.iter().flat_map(|it| view.slots.pieces(*it));
        let mut owned = pieces.filter_map(|(slots, owner)| Some((slots, owner?, *config_epoch)));
        owned.find(|&(slots, owner, _)| {
            view.peer(owner).config_epoch > *config_epoch
                && self.has_heard_claim(voter, owner, at_us)
                && self.still_claims(owner, slots)
        })
    }

    /// Call this before the fact changes the model.
    pub(super) fn note_vote_requests(
        &mut self,
        node: NodeNumber,
        fact: &Fact,
        at_us: u64,
    ) -> Option<()> {
        let view = &self.node(node)?.view;
        if let Fact::ElectionStarted { epoch, master, .. } = fact {
            let master = self.number(*master)?;
            let slots = view.slots.ranges_of(master).collect();
            let claim = (slots, view.peer(master).config_epoch);
            self.vote_requests.claims.insert((node, *epoch), claim);
        } else if let Fact::PacketSent { packet } = fact
            && packet.kind == MessageKind::FailoverAuthRequest
        {
            // A real candidate can ask before we see what it has just learned.
            let claims = &mut self.vote_requests.claims;
            let (_, config_epoch) = claims.get_mut(&(node, packet.current_epoch))?;
            *config_epoch = packet.config_epoch.max(*config_epoch);
        } else if let Fact::SlotsOwned { owner, why, .. } = fact
            && *why == SlotChange::SetSlot
        {
            let owner = self.number((*owner)?)?;
            self.vote_requests.told_us.insert((node, owner), at_us);
        } else if let Fact::PacketRead { packet } = fact
            && packet.kind == MessageKind::FailoverAuthRequest
        {
            let candidate = self.number(packet.sender)?;
            let vote = (node, candidate, packet.current_epoch);
            let master = view.peer(candidate).replica_of;
            let request = Request {
                read_us: at_us,
                has_reason: packet.is_forced || master.is_some_and(|it| view.peer(it).failed),
                had_slots: view.votes(node),
                knew_newer_owner: self.newer_owner(vote, at_us).is_some()
                    && self.vote_request(vote).is_none_or(|it| it.knew_newer_owner),
            };
            self.vote_requests.read.insert(vote, request);
        }
        Some(())
    }

    /// Whether a ping of `owner` must have reached `voter` since an operator told it about the slots. Before that, it may
    /// get an older ping in which `owner` does not claim them. Then they have no owner for it.
    fn has_heard_claim(&self, voter: NodeNumber, owner: NodeNumber, at_us: u64) -> bool {
        let Some(told_us) = self.vote_requests.told_us.get(&(voter, owner)) else {
            return true;
        };
        let resumed = [voter, owner].map(|node| self.connectivity.resumes_by_us(node));
        let since_us = resumed.into_iter().fold(*told_us, u64::max);
        self.connectivity.are_connected(voter, owner)
            && since_us + self.node_timeout_us() + PING_US < at_us
    }

    /// Whether `owner` itself still claims all of `slots`. For a voter, a slot that its owner no longer
    /// claims has no owner (`owner_not_claiming_slot`, from 7.0.13).
    fn still_claims(&self, owner: NodeNumber, slots: SlotRange) -> bool {
        let pieces = self.node(owner).map(|it| it.view.slots.pieces(slots));
        pieces.is_none_or(|mut pieces| pieces.all(|(_, claimant)| claimant == Some(owner)))
    }
}
