//! An import in two stages: its diagnosis takes milliseconds, and the runs of its repairs can take minutes.

use std::path::PathBuf;

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_reports::document::{Block, Document, Section};
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};

use super::inquiry::Inquiry;
use super::of_real_cluster::{self, Tried};
use super::remedies::{self, AttachedRepair};
use super::script_steps::Repair;
use super::while_up;
use crate::advice::repair::imported_drill::ImportedDrill;
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::rules::incomplete_list::PARTIAL;
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::error::ImportError;
use crate::import::write;
use redrill::drill::node_patterns::ZoneRule;

/// A real cluster before any simulation.
pub struct Diagnosed<'a> {
    imported: Imported<'a>,
    pub diagnosis: Diagnosis,
    is_for_incident: bool,
}

#[derive(Clone, Debug)]
pub struct Examined {
    pub diagnosis: Diagnosis,
    pub drill: ImportedDrill,
    pub inquiry: Inquiry,
    pub repairs: Vec<Repair>,
    /// What to do if there are no repairs, or if they are not enough.
    further: Vec<NextStep>,
    /// For the troubles of a cluster that is not down.
    remedies: Vec<AttachedRepair>,
    /// For the diagnostic about its copies.
    while_up: Option<Diagnostic>,
}

/// Where the scripts of an [`Examined`] cluster are, as far as they were written.
#[derive(Default)]
pub struct Scripts {
    pub look: Option<PathBuf>,
    pub repairs: Vec<PathBuf>,
    pub remedies: Vec<PathBuf>,
}

impl RealCluster {
    pub fn diagnose(&self, zones: &[ZoneRule]) -> Result<Diagnosed<'_>, ImportError> {
        let imported = Imported::new(self, zones)?;
        let diagnosis = Diagnosis::of(&imported);
        Ok(Diagnosed {
            imported,
            diagnosis,
            is_for_incident: false,
        })
    }

    /// Both stages at once.
    pub fn examine(&self, name: &str, zones: &[ZoneRule]) -> Result<Examined, ImportError> {
        Ok(self.diagnose(zones)?.try_repairs(name, &|_| ()))
    }
}

impl Diagnosed<'_> {
    /// [`Self::try_repairs`] then also tries the remedies of a cluster that is not down. It adds no steps to the drill.
    #[must_use]
    pub const fn for_incident(mut self) -> Self {
        self.is_for_incident = true;
        self
    }

    /// `name` is that of the drill. `progress` gets what is tried next.
    pub fn try_repairs(self, name: &str, progress: &dyn Fn(&str)) -> Examined {
        let Self {
            imported,
            diagnosis,
            is_for_incident,
        } = self;
        // The drill has the notes about pods without a title.
        let warnings = diagnosis
            .warnings
            .iter()
            .filter(|warning| warning.code != codes::POD_SETUP);
        let warnings: Vec<String> = warnings
            .map(|warning| warning.paragraph().in_drill())
            .collect();
        let notes = warnings.iter().chain(&diagnosis.summary).cloned().collect();
        let mut text = write::drill(
            &ChosenSettings::new(&imported),
            name,
            notes,
            diagnosis.is_unlike_its_drill,
        );
        let (while_up, tried) = match while_up::find(&imported, &diagnosis) {
            Some((found, tried)) => (Some(found), tried),
            None => (
                None,
                of_real_cluster::tried(&imported, &diagnosis, &text, progress),
            ),
        };
        let mut remedies = Vec::new();
        if is_for_incident {
            remedies = remedies::find(&imported, &diagnosis, &text, progress);
        } else {
            text.extend(tried.drill_steps(&imported));
        }
        let problems = problem_text(&diagnosis, &tried).into_iter().collect();
        Examined {
            diagnosis,
            drill: ImportedDrill {
                text,
                problems,
                warnings,
            },
            inquiry: tried.inquiry,
            repairs: tried.repairs,
            further: tried.further,
            remedies,
            while_up,
        }
    }
}

impl Examined {
    #[must_use]
    pub fn repair_scripts(&self) -> Vec<String> {
        self.repairs
            .iter()
            .map_while(|repair| repair.advice.script.clone())
            .collect()
    }

    #[must_use]
    pub fn remedy_scripts(&self) -> Vec<&str> {
        self.remedies
            .iter()
            .map_while(|remedy| remedy.repair.advice.script.as_deref())
            .collect()
    }

    /// Each remedy as the only step of a diagnostic without words. That has the code and a node of the diagnostic to which
    /// the step belongs.
    #[must_use]
    pub fn remedies(&self, scripts: &Scripts) -> Vec<Diagnostic> {
        let numbered = self.remedies.iter().enumerate();
        let each = numbered.map(|(index, AttachedRepair { code, node, repair })| {
            Diagnostic::new(Severity::Note, code.clone(), "")
                .nodes(node)
                .next(repair.step(scripts.remedies.get(index).map(PathBuf::as_path)))
        });
        each.collect()
    }

    fn next_steps(&self, scripts: &Scripts) -> Vec<NextStep> {
        let files = scripts.repairs.iter().map(|file| Some(file.as_path()));
        let each = self
            .repairs
            .iter()
            .zip(files.chain(std::iter::repeat(None)));
        let of_repairs = each.flat_map(|(repair, file)| repair.steps(file));
        let urgent = self.repairs.iter().flat_map(|repair| repair.urgent.clone());
        let first = urgent.chain(self.inquiry.steps(scripts.look.as_deref()));
        first
            .chain(of_repairs)
            .chain(self.further.clone())
            .collect()
    }

    /// Why the cluster is down, with the way out.
    #[must_use]
    pub fn outage(&self, scripts: &Scripts) -> Option<Diagnostic> {
        Some(self.with_steps(self.diagnosis.outage.as_ref()?, scripts))
    }

    /// The outage, or else the copies that a start could overwrite, with what to do.
    #[must_use]
    pub fn way(&self, scripts: &Scripts) -> Option<Diagnostic> {
        let found = self.diagnosis.outage.as_ref().or(self.while_up.as_ref())?;
        Some(self.with_steps(found, scripts))
    }

    fn with_steps(&self, found: &Diagnostic, scripts: &Scripts) -> Diagnostic {
        Diagnostic {
            next_steps: self.next_steps(scripts),
            ..found.clone()
        }
    }
}

/// A program that calls the library has no files of ours, so this text has the commands.
fn problem_text(diagnosis: &Diagnosis, tried: &Tried) -> Option<String> {
    if diagnosis.is_partial {
        return Some(wrapped(PARTIAL, TERMINAL_WIDTH));
    }

    let line = |text: &str| wrapped(text, TERMINAL_WIDTH) + "\n";
    let mut text = line(diagnosis.summary.as_ref()?);
    for step in tried.inquiry.steps(None) {
        text +=
            &line(&Sentence::join([vec![step.sentence()], step.cautions].concat(), " ").in_drill());
    }
    for Repair { when, advice, .. } in &tried.repairs {
        let label = when
            .as_ref()
            .map(|when| format!("If {}: ", when.in_drill()));
        let blocks = [
            Block::paragraph(sentence!("{}{}.", label.unwrap_or_default(), advice.title)),
            Block::paragraph(Sentence::join(&advice.notes, " ")),
            Block::indented([Block::Code(advice.commands.join("\n"))]),
        ];
        text += &Document::new([Section::indented("", blocks)]).text(false);
    }
    text.extend(
        tried
            .further
            .iter()
            .map(|step| line(&step.sentence().in_drill())),
    );
    Some(text)
}
