//! Which recorded weather a drill has, and how it is replayed.

use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use redrill_sim::weather::{Replay, Weather};

use super::Checker;
use crate::drill::diagnostic::Draft;
use crate::drill::schema;
use crate::drill::selector::Names;
use crate::drill::source::Span;
use crate::drill::units::duration_text;
use crate::drill::weather_traces::WeatherTraces;

/// The length of a trace that only describes a constant state. It is no sample, so it limits no evidence.
pub(crate) const ENDLESS_RECORDING_US: u64 = u64::MAX / 4;

/// Adds the records of hosts, or the traces, to the weather.
pub(super) fn add(
    section: &schema::Weather,
    traces: &WeatherTraces,
    names: &Names<'_>,
    weather: &mut Weather,
    checker: &mut Checker<'_, '_>,
) {
    let Some(records) = &section.records else {
        weather.recorded_pauses = traces
            .pauses(names, checker.sources, checker.diagnostics)
            .into();
        weather.recorded_links = traces
            .links(names, checker.sources, checker.diagnostics)
            .into();
        weather.replay = replay(section, weather, checker);
        return;
    };
    let time = section
        .trace_start
        .as_ref()
        .or(section.trace_length.as_ref());
    match span(section).or(time.map(|it| it.span)) {
        Some(span) => checker.add(
            Draft::error(
                "records and traces exclude each other",
                span,
                "belongs to a trace",
            )
            .help("remove this key to use the records"),
        ),
        None => traces.add_records(records.span, names, weather, checker.diagnostics),
    }
}

/// Reads `trace-start` and `trace-length`. The recorded lines must already be in `weather`.
fn replay(section: &schema::Weather, weather: &Weather, checker: &mut Checker<'_, '_>) -> Replay {
    let (start, length) = (section.trace_start.as_ref(), section.trace_length.as_ref());
    let Some(last_us) = weather.last_recorded_us() else {
        let is_missing = section.trace.is_none() && section.rtt_trace.is_none();
        if let Some(written) = start.or(length).filter(|_| is_missing) {
            checker.add(
                Draft::error("there is no recording", written.span, "needs a recording")
                    .help("add trace = \"pauses.csv\" or rtt-trace = \"rtt.csv\""),
            );
        }
        return Replay::default();
    };
    let last = duration_text(last_us as f64);
    if let Some(start) = start {
        if let Some(length) = length {
            checker.add(
                Draft::error(
                    "`trace-start` and `trace-length` exclude each other",
                    length.span,
                    "only for random parts of a recording",
                )
                .help("remove trace-start to let each seed replay another part of the recording"),
            );
        }
        if start.value.us > last_us {
            checker.add(Draft::error(
                format!("the recording has no line after `trace-start`: the last one is at {last}"),
                start.span,
                "after the end",
            ));
        }
        return Replay::From {
            offset_us: start.value.us,
        };
    }
    if let Some(length) = length
        && length.value.us <= last_us
    {
        checker.add(
            Draft::error(
                format!("the recording has a line at {last}, which is after its end"),
                length.span,
                "too short",
            )
            .help("write how long the recording took, including the quiet time at its end"),
        );
    }
    let written_us = length.map(|length| length.value.us);
    Replay::Blocks {
        length_us: written_us.unwrap_or_else(|| estimated_length_us(weather, last_us)),
    }
}

/// Estimates how long a recording took. If its lines are spread evenly, there is on average as much
/// time after the last one as between two of them. Without that time, a recording with few pauses
/// would have too many of them per hour.
fn estimated_length_us(weather: &Weather, last_us: u64) -> u64 {
    let pauses = weather.recorded_pauses.iter().map(|pause| pause.at_us);
    let links = weather.recorded_links.iter().map(|link| link.at_us);
    let mut times: Vec<u64> = pauses.chain(links).filter(|at_us| *at_us > 0).collect();
    times.sort_unstable();
    times.dedup();
    match times.len() as u64 {
        // All lines are at the beginning, for example a constant latency.
        0 => ENDLESS_RECORDING_US,
        count => last_us + last_us / count,
    }
}

/// The end of the traces, until which a drill runs by default. Records cover days, so they do not make it longer.
pub(super) fn end_us(drill: &schema::Drill, weather: &Weather) -> Option<u64> {
    span(&drill.weather.as_ref()?.value)?;
    let pauses = weather.recorded_pauses.iter();
    let pauses = pauses.map(|pause| pause.at_us + pause.lasts_us);
    pauses.chain(weather.last_recorded_us()).max()
}

/// The expected number of recorded events in a run.
pub(super) fn events(weather: &Weather, nodes: usize, duration_us: u64) -> f64 {
    let Some(recorded_us) = weather.recorded_us(duration_us) else {
        return 0.0;
    };
    let pauses = weather.recorded_pauses.iter();
    let pauses: usize = pauses
        .map(|pause| if pause.node.is_some() { 1 } else { nodes })
        .sum();
    let all = (pauses + weather.recorded_links.len()) as f64;
    all * duration_us as f64 / recorded_us as f64
}

/// Warns about recorded data that no run can contain, and about recordings that a single run
/// repeats. Without a written duration, a run is as long as the recording.
pub(super) fn report_length(
    drill: &schema::Drill,
    weather: &Weather,
    duration_us: u64,
    checker: &mut Checker<'_, '_>,
) {
    let span = drill.weather.as_ref().and_then(|it| span(&it.value));
    let (Some(span), Some(length_us)) = (span, weather.recorded_us(duration_us)) else {
        return;
    };
    if drill.duration.is_none() {
        return;
    }
    let duration = duration_text(duration_us as f64);
    match weather.replay {
        Replay::Blocks { .. } if length_us < duration_us => checker.add(
            Draft::warning(
                Bearing::Describes,
                format!(
                    "the recording is shorter than the drill, which takes {duration}: each run \
                     repeats it"
                ),
                span,
                format!("about {}", rounded_text(length_us)),
            )
            .help(
                "record for a longer time, or make the drill shorter; trace-length says how long \
                 the recording took if it was quiet at the end",
            ),
        ),
        Replay::Blocks { .. } => {}
        Replay::From { offset_us } => {
            let end_us = offset_us.saturating_add(duration_us);
            let pauses = weather.recorded_pauses.iter().map(|pause| pause.at_us);
            let links = weather.recorded_links.iter().map(|link| link.at_us);
            let late = pauses.chain(links).filter(|at_us| *at_us >= end_us).count();
            if late > 0 {
                checker.add(
                    Draft::warning(
                        Bearing::Weakens(CaveatKind::UnusedWeather),
                        format!("{late} recorded lines are after the end of the drill"),
                        span,
                        format!("the drill takes {duration}"),
                    )
                    .help(
                        "increase `duration`, or remove trace-start to let each seed replay \
                         another part of the recording",
                    ),
                );
            }
        }
    }
}

/// Where the drill names its recording.
fn span(section: &schema::Weather) -> Option<Span> {
    let trace = section.trace.as_ref().or(section.rtt_trace.as_ref());
    trace.map(|path| path.span)
}

/// An estimate does not need more than seconds.
fn rounded_text(us: u64) -> String {
    const SECOND_US: u64 = 1_000_000;
    match us {
        short if short < 10 * SECOND_US => duration_text(short as f64),
        long => duration_text((long / SECOND_US * SECOND_US) as f64),
    }
}
