//! All runs of a sweep as comma-separated values, for notebooks.

use redrill_sim::scenario::{Measure, Per};

use super::weather_runs::{per_year, samples_weather};
use super::{Sweep, values};
use crate::results::measures::Measures;
use crate::results::summary::{RunSummary, measure_key};
use crate::text::escape::spreadsheet;

/// The causes of lost writes. Each one has a column.
const CAUSES: [&str; 8] = ["A1", "A2", "A3", "A4", "A5", "open", "D", "deleted"];

/// What the weather causes per year. The mean over all seeds is the rate.
const YEARLY: [Measure; 3] = [
    Measure::FalseFailovers,
    Measure::Mistakes,
    Measure::LostAckedWrites,
];

/// Writes one row per run, in the order of configurations and seeds. For measures with several
/// values per run, the column contains the highest one. `inf` marks values that had not ended when
/// the run did. Cells without a value are empty. `lower_bounds` names the columns whose numbers are only lower bounds.
#[must_use]
pub fn csv(sweep: &Sweep) -> String {
    let axes = &sweep.data.axes;
    let mut head: Vec<String> = vec!["configuration".to_owned()];
    head.extend(axes.iter().map(|axis| spreadsheet(&axis.path)));
    for name in [
        "seed",
        "verdict",
        "observed_ms",
        "events",
        "trace_hash",
        "unanswered",
    ] {
        head.push(name.to_owned());
    }
    let (first, later) = measure_columns();
    head.extend(first.iter().copied().map(title));
    head.extend(
        YEARLY
            .iter()
            .map(|it| format!("{}_per_year", measure_key(*it))),
    );
    head.extend(CAUSES.iter().map(|cause| format!("lost_{cause}")));
    head.push("lower_bounds".to_owned());
    head.extend(later.iter().copied().map(title));
    let mut rows = vec![head];
    for (index, configuration) in sweep.data.configurations.iter().enumerate() {
        let mut begin = vec![index.to_string()];
        begin.extend(sweep.data.values_of(index).into_iter().map(spreadsheet));
        let has_rates = samples_weather(&configuration.runs);
        let runs = configuration.runs.iter();
        rows.extend(runs.map(|run| [begin.clone(), cells(run, has_rates(run))].concat()));
    }
    let mut writer = csv::WriterBuilder::new()
        .flexible(true)
        .from_writer(Vec::new());
    for row in rows {
        // Writing to memory does not fail.
        let _ = writer.write_record(row);
    }
    String::from_utf8_lossy(&writer.into_inner().unwrap_or_default()).into_owned()
}

fn cells(run: &RunSummary, has_rates: bool) -> Vec<String> {
    let measures = run.measures.as_ref();
    let mut cells = vec![
        run.seed.to_string(),
        format!("{:?}", run.verdict).to_lowercase(),
        cell(measures.map(|it| it.observed_ms)),
        run.events.to_string(),
        cell(run.trace_hash),
        cell(measures.map(unanswered_outages)),
    ];
    let greatest = |&measure: &Measure| {
        let values = values(measure, measures.as_slice());
        cell(values.into_iter().max_by(f64::total_cmp))
    };
    let (first, later) = measure_columns();
    cells.extend(first.iter().map(greatest));
    cells.extend(YEARLY.map(|measure| cell(per_year(measure, run).filter(|_| has_rates))));
    cells.extend(CAUSES.iter().map(|cause| {
        let lost = |it: &Measures| it.lost_by_cause.get(*cause).copied();
        cell(measures.map(|it| lost(it).unwrap_or(0)))
    }));
    let is_incomplete =
        |measure: &&Measure| measures.is_some_and(|run| run.why_incomplete(**measure).is_some());
    let incomplete = Measure::ALL.iter().filter(is_incomplete);
    cells.push(Vec::from_iter(incomplete.map(|it| measure_key(*it))).join(" "));
    cells.extend(later.iter().map(greatest));
    cells
}

/// Scripts count columns, so the measures that came after `stale-reads` are at the end.
fn measure_columns() -> (&'static [Measure], &'static [Measure]) {
    Measure::ALL.split_at(Measure::StaleReads as usize + 1)
}

fn title(measure: Measure) -> String {
    match measure.per() {
        Per::Run => measure_key(measure),
        Per::Failover | Per::Mistake => format!("{}_greatest", measure_key(measure)),
    }
}

fn cell(value: Option<impl ToString>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}

/// Number of outages that lasted for the node-timeout, but did not lead to a failover.
fn unanswered_outages(run: &Measures) -> usize {
    let unanswered = run.unresolved_outages();
    unanswered.filter(|it| it.deserved_failover).count()
}
