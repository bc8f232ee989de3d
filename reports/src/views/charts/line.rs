//! Lines of estimates with their confidence intervals.

use super::frame::{Frame, SeriesStyle};
use crate::drawing::scale::{Scale, spans_decades};
use crate::drawing::sheet::{Anchor, Rect};
use crate::experiments::sweep::{Axis, PerDay, QuantileEstimate};

/// An estimate with its confidence interval. A bound is `None` if there are too few values for it.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Point {
    /// `None` if the value lies among events that had not happened when their run ended.
    pub(super) estimate: Option<f64>,
    pub(super) low: Option<f64>,
    pub(super) high: Option<f64>,
}

impl Point {
    /// All numbers that the axis must cover.
    pub(super) fn numbers(&self) -> impl Iterator<Item = f64> {
        [self.estimate, self.low, self.high].into_iter().flatten()
    }

    pub(super) fn times(self, factor: f64) -> Self {
        let times = |value: Option<f64>| value.map(|it| it * factor);
        Self {
            estimate: times(self.estimate),
            low: times(self.low),
            high: times(self.high),
        }
    }
}

/// A line with one point per value of the axis; `None` if nothing was measured there.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Line {
    /// The label at the right end.
    pub(super) name: String,
    /// A longer name for the legend.
    pub(super) legend: Option<String>,
    pub(super) line_style: SeriesStyle,
    /// Whether the intervals are drawn as a band instead of vertical lines.
    pub(super) is_banded: bool,
    /// Whether only the intervals are drawn.
    pub(super) is_range: bool,
    pub(super) points: Vec<Option<Point>>,
}

impl From<QuantileEstimate> for Point {
    fn from(it: QuantileEstimate) -> Self {
        Self {
            estimate: it.estimate,
            low: it.low.value(),
            high: it.high.value(),
        }
    }
}

impl From<PerDay> for Point {
    fn from(it: PerDay) -> Self {
        Self {
            estimate: Some(it.estimate),
            low: Some(it.low),
            high: it.high,
        }
    }
}

/// The horizontal positions of the values of an axis.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct XAxis {
    /// One position per value.
    pub(super) xs: Vec<f64>,
    /// `None` if the values are not numbers.
    pub(super) scale: Option<Scale>,
}

impl XAxis {
    /// Numbers have a logarithmic scale if they span more than a decade, otherwise a linear one.
    /// Other values are evenly spaced. `also` contains further numbers that the scale must cover.
    pub(super) fn of(axis: &Axis, also: &[f64], (left, right): (f64, f64)) -> Self {
        const PADDING: f64 = 22.0;
        let count = axis.values.len().max(1) as f64;
        let numbers: Option<Vec<f64>> = axis.values.iter().map(|it| it.position).collect();
        let numbers = numbers.filter(|it| it.iter().all(|value| value.is_finite()));
        let Some(numbers) = numbers.filter(|numbers| numbers.len() > 1) else {
            let step = (right - left) / count;
            let xs = (0..axis.values.len()).map(|index| left + (index as f64 + 0.5) * step);
            return Self {
                xs: xs.collect(),
                scale: None,
            };
        };
        let all = numbers.iter().chain(also).copied();
        let (low, high) = ends(all);
        let scale = Scale::fitting((low, high), (left + PADDING, right - PADDING));
        Self {
            xs: numbers.iter().map(|value| scale.at(*value)).collect(),
            scale: Some(scale),
        }
    }

    /// The width that is available for the label of a value.
    pub(super) fn room(&self, (left, right): (f64, f64)) -> f64 {
        match self.scale {
            Some(_) => 90.0,
            None => (right - left) / self.xs.len().max(1) as f64 - 10.0,
        }
    }
}

/// The minimum and the maximum of all finite values; infinity and minus infinity if there are none.
pub(super) fn ends(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let finite = values.filter(|value| value.is_finite());
    finite.fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), value| {
        (low.min(value), high.max(value))
    })
}

/// A scale for durations: it starts at 0, or is logarithmic if they span more than a decade.
pub(super) fn scale_of_times((low, high): (f64, f64), px: (f64, f64)) -> Scale {
    if !(low.is_finite() && high.is_finite()) {
        return Scale::linear((0.0, 1000.0), px);
    }
    match spans_decades((low, high)) {
        true => Scale::log((low / 1.25, high * 1.25), px),
        false => Scale::linear((0.0, high * 1.08), px),
    }
}

