//! C: a node accepts a command that is legal in its state.
//!
//! Random drills send commands at any time, so their steps are optional and a refusal is no news. But for the commands with
//! which operators repair a cluster, the node's own table says whether it may refuse. We judge only if that table has not
//! changed while the command was on its way.

use litemap::LiteMap;
use redrill_node::Fact;

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, FaultKind, NodeNumber, Record};

/// These refusals come from the settings of a server.
const BY_SETTINGS: [&str; 2] = ["ERR unknown command", "ERR max number of clients"];

#[derive(Default)]
pub(super) struct LegalCommands {
    /// When each step began that still waits for a reply.
    sent_us: LiteMap<u16, u64>,
    /// When the members or roles in each node's table last changed.
    changed_us: LiteMap<NodeNumber, u64>,
}

impl Checker for LegalCommands {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        if let Event::FaultBegan {
            step,
            fault: FaultKind::Run,
            ..
        } = event
        {
            self.sent_us.insert(*step, *at_us);
        } else if let Event::FaultEnded { step } = event {
            self.sent_us.remove(step);
        } else if let Event::Node { node, fact } = event
            && changes_table(fact)
        {
            self.changed_us.insert(*node, *at_us);
        } else if let Event::Operator {
            node,
            command,
            reply,
            failed: true,
            ..
        } = event
            && let Some(error) = reply.strip_prefix("(error) ").or(Some(reply))
            && error.starts_with("ERR ")
            && !BY_SETTINGS.iter().any(|it| error.starts_with(it))
            && self.changed_us.get(node) < self.sent_us.values().min()
            && let Some(why) = why_legal(cluster, *node, command)
        {
            let words = format!(
                "{} refused `{command}`, {why}: {error}",
                cluster.name(*node)
            );
            findings.violation(Check::LegalCommand, *at_us, &[*node], &[index], words);
        }
    }
}

const fn changes_table(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Started { .. }
            | Fact::Role { .. }
            | Fact::PeerRole { .. }
            | Fact::NodeAdded { .. }
            | Fact::NodeRemoved { .. }
            | Fact::HandshakeCompleted { .. }
    )
}

/// `None` if the node may refuse the command, or if we have no rule for it.
fn why_legal(cluster: &ClusterModel<'_>, node: NodeNumber, command: &str) -> Option<&'static str> {
    let now = cluster.node(node)?;
    let is_member = |peer: &NodeNumber| {
        let id = cluster
            .header()
            .nodes
            .get(usize::from(*peer))
            .map(|it| it.id);
        id.is_some_and(|id| cluster.member(node, id).is_some())
    };
    let named = |word: &str| {
        let name = word.strip_prefix("{id:")?.strip_suffix('}')?;
        let mut nodes = (0..).zip(&cluster.header().nodes);
        Some(nodes.find(|it| it.1.name == name)?.0).filter(is_member)
    };
    let master = now.replica_of.filter(is_member);
    let (is_legal, why) = match Vec::from_iter(command.split_whitespace())[..] {
        ["CLUSTER", "BUMPEPOCH"] => (true, "which is always legal"),
        ["CLUSTER", "MEET", address] => (address.starts_with("{address:"), "which is always legal"),
        ["CLUSTER", "RESET"]
        | ["CLUSTER", "RESET", "SOFT" | "HARD"]
        | ["CLUSTER", "FAILOVER", "FORCE" | "TAKEOVER"] => (
            master.is_some(),
            "although it is a replica and knows its master",
        ),
        ["CLUSTER", "FORGET", peer] => (
            named(peer)? != now.replica_of.unwrap_or(node),
            "although it knows that node and does not replicate it",
        ),
        ["CLUSTER", "REPLICATE", peer] => {
            let peer = now.view.peer(named(peer)?);
            (
                master.is_some() && peer.replica_of.is_none() && !peer.master_is_unknown,
                "although it is a replica and knows that node as a master",
            )
        }
        _ => return None,
    };
    is_legal.then_some(why)
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, id, number};
    use super::*;

    fn refused(node: &str, command: &str, meanwhile: impl FnOnce(&mut Log)) -> String {
        let mut log = Log::formed();
        log.later(10)
            .fault(FaultKind::Run, &[node], Vec::new(), command.into());
        meanwhile(log.later(1));
        log.later(1).event(Event::Operator {
            node: number(node),
            command: command.into(),
            reply: "(error) ERR no".into(),
            failed: true,
            optional: true,
        });
        log.said(Check::LegalCommand)
    }

    #[test]
    fn a_refusal_is_a_violation_only_if_the_table_of_the_node_allows_the_command() {
        for (legal, illegal) in [
            (
                ("r1", "CLUSTER FAILOVER FORCE"),
                ("m1", "CLUSTER FAILOVER FORCE"),
            ),
            (("r1", "CLUSTER RESET HARD"), ("m1", "CLUSTER RESET HARD")),
            (
                ("r1", "CLUSTER FORGET {id:m2}"),
                ("r1", "CLUSTER FORGET {id:m1}"),
            ),
            (
                ("m1", "CLUSTER FORGET {id:r1}"),
                ("m1", "CLUSTER FORGET {id:m1}"),
            ),
            (
                ("r1", "CLUSTER REPLICATE {id:m2}"),
                ("r1", "CLUSTER REPLICATE {id:r2}"),
            ),
            (
                ("m1", "CLUSTER MEET {address:m2}"),
                ("m1", "CLUSTER MEET nowhere 1"),
            ),
        ] {
            let said = refused(legal.0, legal.1, |_| {});
            assert!(
                said.starts_with(&format!("{} refused `{}`", legal.0, legal.1)),
                "{legal:?}"
            );
            assert_eq!(refused(illegal.0, illegal.1, |_| {}), "");
        }
    }

    #[test]
    fn a_command_that_met_a_changing_table_is_not_judged() {
        let learns = |log: &mut Log| {
            let (node, replica_of) = (id("m2"), None);
            log.fact("r1", Fact::PeerRole { node, replica_of });
        };
        assert_eq!(refused("r1", "CLUSTER REPLICATE {id:m2}", learns), "");
    }
}
