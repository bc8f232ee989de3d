//! The table of the failures in the terminal, with its footnotes.

use std::mem::discriminant;

use super::{Loss, PlacedNode, Rehearsal, Rehearsed};
use crate::diagnostics::{RealNames, Sentence};
use crate::document::Block;
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, wrapped};

/// Up to this size, the addresses of all nodes are listed.
const FEW_NODES: usize = 9;

/// Of the failures with about the same result, only the first has a row.
pub(super) fn overview(failures: &[Rehearsed], names: &RealNames) -> Vec<Block> {
    let mut groups: Vec<(Rehearsed, usize)> = Vec::new();
    for failure in failures.iter().map(without_guessed_loss) {
        let effect = failure.result.effect;
        let same = groups.iter_mut().find(|(row, _)| {
            let known = row.result.effect;
            known.with_clear_differences_of(effect) == known
                && discriminant(&known.loss) == discriminant(&effect.loss)
                && row.notes == failure.notes
        });
        match same {
            Some((_, others)) => *others += 1,
            None => groups.push((failure, 0)),
        }
    }
    let rows = groups.into_iter().map(|(mut row, others)| {
        row.name
            .extend((others > 0).then(|| format!(" (+{others} similar)")));
        row
    });
    render(&rows.collect::<Vec<_>>(), Columns::Worst, names)
}

/// The short table announces no loss of data that only an assumed setting causes.
fn without_guessed_loss(failure: &Rehearsed) -> Rehearsed {
    let mut failure = failure.clone();
    if failure.result.effect.loss.is_grave() && !failure.least_effect().loss.is_grave() {
        failure.result.effect.loss = Loss::Unknown;
    }
    failure
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Columns {
    Worst,
    TypicalAndWorst,
}

pub(super) fn table(failures: &[Rehearsed], names: &RealNames) -> Vec<Block> {
    render(failures, Columns::TypicalAndWorst, names)
}

fn render(failures: &[Rehearsed], columns: Columns, names: &RealNames) -> Vec<Block> {
    let mut heads = vec![("if", Side::Left), ("writes stop", Side::Right)];
    heads.extend((columns == Columns::TypicalAndWorst).then_some(("at worst", Side::Right)));
    heads.push(("writes lost", Side::Left));
    let mut table = Table::new(&heads);
    let mut notes: Vec<&Sentence> = Vec::new();
    let first = usize::from(columns == Columns::Worst);
    let rows: Vec<_> = failures
        .iter()
        .map(|failure| cells(failure, &mut notes)[first..].to_vec())
        .collect();
    let widths = heads[1..].iter().enumerate().map(|(column, (head, _))| {
        let cells = rows.iter().map(|row| row[column].len());
        cells.fold(head.len(), usize::max)
    });
    // Two spaces come before each column. A longer name continues in the next line, with two more.
    let name_columns = TERMINAL_WIDTH.saturating_sub(2 * heads.len() + 2 + widths.sum::<usize>());
    for (failure, mut cells) in failures.iter().zip(rows) {
        for (number, part) in wrapped(&failure.name.shown(names), name_columns)
            .lines()
            .enumerate()
        {
            let indent = if number == 0 { "" } else { "  " };
            table.row(
                [format!("{indent}{part}")]
                    .into_iter()
                    .chain(std::mem::take(&mut cells))
                    .collect(),
            );
        }
    }
    let mut blocks = vec![Block::table(table, 1)];
    blocks.extend(legend(failures).map(Block::sentences));
    blocks.extend(
        (1..)
            .zip(notes)
            .map(|(number, note)| Block::item(format!("[{number}]"), note)),
    );
    blocks
}

fn legend(failures: &[Rehearsed]) -> Option<String> {
    let has = |is_meant: fn(&Rehearsed) -> bool| failures.iter().any(is_meant);
    let meanings = [
        has(|row| {
            matches!(
                row.result.effect.loss,
                Loss::Writes { .. } | Loss::Unsaved { .. }
            )
        })
        .then_some("Lost: one shard's writes of that time."),
        has(|row| !row.otherwise.is_empty()).then_some("?: depends on an open question."),
    ];
    let meanings: Vec<_> = meanings.into_iter().flatten().collect();
    (!meanings.is_empty()).then(|| meanings.join(" "))
}

fn cells<'a>(failure: &'a Rehearsed, notes: &mut Vec<&'a Sentence>) -> [String; 3] {
    let effect = failure.result.effect;
    let others = || failure.otherwise.iter().map(|case| case.effect);
    let [typical, mut worst] = effect.stop.cells();
    let mut lost = effect.loss.cell();
    worst.extend(
        others()
            .any(|other| other.stop != effect.stop)
            .then_some('?'),
    );
    lost.extend(
        others()
            .any(|other| other.loss != effect.loss && effect.loss != Loss::Unknown)
            .then_some('?'),
    );
    [typical, worst, lost + &footnote_marks(failure, notes)]
}

/// Adds the notes of a failure to those of the table.
fn footnote_marks<'a>(failure: &'a Rehearsed, notes: &mut Vec<&'a Sentence>) -> String {
    let mut marks = Vec::new();
    for note in &failure.notes {
        let index = notes
            .iter()
            .position(|known| *known == note)
            .unwrap_or(notes.len());
        if index == notes.len() {
            notes.push(note);
        }
        marks.push((index + 1).to_string());
    }
    if marks.is_empty() {
        String::new()
    } else {
        format!(" [{}]", marks.join(","))
    }
}

/// Which real nodes the names stand for. The page has all.
pub(super) fn addresses(rehearsal: &Rehearsal) -> Option<Block> {
    let is_named = |node: &&PlacedNode| {
        let has_row = rehearsal
            .failures
            .iter()
            .any(|failure| failure.node.as_ref() == Some(&node.name));
        rehearsal.nodes.len() <= FEW_NODES || node.state.is_some() || has_row
    };
    let known = rehearsal.nodes.iter().filter(is_named).filter_map(|node| {
        let address = node
            .address
            .as_ref()
            .filter(|address| !address.starts_with(':'))?;
        Some(format!("{} is {address}", node.name))
    });
    let known: Vec<_> = known.collect();
    (!known.is_empty()).then(|| Block::sentences(format!("{}.", known.join(", "))))
}
