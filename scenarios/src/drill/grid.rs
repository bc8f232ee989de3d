//! Parses the values of a sweep axis: `1000..15000:log8`, `1s..15s:step2s`, `a, b, c`.

use std::ops::Range;

use super::units::{FromText, ParseError, Size, duration_us};

const MAX_VALUES: usize = 200;

/// Significant digits of the points between the ends of a logarithmic and a linear range. More
/// digits are used if points would otherwise be equal.
const DIGITS_LOG: i32 = 2;
const DIGITS_LINEAR: i32 = 3;
const MAX_DIGITS: i32 = 9;

const USAGE: &str = "write 1000..15000:log8 (8 points with a constant factor), 1000..15000:lin8, \
                     1000..5000:step500, or values separated by commas";

/// One value of an axis.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct AxisText {
    /// The value, written as in `--set path=value`.
    pub(crate) text: String,
    /// Its position in the text, or the position of the range that it comes from.
    pub(crate) range: Range<usize>,
}

/// Parses the values of an axis. There is at least one, and all are different.
pub(crate) fn values(text: &str) -> Result<Vec<AxisText>, ParseError> {
    let mut values: Vec<AxisText> = Vec::new();
    for piece in pieces(text) {
        let written = &text[piece.clone()];
        if written.is_empty() {
            return Err(ParseError::new("empty value", "expected a value")
                .at(piece.start.saturating_sub(1)..(piece.end + 1).min(text.len()))
                .help(USAGE));
        }
        let texts =
            match range(written).map_err(|error| error.shifted(piece.start, written.len()))? {
                Some(texts) => texts,
                None => vec![written.to_owned()],
            };
        for text in texts {
            if values.iter().any(|value| value.text == text) {
                return Err(ParseError::new(
                    format!("the value {text} is given twice"),
                    "duplicate",
                )
                .at(piece));
            }
            values.push(AxisText {
                text,
                range: piece.clone(),
            });
        }
    }
    if values.len() > MAX_VALUES {
        let count = values.len();
        return Err(ParseError::new(
            format!("{count} values are too many"),
            format!("at most {MAX_VALUES}"),
        ));
    }
    Ok(values)
}

/// The numeric position of a value on a chart axis; milliseconds for times. `None` if it is not a
/// number.
pub(crate) fn position(text: &str) -> Option<f64> {
    let text = text.trim().trim_matches(['"', '\'']);
    match Quantity::read(text).ok()? {
        Quantity { number, unit: "" } => Some(number),
        Quantity { unit: "%", number } => Some(number / 100.0),
        Quantity { number, .. } => Some(duration_us(text).map_or(number, |us| us / 1000.0)),
    }
}

/// Splits a text at its commas and returns the ranges. Commas in quotes or brackets do not count.
fn pieces(text: &str) -> Vec<Range<usize>> {
    let mut pieces = Vec::new();
    let (mut start, mut depth, mut quote) = (0, 0_usize, None);
    for (at, letter) in text.char_indices() {
        match (quote, letter) {
            (Some(open), _) if letter == open => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(letter),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            (None, ',') if depth == 0 => {
                pieces.push(trimmed(text, start..at));
                start = at + 1;
            }
            (None, _) => {}
        }
    }
    pieces.push(trimmed(text, start..text.len()));
    pieces
}

fn trimmed(text: &str, range: Range<usize>) -> Range<usize> {
    let piece = &text[range.clone()];
    let start = range.start + (piece.len() - piece.trim_start().len());
    start..start + piece.trim().len()
}

/// A number with an optional unit.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Quantity<'a> {
    number: f64,
    unit: &'a str,
}

impl<'a> Quantity<'a> {
    fn read(text: &'a str) -> Result<Self, ParseError> {
        let body = text.trim();
        let end = body
            .char_indices()
            .find(|(at, letter)| {
                let sign = *at == 0 && "+-".contains(*letter);
                !(sign || letter.is_ascii_digit() || "._".contains(*letter))
            })
            .map_or(body.len(), |(at, _)| at);
        let unit = body[end..].trim();
        let is_unit = |letter: char| letter.is_alphabetic() || "/%µ".contains(letter);
        match body[..end].replace('_', "").parse::<f64>() {
            Ok(number) if number.is_finite() && unit.chars().all(is_unit) => {
                Ok(Self { number, unit })
            }
            Ok(_) | Err(_) => Err(ParseError::new(
                format!("`{body}` is not a number"),
                "expected a number with an optional unit",
            )),
        }
    }
}

