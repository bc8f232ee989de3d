//! What failed, and the commands that repeat it.

use crate::document::{Block, Section};
use crate::results::summary::{Failure, Summary};
use crate::text::counted;

/// The limit for the seeds whose failures are shown, and again for those that are only named.
const MOST_SEEDS: usize = 10;

pub(super) fn section(summary: &Summary) -> Section {
    let blocks = if summary.runs.len() == 1 {
        of_one_run(summary)
    } else {
        of_seeds(summary)
    };
    Section::indented("Failures", blocks)
}

fn of_one_run(summary: &Summary) -> Vec<Block> {
    let failures = summary.failures_by_seed().into_iter();
    let failures = failures.flat_map(|(_, failures)| failures);
    let mut blocks = Vec::from_iter(failures.flat_map(|failure| words(None, failure)));
    blocks.extend(
        summary.failures.first().map(|worst| {
            Block::labelled("reproduce it with:", [Block::Code(worst.repeat.clone())])
        }),
    );
    blocks
}

fn of_seeds(summary: &Summary) -> Vec<Block> {
    let mut shown = summary.failed_seeds();
    shown.truncate(MOST_SEEDS);
    let (mut blocks, mut others) = (Vec::new(), Vec::new());
    for (seed, failures) in summary.failures_by_seed() {
        if let Some(seed) = seed.filter(|seed| !shown.contains(seed)) {
            others.push(seed);
        } else if let Some(first) = failures.first() {
            blocks.extend(failures.iter().flat_map(|failure| words(seed, failure)));
            blocks.push(Block::indented([Block::Code(first.repeat.clone())]));
        }
    }
    blocks.extend((!others.is_empty()).then(|| other_seeds(&others)));
    blocks
}

/// Further lines are what a process has printed.
fn words(seed: Option<u64>, failure: &Failure) -> Vec<Block> {
    let label = seed.map_or_else(String::new, |seed| format!("seed {seed}: "));
    let (first, printed) = failure
        .words
        .split_once('\n')
        .unwrap_or((&failure.words, ""));
    let mut blocks = vec![Block::paragraph(label + first)];
    blocks.extend((!printed.is_empty()).then(|| Block::Code(printed.to_owned())));
    blocks
}

fn other_seeds(seeds: &[u64]) -> Block {
    let mut names: Vec<_> = seeds.iter().take(MOST_SEEDS).map(u64::to_string).collect();
    names.extend((seeds.len() > MOST_SEEDS).then(|| "...".to_owned()));
    let count = counted(seeds.len() as u64, "more seed");
    Block::paragraph(format!("{count} failed: {}", names.join(", ")))
}
