//! A comparison for the terminal.

use redrill_operate::verify::{Comparison, Estimate, FEWEST_RUNS, Row};
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, counted, in_unit, span, wrapped};
use redrill_sim::scenario::Unit;

/// Whether they agree, in one sentence.
pub(super) fn verdict(comparison: &Comparison) -> String {
    let Comparison { servers, .. } = comparison;
    let both = format!("the built-in {} and {servers}", comparison.engine);
    let seeds = counted(comparison.real_runs as u64, "seed");
    let sentence = match &comparison.differences()[..] {
        [] if comparison.is_conclusive() => {
            format!("AGREE  {both} behave alike, as far as {seeds} can show.")
        }
        [] if comparison.interrupted => {
            format!("INCONCLUSIVE  the comparison of {both} was interrupted after {seeds}.")
        }
        [] => format!("INCONCLUSIVE  it takes {FEWEST_RUNS} seeds to compare {both}, not {seeds}."),
        [clearest, others @ ..] => {
            let others = match others.len() as u64 {
                0 => String::new(),
                count => format!(", and in {}", counted(count, "other row")),
            };
            format!("DIFFER  {both} differ in {}{others}.", difference(clearest))
        }
    };
    wrapped(&sentence, TERMINAL_WIDTH) + "\n"
}

pub(super) fn difference(row: &Row) -> String {
    let [built_in, real] = [row.built_in, row.real].map(|it| value(it, row.unit));
    match row.is_event {
        true => format!("\"{}\" ({built_in} of the runs against {real})", row.name),
        false => format!("{} ({built_in} against {real})", row.name),
    }
}

/// The medians of the measures, and the shares of the events.
pub(super) fn tables(comparison: &Comparison) -> String {
    let table = |title: &str, is_event: bool| {
        let mut table = Table::new(&[
            (title, Side::Left),
            ("built-in", Side::Right),
            ("95 %", Side::Left),
            ("real", Side::Right),
            ("95 %", Side::Left),
            ("", Side::Left),
        ]);
        let rows = comparison.rows.iter().filter(|it| it.is_event == is_event);
        rows.clone().for_each(|row| table.row(cells(row)));
        let text = table.render_within(TERMINAL_WIDTH, "", 1);
        rows.count().checked_sub(1).map(|_| format!("\n{text}"))
    };
    let tables = [table("median", false), table("share of runs", true)];
    let has_marks = comparison.rows.iter().any(|row| row.differs);
    let legend = has_marks.then(|| "\n* differs by more than chance explains\n".to_owned());
    tables.into_iter().chain([legend]).flatten().collect()
}

fn cells(row: &Row) -> Vec<String> {
    vec![
        row.name.clone(),
        value(row.built_in, row.unit),
        interval(row.built_in, row.unit),
        value(row.real, row.unit),
        interval(row.real, row.unit),
        if row.differs { "*" } else { "" }.to_owned(),
    ]
}

fn value(estimate: Option<Estimate>, unit: Unit) -> String {
    estimate.map_or_else(|| "none".to_owned(), |it| in_unit(it.value, unit))
}

fn interval(estimate: Option<Estimate>, unit: Unit) -> String {
    let words = |it: Estimate| span(&in_unit(it.low, unit), "-", &in_unit(it.high, unit));
    estimate.map(words).unwrap_or_default()
}
