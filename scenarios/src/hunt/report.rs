//! What a hunt has found, and its file `hunt.json`.

use super::alarm;
use std::collections::BTreeMap;

use redrill_node::UnknownServer;
use redrill_reports::parts::{self, Part};
use redrill_reports::saved::{BadResults, check_version};
use redrill_sim::scenario::servers::Builds;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{
    Alarm, BaselineReport, CaseResult, Coverage, FailedRegression, Learned, ProgramHunted,
    Tolerated, TriedFaults, TriedPairs, migrate, programs,
};

/// The results of many random drills.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Hunted {
    pub runs: u64,
    /// Runs that proved nothing.
    pub inconclusive: u64,
    /// Why they did not, in the order of the first seed.
    pub reasons: Vec<Reason>,
    /// Alarms, grouped by their id, in the order of the first seed.
    pub groups: Vec<Group>,
    pub coverage: Coverage,
    /// A digest of all event logs. It does not depend on the order of the runs.
    pub digest: u64,
    /// The same for the drills.
    #[serde(default)]
    pub drills: u64,
}

/// Alarms about the same problem.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    /// The alarm of the first seed.
    pub alarm: Alarm,
    /// Ascending.
    pub seeds: Vec<u64>,
    /// The name of the known cause that each of these drills has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

impl Group {
    /// Whether both are about the same problem with the same cause.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        self.alarm.is_same(&other.alarm) && self.cause == other.cause
    }
}

/// Runs that proved nothing for the same reason.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reason {
    /// The reason of the first seed, as a sentence.
    pub words: String,
    /// The same for all these runs: the sentence without names and numbers.
    pub pattern: String,
    pub runs: u64,
    pub first_seed: u64,
}

/// `hunt.json`: what a hunt found, so that the parts of several machines can be put together.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct HuntReport {
    pub schema_version: u32,
    /// Whether it searched for faults with which a program fails.
    #[serde(default)]
    pub is_of_programs: bool,
    /// Time of all machines together, s.
    pub took_s: f64,
    /// In real servers, or else in built-in nodes without the known bugs.
    pub hunted: Hunted,
    /// In servers as they were released. Older versions searched only there, and wrote it as `hunted`.
    #[serde(default)]
    pub released: Hunted,
    /// What the drills in the file of regressions still break.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub still_broken: Vec<String>,
    /// The runs of regressions that have raised an alarm. Those with a new one are not in `still_broken`.
    #[serde(skip)]
    pub failed_regressions: Vec<FailedRegression>,
    /// The parts that these runs are, if other machines ran the rest. Empty for a whole hunt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Part>,
    /// Whether the hunt ended early.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// See [`Hunt::unknown_servers`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_servers: Vec<UnknownServer>,
    /// The real servers; `None` for the built-in nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub servers: Option<Builds>,
    /// See [`RealServers::arguments`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub server_arguments: Vec<String>,
    /// See `RealServers::client_hashes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client_hashes: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<BaselineReport>,
    /// How many settings and commands of the real server the drills could use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learned: Option<Learned>,
    /// In a guided hunt, the drills that have shown something new, without those of earlier hunts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<u64>,
    /// The alarms that do not fail the hunt, and are in no group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tolerated: Vec<Tolerated>,
    /// What was tried on programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<TriedFaults>,
    #[serde(default, skip_serializing_if = "TriedPairs::is_empty")]
    pub pairs: TriedPairs,
    /// The seeds of the drills with which a program has failed, by their numbers. Up to version 3, they follow from these.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub drill_seeds: BTreeMap<u64, u64>,
    /// How much the programs did, and what was not checked, as sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
}

/// Version of the format of `hunt.json`.
pub(super) const SCHEMA_VERSION: u32 = 6;

impl HuntReport {
    /// Without the time and the servers.
    #[must_use]
    pub fn of_programs(found: &ProgramHunted) -> Self {
        let regression = found.failures.iter().filter(|it| it.number.is_none());
        Self {
            is_of_programs: true,
            hunted: found.hunted.clone(),
            tolerated: found.tolerated.clone(),
            faults: Some(found.faults.clone()),
            pairs: found.pairs.clone(),
            drill_seeds: found
                .failures
                .iter()
                .filter_map(|failure| Some((failure.number?, failure.shrunk.case.seed)))
                .collect(),
            caveats: found.caveats(),
            still_broken: regression.map(|it| it.shrunk.alarm.words.clone()).collect(),
            ..Self::default()
        }
    }

    /// The seed with which the drill of this number has run.
    #[must_use]
    pub fn seed_of_drill(&self, number: u64) -> u64 {
        match self.drill_seeds.get(&number) {
            Some(seed) => *seed,
            None if self.is_of_programs => programs::seed_of_drill(number),
            None => number,
        }
    }

    /// Reads a `hunt.json`.
    ///
    /// # Errors
    /// [`BadResults`] if it is something else, or if a newer version of redrill wrote it.
    pub fn read(report: serde_json::Value) -> Result<Self, BadResults> {
        check_version(&report, SCHEMA_VERSION)?;
        let report = serde_json::from_value(report).map_err(BadResults::Malformed)?;
        Ok(migrate::report(report))
    }

