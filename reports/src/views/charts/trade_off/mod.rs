//! The trade-off curve: the duration of failovers (top) and the rate of false ones (bottom) over
//! one axis of the sweep.

mod panel;

use redrill_sim::scenario::Measure;

use super::frame::{Dash, Frame, Key, Look, SeriesStyle};
use super::line::{Line, Point, XAxis};
use super::words::{advised, facts, measure, short_number, tick_time, values};
use super::{ReferencePoint, Theme};
use crate::drawing::font::{self, Weight};
use crate::drawing::sheet::{Anchor, Rect, Sheet};
use crate::drawing::theme::{Colour, Shape};
use crate::experiments::sweep::{
    Axis, DAYS_PER_YEAR, Goal, GoalStatistic, MeasureStatistics, NODE_TIMEOUT, QuantileEstimate,
    Sweep, distinct,
};
use crate::text::capitalized;

/// Space for the names of lines at the right edge, if all of them fit there.
const NAMES: f64 = 128.0;
const TIMES: f64 = 260.0;
const RATES: f64 = 170.0;

type Quantile = fn(&MeasureStatistics) -> QuantileEstimate;

/// One panel of the chart.
pub(super) struct Panel<'a> {
    pub(super) title: String,
    pub(super) lines: Vec<Line>,
    pub(super) goals: Vec<&'a Goal>,
    pub(super) references: Vec<&'a ReferencePoint>,
    /// Whether it shows rates per year. Objectives have them per day.
    pub(super) is_rate: bool,
    /// Writes a number of the vertical axis.
    pub(super) tick: fn(f64) -> String,
}

impl Panel<'_> {
    pub(super) fn points(&self) -> impl Iterator<Item = &Point> {
        self.lines.iter().flat_map(|line| &line.points).flatten()
    }
}

/// The configurations to draw: one axis is horizontal, every combination of the other values is a
/// line.
pub(super) struct Layout<'a> {
    pub(super) sweep: &'a Sweep,
    pub(super) theme: Theme,
    axis: usize,
    /// The configurations of each line, in the order of the axis.
    pub(super) series: Vec<Vec<Option<usize>>>,
}

pub(super) fn draw(sweep: &Sweep, references: &[ReferencePoint], look: Look) -> Sheet {
    let title = match sweep.data.axes.iter().any(|it| it.path == NODE_TIMEOUT) {
        true => "The cost of faster failovers",
        false => "Failovers with each setting",
    };
    match Layout::of(sweep, look.theme) {
        Some(layout) => layout.draw(title, layout.panels(references), references, look),
        None => {
            let mut frame = Frame::new(look, title, &facts(sweep));
            frame.note("Nothing was varied.");
            frame.finish()
        }
    }
}

impl Layout<'_> {
    /// Draws panels below each other, with a common axis.
    pub(super) fn draw(
        &self,
        title: &str,
        panels: Vec<Panel<'_>>,
        references: &[ReferencePoint],
        look: Look,
    ) -> Sheet {
        let (layout, sweep) = (self, self.sweep);
        let mut frame = Frame::new(look, title, &facts(sweep));
        let axis = &sweep.data.axes[layout.axis];
        frame.keys(&layout.keys(&panels));
        let sides = (look.left, right_edge(look, &panels));
        let own = axis.own.iter().filter_map(|own| own.position);
        let xs: Vec<f64> = references.iter().map(|it| it.x).chain(own).collect();
        let x_axis = XAxis::of(axis, &xs, sides);
        frame.sheet.y += 22.0;
        let top = frame.sheet.y;
        let mut boxes = Vec::new();
        for panel in &panels {
            let height = if panel.is_rate { RATES } else { TIMES };
            let plot_top = frame.sheet.y + 24.0;
            boxes.push(Rect::new(sides.0, plot_top, sides.1, plot_top + height));
            frame.sheet.y = plot_top + height + 8.0;
        }
        let bottom = frame.sheet.y - 8.0;
        axis_of_values(&mut frame, axis, &x_axis, &boxes, bottom);
        for (panel, plot) in panels.iter().zip(&boxes) {
            let style = frame.text_style(13.0).bold();
            let title = capitalized(&panel.title);
            frame.text(&title, (look.margin, plot.top - 8.0), style);
        }
        layout.rules(&mut frame, &x_axis, &boxes, top);
        for (panel, plot) in panels.iter().zip(boxes) {
            panel.draw(&mut frame, plot, &x_axis);
        }
        frame.sheet.y = bottom + 48.0;
        layout.notes(&mut frame, &panels, references, x_axis.scale.is_some());
        frame.finish()
    }
}

