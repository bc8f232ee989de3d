//! What each node-timeout tolerates and costs, with the user's limits and the range that meets them.

use redrill_sim::scenario::Unit;

use super::frame::{Dash, Frame, Key, Look, SeriesStyle};
use super::line::{Line, Point, ends};
use super::words::{short_number, tick_time};
use crate::drawing::scale::Scale;
use crate::drawing::sheet::{Anchor, Rect, Sheet};
use crate::experiments::tuning::{Experiment, Row, Tuning};
use crate::text::{bound, counted};

const HEIGHT: f64 = 280.0;

/// Room for the markers of the lowest and the highest value.
const PADDING: f64 = 16.0;

const RANGE_OPACITY: f64 = 0.14;

pub(super) fn draw(tuning: &Tuning, look: Look) -> Sheet {
    let runs = counted(tuning.data.trials.seeds.len() as u64, "run");
    let about = format!("Each point is the worst of {runs}.");
    let mut frame = Frame::new(look, "What each node-timeout tolerates and costs", &about);
    let style = |experiment: Experiment| SeriesStyle::of(look.theme, experiment as usize);
    frame.keys(&Experiment::ALL.map(|experiment| (Key::Line(style(experiment)), name(experiment))));
    let top = frame.sheet.y + 22.0;
    let plot = Rect::new(look.left, top, look.width - look.margin, top + HEIGHT);
    let lines = Experiment::ALL.map(|experiment| Line {
        name: String::new(),
        legend: None,
        line_style: style(experiment),
        is_banded: true,
        is_range: false,
        points: tuning
            .rows
            .iter()
            .map(|row| worst(row, experiment))
            .collect(),
    });
    let needs = tuning.data.needs;
    let limits = [
        (Experiment::Pause, "your pauses", needs.pause_ms),
        (
            Experiment::Death,
            "writes must resume",
            needs.resume_within_ms,
        ),
    ];
    let points = lines.iter().flat_map(|line| line.points.iter().flatten());
    let times = points
        .flat_map(Point::numbers)
        .chain(limits.iter().filter_map(|limit| limit.2));
    let (shortest, longest) = ends(times.chain([1000.0]));
    let upwards = Scale::log((shortest / 1.25, longest * 1.25), (plot.bottom, plot.top));
    let timeouts: Vec<f64> = tuning
        .rows
        .iter()
        .map(|row| row.node_timeout_ms as f64)
        .collect();
    let range = tuning
        .range_ms()
        .map(|(lowest, highest)| [lowest as f64, highest as f64]);
    let shown = timeouts.iter().copied().chain(range.into_iter().flatten());
    let across = Scale::log(
        ends(shown.chain([1000.0])),
        (plot.left + PADDING, plot.right - PADDING),
    );
    axes(&mut frame, plot, &across, &upwards);
    if let Some(range) = range {
        shade(&mut frame, plot, &across, range);
    }
    let xs: Vec<f64> = timeouts.iter().map(|timeout| across.at(*timeout)).collect();
    for line in &lines {
        line.draw(&mut frame, plot, &xs, &upwards);
    }
    for (experiment, words, ms) in limits {
        if let Some(ms) = ms {
            let words = format!("{words}: {}", bound(ms, Unit::Time));
            limit(&mut frame, plot, upwards.at(ms), &words, style(experiment));
        }
    }
    frame.sheet.y = plot.bottom + 40.0;
    frame.finish()
}

const fn name(experiment: Experiment) -> &'static str {
    match experiment {
        Experiment::Pause => "pause tolerated",
        Experiment::Death => "writes stop after a master dies",
        Experiment::Cut => "a cut-off master loses writes",
    }
}

/// A lower bound has no upper end, so it gets an arrow.
fn worst(row: &Row, experiment: Experiment) -> Option<Point> {
    let (spread, ms) = match experiment {
        Experiment::Pause => row.tolerated_pause.map(|spread| (spread, spread.min_ms)),
        Experiment::Death => row.write_gap.map(|spread| (spread, spread.max_ms)),
        Experiment::Cut => row.losing_time.map(|spread| (spread, spread.max_ms)),
    }?;
    (ms > 0.0).then_some(Point {
        estimate: Some(ms),
        low: None,
        high: (!spread.at_least).then_some(ms),
    })
}

fn axes(frame: &mut Frame, plot: Rect, across: &Scale, upwards: &Scale) {
    frame.vertical_axis(plot, upwards, tick_time);
    frame.horizontal_axis(plot, across, |ms| short_number(ms).replace(',', ""));
    frame.edges(plot);
    let at = (f64::midpoint(plot.left, plot.right), plot.bottom + 33.0);
    frame.text(
        "cluster-node-timeout",
        at,
        frame.soft(12.0).anchor(Anchor::Middle),
    );
}

fn shade(frame: &mut Frame, plot: Rect, across: &Scale, [lowest, highest]: [f64; 2]) {
    let (left, right) = (across.at(lowest) - 1.0, across.at(highest) + 1.0);
    let colour = frame.theme.good;
    frame.sheet.tint(
        Rect::new(left, plot.top, right, plot.bottom),
        colour,
        RANGE_OPACITY,
    );
    let at = (f64::midpoint(left, right), plot.top - 7.0);
    let anchors = [Anchor::Middle, Anchor::Right, Anchor::Left].map(|anchor| (at, anchor));
    let style = frame.text_style(12.0).colour(colour).bold();
    frame.label(&format!("fits: {lowest} to {highest}"), style, &anchors);
}

fn limit(frame: &mut Frame, plot: Rect, y: f64, words: &str, series: SeriesStyle) {
    frame.dashed(
        &[(plot.left, y), (plot.right, y)],
        Dash::LONG,
        series.colour,
        1.2,
    );
    let sides = [
        (plot.left + 6.0, Anchor::Left),
        (plot.right - 6.0, Anchor::Right),
    ];
    let positions = sides
        .into_iter()
        .flat_map(|(x, anchor)| [((x, y - 5.0), anchor), ((x, y + 13.0), anchor)]);
    let style = frame.text_style(11.0).colour(series.colour).bold();
    frame.label(words, style, &positions.collect::<Vec<_>>());
}
