//! One run of a script: executes its commands, and replicates their effects as one transaction.

use std::borrow::Cow;

use redrill_cluster::{ClientId, Now, command_digest};

use super::rules::Rules;
use super::{Answer, slow};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::commands::call::{self, Call, Origin};
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::spec::{Flags, Lookup, Spec};
use crate::data::commands::{find, has_short_doubles, missing, perform, show_to_monitors};
use crate::data::replication;
use crate::data::scripts::Script;
use crate::lua::{Command, Job, Progress, Request, STEPS_PER_MS, Targets};
use crate::node::Node;

/// The steps of a command: 2 µs.
const COMMAND_STEPS: i64 = STEPS_PER_MS / 500;

/// `TIME`, `os.clock` and log lines count as 0.1 ms, so that a loop around them is cheap to simulate.
const POLL_STEPS: i64 = STEPS_PER_MS / 10;

/// A script from an append-only file or a master of Redis 6 runs in one piece, for this long at most.
const OBEYED_MS: i64 = 5000;

/// The memory for the write commands of one run, which wait for its end to be replicated.
const MAX_WRITTEN_BYTES: usize = 1 << 30;

#[derive(Debug)]
pub(super) struct Run {
    pub(super) job: Job<Reply>,
    pub(super) script: Script,
    pub(super) words: CommandLine,
    pub(super) rules: Rules,
    pub(super) began: Now,
    client: Option<ClientId>,
    /// The number of effects of an enclosing `EXEC` before the script.
    effects_before: Option<usize>,
    written_bytes: usize,
    /// The last error of a command. If the script passes it on, it counts only once in `INFO`.
    uncounted: Option<Cow<'static, str>>,
}

/// Runs a script. There is no reply yet if it is slow.
pub(super) fn start(call: &mut Call<'_>, script: Script, key_count: usize) -> Answer {
    let (rules, client) = (Rules::new(call, script.flags)?, call.client());
    let data = &mut call.node.data;
    if let Some(sender) = client.and_then(|client| data.clients.get(client)) {
        show_to_monitors(data, Some(sender.peer), call.words.iter());
    }
    let (keys, rest) = call.words[3..].split_at(key_count);
    let interpreter = data.scripts.interpreter(script.kind, data.config.engine);
    let interpreter = interpreter.map_err(CommandError::err)?;
    let mut run = Run {
        job: interpreter.call(script.code.clone(), script.name.clone(), keys, rest),
        script,
        words: call.words.into(),
        rules,
        began: data.now,
        client,
        effects_before: replication::begin_script(data),
        written_bytes: 0,
        uncounted: None,
    };
    let first_ms = client.map_or(OBEYED_MS, |_| slow::SLICE_MS);
    let ended = match (run.advance(call.node, first_ms), client) {
        (None, Some(client)) => {
            slow::begin(&mut call.node.data, client, run);
            None
        }
        (None, None) => {
            run.job.stop("a replicated script takes too long");
            run.advance(call.node, 0)
        }
        (ended, _) => ended,
    };
    ended.transpose()
}

impl Run {
    /// Does the work of this time. Returns the reply if the script ends.
    pub(super) fn advance(&mut self, node: &mut Node, work_ms: i64) -> Option<Outcome> {
        self.job.grant(work_ms * STEPS_PER_MS);
        let mut answer = None;
        loop {
            answer = match self.job.resume(answer) {
                Progress::Asks(Request::Command(command)) => Some(self.answer(node, command)),
                Progress::Asks(Request::Exists(words)) => {
                    Some(Reply::Boolean(find(&node.data, &words).spec().is_some()))
                }
                Progress::Asks(Request::Log(level, line)) => {
                    self.job.grant(-POLL_STEPS);
                    node.data.log(level, line);
                    None
                }
                Progress::Asks(Request::Clock) => {
                    self.job.grant(-POLL_STEPS);
                    Some(Reply::Double(node.data.now.mono.0 as f64 / 1e6))
                }
                Progress::Asks(Request::Steps) => return None,
                Progress::Ended(result) => {
                    let reply = result.unwrap_or_else(|error| Reply::Error(error.into()));
                    return Some(self.end(&mut node.data, reply));
                }
            };
        }
    }

    fn answer(&mut self, node: &mut Node, command: Command) -> Reply {
        // No key expires while a script runs, so only `TIME` sees that the clock advances.
        let now = node.data.now;
        if command.words[0].eq_ignore_ascii_case(b"time") {
            self.job.grant(-POLL_STEPS);
        } else {
            self.job.grant(-COMMAND_STEPS);
            node.data.now.wall = self.began.wall;
        }
        let reply = self.execute(node, command).unwrap_or_else(Reply::from);
        node.data.now = now;
        if let Reply::Error(error) = &reply
            && let Some(earlier) = self.uncounted.replace(error.clone())
        {
            node.data.clients.stats.count_error(&earlier);
        }
        match has_short_doubles(&node.data) {
            true => reply.with_short_doubles(),
            false => reply,
        }
    }

    fn execute(&mut self, node: &mut Node, command: Command) -> Outcome {
        let Command {
            words,
            resp3,
            targets,
        } = command;
        let Lookup::Known(number, spec) = find(&node.data, &words) else {
            let error = CommandError::err("Unknown Redis command called from script");
            return Err(missing::explain(node.data.config.engine, &words, error));
        };
        (self.rules.admit(node, spec, &words))
            .and_then(|()| self.reserve(spec, &words))
            .inspect_err(|_| node.data.clients.stats.of(number).rejected += 1)?;
        let Some(client) = self.client else {
            let done = call::run(node, Origin::Master, spec, &words);
            if !node.data.persistence.is_replaying {
                done.effect.append(&mut node.data, &words);
            }
            return Ok(done.answer?.unwrap_or(Reply::Nil));
        };
        replication::set_targets(&mut node.data, targets);
        let reply = perform(node, Origin::Script { client, resp3 }, number, spec, words);
        replication::set_targets(&mut node.data, Targets::all());
        Ok(reply.unwrap_or(Reply::Nil))
    }

    fn reserve(&mut self, spec: &Spec, words: &CommandLine) -> Result<(), CommandError> {
        if spec.flags.intersects(Flags::WRITE | Flags::MAY_REPLICATE) {
            let bytes = words.iter().map(|word| 2 * size_of_val(word) + word.len());
            self.written_bytes += bytes.sum::<usize>();
        }
        match self.written_bytes {
            ..=MAX_WRITTEN_BYTES => Ok(()),
            _ => Err(CommandError::err(
                "redrill does not support more than 1 GiB of writes in one script",
            )),
        }
    }

    fn end(&mut self, data: &mut Data, reply: Reply) -> Outcome {
        replication::end_script(data, self.effects_before, command_digest(&self.words));
        if let Some(last) = self.uncounted.take()
            && !matches!(&reply, Reply::Error(error) if error.starts_with(&*last))
        {
            data.clients.stats.count_error(&last);
        }
        if let Reply::Error(error) = reply {
            return Err(CommandError::coded(error.trim_end_matches(['\r', '\n'])));
        }
        Ok(reply)
    }
}
