//! Fills the [`State`] from a drill with its damage. A value that runs only assume is unknown there.

use redrill_sim::judge::cluster_state::{
    Files, Link, Member, Missing, Process, Settings, State, Storage,
};
use redrill_sim::scenario::deployment::Volume;

use super::Layout;
use crate::drill::Condition;

impl Layout {
    pub fn state(&self) -> &State {
        self.state.get_or_init(|| {
            let mut state = State::at_start(&self.scenario);
            for (node, member) in state.members.iter_mut().enumerate() {
                self.remove_assumptions(node, member);
                self.add_trouble(node, member);
            }
            state
        })
    }

    fn remove_assumptions(&self, node: usize, member: &mut Member) {
        let config = self.scenario.config_of(node);
        let running = |name| config.get(name).filter(|_| self.is_certain(node, name));
        let mut differences = self.next_start.differences.iter();
        let changed = differences
            .find(|change| change.directive == "appendonly" && change.nodes.contains(&node));
        let next = changed
            .map(|change| change.next.clone())
            .or_else(|| running("appendonly"));
        let next = next.filter(|_| !self.has_unknown("next-start.appendonly"));
        let files = match member.storage.files {
            Ok(Files::Last) if self.may_lose_files() => Err(Missing::Files),
            files => files,
        };
        member.settings = Settings::read(running);
        member.storage = Storage::read(files, running, next);
        if self.has_unknown("cluster.replicas-have-data") {
            member.link = Err(Missing::Link);
        }
    }

    fn may_lose_files(&self) -> bool {
        let volumes = self
            .unknowns
            .iter()
            .filter(|unknown| unknown.fact.key == "supervisor.volume");
        let values = volumes.flat_map(|unknown| &unknown.values);
        let mut possible =
            values.filter_map(|word| Volume::ALL.into_iter().find(|volume| volume.word() == word));
        self.has_unknown("next-start.files")
            || possible.any(|volume| Files::on(volume) != Files::Last)
    }

    fn add_trouble(&self, node: usize, member: &mut Member) {
        let trouble = &self.troubles[node];
        member.seen.is_replaceable = trouble.lacks_votes.then_some(false);
        if trouble.is_cut_off {
            member.seen.stands = Some(false);
        }
        match trouble.condition {
            None => {}
            Some(Condition::Stuck) => member.seen.stands = Some(false),
            Some(Condition::OutOfSync | Condition::Empty | Condition::NoMasterauth) => {
                member.link = Ok(Link::Never)
            }
            Some(Condition::Down | Condition::Gone | Condition::Replaced) => {
                member.process = Ok(Process::Down)
            }
        }
    }

    /// With the settings that its runs assume.
    pub fn needed_replicas(&self, master: usize) -> usize {
        let settings = Settings::read(|name| self.scenario.config_of(master).get(name));
        // A drill has each setting.
        settings.needed_replicas().unwrap_or_default()
    }
}
