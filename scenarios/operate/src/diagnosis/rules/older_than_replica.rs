//! ## older-than-replica
//!
//! A master has started again while one of its replicas was stopped. The master has only what its files had, and the files
//! of the replica may have more. When that replica starts, it overwrites them with the data of the master.
//!
//! So let `redrill incident` compare the copies first. If the replica has all writes of the master and more, the
//! [repair](repairs.md#a-master-that-has-restarted) stops the master, and promotes the replica. `--keep` does the
//! same for [a master that a failover has replaced](repairs.md#a-master-that-was-replaced).

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};

use crate::diagnosis::copies;
use crate::diagnosis::outage::Reason;
use crate::diagnosis::phrases::{problem, some_of};
use crate::import::facts::copies::Content;
use crate::import::facts::imported::Imported;

/// Clients cannot reach the newer keys.
pub(crate) fn reasons(imported: &Imported<'_>) -> Vec<Reason> {
    let shards = imported.restarted_shards().iter();
    let replaced = shards.filter(|shard| shard.replaces_running_master());
    let each = replaced.filter_map(|shard| {
        let name = |node| Sentence::node(imported.any_name(node));
        let heir = shard.kept()?.copy?;
        let (master, replica) = (name(shard.master), name(heir.node));
        let sentence = if imported.is_kept_from_before_failover(heir.node) {
            sentence!("You have chosen the copy of {}, from before the failover to {}. It replaces all writes since then", replica, master)
        } else if shard.named.is_some() {
            sentence!("The master {} has restarted, and you have chosen the copy of its replica {}", master, replica)
        } else if shard.is_proved_to_contain_master(&heir) {
            sentence!("The master {} has restarted with older data than its replica {} has", master, replica)
        } else {
            sentence!("The master {} has restarted, and the files of its replica {} seem to have later writes", master, replica)
        };
        Some(Reason::new(codes::OLDER_THAN_REPLICA, sentence, []))
    });
    each.collect()
}

/// The stopped replicas whose files are not proved to be needless.
pub(crate) fn at_risk<'a>(imported: &'a Imported<'_>) -> Vec<&'a str> {
    let mut nodes = Vec::new();
    for shard in imported.restarted_shards() {
        let kept = shard.kept();
        let is_at_risk =
            |node: &usize| kept.as_ref().is_none_or(|kept| kept.at_risk.contains(node));
        let stopped = shard
            .copies
            .iter()
            .filter(|copy| !copy.runs() && copy.content != Content::Gone);
        nodes.extend(stopped.map(|copy| copy.node).filter(is_at_risk));
    }
    imported.names(nodes)
}

/// Otherwise the shards are at stake only because the operator wants a copy from before a failover.
pub(crate) fn has_restarted(imported: &Imported<'_>) -> bool {
    let mut shards = imported.restarted_shards().iter();
    shards.any(|shard| {
        let mut copies = shard.copies.iter();
        copies.all(|copy| !imported.is_kept_from_before_failover(copy.node))
    })
}

/// For a cluster that is not down.
pub(crate) fn find(imported: &Imported<'_>) -> Option<Diagnostic> {
    let replicas = at_risk(imported);
    let title = match replicas[..] {
        [] => return None,
        _ if !has_restarted(imported) => sentence!(
            "The files of {} may have writes that were lost in a failover",
            some_of(&replicas)
        ),
        [one] => sentence!(
            "The stopped replica {} may have writes that its master has lost at a restart",
            Sentence::node(one)
        ),
        _ => sentence!(
            "The stopped replicas {} may have writes that a master has lost at a restart",
            some_of(&replicas)
        ),
    };
    let step = sentence!(
        "Before you start {}, let `redrill incident` compare the copies",
        some_of(&replicas)
    );
    Some(Diagnostic {
        copies: copies::rows(imported),
        ..problem(codes::OLDER_THAN_REPLICA, title)
            .nodes(replicas)
            .cautions(copies::unreadable(imported))
            .next(NextStep::new(step))
    })
}
