//! Parses service level objectives: `write-gap p99 < 10s, false-failovers < 0.01/day`.

use std::ops::Range;

use indexmap::IndexMap;
use redrill_reports::goal::{Goal, GoalStatistic, PERIODS};
use redrill_sim::scenario::{Comparison, Expectation, Measure, Per, Statistic, Unit};

use super::expectations;
use super::suggest::did_you_mean;
use super::units::{Duration, FromText, ParseError};

const USAGE: &str = "write limits such as \"write-gap p99 < 10s, false-failovers < 0.01/day\"";

/// Parses one or more objectives separated by commas.
pub fn parse(text: &str) -> Result<Vec<Goal>, ParseError> {
    let mut goals = Vec::new();
    let mut start = 0;
    for piece in text.split(',') {
        let goal = goal(piece).map_err(|error| {
            let lead = piece.len() - piece.trim_start().len();
            match error.range {
                Some(_) => error.shifted(start, piece.len()),
                None => error.at(start + lead..start + lead + piece.trim().len().max(1)),
            }
        })?;
        goals.push(goal);
        start += piece.len() + 1;
    }
    Ok(goals)
}

/// The overrides that put a list of limits into `[expect]`, in place of those for the same measures.
#[must_use]
pub fn limits_as_overrides(lists: &[String]) -> Vec<String> {
    let mut by_measure: IndexMap<&str, Vec<&str>> = IndexMap::new();
    for text in lists.iter().flat_map(|list| list.split(',')) {
        let name = name_in(text);
        let written = &text[name.clone()];
        let measure = expectations::measure_of(written).map_or(written, |measure| measure.name());
        by_measure
            .entry(measure)
            .or_default()
            .push(text[name.end..].trim());
    }
    by_measure
        .into_iter()
        .map(|(measure, limits)| format!("expect.{measure}={}", toml::Value::from(limits)))
        .collect()
}

fn goal(text: &str) -> Result<Goal, ParseError> {
    if text.trim().is_empty() {
        return Err(ParseError::new("empty objective", "expected an objective").help(USAGE));
    }
    let (measure, name) = measure(text)?;
    let limit = &text[name.end..];
    let goal = upper_limit(limit, measure).map_err(|error| error.shifted(name.end, limit.len()))?;
    Ok(Goal {
        text: text.trim().to_owned(),
        ..goal
    })
}

/// What follows the name of a measure: a rate, or an upper limit as in `[expect]`.
pub fn upper_limit(text: &str, measure: Measure) -> Result<Goal, ParseError> {
    let (comparison, symbol) = expectations::comparison(text, USAGE)?;
    let (written, bound_text) = (text[..symbol.start].trim(), text[symbol.end..].trim());
    let comparison = match comparison {
        Comparison::Less | Comparison::LessOrEqual => comparison,
        // No measure is negative.
        Comparison::Equal if bound_text == "0" => Comparison::LessOrEqual,
        Comparison::Equal | Comparison::GreaterOrEqual | Comparison::Greater => {
            return Err(ParseError::new(
                "an objective must be an upper limit",
                "not <, <= or == 0",
            )
            .at(symbol)
            .help("use < or <=; to forbid something, limit its rate: < 0.01/day"));
        }
    };
    let end = text.trim_end().len();
    let bound_at = end - bound_text.len();
    let (statistic, bound) = match bound_text.find('/') {
        Some(slash) if written.is_empty() => rate(bound_text, slash, measure)
            .map_err(|error| error.shifted(bound_at, bound_text.len()))?,
        Some(slash) => {
            return Err(ParseError::new(
                "a statistic cannot be combined with a rate",
                "unexpected rate",
            )
            .at(bound_at + slash..end)
            .help("remove the statistic, or the period after the slash"));
        }
        None => {
            let limit = expectations::parse(text, measure)?;
            (
                statistic(&limit, written).map_err(|error| error.at(0..symbol.start))?,
                limit.bound,
            )
        }
    };
    Ok(Goal {
        measure,
        statistic,
        comparison,
        bound,
        text: text.to_owned(),
    })
}

pub fn name_in(text: &str) -> Range<usize> {
    let start = text.len() - text.trim_start().len();
    let end = text[start..]
        .find(|letter: char| letter.is_whitespace() || "<>=!".contains(letter))
        .map_or(text.len(), |at| start + at);
    start..end
}

/// The measure at the start of an objective, and the range of its name.
fn measure(text: &str) -> Result<(Measure, Range<usize>), ParseError> {
    let Range { start, end } = name_in(text);
    let name = &text[start..end];
    match expectations::measure_of(name) {
        Some(measure) => Ok((measure, start..end)),
        None => {
            let names = Measure::ALL.iter().copied().map(Measure::name);
            let error = ParseError::new(format!("unknown measure `{name}`"), "not a measure")
                .at(start..end.max(start + 1));
            Err(match did_you_mean(name, names) {
                Some(help) => error.help(help),
                None => error.help("docs/reference/drills.md lists the measures"),
            })
        }
    }
}

