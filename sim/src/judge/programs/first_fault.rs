//! Which steps can disturb a program. One that only asks, or uses keys as any client does, cannot.

use crate::log::trace::{Event, FaultKind, Record};
use crate::scenario::commands::{is_of_data, only_asks};

/// Whether the first of these records begins a fault. The later ones have the commands of its step.
#[must_use]
pub fn begins_fault(records: &[Record]) -> bool {
    let Some((first, later)) = records.split_first() else {
        return false;
    };
    let Event::FaultBegan {
        step,
        fault: FaultKind::Run,
        ..
    } = first.event
    else {
        return matches!(
            first.event,
            Event::FaultBegan { .. } | Event::WeatherBegan { .. }
        );
    };
    let is_end = |record: &Record| record.event == Event::FaultEnded { step };
    let during = &later[..later.iter().position(is_end).unwrap_or(later.len())];
    // A reply names no step. But a step that only sends a command ends with its reply, and a reshard does not.
    let only_sends = during.last().and_then(command).is_some();
    let mut commands = during.iter().filter_map(command);
    !only_sends || commands.any(|line| !only_asks(line) && !is_of_data(line))
}

fn command(record: &Record) -> Option<&str> {
    let Event::Operator { command, .. } = &record.event else {
        return None;
    };
    Some(command)
}
