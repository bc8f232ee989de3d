//! What people want to see first: how long a shard accepts no writes in a year, in real and false
//! failovers and in pauses, and how often the cluster replaces a healthy master or loses writes.

use redrill_sim::scenario::Measure;

use super::frame::{Look, SeriesStyle};
use super::line::{Line, Point};
use super::trade_off::{Layout, Panel};
use super::words::short_number;
use crate::drawing::sheet::Sheet;
use crate::experiments::sweep::{DAYS_PER_YEAR, GoalStatistic, Sweep, Total, YearlyCosts};

/// `None` for sweeps that did not measure yearly rates.
pub(super) fn draw(sweep: &Sweep, look: Look) -> Option<Sheet> {
    if !sweep.data.has_yearly_rates {
        return None;
    }
    let layout = Layout::of(sweep, look.theme)?;
    let mut panels = vec![
        outages(&layout),
        pauses(&layout),
        rate(
            &layout,
            Measure::FalseFailovers,
            "false failovers per year, 95 % intervals",
        ),
    ];
    if can_compare_losses(sweep) {
        let title = "lost writes per year, where any were seen";
        panels.push(rate(&layout, Measure::LostAckedWrites, title));
    }
    panels.retain(|panel| panel.points().next().is_some());
    if panels.is_empty() {
        return None;
    }
    Some(layout.draw("A year with each setting", panels, &[], look))
}

/// A configuration without a loss has no point. That looks like an advantage, so it must not come from too few runs.
fn can_compare_losses(sweep: &Sweep) -> bool {
    let costs = &sweep.advice.costs;
    let (losing, others): (Vec<_>, Vec<_>) =
        (0..costs.len()).partition(|index| costs[*index].lost_writes > 0.0);
    let is_better = |index: &usize| losing.iter().all(|it| sweep.loses_less_often(*index, *it));
    others.iter().all(is_better)
}

/// With one line of configurations and with estimates, the parts; otherwise the sum of each line.
fn outages<'a>(layout: &Layout<'a>) -> Panel<'a> {
    let costs = &layout.sweep.advice.costs;
    let by_failures = |it: &YearlyCosts| it.failure_minutes;
    let by_mistakes = |it: &YearlyCosts| it.false_failover_minutes;
    let totals = layout.yearly_lines(true, |index| point(layout.sweep.total(index)?));
    let lines = |of: &dyn Fn(&YearlyCosts) -> Option<f64>| {
        layout.lines_of(true, |index| {
            of(&costs[index]).filter(|it| *it > 0.0).map(exact)
        })
    };
    let named = |name: &str, style: usize, lines: Vec<Line>| {
        let named = lines.into_iter().map(|line| Line {
            name: name.to_owned(),
            line_style: SeriesStyle::of(layout.theme, style),
            ..line
        });
        named.collect::<Vec<Line>>()
    };
    let lines = match layout.series.len() {
        1 if !layout.sweep.has_drift() => [
            named("both", 0, totals),
            named("real failures", 1, lines(&by_failures)),
            named("false failovers", 2, lines(&by_mistakes)),
        ]
        .concat(),
        _ => totals,
    };
    Panel {
        title: format!(
            "minutes down per year in {}",
            layout.sweep.counted_outages()
        ),
        lines,
        goals: Vec::new(),
        references: Vec::new(),
        is_rate: false,
        tick: short_number,
    }
}

fn pauses<'a>(layout: &Layout<'a>) -> Panel<'a> {
    Panel {
        title: "minutes down per year in pauses without a failover".to_owned(),
        lines: layout.yearly_lines(false, |index| point(layout.sweep.pauses(index)?)),
        goals: Vec::new(),
        references: Vec::new(),
        is_rate: true,
        tick: short_number,
    }
}

/// `None` if nothing was observed.
fn point(total: Total) -> Option<Point> {
    (total.estimate > 0.0).then_some(Point {
        estimate: Some(total.estimate),
        low: Some(total.low),
        high: total.high,
    })
}

fn rate<'a>(layout: &Layout<'a>, measure: Measure, title: &str) -> Panel<'a> {
    let statistics = &layout.sweep.statistics;
    Panel {
        title: title.to_owned(),
        lines: layout.yearly_lines(false, |index| {
            // A lower bound is not drawn, because it would look like a result.
            let measured = statistics[index].measure(measure);
            let rate = measured.filter(|it| it.lower_bounds == 0)?.rate()?;
            // Nothing bounds how many writes a loss would take, and falling bounds would look like a gain.
            let is_known = rate.amount > 0.0 || measure != Measure::LostAckedWrites;
            is_known.then(|| Point::from(rate).times(DAYS_PER_YEAR))
        }),
        goals: layout.goals(measure, |statistic| statistic == GoalStatistic::PerDay),
        references: Vec::new(),
        is_rate: true,
        tick: short_number,
    }
}

/// A value without an interval.
const fn exact(value: f64) -> Point {
    Point {
        estimate: Some(value),
        low: Some(value),
        high: Some(value),
    }
}
