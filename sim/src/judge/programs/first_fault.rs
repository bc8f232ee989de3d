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
    let events = later.iter().map(|record| &record.event);
    let during = events.take_while(|event| **event != Event::FaultEnded { step });
    let mut commands = during.filter_map(command).peekable();
    commands.peek().is_none() || commands.any(|line| !only_asks(line) && !is_of_data(line))
}

fn command(event: &Event) -> Option<&str> {
    let Event::Operator { command, .. } = event else {
        return None;
    };
    Some(command)
}
