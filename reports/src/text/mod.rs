//! Formats times, counts and percentages, in the same way for every report.

pub mod escape;
pub mod junit;
pub mod table;

use console::Style;
use redrill_sim::scenario::{ALL_DATA_MS, Unit};
use textwrap::{Options, WordSeparator, WordSplitter, WrapAlgorithm};

/// Maximum width of text that is not adapted to the size of the terminal.
pub const TERMINAL_WIDTH: usize = 80;

/// A time that only the loss of a whole shard reaches, also as one among all values of a mean.
const ALL_DATA_FROM_MS: f64 = ALL_DATA_MS / 1e7;
const ALL_DATA: &str = "all";

/// Wraps a line between words. Continuation lines have the same indentation as the first line. ANSI
/// colour codes do not count towards the width.
#[must_use]
pub fn wrapped(line: &str, width: usize) -> String {
    let words = line.trim_start();
    let indent = &line[..line.len() - words.len()];
    let options = at_spaces(width)
        .initial_indent(indent)
        .subsequent_indent(indent);
    textwrap::fill(words, options.break_words(false))
}

/// Another crate of the user's build can change the defaults of textwrap by its features, so these are all set.
#[must_use]
pub fn at_spaces(width: usize) -> Options<'static> {
    Options::new(width)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit)
}

/// Whole lines for a terminal. The first begins with the label, and the others are indented as far.
#[must_use]
pub fn labelled(mut label: &str, text: &str) -> String {
    let width = label.len();
    let text = wrapped(text, TERMINAL_WIDTH.saturating_sub(width));
    text.lines()
        .map(|line| format!("{:width$}{line}\n", std::mem::take(&mut label)))
        .collect()
}

/// The time of an event, since the cluster had formed.
pub(crate) fn clock(at_ms: f64) -> String {
    format!("{:.1} s", at_ms / 1000.0)
}

/// Formats a duration in µs: `2.11 s`, `41 ms`, `0.3 ms`, `0 s`.
pub(crate) fn length(length_us: u64) -> String {
    match length_us {
        0 => "0 s".to_owned(),
        _ => time(length_us as f64 / 1000.0),
    }
}

/// Formats a duration in ms like [`length`].
pub(crate) fn length_ms(ms: f64) -> String {
    length((ms * 1000.0).round() as u64)
}

/// Formats the value of a measure in its unit.
#[must_use]
pub fn in_unit(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Time => time(value),
        Unit::Number => number(value),
        Unit::Share => percent(value),
        Unit::ByteRate => byte_rate(value),
    }
}

/// Formats the bound of an expectation in its unit, without trailing zeros: `15 s`, `2.5 s`.
#[must_use]
pub fn bound(value: f64, unit: Unit) -> String {
    let text = in_unit(value, unit);
    let (number, unit) = text.split_once(' ').unwrap_or((&text, ""));
    let number = match number.contains('.') {
        true => number.trim_end_matches('0').trim_end_matches('.'),
        false => number,
    };
    format!("{number} {unit}").trim_end().to_owned()
}

/// Joins two formatted values, and writes a common unit once: `5.3 to 8.1 s`, but `950 ms to 1.10 s`.
#[must_use]
pub fn span(low: &str, between: &str, high: &str) -> String {
    let unit = high.find(' ').map_or("", |blank| &high[blank..]);
    format!("{}{between}{high}", low.strip_suffix(unit).unwrap_or(low))
}

/// Formats a duration in ms; a gap of length zero is `none`.
#[must_use]
pub fn gap(ms: f64) -> String {
    if ms > 0.0 {
        time(ms)
    } else {
        "none".to_owned()
    }
}

/// Formats a duration in ms: `7.70 s`, `41 ms`, `0.3 ms`.
#[must_use]
pub fn time(ms: f64) -> String {
    match ms.abs() {
        ALL_DATA_FROM_MS.. => ALL_DATA.to_owned(),
        long if long >= 1000.0 => format!("{:.2} s", ms / 1000.0),
        short if short >= 10.0 => format!("{ms:.0} ms"),
        _ => format!("{ms:.1} ms"),
    }
}

