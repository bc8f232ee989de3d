//! Writes a drill that repeats an incident, and compares its course with the logs.

use std::collections::BTreeSet;
use std::fmt::Write;

use redrill_node::{Engine, Fact};
use redrill_reports::measures::{Measures, OutageReason, ShardOutage};
use redrill_reports::text::{rough_time, wrapped};
use redrill_sim::trace::{Event, NodeInfo};
use toml::{Table, Value};

use super::explained::Incident;
use super::faults::{Fault, What};
use super::{Incidents, dates};
use crate::drill::InvalidDrill;
use crate::{Drill, NewDrill, NewStep, RunDrillError};

/// When the first fault of the drill begins, ms. The clients are running then.
const BEGIN_MS: i64 = 10_000;

/// When nodes that were missing before the incident end, ms.
const MISSING_MS: i64 = 1000;

/// The width of a comment.
const COMMENT_COLUMNS: usize = 98;

/// The number of runs that are compared with the logs.
const RUNS: u64 = 5;

/// A drill that repeats an incident.
#[derive(Clone, Debug)]
pub struct Repetition {
    /// The text of the drill file.
    pub text: String,
    /// How well its course agrees with the logs, in sentences.
    pub agreement: Vec<String>,
}

impl Incidents {
    /// Writes a drill with the same nodes and faults, runs it, and compares its course with that of the incident.
    ///
    /// # Errors
    /// [`RepeatError`] if such a drill cannot run.
    pub fn repeat(&self, incident: &Incident) -> Result<Repetition, RepeatError> {
        let text = self.drill(incident);
        let drill = Drill::parse(&text)?.seeds(0..RUNS);
        let runs = drill.run()?;
        let measures = runs
            .summary
            .runs
            .iter()
            .filter_map(|run| run.measures.as_ref());
        let single = Drill::parse(&text)?.run()?;
        let mut agreement = compare(&incident.measures, &measures.collect::<Vec<_>>());
        // A bug is named only if the same run without it takes another course.
        let outages = single
            .summary
            .runs
            .iter()
            .filter_map(|run| run.measures.as_ref())
            .flat_map(|it| &it.outages);
        let known = outages
            .filter(|outage| outage.known_bug.is_some())
            .map(|outage| outage.explanation.clone());
        agreement.extend(known.take(1).map(|text| format!("In the drill: {text}")));
        Ok(Repetition { text, agreement })
    }

    fn drill(&self, incident: &Incident) -> String {
        let header = &incident.trace.header;
        let name = format!("incident-{}", incident.name);
        let mut drill = NewDrill::new()
            .set("name", name)
            .set(
                "question",
                format!("What would have helped on {}?", incident.day()),
            )
            .set("engine", self.version_name(header.engine));
        let nodes = header.nodes.iter().filter(|node| !node.is_spare);
        let nodes = nodes
            .enumerate()
            .map(|(index, node)| Value::Table(self.node(index, node, incident)));
        drill = drill.set("cluster.node", Value::Array(nodes.collect()));
        drill = drill.set("config.cluster-node-timeout", header.node_timeout_ms);
        for (name, value) in self.settings(incident) {
            drill = drill.set(&format!("config.{name}"), value);
        }
        for step in steps(incident) {
            drill = drill.step(step);
        }
        let mut text = String::new();
        let mut notes = vec![format!(
            "Repeats what the logs show from {} {} on.",
            incident.day(),
            dates::time_of_day(incident.told.origin_ms)
        )];
        notes.extend(incident.explanations.iter().take(1).cloned());
        notes.extend(incident.unknown.iter().cloned());
        if !incident.told.topology.knows_slots {
            notes.push("The logs do not contain the slots, so all masters have the same number. --nodes gives the real ones.".into());
        }
        for line in notes.iter().flat_map(|note| {
            wrapped(note, COMMENT_COLUMNS)
                .lines()
                .map(str::to_owned)
                .collect::<Vec<_>>()
        }) {
            let _ = writeln!(text, "# {line}");
        }
        text + &drill.text()
    }

