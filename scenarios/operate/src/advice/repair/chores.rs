//! The work that only a person can do, as steps of an answer.

use redrill_reports::diagnostics::NextStep;

use crate::import::facts::imported::Imported;
use redrill::advice::change::chore::{Chore, Kind, Role};

impl Imported<'_> {
    pub(super) fn chore_step(&self, chore: &Chore) -> NextStep {
        chore.step(&|name| {
            let named = self.nodes.iter().find(|named| named.name == name)?;
            Role::of(named.owns_slots(), named.master.is_some())
        })
    }

    /// One step for each kind, in this order. There is none without nodes.
    pub(super) fn chore_steps(&self, kinds: &[Kind], nodes: &[&str]) -> Vec<NextStep> {
        let chores = kinds
            .iter()
            .filter_map(|kind| Chore::of(kind.clone(), nodes.iter().copied()));
        chores.map(|chore| self.chore_step(&chore)).collect()
    }
}
