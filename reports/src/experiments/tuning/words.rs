//! A tuning in words: the range that fits, a table, and what the figures mean.

use super::busy_threshold::{BUSY_REASON, NewTimeout, lower_threshold, set_busy_threshold};
use super::{Experiment, Ignored, PauseSource, Row, Spread, Tuning, rare_runs};
use crate::document::Block;
use crate::experiments::brief::{Brief, commands, how_sure, paragraphs, troubles};
use crate::experiments::trials::{Exception, Trial};
use crate::results::summary::DrillOutcome;
use crate::text::table::{Side, Table};
use crate::text::{bound, counted, servers};
use redrill_sim::scenario::Unit;
use redrill_sim::words::list;

/// TCP waits 200 ms before it sends a lost packet again, and twice as long each further time.
pub const LOW_MS: u64 = 1000;

/// The default of `--seeds` for the built-in nodes.
const USUAL_RUNS: usize = 40;

/// That of Redis.
const DEFAULT_TIMEOUT_MS: u64 = 15_000;

/// The most masters that a sentence names.
const MOST_NAMED: usize = 4;

impl Tuning {
    #[must_use]
    pub fn brief(&self) -> Brief {
        let advice = self.advice();
        let mut blocks = Vec::from_iter((!advice.is_empty()).then_some(paragraphs(advice)));
        blocks.extend(self.cautions());
        blocks.extend(self.endless_run());
        blocks.extend([self.table(), paragraphs(self.legend())]);
        blocks.extend(troubles(&self.data.trials));
        Brief {
            name: self.cluster(),
            outcome: self.outcome(),
            headline: self.headline(),
            blocks,
            details: self.worst_runs(),
        }
    }

    fn cluster(&self) -> String {
        let name = self.data.cluster.as_deref();
        name.unwrap_or("the default cluster").to_owned()
    }

    fn headline(&self) -> String {
        let needs = self.data.needs;
        let pause = needs
            .pause_ms
            .map(|ms| format!("pauses of up to {}", bound(ms, Unit::Time)));
        let resume = (needs.resume_within_ms).map(|ms| format!("within {}", bound(ms, Unit::Time)));
        if self.has_endless_outage() {
            return format!("No node-timeout can limit the outage: {}.", self.obstacle());
        }
        if self.outcome() == DrillOutcome::Inconclusive {
            return "Undecided: some runs could not be judged, so this is no advice.".to_owned();
        }
        let is_probed = self.data.probed_from_ms().is_some();
        let tolerates = |pause: &str| match self.lowest_ms {
            Some(lowest) if is_probed => format!(
                "A cluster-node-timeout from {lowest} up to the limit of the probe tolerates {pause}"
            ),
            None if is_probed => {
                format!("No cluster-node-timeout below the limit of the probe tolerates {pause}")
            }
            Some(lowest) => format!("A cluster-node-timeout of {lowest} or more tolerates {pause}"),
            None => format!("No cluster-node-timeout that ran tolerates {pause}"),
        };
        let resumes = |resume: &str| match self.highest_ms {
            Some(highest) => {
                format!("Writes resume {resume} with a cluster-node-timeout of up to {highest}")
            }
            None => format!("Writes resume {resume} with no cluster-node-timeout that ran"),
        };
        match (pause, resume, self.range_ms()) {
            (Some(pause), Some(resume), Some((lowest, highest))) => format!(
                "A cluster-node-timeout from {lowest} to {highest} tolerates {pause}, and writes resume {resume}."
            ),
            (Some(pause), Some(_), None) if self.is_ruled_out_by_probe() => tolerates(&pause) + ".",
            (Some(pause), Some(resume), None) => {
                format!(
                    "No value does both. {}. {}.",
                    tolerates(&pause),
                    resumes(&resume)
                )
            }
            (Some(pause), None, _) => tolerates(&pause) + ".",
            (None, Some(resume), _) => resumes(&resume) + ".",
            (None, None, _) => self.found().unwrap_or_else(|| {
                format!("What each cluster-node-timeout does in {}:", self.cluster())
            }),
        }
    }

    /// What the current node-timeout does, or else the default one.
    fn found(&self) -> Option<String> {
        let timeout_ms = self.data.current_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
        let row = self
            .rows
            .iter()
            .find(|row| row.node_timeout_ms == timeout_ms)?;
        let (gap, pause) = (row.write_gap?, row.tolerated_pause?);
        let whose = if self.data.current_ms.is_some() {
            "today's"
        } else {
            "the default"
        };
        (!gap.at_least).then(|| {
            format!(
                "With {whose} cluster-node-timeout of {timeout_ms}, writes stop for {} when a master dies. No pause of up to {} s \
                 got a master replaced.",
                range(gap),
                seconds(pause.min_ms, f64::floor)
            )
        })
    }