/// The right edge of the panels. Names that are too long are only in the legend.
fn right_edge(look: Look, panels: &[Panel<'_>]) -> f64 {
    let mut lines = panels.iter().flat_map(|panel| &panel.lines);
    let fit = lines.all(|line| font::width(&line.name, 11.0, Weight::Bold) + 24.0 <= NAMES);
    match fit && !look.is_narrow() {
        true => look.width - NAMES,
        false => look.width - look.margin,
    }
}

/// Writes the swept values below all panels, with grid lines and the name of the axis.
fn axis_of_values(frame: &mut Frame, axis: &Axis, x_axis: &XAxis, plots: &[Rect], bottom: f64) {
    let Some(sides) = plots.first().map(|plot| (plot.left, plot.right)) else {
        return;
    };
    let style = frame.soft(11.0).anchor(Anchor::Middle);
    for (value, x) in axis.values.iter().zip(&x_axis.xs) {
        let rule = frame.theme.rule;
        for plot in plots {
            frame
                .sheet
                .line((*x, plot.top), (*x, plot.bottom), rule, 1.0);
        }
        let words = value.text.trim_matches('"');
        frame.shortened(words, (*x, bottom + 16.0), style, x_axis.room(sides));
    }
    let how = match &x_axis.scale {
        Some(scale) if scale.is_log() => ", logarithmic",
        Some(_) | None => "",
    };
    let style = frame.text_style(12.0).anchor(Anchor::Middle);
    let at = (f64::midpoint(sides.0, sides.1), bottom + 35.0);
    frame.shortened(&format!("{}{how}", axis.path), at, style, sides.1 - sides.0);
}

impl<'a> Layout<'a> {
    pub(super) fn of(sweep: &'a Sweep, theme: Theme) -> Option<Self> {
        let axes = &sweep.data.axes;
        // Prefer an axis with numbers, then the one with the most values.
        let axis = (0..axes.len()).max_by_key(|axis| {
            let values = &axes[*axis].values;
            let is_numeric = values.iter().all(|value| value.position.is_some());
            (
                is_numeric && values.len() > 1,
                values.len(),
                usize::MAX - axis,
            )
        })?;
        let count = axes[axis].values.len();
        let mut series: Vec<(Vec<usize>, Vec<Option<usize>>)> = Vec::new();
        for (index, configuration) in sweep.data.configurations.iter().enumerate() {
            let mut others = configuration.value_indexes.clone();
            let at = others.remove(axis);
            let line = match series.iter_mut().find(|line| line.0 == others) {
                Some(line) => line,
                None => {
                    series.push((others, vec![None; count]));
                    series.last_mut()?
                }
            };
            if let Some(point) = line.1.get_mut(at) {
                *point = Some(index);
            }
        }
        let series: Vec<_> = series.into_iter().map(|line| line.1).collect();
        Some(Self {
            sweep,
            theme,
            axis,
            series: select(&series, |line| {
                let wanted = [sweep.data.current, sweep.advice.recommended()];
                line.iter().any(|it| it.is_some() && wanted.contains(it))
            }),
        })
    }

    fn panels(&self, references: &'a [ReferencePoint]) -> Vec<Panel<'a>> {
        let delay = self.sweep.advice.pareto.delay;
        let mut panels = match self.series.len() {
            1 => vec![self.times(delay, &self.series[0])],
            _ => vec![
                self.quantiles(delay, "median", |it| it.p50),
                self.quantiles(delay, "p95", |it| it.p95),
            ],
        };
        let also = (self.series.len() == 1).then_some(Measure::FailoverTime);
        let is_drawn = |it: &&ReferencePoint| it.measure == delay || Some(it.measure) == also;
        panels[0].references = references.iter().filter(is_drawn).collect();
        let rate = self.sweep.advice.pareto.rate;
        let rates = self.yearly_lines(false, |index| {
            let per_day = self.sweep.statistics[index].rate(rate)?;
            Some(Point::from(per_day).times(DAYS_PER_YEAR))
        });
        panels.push(Panel {
            title: format!("{} per cluster and year, 95 % intervals", measure(rate)),
            lines: rates,
            goals: self.goals(rate, |statistic| statistic == GoalStatistic::PerDay),
            references: Vec::new(),
            is_rate: true,
            tick: short_number,
        });
        panels.retain(|panel| panel.points().next().is_some());
        panels
    }

    /// The quantiles of the delay, if there is only one line per quantile.
    fn times(&self, delay: Measure, configurations: &[Option<usize>]) -> Panel<'a> {
        let line = |name: &str, legend, style, measure, of: Quantile| {
            let point =
                |index: usize| Some(of(self.sweep.statistics[index].measure(measure)?).into());
            Line {
                is_range: false,
                name: name.to_owned(),
                legend: Some(legend),
                line_style: SeriesStyle::of(self.theme, style),
                is_banded: style == 0,
                points: configurations.iter().map(|it| it.and_then(point)).collect(),
            }
        };
        let name = measure(delay);
        let p50 = format!("{name} p50");
        let with_interval = format!("{p50} with 95 % interval");
        let mut lines = vec![
            line("p99", format!("{name} p99"), 2, delay, |it| it.p99),
            line("p95", format!("{name} p95"), 1, delay, |it| it.p95),
            line(&p50, with_interval, 0, delay, |it| it.p50),
        ];
        if delay != Measure::FailoverTime {
            let legend = "failover time p50".to_owned();
            let median: Quantile = |it| it.p50;
            let mut failover = line("failover p50", legend, 3, Measure::FailoverTime, median);
            // Omit the interval: it is nearly the same as that of the write gap.
            failover.is_banded = true;
            for point in failover.points.iter_mut().flatten() {
                point.low = None;
            }
            lines.insert(0, failover);
        }
        Panel {
            title: match delay == Measure::FailoverTime {
                true => format!("{name}, with 95 % intervals"),
                false => format!("{name} and failover time, with 95 % intervals"),
            },
            lines,
            goals: self.goals(delay, |statistic| statistic != GoalStatistic::PerDay),
            references: Vec::new(),
            is_rate: false,
            tick: tick_time,
        }
    }

    fn quantiles(&self, delay: Measure, name: &str, of: Quantile) -> Panel<'a> {
        let is_median = name == "median";
        Panel {
            title: format!("{} {name}, with 95 % intervals", measure(delay)),
            lines: self.lines_of(is_median, |index| {
                Some(of(self.sweep.statistics[index].measure(delay)?).into())
            }),
            goals: self.goals(delay, |statistic| match statistic {
                GoalStatistic::Quantile(share) => (share <= 0.5) == is_median,
                GoalStatistic::Max => !is_median,
                GoalStatistic::PerDay => false,
            }),
            references: Vec::new(),
            is_rate: false,
            tick: tick_time,
        }
    }

    pub(super) fn lines_of(
        &self,
        is_banded: bool,
        point: impl Fn(usize) -> Option<Point>,
    ) -> Vec<Line> {
        let lines = self
            .series
            .iter()
            .enumerate()
            .map(|(number, configurations)| Line {
                legend: None,
                name: self.series_name(configurations),
                line_style: SeriesStyle::of(self.theme, number),
                is_banded,
                is_range: false,
                points: configurations
                    .iter()
                    .map(|configuration| point((*configuration)?))
                    .collect(),
            });
        lines.collect()
    }

    pub(super) fn yearly_lines(
        &self,
        is_banded: bool,
        point: impl Fn(usize) -> Option<Point>,
    ) -> Vec<Line> {
        let is_range = self.sweep.has_drift();
        let lines = self.lines_of(is_banded, point).into_iter();
        lines.map(|line| Line { is_range, ..line }).collect()
    }

    /// The values of a line on the other axes.
    fn series_name(&self, configurations: &[Option<usize>]) -> String {
        let Some(configuration) = configurations.iter().flatten().next() else {
            return String::new();
        };
        let values = self
            .sweep
            .data
            .values_of(*configuration)
            .into_iter()
            .enumerate();
        let others: Vec<&str> = values
            .filter(|(axis, _)| *axis != self.axis)
            .map(|(_, value)| value)
            .collect();
        others.join(", ")
    }

    pub(super) fn goals(
        &self,
        of: Measure,
        is_fit: impl Fn(GoalStatistic) -> bool,
    ) -> Vec<&'a Goal> {
        let goals = self.sweep.data.goals.iter();
        goals
            .filter(|goal| goal.measure == of && is_fit(goal.statistic))
            .collect()
    }

    fn keys(&self, panels: &[Panel<'_>]) -> Vec<(Key, String)> {
        let mut keys = Vec::new();
        if self.series.len() > 1 {
            for line in panels.first().map(|it| &it.lines[..]).unwrap_or_default() {
                keys.push((Key::Line(line.line_style), line.name.clone()));
            }
        } else if let Some(times) = panels.first().filter(|it| !it.is_rate) {
            for line in times.lines.iter().rev().filter(|line| !line.is_range) {
                let name = line.legend.as_ref().unwrap_or(&line.name);
                keys.push((Key::Line(line.line_style), name.clone()));
            }
        }
        let lines = panels.iter().flat_map(|panel| &panel.lines);
        let marked = lines.filter(|line| !line.is_range);
        let mut points = marked.flat_map(|line| line.points.iter().flatten());
        if points.any(|point| point.estimate.is_some() && point.high.is_none()) {
            let key = Key::Mark(Shape::Disc, self.theme.soft_ink, true);
            keys.push((key, "hollow: no upper bound".to_owned()));
        }
        let references = panels.iter().flat_map(|panel| &panel.references);
        let labels = distinct(references.map(|point| point.label.as_str()));
        for (number, label) in labels.into_iter().enumerate() {
            let key = Key::Mark(reference_shape(number), self.theme.measured, false);
            keys.push((key, label.to_owned()));
        }
        keys
    }

    /// The position, the label and the colour of the current setting and of the advised one.
    fn marks(&self, x_axis: &XAxis) -> Vec<(f64, String, Colour)> {
        let (sweep, theme) = (self.sweep, self.theme);
        let mark = |configuration: usize, word: &str, colour: Colour| {
            let indexes = &sweep.data.configurations[configuration].value_indexes;
            let x = *x_axis.xs.get(*indexes.get(self.axis)?)?;
            Some((
                x,
                format!("{word}: {}", values(sweep, configuration)),
                colour,
            ))
        };
        let own = || {
            let own = sweep.data.axes[self.axis].own.as_ref()?;
            let words = format!("current: {}", own.text.trim_matches('"'));
            Some((x_axis.scale?.at(own.position?), words, theme.ink))
        };
        let colour = sweep.advice.chosen.map_or(theme.soft_ink, |_| theme.good);
        match (sweep.data.current, advised(sweep)) {
            (Some(current), Some((advised, word))) if current == advised => {
                Vec::from_iter(mark(current, &format!("current, {word}"), colour))
            }
            (current, advised) => {
                let current = current.and_then(|it| mark(it, "current", theme.ink));
                let advised = advised.and_then(|(it, word)| mark(it, word, colour));
                current.or_else(own).into_iter().chain(advised).collect()
            }
        }
    }

    /// Draws the marks as vertical lines. Only a recommendation has a solid one.
    fn rules(&self, frame: &mut Frame, x_axis: &XAxis, plots: &[Rect], top: f64) {
        for (x, words, colour) in self.marks(x_axis) {
            let (dash, width) = match colour == self.theme.good {
                true => (Dash::SOLID, 2.0),
                false => (Dash::DASHED, 1.4),
            };
            for plot in plots {
                frame.dashed(&[(x, plot.top), (x, plot.bottom)], dash, colour, width);
                frame.reserve(Rect::new(x - 2.0, plot.top, x + 2.0, plot.bottom));
            }
            let style = frame.text_style(12.0).colour(colour).bold();
            let words = font::fitted(&words, style.size, style.weight, 260.0);
            let near = plots.first().map_or(top, |plot| plot.top) - 6.0;
            let positions: Vec<((f64, f64), Anchor)> = [near, top - 5.0, top - 19.0]
                .into_iter()
                .flat_map(|y| {
                    [
                        ((x, y), Anchor::Middle),
                        ((x - 2.0, y), Anchor::Left),
                        ((x + 2.0, y), Anchor::Right),
                    ]
                })
                .collect();
            frame.label(&words, style, &positions);
        }
    }

    fn notes(
        &self,
        frame: &mut Frame,
        panels: &[Panel<'_>],
        references: &[ReferencePoint],
        is_numeric: bool,
    ) {
        if panels.is_empty() {
            frame.note(
                "The runs measured neither the time of a real failover nor a rate of false ones.",
            );
        }
        let shown: usize = self.series.iter().flatten().flatten().count();
        let all = self.sweep.data.configurations.len();
        if shown < all {
            frame.note(&format!("{shown} of {all} configurations are shown."));
        }
        let mut points = panels.iter().flat_map(Panel::points);
        if points.any(|it| it.estimate.is_none()) {
            frame.note(
                "Arrow at the top: the value lies among failovers that had not happened when their \
                 run ended.",
            );
        }
        let rates = panels.iter().filter(|it| it.is_rate);
        let mut rates = rates.flat_map(Panel::points);
        if rates.any(|it| it.estimate == Some(0.0)) {
            frame.note("Arrow: none observed; the marker shows the 95 % upper bound.");
        }
        if !references.is_empty() && !is_numeric {
            frame.note("Measured values are not shown: the axis has no numbers.");
        }
    }
}

const fn reference_shape(number: usize) -> Shape {
    match number % 3 {
        0 => Shape::Star,
        1 => Shape::Diamond,
        _ => Shape::Square,
    }
}

/// Selects as many elements as there are line styles: first those that are wanted, then others that
/// are spread evenly.
pub(super) fn select<T: Clone>(all: &[T], is_wanted: impl Fn(&T) -> bool) -> Vec<T> {
    let most = SeriesStyle::COUNT;
    if all.len() <= most {
        return all.to_vec();
    }
    let mut indexes: Vec<usize> = (0..all.len()).filter(|it| is_wanted(&all[*it])).collect();
    indexes.truncate(most);
    let spread = (0..most).map(|it| it * (all.len() - 1) / (most - 1));
    for index in spread.chain(0..all.len()) {
        if indexes.len() < most && !indexes.contains(&index) {
            indexes.push(index);
        }
    }
    indexes.sort_unstable();
    indexes
        .into_iter()
        .map(|index| all[index].clone())
        .collect()
}
