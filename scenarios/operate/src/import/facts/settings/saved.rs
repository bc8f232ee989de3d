//! Sorts the text of `--config`: a `redis.conf`, a command line, or saved replies to `INFO` and `CONFIG GET` of one node or of many.

use std::collections::BTreeSet;

use redrill_node::NodeId;

use super::arguments;
use super::gaps::{Cause, Gap};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::config_file::{is_directive_line, reply};
use crate::import::read::error::ImportError;
use crate::import::read::pasted;
use crate::import::read::settings::NodeSettings;
use crate::import::read::source::{Source, SourceKind};

/// Each section of `INFO` that we read has one of these fields.
const SIGNS_OF_INFO: [&str; 4] = ["redis_version", "used_memory", "aof_enabled", "role"];

/// The lines that one node has printed.
#[derive(Default)]
struct Part<'a> {
    /// The host and port that `redis-cli --cluster call` has put before them.
    sender: Option<(&'a str, u16)>,
    lines: Vec<&'a str>,
}

impl RealCluster {
    pub(crate) fn read_settings(&mut self, text: &str, name: &str) -> Result<(), ImportError> {
        let plain = pasted::plain(text);
        let has_replies = self.read_all_replies(&plain, name);
        if !has_replies && arguments::has_command(&plain) {
            return self.read_commands(&plain, name);
        } else if !has_replies {
            return self.read_file(&plain, name);
        }
        let is_of_start = |line: &str| is_directive_line(line) || arguments::starts_server(line);
        if plain.lines().any(is_of_start) {
            self.inputs.add_gap(Gap::in_source(name, Cause::Mixed));
        }
        Ok(())
    }

    /// Returns whether there were any.
    pub(crate) fn read_all_replies(&mut self, plain: &str, name: &str) -> bool {
        let parts = parts(plain);
        let mut has_replies = false;
        for part in &parts {
            has_replies |= self.read_replies(part, name);
        }
        // `redis-cli` prints the first address as it was typed.
        let mut later = parts.iter().filter_map(|part| part.sender).skip(1);
        if has_replies && later.any(|(host, port)| self.is_unlisted(host, port)) {
            self.inputs
                .add_gap(Gap::in_source(name, Cause::OtherCluster));
        }
        has_replies
    }

    /// Returns whether there were any.
    fn read_replies(&mut self, part: &Part<'_>, name: &str) -> bool {
        let sender = part
            .sender
            .and_then(|(host, port)| Some(self.node_at(host, port)?.id));
        let has_info = self.read_infos(part, sender, name);
        let pairs = reply(&(part.lines.join("\n") + "\n")).unwrap_or_default();
        let mut has_settings = false;
        for pairs in split_at_repetition(pairs.into_iter()) {
            if let Some(node) = sender {
                has_settings |= self
                    .answers
                    .entry(node)
                    .or_default()
                    .settings
                    .read_reply(&pairs);
                continue;
            }
            let mut settings = NodeSettings::default();
            has_settings |= settings.read_reply(&pairs);
            self.sources.push(Source {
                kind: SourceKind::ConfigGet,
                name: format!("CONFIG GET in {name}"),
                settings,
            });
        }
        self.read_busy(part, sender) || has_info || has_settings
    }

    /// Returns whether there were any.
    fn read_infos(&mut self, part: &Part<'_>, sender: Option<NodeId>, name: &str) -> bool {
        let fields = part.lines.iter().filter_map(|line| line.split_once(':'));
        if !(fields.clone()).any(|(field, _)| SIGNS_OF_INFO.contains(&field)) {
            return false;
        }
        let replies = split_at_repetition(fields.filter(|(field, _)| is_field(field)));
        let mut senders = match sender {
            Some(node) => vec![node],
            None => self.replies_to_myid(part),
        };
        if senders.is_empty() {
            senders = self.nodes_in_prompts(part).unwrap_or_default();
        }
        if senders.len() != replies.len() {
            senders.clear();
        }
        self.add_infos(&replies, &senders);
        if (replies.iter()).any(|fields| self.follows_unlisted_master(fields)) {
            self.inputs
                .add_gap(Gap::in_source(name, Cause::OtherCluster));
        }
        true
    }

