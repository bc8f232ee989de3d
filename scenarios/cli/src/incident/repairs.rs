//! Tries the repairs of a cluster that is down. That can take minutes, so the diagnosis is printed before.
//!
//! A cluster that is up gets its remedies before anything is printed, because each stands below its diagnostic.

use redrill_operate::import::RealCluster;
use redrill_operate::{Diagnosed, Scripts};
use redrill_reports::diagnostics::Diagnostic;
use redrill_reports::document::{Block, Section};

use super::result::Found;
use super::{IncidentArguments, hidden, page};
use crate::import::progress;
use crate::{Format, files, scripts};

const WITHOUT_SCRIPTS: &str = "For the scripts of the repairs, leave out --hide-addresses.";

/// If the cluster is down, its outage is the first diagnostic of [`Found`].
pub(super) struct Untried<'a> {
    pub(super) cluster: &'a RealCluster,
    pub(super) diagnosed: Diagnosed<'a>,
    /// So many steps of the outage come before the repairs. Those from the logs come after them.
    pub(super) earlier_steps: usize,
}

impl Untried<'_> {
    pub(super) const fn is_down(&self) -> bool {
        self.diagnosed.diagnosis.outage.is_some()
    }

    /// For a cluster that is not down. It also removes the scripts of an earlier outage.
    pub(super) fn add_remedies(self, found: &mut Found, arguments: &IncidentArguments) {
        let examined = progress::try_repairs(self.diagnosed.for_incident(), "incident", None);
        let has_scripts =
            !examined.remedy_scripts().is_empty() || examined.inquiry.script().is_some();
        let mut scripts = Scripts::default();
        if arguments.hide_addresses {
            (found.basis).extend(has_scripts.then(|| WITHOUT_SCRIPTS.to_owned()));
        } else {
            let folder = page::folder(arguments, found.incident.as_ref());
            let _lock = has_scripts.then(|| files::lock_folder(&folder));
            scripts = scripts::write_repairs(&examined, &folder);
        }
        let mut remedies = examined.remedies(&scripts);
        let mut of_copies = Vec::from_iter(examined.way(&scripts));
        if arguments.hide_addresses {
            hidden::hide(self.cluster, &mut remedies);
            hidden::hide(self.cluster, &mut of_copies);
        }
        for all in [&mut found.diagnostics, &mut found.for_json] {
            add_steps(&remedies, all);
            for way in &of_copies {
                if let Some(own) = find(way, all) {
                    own.next_steps.clone_from(&way.next_steps);
                }
            }
        }
    }

    /// Gives the outage its repairs, and returns all its steps for the terminal.
    pub(super) fn add_to(
        self,
        found: &mut Found,
        arguments: &IncidentArguments,
    ) -> Option<Section> {
        let is_unprinted = arguments.format != Format::Human;
        let headline = is_unprinted.then(|| found.diagnostics[0].title.shown(&found.names));
        let examined = progress::try_repairs(self.diagnosed.for_incident(), "incident", headline);
        let has_scripts = !examined.repairs.is_empty() || examined.inquiry.script().is_some();
        let mut outage;
        if arguments.hide_addresses {
            outage = [examined.outage(&Scripts::default())?];
            hidden::hide(self.cluster, &mut outage);
        } else {
            let folder = page::folder(arguments, found.incident.as_ref());
            let _lock = has_scripts.then(|| files::lock_folder(&folder));
            outage = [examined.outage(&scripts::write_repairs(&examined, &folder))?];
        }
        let place = self.earlier_steps..self.earlier_steps;
        let shown = &mut found.diagnostics[0].next_steps;
        shown.splice(place.clone(), outage[0].next_steps.clone());
        found.for_json[0]
            .next_steps
            .splice(place, outage[0].next_steps.clone());
        let mut section = Section::to_end_outage(shown, arguments.view.details);
        if arguments.hide_addresses && has_scripts {
            section.blocks.push(Block::sentences(WITHOUT_SCRIPTS));
        }
        Some(section)
    }
}

/// The diagnostic to which these steps belong.
fn find<'a>(steps: &Diagnostic, all: &'a mut [Diagnostic]) -> Option<&'a mut Diagnostic> {
    all.iter_mut().find(|found| {
        found.code == steps.code && steps.nodes.iter().all(|node| found.nodes.contains(node))
    })
}

/// A remedy without a condition replaces the general advice, which has no commands.
fn add_steps(remedies: &[Diagnostic], all: &mut [Diagnostic]) {
    for remedy in remedies {
        let Some(own) = find(remedy, all) else {
            continue;
        };
        if remedy.next_steps.iter().all(|step| step.when.is_none()) {
            own.next_steps.retain(|step| !step.changes.is_empty());
        }
        own.next_steps.extend(remedy.next_steps.iter().cloned());
    }
}
