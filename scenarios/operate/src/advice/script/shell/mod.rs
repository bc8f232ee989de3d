//! The lines that a person types for a change.
//!
//! A line has only what is known of the real cluster. For the rest it has a variable that must be set, so a line that is
//! pasted as it is does nothing rather than something wrong.

mod chores;
mod client;
mod of_layout;
mod outline;
pub(crate) mod parts;

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{RealNames, Sentence, sentence};
use redrill_reports::summary::command_line;
use redrill_sim::operator::{self, Placeholder};
use redrill_sim::scenario::deployment::{Names, Supervisor};
use redrill_sim::scenario::{Scenario, StepAction, passwords};

use super::kubectl;
use redrill::advice::change::Change;
use redrill::drill::operations::Operations;
use redrill::drill::operations::Reached;

pub(crate) use parts::Variable;

/// The terminal has 80 columns, and indents commands by 4.
pub(crate) const COLUMNS: usize = 76;

/// Encloses the index of a piece of shell syntax in a command. It is no part of any text that we quote.
const MARK: char = '\u{1}';

/// The names of shell functions. In full, each `kubectl` command would take several lines.
const POD_CLI: &str = "pod_cli";
const SIGNAL_POD: &str = "signal_pod";

/// The variables with secrets.
const PASSWORD: &str = "PASSWORD_1";
const CONFIG_COMMAND: &str = "CONFIG_COMMAND";

const NO_COMMAND: &str = "Error: this step names a node that the cluster does not have.";

/// A command must never go to another node instead.
#[derive(Debug, thiserror::Error)]
#[error("a command is for the node `{0}`, which the cluster does not have")]
pub(crate) struct UnknownNode(pub(crate) String);

pub(crate) struct Shell<'a> {
    pub(super) scenario: &'a Scenario,
    operations: &'a Operations,
    /// Nodes whose address in the scenario is invented, or out of date.
    pub(crate) lack_address: BTreeSet<String>,
    /// Nodes whose port is invented too.
    pub(crate) lack_port: BTreeSet<String>,
    /// Nodes that have another id than at the start.
    pub(crate) have_new_id: BTreeSet<String>,
    /// Nodes that have answered at another address than the one in the scenario.
    pub(super) reached: BTreeMap<String, Reached>,
    /// For the steps and messages of a script.
    pub(super) real_names: RealNames,
}

pub(crate) fn quoted(word: &str) -> String {
    command_line(&[word.to_owned()])
}

/// Such as `IP_OF_m1`.
fn variable(what: &str, node: &str) -> String {
    format!(
        "{what}_OF_{}",
        node.replace(|it: char| !it.is_ascii_alphanumeric(), "_")
    )
}

/// A shell does not run a command with it, unless it is set.
pub(crate) fn required(variable: &str) -> String {
    format!("\"${{{variable}:?}}\"")
}

impl<'a> Shell<'a> {
    pub(crate) fn new(scenario: &'a Scenario, operations: &'a Operations) -> Self {
        Self {
            scenario,
            operations,
            lack_address: BTreeSet::new(),
            lack_port: BTreeSet::new(),
            have_new_id: BTreeSet::new(),
            reached: BTreeMap::new(),
            real_names: RealNames::default(),
        }
    }

    /// For the steps of a drill on the same cluster, which can have passwords.
    pub(crate) const fn take_commands_of(&mut self, drill: &'a Scenario) {
        self.scenario = drill;
    }

    pub(crate) fn advice(
        &self,
        change: &Change,
        notes: impl IntoIterator<Item = Sentence>,
    ) -> Advice {
        let cautions = [change.precautions(), change.cautions.clone()].concat();
        let all = cautions.iter().chain(&change.remarks).cloned();
        let mut advice = Advice {
            notes: all.chain(notes).collect(),
            cautions,
            ..Advice::new(&change.title)
        };
        if let Err(error) = self.add_commands(change, &mut advice) {
            advice.warn(sentence!("Error: {error}."));
        }
        advice
    }

    fn add_commands(&self, change: &Change, advice: &mut Advice) -> Result<(), UnknownNode> {
        advice.commands = self.block(change)?;
        advice.script = Some(self.repair_file(change)?);
        advice.changes = outline::outline(change);
        Ok(())
    }

