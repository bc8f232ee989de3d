//! A drill in which a program fails, and its smallest form.

use std::fmt::{self, Write as _};
use std::path::Path;

use redrill_reports::measures::programs::headline;
use redrill_reports::summary::RunSummary;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::{ProgramHunt, failure_of};
use crate::drill::describe::step_text;
use crate::hunt::alarm::{Alarm, AlarmKind, without_names};
use crate::hunt::case::Case;
use crate::hunt::shrink::{Shrunk, fewest_faults};

/// Most drills that are tried to make one smaller. Each takes a second or more.
const SHRINK_TRIES: usize = 30;

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProgramFailure {
    pub shrunk: Shrunk,
    /// The number of the drill that showed it first; `None` for a regression.
    pub number: Option<u64>,
    /// What the program has printed last.
    output: Vec<String>,
    /// A sentence for each step of the drill.
    steps: Vec<String>,
    /// What happened to its commands.
    notes: Vec<String>,
}

impl ProgramHunt {
    /// `None` if no program has failed in this run of the case.
    pub(super) fn failure(&self, case: &Case, run: &RunSummary) -> Option<ProgramFailure> {
        let (words, output) = headline(failure_of(run)?);
        let drill = self.drill_of(case, Path::new("drill.toml")).ok()?;
        let scenario = drill.scenario();
        let (nodes, clients) = (
            scenario.cluster.nodes.iter(),
            scenario.workload.clients.iter(),
        );
        let names = Vec::from_iter(nodes.map(|it| &*it.name).chain(clients.map(|it| &*it.name)));
        // Most programs exit with 1, whatever the reason. Their last line usually begins with the kind of error.
        let last = output.last().and_then(|it| it.split(':').next());
        let first = words.split(';').next().unwrap_or_default();
        let alarm = Alarm {
            kind: AlarmKind::Program,
            pattern: without_names(&format!("{first} {}", last.unwrap_or_default()), &names),
            words,
            at_us: 0,
            shown: None,
            is_defect: false,
        };
        let steps = scenario
            .steps
            .iter()
            .map(|it| step_text(it, &scenario.cluster.zones));
        let weather = (!scenario.weather.is_calm()).then(|| "The weather of the drill.".to_owned());
        let programs = run.measures.iter().flat_map(|it| &it.programs);
        Some(ProgramFailure {
            shrunk: Shrunk {
                case: case.clone(),
                alarm,
                tried: 0,
            },
            number: None,
            output: output.into_iter().map(str::to_owned).collect(),
            steps: steps.chain(weather).collect(),
            notes: programs.flat_map(|it| it.notes.clone()).collect(),
        })
    }

    /// The cluster and its settings stay: they are those of the user.
    pub(super) fn shrink(
        &self,
        mut best: ProgramFailure,
        is_stopped: &dyn Fn() -> bool,
    ) -> ProgramFailure {
        let (number, case) = (best.number, best.shrunk.case.clone());
        let tried = fewest_faults(case, SHRINK_TRIES, |smaller| {
            let run = (!is_stopped()).then(|| self.run(smaller).ok()).flatten();
            let again = run.and_then(|run| self.failure(smaller, &run));
            let again = again.filter(|it| it.shrunk.alarm.is_same(&best.shrunk.alarm));
            again.map(|again| best = again).is_some()
        });
        (best.number, best.shrunk.tried) = (number, tried);
        best
    }
}

impl ProgramFailure {
    #[must_use]
    pub const fn needs_fault(&self) -> bool {
        !self.steps.is_empty()
    }
}

impl fmt::Display for ProgramFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |text: &str| wrapped(text, TERMINAL_WIDTH) + "\n";
        let mut text = line(&self.shrunk.alarm.words);
        for printed in &self.output {
            writeln!(text, "  | {printed}")?;
        }
        text.extend(self.notes.iter().map(|it| line(it)));
        let steps = counted(self.steps.len() as u64, "step");
        text += &match self.number {
            _ if !self.needs_fault() => {
                "\nIt fails without any fault. Correct that first.\n".to_owned()
            }
            None => format!("\nA regression still fails. Its drill has {steps}:\n"),
            Some(_) => format!("\nThe smallest drill has {steps}:\n"),
        };
        text.extend(self.steps.iter().map(|it| line(&format!("  {it}"))));
        formatter.write_str(&text)
    }
}
