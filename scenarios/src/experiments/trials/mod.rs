//! Makes the single runs of a search or a tuning: in parallel, each only once, and saved as soon as they have ended.
//!
//! The first seeds are the scouts. Their results decide which values run (`choice.rs`), and then all seeds run these values.
//! Each part of a sharded search repeats the runs of the scouts, so all parts choose the same values without talking to
//! each other.

mod choice;
mod scale;

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill_reports::saved::{BadResults, check_version};
use redrill_reports::search::{Line, Trial, Trials};
use redrill_sim::RunError;
use redrill_sim::trace::SIMULATION;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use xxhash_rust::xxh3::xxh3_128;

use super::sweep::{Journal, SweepError};
use crate::run::runner::Runner;
use crate::run::shard::Shard;
pub(super) use choice::Level;
pub(super) use scale::Scale;

/// By default, all seeds are scouts. Then the ends of each range are exact.
const SCOUTS: u64 = 60;

/// Version of the format of `runs.ndjson`.
const SCHEMA_VERSION: u32 = 1;

/// What a caller sees of the runs, and how it stops them.
#[derive(Clone, Copy)]
pub struct Watch<'a> {
    /// Finished runs are saved here, and found again.
    pub folder: Option<&'a Path>,
    /// No more runs begin after it has been set.
    pub stop: &'a AtomicBool,
    /// Called after each new run.
    pub each: &'a (dyn Fn() + Sync),
}

/// Which seeds run, and where.
#[derive(Clone, Debug)]
pub(super) struct Seeds {
    pub(super) all: Range<u64>,
    pub(super) shard: Shard,
    pub(super) jobs: usize,
}

/// Identifies a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Key {
    pub(super) line: usize,
    pub(super) value: String,
    pub(super) seed: u64,
}

/// Why the runs ended early.
#[derive(Debug)]
pub(super) enum Halt {
    Stopped,
    Failed(SweepError),
}

type Run<'a> = &'a (dyn Fn(&Key) -> Result<Trial, RunError> + Sync);

pub(super) struct Bench<'a> {
    digest: String,
    seeds: &'a Seeds,
    watch: Watch<'a>,
    run: Run<'a>,
    journal: Option<Journal>,
    finished: FxHashMap<Key, Trial>,
}

/// The first line of `runs.ndjson`.
#[derive(Serialize, Deserialize)]
struct Header {
    schema_version: u32,
    kind: String,
    #[serde(default)]
    digest: String,
}

/// Each further line.
#[derive(Serialize, Deserialize)]
struct Saved {
    line: usize,
    value: String,
    #[serde(flatten)]
    trial: Trial,
}

/// A hash of all that decides the result of a run. It is all that is saved, because `parts` can contain passwords.
pub(super) fn digest(parts: &[String]) -> String {
    let text = format!("{SIMULATION}{parts:?}");
    format!("{:032x}", xxh3_128(text.as_bytes()))
}

impl<'a> Bench<'a> {
    pub(super) fn open(
        digest: String,
        seeds: &'a Seeds,
        watch: Watch<'a>,
        run: Run<'a>,
    ) -> Result<Self, SweepError> {
        let opened = watch.folder.map(|folder| open_journal(folder, &digest));
        let (journal, saved) = opened.transpose()?.unzip();
        let finished = saved
            .into_iter()
            .flatten()
            .map(|Saved { line, value, trial }| {
                let seed = trial.seed;
                (Key { line, value, seed }, trial)
            });
        Ok(Self {
            digest,
            seeds,
            watch,
            run,
            journal,
            finished: finished.collect(),
        })
    }

    fn scouts(&self) -> Range<u64> {
        let Range { start, end } = self.seeds.all;
        start..end.min(start.saturating_add(SCOUTS))
    }

    /// For each value, the runs of the scouts.
    pub(super) fn scouted(
        &mut self,
        line: usize,
        values: &[String],
    ) -> Result<Vec<Vec<Trial>>, Halt> {
        self.by_value(line, values, &self.scouts().collect::<Vec<_>>())
    }

    /// For each value, the runs of all seeds of this part.
    pub(super) fn all(&mut self, line: usize, values: &[String]) -> Result<Vec<Vec<Trial>>, Halt> {
        self.by_value(line, values, &self.own_seeds())
    }

    fn own_seeds(&self) -> Vec<u64> {
        self.seeds.shard.seeds(self.seeds.all.clone()).collect()
    }

    pub(super) fn finish(self, lines: Vec<Line>) -> Trials {
        let part = self.seeds.shard.part(self.seeds.all.clone());
        let seeds = self.own_seeds();
        Trials::new(self.digest, seeds, part.into_iter().collect(), lines)
    }

    fn by_value(
        &mut self,
        line: usize,
        values: &[String],
        seeds: &[u64],
    ) -> Result<Vec<Vec<Trial>>, Halt> {
        let keys = values.iter().flat_map(|value| {
            seeds.iter().map(move |&seed| Key {
                line,
                value: value.clone(),
                seed,
            })
        });
        let mut trials = self.trials(&keys.collect::<Vec<_>>())?.into_iter();
        let of_value = |_| trials.by_ref().take(seeds.len()).collect();
        Ok(values.iter().map(of_value).collect())
    }

    /// Makes those that are missing.
    fn trials(&mut self, keys: &[Key]) -> Result<Vec<Trial>, Halt> {
        let missing: Vec<&Key> = keys
            .iter()
            .filter(|key| !self.finished.contains_key(key))
            .collect();
        let made = Runner::until(self.seeds.jobs, self.watch.stop)
            .finished("", &missing, |&key| Ok((key.clone(), self.make(key)?)))
            .map_err(Halt::Failed)?;
        self.finished.extend(made);
        let trials = keys.iter().map(|key| self.finished.get(key).cloned());
        trials.collect::<Option<_>>().ok_or(Halt::Stopped)
    }

    fn make(&self, key: &Key) -> Result<Trial, SweepError> {
        let trial = (self.run)(key).map_err(|error| SweepError::Run {
            configuration: key.value.clone(),
            error,
        })?;
        let saved = Saved {
            line: key.line,
            value: key.value.clone(),
            trial,
        };
        if let Some(journal) = &self.journal {
            journal.append_line(&saved)?;
        }
        (self.watch.each)();
        Ok(saved.trial)
    }
}

/// `None` if the runs were stopped.
pub(super) fn unless_stopped<T>(result: Result<T, Halt>) -> Result<Option<T>, SweepError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(Halt::Stopped) => Ok(None),
        Err(Halt::Failed(error)) => Err(error),
    }
}

fn open_journal(folder: &Path, digest: &str) -> Result<(Journal, Vec<Saved>), SweepError> {
    let own = Header {
        schema_version: SCHEMA_VERSION,
        kind: "trials".to_owned(),
        digest: digest.to_owned(),
    };
    let difference = |line: Value| {
        check_version(&line, SCHEMA_VERSION)?;
        let found: Header = serde_json::from_value(line).map_err(BadResults::Malformed)?;
        Ok((found.digest != own.digest)
            .then_some("the drill, an option or the version of the simulation"))
    };
    let header = serde_json::to_string(&own).unwrap_or_default() + "\n";
    Ok(Journal::open_for(
        folder,
        &header,
        &difference,
        serde_json::from_value,
    )?)
}
