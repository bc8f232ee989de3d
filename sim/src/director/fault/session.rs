//! `session`: one connection sends a series of commands, as if they were typed into `redis-cli`.
//!
//! A connection has a state: a transaction, subscriptions, a blocked command. Servers must deal with it when roles and slots
//! change. After `SUBSCRIBE` or `CLIENT REPLY`, replies no longer match commands. So we send by the clock. `client::session` judges the replies.

use std::collections::VecDeque;

use redrill_node::formats::resp::split_args;

use super::prelude::*;
use super::run::command;
use crate::client::operator::NOT_READ;
use crate::director::Command;
use crate::director::stage::Watcher;
use crate::director::world::CommandId;
use crate::log::trace::NodeNumber;
use crate::scenario::commands::{is_of_client, lines};
use crate::scenario::passwords;

const HAS_PASSWORD: Mistake = Mistake {
    message: "a session cannot have a password",
    at: &[(
        "session",
        "it logs in by itself; send this command with `run`",
    )],
};

const HAS_OPEN_QUOTE: Mistake = Mistake {
    message: "quotes do not match in a line of a session",
    at: &[("session", "each line is a command of its own")],
};

/// A sentence about a session has so many of its commands.
const SHOWN: usize = 6;

pub(super) struct Session {
    /// One on each line.
    pub(super) commands: String,
    pub(super) on: Selector,
}

impl Session {
    fn lines(&self) -> impl Iterator<Item = &str> {
        lines(&self.commands)
    }
}

impl Declared for Session {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("session", Type::Command),
            Key::required("on", Type::Nodes),
        ],
        example: "session = \"MULTI\\nINCR spare:a\\nEXEC\"\non = \"m1\"",
        lasts: Lasts::Optional,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let session = Self {
            commands: values.text("session")?,
            on: values.selector("on")?,
        };
        if (session.lines()).any(|it| !passwords::in_command(it).is_empty()) {
            values.reject(HAS_PASSWORD);
        }
        if (session.lines()).any(|it| split_args(it.as_bytes()).is_none()) {
            values.reject(HAS_OPEN_QUOTE);
        }
        Some(session)
    }
}

impl Fault for Session {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let left: Result<VecDeque<_>, _> = self.lines().map(|it| command(it, stage)).collect();
        let (left, nodes) = (left?, stage.select_nodes(&self.on)?.nodes);
        if let Some(node) = nodes.iter().find(|it| !stage.world.runs(**it)) {
            return Err(sentence!("{} does not run", stage.name(*node)));
        }
        stage.record_instant(self, &self.on)?;
        let gaps = left.len().max(2) as u64 - 1;
        Ending::watch(Typing {
            connections: Vec::from_iter(nodes.into_iter().map(|it| (stage.new_connection(), it))),
            apart_us: stage.lasts_us.unwrap_or(0) / gaps,
            left,
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let mut lines = Vec::from_iter(self.lines().take(SHOWN)).join("; ");
        if let more @ 1.. = self.lines().count().saturating_sub(SHOWN) {
            lines = format!("{lines}; and {more} more");
        }
        sentence!("{}, in a session: {lines}", wording.subject(&self.on))
    }

    fn effect(&self) -> Effect {
        let changes_roles = !self.lines().all(is_of_client);
        Effect::Operates { changes_roles }
    }
}

struct Typing {
    connections: Vec<(CommandId, NodeNumber)>,
    left: VecDeque<Command>,
    apart_us: u64,
}

impl Watcher for Typing {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        let Some(Command { words, text, .. }) = self.left.pop_front() else {
            return true;
        };
        self.connections.retain(|&(connection, node)| {
            if !stage.world.tell(connection, node, words.clone()) {
                let name = stage.name(node);
                stage.missed(sentence!(
                    "the connection to {} ended before `{text}`",
                    name
                ));
                return false;
            }
            stage.note_omission(node, &text);
            if !is_of_client(&text) {
                // The judges must know what may have changed the cluster, or the keys of its clients.
                stage.record_unanswered(node, text.clone(), NOT_READ);
            }
            true
        });
        if self.connections.is_empty() {
            self.left.clear();
        }
        if !self.left.is_empty() {
            stage.tick_after(self.apart_us);
        }
        self.left.is_empty()
    }

    fn waits_for(&self, _: &Stage<'_, '_>) -> Option<Sentence> {
        Some(sentence!(
            "the drill ended before `{}`",
            self.left.front()?.text
        ))
    }
}
