//! Reads results that this or an older version saved: `sweep.json`, `summary.json`, and the runs of `runs.ndjson`.
//!
//! The types of this crate describe today's results. Only this module knows older ones: it brings their JSON into
//! today's form before it is parsed. Old files have no number of the simulation, so we tell them apart by the outages
//! of their runs:
//!
//! | version | outages | simulation |
//! | --- | --- | --- |
//! | 0.1 | `unanswered`: masters that were out without a failover | 1 |
//! | 0.2 | `outages`: all shards that could not serve | 2 |
//! | since 0.3 | both | `simulation` |

use serde::de::{DeserializeOwned, Error};
use serde_json::{Map, Value};

pub use crate::experiments::bad_results::BadResults;
use crate::experiments::sweep::compare::Results;
use crate::experiments::sweep::{self, SweepData};
use crate::experiments::{search, tuning};
use crate::results::measures::{OutageReason, ShardOutage, Unanswered};
use crate::results::summary::{self, RunSummary, Summary, without_client_commands};
use crate::text::rough_time;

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
    check_version(&sweep, sweep::SCHEMA_VERSION_OF_REPEATED_WRITES)?;
    let configurations = sweep
        .get_mut("configurations")
        .and_then(Value::as_array_mut);
    let configurations = configurations.into_iter().flatten();
    let runs = configurations.filter_map(|it| it.get_mut("runs")?.as_array_mut());
    let mut saw_weather = false;
    for run in runs.flatten() {
        saw_weather |= has_weather(run);
        update_run(run).map_err(BadResults::Malformed)?;
    }
    if let Some(sweep) = sweep.as_object_mut() {
        // 0.1 did not save this. Weather that never took a master out is as good as none.
        sweep.entry("has_weather").or_insert(saw_weather.into());
    }
    let goals = take_list(&mut sweep, "goals")?;
    let sweep: SweepData = serde_json::from_value(sweep).map_err(BadResults::Malformed)?;
    let sweep = sweep.with_goals(goals);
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
    let lines = search.trials.lines.iter_mut();
    for point in lines.flat_map(|line| &mut line.points) {
        point.command = without_client_commands(&point.command).ok_or_else(|| {
            BadResults::Malformed(Error::custom("the quotes of a command do not match"))
        })?;
    }
    Ok(search)
}

/// Reads a `tuning.json`.
///
/// # Errors
/// [`BadResults`] if it is something else.
#[doc(hidden)]
pub fn tuning(file: Value) -> Result<tuning::TuningData, BadResults> {
    check_version(&file, tuning::SCHEMA_VERSION)?;
    serde_json::from_value(file).map_err(BadResults::Malformed)
}

/// Reads the `summary.json` of a run, or what `run --format json` printed.
///
/// # Errors
/// [`BadResults`] if it is something else.
pub fn summary(mut summary: Value) -> Result<Summary, BadResults> {
    check_version(&summary, summary::SCHEMA_VERSION_OF_SUBJECTS)?;
    let runs = summary.get_mut("runs").and_then(Value::as_array_mut);
    for run in runs.into_iter().flatten() {
        update_run(run).map_err(BadResults::Malformed)?;
    }
    if let Some(version) = summary.get_mut("schema_version") {
        *version = summary::SCHEMA_VERSION.into();
    }
    let expectations = take_list(&mut summary, "expectations")?;
    let mut summary: Summary = serde_json::from_value(summary).map_err(BadResults::Malformed)?;
    summary.set_expectations(expectations);
    Ok(summary)
}

/// Empties a list whose released field cannot name all measures. If the list is missing, parsing the rest says so.
fn take_list<T: DeserializeOwned>(file: &mut Value, name: &str) -> Result<Vec<T>, BadResults> {
    let Some(list) = file.get_mut(name) else {
        return Ok(Vec::new());
    };
    let list = std::mem::replace(list, Value::Array(Vec::new()));
    serde_json::from_value(list).map_err(BadResults::Malformed)
}

/// Reads a run.
///
/// # Errors
/// If a field is missing or has the wrong type.
pub fn run(mut run: Value) -> Result<RunSummary, serde_json::Error> {
    update_run(&mut run)?;
    serde_json::from_value(run)
}

