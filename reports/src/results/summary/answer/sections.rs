//! An answer as the sections of a document.

use super::{Answer, Label, Row};
use crate::diagnostics::Tone;
use crate::document::{Block, Section};
use crate::results::summary::DrillOutcome;
use crate::results::words::paragraph;

const LABEL_WIDTH: usize = 9;

impl Label {
    /// With a command or a path.
    #[must_use]
    pub fn line(self, text: &str) -> String {
        format!("{:LABEL_WIDTH$}{text}\n", self.word())
    }

    const fn word(self) -> &'static str {
        match self {
            Self::Error => "Error",
            Self::Why => "Why",
            Self::Clients => "Clients",
            Self::Also => "Also",
            Self::Note => "Note",
            Self::ToDo => "To do",
            Self::Repeat => "Repeat",
            Self::Drill => "Drill",
            Self::Lab => "Lab",
            Self::Report => "Report",
            Self::More => "More",
        }
    }
}

impl Answer {
    /// All but the [verdict](Self::verdict_section), which comes after whatever a command adds.
    #[must_use]
    pub fn sections(&self) -> Vec<Section> {
        let mut program = self.program_section();
        let mut lead = Section::untitled([Block::paragraph(paragraph(&self.lead))]);
        // The lead tells a program that is stuck, and its output follows that.
        if self.program.is_none() {
            lead.blocks.append(&mut program.blocks);
        }
        [program, lead].into_iter().chain(self.why()).collect()
    }

    /// How the user's code has failed, and what it printed.
    pub(crate) fn program_section(&self) -> Section {
        let failure = Block::paragraph(paragraph(&self.program));
        Section::untitled([failure, Block::Output(self.output.clone())])
    }

    /// The story and the rows.
    pub(crate) fn why(&self) -> [Section; 2] {
        let mut story = vec![Block::paragraph(paragraph(&self.heading))];
        story.extend(self.events.iter().map(|events| Block::Event {
            at_ms: events.at_ms,
            done_ms: events.done_ms,
            text: paragraph(&events.sentences).into(),
        }));
        let rows = self.rows.chunk_by(|one, next| one.label == next.label);
        let rows = rows.map(|same| {
            let blocks = same.iter().flat_map(Row::blocks);
            Block::in_column(same[0].label.word(), LABEL_WIDTH, blocks)
        });
        [Section::untitled(story), Section::untitled(rows)]
    }

    pub(crate) const fn verdict_word(&self) -> &'static str {
        match self.outcome {
            DrillOutcome::Pass => "PASS",
            DrillOutcome::Inconclusive => "INCONCLUSIVE",
            DrillOutcome::ExpectationMissed => "MISSED",
            DrillOutcome::InvariantBroken => "BROKEN",
        }
    }

    #[must_use]
    pub fn verdict_section(&self) -> Section {
        let tone = match self.outcome {
            DrillOutcome::Pass if !self.has_lost_data => Tone::Good,
            DrillOutcome::Pass | DrillOutcome::Inconclusive => Tone::Doubt,
            DrillOutcome::ExpectationMissed | DrillOutcome::InvariantBroken => Tone::Bad,
        };
        let why = paragraph(&self.verdict);
        Section::untitled([Block::verdict(tone, self.verdict_word(), why)])
    }
}

impl Row {
    fn blocks(&self) -> impl Iterator<Item = Block> {
        let text = (!self.sentences.is_empty()).then(|| paragraph(&self.sentences));
        let lines = self.lines.iter().cloned().map(Block::Code);
        text.map(Block::paragraph).into_iter().chain(lines)
    }
}
