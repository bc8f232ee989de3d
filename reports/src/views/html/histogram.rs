//! The distribution of a measure over many runs, as bars that adapt to the width of the page.

use maud::{Html, html};
use redrill_sim::scenario::{Measure, Statistic, Unit};

use super::sections::outcome_words;
use crate::drawing::scale::Scale;
use crate::results::expectations::{EvaluatedExpectation, Value};
use crate::results::measures::Measures;
use crate::statistics::Quantiles;
use crate::text::{bound, counted, in_unit};

/// Number of bars. On a narrow phone, each is 6 pixels wide.
const BARS: usize = 60;

/// Height of the lowest bar in percent, so that a single run among thousands is visible.
const MIN_HEIGHT: f64 = 4.0;

/// Minimum distance between two labels of the axis, in percent of its width. On a narrow phone, a
/// label takes 13 percent.
const MIN_LABEL_DISTANCE: f64 = 16.0;

/// The values that share a bar.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Bar {
    count: u32,
    /// How many of the values are lower bounds.
    at_least: u32,
    min: f64,
    max: f64,
}

/// Draws the values of a measure with the bounds of its expectations, which must have one subject. `None` without values.
pub(super) fn histogram(
    measure: Measure,
    runs: &[&Measures],
    expectations: &[EvaluatedExpectation],
) -> Option<Html> {
    let expected = || expectations.iter().filter(|it| it.measure == measure);
    let limit = expected().next().map_or("", |limit| &limit.text);
    let values: Vec<Value> = runs
        .iter()
        .flat_map(|run| run.sample_for(measure, limit).values)
        .collect();
    let mut sorted: Vec<f64> = values.iter().map(|it| it.value).collect();
    sorted.sort_unstable_by(f64::total_cmp);
    let quantiles = Quantiles::of(&sorted)?;
    // `count` refers to all runs together, so its bound has no place on an axis of single values.
    let bounds = expected().filter(|it| it.statistic != Statistic::Count);
    let bounds: Vec<f64> = bounds.map(|it| it.bound).collect();
    let ends = (bounds.iter()).fold((quantiles.min, quantiles.max), |(low, high), bound| {
        (low.min(*bound), high.max(*bound))
    });
    let scale = Scale::fitting(ends, (0.0, 100.0));
    let bars = bars(&scale, &values);
    let tallest = bars.iter().flatten().map(|bar| bar.count).max();
    let tallest = f64::from(tallest.unwrap_or(1));
    let text = |value: f64| in_unit(value, measure.unit());
    Some(html! {
        figure.distribution {
            figcaption {
                b { (measure.name()) }
                " median " (text(quantiles.p50)) ", p95 " (text(quantiles.p95))
                ", maximum " (text(quantiles.max)) " of " (counted(values.len() as u64, "value"))
                @for expectation in expected() {
                    @let (class, sign, words) = outcome_words(expectation.outcome);
                    span class=(format!("state {class}")) { (sign) " " (words) ": " (expectation.text) }
                }
            }
            div.plot aria-hidden="true" {
                @for (place, bar) in bars.iter().enumerate() {
                    @if let Some(bar) = bar { (column(place, *bar, tallest, measure)) }
                }
                @for bound in &bounds {
                    div.bound style=(format!("left:{:.1}%", scale.at(*bound))) {}
                }
            }
            (axis(&scale, measure))
        }
    })
}

/// Distributes the values over [`BARS`] bars of equal width.
fn bars(scale: &Scale, values: &[Value]) -> Vec<Option<Bar>> {
    let mut bars = vec![None; BARS];
    for value in values {
        let place = (scale.at(value.value) / 100.0 * BARS as f64) as usize;
        let bar = bars[place.min(BARS - 1)].get_or_insert(Bar {
            count: 0,
            at_least: 0,
            min: value.value,
            max: value.value,
        });
        bar.count += 1;
        bar.at_least += u32::from(value.at_least);
        bar.min = bar.min.min(value.value);
        bar.max = bar.max.max(value.value);
    }
    bars
}

/// One bar. The part above the line stands for outages that had not ended when the drill did.
fn column(place: usize, bar: Bar, tallest: f64, measure: Measure) -> Html {
    let share = |count: u32| f64::from(count) / tallest * 100.0;
    let height = share(bar.count).max(MIN_HEIGHT);
    let open = height * f64::from(bar.at_least) / f64::from(bar.count);
    let value = |value: f64| in_unit(value, measure.unit());
    let (min, max) = (value(bar.min), value(bar.max));
    let range = match min == max {
        true => min,
        false => format!("{min} to {max}"),
    };
    let mut words = format!("{}: {range}", counted(bar.count.into(), "value"));
    if bar.at_least > 0 {
        words += &format!("; {} may be higher", bar.at_least);
    }
    let left = place as f64 * 100.0 / BARS as f64;
    html! {
        div.bar title=(words) style=(format!("left:{left:.2}%;height:{height:.1}%")) {
            @if bar.at_least > 0 {
                div.open style=(format!("height:{:.1}%", open / height * 100.0)) {}
            }
        }
    }
}

/// The values below the bars. Each label is moved to the left by its position, so that none leaves
/// the page.
fn axis(scale: &Scale, measure: Measure) -> Html {
    let mut labels: Vec<(f64, String)> = Vec::new();
    let is_count = measure.unit() == Unit::Number;
    let ticks = scale.ticks(5.0).into_iter();
    for tick in ticks.filter(|tick| !is_count || tick.fract() == 0.0) {
        let at = scale.at(tick);
        let is_free = (labels.last()).is_none_or(|(last, _)| at - last >= MIN_LABEL_DISTANCE);
        if is_free {
            labels.push((at, bound(tick, measure.unit())));
        }
    }
    html! {
        div.axis {
            @for (at, label) in labels {
                span style=(format!("left:{at:.1}%;transform:translateX(-{at:.1}%)")) { (label) }
            }
        }
    }
}
