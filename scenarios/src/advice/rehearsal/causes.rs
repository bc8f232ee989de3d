//! Why a failure does harm.
//!
//! The runs decide whether there is harm, and the layout only says why: a rule here never reports a weakness that no run
//! has shown. Failures with the same cause become one problem. No cause rests on a setting that is unknown.

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::rehearsal::{Effect, Stop};
use redrill_sim::succession::quorum;

use super::failures::{Failure, Fault, Subject};
use crate::advice::rules::settings::{locked_out, masters_without_password};
use crate::diagnosis::troubles::Kind;
use crate::layout::{Layout, Place};

/// The most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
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

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Host,
    Zone,
}

/// A failure with the harm that it does whatever the unknown facts are.
pub(super) struct Harm<'a> {
    pub(super) failure: &'a Failure,
    pub(super) effect: Effect,
    /// What happened in its worst run.
    pub(super) explanation: Option<&'a str>,
    pub(super) stop_by_probe: Option<&'a str>,
    pub(super) unfinished: Option<&'a str>,
    /// Whether it is planned work that clients notice.
    pub(super) is_needless: bool,
}

/// What one cause is responsible for.
#[derive(Default)]
pub(super) struct Blame<'a> {
    pub(super) nodes: BTreeSet<usize>,
    /// The failures in which it stops writes.
    pub(super) stops: Vec<&'a Harm<'a>>,
    pub(super) losses: Vec<&'a Harm<'a>>,
}

/// The nodes of each cause.
type Causes = BTreeMap<Cause, BTreeSet<usize>>;

impl Level {
    pub(super) const fn word(self) -> &'static str {
        match self {
            Self::Host => "host",
            Self::Zone => "zone",
        }
    }
}

impl<'a> Blame<'a> {
    pub(super) fn harms(&self) -> impl Iterator<Item = &'a Harm<'a>> {
        self.stops.iter().chain(&self.losses).copied()
    }
}

pub(super) fn blame<'a>(layout: &Layout, harms: &'a [Harm<'a>]) -> BTreeMap<Cause, Blame<'a>> {
    let examiner = Examiner {
        layout,
        places: layout.places(),
        masters: layout.masters(),
    };
    let mut all: BTreeMap<Cause, Blame<'a>> = BTreeMap::new();
    for harm in harms {
        for (cause, nodes) in examiner.of_stop(harm) {
            let blame = all.entry(cause).or_default();
            blame.nodes.extend(nodes);
            blame.stops.push(harm);
        }
        if harm.effect.loss.is_grave() {
            let (cause, nodes) = examiner.of_loss(harm);
            let blame = all.entry(cause).or_default();
            blame.nodes.extend(nodes);
            blame.losses.push(harm);
        }
    }
    all
}

struct Examiner<'a> {
    layout: &'a Layout,
    places: Vec<Place>,
    masters: Vec<usize>,
}