impl Line {
    /// Draws the line. A value that lies beyond the end of the runs is drawn as an arrow to the
    /// top.
    pub(super) fn draw(&self, frame: &mut Frame, plot: Rect, xs: &[f64], scale: &Scale) {
        if self.is_range {
            return self.ranges(frame, plot, xs, scale);
        }
        if self.is_banded {
            self.band(frame, xs, scale);
        }
        for part in self.parts(|it| it.estimate.map(|value| scale.at(value)), xs) {
            frame.path(&part, self.line_style);
        }
        for (point, x) in self.points.iter().zip(xs) {
            let Some(point) = point else { continue };
            self.point(frame, plot, *x, point, scale);
        }
    }

    fn ranges(&self, frame: &mut Frame, plot: Rect, xs: &[f64], scale: &Scale) {
        let colour = self.line_style.colour;
        for (point, &x) in self.points.iter().zip(xs) {
            let Some(point) = point else { continue };
            let low = point.low.map_or(plot.bottom, |low| scale.at(low));
            match point.high.map(|high| scale.at(high)) {
                Some(high) => {
                    frame.sheet.line((x, low), (x, high), colour, 5.0);
                    frame.reserve(Rect::new(x - 3.0, high, x + 3.0, low));
                }
                None => frame.arrow((x, low), (x, plot.top), colour),
            }
        }
    }

    fn point(&self, frame: &mut Frame, plot: Rect, x: f64, point: &Point, scale: &Scale) {
        let colour = self.line_style.colour;
        let Some(estimate) = point.estimate else {
            let from = point.low.map_or(plot.top + 26.0, |low| scale.at(low));
            frame.arrow((x, from.max(plot.top + 14.0)), (x, plot.top), colour);
            return;
        };
        let y = scale.at(estimate);
        if !self.is_banded {
            let low = point.low.map_or(y, |low| scale.at(low));
            let high = point.high.map_or(y, |high| scale.at(high));
            frame.sheet.line((x, low), (x, high), colour, 1.0);
            frame.reserve(Rect::new(x - 1.0, high, x + 1.0, low));
        }
        if point.high.is_none() {
            let to = (y - 20.0).max(plot.top);
            frame.arrow((x, y), (x, to), colour);
        }
        frame.mark((x, y), self.line_style.shape, colour, point.high.is_none());
    }

    fn band(&self, frame: &mut Frame, xs: &[f64], scale: &Scale) {
        let end = |of: fn(&Point) -> Option<f64>| {
            self.parts(
                move |it| it.low.and(it.high).and(of(it)).map(|it| scale.at(it)),
                xs,
            )
        };
        let (lows, highs) = (end(|it| it.low), end(|it| it.high));
        for (low, high) in lows.iter().zip(&highs) {
            frame.band(low, high, self.line_style.colour);
            if let ([low], [high]) = (&low[..], &high[..]) {
                frame.sheet.line(*low, *high, self.line_style.colour, 3.0);
            }
        }
    }

    /// Splits the line at points without a value.
    fn parts(&self, y: impl Fn(&Point) -> Option<f64>, xs: &[f64]) -> Vec<Vec<(f64, f64)>> {
        let mut parts = vec![Vec::new()];
        for (point, x) in self.points.iter().zip(xs) {
            match (point.as_ref().and_then(&y), parts.last_mut()) {
                (Some(y), Some(part)) => part.push((*x, y)),
                _ => parts.push(Vec::new()),
            }
        }
        parts.retain(|part| !part.is_empty());
        parts
    }

    /// The rightmost estimate.
    pub(super) fn last(&self) -> Option<f64> {
        self.points
            .iter()
            .rev()
            .find_map(|it| it.as_ref()?.estimate)
    }

    /// Writes the name at the right end of the line, if there is room.
    pub(super) fn name_at_end(&self, frame: &mut Frame, xs: &[f64], scale: &Scale) {
        let points = self.points.iter().zip(xs).rev();
        let height = |it: Point| it.estimate.filter(|value| *value > 0.0).or(it.high);
        let mut heights = points.filter_map(|(point, x)| Some((*x, height((*point)?)?)));
        let Some((x, value)) = heights.next() else {
            return;
        };
        let (x, y) = (x + 12.0, scale.at(value) + 4.0);
        let positions: Vec<((f64, f64), Anchor)> = [0.0, 13.0, -13.0, 26.0, -26.0, 39.0]
            .map(|shift| ((x, y + shift), Anchor::Left))
            .to_vec();
        let style = frame.text_style(11.0).colour(self.line_style.colour).bold();
        // The legend contains the names that are too long.
        if style.space(&self.name, (x, y)).right + 8.0 <= frame.sheet.width {
            frame.label(&self.name, style, &positions);
        }
    }
}
