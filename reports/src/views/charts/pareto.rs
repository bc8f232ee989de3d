//! The Pareto front: the duration of failovers against the rate of false ones.

use super::frame::{Dash, Frame, Key, Look};
use super::line::{Point, ends, scale_of_times};
use super::words::{facts, marked_values, measure, short_number, tick_time};
use crate::drawing::font;
use crate::drawing::scale::Scale;
use crate::drawing::sheet::{Anchor, Rect, Sheet};
use crate::drawing::theme::{Colour, Shape, Theme};
use crate::experiments::sweep::{DAYS_PER_YEAR, Pareto, Sweep};
use crate::statistics::Bound;
use crate::text::{capitalized, counted};

const HEIGHT: f64 = 400.0;

/// Width of the zone for rates of 0, which a logarithmic axis cannot show.
const NONE: f64 = 70.0;

/// The axes of the chart.
struct Scales {
    x: Scale,
    y: Scale,
    /// Horizontal position for rates of 0: the middle of their zone.
    none: f64,
}

/// A configuration in the chart.
struct Candidate {
    configuration: usize,
    delay: Point,
    rate: Point,
    on_front: bool,
}

/// Returns `None` if no configuration has both measures, or if the rates are only ranges.
pub(super) fn draw(sweep: &Sweep, look: Look) -> Option<Sheet> {
    let (delay, rate) = (sweep.advice.pareto.delay, sweep.advice.pareto.rate);
    let has_p99 = has_p99(sweep);
    let quantile = if has_p99 { "p99" } else { "p95" };
    let candidates = candidates(sweep, has_p99);
    if candidates.is_empty() || sweep.has_drift() {
        return None;
    }
    let title = "Pareto front: fast failovers against false ones";
    let mut frame = Frame::new(look, title, &facts(sweep));
    frame.keys(&keys(look.theme, sweep, &candidates));
    let top = frame.sheet.y + 26.0;
    let right = look.width - if look.is_narrow() { 16.0 } else { 90.0 };
    let plot = Rect::new(look.left, top, right, top + HEIGHT);
    let style = frame.text_style(13.0).bold();
    let words = format!("{} {quantile}, with 95 % intervals", measure(delay));
    frame.text(&capitalized(&words), (look.margin, top - 10.0), style);
    let scales = Scales {
        x: scale_of_rates(&candidates, plot),
        y: scale_of_delays(&candidates, plot),
        none: plot.left + NONE / 2.0,
    };
    if candidates.iter().any(Candidate::has_none) {
        let rule = frame.theme.rule;
        let zone = Rect::new(plot.left, plot.top, plot.left + NONE, plot.bottom);
        frame.sheet.tint(zone, rule, 0.3);
        let style = frame.soft(11.0).anchor(Anchor::Middle);
        frame.text("none observed", (scales.none, plot.bottom + 15.0), style);
    }
    frame.vertical_axis(plot, &scales.y, tick_time);
    frame.horizontal_axis(plot, &scales.x, short_number);
    frame.edges(plot);
    let style = frame.text_style(12.0).anchor(Anchor::Middle);
    let words = capitalized(&format!(
        "{} per cluster and year, logarithmic",
        measure(rate)
    ));
    let at = (f64::midpoint(plot.left, plot.right), plot.bottom + 35.0);
    frame.shortened(&words, at, style, plot.right - plot.left);
    front_line(&mut frame, &candidates, &scales);
    // Draw the front last, so that it is on top, but place its labels first.
    for is_front in [false, true] {
        for candidate in candidates.iter().filter(|it| it.on_front == is_front) {
            candidate.cross(&mut frame, sweep, plot, &scales);
        }
    }
    for is_front in [true, false] {
        for candidate in candidates.iter().filter(|it| it.on_front == is_front) {
            candidate.name(&mut frame, sweep, plot, &scales);
        }
    }
    frame.sheet.y = plot.bottom + 48.0;
    notes(&mut frame, sweep, &candidates, has_p99);
    Some(frame.finish())
}