    fn node(&self, index: usize, node: &NodeInfo, incident: &Incident) -> Table {
        let header = &incident.trace.header;
        let mut table = Table::new();
        table.insert("name".into(), plain(&node.name).into());
        // The logs contain few addresses, and those of the drill need not exist.
        table.insert(
            "address".into(),
            format!("10.0.{}.{}:6379", index / 250, index % 250 + 1).into(),
        );
        match node.replica_of {
            Some(master) => {
                let master = header.nodes.get(usize::from(master));
                let name = master.map_or_else(String::new, |master| plain(&master.name));
                table.insert("replica-of".into(), name.into());
            }
            None => {
                let slots = node
                    .slots
                    .iter()
                    .map(|range| Value::from(range.to_string()));
                table.insert("slots".into(), Value::Array(slots.collect()));
                table.insert("config-epoch".into(), Value::Integer(index as i64 + 1));
            }
        }
        if let Some(engine) = node.engine.filter(|engine| *engine != header.engine) {
            table.insert("engine".into(), self.version_name(engine).into());
        }
        table
    }

    /// The version in the logs, if this engine only approximates it. The results of the drill then say so.
    fn version_name(&self, engine: Engine) -> String {
        let members = self.analysis.members.all.iter();
        let mut unknown = members.filter_map(|member| member.version()?.unknown());
        let meant = unknown.find(|it| it.engine == engine);
        meant.map_or_else(|| engine.name().to_owned(), |it| it.server)
    }

