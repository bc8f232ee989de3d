//! Searches for the faults with which a program of the user fails.
//!
//! A fault at a random time seldom falls between a write and its reply. So the drill first runs as it is, and its event log
//! shows the commands of the programs (`moments`). Each further drill adds a fault that waits for one of them (`tactics`).
//! It has the same seed, so the run is the same up to that command. The search collects the failures (`search`), whose
//! drills are made smaller (`failure`).

mod failure;
mod found;
mod kinds;
mod limits;
mod moments;
mod open_slot;
mod search;
mod tactics;
mod targets;
mod tried;

use std::path::Path;
use std::sync::OnceLock;

use redrill_reports::measures::programs::{Problem, ProgramResult, worst};
use redrill_reports::summary::{Issue, RunSummary};
use redrill_sim::scenario::Measure;
use redrill_sim::trace::Trace;
use toml::{Table, Value};

pub use failure::ProgramFailure;
pub use found::ProgramHunted;
pub use search::ProgramHuntError;
pub(super) use tactics::Tactic;
pub use tried::{TriedFaults, TriedPairs};

use super::case::Case;
use crate::builder::Drill;
use crate::drill::stand_ins::replace_passwords;
use crate::drill::{DrillFile, InvalidDrill, program_tables};
use crate::run::servers::RealServers;
use targets::Targets;

/// The drill of a hunt that names none. With these settings, the cluster forms and fails over quickly.
const WITHOUT_DRILL: &str =
    "config = { cluster-node-timeout = 2000, repl-diskless-sync-delay = 0 }";

/// Of a drill that has neither a duration nor steps.
const DURATION: &str = "15s";

/// So many drills share a seed, and with it the run that shows the moments. Each round of faults has its own, because
/// libraries choose nodes at random.
const DRILLS_PER_SEED: u64 = tactics::ROUND.len() as u64;

/// A drill with programs, to which faults are added.
#[derive(Clone, Debug)]
pub struct ProgramHunt {
    /// It has the servers, and the code of the programs.
    drill: Drill,
    base: Table,
}

/// A drill of a hunt.
struct Aimed {
    number: u64,
    case: Case,
    /// The faults that were added, the main one first.
    tactics: Vec<Tactic>,
    /// The kind of command at which the main one is aimed.
    kind: String,
}

/// The seed with which the drill of this number runs, if the programs send its kind of command with that seed.
pub(super) const fn seed_of_drill(number: u64) -> u64 {
    number - number % DRILLS_PER_SEED
}

impl ProgramHunt {
    #[must_use]
    pub fn new(drill: Drill) -> Self {
        let (mut base, scenario) = (drill.keys(), drill.scenario());
        let limits = Some(limits::applied(scenario)).filter(|limits| !limits.is_empty());
        base.retain(|key, _| !["expect", "question", "sweep"].contains(&key));
        base.extend(limits.map(|limits| ("expect".to_owned(), limits.into())));
        replace_passwords(&mut base);
        let without_clients = table([("clients", Value::Array(Vec::new()))]);
        base.entry("workload").or_insert(without_clients.into());
        if scenario.steps.is_empty() {
            base.entry("duration").or_insert(DURATION.into());
        }
        // Steps can name only the programs that the drill lists.
        base.insert("program".into(), program_tables(scenario));
        Self { drill, base }
    }

    /// For the programs of `--client`.
    ///
    /// # Errors
    /// [`InvalidDrill`] if the drill cannot be read, or does not run on these servers.
    pub fn read(
        file: Option<&Path>,
        overrides: &[String],
        servers: RealServers,
    ) -> Result<Drill, InvalidDrill> {
        let file = match file {
            Some(path) => DrillFile::find(path)?,
            None => DrillFile::new("drill.toml", "hunt", WITHOUT_DRILL.to_owned()),
        };
        Drill::read_for(file, overrides, servers)
    }

    /// The names of the programs.
    fn programs(&self) -> Vec<String> {
        let clients = self.drill.scenario().workload.clients.iter();
        let programs = clients.filter(|it| it.is_program);
        programs.map(|it| it.name.clone()).collect()
    }

