//! The work of a person, with its commands: in a script, and in a result.

use redrill_reports::diagnostics::NextStep;

use super::{Shell, UnknownNode};
use crate::advice::script::kubectl;
use redrill::advice::change::act::NO_FAILOVER;
use redrill::advice::change::chore::COPY;
use redrill::advice::change::chore::{Chore, Kind, Role};

impl Shell<'_> {
    pub(crate) fn step_of(&self, chore: &Chore) -> Result<NextStep, UnknownNode> {
        let role = |name: &str| {
            let spec = &self.scenario.cluster.nodes[self.index(name).ok()?];
            Role::of(!spec.slots.is_empty(), spec.replica_of.is_some())
        };
        Ok(NextStep {
            commands: self.commands_of(chore)?,
            ..NextStep::new(chore.sentence(&role))
        })
    }

    fn commands_of(&self, chore: &Chore) -> Result<Vec<String>, UnknownNode> {
        let nodes = chore.nodes.iter().map(|name| self.index(name));
        let nodes: Vec<usize> = nodes.collect::<Result<_, _>>()?;
        let send = |command: &str| {
            nodes
                .iter()
                .map(|node| self.typed(*node, command))
                .collect()
        };
        let set = |line: &str| send(&format!("{} SET {line}", self.config()));
        Ok(match &chore.kind {
            Kind::SaveMemory => {
                let mut copies: Vec<String> = nodes.iter().map(|node| self.copy(*node)).collect();
                copies.dedup();
                nodes
                    .iter()
                    .flat_map(|node| self.save(*node))
                    .chain(copies)
                    .collect()
            }
            Kind::SaveFiles => vec![COPY.to_owned()],
            Kind::SetBack { setting, .. } => set(&setting.line()),
            Kind::LiftBar => set(&format!("{NO_FAILOVER} no")),
            Kind::MatchAppendonly if self.operations.has_config() => set("appendonly yes"),
            Kind::Hold
            | Kind::Kill
            | Kind::StopStranger
            | Kind::StopMaster { .. }
            | Kind::Start(_)
            | Kind::KeepMaxmemory(_)
            | Kind::ConfirmAppendonly
            | Kind::Release
            | Kind::EnableRestarts
            | Kind::NeverStart
            | Kind::MatchAppendonly => Vec::new(),
        })
    }

    /// A replica that serves no stale data refuses `SAVE` too, while its master is down.
    fn save(&self, node: usize) -> Vec<String> {
        let save = self.typed(node, "SAVE");
        if self.scenario.config_of(node).replica_serve_stale_data || !self.operations.has_config() {
            return vec![save];
        }
        let set = |value| {
            self.typed(
                node,
                &format!("{} SET replica-serve-stale-data {value}", self.config()),
            )
        };
        vec![set("yes"), save, set("no")]
    }

    /// A command for a terminal that lacks the functions of our scripts.
    fn typed(&self, node: usize, command: &str) -> String {
        match self.pod(node) {
            Some((set, pod)) => format!("{} {command}", kubectl::cli(set, &pod)),
            None => format!("{} {command}", self.cli(node)),
        }
    }

    fn copy(&self, running: usize) -> String {
        let pod = self.pod(running);
        pod.map_or_else(
            || COPY.to_owned(),
            |(set, pod)| kubectl::copy_data(set, &pod),
        )
    }
}