    /// The settings that decide the course: those that the user has given, and those that the logs show.
    fn settings(&self, incident: &Incident) -> Vec<(String, String)> {
        // The drill has no host names, and its clients must find the nodes.
        let own = ["cluster-node-timeout", "cluster-preferred-endpoint-type"];
        let given = (self.settings.of_engine(incident.trace.header.engine))
            .filter(|(name, _)| !own.contains(name))
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut settings: Vec<(String, String)> = given.collect();
        let knows = |name: &str| settings.iter().any(|(known, _)| known == name);
        let mut shown = Vec::new();
        if !knows("cluster-require-full-coverage") && incident.serves_partly() {
            shown.push(("cluster-require-full-coverage", "no"));
        }
        if !knows("appendonly") && incident.loads_aof {
            shown.push(("appendonly", "yes"));
        }
        settings.extend(
            shown
                .into_iter()
                .map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
        settings
    }
}

/// Why an incident cannot be repeated.
#[derive(Debug, thiserror::Error)]
pub enum RepeatError {
    #[error("{0}")]
    Invalid(#[from] InvalidDrill),
    #[error(transparent)]
    Run(#[from] RunDrillError),
}

impl Incident {
    /// Whether a master failed, and the others served their slots all the time.
    fn serves_partly(&self) -> bool {
        let is_lost = |outage: &ShardOutage| outage.reason == OutageReason::MasterLost;
        let says_fail = self.trace.records.iter().any(|record| {
            matches!(
                &record.event,
                Event::Node {
                    fact: Fact::ClusterState { ok: false, .. },
                    ..
                }
            )
        });
        self.measures.outages.iter().any(is_lost) && !says_fail
    }
}

/// The steps that do to the nodes what happened to them.
fn steps(incident: &Incident) -> Vec<NewStep> {
    let told = &incident.told;
    let name = |fault: &Fault| {
        let number = told.topology.number(fault.who)?;
        let node = &told.topology.infos[usize::from(number)];
        (!node.is_spare).then(|| plain(&node.name))
    };
    let missing: Vec<Value> = told
        .already_out
        .iter()
        .filter_map(name)
        .map(Value::from)
        .collect();
    let mut begin_ms = BEGIN_MS;
    let mut steps = Vec::new();
    if !missing.is_empty() {
        // The others must have noticed it.
        begin_ms += 3 * incident.trace.header.node_timeout_ms;
        steps.push(
            NewStep::new("crash", missing)
                .at(&time(MISSING_MS))
                .set("expect", "no-failover"),
        );
    }
    let at = |at_ms: i64| time(begin_ms + at_ms - told.origin_ms);
    for group in &told.faults {
        let first = &group[0];
        let targets: Vec<Value> = group.iter().filter_map(name).map(Value::from).collect();
        if targets.is_empty() {
            continue;
        }
        let lasted_ms = group
            .iter()
            .map(|fault| Some(fault.to_ms? - fault.from_ms))
            .collect::<Option<Vec<i64>>>();
        let lasted_ms = lasted_ms.and_then(|all| all.into_iter().max());
        let (action, end) = match first.what {
            What::Died | What::Crashed | What::KilledForMemory | What::ShutDown => {
                ("crash", "restart-after")
            }
            What::Silent | What::Unreachable => ("stall", "for"),
            What::CutOff => ("cut", "for"),
        };
        let mut step = NewStep::new(action, targets).at(&at(first.from_ms));
        match first.what {
            What::ShutDown => step = step.set("how", "shutdown"),
            What::Silent | What::Unreachable => step = step.set("how", "sigstop"),
            _ => {}
        }
        if let Some(lasted_ms) = lasted_ms {
            step = step.set(end, time(lasted_ms.max(1)));
        }
        if let Some(expected) = incident.expected(group) {
            step = step.set("expect", expected);
        }
        steps.push(step);
    }
    steps.extend(incident.commands().map(|(at_us, command, node)| {
        let at_ms = at_us as i64 / 1000 - incident.disturbed_us() as i64 / 1000;
        NewStep::new("run", command)
            .set("on", plain(node))
            .at(&time(begin_ms + at_ms))
    }));
    steps
}

impl Incident {
    /// Whether replicas took over for all masters that a group of faults took down, or for none of them.
    fn expected(&self, group: &[Fault]) -> Option<&'static str> {
        let names: Vec<&str> = group
            .iter()
            .filter_map(|fault| self.told.topology.number(fault.who))
            .map(|number| self.told.topology.infos[usize::from(number)].name.as_str())
            .collect();
        let lost = self
            .measures
            .outages
            .iter()
            .filter(|outage| names.contains(&outage.shard.as_str()));
        let over: BTreeSet<bool> = lost.map(|outage| outage.failed_over).collect();
        match over.into_iter().collect::<Vec<bool>>()[..] {
            [true] => Some("failover"),
            [false] => Some("no-failover"),
            _ => None,
        }
    }

    /// What operators did: time, command and node.
    fn commands(&self) -> impl Iterator<Item = (u64, &'static str, &str)> {
        use redrill_node::FailoverKind::{Automatic, Force, Manual, Takeover};
        self.trace.records.iter().filter_map(|record| {
            let Event::Node { node, fact } = &record.event else {
                return None;
            };
            let how = match fact {
                Fact::ManualFailoverAccepted { how } => *how,
                Fact::ElectionWon { how: Takeover, .. } => Takeover,
                _ => return None,
            };
            let command = match how {
                Automatic => return None,
                Manual => "CLUSTER FAILOVER",
                Force => "CLUSTER FAILOVER FORCE",
                Takeover => "CLUSTER FAILOVER TAKEOVER",
            };
            let name = &self.trace.header.nodes[usize::from(*node)].name;
            Some((record.at_us, command, name.as_str()))
        })
    }

    fn disturbed_us(&self) -> u64 {
        let mut records = self.trace.records.iter();
        let disturbed =
            records.find(|record| record.event.begins(redrill_sim::trace::Phase::Disturb));
        disturbed.map_or(0, |record| record.at_us)
    }
}

/// Compares the outages of the logs with those of the runs.
fn compare(real: &Measures, runs: &[&Measures]) -> Vec<String> {
    let mut sentences = Vec::new();
    for outage in real
        .outages
        .iter()
        .filter(|outage| outage.reason == OutageReason::MasterLost)
    {
        let shard = plain(&outage.shard);
        let same = |run: &&Measures| {
            run.outages
                .iter()
                .filter(|it| it.shard == shard)
                .max_by(|one, other| one.lasted_ms.total_cmp(&other.lasted_ms))
                .cloned()
        };
        let found: Vec<ShardOutage> = runs.iter().filter_map(same).collect();
        let agree = |it: &&ShardOutage| {
            (it.failed_over, it.successor.as_deref())
                == (
                    outage.failed_over,
                    outage.successor.as_deref().map(plain).as_deref(),
                )
        };
        let count = found.iter().filter(agree).count();
        let lengths = found.iter().map(|it| it.lasted_ms);
        let (shortest, longest) = lengths.fold((f64::MAX, 0.0_f64), |(low, high), ms| {
            (low.min(ms), high.max(ms))
        });
        let end = match &outage.successor {
            Some(successor) => format!("{successor} took over"),
            None => "nobody took over".to_owned(),
        };
        sentences.push(match found.is_empty() {
            true => format!("{}: no outage in the drill", outage.shard),
            false => format!(
                "{}: {end} in {count} of {} runs, after {} to {} ({} in the logs)",
                outage.shard,
                runs.len(),
                rough_time(shortest),
                rough_time(longest),
                rough_time(outage.lasted_ms)
            ),
        });
    }
    sentences
}

/// A name that selectors of a drill accept.
fn plain(name: &str) -> String {
    name.replace([':', ',', ' ', '"'], "-")
}

fn time(ms: i64) -> String {
    format!("{ms}ms")
}
