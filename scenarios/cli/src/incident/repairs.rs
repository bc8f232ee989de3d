//! Tries the repairs of a cluster that is down. That can take minutes, so the diagnosis is printed before.

use redrill::import::RealCluster;
use redrill::internal::{Diagnosed, Scripts};
use redrill::reports::diagnostics::{Block, RealNames, Section};

use super::result::Found;
use super::{IncidentArguments, hidden, page};
use crate::import::progress;
use crate::{Format, files, scripts};

const WITHOUT_SCRIPTS: &str = "For the scripts of the repairs, leave out --hide-addresses.";

/// If the cluster is down, its outage is the first diagnostic of [`Found`].
pub(super) struct Untried<'a> {
    pub(super) cluster: &'a RealCluster,
    pub(super) diagnosed: Diagnosed<'a>,
    pub(super) names: RealNames,
    /// So many steps of the outage come before the repairs. Those from the logs come after them.
    pub(super) earlier_steps: usize,
}

impl Untried<'_> {
    pub(super) const fn is_down(&self) -> bool {
        self.diagnosed.diagnosis.outage.is_some()
    }

    /// Gives the outage its repairs, and returns all its steps for the terminal. Without an outage, it only removes the
    /// scripts of an earlier one.
    pub(super) fn add_to(
        self,
        found: &mut Found,
        arguments: &IncidentArguments,
    ) -> Option<Section> {
        let is_unprinted = self.is_down() && arguments.format != Format::Human;
        let headline = is_unprinted.then(|| found.diagnostics[0].title.clone());
        let examined = progress::try_repairs(self.diagnosed, "incident", headline);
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
        shown.splice(
            place.clone(),
            self.names.diagnostics(&outage).pop()?.next_steps,
        );
        found.for_json[0]
            .next_steps
            .splice(place, outage[0].next_steps.clone());
        let mut section =
            Section::new("To end the outage:", shown.iter().cloned().map(Block::Next));
        if arguments.hide_addresses && has_scripts {
            section
                .blocks
                .push(Block::Sentences(WITHOUT_SCRIPTS.to_owned()));
        }
        Some(section)
    }
}
