//! Reads the limits of `--expect`.

use redrill_reports::rehearsal::limits::{Limit, Limited};
use redrill_reports::sweep::GoalStatistic;
use redrill_sim::scenario::{Comparison, Measure};

use redrill::drill::expectations::measure_of;
use redrill::drill::objectives::{name_in, upper_limit};

/// Reads a list such as `outage < 30s, loss <= 1s`.
///
/// # Errors
/// What is wrong, and an example.
pub fn parse_limits(text: &str) -> Result<Vec<Limit>, String> {
    let each = text.split(',').map(str::trim).map(|text| {
        limit(text).ok_or_else(|| {
            format!(
                "`{text}` is no limit of a rehearsal. Write, for example, 'outage < 30s, loss <= 1s' or 'lost-acked-writes == 0'"
            )
        })
    });
    each.collect()
}

fn limit(text: &str) -> Option<Limit> {
    let (name, rest) = text.split_at(name_in(text).end);
    // `loss` is the time whose writes are lost, so it reads like an outage.
    let measure = measure_of(if name == "loss" { "outage" } else { name })?;
    let goal = upper_limit(rest, measure)
        .ok()
        .filter(|goal| goal.statistic == GoalStatistic::Max)?;
    let is_inclusive = goal.comparison != Comparison::Less;
    let (of, bound_ms, is_inclusive) = match (measure, goal.bound, is_inclusive) {
        (_, 0.0, false) => return None,
        (Measure::CoverageGap, ms, _) if name == "loss" => (Limited::Loss, ms, is_inclusive),
        (Measure::CoverageGap, ms, _) => (Limited::Outage, ms, is_inclusive),
        // A rehearsal has its own clients, so no other number of writes says anything about yours.
        (Measure::LostAckedWrites, 0.0, true) | (Measure::LostAckedWrites, 1.0, false) => {
            (Limited::Loss, 0.0, true)
        }
        _ => return None,
    };
    Some(Limit {
        text: text.to_owned(),
        of,
        bound_ms,
        is_inclusive,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_upper_bounds_with_a_unit() {
        let read = |text| {
            parse_limits(text)
                .map(|all| Vec::from_iter(all.iter().map(|it| (it.bound_ms, it.is_inclusive))))
        };
        assert_eq!(
            read("outage<30s, loss <= 0"),
            Ok(vec![(30_000.0, false), (0.0, true)])
        );
        assert_eq!(read("loss <= 0"), read("lost-acked-writes count == 0"));
        assert_eq!(read("loss max <= 0"), Ok(vec![(0.0, true)]));
        for wrong in ["", "outage > 3s", "outage < 30", "latency < 1s", "loss < 0"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
