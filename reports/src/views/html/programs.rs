//! The commands of the user's programs around each fault, and what happened to them.

use std::collections::BTreeSet;

use litemap::LiteMap;
use maud::{Html, html};
use redrill_sim::judge::programs::{Executed, Fate, fates};
use redrill_sim::log::attempt::{End, Purpose};

use super::RunReport;
use super::sections::Column::{Number, Words};
use super::sections::{seconds_since, table_head};
use crate::drawing::model::{Model, SLOW_US};
use crate::text::{grouped, length};

/// So many commands of a program are shown before and after a fault, and around one that went wrong.
const AROUND_FAULT: usize = 3;
const AROUND_TROUBLE: usize = 1;

/// Beyond this number of rows, only writes that the program is wrong about are shown, and at most as many again.
const MOST_ROWS: usize = 300;

/// Equal attempts of a program, one after another.
struct Row<'a> {
    first: &'a Fate<'a>,
    count: u64,
    last_us: u64,
}

pub(super) fn section(model: &Model, run: &RunReport<'_>) -> Html {
    if model.programs.is_empty() {
        return html! {};
    }
    let fates = fates(run.trace, &run.findings.ledger);
    let mut rows = rows(&fates, model);
    let (count, mut index) = (rows.len(), 0);
    rows.retain(|row| {
        index += 1;
        index <= MOST_ROWS || is_misleading(row.first)
    });
    rows.truncate(2 * MOST_ROWS);
    let faults = model.faults.iter().take(MOST_ROWS).map(|fault| {
        let at_us = fault.span.from_us;
        let row = html! { tr.fault { td { (seconds_since(model, at_us)) } td colspan="5" { b { (fault.words) } } } };
        // A step that waits for a command begins after it.
        ((at_us, 1), row)
    });
    let mut all = Vec::from_iter(
        rows.iter()
            .map(|it| ((it.first.sent_us, 0), row(it, model)))
            .chain(faults),
    );
    all.sort_by_key(|it| it.0);
    html! {
        section aria-labelledby="programs" {
            h2 #programs { "Commands of programs" }
            @for program in &run.measures.programs { p { (program.words()) "." } }
            @if !rows.is_empty() {
                div.events.commands tabindex="0" role="region" aria-labelledby="programs" {
                    table {
                        (table_head(&[Number("Sent"), Words("Program"), Words("Command"), Words("Result"), Words("Node"), Number("Took")]))
                        tbody { @for (_, row) in all { (row) } }
                    }
                }
                p.note {
                    "These are the commands around each fault, and those that failed or were slow. "
                    @if count > rows.len() { (grouped((count - rows.len()) as u64)) " further rows are left out. " }
                    "The event log has all commands."
                }
            }
        }
    }
}

/// Whether the program believes something else than what happened.
const fn is_misleading(fate: &Fate<'_>) -> bool {
    fate.is_lost || fate.is_executed_unanswered()
}

fn took_us(fate: &Fate<'_>) -> Option<u64> {
    Some(fate.attempt.ended_us?.saturating_sub(fate.sent_us))
}

fn is_trouble(fate: &Fate<'_>) -> bool {
    let is_slow = !fate.attempt.may_block && took_us(fate).is_none_or(|it| it >= SLOW_US);
    is_slow || is_misleading(fate) || fate.attempt.has_failed() && !fate.is_cut_short
}

fn rows<'a>(fates: &'a [Fate<'a>], model: &Model) -> Vec<Row<'a>> {
    let mut by_program: LiteMap<u16, Vec<&Fate<'_>>> = LiteMap::new();
    for fate in fates
        .iter()
        .filter(|it| it.attempt.purpose == Purpose::Work || is_trouble(it))
    {
        by_program
            .entry(fate.attempt.client)
            .or_default()
            .push(fate);
    }
    let mut rows = Vec::new();
    for own in by_program.values() {
        let moments = model
            .faults
            .iter()
            .flat_map(|it| [it.span.from_us, it.span.to_us]);
        let of_faults = moments.map(|at_us| own.partition_point(|it| it.sent_us < at_us));
        let of_faults = of_faults.flat_map(|at| at.saturating_sub(AROUND_FAULT)..at + AROUND_FAULT);
        let troubles = (0..own.len())
            .filter(|at| is_trouble(own[*at]) || own[*at].attempt.end == End::Redirected);
        let of_troubles =
            troubles.flat_map(|at| at.saturating_sub(AROUND_TROUBLE)..=at + AROUND_TROUBLE);
        let shown = Vec::from_iter(
            of_faults
                .chain(of_troubles)
                .filter(|at| *at < own.len())
                .collect::<BTreeSet<_>>(),
        );
        let essence = |at: usize| {
            (
                own[at].attempt.words(),
                own[at].attempt.node,
                own[at].words(),
            )
        };
        for same in shown.chunk_by(|one, next| one + 1 == *next && essence(*one) == essence(*next))
        {
            rows.push(Row {
                first: own[same[0]],
                count: same.len() as u64,
                last_us: own[same[same.len() - 1]].sent_us,
            });
        }
    }
    rows.sort_by_key(|it| it.first.sent_us);
    rows
}

fn row(row: &Row<'_>, model: &Model) -> Html {
    let (fate, attempt, header) = (row.first, row.first.attempt, &model.header);
    let program = header.clients.get(usize::from(attempt.client));
    let node = attempt
        .node
        .and_then(|it| header.nodes.get(usize::from(it)));
    html! {
        tr {
            td { (seconds_since(model, fate.sent_us)) }
            td { (program.map_or("?", |it| &it.name)) }
            td.log { (attempt.words()) }
            td {
                @if is_misleading(fate) { b.invalid { (fate.words()) } } @else { span.unknown[is_trouble(fate)] { (fate.words()) } }
                @if row.count > 1 {
                    span.why { " (" (grouped(row.count)) " times, until " (seconds_since(model, row.last_us)) ")" }
                } @else if let (Executed::At(at_us), true) = (fate.executed, attempt.is_unanswered()) {
                    span.why { " (at " (seconds_since(model, at_us)) ")" }
                }
            }
            td { (node.map_or("none", |it| &it.name)) }
            td.number { (took_us(fate).map(length).unwrap_or_default()) }
        }
    }
}