impl Examiner<'_> {
    fn of_stop(&self, harm: &Harm<'_>) -> Causes {
        let mut causes = Causes::new();
        let stop = harm.effect.stop;
        let volatile = self.without_files();
        // The usual remedy for needless harm is a patch, which would replace these pods.
        if (stop == Stop::UntilRepaired || harm.is_needless) && !volatile.is_empty() {
            causes.insert(Cause::FilesNotKept, volatile.into_iter().collect());
        }
        if stop.stays_down() {
            for (_, subject) in &harm.failure.all {
                for (cause, nodes) in self.of_absence(&absent(subject)) {
                    causes.entry(cause).or_default().extend(nodes);
                }
            }
        }
        let further = if harm.stop_by_probe.is_some() {
            Some(Cause::ProbeStopsNode)
        } else if !causes.is_empty() {
            None
        } else if harm.unfinished.is_some() {
            Some(self.of_logins().unwrap_or(Cause::NeverEnds))
        } else if stop.stays_down() {
            Some(self.of_logins().unwrap_or(Cause::Other))
        } else {
            harm.is_needless.then_some(Cause::NoHandover)
        };
        causes.extend(further.map(|cause| (cause, absent(harm.failure.subject()))));
        causes
    }

    /// Why the cluster cannot do without these nodes.
    fn of_absence(&self, absent: &BTreeSet<usize>) -> Vec<(Cause, Vec<usize>)> {
        let all = self.layout.all(|_| true);
        if absent.len() == all.len() && all.len() > 1 && self.level(&all, absent) == Level::Host {
            return vec![(Cause::OneHost, all)];
        }
        let mut lost = self.masters.clone();
        lost.retain(|master| absent.contains(master));
        let voters = self.masters.len();
        let mut causes = Vec::new();
        if !lost.is_empty() && voters <= quorum(voters) {
            causes.push((Cause::TooFewMasters, self.masters.clone()));
        } else if voters - lost.len() < quorum(voters) {
            causes.push((Cause::MajorityTogether(self.level(&lost, absent)), lost));
        }
        let masters = self.masters.iter();
        causes.extend(masters.filter_map(|master| self.of_shard(*master, absent)));
        causes
    }

    fn of_shard(&self, master: usize, absent: &BTreeSet<usize>) -> Option<(Cause, Vec<usize>)> {
        let layout = self.layout;
        let replicas = layout.all(|node| layout.nodes()[node].replica_of == Some(master));
        let shard = [&[master], &replicas[..]].concat();
        let mut left = replicas.clone();
        left.retain(|replica| !absent.contains(replica));
        let has_master = !absent.contains(&master);
        if has_master || left.iter().any(|replica| layout.may_stand(*replica)) {
            let copies = left
                .iter()
                .filter(|replica| layout.is_well(**replica))
                .count();
            let needed = layout.scenario.config_of(master).min_replicas_to_write as usize;
            let refuses = copies - usize::from(!has_master) < needed
                && layout.is_certain(master, "min-replicas-to-write");
            return refuses.then_some((Cause::MinReplicas, shard));
        }
        let trouble = |replica: &usize| Kind::of(layout.troubles[*replica].condition?);
        if replicas.is_empty() {
            Some((Cause::NoReplica, shard))
        } else if left.is_empty() {
            Some((Cause::ShardTogether(self.level(&shard, absent)), shard))
        } else if let Some(kind) = left.iter().find_map(trouble) {
            Some((Cause::Trouble(kind), left))
        } else {
            left.retain(|replica| layout.is_well(*replica));
            (!left.is_empty()).then_some((Cause::FailoverDisabled, left))
        }
    }

    fn of_loss(&self, harm: &Harm<'_>) -> (Cause, Vec<usize>) {
        let layout = self.layout;
        let with = |directive, value: &str| {
            layout.all(|node| {
                let config = layout.scenario.config_of(node);
                config.get(directive).is_some_and(|own| own == value)
                    && layout.is_certain(node, directive)
            })
        };
        let differences = layout.next_start.differences.iter();
        let changed = differences.filter(|difference| {
            difference.directive == "appendonly" && !layout.has_unknown("next-start.appendonly")
        });
        let candidates = [
            (Cause::FilesNotKept, self.without_files()),
            (
                Cause::RestartChangesSetting,
                changed
                    .flat_map(|difference| difference.nodes.clone())
                    .collect(),
            ),
            (Cause::NoAppendOnlyFile, with("appendonly", "no")),
            (Cause::NoFsync, with("appendfsync", "no")),
        ];
        let found = candidates.into_iter().find(|(_, nodes)| !nodes.is_empty());
        found.unwrap_or_else(|| {
            let nodes = absent(harm.failure.subject()).into_iter().collect();
            (self.of_logins().unwrap_or(Cause::Other), nodes)
        })
    }

    /// A node that cannot log in to its master never has a copy again.
    fn of_logins(&self) -> Option<Cause> {
        let is_refused = !masters_without_password(self.layout).is_empty()
            || !locked_out(self.layout).is_empty();
        is_refused.then_some(Cause::Trouble(Kind::NoLogin))
    }

    /// The nodes that come back without their files.
    fn without_files(&self) -> Vec<usize> {
        let deployment = &self.layout.scenario.deployment;
        self.layout
            .all(|node| match deployment.supervisor_of(node) {
                Some(supervisor) => !supervisor.template.keeps_files(),
                None => deployment.next_start.empty_disk,
            })
    }

    /// The smallest kind of place that has failed, and has all these nodes.
    fn level(&self, nodes: &[usize], absent: &BTreeSet<usize>) -> Level {
        let mut hosts = self
            .places
            .iter()
            .filter(|place| place.kind == Level::Host.word() && place.nodes.is_subset(absent));
        if hosts.any(|host| nodes.iter().all(|node| host.nodes.contains(node))) {
            Level::Host
        } else {
            Level::Zone
        }
    }
}

/// The nodes that are away for as long as the failure lasts. After a restart, a node is back without help.
pub(super) fn absent(subject: &Subject) -> BTreeSet<usize> {
    if let Subject::Place(place) = subject {
        return place.nodes.clone();
    }
    let restarts = matches!(
        subject,
        Subject::Node {
            fault: Fault::RestartInPlace | Fault::DeletePod | Fault::Resync,
            ..
        }
    );
    subject.node().filter(|_| !restarts).into_iter().collect()
}