    /// Returns whether a node has answered `BUSY` after its prompt, or in a `--cluster call`.
    fn read_busy(&mut self, part: &Part<'_>, sender: Option<NodeId>) -> bool {
        let mut asked = part.sender.map(|_| sender);
        let mut has_any = false;
        for line in &part.lines {
            if let Some(node) = asked
                && line.trim_start_matches("(error) ").starts_with("BUSY ")
            {
                let mut unnamed = NodeAnswers::default();
                unnamed.is_busy = true;
                match node {
                    Some(node) => self.answers.entry(node).or_default().is_busy = true,
                    None => self.answers_of_unknown_nodes.push(unnamed),
                }
                has_any = true;
            }
            asked = line
                .split_once("> ")
                .map(|(prompt, _)| self.node_of_prompt(prompt));
        }
        has_any
    }

    fn node_of_prompt(&self, prompt: &str) -> Option<NodeId> {
        let (host, port) = prompt.rsplit_once(':')?;
        Some(self.node_at(host, port.parse().ok()?)?.id)
    }

    /// The nodes in lines such as `10.0.0.1:6379> INFO`; `None` if one is not in the list.
    fn nodes_in_prompts(&self, part: &Part<'_>) -> Option<Vec<NodeId>> {
        let mut nodes = Vec::new();
        for (prompt, command) in part.lines.iter().filter_map(|line| line.split_once("> ")) {
            if command.to_ascii_uppercase().starts_with("INFO") {
                nodes.push(self.node_of_prompt(prompt)?);
            }
        }
        nodes.dedup();
        Some(nodes)
    }

    /// A loop can print `CLUSTER MYID` before or after each `INFO`. The order of the nodes is the same either way.
    fn replies_to_myid(&self, part: &Part<'_>) -> Vec<NodeId> {
        let lines = part.lines.iter();
        let ids = lines.filter_map(|line| NodeId::from_hex(line.as_bytes()).ok());
        ids.filter(|id| self.nodes.iter().any(|node| node.id == *id))
            .collect()
    }
}

/// Whether a word can name a field of `INFO`. Prompts have colons too.
fn is_field(word: &str) -> bool {
    // A server repeats this one for each module.
    word != "module"
        && word
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

fn parts(text: &str) -> Vec<Part<'_>> {
    let (mut parts, mut current) = (Vec::new(), Part::default());
    for line in text.lines().map(str::trim) {
        match first_line_of_reply(line) {
            Some(next) => parts.push(std::mem::replace(&mut current, next)),
            None => current.lines.push(line),
        }
    }
    parts.push(current);
    parts
}

/// Reads a line such as `10.0.0.1:6379: # Server`.
fn first_line_of_reply(line: &str) -> Option<Part<'_>> {
    let (address, rest) = line
        .split_once(": ")
        .filter(|(address, _)| !address.contains([' ', '#']))?;
    let (host, port) = address.rsplit_once(':')?;
    Some(Part {
        sender: Some((host, port.parse().ok()?)),
        lines: vec![rest.trim()],
    })
}

/// A loop over the nodes prints their replies with nothing between them. A name that comes again begins the next one.
fn split_at_repetition<T: Ord + Clone>(pairs: impl Iterator<Item = (T, T)>) -> Vec<Vec<(T, T)>> {
    let (mut replies, mut current, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (name, value) in pairs {
        if seen.contains(&name) {
            replies.push(std::mem::take(&mut current));
            seen.clear();
        }
        seen.insert(name.clone());
        current.push((name, value));
    }
    replies.extend((!current.is_empty()).then_some(current));
    replies
}
