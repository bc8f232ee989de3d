//! `run`: an operator sends a command.

use redrill_node::formats::resp::split_args;

use super::StallKind;
use super::prelude::*;
use super::stall::Stall;
use crate::client::operator::with_nodes;
use crate::client::operator::{self, Placeholder};
use crate::director::stage::Reply;
use crate::director::{Command, TIMEOUT_US};
use crate::scenario::commands::{sleep_us, waits_for_data};
use crate::scenario::passwords::{self, HIDDEN, shown_command};

/// Commands that an operator may send without changing who replaces a master.
const HARMLESS_COMMANDS: [&str; 10] = [
    "SAVE",
    "BGSAVE",
    "BGREWRITEAOF",
    "PING",
    "INFO",
    "GET",
    "SET",
    "WAIT",
    "KEYS",
    "DBSIZE",
];

const HAS_OPEN_QUOTE: Mistake = Mistake {
    message: "quotes do not match in a command",
    at: &[("run", "write it as in redis-cli")],
};

pub(super) struct Run {
    /// As typed into `redis-cli`, with placeholders such as `{id:m1}`.
    pub(super) command: String,
    pub(super) on: Selector,
}

impl Run {
    /// The fault that `DEBUG SLEEP` is.
    fn stall(&self) -> Stall {
        Stall {
            target: self.on.clone(),
            how: StallKind::DebugSleep,
        }
    }
}

impl Declared for Run {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("run", Type::Command),
            Key::required("on", Type::Nodes),
        ],
        example: "run = \"CLUSTER FAILOVER\"\non = \"r1\"",
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let run = Self {
            command: values.text("run")?,
            on: values.selector("on")?,
        };
        if split_args(run.command.as_bytes()).is_none() {
            values.reject(HAS_OPEN_QUOTE);
        }
        Some(run)
    }
}

impl Fault for Run {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        if let Some(sleep_us) = sleep_us(&self.command) {
            stage.lasts_us = Some(sleep_us);
            return self.stall().begin(stage);
        }
        let command = command(&self.command, stage)?;
        for node in stage.hit(self, &self.on)? {
            stage.send(node, command.clone());
        }
        let line = self.command.clone();
        Ending::replies(move |stage, reply| stage.record_reply(&without_passwords(reply, &line)))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        sentence!(
            "{}: {}",
            wording.subject(&self.on),
            with_nodes(&shown_command(&self.command))
        )
    }

    fn effect(&self) -> Effect {
        if sleep_us(&self.command).is_some() {
            return self.stall().effect();
        }
        let name = self.command.split_whitespace().next().unwrap_or_default();
        let changes_roles = !HARMLESS_COMMANDS.contains(&name.to_uppercase().as_str());
        Effect::Operates { changes_roles }
    }
}

/// A line of a drill, with the ids and addresses of this moment.
pub(super) fn command(line: &str, stage: &Stage<'_, '_>) -> Result<Command, String> {
    let scenario = stage.director.scenario;
    let mut timeout_us = TIMEOUT_US;
    if waits_for_data(line) {
        timeout_us += scenario.config.data_speed.copy_time_us(scenario.cold_bytes);
    }
    Ok(Command {
        words: operator::parse(line, |what, name| fill_in(what, name, stage))?,
        text: shown_command(line),
        timeout_us,
    })
}

/// An error can quote the arguments of its command.
fn without_passwords(reply: &Reply, line: &str) -> Reply {
    let mut answer = reply.answer.clone();
    for range in passwords::in_command(line) {
        let quoted = format!("'{}'", passwords::unquoted(&line[range]));
        answer.text = answer.text.replace(&quoted, HIDDEN);
    }
    let (node, command) = (reply.node, reply.command.clone());
    Reply {
        node,
        command,
        answer,
    }
}

pub(super) fn fill_in(what: Placeholder, name: &str, stage: &Stage<'_, '_>) -> Option<String> {
    let named = stage.select(&Selector::Name(name.to_owned())).ok()?;
    let node = *named.nodes.first()?;
    let address = stage.address(node);
    Some(match what {
        Placeholder::Id => stage.roles().id(node).to_string(),
        Placeholder::Address => format!("{} {}", address.ip(), address.port()),
    })
}
