//! ## shard-on-one-host
//!
//! A master and all its replicas share a host. If it fails, no node can take over, and by default the other shards refuse
//! commands too. The plan moves one replica at a time, because a shard has no second copy while its replica moves.

use redrill_reports::diagnostics::{Code, Diagnostic, Sentence, codes, sentence};

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Level, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Give each master a replica on another host",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    blamed_at(Level::Host, absence)
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    describe_at(codes::SHARD_ON_ONE_HOST, Level::Host, blamed)
}

pub(super) fn blamed_at(level: Level, absence: &Absence<'_>) -> Vec<usize> {
    let shards = absence.masters().map(|master| absence.shard(master));
    let together = shards.filter(|shard| {
        shard.len() > 1
            && shard.iter().all(|node| absence.absent.contains(node))
            && absence.level(shard) == level
    });
    together.flatten().collect()
}

pub(super) fn describe_at(code: Code, level: Level, blamed: &Blamed<'_>) -> Diagnostic {
    let owners = blamed.cluster.state.owners();
    let masters: Vec<usize> = owners
        .clone()
        .filter(|master| blamed.nodes.contains(master))
        .collect();
    let subject = match masters[..] {
        [only] => Sentence::node(blamed.cluster.names[only]),
        _ if masters.len() == owners.count() => "Each master".into(),
        _ => sentence!("Each of {} masters", masters.len()),
    };
    let replicas = if blamed.nodes.len() == 2 * masters.len() {
        "its only replica"
    } else {
        "all its replicas"
    };
    problem(
        code,
        sentence!("{} shares a {} with {replicas}", subject, level.word()),
    )
    .evidence([blamed.by_place(level)])
}
