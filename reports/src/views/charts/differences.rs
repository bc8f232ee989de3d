//! Differences from the base configuration, seed by seed under the same weather.

use redrill_sim::scenario::{Measure, Unit};

use super::Theme;
use super::frame::{Dash, Frame, Key, Look};
use super::line::ends;
use super::words::{facts, marked_values, measure, short_number, tick_time, values};
use crate::drawing::font;
use crate::drawing::scale::Scale;
use crate::drawing::sheet::{Anchor, Rect, Sheet};
use crate::drawing::theme::{Colour, Shape};
use crate::experiments::sweep::Sweep;
use crate::experiments::sweep::compare::{self, BetterOrWorse};
use crate::statistics::{Compared, Difference, Finding};
use crate::text::capitalized;

/// The statistics that can get a panel, most important first.
const COMPARED: [(Measure, Compared); 5] = [
    (Measure::WriteGap, Compared::Quantile(0.5)),
    (Measure::WriteGap, Compared::Quantile(0.95)),
    (Measure::FailoverTime, Compared::Quantile(0.5)),
    (Measure::FalseFailovers, Compared::Mean),
    (Measure::LostAckedWrites, Compared::Mean),
];

const MAX_PANELS: usize = 3;
/// If there are more configurations, only the first ones are drawn.
const MAX_ROWS: usize = 40;
/// Maximum width of the configuration names.
const NAMES: f64 = 230.0;
/// Space for the results to the right of a panel.
const VERDICTS: f64 = 124.0;
const GAP: f64 = 10.0;
const ROW: f64 = 34.0;

/// Returns `None` if there is nothing to compare.
pub(super) fn draw(sweep: &Sweep, look: Look) -> Option<Sheet> {
    let all: Vec<usize> = (0..sweep.differences.len())
        .filter(|configuration| !sweep.differences[*configuration].is_empty())
        .collect();
    let rows = &all[..all.len().min(MAX_ROWS)];
    let is_any = |it: &Difference| compare::verdict(it) != BetterOrWorse::Same;
    let difference_of = sweep.shown_differences();
    let panels: Vec<(Measure, Compared)> = COMPARED
        .into_iter()
        .filter(|compared| {
            rows.iter()
                .any(|row| difference_of(*row, *compared).is_some_and(is_any))
        })
        .take(MAX_PANELS)
        .collect();
    if panels.is_empty() {
        return None;
    }
    let base = format!("Compared with {}", marked_values(sweep, sweep.base));
    let about = format!(
        "paired differences with 95 % intervals, lower is better; {}",
        facts(sweep)
    );
    let mut frame = Frame::new(look, &base, &about);
    let theme = look.theme;
    frame.keys(&[
        (Key::Mark(Shape::Disc, theme.good, false), "better"),
        (Key::Mark(Shape::Square, theme.bad, false), "worse"),
        (
            Key::Mark(Shape::Diamond, theme.soft_ink, true),
            "unclear: the interval contains 0",
        ),
    ]);
    let side_by_side = if look.is_narrow() { 1 } else { panels.len() };
    for panels in panels.chunks(side_by_side) {
        let top = frame.sheet.y + 34.0;
        let names = names(&mut frame, sweep, rows, top);
        let bottom = top + ROW * rows.len() as f64;
        let count = panels.len() as f64;
        let width = (look.room() - names - GAP * (count - 1.0)) / count;
        for (compared, number) in panels.iter().zip(0_u32..) {
            let left = look.margin + names + f64::from(number) * (width + GAP);
            let plot = Rect::new(left, top, left + width - VERDICTS, bottom);
            panel(&mut frame, sweep, rows, *compared, plot);
        }
        frame.sheet.y = bottom + 26.0;
    }
    if rows.len() < all.len() {
        frame.note(&format!(
            "The first {} of {} configurations are shown.",
            rows.len(),
            all.len()
        ));
    }
    Some(frame.finish())
}

/// Writes the configurations to the left of the panels. Returns the width of this column.
fn names(frame: &mut Frame, sweep: &Sweep, rows: &[usize], top: f64) -> f64 {
    let look = frame.look;
    let style = frame.text_style(12.0).anchor(Anchor::Right);
    let widths = rows
        .iter()
        .map(|row| font::width(&values(sweep, *row), style.size, style.weight));
    let most = NAMES.min(look.width * 0.3);
    let names = (widths.fold(40.0, f64::max) + 18.0).min(most);
    for (row, number) in rows.iter().zip(0_u32..) {
        let y = top + ROW * (f64::from(number) + 0.5);
        if number % 2 == 0 {
            let rule = frame.theme.rule;
            let right = look.width - look.margin;
            let area = Rect::new(look.margin, y - ROW / 2.0, right, y + ROW / 2.0);
            frame.sheet.tint(area, rule, 0.3);
        }
        let at = (look.margin + names - 10.0, y + 4.0);
        frame.shortened_name(&values(sweep, *row), at, style, names - 14.0);
    }
    names
}