/// The points of a range; `None` if the text is not a range.
fn range(text: &str) -> Result<Option<Vec<String>>, ParseError> {
    let begins = text.starts_with(|letter: char| letter.is_ascii_digit() || ".-+".contains(letter));
    let Some(dots) = text.find("..").filter(|_| begins) else {
        return Ok(None);
    };
    let from = &text[..dots];
    let rest = &text[dots + 2..];
    let Some(colon) = rest.find(':') else {
        return Err(ParseError::new(
            "this range has no spacing",
            "expected :log8, :lin8 or :step500",
        )
        .help(USAGE));
    };
    let to = &rest[..colon];
    let to_at = dots + 2..dots + 2 + colon;
    let points = &rest[colon + 1..];
    let points_at = dots + 3 + colon..text.len();
    let (low, high, unit) = ends(from, to).map_err(|(second, error)| {
        let range = if second { to_at.clone() } else { 0..dots };
        error.at(range)
    })?;
    if low >= high {
        return Err(ParseError::new(
            "the end of a range must be above its start",
            "not above the start",
        )
        .at(to_at));
    }
    let is_whole = !from.contains('.') && !to.contains('.') && unit.is_empty();
    let spacing = Spacing::read(points, unit).map_err(|error| error.at(points_at.clone()))?;
    let numbers = spacing
        .points(low, high, is_whole)
        .map_err(|error| error.at(points_at))?;
    let texts = numbers.into_iter().map(|number| number_text(number, unit));
    Ok(Some(texts.collect()))
}

/// Both ends converted to one unit. An error contains `true` if it concerns the second end.
fn ends<'a>(from: &'a str, to: &'a str) -> Result<(f64, f64, &'a str), (bool, ParseError)> {
    let low = Quantity::read(from).map_err(|error| (false, error))?;
    let high = Quantity::read(to).map_err(|error| (true, error))?;
    match (low.unit, high.unit) {
        (one, other) if one == other => Ok((low.number, high.number, one)),
        ("", unit) => Ok((low.number, high.number, unit)),
        (unit, other) => {
            // Convert the upper end to the unit of the lower end.
            let factors = [microseconds_in, bytes_in].map(|of| of(unit).zip(of(other)));
            let (own, theirs) = factors
                .into_iter()
                .flatten()
                .next()
                .ok_or_else(|| (microseconds_in(unit).is_some(), mixed(unit, other)))?;
            Ok((low.number, high.number * theirs / own, unit))
        }
    }
}

fn microseconds_in(unit: &str) -> Option<f64> {
    duration_us(&format!("1{unit}")).ok()
}

/// `redis.conf` has units of its own.
fn bytes_in(unit: &str) -> Option<f64> {
    let unit = match unit {
        "kb" => "KiB",
        "mb" => "MiB",
        "gb" => "GiB",
        other => other,
    };
    Some(Size::from_text(&format!("1{unit}")).ok()?.bytes as f64)
}

/// The ends of a range without a spacing, such as `1s..30s`, in one unit.
pub(crate) fn bounds(text: &str) -> Result<(f64, f64, &str), ParseError> {
    let help = "write the lowest and the highest value, as in 1s..30s";
    let Some((from, to)) = text.split_once("..").filter(|_| !text.contains([':', ','])) else {
        return Err(ParseError::new("this is not a range", "expected FROM..TO").help(help));
    };
    let to_at = from.len() + 2..text.len();
    let (low, high, unit) = ends(from, to)
        .map_err(|(second, error)| error.at(if second { to_at.clone() } else { 0..from.len() }))?;
    if low >= high {
        let message = "the end of a range must be above its start";
        return Err(ParseError::new(message, "not above the start").at(to_at));
    }
    // Seconds read better than thousands of milliseconds.
    let in_seconds = microseconds_in(unit).map(|us| us / 1e6);
    Ok(
        match in_seconds.filter(|factor| *factor < 1.0 && high * factor >= 1.0) {
            Some(factor) => (low * factor, high * factor, "s"),
            None => (low, high, unit),
        },
    )
}

fn mixed(one: &str, other: &str) -> ParseError {
    ParseError::new(
        format!("the range mixes `{one}` and `{other}`"),
        "different unit",
    )
    .help("use the same unit for both ends")
}

/// How the points of a range are spaced.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Spacing {
    Logarithmic(usize),
    Linear(usize),
    Step(f64),
}

