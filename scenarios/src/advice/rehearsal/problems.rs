//! Puts each cause into words: its title, its evidence, and what it does in the failures.

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Code, Diagnostic, Severity, codes};
use redrill_reports::rehearsal::{Loss, Stop};
use redrill_sim::succession::quorum;

use super::causes::{Blame, Cause, Harm, Level, blame};
use crate::diagnosis::conflicts::conflicts;
use crate::diagnosis::troubles::{self, some_of};
use crate::layout::Layout;

const KEEP_RUNNING: &str =
    "Do not patch or restart these nodes first: that deletes their data and ids.";

/// A diagnostic that still lacks its next step.
pub(super) struct Problem<'a> {
    pub(super) cause: Cause,
    pub(super) diagnostic: Diagnostic,
    pub(super) blame: Blame<'a>,
}

/// What is wrong now is a problem even if no failure suffers from it.
pub(super) fn find<'a>(layout: &Layout, harms: &'a [Harm<'a>]) -> Vec<Problem<'a>> {
    let mut blames = blame(layout, harms);
    let troubles = troubles::diagnostics(layout).into_iter();
    let troubles = troubles.map(|(kind, found)| (Cause::Trouble(kind), found));
    let conflicts = conflicts(layout).into_iter();
    let conflicts = conflicts.map(|found| (Cause::RestartChangesSetting, found));
    let mut problems = Vec::new();
    for (cause, diagnostic) in troubles.chain(conflicts) {
        let blame = blames.remove(&cause).unwrap_or_default();
        problems.push(Problem {
            cause,
            diagnostic,
            blame,
        });
    }
    for (cause, blame) in blames {
        let nodes: Vec<_> = blame.nodes.iter().copied().collect();
        let (code, title) = title(layout, cause, &nodes, &blame);
        let diagnostic = Diagnostic::new(Severity::Problem, code, title)
            .nodes(layout.names(&nodes))
            .evidence(evidence(layout, cause, &blame))
            .cautions((cause == Cause::FilesNotKept).then_some(KEEP_RUNNING));
        problems.push(Problem {
            cause,
            diagnostic,
            blame,
        });
    }
    for problem in &mut problems {
        problem.diagnostic.consequence = consequence(&problem.blame);
    }
    problems
}

fn title(layout: &Layout, cause: Cause, nodes: &[usize], blame: &Blame<'_>) -> (Code, String) {
    let masters = layout.masters().len();
    let names = if nodes.len() == layout.nodes().len() {
        "all nodes".to_owned()
    } else {
        some_of(&layout.names(nodes))
    };
    match cause {
        Cause::FilesNotKept => (
            codes::FILES_NOT_KEPT,
            "Nodes come back without their files".to_owned(),
        ),
        Cause::OneHost => (codes::ONE_HOST, "All nodes run on one host".to_owned()),
        Cause::TooFewMasters => (
            codes::TOO_FEW_MASTERS,
            format!("A failover needs three masters, and this cluster has {masters}"),
        ),
        Cause::NoReplica if nodes.len() == masters => {
            (codes::NO_REPLICA, "No master has a replica".to_owned())
        }
        Cause::NoReplica => (
            codes::NO_REPLICA,
            format!("There is no replica for {names}"),
        ),
        Cause::FailoverDisabled => (
            codes::FAILOVER_DISABLED,
            format!("cluster-replica-no-failover bars {names} from elections"),
        ),
        Cause::ShardTogether(level @ Level::Host) => {
            (codes::SHARD_ON_ONE_HOST, shared(layout, level, nodes))
        }
        Cause::ShardTogether(level @ Level::Zone) => {
            (codes::SHARD_IN_ONE_ZONE, shared(layout, level, nodes))
        }
        Cause::MajorityTogether(Level::Host) => (
            codes::MAJORITY_ON_ONE_HOST,
            "Too many masters share a host".to_owned(),
        ),
        Cause::MajorityTogether(Level::Zone) => (
            codes::MAJORITY_IN_ONE_ZONE,
            "Too many masters share a zone".to_owned(),
        ),
        Cause::MinReplicas => (
            codes::MIN_REPLICAS,
            "min-replicas-to-write leaves no replica to spare".to_owned(),
        ),
        Cause::ProbeStopsNode => (
            codes::PROBE_STOPS_NODE,
            "A probe stops nodes that would recover".to_owned(),
        ),
        Cause::NoAppendOnlyFile => (
            codes::NO_APPEND_ONLY_FILE,
            format!("appendonly is off on {names}"),
        ),
        Cause::NoFsync => (codes::NO_FSYNC, format!("appendfsync is no on {names}")),
        Cause::NeverEnds => (
            codes::NEVER_ENDS,
            "An update or a drain does not end".to_owned(),
        ),
        Cause::NoHandover => (
            codes::NO_HANDOVER,
            "Masters stop before a replica has taken over".to_owned(),
        ),
        Cause::Other | Cause::Trouble(_) | Cause::RestartChangesSetting => {
            let harm = if blame.stops.is_empty() {
                "loses data"
            } else {
                "stays down"
            };
            let first: String = blame
                .harms()
                .take(1)
                .map(|harm| harm.failure.name())
                .collect();
            (codes::OTHER_HARM, format!("The cluster {harm} if {first}"))
        }
    }
}

/// `nodes` are whole shards.
fn shared(layout: &Layout, level: Level, nodes: &[usize]) -> String {
    let mut masters = nodes.to_vec();
    masters.retain(|node| layout.nodes()[*node].replica_of.is_none());
    let subject = match masters[..] {
        [only] => layout.name(only).to_owned(),
        _ if masters.len() == layout.masters().len() => "Each master".to_owned(),
        _ => format!("Each of {} masters", masters.len()),
    };
    let replicas = if nodes.len() == 2 * masters.len() {
        "its only replica"
    } else {
        "all its replicas"
    };
    format!("{subject} shares a {} with {replicas}", level.word())
}

fn evidence(layout: &Layout, cause: Cause, blame: &Blame<'_>) -> Vec<String> {
    let of_runs = |told: for<'a> fn(&Harm<'a>) -> Option<&'a str>| {
        let first = blame
            .harms()
            .find_map(|harm| Some((harm.failure.name(), told(harm)?)));
        let first = first.map(|(name, text)| format!("If {name}: {}.", text.trim_end_matches('.')));
        first.into_iter().collect()
    };
    match cause {
        Cause::ShardTogether(level) => vec![by_place(layout, level, blame)],
        Cause::MajorityTogether(level) => {
            let voters = layout.masters().len();
            let places = by_place(layout, level, blame);
            vec![format!(
                "{places} A failover needs {} of the {voters} masters.",
                quorum(voters)
            )]
        }
        Cause::ProbeStopsNode => of_runs(|harm| harm.stop_by_probe),
        Cause::NeverEnds => of_runs(|harm| harm.unfinished),
        Cause::Other | Cause::Trouble(_) | Cause::RestartChangesSetting => {
            of_runs(|harm| harm.explanation)
        }
        Cause::FilesNotKept => {
            let names: Vec<_> = blame.nodes.iter().map(|node| layout.name(*node)).collect();
            vec![format!(
                "No lasting volume has the files of {}.",
                some_of(&names)
            )]
        }
        Cause::OneHost
        | Cause::TooFewMasters
        | Cause::NoReplica
        | Cause::FailoverDisabled
        | Cause::MinReplicas
        | Cause::NoAppendOnlyFile
        | Cause::NoFsync
        | Cause::NoHandover => Vec::new(),
    }
}

