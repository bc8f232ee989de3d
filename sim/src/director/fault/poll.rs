//! `poll`: an operator repeats a command until its reply has a text, as `until redis-cli ... | grep` does in a shell.

use std::collections::BTreeSet;

use super::prelude::*;
use super::run::{command, fill_in};
use crate::client::operator;
use crate::client::operator::with_nodes;
use crate::director::Command;
use crate::director::stage::{Reply, Watcher};
use crate::log::trace::NodeNumber;
use crate::scenario::passwords::shown_command;

/// The `sleep 1` of the loop.
const EVERY_US: u64 = 1_000_000;

pub(super) struct Poll {
    pub(super) command: String,
    pub(super) on: Selector,
    /// It can have placeholders, as the command.
    pub(super) until: String,
}

impl Declared for Poll {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("poll", Type::Command),
            Key::required("on", Type::Nodes),
            Key::required("until", Type::Command),
        ],
        example: "poll = \"INFO replication\"\non = \"r1\"\nuntil = \"master_link_status:up\"",
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            command: values.text("poll")?,
            on: values.selector("on")?,
            until: values.text("until")?,
        })
    }
}

impl Fault for Poll {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        Ending::watch(Polling {
            command: command(&self.command, stage)?,
            until: operator::filled_in(&self.until, |what, name| fill_in(what, name, stage))?,
            left: stage.select_nodes(&self.on)?.nodes,
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let (nodes, command) = (
            wording.of(&self.on),
            with_nodes(&shown_command(&self.command)),
        );
        sentence!("wait until {} on {} has {}", command, nodes, self.until)
    }
}

/// Asks one node after another.
struct Polling {
    command: Command,
    until: String,
    left: BTreeSet<NodeNumber>,
}

impl Watcher for Polling {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        let next = self.left.first();
        next.map(|node| stage.send(*node, self.command.clone()))
            .is_none()
    }

    fn answered(&mut self, stage: &mut Stage<'_, '_>, reply: &Reply) {
        if reply.answer.text.contains(&self.until) {
            self.left.remove(&reply.node);
            stage.remark(format!(
                "{} on {} has {}",
                reply.command,
                stage.name(reply.node).in_drill(),
                self.until
            ));
            stage.tick_after(0);
        } else {
            stage.tick_after(EVERY_US);
        }
    }

    fn waits_for(&self, stage: &Stage<'_, '_>) -> Option<Sentence> {
        let (node, command) = (
            stage.name(*self.left.first()?),
            with_nodes(&self.command.text),
        );
        Some(sentence!(
            "{} on {} never had {}",
            command,
            node,
            self.until
        ))
    }
}
