//! Why failures do harm. Those with the same cause become one problem.
//!
//! The runs decide whether there is harm, and the state says why. No cause rests on a fact that is unknown.

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::diagnostics::{Diagnostic, Severity};
use redrill_reports::rehearsal::Stop;
use redrill_sim::judge::cluster_state::{Ending, Loss, State};

use super::absence::Absence;
use super::cluster::Cluster;
use super::damaged_nodes::{self, Kind};
use super::harm::{Blame, Blamed, Harm, Level, Weakness, consequence};
use super::phrases::ask_for_plan;
use super::rules::{
    failover_disabled, files_not_kept, majority_in_one_zone, majority_on_one_host, min_replicas,
    never_ends, no_append_only_file, no_fsync, no_handover, no_replica, one_host, other_harm,
    probe_stops_node, restart_changes_setting, shard_in_one_zone, shard_on_one_host,
    sources_disagree, too_few_masters,
};
use redrill::layout::{Layout, Place};

/// The most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    Trouble(Kind),
    RestartChangesSetting,
    FilesNotKept,
    OneHost,
    TooFewMasters,
    NoReplica,
    FailoverDisabled,
    ShardTogether(Level),
    MajorityTogether(Level),
    MinReplicas,
    ProbeStopsNode,
    NoAppendOnlyFile,
    NoFsync,
    NeverEnds,
    NoHandover,
    /// The layout does not explain it.
    Other,
}

/// A diagnostic that still lacks its next step.
pub(crate) struct Problem<'a> {
    pub(crate) cause: Cause,
    pub(crate) diagnostic: Diagnostic,
    pub(crate) blame: Blame<'a>,
}

/// The nodes of each cause.
type Causes = BTreeMap<Cause, BTreeSet<usize>>;

impl Cause {
    pub(crate) fn weakness(self) -> Weakness {
        // These have a diagnostic already, because they are wrong before any failure.
        let with = |remedy| Weakness {
            remedy,
            ..other_harm::WEAKNESS
        };
        match self {
            Self::Trouble(kind) => with(kind.rule().remedy),
            Self::RestartChangesSetting => with(restart_changes_setting::REMEDY),
            Self::FilesNotKept => files_not_kept::WEAKNESS,
            Self::OneHost => one_host::WEAKNESS,
            Self::TooFewMasters => too_few_masters::WEAKNESS,
            Self::NoReplica => no_replica::WEAKNESS,
            Self::FailoverDisabled => failover_disabled::WEAKNESS,
            Self::ShardTogether(Level::Host) => shard_on_one_host::WEAKNESS,
            Self::ShardTogether(Level::Zone) => shard_in_one_zone::WEAKNESS,
            Self::MajorityTogether(Level::Host) => majority_on_one_host::WEAKNESS,
            Self::MajorityTogether(Level::Zone) => majority_in_one_zone::WEAKNESS,
            Self::MinReplicas => min_replicas::WEAKNESS,
            Self::ProbeStopsNode => probe_stops_node::WEAKNESS,
            Self::NoAppendOnlyFile => no_append_only_file::WEAKNESS,
            Self::NoFsync => no_fsync::WEAKNESS,
            Self::NeverEnds => never_ends::WEAKNESS,
            Self::NoHandover => no_handover::WEAKNESS,
            Self::Other => other_harm::WEAKNESS,
        }
    }

    fn diagnostic(self, blamed: &Blamed<'_>) -> Diagnostic {
        (self.weakness().describe)(blamed).nodes(blamed.cluster.names_of(blamed.nodes))
    }
}

/// Where the sources of a cluster disagree.
pub(crate) fn conflicts(cluster: &Cluster<'_>) -> Vec<Diagnostic> {
    [
        restart_changes_setting::find(cluster),
        sources_disagree::of_settings(cluster),
    ]
    .concat()
}

