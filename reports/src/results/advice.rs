//! Advice as people read it. Only `redrill::advice` makes it, from a change that has run.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::diagnostics::{NextStep, Sentence, sentence};
use crate::document::{Block, Section};
use crate::results::summary::command_line;

/// Said once wherever commands are printed.
const HOW_TO_RUN: &str = "With a password, set REDISCLI_AUTH. Paste all lines at once: they stop by themselves if a \
                              command is refused or a wait takes too long.";

pub(crate) const WITH_CHECKS: &str = "The commands with their checks, for a shell";

/// A change that has been tried in the simulation.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Advice {
    /// What to do, as a sentence without its full stop.
    pub title: Sentence,
    /// What it helps with, what it costs, and what redrill could not try.
    pub notes: Vec<Sentence>,
    /// Lines for a POSIX shell, with real names. They belong together, and end with a status other than 0 if they stop early.
    pub commands: Vec<String>,
    /// The notes that the reader must see before acting, such as those about data.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cautions: Vec<Sentence>,
    /// What the commands change, such as `r1> CLUSTER FAILOVER`. These lines lack the checks, and are not for a shell.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Sentence>,
    /// The commands as a file for `sh`. With `--check`, it only reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<String>,
}

impl Advice {
    #[must_use]
    pub fn new(title: impl Into<Sentence>) -> Self {
        Self {
            title: title.into(),
            ..Self::default()
        }
    }

    /// Adds a note that is never left out.
    pub fn warn(&mut self, caution: Sentence) {
        self.notes.push(caution.clone());
        self.cautions.push(caution);
    }

    /// `file` is where its script is, if that was written.
    #[must_use]
    pub fn next_step(&self, file: Option<&Path>) -> NextStep {
        let details = self
            .notes
            .iter()
            .filter(|note| !self.cautions.contains(note));
        NextStep {
            when: None,
            action: self.title.clone(),
            cautions: self.cautions.clone(),
            changes: self.changes.clone(),
            commands: file.map(check_command).into_iter().collect(),
            details: details.cloned().collect(),
            of_plan: None,
        }
    }

    pub fn sentences_mut(&mut self) -> impl Iterator<Item = &mut Sentence> {
        let lists = [&mut self.notes, &mut self.cautions, &mut self.changes];
        lists.into_iter().flatten().chain([&mut self.title])
    }

    /// The repair of a run. `file` is where its script is, if that was written.
    #[must_use]
    pub fn section(&self, file: Option<&Path>, details: bool) -> Section {
        let mut step = self.next_step(file);
        let notes = Sentence::join(std::mem::take(&mut step.details), " ");
        // The notes can say what the script needs, so its command comes after them.
        let commands = std::mem::take(&mut step.commands).into_iter();
        let below_notes = [
            Block::Paragraph(notes),
            Block::indented(commands.map(Block::Command)),
        ];
        let mut blocks = vec![step.block(details), Block::indented(below_notes)];
        if details || self.script.is_none() {
            let lines = Block::indented([Block::Code(self.commands.join("\n"))]);
            let how = Block::paragraph(format!(
                "The same repair, to paste into a shell. {HOW_TO_RUN}"
            ));
            blocks.push(Block::Indented(
                self.folded_commands(WITH_CHECKS, vec![how, lines]),
            ));
        }
        Section::new("Repair", blocks)
    }

    pub(crate) fn commands_block(&self, title: &'static str) -> Block {
        let lines = (!self.commands.is_empty()).then(|| Block::Code(self.commands.join("\n")));
        Block::Indented(self.folded_commands(title, lines.into_iter().collect()))
    }

    /// Without `changes`, only the commands say what is done, so they stay in sight.
    fn folded_commands(&self, title: &'static str, blocks: Vec<Block>) -> Vec<Block> {
        if self.changes.is_empty() {
            return blocks;
        }
        vec![Block::Folded(title, blocks)]
    }

    /// The commands are indented, so that no text in them can end their block.
    #[must_use]
    pub fn markdown(&self) -> String {
        let words = sentence!("{}. {}", self.title, Sentence::join(&self.notes, " ")).in_drill();
        let lines = self.commands.iter().flat_map(|it| it.lines());
        let code: String = lines.map(|it| format!("    {it}\n")).collect();
        format!(
            "{}\n\n{code}",
            crate::text::escape::markdown(words.trim_end())
        )
    }
}

/// The first command for a script of a plan or a repair.
#[must_use]
pub fn check_command(script: &Path) -> String {
    let path = command_line(&[script.display().to_string()]);
    format!("sh {path} --check   # then without --check")
}
