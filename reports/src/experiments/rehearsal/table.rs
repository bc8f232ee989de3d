//! The table of the failures in the terminal, with its footnotes.

use super::text::line;
use super::{PlacedNode, Rehearsal, Rehearsed, Stop};
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, wrapped};

/// The indent and the gaps between the columns.
const SPACES: usize = 8;

const HEADS: [&str; 3] = ["writes stop", "at worst", "lost"];

/// Up to this size, the addresses of all nodes are listed.
const FEW_NODES: usize = 9;

pub(super) fn table(failures: &[Rehearsed]) -> String {
    let mut table = Table::new(&[
        ("if", Side::Left),
        (HEADS[0], Side::Right),
        (HEADS[1], Side::Right),
        (HEADS[2], Side::Left),
    ]);
    let mut notes: Vec<&String> = Vec::new();
    let rows: Vec<_> = failures
        .iter()
        .map(|failure| cells(failure, &mut notes))
        .collect();
    let width = |column: usize| {
        rows.iter()
            .map(|row| row[column].len())
            .fold(HEADS[column].len(), usize::max)
    };
    // A longer name continues in the next line, with an indent of 2.
    let name_columns = TERMINAL_WIDTH.saturating_sub(SPACES + 2 + (0..3).map(width).sum::<usize>());
    for (failure, mut cells) in failures.iter().zip(rows) {
        for (number, part) in wrapped(&failure.name, name_columns).lines().enumerate() {
            let indent = if number == 0 { "" } else { "  " };
            table.row(
                [format!("{indent}{part}")]
                    .into_iter()
                    .chain(std::mem::take(&mut cells))
                    .collect(),
            );
        }
    }
    let mut text = table.render_within(TERMINAL_WIDTH, "  ", 1);
    for (stop, meaning) in [
        (
            Stop::UntilItReturns,
            "  until back: writes stop until the failed nodes return.\n",
        ),
        (
            Stop::UntilRepaired,
            "  until repair: writes stop until an operator repairs the cluster.\n",
        ),
    ] {
        if failures
            .iter()
            .any(|failure| failure.result.effect.stop == stop)
        {
            text += meaning;
        }
    }
    if failures.iter().any(|failure| !failure.otherwise.is_empty()) {
        text += "  ? depends on an unknown fact, see below.\n";
    }
    text.extend(
        (1..)
            .zip(notes)
            .map(|(number, note)| line(&format!("  [{number}] {note}"))),
    );
    text
}

fn cells<'a>(failure: &'a Rehearsed, notes: &mut Vec<&'a String>) -> [String; 3] {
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
            .any(|other| other.loss != effect.loss)
            .then_some('?'),
    );
    [typical, worst, lost + &footnote_marks(failure, notes)]
}

/// Adds the notes of a failure to those of the table.
fn footnote_marks<'a>(failure: &'a Rehearsed, notes: &mut Vec<&'a String>) -> String {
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
pub(super) fn addresses(rehearsal: &Rehearsal) -> String {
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
    match Vec::from_iter(known).join(", ") {
        none if none.is_empty() => none,
        all => line(&format!("  {all}.")),
    }
}
