//! S: a node answers a master that claims slots under an old config epoch with an UPDATE.
//!
//! Otherwise a master that cannot reach its successor accepts writes for good. An UPDATE needs the connection that the
//! node has opened itself, so we count pongs, which nearly always arrive there.

use redrill_node::{Fact, MessageKind, SlotClaim};
use rustc_hash::FxHashMap;

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

/// So many pongs are no coincidence.
const PONGS: usize = 4;

#[derive(Default)]
pub(super) struct Updates {
    /// By reader and sender: the times of the pongs with an old claim since the last UPDATE.
    stale: FxHashMap<(NodeNumber, NodeNumber), Vec<u64>>,
}

impl Checker for Updates {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::UpdateSent { to, .. } = fact
            && let Some(to) = cluster.number(*to)
        {
            self.stale.remove(&(*node, to));
        } else if let Fact::PacketRead { packet } = fact
            && let (MessageKind::Pong, Some(claim)) = (packet.kind, &packet.claim)
            && let Some(sender) = cluster.member(*node, packet.sender)
            && let Some(owner) = newer_owner(cluster, *node, claim)
        {
            let times = self.stale.entry((*node, sender)).or_default();
            times.push(record.at_us);
            times.dedup();
            if times.len() == PONGS && !findings.has(Check::Update, *node) {
                let [name, stale, owner] = [*node, sender, owner].map(|it| cluster.name(it));
                let words = format!(
                    "{stale} claimed slots of {owner} under an old config epoch in {PONGS} pongs, but {name} sent it no UPDATE"
                );
                findings.violation(
                    Check::Update,
                    record.at_us,
                    &[*node, sender],
                    &[index],
                    words,
                );
            }
        }
    }
}

/// The master that the reader knows as the owner of a claimed slot under a higher config epoch, and that really owns it.
fn newer_owner(
    cluster: &ClusterModel<'_>,
    reader: NodeNumber,
    claim: &SlotClaim,
) -> Option<NodeNumber> {
    let view = &cluster.node(reader)?.view;
    let mut pieces = claim.slots.iter().flat_map(|it| view.slots.pieces(*it));
    pieces.find_map(|(slots, owner)| {
        let owner = owner.filter(|it| Some(*it) != cluster.number(claim.owner))?;
        let owns = cluster.node(owner)?.view.slots.owner(slots.first) == Some(owner);
        (owns && view.peer(owner).config_epoch > claim.epoch).then_some(owner)
    })
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, id};
    use super::super::test_packets::claim;
    use super::*;

    #[test]
    fn a_node_corrects_a_master_that_keeps_claiming_its_old_slots() {
        let corrects = |does| {
            let mut log = Log::with_packets(&[]);
            log.takes_over("r1", "m1", 4, &["m2"]);
            for _ in 0..PONGS {
                log.later(500)
                    .reads("m2", claim(MessageKind::Pong, "m1", "m1", 1));
                if does {
                    log.fact(
                        "m2",
                        Fact::UpdateSent {
                            to: id("m1"),
                            about: id("r1"),
                        },
                    );
                }
            }
            log.said(Check::Update)
        };
        assert_eq!(corrects(true), "");
        assert!(corrects(false).ends_with("but m2 sent it no UPDATE"));
    }
}
