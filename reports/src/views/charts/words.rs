//! Texts that several charts use.

use redrill_sim::scenario::Measure;

use crate::experiments::sweep::Sweep;
use crate::text::grouped;

/// The values of a configuration: `2000, redis-7.0`.
pub(super) fn values(sweep: &Sweep, configuration: usize) -> String {
    sweep.data.values_of(configuration).join(", ")
}

/// The values of a configuration, marked if it is the current one (that of the drill file) or [`advised`].
pub(super) fn marked_values(sweep: &Sweep, configuration: usize) -> String {
    let current = sweep.data.current.map(|it| (it, "current"));
    let marks = current.into_iter().chain(advised(sweep));
    let marks = Vec::from_iter(marks.filter(|it| it.0 == configuration).map(|it| it.1));
    let values = values(sweep, configuration);
    match marks.is_empty() {
        true => values,
        false => format!("{values} ({})", marks.join(", ")),
    }
}

/// The configuration that the advice names, and what it is. An undecided sweep recommends nothing.
pub(super) fn advised(sweep: &Sweep) -> Option<(usize, &'static str)> {
    let word = match sweep.advice.chosen {
        Some(_) => "recommended",
        None => "unproven candidate",
    };
    Some((sweep.advice.recommended()?, word))
}

/// The paths of the axes, for the subtitle.
pub(super) fn axes(sweep: &Sweep) -> String {
    let names: Vec<&str> = sweep
        .data
        .axes
        .iter()
        .map(|axis| axis.path.as_str())
        .collect();
    names.join(" x ")
}

/// The parameters of the sweep, for the subtitle.
pub(super) fn facts(sweep: &Sweep) -> String {
    let data = &sweep.data;
    format!(
        "{}, {}, {} world",
        axes(sweep),
        data.seeds_in_words(),
        data.world
    )
}

/// The name of a measure without hyphens.
pub(super) fn measure(measure: Measure) -> String {
    measure.name().replace('-', " ")
}

/// Formats a time on an axis: `0`, `20 ms`, `1.5 s`, `10 min`.
pub(super) fn tick_time(ms: f64) -> String {
    match ms.abs() {
        0.0 => "0".to_owned(),
        long if long >= 600_000.0 => format!("{} min", short_number(ms / 60_000.0)),
        long if long >= 1000.0 => format!("{} s", short_number(ms / 1000.0)),
        _ => format!("{} ms", short_number(ms)),
    }
}

/// Formats a number with at most three significant digits below 1000, and without trailing zeros.
pub(super) fn short_number(value: f64) -> String {
    let size = value.abs();
    if value == 0.0 {
        return "0".to_owned();
    }
    if !(1e-4..1e7).contains(&size) {
        return format!("{value:.0e}");
    }
    if size >= 1000.0 {
        let sign = if value < 0.0 { "−" } else { "" };
        return format!("{sign}{}", grouped(size.round() as u64));
    }
    let decimals = (2 - size.log10().floor() as i32).clamp(0, 6) as usize;
    let text = format!("{value:.decimals$}");
    let text = match text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.'),
        false => &text,
    };
    text.replace('-', "−")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_no_superfluous_digits() {
        for (value, expected) in [
            (0.0, "0"),
            (0.05, "0.05"),
            (0.1 + 0.2, "0.3"),
            (2.0, "2"),
            (-2.5, "−2.5"),
            (123.456, "123"),
            (12_345.6, "12,346"),
            (0.000_001, "1e-6"),
        ] {
            assert_eq!(short_number(value), expected);
        }
        assert_eq!(tick_time(1500.0), "1.5 s");
        assert_eq!(tick_time(20.0), "20 ms");
        assert_eq!(tick_time(600_000.0), "10 min");
    }
}