impl Spacing {
    fn read(text: &str, unit: &str) -> Result<Self, ParseError> {
        let text = text.trim();
        if let Some(step) = text.strip_prefix("step") {
            let step = Quantity::read(step)?;
            if step.unit != unit && !step.unit.is_empty() {
                return Err(mixed(unit, step.unit));
            }
            if step.number <= 0.0 {
                return Err(ParseError::new(
                    "the step must not be zero",
                    "expected more than zero",
                ));
            }
            return Ok(Self::Step(step.number));
        }
        let (is_log, count) = match (text.strip_prefix("log"), text.strip_prefix("lin")) {
            (Some(count), _) => (true, count),
            (None, Some(count)) => (false, count),
            (None, None) => (false, text),
        };
        match count.parse::<usize>() {
            Ok(count @ 2..=MAX_VALUES) if is_log => Ok(Self::Logarithmic(count)),
            Ok(count @ 2..=MAX_VALUES) => Ok(Self::Linear(count)),
            Ok(_) => Err(ParseError::new(
                "invalid number of points",
                format!("expected 2 to {MAX_VALUES}"),
            )),
            Err(_) => Err(ParseError::new(
                format!("unknown spacing `{text}`"),
                "expected log8, lin8 or step500",
            )
            .help(USAGE)),
        }
    }

    fn points(self, low: f64, high: f64, is_whole: bool) -> Result<Vec<f64>, ParseError> {
        let (count, digits) = match self {
            Self::Step(step) => return steps(low, high, step),
            Self::Linear(count) => (count, DIGITS_LINEAR),
            Self::Logarithmic(_) if low <= 0.0 => {
                return Err(ParseError::new(
                    "a logarithmic range cannot start at zero",
                    "zero times a factor is zero",
                )
                .help("start above zero, or use lin instead of log"));
            }
            Self::Logarithmic(count) => (count, DIGITS_LOG),
        };
        let last = count - 1;
        let point = |index: usize, digits: i32| {
            let share = index as f64 / last as f64;
            match (index, self) {
                (0, _) => low,
                (index, _) if index == last => high,
                (_, Self::Logarithmic(_)) => {
                    rounded(low * (high / low).powf(share), digits, is_whole)
                }
                (_, Self::Linear(_) | Self::Step(_)) => {
                    rounded(low + (high - low) * share, digits, is_whole)
                }
            }
        };
        (digits..=MAX_DIGITS)
            .map(|digits| (0..count).map(|index| point(index, digits)).collect())
            .find(|points: &Vec<f64>| points.windows(2).all(|pair| pair[0] < pair[1]))
            .ok_or_else(|| {
                ParseError::new(
                    format!("there are not {count} different whole numbers in this range"),
                    "too many points",
                )
                .help("use fewer points, or write the ends with a decimal point: 0.0..1.0:lin5")
            })
    }
}

/// The lower end and all points that are a whole number of steps above it.
fn steps(low: f64, high: f64, step: f64) -> Result<Vec<f64>, ParseError> {
    // Allow for rounding errors, so that steps of 0.1 reach the end.
    let count = ((high - low) / step + 1e-9).floor();
    if count >= MAX_VALUES as f64 {
        return Err(ParseError::new(
            format!("{} values are too many", count + 1.0),
            format!("at most {MAX_VALUES}"),
        )
        .help("use a larger step"));
    }
    Ok((0..=count as usize)
        .map(|index| low + index as f64 * step)
        .collect())
}

/// Rounds to a number of significant digits.
fn rounded(value: f64, digits: i32, is_whole: bool) -> f64 {
    let magnitude = value.abs().log10().floor() as i32;
    let decimals = digits - 1 - magnitude;
    let decimals = if is_whole { decimals.min(0) } else { decimals };
    let factor = 10_f64.powi(decimals.abs());
    if decimals < 0 {
        (value / factor).round() * factor
    } else {
        (value * factor).round() / factor
    }
}

pub(crate) fn number_text(number: f64, unit: &str) -> String {
    // Nine decimals hide binary rounding errors.
    let text = format!("{number:.9}");
    let text = text.trim_end_matches('0').trim_end_matches('.');
    format!("{text}{unit}")
}

