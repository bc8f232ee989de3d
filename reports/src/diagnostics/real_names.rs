//! Puts the real names of nodes into sentences that have the names of a drill.
//!
//! An import names nodes by their roles, so `r1` is another node after a failover. Drills and JSON need these names, and
//! many sentences come from simulated runs. So all sentences are made with them, and we replace them once, before the
//! text is wrapped for people. The price is that we must tell a node from other words: see [`RealNames::prose`].

use indexmap::IndexMap;

use super::naming::{Identity, name_all};
use super::{Block, Diagnostic, NextStep, Screen, Section, codes};

/// By its name in the drill, the real name of each node. It is empty for a drill that a person has written.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RealNames(IndexMap<String, String>);

/// What the words so far say about the next one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Context {
    Prose,
    /// It names a host, a zone or a file.
    Value,
    /// It is in a list of hosts or zones.
    Values,
    /// Such a list goes on only with "and".
    AfterValues,
    /// It is between backticks.
    Code,
}

impl Context {
    fn after(self, word: &str) -> Self {
        let has_backtick = word.matches('`').count() % 2 == 1;
        if has_backtick != (self == Self::Code) {
            return Self::Code;
        }
        match (self, word.trim_start_matches('(').to_lowercase().as_str()) {
            (_, "host" | "zone" | "file" | "in") | (Self::AfterValues, "and") => Self::Value,
            (_, "hosts" | "zones") => Self::Values,
            (Self::Values, _) if word.ends_with(',') => Self::Values,
            (Self::Values, _) => Self::AfterValues,
            _ => Self::Prose,
        }
    }
}

impl RealNames {
    #[must_use]
    pub fn new(nodes: &[Identity]) -> Self {
        let pairs = nodes
            .iter()
            .map(|node| node.name.clone())
            .zip(name_all(nodes));
        Self(pairs.filter(|(name, real)| name != real).collect())
    }

    /// Keeps only some real names. The other nodes have those of the drill then.
    pub fn retain(&mut self, may_show: impl Fn(&str) -> bool) {
        self.0.retain(|_, real| may_show(real));
    }

    #[must_use]
    pub fn of<'a>(&'a self, name: &'a str) -> &'a str {
        self.0.get(name).map_or(name, String::as_str)
    }

    /// Only a whole word between spaces and punctuation is a node, so `m1.log`, `config.m1`, `IP_OF_m1` and `a=m1,r1` stay.
    /// So do `zone r1`, `in r1` and all between backticks. `m1 (192.0.2.1:6379)` does not get its address twice.
    #[must_use]
    pub fn prose(&self, text: &str) -> String {
        let mut shown = String::new();
        let mut context = Context::Prose;
        let mut rest = text;
        // As in `Host a has m1; b has m2.`
        let lists_places = text.starts_with("Host ") || text.starts_with("Zone ");
        while let Some(chunk) = rest.split_inclusive(char::is_whitespace).next() {
            let word = chunk.trim_end();
            let inner = word.trim_start_matches('(');
            let name = inner.trim_end_matches(['.', ',', ';', ':', '?', '!', ')']);
            let name = name.strip_suffix("'s").unwrap_or(name);
            let may_be_node = matches!(context, Context::Prose | Context::AfterValues);
            if may_be_node && let Some(real) = self.0.get(name) {
                let start = word.len() - inner.len();
                shown.extend([&word[..start], real]);
                rest = &rest[start + name.len()..];
                rest = rest.strip_prefix(&format!(" ({real})")).unwrap_or(rest);
            } else {
                shown += chunk;
                rest = &rest[chunk.len()..];
            }
            context = if lists_places && word.ends_with(';') {
                Context::Value
            } else {
                context.after(word)
            };
        }
        shown
    }

    pub fn rename<'a>(&self, sentences: impl IntoIterator<Item = &'a mut String>) {
        for text in sentences {
            *text = self.prose(text);
        }
    }

    #[must_use]
    pub fn diagnostics(&self, all: &[Diagnostic]) -> Vec<Diagnostic> {
        let mut all = all.to_vec();
        // Without nodes, these name files and quote them.
        for found in all
            .iter_mut()
            .filter(|found| found.code != codes::UNREAD_INPUT || !found.nodes.is_empty())
        {
            self.rename(found.consequence.iter_mut().chain([&mut found.title]));
            self.rename(found.nodes.iter_mut().chain(&mut found.evidence));
            self.rename(found.cautions.iter_mut().chain(&mut found.details));
            for copy in &mut found.copies {
                self.rename([&mut copy.shard, &mut copy.node]);
            }
            for step in &mut found.next_steps {
                self.rename_step(step);
            }
        }
        all
    }

    pub(crate) fn rename_step(&self, step: &mut NextStep) {
        self.rename(step.when.iter_mut().chain([&mut step.action]));
        self.rename(step.cautions.iter_mut().chain(&mut step.details));
        self.rename_changes(&mut step.changes);
    }

    /// In `r1> CLUSTER REPLICATE <id of m2>`, only the prompt and the placeholders have nodes.
    pub(crate) fn rename_changes(&self, changes: &mut [String]) {
        let part = |(index, part): (usize, &str)| match part.rsplit_once('<') {
            Some((words, placeholder)) => format!("{words}<{}", self.prose(placeholder)),
            None if index == 0 => self.prose(part),
            None => part.to_owned(),
        };
        for line in changes {
            let parts: Vec<_> = line.split('>').enumerate().map(part).collect();
            *line = parts.join(">");
        }
    }

    /// The comments and messages among lines for a shell. They are quoted already, so they get only harmless names.
    pub(crate) fn rename_messages(&self, lines: &mut [String]) {
        let mut harmless = self.clone();
        let is_harmless = |letter: char| letter.is_ascii_alphanumeric() || "-_.:/".contains(letter);
        harmless.retain(|real| real.chars().all(is_harmless));
        for line in lines {
            if ["# ", "echo "]
                .iter()
                .any(|start| line.trim_start().starts_with(start))
            {
                let parts: Vec<_> = line.split('\'').map(|part| harmless.prose(part)).collect();
                *line = parts.join("'");
            }
        }
    }

    /// For a result that points to a drill, or to the report of a run.
    #[must_use]
    pub fn legend(&self) -> Option<String> {
        let pairs: Vec<_> = self
            .0
            .iter()
            .map(|(name, real)| format!("{name} is {real}"))
            .collect();
        let start = "In drills, in the reports of their runs and in JSON";
        (!pairs.is_empty()).then(|| format!("{start}, {}.", pairs.join(", ")))
    }
}

impl Screen {
    /// With the legend in its details. A table has its layout already, so it must have got its names before.
    #[must_use]
    pub fn with_real_names(mut self, names: &RealNames) -> Self {
        self.answer.diagnostics = names.diagnostics(&self.answer.diagnostics);
        let sections = self.sections.iter_mut().chain(&mut self.details);
        for block in sections.flat_map(|section| &mut section.blocks) {
            match block {
                Block::Paragraph(text) | Block::Sentences(text) | Block::Item { text, .. } => {
                    names.rename([text])
                }
                Block::Step(step) | Block::Next(step) => names.rename_step(step),
                Block::Lines(_) => {}
            }
        }
        self.details
            .push(Section::new("", names.legend().map(Block::Paragraph)));
        self
    }
}
