//! The words of a search or a tuning, for the terminal and for its page.

use super::trials::{Trials, unseen_share};
use crate::results::summary::DrillOutcome;
use crate::text::escape::printable;
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, counted, paint, wrapped};

/// A result that fits on a screen.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Brief {
    /// What was simulated, such as the name of the drill.
    pub(crate) name: String,
    pub(crate) outcome: DrillOutcome,
    /// The answer, in a sentence or two.
    pub(crate) headline: String,
    pub(crate) blocks: Vec<Block>,
    /// The terminal has them only with `--details`.
    pub(crate) details: Vec<Block>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Block {
    /// Each one begins a line.
    Sentences(Vec<String>),
    Table {
        columns: Vec<(String, Side)>,
        rows: Vec<Vec<String>>,
    },
    /// Each command with what it shows. Commands are never wrapped.
    Commands(Vec<(String, String)>),
}

impl Brief {
    #[must_use]
    pub const fn outcome(&self) -> DrillOutcome {
        self.outcome
    }

    /// At most 80 columns wide, except for commands.
    #[must_use]
    pub fn text(&self, color: bool, details: bool) -> String {
        let colour = match self.outcome {
            DrillOutcome::Pass => "green.bold",
            DrillOutcome::Inconclusive | DrillOutcome::ExpectationMissed => "yellow.bold",
            DrillOutcome::InvariantBroken => "red.bold",
        };
        let headline = wrapped(&printable(&self.headline), TERMINAL_WIDTH);
        let details = self.details.iter().filter(|_| details);
        let blocks = self.blocks.iter().chain(details);
        let blocks: Vec<String> = blocks
            .map(|block| printable(&block.text()).into())
            .collect();
        format!(
            "{}\n\n{}",
            paint(color, colour, &headline),
            blocks.join("\n")
        )
    }
}

impl Block {
    pub(crate) fn sentence(text: impl Into<String>) -> Self {
        Self::Sentences(vec![text.into()])
    }

    fn text(&self) -> String {
        let line = |text: &str| wrapped(&format!("  {text}"), TERMINAL_WIDTH) + "\n";
        match self {
            Self::Sentences(sentences) => sentences.iter().map(|text| line(text)).collect(),
            Self::Table { columns, rows } => {
                let columns = columns.iter().map(|(title, side)| (title.as_str(), *side));
                let mut table = Table::new(&columns.collect::<Vec<_>>());
                for row in rows {
                    table.row(row.clone());
                }
                table.render_within(TERMINAL_WIDTH, "  ", 1)
            }
            Self::Commands(commands) => {
                let commands = commands.iter();
                commands
                    .map(|(about, command)| format!("{}    {command}\n", line(about)))
                    .collect()
            }
        }
    }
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
        Some(Block::Commands(vec![(about, point.repeat(run.seed))]))
    });
    let missing = trials.missing_parts().map(|missing| {
        Block::sentence(format!(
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