    /// A case as a drill with the programs of this hunt. Commands that repeat it name `file`.
    ///
    /// # Errors
    /// [`InvalidDrill`] if it is not valid for these programs and servers.
    pub fn drill_of(&self, case: &Case, file: &Path) -> Result<Drill, InvalidDrill> {
        let drill = self.drill.with_text(file, case.text())?;
        Ok(drill.seed(case.seed).jobs(1))
    }

    /// The error says why it could not run.
    fn run(&self, case: &Case) -> Result<RunSummary, String> {
        Ok(self.run_and_watch(case, |_| ())?.0)
    }

    fn run_and_watch<T: Default + Send + Sync>(
        &self,
        case: &Case,
        watch: impl Fn(&Trace) -> T + Sync,
    ) -> Result<(RunSummary, T), String> {
        let drill = self.drill_of(case, Path::new("drill.toml"));
        let mut drill = drill.map_err(|invalid| format!("the drill is invalid: {invalid}"))?;
        // Most drills of a hunt leave a problem. Only the page of a failure shows a repair.
        drill.add_repair = None;
        let seen = OnceLock::new();
        let runs = drill.run_again(&[case.seed], |run| {
            seen.get_or_init(|| run.trace.map(&watch).unwrap_or_default());
        });
        let run = runs.map_err(|error| error.to_string())?.pop();
        let run = run.ok_or("the run did not begin")?;
        match run.error {
            Some(why) => Err(why),
            None => Ok((run, seen.into_inner().unwrap_or_default())),
        }
    }

    /// Why a run in which no program has failed does not show that they survive its faults, and meet the limits.
    fn doubt_of(&self, run: &RunSummary) -> Option<String> {
        let has_none = programs_of(run).all(|program| program.repetition().is_none());
        let mut limits = self.drill.scenario().expectations.iter();
        let uncounted = match &run.measures {
            Some(measures)
                if has_none && limits.any(|limit| limit.measure == Measure::RepeatedWrites) =>
            {
                measures.why_incomplete(Measure::RepeatedWrites)
            }
            Some(_) | None => None,
        };
        doubt_of_survival(run).or(uncounted.map(|why| format!("repeated-writes is unknown: {why}")))
    }

    /// The drill with this number. `targets` are those of its seed.
    fn case(&self, number: u64, targets: &Targets<'_>) -> Aimed {
        let tactics::Faults {
            steps,
            duration_ms,
            tactics,
            kind,
            seed,
        } = tactics::steps(number, targets, self.drill.scenario());
        let mut drill = self.base.clone();
        let own = drill.get("step").and_then(Value::as_array).cloned();
        let steps = own
            .into_iter()
            .flatten()
            .chain(steps.into_iter().map(Value::from));
        drill.insert("step".into(), Value::Array(steps.collect()));
        drill.insert("duration".into(), tactics::time(duration_ms));
        Aimed {
            number,
            case: Case { drill, seed },
            tactics,
            kind,
        }
    }
}

fn table<const N: usize>(entries: [(&str, Value); N]) -> Table {
    Table::from_iter(entries.map(|(key, value)| (key.to_owned(), value)))
}

fn programs_of(run: &RunSummary) -> impl Iterator<Item = &ProgramResult> {
    run.measures.iter().flat_map(|measures| &measures.programs)
}

/// Why the first program has failed, or why one cannot be judged.
fn problem_of(run: &RunSummary) -> Option<&Problem> {
    worst(programs_of(run))?.problems.first()
}

fn doubt_of_survival(run: &RunSummary) -> Option<String> {
    let of_program = problem_of(run).map(Problem::sentence);
    run.issues().into_iter().find_map(|issue| match issue {
        Issue::Broken(rule) => Some(format!("an invariant broke: {}", rule.words)),
        Issue::NotRecovered => Some("the cluster did not recover".to_owned()),
        Issue::ProgramFailed(why) | Issue::NotJudged(why) => {
            of_program.clone().or_else(|| Some(why.to_string()))
        }
        // A hunt causes outages and losses on purpose, and expects nothing of them.
        Issue::RefusedReplica
        | Issue::UnexpectedLoss(_)
        | Issue::Caveat(_)
        | Issue::Untested(_)
        | Issue::UnexpectedOutage(_)
        | Issue::Step(..)
        | Issue::Limit(_)
        | Issue::Interrupted => None,
    })
}
