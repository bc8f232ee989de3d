//! The repair of a cluster that stayed down: what it changes, and where its script is.

use std::path::Path;

use redrill_reports::diagnostics::{Block, Section, Sentence};
use redrill_reports::summary::Summary;

use super::Page;
use crate::files::REPAIR_SCRIPT;

impl Page {
    pub(super) fn repair(&mut self, summary: &Summary, folder: Option<&Path>) {
        let Some(repair) = summary.repair() else {
            return;
        };
        self.title("Repair");
        // Results of older releases have only the lines for a shell.
        if repair.script.is_none() {
            self.text += &repair.text("");
            return;
        }
        let file = folder.map(|folder| folder.join(REPAIR_SCRIPT));
        let mut step = repair.next_step(file.as_deref());
        let notes = Sentence::join(std::mem::take(&mut step.details), " ");
        // The notes can say what the script needs, so its command comes after them.
        let commands = std::mem::take(&mut step.commands).into_iter();
        let mut blocks = vec![Block::Step(step)];
        blocks.extend((!notes.is_empty()).then_some(Block::Sentences(notes)));
        blocks.extend(commands.map(|line| Block::Lines(format!("    $ {line}\n"))));
        if file.is_none() {
            blocks.push(Block::sentences(format!(
                "For {REPAIR_SCRIPT}, add --out with a new folder. Run the script with --check first."
            )));
        }
        if self.view.details {
            blocks.push(Block::Sentences(
                "The same repair, to paste into a shell:".into(),
            ));
            let lines = repair.commands.iter().map(|line| format!("    {line}\n"));
            blocks.push(Block::Lines(lines.collect()));
        }
        self.text += &Section::new("", blocks).text(self.view);
    }
}
