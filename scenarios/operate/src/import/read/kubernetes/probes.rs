//! What a probe checks. We know a few forms of commands exactly, and any other is unknown.

use std::collections::BTreeSet;

use redrill_sim::scenario::deployment::Check;
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::call::Call;
use super::keys::Found;
use super::object::{Fields, named};
use super::pods::Pod;
use super::scripts::Handler;
use super::shell::{Command, Joint, Script, variable_in};

/// The lines of a healthy node that probes ask for, by the request that has them.
const HEALTHY: [(&str, &[&str]); 2] = [
    (
        "cluster info",
        &[
            "cluster_state:ok",
            "cluster_slots_assigned:16384",
            "cluster_slots_ok:16384",
            "cluster_slots_pfail:0",
            "cluster_slots_fail:0",
        ],
    ),
    (
        "info persistence",
        &[
            "loading:0",
            "async_loading:0",
            "rdb_last_bgsave_status:ok",
            "aof_last_write_status:ok",
        ],
    ),
];

/// The value of `check`. A plain run takes `usual` for a probe that is unknown.
pub(super) fn check(
    pod: &Pod<'_>,
    server_port: u16,
    probe: &Value,
    usual: &Check,
) -> Found<toml::Value> {
    let is_of_server = |port: u32| {
        [0, 10_000]
            .iter()
            .any(|offset| port == u32::from(server_port) + offset)
    };
    if tcp_port(pod, probe).is_some_and(is_of_server) {
        return Found::read(Check::Tcp.word().into(), "tcpSocket");
    }
    if !probe.has("exec") {
        return Found::unknown("a request to another program").map(Into::into);
    }
    let handler = Handler::read(pod, probe);
    let checks = handler
        .as_ref()
        .and_then(|handler| recognized(pod, &handler.script));
    match checks.as_deref() {
        Some([Check::Answer]) => Found::read(
            Check::Answer.word().into(),
            "any reply passes, also LOADING",
        ),
        Some([only]) => Found::read(only.word().into(), ""),
        Some(several) => Found::read(
            several.iter().map(Check::word).collect::<Vec<_>>().into(),
            "",
        ),
        None if handler.is_some_and(|handler| only_pings(pod, &handler)) => {
            let words = [usual.word(), Check::Answer.word(), Check::Ping.word()];
            Found::one_of(words, "its script sends PING, and may accept LOADING").map(Into::into)
        }
        None => Found::unknown("a script that the file lacks, or that redrill does not know")
            .map(Into::into),
    }
}

fn tcp_port(pod: &Pod<'_>, probe: &Value) -> Option<u32> {
    let by_name = || {
        named(
            pod.container.list("ports"),
            probe.at("tcpSocket.port").as_str()?,
        )?
        .number("containerPort")
    };
    probe.number("tcpSocket.port").or_else(by_name)
}

fn only_pings(pod: &Pod<'_>, handler: &Handler) -> bool {
    handler.shows_all_calls()
        && handler.calls().next().is_some()
        && handler
            .calls()
            .all(|call| call.request == "ping" && call.is_local(pod))
}

/// Assignments, and then tests that must all pass.
fn recognized(pod: &Pod<'_>, script: &Script) -> Option<Vec<Check>> {
    let prepares = |command: &&Command| {
        ["", "set"].contains(&command.program())
            && !command.is_nested
            && matches!(command.joint, Joint::Next | Joint::And)
    };
    let count = script.commands.iter().take_while(prepares).count();
    let (preparation, tests) = script.commands.split_at(count);
    // After `set -e`, a second request could end the script.
    if script.substituted.iter().filter_map(Call::read).count() > 1 {
        return None;
    }
    let assignments = preparation.iter().flat_map(|command| &command.assignments);
    let reader = Reader {
        pod,
        variables: assignments
            .filter_map(|word| word.split_once('='))
            .collect(),
    };
    reader
        .guard(tests)
        .map(|check| vec![check])
        .or_else(|| reader.chain(tests))
}

struct Reader<'a> {
    pod: &'a Pod<'a>,
    variables: FxHashMap<&'a str, &'a str>,
}