    fn is_ruled_out_by_probe(&self) -> bool {
        self.data.probed_from_ms().is_some() && self.lowest_ms.is_none()
    }

    fn obstacle(&self) -> String {
        match &self.data.without_successor[..] {
            [] => "in some runs, writes did not resume while the master was dead".to_owned(),
            [master] => format!("{master} has no replica that can take over"),
            masters if masters.len() <= MOST_NAMED => {
                format!("{} have no replica that can take over", list(masters))
            }
            masters => format!(
                "{} masters have no replica that can take over",
                masters.len()
            ),
        }
    }

    fn advice(&self) -> Vec<String> {
        let needs = self.data.needs;
        if self.has_endless_outage() {
            return vec!["Mend that first: `redrill rehearse` says how.".to_owned()];
        }
        if self.outcome() == DrillOutcome::Inconclusive {
            return Vec::new();
        }
        let mut sentences = Vec::from_iter(self.today());
        match self.recommended_ms {
            Some(value) if Some(value) == self.data.current_ms => {}
            Some(value) => sentences.extend(self.change_to(value)),
            None if needs.pause_ms.is_none() || needs.resume_within_ms.is_none() => sentences.push(
                "For a recommendation, give both limits, as in --pause 3s --resume-within 12s".to_owned(),
            ),
            None if self.range_ms().is_none() && !self.is_ruled_out_by_probe() => sentences.push(
                "Shorten the pauses, allow more time, or accept that the longest pauses cause a failover.".to_owned(),
            ),
            None => {}
        }
        if self.recommended_ms.is_some_and(|value| value < LOW_MS) {
            sentences.push(
                "With so low a value, a fork or a few lost packets can be enough for a failover. These runs had neither."
                    .to_owned(),
            );
        }
        sentences
    }

    fn busy_threshold_for(&self, new_ms: u64) -> Option<u64> {
        let threshold_ms = self.data.busy_threshold_ms;
        NewTimeout {
            new_ms,
            threshold_ms,
        }
        .busy_threshold_ms()
    }

    /// The threshold comes first, so that each moment in between is safe.
    fn change_to(&self, new_ms: u64) -> Vec<String> {
        let threshold = self.busy_threshold_for(new_ms);
        let first = threshold.map(|ms| set_busy_threshold(&self.data.engine, ms) + ", ");
        let change = format!(
            "Take {new_ms}. On every node: {}CONFIG SET cluster-node-timeout {new_ms}, and the same in its redis.conf.",
            first.unwrap_or_default()
        );
        let reason = threshold.map(|_| BUSY_REASON.to_owned());
        [change].into_iter().chain(reason).collect()
    }

    /// What the range does not cover.
    fn cautions(&self) -> Vec<Block> {
        let mut cautions = self.of_drill();
        if let Some(timeout_ms) = self.data.probed_from_ms() {
            cautions.push(Block::sentences(format!(
                "From {timeout_ms} on, the liveness probe stops a paused master before a replica takes over. Without an \
                 append-only file, it returns empty or with old data, and wipes its shard. So these values do not fit, unless you \
                 make the probe more patient."
            )));
        }
        if let Some(timeout_ms) = self.data.lowest_with_ms(Exception::RestartedWithData) {
            cautions.push(Block::sentences(format!(
                "From {timeout_ms} on, the liveness probe restarts a paused master before a replica takes over. It returns with \
                 its data. To tolerate longer pauses, make the probe more patient."
            )));
        }
        let shared = &self.data.on_one_host;
        if let Some(master) = shared.first() {
            let others = match shared.len() as u64 - 1 {
                0 => String::new(),
                count => format!(", as for {}", counted(count, "other master")),
            };
            cautions.push(Block::sentences(format!(
                "The replicas of {master} are on its own host{others}. If that host fails, no node-timeout helps. These runs \
                 stop only the master; `redrill rehearse` tries hosts."
            )));
        }
        cautions.extend(self.second_elections());
        cautions
    }

    fn of_drill(&self) -> Vec<Block> {
        let used = self.data.known_pause.iter().map(|pause| {
            let what = match pause.what {
                PauseSource::Weather => "The longest pause of the weather",
                PauseSource::Fork => "A fork of its data, as for BGSAVE,",
            };
            format!(
                "{what} stops a master for {}, so that is the pause to tolerate. If your hosts pause for longer, say so with --pause.",
                bound(pause.ms, Unit::Time)
            )
        });
        let ignored = self.data.ignored.iter().map(|fault| match fault {
            Ignored::PausesOfReplicas => "pauses of replicas",
            Ignored::UnboundedPauses => "pauses without a longest length",
            Ignored::BadLinks => "bad links",
            Ignored::ZoneOutages => "outages of zones",
            Ignored::RepeatedFaults => "repeated faults",
            Ignored::Steps => "steps that stall or cut off nodes",
        });
        let ignored: Vec<_> = ignored.collect();
        let ignored = (!ignored.is_empty()).then(|| {
            format!(
                "These runs ignore the drill's {}. `redrill sweep` includes them.",
                list(&ignored)
            )
        });
        used.chain(ignored).map(Block::sentences).collect()
    }

