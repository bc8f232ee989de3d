//! The share of runs that fail, over the value that a search has varied.

use super::frame::{Dash, Frame, Key, Look, SeriesStyle};
use super::line::{Line, Point, ends};
use super::words::short_number;
use crate::drawing::scale::Scale;
use crate::drawing::sheet::{Anchor, Rect, Sheet};
use crate::experiments::search::{self, Breaks, Missed, Range, Tally};
use crate::statistics::wilson;
use crate::text::counted;

const HEIGHT: f64 = 220.0;

/// Room for the markers of the lowest and the highest value.
const PADDING: f64 = 12.0;

pub(super) fn draw(found: &Breaks, look: Look) -> Sheet {
    let (subject, trials) = (&found.data.subject, &found.data.trials);
    let mut about = format!(
        "{} at each value",
        counted(trials.seeds.len() as u64, "run")
    );
    if trials.lines.len() == 1 {
        about += ", with 95 % intervals";
    }
    if !subject.limits.is_empty() {
        about += &format!(". Limits: {}", subject.limits.join(", "));
    }
    let mut frame = Frame::new(
        look,
        &format!("Runs that fail, by {}", subject.path),
        &about,
    );
    // More lines than styles could not be told apart.
    for lines in trials.lines.chunks(SeriesStyle::COUNT) {
        let style = |number: usize| SeriesStyle::of(look.theme, number);
        if trials.lines.len() > 1 {
            let keys = lines.iter().enumerate().map(|(number, line)| {
                (
                    Key::Line(style(number)),
                    format!("{} {}", subject.axes.join(", "), line.label),
                )
            });
            frame.keys(&keys.collect::<Vec<_>>());
        }
        let top = frame.sheet.y + 22.0;
        let plot = Rect::new(look.left, top, look.width - look.margin, top + HEIGHT);
        let across = axes(&mut frame, plot, lines, &subject.path);
        let upwards = Scale::linear((0.0, 1.0), (plot.bottom, plot.top));
        frame.vertical_axis(plot, &upwards, |share| format!("{:.0} %", share * 100.0));
        for (number, line) in lines.iter().enumerate() {
            let xs: Vec<f64> = line
                .points
                .iter()
                .map(|point| across.at(number_of(point)))
                .collect();
            let drawn = Line {
                name: String::new(),
                legend: None,
                line_style: style(number),
                is_banded: true,
                is_range: false,
                points: (line.points.iter())
                    .map(|point| share(point, trials.lines.len() == 1))
                    .collect(),
            };
            drawn.draw(&mut frame, plot, &xs, &upwards);
        }
        if let ([line], [ranges]) = (&trials.lines[..], &found.ranges[..]) {
            safe_ranges(&mut frame, plot, &across, line, ranges);
        }
        frame.sheet.y = plot.bottom + 40.0;
    }
    frame.finish()
}

/// The value in the unit in which it is written. All values of a search have the same.
fn number_of(point: &search::Point) -> f64 {
    point.number_and_unit().0.parse().unwrap_or(point.position)
}

/// Draws the edges and the horizontal axis, and returns its scale.
fn axes(frame: &mut Frame, plot: Rect, lines: &[search::Line], path: &str) -> Scale {
    let mut points = lines.iter().flat_map(|line| &line.points);
    let values = ends(points.clone().map(number_of));
    let scale = Scale::fitting(values, (plot.left + PADDING, plot.right - PADDING));
    let unit = points.next().map_or("", |point| point.number_and_unit().1);
    frame.horizontal_axis(plot, &scale, |value| {
        format!("{} {unit}", short_number(value)).trim().to_owned()
    });
    frame.edges(plot);
    let style = frame.soft(12.0).anchor(Anchor::Middle);
    let at = (f64::midpoint(plot.left, plot.right), plot.bottom + 33.0);
    frame.shortened(path, at, style, plot.right - plot.left);
    scale
}

fn share(point: &search::Point, with_interval: bool) -> Option<Point> {
    let tally = Tally::of(&point.runs);
    let share = tally.share()?;
    let interval = wilson(tally.missed as f64, tally.judged() as f64);
    let (low, high) = if with_interval {
        (interval.low, interval.high)
    } else {
        (share, share)
    };
    Some(Point {
        estimate: Some(share),
        low: Some(low),
        high: Some(high),
    })
}

/// Marks the inner ends of the ranges without a failure.
fn safe_ranges(
    frame: &mut Frame,
    plot: Rect,
    across: &Scale,
    line: &search::Line,
    ranges: &[Range],
) {
    let colour = frame.theme.good;
    for range in ranges.iter().filter(|range| range.missed == Missed::Never) {
        let (first, last) = (range.points.start, range.points.end - 1);
        let marks = [
            (first > 0, first, "never from", Anchor::Left),
            (
                last + 1 < line.points.len(),
                last,
                "never up to",
                Anchor::Right,
            ),
        ];
        for (_, index, words, anchor) in marks.into_iter().filter(|mark| mark.0) {
            let point = &line.points[index];
            let x = across.at(number_of(point));
            frame.dashed(
                &[(x, plot.top), (x, plot.bottom)],
                Dash::DASHED,
                colour,
                1.4,
            );
            let style = frame.text_style(12.0).colour(colour).bold();
            let rows = [plot.top - 9.0, plot.top + 16.0, plot.top + 32.0];
            let positions = rows
                .into_iter()
                .flat_map(|y| [((x, y), anchor), ((x, y), Anchor::Middle)]);
            let words = format!("{words} {}", point.words());
            frame.label(&words, style, &positions.collect::<Vec<_>>());
        }
    }
}
