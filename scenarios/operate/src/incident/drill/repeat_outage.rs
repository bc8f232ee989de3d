//! Writes a drill that repeats an incident, and compares its course with the logs.

use std::fmt::Write;

use redrill::{Drill, InvalidDrill, NewDrill, NewStep, RunDrillError};
use redrill_node::{Engine, FailoverKind};
use redrill_reports::measures::{Measures, ShardOutage};
use redrill_reports::text::{rough_time, wrapped};
use redrill_sim::server_lines::words::{Ending, Said};
use toml::{Table, Value};

use super::assumed_cluster::{StandIn, detection_ms};
use crate::incident::answer::outage_list::Incidents;
use crate::incident::answer::report_sections::Incident;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::node_absences::{Absence, End};
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::Episode;

/// When the first fault of the drill begins, ms. The clients are running then.
const BEGIN_MS: i64 = 10_000;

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

/// Why an incident cannot be repeated.
#[derive(Debug, thiserror::Error)]
pub enum RepeatError {
    #[error("{0}")]
    Invalid(#[from] InvalidDrill),
    #[error(transparent)]
    Run(#[from] RunDrillError),
}

impl Incidents {
    /// Writes a drill with the same nodes and faults, runs it, and compares its course with that of the incident. What the
    /// logs do not show is assumed, and the comments of the drill say so.
    ///
    /// # Errors
    /// [`RepeatError`] if such a drill cannot run.
    pub fn repeat(&self, incident: &Incident) -> Result<Repetition, RepeatError> {
        let text = self.analysis.drill(incident);
        let runs = Drill::parse(&text)?.seeds(0..RUNS).simulate(&|_| ())?;
        let mut agreement = compare(&incident.measures, &runs.summary.measures());
        // A bug is named only if the same run without it takes another course.
        let single = Drill::parse(&text)?.simulate(&|_| ())?;
        let measures = single.summary.measures().into_iter();
        let mut outages = measures.flat_map(|it| &it.outages);
        let told = outages.find(|outage| outage.known_bug.is_some() || agreement.is_empty());
        agreement.extend(told.map(|outage| format!("In the drill: {}", outage.explanation)));
        Ok(Repetition { text, agreement })
    }
}

impl Analysis {
    fn drill(&self, incident: &Incident) -> String {
        let nothing = Episode::default();
        let episode = incident
            .episode
            .map_or(&nothing, |index| &self.episodes[index]);
        let (cluster, engine) = (self.stand_in(episode), incident.trace.header.engine);
        let mut drill = NewDrill::new()
            .set("name", format!("incident-{}", incident.name))
            .set(
                "question",
                format!("What would have helped on {}?", incident.day()),
            )
            .set("engine", self.version_name(engine))
            .set(
                "cluster.node",
                Value::Array(self.drill_nodes(&cluster, engine)),
            )
            .set("config.cluster-node-timeout", cluster.timeout_ms);
        for (name, value) in self.drill_settings(episode, engine) {
            drill = drill.set(&format!("config.{name}"), value);
        }
        let mut steps = self.steps(episode, &cluster);
        steps.sort_by_key(|it| it.0);
        let first_ms = steps.first().map_or(0, |it| it.0);
        for (at_ms, step) in steps {
            drill = drill.step(step.at(&time(BEGIN_MS + at_ms - first_ms)));
        }
        let mut notes = vec![format!(
            "Repeats what the logs show from {} on.",
            incident.title
        )];
        notes.extend(incident.explanations.iter().take(1).cloned());
        notes.extend(cluster.assumptions);
        notes.push(
            "A node whose process is not known to have ended is paused in the drill, 1.3 node-timeouts before the others notice it."
                .to_owned(),
        );
        let mut text = String::new();
        for line in notes
            .iter()
            .map(|note| wrapped(note, COMMENT_COLUMNS))
            .collect::<Vec<_>>()
            .join("\n")
            .lines()
        {
            let _ = writeln!(text, "# {line}");
        }
        text + &drill.text()
    }

    /// The name of a node of a shard. Selectors of a drill do not accept all names.
    fn drill_name(&self, cluster: &StandIn, shard: usize, index: usize) -> String {
        match cluster.shards[shard].nodes[index] {
            Some(who) => plain(self.name(who)),
            None if index == 0 => format!("other-{}", shard + 1),
            None => format!("other-{}-replica", shard + 1),
        }
    }

    fn drill_nodes(&self, cluster: &StandIn, engine: Engine) -> Vec<Value> {
        let mut nodes = Vec::new();
        for (number, shard) in cluster.shards.iter().enumerate() {
            for (index, who) in shard.nodes.iter().enumerate() {
                let mut table = Table::new();
                table.insert(
                    "name".into(),
                    self.drill_name(cluster, number, index).into(),
                );
                // The logs contain few addresses, and those of the drill need not exist.
                let address = format!("10.0.{}.{}:6379", nodes.len() / 250, nodes.len() % 250 + 1);
                table.insert("address".into(), address.into());
                if index == 0 {
                    let slots = shard
                        .slots
                        .iter()
                        .map(|range| Value::from(range.to_string()));
                    table.insert("slots".into(), Value::Array(slots.collect()));
                    table.insert("config-epoch".into(), Value::Integer(number as i64 + 1));
                } else {
                    table.insert(
                        "replica-of".into(),
                        self.drill_name(cluster, number, 0).into(),
                    );
                }
                let own = who
                    .and_then(|who| self.nodes[who].version(&self.input))
                    .map(|it| it.engine());
                if let Some(own) = own.filter(|own| *own != engine) {
                    table.insert("engine".into(), self.version_name(own).into());
                }
                nodes.push(Value::Table(table));
            }
        }
        nodes
    }

    /// The version in the logs, if this engine only approximates it. The results of the drill then say so.
    fn version_name(&self, engine: Engine) -> String {
        let mut unknown = self
            .nodes
            .all
            .iter()
            .filter_map(|node| node.version(&self.input)?.unknown());
        let meant = unknown.find(|it| it.engine == engine);
        meant.map_or_else(|| engine.name().to_owned(), |it| it.server)
    }

    /// The settings that decide the course: those that the user has given, and those that the logs suggest.
    fn drill_settings(&self, episode: &Episode, engine: Engine) -> Vec<(&str, &str)> {
        // The drill has no host names, and its clients must find the nodes.
        let own = ["cluster-node-timeout", "cluster-preferred-endpoint-type"];
        let mut settings: Vec<(&str, &str)> = self
            .settings
            .of_engine(engine)
            .filter(|(name, _)| !own.contains(name))
            .collect();
        let is_marked = episode.downs.iter().any(|it| it.absence.mark().is_some());
        let loads_aof = self
            .nodes
            .signs()
            .any(|it| it.line.said == Said::Loaded { from_aof: true });
        for (is_shown, name, value) in [
            (
                is_marked && episode.stops.is_empty(),
                "cluster-require-full-coverage",
                "no",
            ),
            (loads_aof, "appendonly", "yes"),
        ] {
            if is_shown && settings.iter().all(|it| it.0 != name) {
                settings.push((name, value));
            }
        }
        settings
    }

    /// The steps that do to the nodes what happened to them, each with its time in the logs.
    fn steps(&self, episode: &Episode, cluster: &StandIn) -> Vec<(i64, NewStep)> {
        let is_in_drill = |who: Who| {
            cluster
                .shards
                .iter()
                .any(|it| it.nodes.contains(&Some(who)))
        };
        let since_ms = episode.from_ms - 3 * detection_ms(cluster.timeout_ms);
        let matters = |it: &&Absence| {
            let is_down = episode
                .downs
                .iter()
                .any(|down| down.absence.first() == it.first());
            let is_over = it
                .end
                .is_some_and(|end| end.sign().at_ms() < episode.from_ms);
            is_down
                || it.mark().is_some()
                    && !is_over
                    && (since_ms..=episode.to_ms).contains(&it.first().at_ms())
        };
        let absences = self
            .absences
            .iter()
            .filter(|it| is_in_drill(it.who))
            .filter(matters);
        let mut steps: Vec<(i64, NewStep)> = absences
            .map(|it| self.fault(it, episode, cluster.timeout_ms))
            .collect();
        if steps.is_empty() {
            steps.extend(self.lost_majority(episode, cluster));
        }
        for sign in self
            .nodes
            .within(since_ms.max(episode.from_ms), episode.to_ms, |_| true)
        {
            let command = match sign.line.said {
                Said::Manual(FailoverKind::Force) => "CLUSTER FAILOVER FORCE",
                Said::Manual(_) => "CLUSTER FAILOVER",
                Said::TakesOver => "CLUSTER FAILOVER TAKEOVER",
                _ => continue,
            };
            let step = NewStep::new("run", command).set("on", plain(self.name(sign.who)));
            steps.extend(is_in_drill(sign.who).then_some((sign.at_ms(), step)));
        }
        steps
    }

    fn fault(&self, absence: &Absence, episode: &Episode, timeout_ms: i64) -> (i64, NewStep) {
        let (first, name) = (absence.first(), plain(self.name(absence.who)));
        let noticed_ms = absence
            .mark()
            .map_or(i64::MAX, |it| it.at_ms() - detection_ms(timeout_ms));
        let from_ms = match absence.clues[0].1 {
            Clue::Ends | Clue::Refuses { .. }
                if absence
                    .mark()
                    .is_none_or(|it| it.at_ms() - first.at_ms() >= timeout_ms) =>
            {
                first.at_ms()
            }
            _ => noticed_ms.min(first.at_ms() - 1000),
        };
        let own = self.nodes[absence.who].within(first.at_ms(), episode.to_ms + 60_000);
        let started = own.iter().find(|it| it.said == Said::Starts);
        let spoke = own
            .iter()
            .find(|it| matches!(it.said, Said::Follows(_)))
            .map(|it| it.at_ms);
        let returned = absence
            .end
            .filter(|it| !matches!(it, End::Succeeded(_)))
            .map(|it| it.sign().at_ms());
        let back_ms = started.map(|it| it.at_ms).or(spoke).or(returned);
        let away = back_ms.map(|back_ms| time((back_ms - from_ms).max(1)));
        let crash = away
            .iter()
            .fold(NewStep::new("crash", name.as_str()), |step, away| {
                step.set("restart-after", away.as_str())
            });
        let mut step = match first.line.said {
            Said::Ends(Ending::InOrder) => crash.set("how", "shutdown"),
            _ if absence.has_ended() || started.is_some() => crash,
            _ => silence(name, away),
        };
        if matches!(absence.end, Some(End::Succeeded(_) | End::Replaced { .. })) {
            step = step.set("expect", "failover");
        }
        (from_ms, step)
    }

    /// If nodes stopped although no master was marked FAIL, we pause the masters that did not notice anything.
    fn lost_majority(&self, episode: &Episode, cluster: &StandIn) -> Option<(i64, NewStep)> {
        let has_stopped = |who: Who| episode.stops.iter().any(|it| it.from.who == who);
        let silent = (0..cluster.shards.len())
            .filter(|it| !cluster.shards[*it].nodes[0].is_some_and(has_stopped));
        let mut silent: Vec<usize> = silent.collect();
        if silent.is_empty() {
            silent = (1..cluster.shards.len()).collect();
        }
        let names: Vec<Value> = silent
            .iter()
            .map(|it| self.drill_name(cluster, *it, 0).into())
            .collect();
        let from_ms = episode.stops.first()?.from.at_ms() - detection_ms(cluster.timeout_ms);
        let ends = episode
            .stops
            .iter()
            .filter_map(|stop| Some(stop.to?.at_ms()));
        let away = ends.min().map(|back_ms| time((back_ms - from_ms).max(1)));
        Some((from_ms, silence(names, away)))
    }
}

/// Nodes that stop answering without closing a connection, for this time or for good.
fn silence(nodes: impl Into<Value>, away: Option<String>) -> NewStep {
    match away {
        Some(away) => NewStep::new("stall", nodes)
            .set("how", "sigstop")
            .set("for", away),
        None => NewStep::new("crash", nodes).set("how", "power-off"),
    }
}

/// Compares the outages of the logs with those of the runs.
fn compare(real: &Measures, runs: &[&Measures]) -> Vec<String> {
    let sentence = |outage: &ShardOutage| {
        let shard = plain(&outage.shard);
        let same = |run: &&Measures| {
            let same = run.outages.iter().filter(|it| it.shard == shard);
            same.max_by(|one, other| one.lasted_ms.total_cmp(&other.lasted_ms))
                .cloned()
        };
        let found: Vec<ShardOutage> = runs.iter().filter_map(same).collect();
        let successor = outage.successor.as_deref().map(plain);
        let agrees = |it: &&ShardOutage| {
            it.failed_over == outage.failed_over
                && (successor.is_none() || it.successor == successor)
        };
        let lengths = found.iter().map(|it| it.lasted_ms);
        let (shortest, longest) = lengths.fold((f64::MAX, 0.0_f64), |(low, high), ms| {
            (low.min(ms), high.max(ms))
        });
        let end = match (&outage.successor, outage.failed_over) {
            (Some(successor), _) => successor,
            (None, true) => "a replica",
            (None, false) => "nobody",
        };
        match found.is_empty() {
            true => format!("{}: no outage in the drill", outage.shard),
            false => format!(
                "{}: {end} took over in {} of {} runs, after {} to {} (at least {} in the logs)",
                outage.shard,
                found.iter().filter(agrees).count(),
                runs.len(),
                rough_time(shortest),
                rough_time(longest),
                rough_time(outage.lasted_ms)
            ),
        }
    };
    real.outages.iter().map(sentence).collect()
}

fn plain(name: &str) -> String {
    name.replace([':', ',', ' ', '"', '/'], "-")
}

fn time(ms: i64) -> String {
    format!("{ms}ms")
}