/// Formats a duration in ms for a sentence, with three digits: `290 s`, `32.1 s`, `8.47 s`.
#[must_use]
pub fn rough_time(ms: f64) -> String {
    match ms {
        ALL_DATA_FROM_MS.. => ALL_DATA.to_owned(),
        long if long >= 99_950.0 => format!("{:.0} s", ms / 1000.0),
        long if long >= 9995.0 => format!("{:.1} s", ms / 1000.0),
        _ => time(ms),
    }
}

/// Formats a duration in ms for the answer of a command: `40 ms`, `0.4 s`, `7.0 s`, `62 s`. Tables and `--details` have more digits.
#[must_use]
pub fn short_time(ms: f64) -> String {
    match ms {
        ..95.0 => format!("{} ms", ms.round().max(1.0)),
        ..9950.0 => format!("{:.1} s", ms / 1000.0),
        ALL_DATA_FROM_MS.. => ALL_DATA.to_owned(),
        _ => format!("{:.0} s", ms / 1000.0),
    }
}

pub(crate) fn capitalized(words: &str) -> String {
    let mut letters = words.chars();
    let first = letters.next().map(char::to_uppercase).into_iter().flatten();
    first.chain(letters).collect()
}

/// `3 of 10 runs`
#[must_use]
pub fn some_of(some: u64, all: u64, noun: &str) -> String {
    format!("{} of {}", grouped(some), counted(all, noun))
}

/// Formats bytes per second: `8.90 kB/s`.
fn byte_rate(bytes_per_s: f64) -> String {
    let units = [(1e9, "GB/s"), (1e6, "MB/s"), (1e3, "kB/s")];
    match units.into_iter().find(|(by, _)| bytes_per_s.abs() >= *by) {
        Some((by, unit)) => format!("{:.2} {unit}", bytes_per_s / by),
        None => format!("{bytes_per_s:.0} B/s"),
    }
}

/// Formats a share from 0 to 1 as `3.4 %`.
#[must_use]
pub fn percent(share: f64) -> String {
    format!("{:.1} %", share * 100.0)
}

/// Formats a count. Averages of counts get one decimal.
#[must_use]
pub fn number(value: f64) -> String {
    if value.fract() == 0.0 && value >= 0.0 {
        grouped(value as u64)
    } else {
        format!("{value:.1}")
    }
}

/// Formats a number of things: `1 master`, `12 masters`.
#[must_use]
pub fn counted(number: u64, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{} {noun}{plural}", grouped(number))
}

/// Puts a text into a style such as `red.bold`, if colours are wanted.
#[must_use]
pub fn paint(color: bool, style: &str, text: &str) -> String {
    let style = Style::from_dotted_str(style).force_styling(color);
    style.apply_to(text).to_string()
}

/// Groups digits by thousands: `12,345`.
#[must_use]
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// The name of a world as people read it. The world of real servers is a simulation too.
#[must_use]
pub fn world(name: &str) -> String {
    match name {
        "real" => "real servers in the simulation".to_owned(),
        _ => format!("{name} world"),
    }
}

/// A server version, and what it ran in unless that is the default.
pub(crate) fn servers(engine: &str, world_name: &str) -> String {
    match world_name {
        "event" => engine.to_owned(),
        _ => format!("{engine}, {}", world(world_name)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped_rounded_and_have_units() {
        assert_eq!(grouped(0), "0");
        assert_eq!(grouped(999), "999");
        assert_eq!(grouped(1_234_567), "1,234,567");
        assert_eq!(time(7704.2), "7.70 s");
        assert_eq!(time(41.2), "41 ms");
        assert_eq!(time(0.26), "0.3 ms");
        assert_eq!(number(2.0), "2");
        assert_eq!(number(2.5), "2.5");
        assert_eq!(percent(0.034), "3.4 %");
        assert_eq!(bound(15_000.0, Unit::Time), "15 s");
        assert_eq!(bound(2500.0, Unit::Time), "2.5 s");
        assert_eq!(in_unit(8904.0, Unit::ByteRate), "8.90 kB/s");
        assert_eq!(bound(10.0, Unit::Number), "10");
    }
}