fn panel(
    frame: &mut Frame,
    sweep: &Sweep,
    rows: &[usize],
    compared: (Measure, Compared),
    plot: Rect,
) {
    let (of, statistic) = compared;
    let what = match statistic {
        Compared::Quantile(share) => format!("{} p{:.0}", measure(of), share * 100.0),
        Compared::Mean if of == Measure::FalseFailovers && sweep.data.has_yearly_rates => {
            format!("{} per year", measure(of))
        }
        Compared::Mean => format!("{} per run", measure(of)),
    };
    let style = frame.text_style(12.0).bold();
    let room = plot.right - plot.left + VERDICTS - 4.0;
    frame.shortened(
        &capitalized(&what),
        (plot.left, plot.top - 10.0),
        style,
        room,
    );
    let difference_of = sweep.shown_differences();
    let found: Vec<Option<&Difference>> = rows
        .iter()
        .map(|row| difference_of(*row, compared))
        .collect();
    let numbers = found
        .iter()
        .flatten()
        .flat_map(|it| [it.estimate, it.low, it.high]);
    let (low, high) = ends(numbers.chain([0.0]));
    let padding = (high - low) * 0.08;
    let scale = Scale::linear(
        (low - padding, high + padding),
        (plot.left + 4.0, plot.right - 4.0),
    );
    let is_time = of.unit() == Unit::Time;
    frame.horizontal_axis(plot, &scale, |value| {
        let sign = if value > 0.0 { "+" } else { "" };
        match is_time {
            true => format!("{sign}{}", tick_time(value)),
            false => format!("{sign}{}", short_number(value)),
        }
    });
    let zero = scale.at(0.0);
    let ink = frame.theme.ink;
    frame
        .sheet
        .line((zero, plot.top), (zero, plot.bottom), ink, 1.4);
    for (difference, number) in found.iter().zip(0_u32..) {
        let y = plot.top + ROW * (f64::from(number) + 0.5);
        match difference {
            Some(it) => row(frame, it, of, plot, y, &scale),
            None => {
                let style = frame.soft(11.0);
                frame.text("not measured", (plot.right + 8.0, y + 4.0), style);
            }
        }
    }
}

fn row(frame: &mut Frame, it: &Difference, of: Measure, plot: Rect, y: f64, scale: &Scale) {
    let (words, shape, colour) = verdict(frame.theme, it);
    let hollow = it.finding == Finding::Inconclusive;
    if it.estimate.is_finite() {
        let (low, high) = (scale.at(it.low), scale.at(it.high));
        frame.dashed(&[(low, y), (high, y)], Dash::SOLID, colour, 2.0);
        for (end, value) in [(low, it.low), (high, it.high)] {
            match value.is_finite() {
                true => frame
                    .sheet
                    .line((end, y - 4.0), (end, y + 4.0), colour, 1.4),
                false => frame.arrow((scale.at(it.estimate), y), (end, y), colour),
            }
        }
        frame.mark((scale.at(it.estimate), y), shape, colour, hollow);
    } else {
        let to = if it.estimate > 0.0 {
            plot.right
        } else {
            plot.left
        };
        frame.arrow((scale.at(0.0), y), (to, y), colour);
    }
    let style = frame.text_style(11.0).colour(colour);
    let style = if hollow { style } else { style.bold() };
    frame.text(words, (plot.right + 8.0, y - 2.0), style);
    let small = frame.soft(10.0);
    let numbers = numbers(it, of.unit());
    frame.shortened(
        &numbers,
        (plot.right + 8.0, y + 11.0),
        small,
        VERDICTS - 8.0,
    );
}

/// Formats a difference with its interval: `+1.20 s [1.15, 1.24]`.
fn numbers(it: &Difference, unit: Unit) -> String {
    if !it.estimate.is_finite() {
        return String::new();
    }
    let sign = if it.estimate > 0.0 { "+" } else { "" };
    let (estimate, divisor) = match unit {
        Unit::Time if it.estimate.abs() >= 1000.0 => (tick_time(it.estimate), 1000.0),
        Unit::Time => (tick_time(it.estimate), 1.0),
        Unit::Number | Unit::Share | Unit::ByteRate => (short_number(it.estimate), 1.0),
    };
    let end = |value: f64| match value.is_finite() {
        true => short_number(value / divisor),
        false => "?".to_owned(),
    };
    match it.has_interval() {
        true => format!("{sign}{estimate} [{}, {}]", end(it.low), end(it.high)),
        false => format!("{sign}{estimate} [?]"),
    }
}

fn verdict(theme: Theme, it: &Difference) -> (&'static str, Shape, Colour) {
    let is_never = it.estimate.is_infinite();
    match compare::verdict(it) {
        BetterOrWorse::Better if is_never => ("now ends", Shape::Disc, theme.good),
        BetterOrWorse::Worse if is_never => ("now unfinished", Shape::Square, theme.bad),
        BetterOrWorse::Better => ("better", Shape::Disc, theme.good),
        BetterOrWorse::Worse => ("worse", Shape::Square, theme.bad),
        BetterOrWorse::Same => ("same in these runs", Shape::Diamond, theme.soft_ink),
        BetterOrWorse::Inconclusive => ("unclear", Shape::Diamond, theme.soft_ink),
    }
}
