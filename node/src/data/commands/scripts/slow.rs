//! A script that does not end at once (`scriptInterrupt`). It continues in slices, by the node's timer.
//!
//! At first, the node reads and sends nothing, so its peers may mark it as failing. After
//! `busy-reply-threshold` it is busy: it answers peers, and clients get `-BUSY`. Its cron still does
//! not run, and it reads nothing from its master.

use redrill_cluster::{ClientId, Fact, LogLevel, Mono};

use super::run::Run;
use crate::contract::input::Input;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, QueuedCommand};
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::{conclude, transaction};
use crate::lua::Kind;
use crate::node::Node;

/// A script that needs less time than this takes no simulated time, like any other command.
pub(super) const SLICE_MS: i64 = 10;

/// After this time, or once the node is busy, a script runs at a tenth of its speed. It is probably
/// endless, and a simulated minute of it should not take a real one.
const FULL_SPEED_MS: i64 = 5000;

#[derive(Debug)]
pub(crate) struct SlowScript {
    run: Run,
    client: ClientId,
    pub(crate) next_slice: Mono,
    pub(crate) is_busy: bool,
    /// If it is a part of a transaction: the commands after it.
    pub(in crate::data::commands) rest: Option<std::vec::IntoIter<QueuedCommand>>,
}

pub(super) fn begin(data: &mut Data, client: ClientId, run: Run) {
    data.note(Fact::ScriptBlocks);
    data.scripts.slow = Some(Box::new(SlowScript {
        run,
        client,
        next_slice: after_slice(data),
        is_busy: false,
        rest: None,
    }));
}

fn after_slice(data: &Data) -> Mono {
    data.now.mono.plus_us(SLICE_MS as u64 * 1000)
}

impl SlowScript {
    fn elapsed_ms(&self, data: &Data) -> i64 {
        (data.now.mono.0.saturating_sub(self.run.began.mono.0) / 1000) as i64
    }

    const fn kill_command(&self) -> &'static str {
        match self.run.script.kind {
            Kind::Eval => "SCRIPT KILL",
            Kind::Function => "FUNCTION KILL",
        }
    }

    pub(in crate::data::commands) fn refusal(&self) -> CommandError {
        CommandError::coded(format_args!(
            "BUSY Redis is busy running a script. You can only call {} or SHUTDOWN NOSAVE.",
            self.kill_command()
        ))
    }

    /// For `FUNCTION STATS`.
    pub(in crate::data::commands) fn description(&self, data: &Data) -> Outcome {
        if self.run.script.kind == Kind::Eval {
            return Err(self.refusal());
        }
        let words = self.run.words.iter().cloned().map(Reply::Bulk);
        Ok(Reply::fields([
            ("name", Reply::bulk(self.run.script.name.clone())),
            ("command", Reply::Array(words.collect())),
            ("duration_ms", Reply::Integer(self.elapsed_ms(data))),
        ]))
    }

    /// Whether the node reads this only later.
    fn holds(&self, input: &Input) -> bool {
        match input {
            Input::Command { client, .. }
            | Input::BadCommand { client, .. }
            | Input::ClientCut { client, .. }
            | Input::ClientClosed { client } => !self.is_busy || *client == self.client,
            Input::ClientAccepted { .. }
            | Input::LinkAccepted { .. }
            | Input::LinkUp { .. }
            | Input::LinkDown { .. }
            | Input::Bus { .. }
            | Input::BadPacket { .. } => !self.is_busy,
            Input::Master(_)
            | Input::Target { .. }
            | Input::Disk(_)
            | Input::ConfigRewritten { .. }
            | Input::Terminate => true,
            Input::Wake | Input::TurnEnd | Input::Exchanged(_) => false,
        }
    }
}

impl Node {
    /// Handles an input while a script is slow, or while inputs still wait because one was.
    #[cold]
    pub(crate) fn take_beside_script(&mut self, input: Input) {
        let slow = self.data.scripts.slow.as_ref();
        if slow.is_some_and(|slow| slow.holds(&input)) {
            self.data.scripts.held.push_back(input);
        } else if slow.is_none() {
            self.take_unless_loading(input);
            self.take_held();
        } else if input != Input::Wake {
            self.take_unless_loading(input);
        } else if continue_script(self) {
            self.take_held();
        }
    }

    /// Takes the inputs that need not wait any longer. One of them can be the next slow script, or a
    /// `MIGRATE`, whose answer must come first.
    fn take_held(&mut self) {
        while self.data.transfers.is_empty() {
            let scripts = &mut self.data.scripts;
            let is_free =
                |input: &Input| !scripts.slow.as_ref().is_some_and(|slow| slow.holds(input));
            let next = scripts.held.iter().position(is_free);
            match next.and_then(|index| scripts.held.remove(index)) {
                Some(input) => self.take_unless_loading(input),
                None => return,
            }
        }
    }
}

/// Runs the next slice. Returns whether the script ended or the node became busy.
fn continue_script(node: &mut Node) -> bool {
    let Some(mut slow) = node.data.scripts.slow.take() else {
        return false;
    };
    let elapsed_ms = slow.elapsed_ms(&node.data);
    let is_slowed = slow.is_busy || elapsed_ms > FULL_SPEED_MS;
    let work_ms = if is_slowed { SLICE_MS / 10 } else { SLICE_MS };
    if let Some(outcome) = slow.run.advance(node, work_ms) {
        end(node, *slow, outcome.unwrap_or_else(Reply::from));
        return true;
    }
    let threshold_ms = node.data.config.number_of("busy-reply-threshold");
    let becomes_busy = !slow.is_busy && (1..=elapsed_ms).contains(&threshold_ms);
    if becomes_busy {
        slow.is_busy = true;
        let (command, name) = (slow.kill_command(), &slow.run.script.name);
        let line = format!(
            "Slow script detected: still in execution after {elapsed_ms} milliseconds. You can try \
             killing the script using the {command} command. Script name is: {name}."
        );
        node.data.log(LogLevel::Warning, line);
    }
    slow.next_slice = after_slice(&node.data);
    node.data.scripts.slow = Some(slow);
    becomes_busy
}

fn end(node: &mut Node, slow: SlowScript, reply: Reply) {
    node.data.note(Fact::ScriptEnded);
    let now = node.data.now.mono;
    clients::measure(&mut node.data, now);
    let answer = match slow.rest {
        Some(rest) => {
            clients::reply(&mut node.data, slow.client, reply);
            transaction::run_queued(node, slow.client, rest)
        }
        None => Some(reply),
    };
    clients::has_written(&mut node.data, slow.client);
    conclude(node, slow.client, answer);
}

/// `scriptKill`
pub(in crate::data::commands) fn kill(data: &mut Data, kind: Kind) -> Outcome {
    let Some(slow) = &mut data.scripts.slow else {
        return Err(CommandError::fixed(
            "NOTBUSY No scripts in execution right now.",
        ));
    };
    if slow.run.rules.has_written {
        return Err(CommandError::fixed(
            "UNKILLABLE Sorry the script already executed write commands against the dataset. You \
             can either wait the script termination or kill the server in a hard way using the \
             SHUTDOWN NOSAVE command.",
        ));
    }
    if slow.run.script.kind != kind {
        return Err(slow.refusal());
    }
    slow.run
        .job
        .stop("Script killed by user with SCRIPT KILL...");
    slow.next_slice = data.now.mono;
    data.log(
        LogLevel::Warning,
        "Lua script killed by user with SCRIPT KILL.",
    );
    Ok(Reply::OK)
}
