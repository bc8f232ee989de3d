//! Elections, from the packets of candidates and voters.

use litemap::LiteMap;
use redrill_node::{
    Body, CommandLine, Fact, FailoverKind, Header, Message, MessageFlags, NodeFlags, NodeId, Packet,
};

use super::Table;
use super::traffic::is;

#[derive(Default)]
pub(super) struct Elections {
    /// The last election of this node.
    own: Option<Election>,
    /// What an operator has last asked for.
    asked: Option<FailoverKind>,
    /// Whether it has said since then that it has all writes of its master.
    pub(super) has_caught_up: bool,
    /// The masters that candidates want to replace.
    candidates: LiteMap<NodeId, NodeId>,
}

struct Election {
    epoch: u64,
    votes: u16,
    how: FailoverKind,
}

/// The failover that a command asks for.
pub(super) fn failover_of(command: &CommandLine) -> Option<FailoverKind> {
    let kinds = [
        ("TAKEOVER", FailoverKind::Takeover),
        ("FORCE", FailoverKind::Force),
    ];
    let named = kinds
        .into_iter()
        .find(|(word, _)| is(command, &["CLUSTER", "FAILOVER", word]));
    is(command, &["CLUSTER", "FAILOVER"]).then(|| named.map_or(FailoverKind::Manual, |it| it.1))
}

impl Elections {
    pub(super) const fn ask_for(&mut self, how: Option<FailoverKind>) {
        (self.asked, self.has_caught_up) = (how, false);
    }

    pub(super) const fn is_asked_for(&self) -> bool {
        self.asked.is_some()
    }

    pub(super) fn read(&mut self, message: &Message, facts: &mut Vec<Fact>) {
        let Header {
            sender,
            current_epoch,
            replica_of,
            ..
        } = message.header;
        if message.body == Body::FailoverAuthRequest {
            self.candidates
                .extend(replica_of.map(|master| (sender, master)));
        } else if message.body == Body::ManualFailoverStart {
            facts.push(Fact::ManualFailoverRequested { by: sender });
        } else if message.body == Body::FailoverAuthAck
            && let Some(election) = self.own.as_mut().filter(|it| current_epoch >= it.epoch)
        {
            election.votes += 1;
            facts.push(Fact::VoteReceived {
                from: sender,
                voter_epoch: current_epoch,
                election_epoch: election.epoch,
                votes: election.votes,
            });
        }
    }

    pub(super) fn voted(&self, header: &Header, to: NodeId) -> Option<Fact> {
        Some(Fact::VoteGranted {
            to,
            master: Box::new(*self.candidates.get(&to)?),
            epoch: header.current_epoch,
        })
    }

    /// The node has sent a request for votes, to one of many peers.
    pub(super) fn requested(&mut self, request: &Message, table: &Table, facts: &mut Vec<Fact>) {
        let header = &request.header;
        let epoch = header.current_epoch;
        let Some(master) = header
            .replica_of
            .filter(|_| self.own.as_ref().is_none_or(|it| it.epoch < epoch))
        else {
            return;
        };
        // Valkey sets the flag without an operator, too: if the master has failed, and if it shuts down.
        let has_failed = table
            .nodes
            .get(&master)
            .is_some_and(|it| it.flags.contains(NodeFlags::FAIL));
        let by_itself = if has_failed {
            FailoverKind::Automatic
        } else {
            FailoverKind::Force
        };
        let how = match header.message_flags.contains(MessageFlags::FORCEACK) {
            // The master has failed while the replica waited for its writes.
            true if self.asked == Some(FailoverKind::Manual)
                && has_failed
                && !self.has_caught_up =>
            {
                FailoverKind::Automatic
            }
            true => self.asked.unwrap_or(by_itself),
            false => FailoverKind::Automatic,
        };
        let by_master = how == FailoverKind::Force && self.asked.is_none();
        facts.extend(by_master.then_some(Fact::ManualFailoverAccepted { how }));
        facts.extend((how == FailoverKind::Manual).then_some(Fact::ManualFailoverReady));
        facts.push(Fact::ElectionStarted {
            epoch,
            master,
            needed: table.quorum(),
        });
        let packet = Packet::of(request);
        facts.push(Fact::PacketSent { packet });
        self.own = Some(Election {
            epoch,
            votes: 0,
            how,
        });
    }

    /// The node has replaced its master.
    pub(super) fn won(
        &mut self,
        master: NodeId,
        (old, new): (&Table, &Table),
        offset: u64,
    ) -> Fact {
        let is_takeover = self.asked.take() == Some(FailoverKind::Takeover);
        let epoch = new.myself().config_epoch;
        let (epoch, votes, how) = match &self.own {
            _ if is_takeover => (epoch, 0, FailoverKind::Takeover),
            Some(election) => (election.epoch, election.votes, election.how),
            None => (epoch, 0, FailoverKind::Automatic),
        };
        Fact::ElectionWon {
            epoch,
            votes,
            needed: old.quorum(),
            master,
            how,
            offset,
        }
    }
}