/// Such as `Host a has m1 and r1; b has m2 and r2.`
fn by_place(layout: &Layout, level: Level, blame: &Blame<'_>) -> String {
    const MOST_PLACES: usize = 6;

    let places = layout
        .places()
        .into_iter()
        .filter(|place| place.kind == level.word());
    let parts = places.filter_map(|place| {
        let nodes: Vec<_> = place.nodes.intersection(&blame.nodes).copied().collect();
        let names = some_of(&layout.names(&nodes));
        (!nodes.is_empty()).then(|| format!("{} has {names}", place.name))
    });
    let mut parts: Vec<_> = parts.collect();
    let more = parts.len().saturating_sub(MOST_PLACES);
    parts.truncate(MOST_PLACES);
    parts.extend((more > 0).then(|| format!("and {more} more")));
    let kind = if level == Level::Host { "Host" } else { "Zone" };
    format!("{kind} {}.", parts.join("; "))
}

fn consequence(blame: &Blame<'_>) -> Option<String> {
    let stop = worst(&blame.stops, |harm| harm.effect.stop).and_then(|(when, stop)| {
        let length = match stop {
            Stop::UntilItReturns => "until it is back".to_owned(),
            Stop::UntilRepaired => "until you repair the cluster".to_owned(),
            Stop::Ends { worst_ms, .. } if worst_ms > 0.0 => format!("for {}", stop.words()),
            Stop::Ends { .. } | Stop::Unknown => return None,
        };
        Some(format!("If {when}, writes stop {length}."))
    });
    let loss = worst(&blame.losses, |harm| harm.effect.loss).map(|(when, loss)| {
        let lost = if loss == Loss::Shard {
            "all keys of a shard".to_owned()
        } else {
            loss.words()
        };
        format!("If {when}, you lose {lost}.")
    });
    let sentences: Vec<_> = loss.into_iter().chain(stop).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// The greatest value, after the failures that have it.
fn worst<T: PartialOrd + Copy>(
    harms: &[&Harm<'_>],
    of: impl Fn(&Harm<'_>) -> T,
) -> Option<(String, T)> {
    let values = harms.iter().map(|harm| of(harm));
    let value = values.reduce(|one, next| if next > one { next } else { one })?;
    let having = harms.iter().filter(|harm| of(harm) == value);
    let names: IndexSet<_> = having.map(|harm| harm.failure.name()).collect();
    let mut when = (*names.first()?).to_owned();
    if let (2, Some(other)) = (names.len(), names.last()) {
        when += &format!(", or {other}");
    } else if names.len() > 2 {
        when += &format!(" (+{} more)", names.len() - 1);
    }
    Some((when, value))
}

impl Cause {
    /// The usual way out, for a result without a tried one. It has no full stop.
    pub(super) const fn remedy(self) -> &'static str {
        match self {
            Self::Trouble(kind) => kind.remedy(),
            Self::RestartChangesSetting => {
                "Before a node restarts, put the value that runs into its configuration"
            }
            Self::FilesNotKept => "Move the cluster to new nodes with volumes",
            Self::OneHost | Self::MajorityTogether(Level::Host) => {
                "Spread the masters over at least three hosts"
            }
            Self::MajorityTogether(Level::Zone) => "Spread the masters over at least three zones",
            Self::TooFewMasters => "Add masters and their replicas with redis-cli --cluster",
            Self::NoReplica | Self::ShardTogether(Level::Host) => {
                "Give each master a replica on another host"
            }
            Self::ShardTogether(Level::Zone) => "Give each master a replica in another zone",
            Self::FailoverDisabled => "Ask why it is set, and then set it to no",
            Self::MinReplicas => "Add a replica to each shard, or lower the setting",
            Self::ProbeStopsNode => {
                "Give the liveness probe more time, and let it accept any reply"
            }
            Self::NoAppendOnlyFile => {
                "Turn appendonly on with CONFIG SET. Do not edit redis.conf first: a node that starts without its append-only file is empty"
            }
            Self::NoFsync => "Set appendfsync to everysec",
            Self::NeverEnds => "Check the budget, the readiness probe and the spread of the pods",
            Self::NoHandover => {
                "Let each master fail over to a replica in sync before its pod stops"
            }
            Self::Other => "Read the report of that failure",
        }
    }
}
