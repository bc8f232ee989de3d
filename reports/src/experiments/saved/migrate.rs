//! Gives the JSON of older results today's form. The types of this crate know only that.
//!
//! A line of `runs.ndjson` has no version of its own, and a later release may have added it. So we tell runs apart by
//! their fields and by the number of their simulation:
//!
//! | release | its runs |
//! | --- | --- |
//! | 0.1 | have no `simulation` and no `outages`, but `unanswered`: masters that were out without a failover |
//! | 0.2 | have no `simulation` |
//! | up to 0.6 | can lack lost writes, and have no `stale_reads` |
//! | up to 0.9 | have no `shard_losses` |

use redrill_sim::weather::WeatherKind;
use serde::Deserialize;
use serde::de::Error as _;
use serde_json::{Error, Map, Value};

use crate::experiments::search::SearchData;
use crate::experiments::{sweep, tuning};
use crate::results::measures::{OutageReason, ShardLoss, ShardOutage};
use crate::results::summary::{self, without_client_commands};
use crate::text::rough_time;

const SIMULATION_OF_0_6: u64 = 12;

pub(super) fn summary(summary: &mut Value) -> Result<(), Error> {
    set_version(summary, summary::SCHEMA_VERSION);
    items(summary, "runs").try_for_each(run)
}

pub(super) fn sweep(sweep: &mut Value) -> Result<(), Error> {
    set_version(sweep, sweep::SCHEMA_VERSION);
    let mut saw_weather = false;
    for saved in items(sweep, "configurations").flat_map(|one| items(one, "runs")) {
        saw_weather |= has_weather(saved);
        run(saved)?;
    }
    if let Some(sweep) = sweep.as_object_mut() {
        // 0.1 did not save this. Weather that never took a master out is as good as none.
        sweep.entry("has_weather").or_insert(saw_weather.into());
    }
    Ok(())
}

/// Its later fields have defaults.
pub(super) fn tuning(tuning: &mut Value) {
    set_version(tuning, tuning::SCHEMA_VERSION);
}

/// Up to 0.9, the command that repeats a point had the text of `--client`.
pub(super) fn search(search: &mut SearchData) -> Result<(), Error> {
    let lines = search.trials.lines.iter_mut();
    for point in lines.flat_map(|line| &mut line.points) {
        point.command = without_client_commands(&point.command)
            .ok_or_else(|| Error::custom("the quotes of a command do not match"))?;
    }
    Ok(())
}

pub(super) fn run(run: &mut Value) -> Result<(), Error> {
    let Some(run) = run.as_object_mut() else {
        return Err(Error::custom("a run must be an object"));
    };
    let was_aborted = !run.contains_key("failovers");
    if was_aborted {
        return Ok(());
    }
    if !run.contains_key("outages") {
        let old: Vec<Unanswered> =
            serde_json::from_value(run.remove("unanswered").unwrap_or_default())?;
        let outages: Vec<_> = old.into_iter().map(Unanswered::into_outage).collect();
        run.insert("outages".into(), serde_json::to_value(outages)?);
        run.insert("simulation".into(), 1.into());
    }
    let simulation = run.entry("simulation").or_insert(2.into()).as_u64();
    // A result does not say whether keys were used again.
    if simulation.is_some_and(|number| number <= SIMULATION_OF_0_6) {
        let why = "redrill 0.6 and older missed a lost write if its key was written again";
        add_lower_bound(run, "lost-acked-writes", why);
    }
    if !run.contains_key("shard_losses") {
        add_shard_losses(run)?;
    }
    if let Some(Value::Array(more)) = run.remove("more_not_checked")
        && let Value::Array(all) = run.entry("not_checked").or_insert(Value::Array(Vec::new()))
    {
        all.extend(more);
    }
    Ok(())
}

/// Older runs name only the shards that lost their data from before the run.
fn add_shard_losses(run: &mut Map<String, Value>) -> Result<(), Error> {
    let names = run
        .get("lost_shards")
        .map(Vec::<String>::deserialize)
        .transpose()?;
    let losses: Vec<ShardLoss> = names
        .into_iter()
        .flatten()
        .map(ShardLoss::of_old_data)
        .collect();
    if !losses.is_empty() {
        run.insert("shard_losses".into(), serde_json::to_value(losses)?);
    } else if run.get("lost_acked_writes").and_then(Value::as_u64) > Some(0) {
        add_lower_bound(run, "loss", "an older redrill did not measure it");
    }
    Ok(())
}

/// If the field is missing, parsing the file says so.
fn set_version(file: &mut Value, newest: u32) {
    if let Some(version) = file.get_mut("schema_version") {
        *version = newest.into();
    }
}

fn items<'a>(object: &'a mut Value, list: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    let list = object.get_mut(list).and_then(Value::as_array_mut);
    list.into_iter().flatten()
}

fn add_lower_bound(run: &mut Map<String, Value>, measure: &str, why: &str) {
    if let Value::Object(bounds) = run.entry("lower_bounds").or_insert(Map::new().into()) {
        bounds.entry(measure).or_insert(why.into());
    }
}

/// Whether the weather took a master out in a run of 0.1.
fn has_weather(run: &Value) -> bool {
    let lists = [run.get("failovers"), run.get("unanswered")];
    let events = lists.into_iter().flatten().filter_map(Value::as_array);
    events.flatten().any(|event| event.get("weather").is_some())
}

/// An outage as 0.1 saved it. It does not say when the shard served again, but when its master came back.
#[derive(Deserialize)]
struct Unanswered {
    node: String,
    step: Option<u16>,
    weather: Option<WeatherKind>,
    fault_at_ms: f64,
    out_ms: f64,
    is_open: bool,
    deserved_failover: bool,
    write_gap_ms: Option<f64>,
    write_gap_is_open: bool,
    read_gap_ms: Option<f64>,
    read_gap_is_open: bool,
}

impl Unanswered {
    fn into_outage(self) -> ShardOutage {
        let lasted = rough_time(self.out_ms);
        ShardOutage {
            explanation: format!(
                "Shard {} was down for {lasted}. Nobody took over.",
                self.node
            ),
            shard: self.node,
            step: self.step,
            weather: self.weather,
            from_ms: self.fault_at_ms,
            lasted_ms: self.out_ms,
            is_open: self.is_open,
            is_permanent: false,
            known_bug: None,
            reason: OutageReason::MasterLost,
            successor: None,
            failed_over: false,
            deserved_failover: self.deserved_failover,
            write_gap_ms: self.write_gap_ms,
            write_gap_is_open: self.write_gap_is_open,
            read_gap_ms: self.read_gap_ms,
            read_gap_is_open: self.read_gap_is_open,
        }
    }
}