    fn second_elections(&self) -> Option<Block> {
        let points = self.data.points(Experiment::Death);
        let rare = points.iter().flat_map(|point| {
            rare_runs(&point.runs)
                .into_iter()
                .map(move |run| (point, run))
        });
        let rare: Vec<_> = rare.collect();
        let (point, run) = rare.first()?;
        let all: usize = points.iter().map(|point| point.runs.len()).sum();
        let about = format!(
            "The figures and the range leave out {} of {all}, in which the first election had no winner. With {}, writes then \
             stopped for {} s. To repeat that run, in the folder of the results:",
            counted(rare.len() as u64, "run"),
            point.value,
            seconds(run.measured_ms?, f64::ceil)
        );
        Some(commands([(about, point.repeat(run.seed))]))
    }

    /// How the current value does.
    fn today(&self) -> Option<String> {
        let current = self.data.current_ms?;
        let row = self
            .rows
            .iter()
            .find(|row| row.node_timeout_ms == current)?;
        let is_missed = |experiment| self.meets(experiment, current) == Some(false);
        let mut faults = Vec::new();
        if is_missed(Experiment::Pause) {
            let pause = seconds(row.tolerated_pause?.min_ms, f64::floor);
            faults.push(format!("it tolerates pauses of only {pause} s"));
        }
        if is_missed(Experiment::Death) {
            let gap = longest(row.write_gap?);
            faults.push(format!("writes stop for {gap} in the worst run"));
        }
        if self
            .data
            .probed_from_ms()
            .is_some_and(|from| current >= from)
        {
            faults.push("the probe is faster than a failover".to_owned());
        }
        if !faults.is_empty() {
            return Some(format!(
                "Today's {current} does not fit: {}.",
                faults.join(", and ")
            ));
        }
        let is_at_end = [self.lowest_ms, self.highest_ms].contains(&Some(current));
        let margin = if is_at_end {
            " It is at the end of the range, so it has no margin."
        } else {
            ""
        };
        let to_do = self.busy_threshold_for(current).map_or_else(
            || "Change nothing.".to_owned(),
            |ms| lower_threshold(&self.data.engine, ms),
        );
        (self.recommended_ms == Some(current))
            .then(|| format!("Today's {current} fits.{margin} {to_do}"))
    }

    fn meets(&self, experiment: Experiment, timeout_ms: u64) -> Option<bool> {
        let point = self.data.point(experiment, timeout_ms)?;
        self.data.needs.are_met(experiment, &point.runs)
    }

    fn table(&self) -> Block {
        let titles = [
            "node-timeout",
            "pause tolerated",
            "writes stop",
            "losing writes",
        ];
        let mut columns = titles.map(|title| (title, Side::Right)).to_vec();
        columns.push(("", Side::Left));
        let cell = |spread: Option<Spread>, words: fn(Spread) -> String| {
            spread.map_or_else(|| "unknown".to_owned(), words)
        };
        let rows = self.rows.iter().map(|row| {
            let is_current = self.data.current_ms == Some(row.node_timeout_ms);
            vec![
                format!(
                    "{}{}",
                    if is_current { "* " } else { "" },
                    row.node_timeout_ms
                ),
                cell(row.tolerated_pause, shortest),
                cell(row.write_gap, range),
                cell(row.losing_time, longest),
                self.fit(row).to_owned(),
            ]
        });
        let mut table = Table::new(&columns);
        rows.for_each(|row| table.row(row));
        Block::table(table, 1)
    }