fn statistic(limit: &Expectation, text: &str) -> Result<GoalStatistic, ParseError> {
    match limit.statistic {
        Statistic::Median => Ok(GoalStatistic::Quantile(0.5)),
        Statistic::Percentile(percent) if percent > 0.0 && percent < 100.0 => {
            Ok(GoalStatistic::Quantile(percent / 100.0))
        }
        Statistic::Max => Ok(GoalStatistic::Max),
        // None in all runs is none in each.
        Statistic::Count if limit.bound == 0.0 && limit.measure.per() == Per::Run => {
            Ok(GoalStatistic::Max)
        }
        Statistic::Percentile(_) | Statistic::Min | Statistic::Mean | Statistic::Count => {
            Err(ParseError::new(
                format!("`{text}` cannot be used in an objective"),
                "not supported here",
            )
            .help("use median, p95, p99 or max, or a rate such as < 0.01/day"))
        }
    }
}

/// Parses a rate such as `0.01/day`.
fn rate(text: &str, slash: usize, measure: Measure) -> Result<(GoalStatistic, f64), ParseError> {
    if !measure.adds_up() {
        return Err(ParseError::new(
            format!("`{}` has no rate", measure.name()),
            "not allowed here",
        )
        .help(format!(
            "use a statistic, for example \"{} p99 < {}\"",
            measure.name(),
            example(measure)
        )));
    }
    let (amount, period) = (text[..slash].trim(), text[slash + 1..].trim());
    let Some((_, days)) = PERIODS.iter().find(|(name, _)| *name == period) else {
        let names = PERIODS.iter().map(|(name, _)| *name);
        let error = ParseError::new(format!("unknown period `{period}`"), "not a period")
            .at(slash + 1..text.len().max(slash + 2));
        return Err(match did_you_mean(period, names) {
            Some(help) => error.help(help),
            None => error,
        });
    };
    let amount = match measure.unit() {
        Unit::Time => Duration::from_text(amount).map(|period| period.us as f64 / 1000.0),
        Unit::Number | Unit::Share | Unit::ByteRate => {
            expectations::number(amount, "expected a number")
        }
    };
    let amount = amount.map_err(|error| error.shifted(0, slash))?;
    Ok((GoalStatistic::PerDay, amount / days))
}

const fn example(measure: Measure) -> &'static str {
    match measure.unit() {
        Unit::Time => "10s",
        Unit::Number => "10",
        Unit::ByteRate => "20000",
        Unit::Share => "1%",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(text: &str) -> Goal {
        let mut goals = parse(text).unwrap_or_else(|error| panic!("{text}: {error:?}"));
        assert_eq!(goals.len(), 1);
        goals.remove(0)
    }

    #[test]
    fn an_objective_is_a_measure_and_a_limit() {
        let goals = parse("write-gap p99 < 10s, false-failovers < 0.01/day").unwrap();
        assert_eq!(goals[0].measure, Measure::WriteGap);
        assert_eq!(goals[0].statistic, GoalStatistic::Quantile(0.99));
        assert_eq!(goals[0].bound, 10_000.0);
        assert_eq!(goals[1].statistic, GoalStatistic::PerDay);
        assert_eq!(goals[1].bound, 0.01);
        assert_eq!(goals[1].text, "false-failovers < 0.01/day");
        assert_eq!(one("failover-time max<=8s").statistic, GoalStatistic::Max);
        assert_eq!(one("false-failovers < 7/week").bound, 1.0);
    }

    #[test]
    fn errors_in_an_objective_have_their_position() {
        let error = |text: &str| parse(text).expect_err(text);
        let at = |text: &str| {
            let range = error(text).range.expect("a position");
            text[range].to_owned()
        };
        assert_eq!(
            at("write-gap p99 < 10s, false-failover < 1/day"),
            "false-failover"
        );
        assert_eq!(at("write-gap p99 < 10sek"), "sek");
        assert_eq!(at("write-gap p99 = 10s"), "=");
        assert_eq!(at("write-gap p99 > 10s"), ">");
        assert_eq!(at("write-gap mean < 10s").trim(), "mean");
        assert_eq!(at("false-failovers < 1/fortnight"), "fortnight");
        assert_eq!(at("failover-time p99 < 10s/day"), "/day");
        assert_eq!(at("write-gap < 10s/day"), "10s/day");
        assert_eq!(at("false-failovers < x/day"), "x");
        for text in [
            "",
            ",",
            "write-gap",
            "write-gap p99",
            "write-gap p99 <",
            "< 5s",
        ] {
            assert!(error(text).help.is_some(), "{text}");
        }
    }
}
