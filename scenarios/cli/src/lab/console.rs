//! A command for one node at one time.
//!
//! We add it as a step to a copy of the drill, and run that until the reply has come. If the command may have changed something,
//! the copy becomes the drill. Otherwise it is dropped.

use redrill::Drill;
use redrill_sim::live::{Progress, Setup, run_steered};
use redrill_sim::operator::may_have_worked;
use redrill_sim::recorder::Answer;
use redrill_sim::scenario::commands::{needs_other_commands, only_asks};
use redrill_sim::scenario::passwords::shown_command;
use redrill_sim::scenario::{Cluster, Trigger};
use serde::{Deserialize, Serialize};

use super::edit::Edit;
use super::state::{Lab, State};

/// The console keeps so many commands, and so many bytes of each reply.
const MOST_EXCHANGES: usize = 100;
const MOST_REPLY_BYTES: usize = 50_000;

const HELP: &str = "Type a command as in redis-cli. For example:
CLUSTER INFO: whether this node serves
CLUSTER NODES: what it believes about all nodes
INFO replication: its role and its replicas
SET key value, GET key: these follow a MOVED
CLUSTER FAILOVER: promotes this replica; FORCE without its master, TAKEOVER without a vote
CONFIG SET name value: changes a setting";

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Question {
    node: String,
    command: String,
    at_ms: u32,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Exchange {
    node: String,
    command: String,
    pub(super) at_ms: u32,
    reply: String,
    is_error: bool,
    is_step: bool,
}

impl Exchange {
    /// A button of a game answers as a service manager does: it says nothing about the outcome.
    pub(super) fn of_button(node: &str, verb: &str, at_ms: u32) -> Self {
        Self {
            node: node.to_owned(),
            command: format!("({verb} the process)"),
            at_ms,
            reply: "requested".to_owned(),
            is_error: false,
            is_step: true,
        }
    }
}

impl State {
    pub(super) fn add_exchange(&mut self, exchange: Exchange) {
        if self.console.len() >= MOST_EXCHANGES {
            self.console.pop_front();
        }
        self.console.push_back(exchange);
    }
}

impl Question {
    fn as_step(&self, state: &State, is_optional: bool) -> Result<Drill, String> {
        let edit = Edit::Command {
            node: self.node.clone(),
            command: self.command.trim().to_owned(),
            at_ms: self.at_ms,
            is_optional,
        };
        state.edited(&edit, None)
    }
}

/// It follows one MOVED, as `redis-cli -c` would.
pub(super) fn ask(lab: &Lab, question: Question) -> Result<(), String> {
    if question.command.trim().eq_ignore_ascii_case("help") {
        lab.change(|state| {
            let at_ms = state
                .secret_game()
                .map_or(question.at_ms, |game| game.now_ms);
            state.add_exchange(Exchange {
                node: question.node,
                command: question.command,
                at_ms,
                reply: HELP.to_owned(),
                is_error: false,
                is_step: false,
            });
        });
        return Ok(());
    }
    match ask_one(lab, question.clone())? {
        Some(node) => ask_one(lab, Question { node, ..question }).map(drop),
        None => Ok(()),
    }
}

/// The node of `MOVED 866 10.0.0.1:7000`. Nodes without an address in the drill differ in their ports.
fn moved_to(reply: &str, cluster: &Cluster) -> Option<String> {
    let (_, target) = reply.split_once("MOVED ")?;
    let (host, port) = target.split_whitespace().nth(1)?.rsplit_once(':')?;
    let mut nodes = cluster.nodes.iter();
    let node = nodes.find(|node| {
        port.parse() == Ok(node.port) && node.ip.is_none_or(|ip| ip.to_string() == host)
    })?;
    Some(node.name.clone())
}

/// Returns the node to which the reply redirects.
fn ask_one(lab: &Lab, mut question: Question) -> Result<Option<String>, String> {
    if needs_other_commands(&question.command) {
        return Err(
            "each command gets a new connection, so this one would have no effect".to_owned(),
        );
    }
    let (copy, asked) = {
        let state = lab.state();
        if let Some(game) = state.secret_game() {
            question.at_ms = game.time_for_action()?;
        }
        let scenario = state.current.drill.scenario();
        if !scenario
            .cluster
            .nodes
            .iter()
            .any(|node| node.name == question.node)
        {
            return Err(format!("there is no node {:?}", question.node));
        }
        if u64::from(question.at_ms) * 1000 >= scenario.duration_us {
            return Err(over());
        }
        (question.as_step(&state, true)?, state.wanted())
    };
    let (answer, took_ms) = answer_to_last_step(&copy, asked.seed)?;
    let redirect = answer
        .failed
        .then(|| moved_to(&answer.text, &copy.scenario().cluster));
    let is_step = !only_asks(&question.command) && may_have_worked(answer.failed, &answer.text);
    lab.change(|state| {
        if state.wanted() != asked {
            return Err("the drill changed while the command ran. Send it again".to_owned());
        }
        if is_step {
            // Without a reply, as after SHUTDOWN, a step that is not optional would make each run inconclusive.
            let drill = question.as_step(state, answer.failed)?;
            state.history.change(drill.text().to_owned(), None);
            state.take(drill);
        }
        state.note_action(
            question.at_ms,
            is_step.then(|| format!("{}> {}", question.node, shown_command(&question.command))),
            took_ms,
        );
        state.add_exchange(Exchange {
            node: question.node.clone(),
            command: shown_command(&question.command),
            at_ms: question.at_ms,
            reply: shortened(answer.text),
            is_error: answer.failed,
            is_step,
        });
        Ok(redirect.flatten())
    })
}

fn over() -> String {
    "the drill is over at this time, and has undone its faults. Go back, or set a longer `duration`"
        .to_owned()
}

/// Runs a drill without its last step until it is time for that, and then adds it, because only a step that is added keeps its answer.
/// With the answer come the milliseconds that it took.
fn answer_to_last_step(drill: &Drill, seed: u64) -> Result<(Answer, u32), String> {
    let mut scenario = drill.scenario().clone();
    // Steps for the states of nodes follow the written ones.
    let last = scenario
        .steps
        .iter()
        .rposition(|step| step.trigger != Trigger::Before);
    let last = last.ok_or("the drill has no step")?;
    let step = scenario.steps.remove(last);
    let mut answer = None;
    let run = run_steered(
        &scenario,
        seed,
        &Setup::fastest(&scenario),
        &mut |mut controls| {
            controls.hold(last as u16);
            if let Trigger::At { at_us, .. } = step.trigger
                && controls.form()
            {
                controls.advance_to(controls.now_us() + at_us);
                let sent_us = controls.now_us();
                let number = controls.add_step(step.clone());
                while controls.is_in_drill() && controls.progress(number) != Progress::Over {
                    controls.tick();
                }
                answer = controls
                    .take_answer(number)
                    .zip(Some(((controls.now_us() - sent_us) / 1000) as u32));
            }
            controls.abort()
        },
    );
    run.map_err(|error| error.to_string())?;
    answer.ok_or_else(|| {
        "the command could not be sent. Check its quotes and placeholders".to_owned()
    })
}

fn shortened(mut reply: String) -> String {
    let end = reply.ceil_char_boundary(MOST_REPLY_BYTES);
    if end < reply.len() {
        let more = reply.len() - end;
        reply.truncate(end);
        reply.push_str(&format!("\n(and {more} more bytes)"));
    }
    reply
}
