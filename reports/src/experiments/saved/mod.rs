//! Reads results that this or an older version saved: `sweep.json`, `summary.json`, and the runs of `runs.ndjson`.

mod migrate;

use serde::de::Error;
use serde_json::Value;

pub use crate::experiments::bad_results::BadResults;
use crate::experiments::sweep::compare::Results;
use crate::experiments::sweep::{self, SweepData};
use crate::experiments::{search, tuning};
use crate::results::summary::{self, RunSummary, Summary};

impl Results {
    /// Reads a `sweep.json`, or the output of `run --format json`.
    ///
    /// # Errors
    /// [`BadResults`] if the text is neither of them.
    pub fn read(text: &str) -> Result<Self, BadResults> {
        let value = json(text)?;
        if value.get("kind").is_some_and(|kind| kind == "sweep") {
            return sweep(value).map(Self::from);
        }
        match value.get("quantiles") {
            Some(_) => summary(value).map(Self::from),
            None => Err(BadResults::NotResults),
        }
    }
}

/// Parses a JSON file.
///
/// # Errors
/// [`BadResults::NotJson`]
pub fn json(text: &str) -> Result<Value, BadResults> {
    serde_json::from_str(text).map_err(BadResults::NotJson)
}

/// Refuses the file of a newer version of redrill. `known` is the `schema_version` that this one writes.
///
/// # Errors
/// [`BadResults::Version`]
pub fn check_version(file: &Value, known: u32) -> Result<(), BadResults> {
    match file.get("schema_version").and_then(Value::as_u64) {
        Some(found) if found > u64::from(known) => Err(BadResults::Version { found, known }),
        Some(_) | None => Ok(()),
    }
}

/// Reads a `sweep.json`.
///
/// # Errors
/// [`BadResults`] if it is something else.
pub fn sweep(mut sweep: Value) -> Result<SweepData, BadResults> {
    check_version(&sweep, sweep::SCHEMA_VERSION)?;
    migrate::sweep(&mut sweep).map_err(BadResults::Malformed)?;
    let sweep: SweepData = serde_json::from_value(sweep).map_err(BadResults::Malformed)?;
    match sweep.configurations.get(sweep.current.unwrap_or(0)) {
        Some(_) => Ok(sweep),
        None => Err(BadResults::Malformed(serde_json::Error::custom(
            "a configuration is missing",
        ))),
    }
}

/// Reads a `search.json`.
///
/// # Errors
/// [`BadResults`] if it is something else.
pub fn search(file: Value) -> Result<search::SearchData, BadResults> {
    check_version(&file, search::SCHEMA_VERSION)?;
    let mut search: search::SearchData =
        serde_json::from_value(file).map_err(BadResults::Malformed)?;
    migrate::search(&mut search).map_err(BadResults::Malformed)?;
    Ok(search)
}

/// Reads a `tuning.json`.
///
/// # Errors
/// [`BadResults`] if it is something else.
pub fn tuning(mut file: Value) -> Result<tuning::TuningData, BadResults> {
    check_version(&file, tuning::SCHEMA_VERSION)?;
    migrate::tuning(&mut file);
    serde_json::from_value(file).map_err(BadResults::Malformed)
}

/// Reads the `summary.json` of a run, or what `run --format json` printed.
///
/// # Errors
/// [`BadResults`] if it is something else.
pub fn summary(mut summary: Value) -> Result<Summary, BadResults> {
    check_version(&summary, summary::SCHEMA_VERSION)?;
    migrate::summary(&mut summary).map_err(BadResults::Malformed)?;
    serde_json::from_value(summary).map_err(BadResults::Malformed)
}

/// Reads a run.
///
/// # Errors
/// If a field is missing or has the wrong type.
pub fn run(mut run: Value) -> Result<RunSummary, serde_json::Error> {
    migrate::run(&mut run)?;
    serde_json::from_value(run)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_old_run_may_have_lost_more_than_it_says() {
        for (simulation, is_bound) in [(3, true), (12, true), (13, false)] {
            let mut saved = RunSummary::failed(7, String::new());
            saved.measures = Some(crate::results::measures::Measures::default());
            saved.simulation = Some(simulation);
            let measures = run(serde_json::to_value(saved).unwrap())
                .unwrap()
                .measures
                .unwrap();
            let lost = measures.values(redrill_sim::scenario::Measure::LostAckedWrites);
            assert_eq!(lost[0].at_least, is_bound);
        }
    }

    #[test]
    fn a_run_with_damaged_measures_is_not_an_aborted_run() {
        let aborted = serde_json::to_value(RunSummary::failed(7, "no end".into())).unwrap();
        assert_eq!(run(aborted.clone()).unwrap().measures, None);
        let mut damaged = aborted;
        damaged["failovers"] = Value::from("none");
        let error = run(damaged).unwrap_err().to_string();
        assert!(error.contains("expected a sequence"), "{error}");
    }

    #[test]
    fn a_sweep_without_its_current_configuration_is_refused() {
        let text = r#"{"schema_version": 1, "kind": "sweep", "drill": "d", "question": null, "world": "event",
            "axes": [], "current": 3, "seeds": [], "goals": [], "configurations": []}"#;
        let error = sweep(json(text).unwrap()).unwrap_err().to_string();
        assert!(error.ends_with("a configuration is missing"), "{error}");
    }
}