/// Whether every configuration has enough values for an upper bound of the p99. Otherwise we draw
/// the p95, which the advice uses.
fn has_p99(sweep: &Sweep) -> bool {
    let delay = sweep.advice.pareto.delay;
    let mut bounds = sweep
        .statistics
        .iter()
        .filter_map(|it| Some(it.measure(delay)?.p99.high));
    bounds.all(|high| !matches!(high, Bound::TooFew { .. }))
}

fn candidates(sweep: &Sweep, has_p99: bool) -> Vec<Candidate> {
    let (delay, rate) = (sweep.advice.pareto.delay, sweep.advice.pareto.rate);
    let mut candidates: Vec<Candidate> = (sweep.statistics.iter().enumerate())
        .filter_map(|(configuration, it)| {
            let delay = it.measure(delay)?;
            Some(Candidate {
                configuration,
                delay: Point::from(if has_p99 { delay.p99 } else { delay.p95 }),
                rate: Point::from(it.measure(rate)?.rate()?).times(DAYS_PER_YEAR),
                on_front: false,
            })
        })
        .collect();
    let positions = candidates.iter().map(|it| (it.configuration, it.at()));
    let front = Pareto::front(&sweep.data, positions.collect());
    for candidate in &mut candidates {
        candidate.on_front = front.contains(&candidate.configuration);
    }
    candidates
}

fn keys(theme: Theme, sweep: &Sweep, candidates: &[Candidate]) -> Vec<(Key, &'static str)> {
    let mut keys = vec![(
        Key::Mark(Shape::Disc, theme.series[0], false),
        "on the front: no configuration is better in both",
    )];
    if candidates.iter().any(|it| !it.on_front) {
        keys.push((
            Key::Mark(Shape::Square, theme.soft_ink, true),
            "not on the front",
        ));
    }
    if sweep.advice.chosen.is_some() {
        keys.push((Key::Mark(Shape::Star, theme.good, false), "recommended"));
    }
    keys.push((Key::Rule(theme.soft_ink, Dash::SOLID), "95 % intervals"));
    keys
}

fn scale_of_rates(candidates: &[Candidate], plot: Rect) -> Scale {
    let none = if candidates.iter().any(Candidate::has_none) {
        NONE
    } else {
        0.0
    };
    let px = (plot.left + none + 24.0, plot.right - 8.0);
    let numbers = candidates
        .iter()
        .flat_map(|it| [it.rate.estimate, it.rate.high]);
    let (low, high) = ends(numbers.flatten().filter(|value| *value > 0.0));
    match low <= high {
        true => Scale::log((low / 3.0, high * 1.3), px),
        false => Scale::log((0.1, 10.0), px),
    }
}

fn scale_of_delays(candidates: &[Candidate], plot: Rect) -> Scale {
    let numbers = candidates.iter().flat_map(|it| it.delay.numbers());
    scale_of_times(ends(numbers), (plot.bottom - 8.0, plot.top + 14.0))
}

/// Connects the configurations on the front with a stepped line.
fn front_line(frame: &mut Frame, candidates: &[Candidate], scales: &Scales) {
    let mut at: Vec<(f64, f64)> = candidates
        .iter()
        .filter(|it| it.on_front)
        .map(|it| it.position(scales))
        .collect();
    at.sort_by(|one, other| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)));
    let mut points: Vec<(f64, f64)> = Vec::new();
    for next in at {
        if let Some(last) = points.last().copied() {
            points.push((next.0, last.1));
        }
        points.push(next);
    }
    let colour = frame.theme.series[0];
    frame.dashed(&points, Dash::DOTTED, colour, 1.4);
}

impl Candidate {
    /// The delay and the rate. Lower is better for both.
    fn at(&self) -> (f64, f64) {
        (
            self.delay.estimate.unwrap_or(f64::INFINITY),
            self.rate.estimate.unwrap_or(f64::INFINITY),
        )
    }

    /// Whether no event was observed.
    fn has_none(&self) -> bool {
        self.rate.estimate == Some(0.0)
    }

    fn position(&self, scales: &Scales) -> (f64, f64) {
        let rate = match self.rate.estimate {
            Some(rate) if rate > 0.0 => scales.x.at(rate),
            Some(_) | None => scales.none,
        };
        (
            rate,
            scales.y.at(self.delay.estimate.unwrap_or(f64::INFINITY)),
        )
    }

