//! A drill in which a program fails, and its smallest form.

use std::cell::LazyCell;
use std::path::Path;

use redrill_reports::measures::programs::{ProblemKind, ProgramResult};
use redrill_reports::summary::RunSummary;
use redrill_reports::text::counted;
use redrill_sim::scenario::Scenario;

use super::found::{line, quoted};
use super::{ProgramHunt, Tactic, limits, open_slot, programs_of};
use crate::drill::describe::step_text;
use crate::hunt::alarm::{Alarm, AlarmKind};
use crate::hunt::case::Case;
use crate::hunt::identity::{Identity, name_of};
use crate::hunt::shrink::{Shrunk, fewest_faults};

/// Most drills that are tried to make one smaller. Each takes a second or more.
const SHRINK_TRIES: usize = 30;

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProgramFailure {
    pub shrunk: Shrunk,
    /// The number of the drill that showed it first; `None` for a regression.
    pub number: Option<u64>,
    /// Whether a regression has shown it, and the file has an entry for its alarm and fault.
    pub(super) is_kept: bool,
    /// The kind of fault that the hunt has added.
    pub(super) fault: Option<Tactic>,
    /// What the program has printed last.
    output: Vec<String>,
    /// A sentence for each step of the drill.
    steps: Vec<String>,
    /// What happened to its commands.
    notes: Vec<String>,
    kind: ProblemKind,
    /// Such as `r1 replaced m1`.
    failovers: Vec<String>,
}

impl ProgramHunt {
    /// One for each program that has failed in this run of the case, in the order in which they failed.
    #[must_use]
    pub fn failures(&self, case: &Case, run: &RunSummary) -> Vec<ProgramFailure> {
        let mut programs: Vec<&ProgramResult> = programs_of(run).collect();
        programs.sort_by_key(|program| program.rank());
        let drill = LazyCell::new(|| self.drill_of(case, Path::new("drill.toml")).ok());
        let has_limits = case.drill.contains_key("expect");
        let failed = programs
            .into_iter()
            .filter(|program| !program.failures.is_empty() || has_limits);
        let failure = |program| Self::failure(case, drill.as_ref()?.scenario(), run, program);
        failed.filter_map(failure).collect()
    }

    fn failure(
        case: &Case,
        scenario: &Scenario,
        run: &RunSummary,
        program: &ProgramResult,
    ) -> Option<ProgramFailure> {
        let own = program
            .problems
            .first()
            .filter(|problem| problem.kind.is_failure());
        let missed = limits::missed(scenario, run, program);
        let problem = own.or(missed.as_ref())?;
        let (nodes, clients) = (
            scenario.cluster.nodes.iter(),
            scenario.workload.clients.iter(),
        );
        let names = Vec::from_iter(nodes.map(|it| &*it.name).chain(clients.map(|it| &*it.name)));
        let identity = Identity::of_program(&program.name, problem, &names);
        let alarm = Alarm::new(AlarmKind::Program, identity, problem.sentence(), &names);
        let steps = scenario
            .steps
            .iter()
            .map(|it| step_text(it, &scenario.cluster.zones));
        let weather = (!scenario.weather.is_calm()).then(|| "The weather of the drill.".to_owned());
        let programs = run.measures.iter().flat_map(|it| &it.programs);
        let failovers = run.measures.iter().flat_map(|measures| &measures.failovers);
        Some(ProgramFailure {
            shrunk: Shrunk {
                case: case.clone(),
                alarm,
                tried: 0,
            },
            number: None,
            is_kept: false,
            fault: None,
            output: problem.output.clone(),
            steps: steps.chain(weather).collect(),
            notes: programs
                .flat_map(|program| program.repetition().into_iter().chain(&program.notes))
                .cloned()
                .collect(),
            kind: problem.kind,
            failovers: failovers
                .map(|failover| format!("{} replaced {}", failover.promoted, failover.node))
                .collect(),
        })
    }

    /// The cluster and its settings stay: they are those of the user.
    pub fn shrink(&self, best: &mut ProgramFailure, is_stopped: &dyn Fn() -> bool) {
        let ProgramFailure { number, fault, .. } = *best;
        // The drill of a regression is small already.
        if number.is_none() {
            return;
        }
        let case = best.shrunk.case.clone();
        let tried = fewest_faults(case, SHRINK_TRIES, |smaller| {
            if fault == Some(Tactic::MovedSlot) && open_slot::is_torn(&smaller.drill) {
                return false;
            }
            let run = (!is_stopped()).then(|| self.run(smaller).ok()).flatten();
            let failures = run.map_or_else(Vec::new, |run| self.failures(smaller, &run));
            // A program that never worked has the same alarm as one that stopped, but seems broken from the start.
            let again = failures.into_iter().find(|again| {
                again.shrunk.alarm.is_same(&best.shrunk.alarm) && again.kind == best.kind
            });
            again
                .map(|again| {
                    *best = ProgramFailure {
                        number,
                        fault,
                        ..again
                    }
                })
                .is_some()
        });
        best.shrunk.tried = tried;
    }
}

impl ProgramFailure {
    #[must_use]
    pub const fn needs_fault(&self) -> bool {
        !self.steps.is_empty()
    }

    /// What the program has done.
    pub(super) fn symptoms(&self) -> String {
        let mut text = line(&self.shrunk.alarm.words) + &quoted(&self.output);
        text.extend(self.notes.iter().map(|note| line(note)));
        text
    }

    /// Its drill. `is_first` is false if it follows another one with the same symptoms.
    pub(super) fn cause(&self, is_first: bool) -> String {
        let steps = counted(self.steps.len() as u64, "step");
        let title = match (self.number, self.fault) {
            _ if !self.needs_fault() => {
                "It fails without any fault. Correct that first.".to_owned()
            }
            (None, _) if !self.is_kept => {
                format!("This failure is new. The drill of a regression shows it, with {steps}:")
            }
            (None, _) => format!(
                "A regression still fails, with alarm = {:?}. Its drill has {steps}:",
                self.shrunk.alarm.id
            ),
            (Some(_), Some(fault)) if !is_first => {
                format!("It also fails with {}:", name_of(&fault))
            }
            (Some(_), _) => format!("The smallest drill has {steps}:"),
        };
        let mut text = format!("\n{}", line(&title));
        text.extend(self.steps.iter().map(|step| line(&format!("  {step}"))));
        if !self.failovers.is_empty() {
            text += &line(&format!(
                "  In this run, {} as master.",
                self.failovers.join(", ")
            ));
        }
        text
    }
}