    /// With a comment for each variable that the lines need, and with the functions that they call.
    pub(crate) fn explained(&self, lines: Vec<String>) -> Vec<String> {
        let has_variable = |name: &String| lines.iter().any(|it| it.contains(&required(name)));
        let variables = self.scenario.cluster.nodes.iter().flat_map(|node| {
            [
                ("IP", "the IP address"),
                ("PORT", "the port"),
                ("OLD_ID", "the id that other nodes list for the old process"),
            ]
            .map(|it| (variable(it.0, &node.name), it.1, &node.name))
        });
        let needed = variables.filter(|it| has_variable(&it.0));
        let needed =
            Vec::from_iter(needed.flat_map(|(name, what, node)| {
                comment(&format!("Set {name} to {what} of {node}."))
            }));
        let passwords = (1..=self.passwords().len())
            .map(|it| format!("PASSWORD_{it}"))
            .filter(has_variable);
        let passwords = Vec::from_iter(passwords.flat_map(|it| {
            comment(&format!(
                "Set {it} to the password that the drill has here."
            ))
        }));
        [needed, passwords, self.functions(&lines), lines].concat()
    }

    /// The definitions of the functions that these lines call.
    fn functions(&self, lines: &[String]) -> Vec<String> {
        type Define = fn(&str, &Supervisor) -> String;
        let kinds: [(_, Define); 2] = [
            (POD_CLI, kubectl::exec_function),
            (SIGNAL_POD, kubectl::signal_function),
        ];
        let mut needed = indexmap::IndexMap::new();
        for set in self.scenario.deployment.stateful_sets() {
            for (kind, define) in kinds {
                let name = self.function(kind, set);
                if lines.iter().any(|it| it.contains(&format!("{name} "))) {
                    needed
                        .entry(name)
                        .or_insert_with_key(|name| define(name, set));
                }
            }
        }
        needed
            .values()
            .flat_map(|it| it.lines())
            .map(str::to_owned)
            .collect()
    }

    /// Sets that are reached in the same way share a function.
    fn function(&self, kind: &str, set: &Supervisor) -> String {
        let way = |it: &Supervisor| Names {
            labels: None,
            ..it.names.clone()
        };
        match self
            .scenario
            .deployment
            .stateful_sets()
            .position(|it| way(it) == way(set))
        {
            Some(index @ 1..) => format!("{kind}_{}", index + 1),
            Some(0) | None => kind.to_owned(),
        }
    }

    /// The StatefulSet of a node, and the name of its pod.
    pub(crate) fn pod(&self, node: usize) -> Option<(&'a Supervisor, String)> {
        let set = self.scenario.deployment.stateful_set_of(node)?;
        Some((
            set,
            set.pod_name(node, &self.scenario.cluster.nodes[node].name),
        ))
    }

    /// Sends a signal to the server in a pod.
    pub(crate) fn signal_pod(&self, node: usize, signal: &str) -> Option<String> {
        let (set, pod) = self.pod(node)?;
        Some(format!(
            "{} {} {signal}",
            self.function(SIGNAL_POD, set),
            quoted(&pod)
        ))
    }

    pub(crate) fn index(&self, name: &str) -> Result<usize, UnknownNode> {
        let mut nodes = self.scenario.cluster.nodes.iter();
        nodes
            .position(|node| node.name == name)
            .ok_or_else(|| UnknownNode(name.to_owned()))
    }

    /// With the options for the user and TLS.
    fn program(&self) -> String {
        let options = self.operations.cli_options.iter().map(|word| quoted(word));
        let words: Vec<_> = [self.client().to_owned()]
            .into_iter()
            .chain(options)
            .collect();
        words.join(" ")
    }

    /// As a word for the shell. That of a pod is looked up, because each new pod has another one.
    pub(crate) fn ip(&self, node: usize) -> String {
        if let Some((set, pod)) = self.pod(node) {
            return kubectl::field_of_pod(set, &pod, ".status.podIP");
        }
        let spec = &self.scenario.cluster.nodes[node];
        if let Some(ip) = self.new_ip(&spec.name) {
            return ip.to_string();
        }
        match self.lack_address.contains(&spec.name) {
            true => required(&variable("IP", &spec.name)),
            false => spec
                .ip
                .map_or_else(|| "127.0.0.1".to_owned(), |ip| ip.to_string()),
        }
    }

    /// For a node that has moved.
    fn new_ip(&self, name: &str) -> Option<std::net::IpAddr> {
        self.reached.get(name)?.new_ip
    }

