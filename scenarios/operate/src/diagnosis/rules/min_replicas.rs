//! ## min-replicas
//!
//! A master refuses writes while it has fewer replicas in sync than `min-replicas-to-write`, unless `min-replicas-max-lag`
//! is 0. After a failover, the new master has
//! one replica less than the old one. So a shard needs one more replica than this setting. A lower value trades the outage
//! for more lost writes in a partition.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_sim::judge::cluster_state::{Role, Settings, State, Stop};

use crate::diagnosis::absence::Absence;
use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::{problem, some_of};
use crate::diagnosis::replies::Replies;
use crate::import::facts::replicas::lacks_replicas;
use crate::import::read::answers::NodeAnswers;
use redrill::drill::Condition;

const WAY_OUT: &str = "Get the replicas in sync. Until then, a lower min-replicas-to-write lets writes through, with fewer copies";

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Add a replica to each shard, or lower the setting",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    let after = absence.state.with_heirs();
    refusing(&after)
        .into_iter()
        .flat_map(|master| after.replicas_of(master).chain([master]))
        .collect()
}

fn describe(_: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::MIN_REPLICAS,
        "min-replicas-to-write leaves no replica to spare",
    )
}

fn refusing(state: &State) -> Vec<usize> {
    state.stopped_by(Stop::TooFewReplicas).collect()
}

/// For the masters that refuse writes now.
pub(crate) fn reason(cluster: &Cluster<'_>) -> Option<Reason> {
    let (state, masters) = (cluster.state, refusing(cluster.state));
    let needs = |master: &usize| state.members[*master].settings.min_replicas;
    let needed = needs(masters.first()?);
    let value = match needed {
        Ok(count) if masters.iter().all(|master| needs(master) == needed) => count.to_string(),
        Ok(_) | Err(_) => "set".to_owned(),
    };
    let names = cluster.names_of(&masters);
    let (refuse, have) = if names.len() == 1 {
        ("refuses", "it has")
    } else {
        ("refuse", "they have")
    };
    let sentence = sentence!(
        "{} {refuse} writes, because min-replicas-to-write is {value} and {have} fewer replicas in sync",
        some_of(&names)
    );
    let each = masters.iter().map(|master| exception(state, *master));
    let unless: Option<Vec<_>> = each.collect();
    let mut reason = Reason::new(codes::MIN_REPLICAS, sentence, unless.unwrap_or_default());
    reason.head = reason.head.nodes(names);
    Some(reason.in_drill())
}

/// For the masters that still count a replica which is silent or has lost its link. In the drill, that lasts.
pub(crate) fn soon(cluster: &Cluster<'_>) -> Option<Diagnostic> {
    let is_away = |node: &usize| {
        cluster.troubles[*node]
            .condition
            .is_some_and(|condition| condition != Condition::Stuck)
    };
    let later = cluster
        .state
        .without((0..cluster.names.len()).filter(is_away));
    let names = cluster.names_of(&refusing(&later));
    let title = sentence!(
        "If no replica returns, min-replicas-to-write will stop the writes of {}",
        some_of(&names)
    );
    let is_new = !names.is_empty() && refusing(cluster.state).is_empty();
    is_new.then(|| {
        problem(codes::MIN_REPLICAS, title)
            .nodes(names)
            .next(NextStep::new(WAY_OUT))
    })
}

/// How a master can get enough replicas by itself. No reply shows whether it is a target for migrations.
fn exception(state: &State, master: usize) -> Option<Unless> {
    let running = |master| {
        state
            .replicas_of(master)
            .filter(|replica| !state.members[*replica].is_lost())
            .count()
    };
    let settings = &state.members[master].settings;
    let may_do = |replicas| settings.are_too_few(replicas) != Ok(true);
    let by_listed = match running(master) {
        0 => (may_do(1) && state.owners().any(|other| running(other) > 1))
            .then_some(Unless::Migration),
        own => may_do(own).then_some(Unless::Sync),
    };
    // Only the master's own count settles it.
    if by_listed.is_some() || state.members[master].seen.good_replicas.is_some() {
        by_listed
    } else if may_do(state.replicas_of(master).count()) {
        Some(Unless::OneView)
    } else {
        lacks_replicas(state, master).then_some(Unless::UnlistedReplica)
    }
}

/// For an outage without a tried repair.
pub(crate) fn way_out(state: &State) -> Option<Sentence> {
    (!refusing(state).is_empty()).then(|| WAY_OUT.into())
}

/// For a master that the input does not name.
pub(crate) fn unnamed(replies: &Replies<'_>) -> Option<Diagnostic> {
    // A master without slots counts its replicas too, and has no writes to refuse.
    let mut members = replies
        .imported
        .iter()
        .flat_map(|imported| &imported.state.members);
    let (severity, doubt) = if members.any(|member| member.role == Role::Idle) {
        (
            Severity::Problem,
            Some("That does no harm if the reply is from a master without slots."),
        )
    } else {
        (Severity::Down, None)
    };
    let settings = Settings::read(|name| Some(replies.known.running(name).value()?.to_owned()));
    let masters = replies.unnamed().filter(|answers| answers.is_master());
    let good = masters
        .filter_map(NodeAnswers::good_replicas)
        .find(|good| settings.are_too_few(*good) == Ok(true))?;
    let title =
        "A master refuses writes, because it has too few replicas for min-replicas-to-write";
    Some(
        Diagnostic::new(severity, codes::MIN_REPLICAS, title)
            .evidence([format!("INFO has min_slaves_good_slaves:{good}.")])
            .evidence(doubt)
            .next(NextStep::new(WAY_OUT)),
    )
}
