//! One run, and what advice needs to know about it.

pub mod apply;
pub mod pod_keys;
pub mod unknown_cases;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use litemap::LiteMap;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::measures::{Aftermath, Exposure, Measures, exposure, lost_unsaved};
use redrill_reports::rehearsal::Loss;
use redrill_reports::summary::RunSummary;
use redrill_sim::checkers::{Findings, LossCause, LostWrite};
use redrill_sim::judge::cluster_state::Member;
use redrill_sim::log::supervised::{Happening, Supervised};
use redrill_sim::operator::with_nodes;
use redrill_sim::scenario::{Scenario, Trigger};
use redrill_sim::state::ClusterState;
use redrill_sim::trace::{Event, NodeInfo, Phase, Trace};
use redrill_sim::{RunError, WorldKind};
use toml::Value;

use crate::advice::change::durations::seconds;
use crate::drill::written::{NewDrill, NewStep};
use crate::layout::Layout;
use crate::run::finished::FinishedRun;
use crate::run::judge::judge;

/// Writes per second to each shard.
const RATE: f64 = 20.0;

/// With large shards a drill may take hours. Its clients write less then.
const MOST_WRITES: f64 = 500_000.0;

/// Planned work should stop writes for less than this.
pub const NOTICED_MS: f64 = 1000.0;

#[derive(Clone, Debug)]
pub struct Trial {
    pub summary: RunSummary,
    /// `None` if the cluster did not form, or the run was stopped.
    pub seen: Option<Seen>,
}

#[derive(Clone, Debug)]
pub struct Seen {
    pub nodes: Vec<NodeInfo>,
    /// When the drill ends, before its faults are undone.
    pub at_end: ClusterState,
    /// After that, and after the time to recover.
    pub healed: ClusterState,
    /// The longest time in which a slot took no writes. What begins when the faults are undone is our doing, and does
    /// not count.
    pub stop_ms: f64,
    /// Whether a slot took no writes when the drill ended.
    pub is_open: bool,
    pub loss: Loss,
    /// The first step that was refused, or waited in vain. In a run with a repair, only its steps count.
    pub obstacle: Option<Sentence>,
    /// From the first step that waited to the last thing that an operator did.
    pub took_ms: f64,
    pub(crate) exposure: Exposure,
    lasted_us: u64,
    /// The nodes that have got another address.
    pub moved: BTreeSet<String>,
    /// The last host of each node that has got a new pod.
    pub hosts: BTreeMap<String, String>,
    pub has_stop_by_probe: bool,
    /// The first time that a probe stopped a node, as a sentence without its full stop. It may be after the faults were
    /// undone: a cluster counts as settled while a replica still copies.
    pub stop_by_probe: Option<Sentence>,
    /// What Kubernetes was still at when the drill ended.
    pub unfinished: Option<Sentence>,
}