    fn fit(&self, row: &Row) -> &'static str {
        if self.has_endless_outage() || row.tolerated_pause.is_none() || row.write_gap.is_none() {
            return "";
        }
        let timeout_ms = row.node_timeout_ms;
        if self
            .data
            .probed_from_ms()
            .is_some_and(|from| timeout_ms >= from)
        {
            return "probe first";
        }
        let needs = self.data.needs;
        let is_low = needs
            .pause_ms
            .map(|_| self.lowest_ms.is_none_or(|lowest| timeout_ms < lowest));
        let is_high = (needs.resume_within_ms)
            .map(|_| self.highest_ms.is_none_or(|highest| timeout_ms > highest));
        match (is_low, is_high) {
            (None, None) => "",
            (Some(true), Some(true)) => "misses both",
            (Some(true), _) if self.is_borderline(timeout_ms) => "borderline",
            (Some(true), _) => "too low",
            (_, Some(true)) => "too high",
            _ => "fits",
        }
    }

    fn is_borderline(&self, timeout_ms: u64) -> bool {
        self.meets(Experiment::Pause, timeout_ms) == Some(true)
            && self.lowest_ms.is_none_or(|lowest| timeout_ms < lowest)
    }

    fn legend(&self) -> Vec<String> {
        let data = &self.data;
        let runs = data.trials.seeds.len();
        let mut lines = vec![
            "pause tolerated: no master that paused for this long was replaced or restarted"
                .to_owned(),
            "writes stop: after a master lost power, for clients that retry at once".to_owned(),
            "losing writes: how long a cut-off master took writes that were then lost".to_owned(),
        ];
        if self
            .rows
            .iter()
            .any(|row| self.is_borderline(row.node_timeout_ms))
        {
            lines.push(
                "borderline: it tolerated the pause in these runs, but a higher value did not"
                    .to_owned(),
            );
        }
        lines.extend(data.current_ms.map(|_| "*: the current value".to_owned()));
        lines.push(how_sure(runs, USUAL_RUNS));
        lines.push(format!(
            "This is a simulation of {}: {}, {}.",
            self.cluster(),
            counted(data.nodes as u64, "node"),
            servers(&data.engine, &data.world)
        ));
        lines
    }

    fn endless_run(&self) -> Option<Block> {
        let (point, run, _) = self.data.trials.first(DrillOutcome::ExpectationMissed)?;
        let why = run.why.as_deref()?;
        let about = format!("{why} To repeat that run, in the folder of the results:");
        Some(commands([(about, point.repeat(run.seed))]))
    }

    /// The runs behind the figures of the value that matters most.
    fn worst_runs(&self) -> Vec<Block> {
        let middle = self
            .rows
            .get(self.rows.len() / 2)
            .map(|row| row.node_timeout_ms);
        let Some(timeout_ms) = self.recommended_ms.or(self.data.current_ms).or(middle) else {
            return Vec::new();
        };
        let runs = Experiment::ALL.into_iter().filter_map(|experiment| {
            let point = self.data.point(experiment, timeout_ms)?;
            let rare = rare_runs(&point.runs);
            let runs = point
                .runs
                .iter()
                .filter(|run| !rare.contains(run))
                .filter_map(|run| Some((run, run.measured_ms?)));
            let order = |one: &(&Trial, f64), other: &(&Trial, f64)| one.1.total_cmp(&other.1);
            Some(match experiment {
                Experiment::Pause => {
                    let (run, ms) = runs.min_by(order)?;
                    let command = format!("{} --set step.1.for={ms}ms", point.repeat(run.seed));
                    ("The pause that was just tolerated:".to_owned(), command)
                }
                Experiment::Death => {
                    let (run, _) = runs.max_by(order)?;
                    (
                        "The longest stop of writes:".to_owned(),
                        point.repeat(run.seed),
                    )
                }
                Experiment::Cut => {
                    let (run, _) = runs.max_by(order)?;
                    (
                        "The longest time of losing writes:".to_owned(),
                        point.repeat(run.seed),
                    )
                }
            })
        });
        let about = format!(
            "The worst runs with {timeout_ms}. Run these commands in the folder of the results."
        );
        vec![Block::sentences(about), commands(runs)]
    }
}

/// The cost of a lower node-timeout, for other advisers.
#[must_use]
pub fn pause_cost(tolerated_ms: f64) -> String {
    let tolerated = seconds(tolerated_ms, f64::floor);
    format!("A pause of more than {tolerated} s can cause a failover.")
}

/// With one decimal. A worst case is rounded to the safe side.
fn seconds(ms: f64, round: fn(f64) -> f64) -> String {
    format!("{:.1}", round(ms / 100.0) / 10.0)
}

fn shortest(spread: Spread) -> String {
    let at_least = if spread.at_least { ">= " } else { "" };
    format!("{at_least}{} s", seconds(spread.min_ms, f64::floor))
}

fn longest(spread: Spread) -> String {
    match (spread.at_least, spread.max_ms > 0.0) {
        (true, true) => format!(">= {} s", seconds(spread.max_ms, f64::floor)),
        (true, false) => "unknown".to_owned(),
        (false, true) => format!("{} s", seconds(spread.max_ms, f64::ceil)),
        (false, false) => "none seen".to_owned(),
    }
}

fn range(spread: Spread) -> String {
    if spread.at_least {
        return longest(spread);
    }
    format!(
        "{} to {}",
        seconds(spread.min_ms, f64::floor),
        longest(spread)
    )
}
