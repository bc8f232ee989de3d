//! The failovers of one run as a table.

use redrill_reports::measures::{Failover, FailoverHow};
use redrill_reports::summary::RunSummary;
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, rough_time, wrapped};

/// One row per failover. Times are relative to the fault that caused it.
pub(super) fn table(run: &RunSummary, failovers: &[Failover]) -> String {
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
    let mut notes = String::new();
    for failover in failovers {
        let after = |ms: Option<f64>| {
            ms.map_or_else(|| "-".to_owned(), |ms| format!("+{}", rough_time(ms)))
        };
        let name = format!("{} to {}", failover.node, failover.promoted);
        if let Some(note) = failover_note(run, failover) {
            let note = wrapped(&format!("  {name}: {note}"), TERMINAL_WIDTH);
            notes.push_str(&note);
            notes.push('\n');
        }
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
    table.render_within(TERMINAL_WIDTH, "  ", 1) + &notes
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