/// Parses the seeds of a sweep: `500` means 0 to 499, `100..600` is a range. Returns `None` if the
/// text is invalid.
#[must_use]
pub fn seeds(text: &str) -> Option<Range<u64>> {
    let (first, end) = match text.split_once("..") {
        Some((first, end)) => (first.trim().parse().ok()?, end.trim().parse().ok()?),
        None => (0, text.trim().parse().ok()?),
    };
    (first < end).then_some(first..end)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn texts(text: &str) -> Vec<String> {
        let values = values(text).unwrap_or_else(|error| panic!("{text}: {error:?}"));
        values.into_iter().map(|value| value.text).collect()
    }

    fn error(text: &str) -> ParseError {
        values(text).expect_err(text)
    }

    #[test]
    fn a_logarithmic_range_has_rounded_points_and_exact_ends() {
        let eight = "1000 1500 2200 3200 4700 6900 10000 15000";
        assert_eq!(texts("1000..15000:log8").join(" "), eight);
        assert_eq!(texts("1..4:log3").join(" "), "1 2 4");
        assert_eq!(texts("1s..15s:log3").join(" "), "1s 3.9s 15s");
        assert_eq!(texts("0.01..1:log3").join(" "), "0.01 0.1 1");
    }

    #[test]
    fn a_linear_range_and_one_by_steps_are_even() {
        assert_eq!(
            texts("1000..3000:lin5").join(" "),
            "1000 1500 2000 2500 3000"
        );
        assert_eq!(texts("1000..3000:3"), texts("1000..3000:lin3"));
        assert_eq!(texts("0.0..1.0:lin5").join(" "), "0 0.25 0.5 0.75 1");
        assert_eq!(texts("1000..2600:step500").join(" "), "1000 1500 2000 2500");
        assert_eq!(texts("0.1..0.5:step0.1").join(" "), "0.1 0.2 0.3 0.4 0.5");
        assert_eq!(texts("1s..5s:step2s").join(" "), "1s 3s 5s");
        assert_eq!(texts("5%..15%:lin3").join(" "), "5% 10% 15%");
    }

    #[test]
    fn the_ends_may_have_different_units_of_time() {
        assert_eq!(texts("500ms..2s:log3").join(" "), "500ms 1000ms 2000ms");
        assert_eq!(texts("1..15s:lin2").join(" "), "1s 15s");
        assert_eq!(error("5kB..1s:lin3").range, Some(0..3));
    }

    #[test]
    fn commas_in_quotes_or_brackets_do_not_separate_values() {
        assert_eq!(texts("no, yes"), ["no", "yes"]);
        let both = r#""normal(1ms, 0.2ms)","lognormal(p50 = 1ms, p99 = 6ms)""#;
        assert_eq!(texts(both).len(), 2);
        assert_eq!(texts("normal(1ms, 0.2ms),5ms").len(), 2);
        assert_eq!(texts(r#"["zone:a", "rest"]"#).len(), 1);
        assert_eq!(texts(r#""zone:a,c""#).len(), 1);
        assert_eq!(texts("500,1000..3000:lin3").join(" "), "500 1000 2000 3000");
    }

    #[test]
    fn errors_have_their_position() {
        assert_eq!(error("1000..15000").message, "this range has no spacing");
        assert_eq!(error("1000..15000:log").range, Some(12..15));
        assert_eq!(error("1000..15000:log1").range, Some(12..16));
        assert_eq!(error("15000..1000:log8").range, Some(7..11));
        assert_eq!(error("7,1000..x:log8").range, Some(8..9));
        assert_eq!(error("0..10:log3").range, Some(6..10));
        assert_eq!(error("1..3:lin9").range, Some(5..9));
        assert_eq!(error("1..1000:step1").range, Some(8..13));
        assert_eq!(error("1000,,2000").message, "empty value");
        assert_eq!(error("1,2,1").range, Some(4..5));
        assert_eq!(error("").message, "empty value");
    }

    #[test]
    fn numbers_have_a_position_on_an_axis() {
        assert_eq!(position("1500"), Some(1500.0));
        assert_eq!(position("1.5s"), Some(1500.0));
        assert_eq!(position("\"5%\""), Some(0.05));
        assert_eq!(position("64kB"), Some(64.0));
        assert_eq!(position("normal(1ms, 2ms)"), None);
        assert_eq!(position("redis-7.0"), None);
    }

    proptest! {
        #[test]
        fn points_rise_from_one_end_to_the_other(
            low in 1_u32..5000, more in 1_u32..50_000, count in 2_usize..20, is_log: bool,
        ) {
            let spacing = if is_log { "log" } else { "lin" };
            let text = format!("{low}..{}:{spacing}{count}", low + more);
            if let Ok(values) = values(&text) {
                let numbers: Vec<f64> = values.iter().filter_map(|it| position(&it.text)).collect();
                prop_assert_eq!(numbers.len(), count);
                prop_assert!(numbers.windows(2).all(|pair| pair[0] < pair[1]));
                prop_assert_eq!(numbers[0], f64::from(low));
                prop_assert_eq!(numbers[count - 1], f64::from(low + more));
            } else {
                prop_assert!((more as usize) < 2 * count);
            }
        }

        #[test]
        fn any_text_is_parsed_or_refused_without_a_panic(text in "[0-9a-z.,:%(\\[\"µ -]{0,40}") {
            if let Ok(values) = values(&text) {
                prop_assert!(!values.is_empty());
            }
        }
    }
}