    fn marker_style(&self, sweep: &Sweep, theme: Theme) -> (Shape, Colour) {
        if sweep.advice.chosen == Some(self.configuration) {
            (Shape::Star, theme.good)
        } else if self.on_front {
            (Shape::Disc, theme.series[0])
        } else {
            (Shape::Square, theme.soft_ink)
        }
    }

    fn cross(&self, frame: &mut Frame, sweep: &Sweep, plot: Rect, scales: &Scales) {
        let (shape, colour) = self.marker_style(sweep, frame.theme);
        let (x, y) = self.position(scales);
        let low = match self.rate.low {
            Some(low) if low > 0.0 => scales.x.at(low),
            Some(_) | None => x,
        };
        let high = self.rate.high.map_or(x, |high| scales.x.at(high));
        frame.sheet.line((low.min(x), y), (high, y), colour, 1.0);
        frame.reserve(Rect::new(low.min(x), y - 1.0, high, y + 1.0));
        for end in [low, high] {
            frame
                .sheet
                .line((end, y - 3.0), (end, y + 3.0), colour, 1.0);
        }
        let low = self.delay.low.map_or(y, |low| scales.y.at(low));
        let high = self.delay.high.map_or(y, |high| scales.y.at(high));
        frame.sheet.line((x, low), (x, high), colour, 1.0);
        frame.reserve(Rect::new(x - 1.0, high, x + 1.0, low));
        let is_open = self.delay.high.is_none() || self.delay.estimate.is_none();
        if is_open {
            frame.arrow((x, y), (x, (y - 22.0).max(plot.top)), colour);
        }
        let is_beaten = shape == Shape::Square;
        frame.mark((x, y), shape, colour, is_beaten || is_open);
    }

    fn name(&self, frame: &mut Frame, sweep: &Sweep, plot: Rect, scales: &Scales) {
        let (shape, colour) = self.marker_style(sweep, frame.theme);
        let (x, y) = self.position(scales);
        let style = frame.text_style(11.0).colour(colour);
        let style = match shape == Shape::Square {
            true => style,
            false => style.bold(),
        };
        let words = marked_values(sweep, self.configuration);
        // The tables contain the names that do not fit.
        let room = (plot.right - plot.left) * 0.6;
        if font::width(&words, style.size, style.weight) > room {
            return;
        }
        let mut positions = Vec::new();
        for far in [0.0, 13.0] {
            positions.extend([
                ((x + 9.0, y - 6.0 - far), Anchor::Left),
                ((x + 9.0, y + 14.0 + far), Anchor::Left),
                ((x - 9.0, y - 6.0 - far), Anchor::Right),
                ((x - 9.0, y + 14.0 + far), Anchor::Right),
            ]);
        }
        positions.retain(|((x, y), anchor)| {
            let left = style.anchor(*anchor).space(&words, (*x, *y)).left;
            left > plot.left + 2.0 && *y > plot.top + 8.0 && *y < plot.bottom - 3.0
        });
        frame.label(&words, style, &positions);
    }
}

fn notes(frame: &mut Frame, sweep: &Sweep, candidates: &[Candidate], has_p99: bool) {
    let front =
        "The front follows the estimates. Where intervals overlap, the order may be chance.";
    frame.note(front);
    if !has_p99 {
        frame.note("The chart shows the p95 because some configuration has too few values for a p99 bound.");
    }
    if candidates.iter().any(Candidate::has_none) {
        frame.note("None observed: the line ends at the 95 % upper bound.");
    }
    if candidates.iter().any(|it| it.delay.estimate.is_none()) {
        frame.note(
            "Hollow marker with an arrow at the top: the value lies among failovers that had not \
             happened when their run ended.",
        );
    } else if candidates.iter().any(|it| it.delay.high.is_none()) {
        frame.note("Hollow marker with an arrow: there is no upper bound.");
    }
    let missing = sweep.data.configurations.len() - candidates.len();
    if missing > 0 {
        frame.note(&format!(
            "Not shown, because one of the two measures has no value: {}.",
            counted(missing as u64, "configuration")
        ));
    }
}