impl Reader<'_> {
    /// `if [ "$reply" != PONG ]; then echo ...; exit 1; fi`
    fn guard(&self, commands: &[Command]) -> Option<Check> {
        let [condition, messages @ .., exit, end] = commands else {
            return None;
        };
        let keywords = commands.iter().flat_map(|command| &command.keywords);
        let fits = keywords.eq(["if", "then", "fi"])
            && commands.iter().all(|command| command.joint == Joint::Next)
            && condition.keywords == ["if"]
            && messages.iter().all(|command| command.program() == "echo")
            && exit.words == ["exit", "1"]
            && end.keywords == ["fi"];
        self.comparison(condition, &["!="]).filter(|_| fits)
    }

    /// `a && b`, which may end with `|| exit 1` or `|| true`.
    fn chain(&self, commands: &[Command]) -> Option<Vec<Check>> {
        let (last, before) = commands.split_last()?;
        let has_fallback = before
            .last()
            .is_some_and(|command| command.joint == Joint::Or);
        let tests = if has_fallback { before } else { commands };
        let (_, joined) = tests.split_last()?;
        if commands.iter().any(|command| command.is_nested)
            || last.joint != Joint::Next
            || joined
                .iter()
                .any(|command| !matches!(command.joint, Joint::And | Joint::Pipe))
        {
            return None;
        }
        let pipelines = tests.split_inclusive(|command| command.joint != Joint::Pipe);
        let checks: Vec<_> = pipelines
            .map(|pipeline| self.test(pipeline))
            .collect::<Option<_>>()?;
        match last.texts()[..] {
            _ if !has_fallback => Some(checks),
            ["exit", "1"] => Some(checks),
            // It still fails if `redis-cli` waits for longer than the probe.
            ["true" | ":"] | ["exit", "0"] => Call::read(&tests[0])
                .filter(|_| tests[0].program() != "timeout")
                .map(|_| vec![Check::Answer]),
            _ => None,
        }
    }

    fn test(&self, pipeline: &[Command]) -> Option<Check> {
        let (last, before) = pipeline.split_last()?;
        if before.iter().any(|command| command.output.is_some()) {
            return None;
        }
        match before {
            [] if matches!(last.texts()[..], ["nc", "-z", "localhost" | "127.0.0.1", _]) => {
                Some(Check::Tcp)
            }
            [] => self
                .comparison(last, &["=", "=="])
                .or_else(|| self.exit_code(last)),
            [call] => searched(&self.call(call)?.request, &Grep::read(last)?, true),
            [call, filter] if filter.words == ["tr", "-d", "\\r"] => {
                searched(&self.call(call)?.request, &Grep::read(last)?, false)
            }
            _ => None,
        }
    }

    fn call(&self, command: &Command) -> Option<Call> {
        Call::read(command).filter(|call| call.is_local(self.pod) && !call.request.is_empty())
    }

    /// Without `-e`, `redis-cli` exits with 0 after an error reply too.
    fn exit_code(&self, command: &Command) -> Option<Check> {
        let call = self.call(command)?;
        match call.option("-e") {
            None => Some(Check::Answer),
            Some(_) => (call.request == "ping").then_some(Check::Ping),
        }
    }

    /// `[ "$(redis-cli ping)" = PONG ]`, also with the reply in a variable.
    fn comparison(&self, command: &Command, operators: &[&str]) -> Option<Check> {
        let (["[" | "[[", reply, operator, "PONG", _] | ["test", reply, operator, "PONG"]) =
            command.texts()[..]
        else {
            return None;
        };
        let assigned = variable_in(reply).and_then(|name| self.variables.get(name));
        let script = Script::in_word(assigned.copied().unwrap_or(reply))?;
        let [only] = &script.commands[..] else {
            return None;
        };
        (operators.contains(&operator) && self.call(only)?.request == "ping").then_some(Check::Ping)
    }
}

/// A `grep` for any of some texts.
struct Grep {
    /// Without anchors.
    texts: BTreeSet<String>,
    is_from_start: bool,
    is_to_end: bool,
}

impl Grep {
    fn read(command: &Command) -> Option<Self> {
        let words = command.texts();
        let ["grep", arguments @ ..] = &words[..] else {
            return None;
        };
        let (options, patterns): (Vec<&str>, Vec<&str>) =
            arguments.iter().partition(|word| word.starts_with('-'));
        let letters = options.concat();
        let names_file = patterns.len() != letters.matches('e').count().max(1);
        if names_file || !letters.chars().all(|letter| "-qsicoxweEF".contains(letter)) {
            return None;
        }
        let or = if letters.contains('E') { "|" } else { "\\|" };
        let patterns: Vec<_> = patterns
            .iter()
            .flat_map(|pattern| pattern.split(or))
            .collect();
        let text = |pattern: &&str| match pattern.trim_start_matches('^').trim_end_matches('$') {
            "pong" if letters.contains('i') => "PONG".to_owned(),
            text => text.to_owned(),
        };
        Some(Self {
            texts: patterns.iter().map(text).collect(),
            is_from_start: letters.contains(['x', 'w'])
                || patterns.iter().all(|pattern| pattern.starts_with('^')),
            is_to_end: letters.contains('x')
                || patterns.iter().any(|pattern| pattern.ends_with('$')),
        })
    }
}

/// With `has_returns`, the lines of `INFO` still end with `\r`.
fn searched(request: &str, grep: &Grep, has_returns: bool) -> Option<Check> {
    let texts: Vec<_> = grep.texts.iter().map(String::as_str).collect();
    let prints =
        |section: &str| request == section || request == "info" && section.starts_with(request);
    match texts[..] {
        ["PONG"] if request == "ping" => Some(Check::Ping),
        _ if grep.is_to_end && has_returns => None,
        ["LOADING", "PONG"] | ["LOADING", "MASTERDOWN", "PONG"] if request == "ping" => {
            Some(Check::Answer)
        }
        ["master_link_status:up", "role:master"] if prints("info replication") => {
            Some(Check::InSync)
        }
        // Since 7.0, it also finds `async_loading:0`.
        ["loading:0"] if !grep.is_from_start => None,
        [line] => HEALTHY
            .iter()
            .any(|(section, lines)| prints(section) && lines.contains(&line))
            .then(|| Check::Line(line.to_owned())),
        _ => None,
    }
}