    /// The client port, as a word for the shell.
    fn port(&self, node: usize) -> String {
        let spec = &self.scenario.cluster.nodes[node];
        match self.lack_port.contains(&spec.name) {
            true => required(&variable("PORT", &spec.name)),
            false => spec.port.to_string(),
        }
    }

    fn host(&self, node: usize) -> String {
        let name = self.scenario.config_of(node).announce_hostname.as_deref();
        name.map_or_else(|| self.ip(node), quoted)
    }

    /// The host and the port at which we reach a node. The other nodes may use different ones.
    fn contact(&self, node: usize) -> (String, String) {
        match self.reached.get(&self.scenario.cluster.nodes[node].name) {
            Some(reached) => (quoted(&reached.host), reached.port.to_string()),
            None => (self.host(node), self.port(node)),
        }
    }

    /// The start of a command for a node.
    pub(crate) fn cli(&self, node: usize) -> String {
        if let Some((set, pod)) = self.pod(node) {
            return format!("{} {}", self.function(POD_CLI, set), quoted(&pod));
        }
        let (host, port) = self.contact(node);
        format!("{} -h {host} -p {port}", self.program())
    }

    pub(crate) fn id(&self, node: usize) -> Option<redrill_node::NodeId> {
        let spec = &self.scenario.cluster.nodes[node];
        let keeps_id = self.pod(node).is_none_or(|it| it.0.template.keeps_files());
        spec.id
            .filter(|_| keeps_id && !self.have_new_id.contains(&spec.name))
    }

    /// The passwords that the steps have, each once.
    fn passwords(&self) -> Vec<String> {
        let mut all = indexmap::IndexSet::new();
        for action in self.scenario.actions() {
            if let StepAction::Run { command, .. } | StepAction::Poll { command, .. } = action {
                all.extend(
                    passwords::in_command(command)
                        .into_iter()
                        .map(|it| passwords::unquoted(&command[it])),
                );
            }
        }
        all.into_iter().collect()
    }

    /// The words for a line of a drill. A password becomes `$PASSWORD_1` and so on.
    fn words(&self, line: &str, is_one_word: bool) -> Option<Vec<String>> {
        let pieces = std::cell::RefCell::new(Vec::new());
        let mark = |piece: String| {
            pieces.borrow_mut().push(piece);
            format!("{MARK}{}{MARK}", pieces.borrow().len() - 1)
        };
        let line = line.replace(MARK, "");
        let line = passwords::replace(&line, &passwords::in_command(&line), |password| {
            let number = self
                .passwords()
                .iter()
                .position(|it| *it == passwords::unquoted(password));
            // In a rule of an ACL, the first character says what to do with the password.
            let is_rule = line.to_ascii_uppercase().contains("SETUSER");
            let sign = passwords::unquoted(password)
                .chars()
                .next()
                .filter(|it| is_rule && "><#!".contains(*it));
            String::from_iter(sign)
                + &mark(required(&format!("PASSWORD_{}", number.unwrap_or(0) + 1)))
        });
        let fill_in = |what, name: &str| {
            let node = self.index(name).ok()?;
            Some(match what {
                Placeholder::Id => mark(self.id_word(node)),
                Placeholder::Address => format!("{} {}", mark(self.ip(node)), self.ports(node)),
            })
        };
        let mut words = if is_one_word {
            vec![operator::filled_in(&line, fill_in).ok()?]
        } else {
            let words = operator::parse(&line, fill_in).ok()?;
            words
                .iter()
                .map(|word| String::from_utf8_lossy(word).into_owned())
                .collect()
        };
        if let Some(first) = words
            .first_mut()
            .filter(|first| !is_one_word && first.eq_ignore_ascii_case("CONFIG"))
        {
            *first = mark(self.config());
        }
        let piece = |(index, text): (usize, &str)| match text
            .parse::<usize>()
            .ok()
            .filter(|_| index % 2 == 1)
        {
            Some(number) => pieces.borrow().get(number).cloned().unwrap_or_default(),
            None if text.is_empty() => String::new(),
            None => quoted(text),
        };
        let word = |word: &String| {
            if word.is_empty() {
                quoted(word)
            } else {
                word.split(MARK).enumerate().map(piece).collect()
            }
        };
        Some(words.iter().map(word).collect())
    }

