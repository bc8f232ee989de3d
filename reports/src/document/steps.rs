//! What to do, as blocks. Without `details`, long lists are cut short, but no caution is left out.

use super::{Block, Section};
use crate::diagnostics::{NextStep, Sentence, Tone};

const MOST_CHANGES: usize = 4;

impl NextStep {
    /// The action, with all else indented below it.
    #[must_use]
    pub fn block(&self, details: bool) -> Block {
        let action = Block::Paragraph(self.sentence());
        Block::indented([action, Block::Indented(self.below_action(details))])
    }

    /// The same behind a label, such as `To find out:`.
    pub(super) fn labelled(&self, label: impl Into<Sentence>, details: bool) -> Block {
        let action = Block::labelled(label, [Block::Paragraph(self.sentence())]);
        Block::indented([action, Block::Indented(self.below_action(details))])
    }

    pub(super) fn as_next(&self, details: bool) -> Block {
        self.labelled(Sentence::toned(Tone::Strong, "next:"), details)
    }

    /// Cautions come before the commands.
    fn below_action(&self, details: bool) -> Vec<Block> {
        let mut blocks = Vec::from_iter(self.cautions.iter().cloned().map(Block::Caution));
        blocks.extend(details.then(|| folded("More about this step", &self.details)));
        let changes = first_of(&self.changes, MOST_CHANGES, details);
        blocks.push(Block::indented([changes]));
        blocks.extend(self.commands.iter().cloned().map(Block::Command));
        blocks
    }
}

impl Block {
    /// Steps in their order. Those with a condition at the end are alternatives, and get no number.
    #[must_use]
    pub fn numbered(steps: &[NextStep], details: bool) -> Vec<Self> {
        let (own, others) = NextStep::split_way(steps);
        let own = (1..).zip(own).map(|(number, step)| {
            let action = [Self::Paragraph(step.sentence())].into_iter();
            let blocks = action.chain(step.below_action(details));
            Self::indented([Self::labelled(format!("{number}."), blocks)])
        });
        let others = others.iter().map(|step| step.block(details));
        own.chain(others).collect()
    }
}

impl Section {
    #[must_use]
    pub fn to_end_outage(steps: &[NextStep], details: bool) -> Self {
        Self::new("To end the outage:", Block::numbered(steps, details))
    }
}

pub(super) fn folded(title: &'static str, paragraphs: &[Sentence]) -> Block {
    Block::Folded(title, paragraphs.iter().map(Block::paragraph).collect())
}

/// The first items, and the number of the others. One more item is no longer than the line that would count it.
pub(super) fn select<T>(all: &[T], most: usize, details: bool) -> (&[T], usize) {
    if details || all.len() <= most + 1 {
        (all, 0)
    } else {
        (&all[..most], all.len() - most)
    }
}

pub(super) fn first_of(all: &[Sentence], most: usize, details: bool) -> Block {
    let (shown, more) = select(all, most, details);
    let more = (more > 0).then(|| format!("and {more} more").into());
    Block::list(shown.iter().cloned().chain(more))
}
