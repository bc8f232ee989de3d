//! Draws one panel: lines, limits, and values that were measured on real servers.

use std::cmp::Ordering;

use redrill_sim::scenario::Measure;

use super::super::frame::{Dash, Frame};
use super::super::line::{Line, Point, XAxis, ends, scale_of_times};
use super::{Panel, reference_shape};
use crate::drawing::scale::Scale;
use crate::drawing::sheet::{Anchor, Rect};
use crate::experiments::sweep::{DAYS_PER_YEAR, Goal, distinct};

impl Panel<'_> {
    pub(super) fn draw(&self, frame: &mut Frame, plot: Rect, x_axis: &XAxis) {
        let scale = self.scale(plot);
        frame.vertical_axis(plot, &scale, self.tick);
        frame.edges(plot);
        for (number, line) in self.lines.iter().enumerate() {
            match self.is_rate {
                true => rates(
                    frame,
                    line,
                    plot,
                    &shifted(x_axis, self.lines.len(), number),
                    &scale,
                ),
                false => line.draw(frame, plot, &x_axis.xs, &scale),
            }
        }
        if let Some(x_scale) = &x_axis.scale {
            self.references(frame, x_scale, &scale);
        }
        self.limits(frame, plot, &scale);
        if self.is_rate {
            return;
        }
        // Place the names from top to bottom, so that names that must move keep their order.
        let mut lines: Vec<&Line> = self.lines.iter().filter(|it| !it.name.is_empty()).collect();
        lines.sort_by(|one, other| {
            other
                .last()
                .partial_cmp(&one.last())
                .unwrap_or(Ordering::Equal)
        });
        for line in lines {
            line.name_at_end(frame, &x_axis.xs, &scale);
        }
    }

    fn scale(&self, plot: Rect) -> Scale {
        let px = (plot.bottom, plot.top);
        let numbers = self.points().flat_map(Point::numbers);
        let bounds = self.goals.iter().map(|goal| self.bound(goal));
        if self.is_rate {
            // Ignore lower bounds: a single event has a very low one, which would stretch the axis.
            let positive = self
                .points()
                .flat_map(|it| [it.estimate, it.high].into_iter().flatten())
                .chain(bounds)
                .filter(|value| *value > 0.0);
            let (low, high) = ends(positive);
            if low > high {
                return Scale::linear((0.0, 1.0), px);
            }
            return Scale::log((low / 3.0, high * 1.6), px);
        }
        let references = self.references.iter().flat_map(|it| [it.low, it.high]);
        let (low, high) = ends(numbers.chain(references));
        // Ignore limits that are far away, otherwise the lines would be squeezed together.
        let near = bounds.filter(|bound| *bound < high * 2.0 && *bound > low / 2.0);
        let (near_low, near_high) = ends(near);
        scale_of_times((low.min(near_low), high.max(near_high)), px)
    }

    /// The limit of an objective in the unit of this panel.
    fn bound(&self, goal: &Goal) -> f64 {
        match self.is_rate {
            true => goal.bound * DAYS_PER_YEAR,
            false => goal.bound,
        }
    }

    /// Draws the limits of the objectives.
    fn limits(&self, frame: &mut Frame, plot: Rect, scale: &Scale) {
        for goal in &self.goals {
            let bad = frame.theme.bad;
            let is_shown = scale.holds(self.bound(goal));
            let y = scale.at(self.bound(goal));
            if is_shown {
                frame.dashed(&[(plot.left, y), (plot.right, y)], Dash::LONG, bad, 1.4);
            }
            let style = frame.text_style(11.0).colour(bad).bold();
            let words = match is_shown {
                true => goal.text.clone(),
                false => format!("{} (outside of this axis)", goal.text),
            };
            let step = (plot.right - plot.left) / 16.0;
            let positions: Vec<((f64, f64), Anchor)> = (0..16)
                .map(|index| plot.left + 6.0 + step * f64::from(index))
                .flat_map(|x| [((x, y - 5.0), Anchor::Left), ((x, y + 13.0), Anchor::Left)])
                .filter(|((x, _), _)| style.space(&words, (*x, 0.0)).right < plot.right)
                .collect();
            frame.label(&words, style, &positions);
        }
    }

    fn references(&self, frame: &mut Frame, x_scale: &Scale, scale: &Scale) {
        let labels = distinct(self.references.iter().map(|point| &point.label));
        for point in &self.references {
            let number = labels.iter().take_while(|it| ***it != point.label).count();
            let colour = frame.theme.measured;
            // The failover time and the write gap of an experiment are drawn side by side.
            let aside = if point.measure == Measure::FailoverTime {
                5.0
            } else {
                -5.0
            };
            let (x, y) = (x_scale.at(point.x) + aside, scale.at(point.median));
            let (low, high) = (scale.at(point.low), scale.at(point.high));
            frame.sheet.line((x, low), (x, high), colour, 2.0);
            for end in [low, high] {
                frame
                    .sheet
                    .line((x - 5.0, end), (x + 5.0, end), colour, 2.0);
            }
            frame.mark((x, y), reference_shape(number), colour, false);
        }
    }
}

/// Shifts the points of one of several lines, so that their intervals do not overlap.
fn shifted(x_axis: &XAxis, lines: usize, number: usize) -> Vec<f64> {
    const APART: f64 = 8.0;
    let shift = (number as f64 - (lines as f64 - 1.0) / 2.0) * APART;
    x_axis.xs.iter().map(|x| x + shift).collect()
}

/// Draws rates on a logarithmic axis, which has no 0. If no event was observed, the marker shows
/// the upper bound, and an arrow points down.
fn rates(frame: &mut Frame, line: &Line, plot: Rect, xs: &[f64], scale: &Scale) {
    let colour = line.line_style.colour;
    let mut seen = line.clone();
    for (point, x) in seen.points.iter_mut().zip(xs) {
        let Some(it) = point.filter(|it| it.estimate == Some(0.0)) else {
            continue;
        };
        if let Some(high) = it.high {
            let y = scale.at(high);
            frame.arrow((*x, y), (*x, (y + 34.0).min(plot.bottom)), colour);
            frame.mark((*x, y), line.line_style.shape, colour, false);
        }
        *point = None;
    }
    seen.draw(frame, plot, xs, scale);
}
