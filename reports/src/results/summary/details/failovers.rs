//! The failovers of one run as a table.

use redrill_sim::scenario::Measure;

use crate::document::{Block, Section};
use crate::results::measures::{Failover, FailoverHow, Measures};
use crate::results::summary::RunSummary;
use crate::text::rough_time;
use crate::text::table::{Side, Table};

pub(super) fn section(run: &RunSummary, measures: &Measures) -> Section {
    let blocks = if !measures.failovers.is_empty() {
        table(run, &measures.failovers)
    } else if measures.lower_bounds.contains_key(&Measure::Failovers) {
        // The log of an incident has no evidence of roles.
        vec![Block::sentences("unknown")]
    } else {
        vec![Block::sentences("none")]
    };
    Section::new("Failovers", blocks)
}

/// One row per failover. Times are relative to the fault that caused it.
fn table(run: &RunSummary, failovers: &[Failover]) -> Vec<Block> {
    let mut table = Table::new(&[
        ("", Side::Left),
        ("fault at", Side::Right),
        ("PFAIL", Side::Right),
        ("FAIL", Side::Right),
        ("election", Side::Right),
        ("promoted", Side::Right),
        ("state ok", Side::Right),
        ("write gap", Side::Right),
    ]);
    let mut notes = Vec::new();
    for failover in failovers {
        let after = |ms: Option<f64>| {
            ms.map_or_else(|| "-".to_owned(), |ms| format!("+{}", rough_time(ms)))
        };
        let name = format!("{} to {}", failover.node, failover.promoted);
        notes.extend(failover_note(run, failover).map(|note| format!("{name}: {note}")));
        table.row(vec![
            name,
            (failover.fault_at_ms).map_or_else(|| "-".to_owned(), rough_time),
            after(failover.first_pfail_ms),
            after(failover.fail_ms),
            after(failover.election_start_ms),
            after(Some(failover.won_ms)),
            after(failover.state_ok_ms),
            write_gap(failover),
        ]);
    }
    vec![
        Block::table(table, 1),
        Block::indented([Block::list(notes)]),
    ]
}

/// What is special about a failover; `None` if a real failure caused it.
fn failover_note(run: &RunSummary, failover: &Failover) -> Option<String> {
    let cause = match (failover.step, failover.weather) {
        (Some(step), _) => format!(" (step {})", run.number_of_step(step)),
        (None, Some(weather)) => format!(" ({})", weather.words()),
        (None, None) => String::new(),
    };
    match failover.how {
        FailoverHow::Automatic if failover.is_false => {
            Some(format!("false, the master had not failed{cause}"))
        }
        FailoverHow::Automatic => failover.weather.map(|weather| weather.words().to_owned()),
        FailoverHow::Manual => Some("CLUSTER FAILOVER".to_owned()),
        FailoverHow::Force => Some("CLUSTER FAILOVER FORCE".to_owned()),
        FailoverHow::Takeover => Some("CLUSTER FAILOVER TAKEOVER".to_owned()),
    }
}

fn write_gap(failover: &Failover) -> String {
    let Some(gap_ms) = failover.write_gap_ms else {
        return "-".to_owned();
    };
    match failover.write_gap_is_open {
        true => format!("≥ {}", rough_time(gap_ms)),
        false => rough_time(gap_ms),
    }
}
