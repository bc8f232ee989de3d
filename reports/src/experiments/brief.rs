//! The words of a search or a tuning, for the terminal and for its page.

use super::trials::{Trials, unseen_share};
use crate::diagnostics::{Sentence, Tone};
use crate::document::{Block, Document, Section};
use crate::results::summary::DrillOutcome;
use crate::text::counted;

/// A result that fits on a screen.
#[derive(Clone, Debug)]
pub struct Brief {
    /// What was simulated, such as the name of the drill.
    pub(crate) name: String,
    pub(crate) outcome: DrillOutcome,
    /// The answer, in a sentence or two.
    pub(crate) headline: String,
    /// Each is a section of its own.
    pub(crate) blocks: Vec<Block>,
    pub(crate) details: Vec<Block>,
}

impl Brief {
    #[must_use]
    pub const fn outcome(&self) -> DrillOutcome {
        self.outcome
    }

    #[must_use]
    pub fn text(&self, color: bool, details: bool) -> String {
        let tone = match self.outcome {
            DrillOutcome::Pass => Tone::Good,
            DrillOutcome::Inconclusive | DrillOutcome::ExpectationMissed => Tone::Doubt,
            DrillOutcome::InvariantBroken => Tone::Bad,
        };
        let headline = Block::Paragraph(Sentence::toned(tone, &self.headline));
        let mut document = self.below_headline();
        document.sections.insert(0, Section::untitled([headline]));
        if details {
            document.sections.extend(self.details().sections);
        }
        document.text(color)
    }

    pub(crate) fn below_headline(&self) -> Document {
        sections(&self.blocks)
    }

    pub(crate) fn details(&self) -> Document {
        sections(&self.details)
    }
}

fn sections(blocks: &[Block]) -> Document {
    Document::new(
        blocks
            .iter()
            .map(|block| Section::untitled([block.clone()])),
    )
}

/// Indented, and each begins a line.
pub(crate) fn paragraphs(texts: Vec<String>) -> Block {
    Block::indented(texts.into_iter().map(Block::paragraph))
}

/// Each command below what it shows.
pub(crate) fn commands(all: impl IntoIterator<Item = (String, String)>) -> Block {
    Block::indented(all.into_iter().flat_map(|(about, command)| {
        let command = Block::indented([Block::Code(command)]);
        [Block::paragraph(about), command]
    }))
}

/// Runs that broke an invariant or could not be judged, and missing parts.
pub(crate) fn troubles(trials: &Trials) -> Vec<Block> {
    let kinds = [
        (DrillOutcome::InvariantBroken, "failed a check"),
        (DrillOutcome::Inconclusive, "could not be judged"),
    ];
    let runs = kinds.into_iter().filter_map(|(outcome, what)| {
        let (point, run, count) = trials.first(outcome)?;
        let (count, why) = (counted(count as u64, "run"), run.why.as_deref()?);
        let about = format!("{count} {what}. The first: {why}");
        Some(commands([(about, point.repeat(run.seed))]))
    });
    let missing = trials.missing_parts().map(|missing| {
        Block::sentences(format!(
            "INCOMPLETE  {missing}; `redrill merge` combines the parts"
        ))
    });
    runs.chain(missing).collect()
}

/// With fewer runs, more than a quarter of all cases can be worse than the worst that ran.
const FEWEST_RUNS: usize = 10;

/// How far one can trust that something happened in none of these runs. `usual` is the default of `--seeds`.
pub(crate) fn how_sure(runs: usize, usual: usize) -> String {
    let counted_runs = counted(runs as u64, "run");
    if runs < FEWEST_RUNS {
        format!(
            "With {counted_runs} for each value, these figures are too rough to rely on. Add --seeds {usual}."
        )
    } else {
        format!(
            "Each value had {counted_runs}, so up to {} of real cases can still be worse (95 % confidence).",
            share_below(unseen_share(runs))
        )
    }
}

/// `4.9 %`, rounded up because it is an upper bound.
fn share_below(share: f64) -> String {
    match share * 100.0 {
        small if small < 1.0 => format!("{:.2} %", (small * 100.0).ceil() / 100.0),
        percent => format!("{:.0} %", percent.ceil()),
    }
}
