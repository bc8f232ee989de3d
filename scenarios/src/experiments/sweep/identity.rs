//! Identifies a sweep, so that its runs are found again and never mixed with those of another one.

use redrill_reports::saved::{BadResults, check_version};
use redrill_sim::scenario::passwords::shown_override;
use redrill_sim::scenario::servers::Builds;
use redrill_sim::weather::Weather;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::plan::Sweep;

/// Version of the format of `runs.ndjson`.
const SCHEMA_VERSION: u32 = 2;

/// The first line of `runs.ndjson`. The number of seeds is not part of it, so that more seeds can be added later.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Header {
    schema_version: u32,
    kind: String,
    /// The release that began the file. Another one may continue it if its simulation is the same.
    redrill: String,
    world: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    servers: Option<Builds>,
    /// Hash of each command of `--client`, and of the files that it names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    programs: Vec<String>,
    /// Hash of the drill.
    drill: String,
    set: Vec<String>,
    axes: Vec<(String, Vec<String>)>,
}

/// The first line of a new `runs.ndjson`.
pub(super) fn header(sweep: &Sweep) -> String {
    serde_json::to_string(&Header::of(sweep)).unwrap_or_default() + "\n"
}

/// How the sweep to which a first line belongs differs from this one.
///
/// # Errors
/// [`BadResults`] if it is not the first line of a `runs.ndjson`, or if a newer version of redrill wrote it.
pub(super) fn difference(line: Value, sweep: &Sweep) -> Result<Option<&'static str>, BadResults> {
    check_version(&line, SCHEMA_VERSION)?;
    let header: Header = serde_json::from_value(line).map_err(BadResults::Malformed)?;
    Ok(header.difference(&Header::of(sweep)))
}

/// What the files of recorded weather contain. `fixed` are the overrides of the drill.
pub(super) fn of_recordings(weather: &Weather, fixed: &[String]) -> String {
    let mut text = String::new();
    if !weather.recorded_pauses.is_empty() || !weather.recorded_links.is_empty() {
        let (pauses, links) = (&weather.recorded_pauses, &weather.recorded_links);
        text += &format!("{pauses:?}{links:?}");
    }
    if fixed.iter().any(|set| set.starts_with("weather.records")) {
        // Records can grow by calm time only. That changes all rates.
        text += &format!("{:?}", weather.replay);
    }
    text
}

pub(super) fn digest(sweep: &Sweep) -> String {
    Header::of(sweep).digest()
}

impl Header {
    fn of(sweep: &Sweep) -> Self {
        let mut text = sweep.text.replace("\r\n", "\n");
        text += &of_recordings(&sweep.base.weather, &sweep.fixed);
        let axes = sweep.axes.iter();
        Self {
            schema_version: SCHEMA_VERSION,
            kind: "sweep-runs".to_owned(),
            redrill: env!("CARGO_PKG_VERSION").to_owned(),
            world: sweep.world.name().to_owned(),
            servers: sweep.base.builds(),
            programs: sweep.programs.clone(),
            drill: format!("{:032x}", xxh3_128(text.as_bytes())),
            set: sweep.fixed.iter().map(|set| shown_override(set)).collect(),
            axes: axes
                .map(|axis| (axis.path.clone(), axis.values.clone()))
                .collect(),
        }
    }

    /// Default folders are named after it. Both versions in it are the first ones, so that each release finds the folders of
    /// the others.
    fn digest(self) -> String {
        let header = Self {
            schema_version: 1,
            redrill: "0.1.0".to_owned(),
            ..self
        };
        let header = serde_json::to_vec(&header).unwrap_or_default();
        format!("{:08x}", xxh3_64(&header) >> 32)
    }

    /// The first difference between two sweeps, for the error message.
    fn difference(&self, other: &Self) -> Option<&'static str> {
        let checks = [
            (self.kind == other.kind, "the kind of file"),
            (self.drill == other.drill, "the drill"),
            (self.world == other.world, "the world"),
            (
                self.servers == other.servers,
                "the build of a server or a module",
            ),
            (self.programs == other.programs, "a program (--client)"),
            (self.axes == other.axes, "the list of varied values"),
            (self.set == other.set, "an override (--set)"),
        ];
        checks
            .into_iter()
            .find(|(same, _)| !same)
            .map(|(_, what)| what)
    }
}