impl Trial {
    /// `look` gets the run with its event log. `command` repeats it.
    ///
    /// # Errors
    /// If no seed of this scenario can be run.
    pub fn watched(
        scenario: &Scenario,
        seed: u64,
        command: &str,
        look: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Self, RunError> {
        let world = if scenario.servers.is_some() {
            WorldKind::Real
        } else {
            WorldKind::Event
        };
        let seen = OnceLock::new();
        let run = redrill_sim::run(scenario, seed, world);
        let summary = judge(scenario, seed, &|_| (), run, command, &|run| {
            seen.get_or_init(|| {
                Seen::of(
                    scenario,
                    run.trace?,
                    run.findings?,
                    run.summary.measures.as_ref()?,
                )
            });
            look(run);
        })?;
        Ok(Self {
            summary,
            seen: seen.into_inner().flatten(),
        })
    }

    /// # Errors
    /// As [`Self::watched`].
    pub fn run(scenario: &Scenario, seed: u64) -> Result<Self, RunError> {
        Self::watched(scenario, seed, "", &|_| ())
    }

    /// The simulated time of the whole run, or 0 if it did not finish.
    pub fn lasted_us(&self) -> u64 {
        self.seen.as_ref().map_or(0, |seen| seen.lasted_us)
    }

    pub fn aftermath(&self) -> Option<&Aftermath> {
        self.summary.measures.as_ref()?.aftermath.as_ref()
    }

    /// Why the cluster is down while the faults last.
    pub fn dead_end(&self) -> Option<Sentence> {
        Some(self.aftermath()?.at_end.first()?.problem.clone())
    }

    /// What the run has destroyed, if that is more than the writes around a failure.
    pub fn destroyed(&self) -> Option<Sentence> {
        match self.seen.as_ref()?.loss {
            Loss::Shard => {
                let shards = &self.summary.measures.as_ref()?.lost_shards;
                Some(sentence!(
                    "all keys of a shard ({}), on its replicas too",
                    Sentence::nodes(shards)
                ))
            }
            loss @ Loss::Unsaved { .. } => Some(sentence!(
                "all that a shard has not saved yet, which is {}",
                loss.words()
            )),
            Loss::Nothing | Loss::Writes { .. } | Loss::Unknown => None,
        }
    }
}

impl Seen {
    fn of(
        scenario: &Scenario,
        trace: &Trace,
        findings: &Findings,
        measures: &Measures,
    ) -> Option<Self> {
        let (mut states, mut healed_us, mut worked_us) = (Vec::new(), None, None::<(u64, u64)>);
        let mut moved = BTreeSet::new();
        for record in &trace.records {
            let event = &record.event;
            // A `poll` leaves a remark, and each change begins with one.
            let is_work = matches!(event, Event::Remark { .. })
                || worked_us.is_some()
                    && (matches!(event, Event::Operator { .. }) || event.supervised().is_some());
            if let Event::State(state) = event {
                states.push(&**state);
            } else if let Event::AddressChanged { node, .. } = event {
                moved.insert(trace.header.nodes[usize::from(*node)].name.clone());
            } else if let Event::Stopped { .. } = event {
                return None;
            } else if event.begins(Phase::Heal) {
                healed_us = Some(record.at_us);
            } else if is_work && healed_us.is_none() {
                worked_us.get_or_insert((record.at_us, 0)).1 = record.at_us;
            }
        }
        healed_us?;
        Some(Self {
            nodes: trace.header.nodes.clone(),
            at_end: (*states.first()?).clone(),
            healed: (*states.last()?).clone(),
            is_open: measures.outages.iter().any(|outage| outage.is_open),
            stop_ms: measures.coverage_gap_ms,
            loss: loss(scenario, trace, findings, measures),
            obstacle: obstacle(scenario, trace),
            took_ms: worked_us.map_or(0.0, |(from_us, to_us)| (to_us - from_us) as f64 / 1000.0),
            exposure: exposure(trace),
            lasted_us: trace.records.last()?.at_us,
            moved,
            hosts: supervised(trace)
                .filter_map(|(name, it)| Some((name.to_owned(), it.host.clone()?)))
                .collect(),
            has_stop_by_probe: supervised(trace)
                .any(|(_, event)| event.what == Happening::ProbeFailed),
            stop_by_probe: stop_by_probe(trace),
            unfinished: unfinished(scenario, trace),
        })
    }
}

/// What supervisors have done before the faults were undone, with the names of the nodes.
fn supervised(trace: &Trace) -> impl Iterator<Item = (&str, &Supervised)> {
    let records = trace
        .records
        .iter()
        .take_while(|it| !it.event.begins(Phase::Heal));
    records.filter_map(|record| {
        let it = record.event.supervised()?;
        Some((trace.header.nodes[usize::from(it.node)].name.as_str(), it))
    })
}

fn stop_by_probe(trace: &Trace) -> Option<Sentence> {
    trace.records.iter().find_map(|record| {
        let event = record.event.supervised()?;
        let name = &trace.header.nodes[usize::from(event.node)].name;
        (event.what == Happening::ProbeFailed)
            .then(|| sentence!("{} {}", Sentence::node(name), event.words))
    })
}

/// A probe that stops a node again and again, or else a step about pods that still waited.
fn unfinished(scenario: &Scenario, trace: &Trace) -> Option<Sentence> {
    let mut stops = LiteMap::<&str, Vec<&str>>::new();
    for (name, it) in supervised(trace) {
        if it.what == Happening::ProbeFailed {
            stops.entry(name).or_default().push(&it.words);
        }
    }
    let endless = stops.into_iter().find(|it| it.1.len() > 2);
    let endless = endless
        .map(|(name, stops)| sentence!("again and again, {} {}", Sentence::node(name), stops[1]));
    let waited = trace.records.iter().find_map(|record| {
        let Event::FaultMissed { step, why, .. } = &record.event else {
            return None;
        };
        let step = scenario.steps.get(usize::from(*step))?;
        step.action.is_about_pods().then(|| why.clone())
    });
    endless.or(waited)
}

fn obstacle(scenario: &Scenario, trace: &Trace) -> Option<Sentence> {
    let repair = scenario
        .steps
        .iter()
        .position(|it| matches!(it.trigger, Trigger::Repair { .. }));
    let (first, mut has_begun) = (repair.unwrap_or(0), repair.is_none());
    let found = trace.records.iter().find_map(|record| {
        has_begun |=
            matches!(record.event, Event::FaultBegan { step, .. } if usize::from(step) >= first);
        if let Event::FaultMissed {
            step,
            why,
            optional: false,
        } = &record.event
        {
            return (usize::from(*step) >= first).then(|| why.clone());
        }
        let Event::Operator {
            node,
            command,
            reply,
            failed: true,
            optional: false,
        } = &record.event
        else {
            return None;
        };
        has_begun.then(|| {
            let node = Sentence::node(&trace.header.nodes[usize::from(*node)].name);
            sentence!("{} answered {} with {reply}", node, with_nodes(command))
        })
    });
    found.or_else(|| (!has_begun).then(|| "the repair never began".into()))
}

/// Each client of [`loaded`] writes to one shard at a fixed rate, so its lost writes are a time.
fn loss(scenario: &Scenario, trace: &Trace, findings: &Findings, measures: &Measures) -> Loss {
    let (ledger, mut by_client) = (&findings.ledger, BTreeMap::<usize, f64>::new());
    for write in ledger
        .lost
        .iter()
        .filter(|write| write.client != LostWrite::OPERATOR)
    {
        let client = usize::from(write.client);
        *by_client.entry(client).or_default() +=
            1000.0 / scenario.workload.clients[client].rate_per_s;
    }
    let not_persisted = ledger
        .lost
        .iter()
        .filter(|it| it.cause == LossCause::NotPersisted);
    let by_restart = not_persisted.filter_map(|it| unsaved(scenario, it.node?.into()));
    let from_before = lost_unsaved(trace).into_iter().map(|it| {
        unsaved(scenario, it).unwrap_or(Loss::Unsaved {
            up_to_ms: snapshot_age_ms(scenario, it),
        })
    });
    let all = (by_client.into_values().map(|ms| Loss::Writes { ms }))
        .chain(by_restart)
        .chain(from_before)
        .chain((ledger.unchecked > 0).then_some(Loss::Unknown))
        .chain((!measures.lost_shards.is_empty()).then_some(Loss::Shard));
    all.fold(Loss::Nothing, Loss::max)
}

/// A run is too short to lose all that a restart can lose. The settings say how old the files can be.
fn unsaved(scenario: &Scenario, node: usize) -> Option<Loss> {
    let seconds = Member::at_start(scenario, node)
        .storage
        .unsaved_s()
        .ok()??;
    Some(Loss::Unsaved {
        up_to_ms: Some(seconds as f64 * 1000.0),
    })
}

fn snapshot_age_ms(scenario: &Scenario, node: usize) -> Option<f64> {
    let seconds = Member::at_start(scenario, node)
        .storage
        .snapshot_age_s
        .ok()??;
    Some(seconds as f64 * 1000.0)
}

/// A name that no node has or begins with.
pub(crate) fn client_name(layout: &Layout, wanted: &str) -> String {
    let mut name = wanted.to_owned();
    while layout.nodes().iter().any(|it| it.name.starts_with(&name)) {
        name.push('_');
    }
    name
}

/// A drill with old data and a client for each shard, which ends after `most_us` at the latest. `more` are the keys of a
/// further client.
pub fn loaded(layout: &Layout, most_us: u64, more: &[(&str, Value)]) -> NewDrill {
    let writes_at_1 = (layout.masters().len() + 1) as f64 * most_us as f64 / 1e6;
    let rate = (MOST_WRITES / writes_at_1 * 10.0)
        .floor()
        .clamp(1.0, RATE * 10.0)
        / 10.0;
    let client = |keys: &[(&str, Value)]| {
        let common = [
            ("rate", format!("{rate}/s").into()),
            ("timeout", "200ms".into()),
        ];
        Value::Table(
            keys.iter()
                .chain(&common)
                .map(|(key, value)| ((*key).to_owned(), value.clone()))
                .collect(),
        )
    };
    let writers = [
        ("name", client_name(layout, "writer").into()),
        ("per-master", 1.into()),
        ("hedge", "50ms".into()),
    ];
    let clients = [&writers[..], more]
        .into_iter()
        .filter(|it| !it.is_empty())
        .map(client);
    NewDrill::new()
        .set("duration", seconds(most_us))
        .set("workload.clients", Vec::from_iter(clients))
        .set("workload.keys", "unique")
        .set("workload.writes", 1.0)
}

/// It comes last, so that the steps that people read about begin with number 1.
pub fn preload() -> NewStep {
    NewStep::new("preload", "masters").set("before", true)
}

#[cfg(test)]
mod tests {
    use redrill_reports::diagnostics::RealNames;
    use redrill_reports::diagnostics::naming::Identity;

    use super::*;

    #[test]
    fn what_the_director_has_written_into_the_log_gets_real_names() {
        let drill = "duration = '3s'\n[[step]]\nat = '1s'\n\
            poll = 'CLUSTER REPLICAS {id:m1}'\non = 'r1'\nuntil = 'm1 is no node here'";
        let read = crate::drill::parse("quoted", "quoted", drill, &[]).unwrap();
        let called = |name: &str, pod: &str| Identity {
            name: name.to_owned(),
            pod: Some(pod.to_owned()),
            ..Identity::default()
        };
        let names = RealNames::new(&[called("m1", "[::1]:7000"), called("r1", "db")]);
        let seen = Trial::run(&read.scenario, 0).unwrap().seen.unwrap();
        let obstacle = seen.obstacle.unwrap();
        assert_eq!(
            obstacle.in_drill(),
            "CLUSTER REPLICAS {id:m1} on r1 never had m1 is no node here"
        );
        assert_eq!(
            obstacle.shown(&names),
            "CLUSTER REPLICAS {id:[::1]:7000} on db never had m1 is no node here"
        );
    }
}
