//! `restart`: starts crashed processes. Running ones are shut down first.

use std::collections::BTreeSet;

use super::prelude::*;
use super::{CrashKind, NodeChange, RESTART_TAKES_US};

pub(super) const ADDRESS: Key = Key::optional("address", Type::Address);
pub(super) const ENGINE: Key = Key::optional("engine", Type::Engine);

impl NodeChange {
    pub(super) fn read(values: &Values) -> Self {
        Self {
            engine: values.engine("engine"),
            new_address: values.has("address"),
            address_of: values.node("address"),
            empty_disk: values.text("disk").is_some_and(|disk| disk == "empty"),
            is_gone: values.has("returns"),
        }
    }

    /// The changes in words, such as ` with a new address`; empty if nothing changes.
    #[must_use]
    pub fn in_words(self) -> String {
        let changes = [
            self.engine.map(|engine| engine.name().to_owned()),
            self.new_address.then(|| match self.address_of {
                Some(_) => "the old address of another node".to_owned(),
                None => "a new address".to_owned(),
            }),
            self.empty_disk.then(|| "an empty disk".to_owned()),
        ];
        let changes: Vec<String> = changes.into_iter().flatten().collect();
        match changes.is_empty() {
            true => String::new(),
            false => format!(" with {}", changes.join(" and ")),
        }
    }
}

pub(super) struct Restart {
    pub(super) target: Selector,
    pub(super) change: NodeChange,
}

impl Declared for Restart {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("restart", Type::Processes),
            Key::optional("disk", Type::Word(&["empty"])),
            ADDRESS,
            ENGINE,
        ],
        example: r#"restart = "m1""#,
        lasts: Lasts::Never,
        random: &[Random::survivable("restart", &[("restart", Draw::Node)])],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            target: values.selector("restart")?,
            change: NodeChange::read(values),
        })
    }
}

impl Fault for Restart {
    fn kind(&self) -> FaultKind {
        FaultKind::Restart
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let targets = stage.select_processes(&self.target)?;
        let hosts = targets.hosts(stage.node_count().into());
        let mut running = BTreeSet::from_iter(hosts.clone());
        running.retain(|&node| stage.runs(node));
        let kind = match running.is_empty() {
            true => self.kind(),
            false => FaultKind::Crash(CrashKind::Shutdown),
        };
        stage.record_as(kind, self, &targets, Vec::new())?;
        for node in hosts {
            stage.change_at_start(node, self.change);
            match running.contains(&node) {
                true => stage.stop(node, CrashKind::Shutdown),
                false => stage.start(node),
            }
        }
        if running.is_empty() {
            return Ending::replies(|_, _| ());
        }
        stage.lasts_us = Some(RESTART_TAKES_US);
        Ending::undo_each(running, |stage, node| stage.restart(node))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        wording.clause(&self.target, "starts again", "start again") + &self.change.in_words()
    }

    fn can_end_early(&self, _: &Deployment) -> bool {
        false
    }

    fn effect(&self) -> Effect {
        Effect::Starts(self.target.clone())
    }
}