    /// A `poll` of a drill.
    pub(crate) fn poll(
        &self,
        node: usize,
        command: &str,
        until: &str,
        limit_s: u64,
    ) -> Vec<String> {
        let (Some(command), Some(text)) = (self.words(command, false), self.words(until, true))
        else {
            return comment(NO_COMMAND);
        };
        vec![
            format!("left={limit_s}"),
            format!(
                "until {} {} | grep -qFe {}; do",
                self.cli(node),
                command.join(" "),
                text.concat()
            ),
            "  [ $((left -= 1)) -gt 0 ] || { echo 'This takes too long: abort.'; break; }"
                .to_owned(),
            "  sleep 1".to_owned(),
            "done".to_owned(),
        ]
    }

    /// A command of a drill, for a node. A password at its end goes through a pipe, so that no list of processes has it.
    pub(crate) fn run(&self, node: usize, line: &str) -> Vec<String> {
        let Some(mut words) = self.words(line, false) else {
            return comment(NO_COMMAND);
        };
        let ends_with_password = passwords::in_command(line)
            .last()
            .is_some_and(|range| range.end == line.len());
        let start = match words.pop_if(|_| ends_with_password && self.pod(node).is_none()) {
            Some(password) => format!("printf %s {password} | {} -x", self.cli(node)),
            None => self.cli(node),
        };
        folded([start].into_iter().chain(words), COLUMNS)
    }
}

/// zsh has no comments in a terminal, and reads one as a command. So a comment has no character that means anything.
pub(crate) fn comment(text: &str) -> Vec<String> {
    let plain = text.replace(
        |it: char| !it.is_alphanumeric() && !" .,:_-".contains(it),
        "_",
    );
    let lines = redrill_reports::text::wrapped(&plain, COLUMNS - 2);
    lines.lines().map(|it| format!("# {it}")).collect()
}

/// A command in lines that end with a backslash.
pub(crate) fn folded(words: impl IntoIterator<Item = String>, columns: usize) -> Vec<String> {
    let words = Vec::from_iter(words);
    if words.iter().map(|it| it.len() + 1).sum::<usize>() <= columns + 1 {
        return vec![words.join(" ")];
    }
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(last) if last.len() + word.len() + 3 <= columns => *last += &format!(" {word}"),
            Some(last) => {
                *last += " \\";
                lines.push(format!("  {word}"));
            }
            None => lines.push(word),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The line for the command of a step, on the first node.
    fn line(command: &str) -> String {
        let drill = redrill::drill::written::NewDrill::new().step(
            redrill::drill::written::NewStep::new("run", command)
                .set("on", "m1")
                .at("1s"),
        );
        let drill = drill.build().unwrap();
        Shell::new(drill.scenario(), &Operations::default())
            .run(0, command)
            .join("\n")
            .replace(" \\\n ", "")
    }

    #[test]
    fn a_password_comes_from_a_variable_through_a_pipe() {
        assert_eq!(
            line("CONFIG SET masterauth 'a b'"),
            r#"printf %s "${PASSWORD_1:?}" | redis-cli -h 127.0.0.1 -p 7000 -x CONFIG SET masterauth"#
        );
        assert!(line("ACL SETUSER u >secret on").ends_with(r#"u '>'"${PASSWORD_1:?}" on"#));
    }

    #[test]
    fn a_change_for_an_unknown_node_has_an_error_and_no_command() {
        let drill = redrill::Drill::parse("").unwrap();
        let mut change = Change::new("Fail over");
        change.on(
            "r1",
            [redrill::advice::change::act::Act::take_over_from("m9")],
        );
        let advice = Shell::new(drill.scenario(), &Operations::default()).advice(&change, []);
        assert!(
            advice.commands.is_empty() && advice.notes[0].in_drill().contains("`m9`"),
            "{advice:?}"
        );
    }

    #[test]
    fn the_text_of_a_drill_stays_text() {
        assert!(line("SET '$(x)' '' `y`").ends_with("SET '$(x)' '' '`y`'"));
        assert_eq!(comment("Start a;b\n$(c)."), ["# Start a_b___c_."]);
    }

    #[test]
    fn an_id_that_the_drill_does_not_have_is_asked_for() {
        assert!(
            line("CLUSTER REPLICATE {id:m2}")
                .ends_with(r#""$(redis-cli -h 127.0.0.1 -p 7001 CLUSTER MYID)""#)
        );
    }
}