/// What is wrong now is a problem even if no failure suffers from it.
pub(crate) fn find<'a>(layout: &Layout, harms: &'a [Harm<'a>]) -> Vec<Problem<'a>> {
    let (cluster, places) = (&Cluster::of_drill(layout), &layout.places());
    let mut blames = blame(cluster, places, harms);
    let refusal = min_replicas::reason(cluster).map(|reason| (Cause::MinReplicas, reason.head));
    let damage = damaged_nodes::diagnostics(cluster)
        .into_iter()
        .map(|(kind, found)| (Cause::Trouble(kind), found));
    let conflicts = conflicts(cluster)
        .into_iter()
        .map(|found| (Cause::RestartChangesSetting, found));
    let mut problems = Vec::new();
    for (cause, diagnostic) in refusal.into_iter().chain(damage).chain(conflicts) {
        let blame = blames.remove(&cause).unwrap_or_default();
        problems.push(Problem {
            cause,
            diagnostic,
            blame,
        });
    }
    for (cause, blame) in blames {
        let nodes: &Vec<_> = &blame.nodes.iter().copied().collect();
        let harms: &Vec<_> = &blame.harms().collect();
        let diagnostic = cause.diagnostic(&Blamed {
            cluster,
            places,
            nodes,
            harms,
        });
        problems.push(Problem {
            cause,
            diagnostic,
            blame,
        });
    }
    for problem in problems
        .iter_mut()
        .filter(|problem| problem.diagnostic.severity != Severity::Down)
    {
        problem.diagnostic.consequence = consequence(&problem.blame);
    }
    problems
}

/// The running masters that nothing can replace, which needs no run. If none has a replica, that is a design.
pub(crate) fn unprotected(cluster: &Cluster<'_>) -> Vec<Diagnostic> {
    let state = cluster.state;
    if state
        .owners()
        .all(|master| state.replicas_of(master).next().is_none())
    {
        return Vec::new();
    }
    // These three rules do not ask which masters fail together.
    let absent = &state
        .owners()
        .filter(|master| !state.members[*master].is_lost())
        .collect();
    let absence = Absence {
        state: state.clone(),
        absent,
        places: &[],
    };
    let all = [
        (Cause::TooFewMasters, too_few_masters::blamed(&absence)),
        (Cause::NoReplica, no_replica::blamed(&absence)),
        (Cause::FailoverDisabled, failover_disabled::blamed(&absence)),
    ];
    let found = all.iter().filter(|(_, nodes)| !nodes.is_empty());
    let each = found.map(|(cause, nodes)| {
        let blamed = Blamed {
            cluster,
            places: &[],
            nodes,
            harms: &[],
        };
        cause
            .diagnostic(&blamed)
            .next(ask_for_plan(cause.weakness().remedy))
    });
    each.collect()
}

fn blame<'a>(
    cluster: &Cluster<'_>,
    places: &[Place],
    harms: &'a [Harm<'a>],
) -> BTreeMap<Cause, Blame<'a>> {
    let mut all: BTreeMap<Cause, Blame<'a>> = BTreeMap::new();
    for harm in harms {
        for (cause, nodes) in of_stop(cluster, places, harm) {
            let blame = all.entry(cause).or_default();
            blame.nodes.extend(nodes);
            blame.stops.push(harm);
        }
        if harm.effect.loss.is_grave() {
            let unexplained = || {
                (
                    of_logins(cluster).unwrap_or(Cause::Other),
                    harm.absences[0].clone(),
                )
            };
            let absent = &harm.absences[0];
            let causes = of_restarts(cluster.state).into_iter();
            // The nodes that have failed come before others with a worse flaw.
            let (cause, nodes) = causes
                .min_by_key(|(_, nodes)| nodes.is_disjoint(absent))
                .unwrap_or_else(unexplained);
            let blame = all.entry(cause).or_default();
            blame.nodes.extend(nodes);
            blame.losses.push(harm);
        }
    }
    all
}

fn of_stop(cluster: &Cluster<'_>, places: &[Place], harm: &Harm<'_>) -> Causes {
    let mut causes = Causes::new();
    let stop = harm.effect.stop;
    // The usual remedy for needless harm is a patch, which would replace these pods.
    if stop == Stop::UntilRepaired || harm.is_needless {
        causes.extend(of_restarts(cluster.state).remove_entry(&Cause::FilesNotKept));
    }
    for absent in harm.absences.iter().filter(|_| stop.stays_down()) {
        let state = cluster.state.without(absent.iter().copied());
        for (cause, nodes) in of_absence(
            cluster,
            &Absence {
                state,
                absent,
                places,
            },
        ) {
            causes.entry(cause).or_default().extend(nodes);
        }
    }
    let further = if harm.stop_by_probe.is_some() {
        Some(Cause::ProbeStopsNode)
    } else if !causes.is_empty() {
        None
    } else if harm.unfinished.is_some() {
        Some(of_logins(cluster).unwrap_or(Cause::NeverEnds))
    } else if stop.stays_down() {
        Some(of_logins(cluster).unwrap_or(Cause::Other))
    } else {
        harm.is_needless.then_some(Cause::NoHandover)
    };
    causes.extend(further.map(|cause| (cause, harm.absences[0].clone())));
    causes
}

/// Why the cluster cannot do without some nodes.
fn of_absence(cluster: &Cluster<'_>, absence: &Absence<'_>) -> Vec<(Cause, Vec<usize>)> {
    let on_one_host = one_host::blamed(absence);
    if !on_one_host.is_empty() {
        return vec![(Cause::OneHost, on_one_host)];
    }
    let mut causes = vec![
        (Cause::TooFewMasters, too_few_masters::blamed(absence)),
        (Cause::NoReplica, no_replica::blamed(absence)),
        (Cause::FailoverDisabled, failover_disabled::blamed(absence)),
        (
            Cause::ShardTogether(Level::Host),
            shard_on_one_host::blamed(absence),
        ),
        (
            Cause::ShardTogether(Level::Zone),
            shard_in_one_zone::blamed(absence),
        ),
        (
            Cause::MajorityTogether(Level::Host),
            majority_on_one_host::blamed(absence),
        ),
        (
            Cause::MajorityTogether(Level::Zone),
            majority_in_one_zone::blamed(absence),
        ),
        (Cause::MinReplicas, min_replicas::blamed(absence)),
    ];
    causes.retain(|(_, nodes)| !nodes.is_empty());
    for replica in absence.unfit_replicas() {
        let kind = cluster.troubles[replica].condition.and_then(Kind::of);
        causes.extend(kind.map(|kind| (Cause::Trouble(kind), vec![replica])));
    }
    causes
}

/// Why nodes lose data when they restart.
fn of_restarts(state: &State) -> Causes {
    let mut causes = Causes::new();
    for node in 0..state.members.len() {
        let cause = match state.after_restart(node, Ending::Host) {
            Ok(Some(Loss::Files)) => Cause::FilesNotKept,
            Ok(Some(Loss::OtherFile)) => Cause::RestartChangesSetting,
            Ok(Some(Loss::SinceSnapshot)) => Cause::NoAppendOnlyFile,
            Ok(Some(Loss::Unsynced)) => Cause::NoFsync,
            Ok(None) | Err(_) => continue,
        };
        causes.entry(cause).or_default().insert(node);
    }
    causes
}

/// A node that cannot log in to its master never has a copy again.
fn of_logins(cluster: &Cluster<'_>) -> Option<Cause> {
    let refused = (Kind::NoLogin.rule().find)(cluster);
    (!refused.is_empty()).then_some(Cause::Trouble(Kind::NoLogin))
}