/// Whether the weather took a master out in a run of 0.1.
fn has_weather(run: &Value) -> bool {
    let lists = [run.get("failovers"), run.get("unanswered")];
    let events = lists.into_iter().flatten().filter_map(Value::as_array);
    events.flatten().any(|event| event.get("weather").is_some())
}

/// Brings a run of any version into today's form. Aborted runs have no outages, and have never changed.
fn update_run(run: &mut Value) -> Result<(), serde_json::Error> {
    let run = run
        .as_object_mut()
        .ok_or_else(|| serde_json::Error::custom("a run must be an object"))?;
    match (run.contains_key("unanswered"), run.contains_key("outages")) {
        (true, false) => {
            replace(run, "unanswered", "outages", shard_outage)?;
            run.insert("simulation".into(), 1.into());
        }
        (false, true) => {
            replace(run, "outages", "unanswered", unanswered)?;
            run.insert("simulation".into(), 2.into());
        }
        (true, true) | (false, false) => {}
    }
    mark_hidden_losses(run);
    Ok(())
}

/// Up to 0.6, a later write to its key hid a lost write. A result does not say whether keys were used again.
fn mark_hidden_losses(run: &mut Map<String, Value>) {
    const SIMULATION_OF_0_6: u64 = 12;
    let simulation = run.get("simulation").and_then(Value::as_u64);
    if !run.contains_key("lost_acked_writes")
        || simulation.is_none_or(|number| number > SIMULATION_OF_0_6)
    {
        return;
    }
    if let Value::Object(bounds) = run.entry("lower_bounds").or_insert(Map::new().into()) {
        let why = "redrill 0.6 and older missed a lost write if its key was written again";
        bounds.entry("lost-acked-writes").or_insert(why.into());
    }
}

/// Adds the list `to`, whose entries are made from those of `from`.
fn replace<From: DeserializeOwned, To: serde::Serialize>(
    run: &mut Map<String, Value>,
    from: &str,
    to: &str,
    convert: fn(From) -> Option<To>,
) -> Result<(), serde_json::Error> {
    let old: Vec<From> = serde_json::from_value(run.get(from).cloned().unwrap_or_default())?;
    let new: Vec<To> = old.into_iter().filter_map(convert).collect();
    run.insert(to.to_owned(), serde_json::to_value(new)?);
    Ok(())
}

/// An outage as 0.1 saved it. It does not say when the shard served again, but when its master came back.
fn shard_outage(old: Unanswered) -> Option<ShardOutage> {
    let lasted = rough_time(old.out_ms);
    Some(ShardOutage {
        explanation: format!(
            "Shard {} was down for {lasted}. Nobody took over.",
            old.node
        ),
        shard: old.node,
        step: old.step,
        weather: old.weather,
        from_ms: old.fault_at_ms,
        lasted_ms: old.out_ms,
        is_open: old.is_open,
        is_permanent: false,
        known_bug: None,
        reason: OutageReason::MasterLost,
        successor: None,
        failed_over: false,
        deserved_failover: old.deserved_failover,
        write_gap_ms: old.write_gap_ms,
        write_gap_is_open: old.write_gap_is_open,
        read_gap_ms: old.read_gap_ms,
        read_gap_is_open: old.read_gap_is_open,
    })
}

/// An outage of 0.2 under its old name, if 0.1 would have reported it.
fn unanswered(outage: ShardOutage) -> Option<Unanswered> {
    let is_old = outage.reason == OutageReason::MasterLost && !outage.failed_over;
    is_old.then_some(Unanswered {
        node: outage.shard,
        step: outage.step,
        weather: outage.weather,
        fault_at_ms: outage.from_ms,
        out_ms: outage.lasted_ms,
        is_open: outage.is_open,
        deserved_failover: outage.deserved_failover,
        write_gap_ms: outage.write_gap_ms,
        write_gap_is_open: outage.write_gap_is_open,
        read_gap_ms: outage.read_gap_ms,
        read_gap_is_open: outage.read_gap_is_open,
    })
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
