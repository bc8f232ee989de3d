//! All that an import concludes. The released [`ImportedDrill`] is filled from it.

use std::path::PathBuf;

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};
use redrill_reports::rehearsal::PlacedNode;
use redrill_reports::summary::command_line;
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};

use super::of_real_cluster::{self, Repair, Tried};
use crate::diagnosis::conflicts::conflicts;
use crate::diagnosis::damage::warning;
use crate::diagnosis::problems::Cause;
use crate::diagnosis::signs::{suspected_login, unanswered, without_replica};
use crate::diagnosis::{health, outage, troubles};
use crate::drill::node_patterns::ZoneRule;
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::error::ImportError;
use crate::import::read::{list_doubts, node_line};
use crate::import::{ImportedDrill, write};

#[derive(Clone, Debug)]
pub struct Examined {
    pub drill: ImportedDrill,
    /// What only the input shows, and the drill does not have.
    pub warnings: Vec<Diagnostic>,
    /// What is wrong with the nodes of the drill. A check or a rehearsal of the drill finds that too.
    pub troubles: Vec<Diagnostic>,
    /// The masters that have no replica, although others do.
    pub unprotected: Option<Diagnostic>,
    /// Why the cluster is down, without the repairs.
    outage: Option<Diagnostic>,
    pub repairs: Vec<Repair>,
    /// Whether it is down for a reason that its drill cannot have, so that results of the drill would mislead.
    pub is_unlike_its_drill: bool,
    /// Whether the list may be that of a part of the cluster.
    pub is_partial: bool,
    /// Empty if the drill is invalid.
    pub nodes: Vec<PlacedNode>,
}

impl Examined {
    /// For the commands that find out whether an unknown password matters: by a run, or by a replica without data.
    pub fn warnings_without_login(&self) -> impl Iterator<Item = Diagnostic> {
        self.warnings.iter().cloned().map(|mut warning| {
            if warning.code == codes::UNKNOWN_LOGIN {
                warning.severity = Severity::Note;
            }
            warning
        })
    }

    /// Why the cluster is down. `scripts` has the file of each repair.
    #[must_use]
    pub fn outage(&self, scripts: &[PathBuf]) -> Option<Diagnostic> {
        let mut outage = self.outage.clone()?;
        let steps = self
            .repairs
            .iter()
            .enumerate()
            .map(|(index, repair)| NextStep {
                when: repair.when.clone(),
                ..repair
                    .advice
                    .next_step(scripts.get(index).map(PathBuf::as_path))
            });
        outage.next_steps.splice(..0, steps);
        Some(outage)
    }
}

impl RealCluster {
    /// As [`Self::drill`].
    #[doc(hidden)]
    pub fn examine(&self, name: &str, zones: &[ZoneRule]) -> Result<Examined, ImportError> {
        let imported = Imported::new(self, zones)?;
        let (mut text, mut warnings) = write::drill(&imported, name);
        let layout = of_real_cluster::layout(&imported, &text);
        let tried = of_real_cluster::tried(&imported, layout.as_ref());
        text.extend(tried.steps.as_deref());
        let drill = ImportedDrill {
            text,
            problems: problem_text(&imported, &tried).into_iter().collect(),
            warnings: warnings.iter().map(Diagnostic::paragraph).collect(),
        };
        warnings.extend(crate::diagnosis::missing_keys::find(&imported));
        warnings.extend(crate::diagnosis::signs::hanging(&imported));
        warnings.extend(health::of_cluster(&imported));
        warnings.extend(unanswered(&imported));
        warnings.extend(suspected_login(&imported));
        let notes = self.in_pods.iter().flat_map(|pods| &pods.deployed.notes);
        warnings.extend(
            notes.map(|note| {
                warning(codes::POD_SETUP, "Check this about the pods").consequence(note)
            }),
        );
        let whole = layout.iter().filter(|_| !self.is_partial());
        let troubles = whole
            .flat_map(|layout| [troubles::without_plan(layout), conflicts(layout)].concat())
            .collect();
        Ok(Examined {
            drill,
            warnings,
            troubles,
            unprotected: without_replica(&imported),
            outage: outage::diagnostic(&imported).map(|outage| Diagnostic {
                next_steps: tried.further,
                ..outage
            }),
            repairs: tried.repairs,
            is_unlike_its_drill: imported
                .problems
                .iter()
                .any(|problem| problem.cause != Cause::NodesAreDown),
            is_partial: self.is_partial(),
            nodes: layout.map(|layout| layout.placed()).unwrap_or_default(),
        })
    }

    /// A step whose command lets redrill ask the running cluster.
    #[doc(hidden)]
    #[must_use]
    pub fn ask_all(&self, action: &str) -> NextStep {
        let flags = node_line::SILENT.union(NodeFlags::HANDSHAKE);
        let mut running: Vec<_> = self
            .nodes
            .iter()
            .filter(|node| !node.flags.intersects(flags))
            .collect();
        running.sort_by_key(|node| !node.flags.contains(NodeFlags::MYSELF));
        let listed = || running.into_iter().find_map(node_line::reachable);
        let address = self
            .asked
            .clone()
            .or_else(listed)
            .unwrap_or_else(|| "HOST:PORT".to_owned());
        NextStep::new(action).command(format!("redrill incident {}", command_line(&[address])))
    }
}

/// A program that calls the library has no files of ours, so this text has the commands.
fn problem_text(imported: &Imported<'_>, tried: &Tried) -> Option<String> {
    if imported.known.is_partial() {
        return Some(wrapped(list_doubts::PARTIAL, TERMINAL_WIDTH));
    }
    imported.problems.first()?;
    let line = |text: &str| wrapped(text, TERMINAL_WIDTH) + "\n";
    let mut text = line(&outage::paragraph(&imported.problems));
    for Repair { when, advice } in &tried.repairs {
        let label = when.as_ref().map(|when| format!("If {when}: "));
        text += &advice.text(&label.unwrap_or_default());
    }
    text.extend(tried.further.iter().map(|step| line(&step.sentence())));
    Some(text)
}