    /// Adds the results of another machine.
    pub fn merge(&mut self, other: Self) {
        self.is_of_programs |= other.is_of_programs;
        self.took_s += other.took_s;
        self.hunted.merge(other.hunted);
        self.released.merge(other.released);
        self.still_broken.extend(other.still_broken);
        self.still_broken.sort();
        self.still_broken.dedup();
        self.parts.extend(other.parts);
        self.parts.sort_by_key(|part| (part.of, part.number));
        self.interrupted |= other.interrupted;
        if self.unknown_servers.is_empty() {
            self.unknown_servers = other.unknown_servers;
        }
        if self.server_arguments.is_empty() && self.servers.is_none() {
            (self.servers, self.server_arguments) = (other.servers, other.server_arguments);
            self.client_hashes = other.client_hashes;
        }
        self.learned = self.learned.or(other.learned);
        self.kept = self
            .kept
            .into_iter()
            .chain(other.kept)
            .reduce(u64::saturating_add);
        for tolerated in other.tolerated {
            tolerated.add_to(&mut self.tolerated);
        }
        self.caveats.extend(other.caveats);
        self.caveats.sort();
        self.caveats.dedup();
        let faults = self.faults.take().into_iter().chain(other.faults);
        self.faults = faults.reduce(TriedFaults::merged);
        self.pairs.merge(other.pairs);
        self.drill_seeds.extend(other.drill_seeds);
        let baselines = self.baseline.take().into_iter().chain(other.baseline);
        self.baseline = baselines.reduce(BaselineReport::merged);
    }

    /// Whether both searched in the same builds and programs, against the same baseline.
    #[must_use]
    pub fn has_same_servers(&self, other: &Self) -> bool {
        let baseline = |report: &Self| report.baseline.clone().map(|it| it.servers);
        self.servers == other.servers
            && baseline(self) == baseline(other)
            && self.is_of_programs == other.is_of_programs
            && self.client_hashes == other.client_hashes
    }

    /// A sentence that names the parts that other machines have; `None` for a whole hunt.
    #[must_use]
    pub fn missing_parts(&self) -> Option<String> {
        parts::missing(&self.parts, |seed| self.parts.iter().any(|it| it.has(seed)))
    }

    /// Whether the hunt searched as long as it should, and could judge a run.
    #[must_use]
    pub const fn is_conclusive(&self) -> bool {
        let Hunted {
            runs, inconclusive, ..
        } = self.hunted;
        let is_late = matches!(&self.baseline, Some(baseline) if baseline.out_of_time);
        !self.interrupted && !is_late && (runs == 0 && !self.is_of_programs || inconclusive < runs)
    }
}

impl Default for HuntReport {
    fn default() -> Self {
        Self {
            schema_version: SCHEMA_VERSION,
            is_of_programs: false,
            took_s: 0.0,
            hunted: Hunted::default(),
            released: Hunted::default(),
            still_broken: Vec::new(),
            failed_regressions: Vec::new(),
            parts: Vec::new(),
            interrupted: false,
            servers: None,
            server_arguments: Vec::new(),
            client_hashes: Vec::new(),
            baseline: None,
            learned: None,
            kept: None,
            tolerated: Vec::new(),
            faults: None,
            pairs: TriedPairs::default(),
            drill_seeds: BTreeMap::new(),
            caveats: Vec::new(),
            unknown_servers: Vec::new(),
        }
    }
}

impl Hunted {
    pub(super) fn of(seed: u64, result: CaseResult) -> Self {
        let trace = result.trace.as_ref();
        let hash = trace.map_or_else(String::new, |trace| {
            redrill_sim::trace_io::TraceHash::of(trace).to_string()
        });
        Self {
            runs: 1,
            inconclusive: u64::from(result.inconclusive.is_some()),
            reasons: (result.inconclusive.into_iter())
                .map(|words| Reason {
                    pattern: alarm::pattern(&words, trace),
                    words,
                    runs: 1,
                    first_seed: seed,
                })
                .collect(),
            groups: (result.alarms.into_iter())
                .map(|alarm| Group {
                    alarm,
                    seeds: vec![seed],
                    cause: None,
                })
                .collect(),
            coverage: trace.map(Coverage::of).unwrap_or_default(),
            digest: xxh3_64_with_seed(hash.as_bytes(), seed),
            drills: 0,
        }
    }

    /// Whether there is an alarm without a known cause.
    #[must_use]
    pub fn has_news(&self) -> bool {
        self.groups.iter().any(|group| group.cause.is_none())
    }

    /// Adds the results of other seeds.
    pub fn merge(&mut self, other: Self) {
        self.runs += other.runs;
        self.inconclusive += other.inconclusive;
        self.coverage.merge(&other.coverage);
        self.digest = self.digest.wrapping_add(other.digest);
        self.drills = self.drills.wrapping_add(other.drills);
        for reason in other.reasons {
            let mut known = self.reasons.iter_mut();
            match known.find(|known| known.pattern == reason.pattern) {
                None => self.reasons.push(reason),
                Some(known) => {
                    let runs = known.runs + reason.runs;
                    if reason.first_seed < known.first_seed {
                        *known = reason;
                    }
                    known.runs = runs;
                }
            }
        }
        self.reasons.sort_by_key(|reason| reason.first_seed);
        for group in other.groups {
            match self.groups.iter_mut().find(|known| known.is_same(&group)) {
                None => self.groups.push(group),
                Some(known) => {
                    if group.seeds.first() < known.seeds.first() {
                        known.alarm = group.alarm;
                    }
                    known.seeds.extend(group.seeds);
                    known.seeds.sort_unstable();
                }
            }
        }
        self.groups
            .sort_by_key(|group| group.seeds.first().copied());
    }
}
