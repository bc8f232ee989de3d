//! Parses distributions such as `normal(1ms, 0.2ms)` and key choices such as `zipf(10000, 0.99)`.

use std::ops::Range;

use redrill_sim::scenario::{Keys, Latency};

use super::expectations::number;
use super::suggest::nearest;
use super::units::{FromText, ParseError, duration_us};

impl FromText for Latency {
    const EXPECTED: &'static str = "a latency such as \"1ms\", \"normal(1ms, 0.2ms)\" or \
                                    \"lognormal(p50 = 1ms, p99 = 6ms)\"";

    fn from_text(text: &str) -> Result<Self, ParseError> {
        let Some(call) = Call::parse(text)? else {
            let value_us = duration_us(text)?;
            return Ok(Self::Constant { value_us });
        };
        let error = |message: &str| {
            Err(ParseError::new(message, "these values").at(call.arguments_at.clone()))
        };
        match call.name {
            "constant" => call
                .durations(&["value"])
                .map(|[value_us]| Self::Constant { value_us }),
            "uniform" => {
                let [low_us, high_us] = call.durations(&["low", "high"])?;
                if low_us > high_us {
                    return error("the lower bound is above the upper bound");
                }
                Ok(Self::Uniform { low_us, high_us })
            }
            "normal" => {
                let [mean_us, deviation_us] = call.durations(&["mean", "deviation"])?;
                Ok(Self::Normal {
                    mean_us,
                    deviation_us,
                })
            }
            "lognormal" | "pareto" => {
                let [p50_us, p99_us] = call.durations(&["p50", "p99"])?;
                if p50_us <= 0.0 || p99_us <= p50_us {
                    return error("p99 must be greater than p50, and p50 greater than zero");
                }
                Ok(match call.name {
                    "pareto" => Self::Pareto { p50_us, p99_us },
                    _ => Self::Lognormal { p50_us, p99_us },
                })
            }
            "exponential" => {
                let [mean_us] = call.durations(&["mean"])?;
                Ok(Self::Exponential { mean_us })
            }
            _ => Err(call.unknown(
                "distribution",
                &[
                    "normal",
                    "lognormal",
                    "pareto",
                    "uniform",
                    "exponential",
                    "constant",
                ],
            )),
        }
    }
}

/// An additional latency. It may have a plus sign, as in `degrade`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Delay(pub(crate) Latency);

impl FromText for Delay {
    const EXPECTED: &'static str =
        "a delay such as \"+40ms\" or \"lognormal(p50 = 20ms, p99 = 200ms)\"";

    fn from_text(text: &str) -> Result<Self, ParseError> {
        let bare = text.trim_start();
        let bare = bare.strip_prefix('+').unwrap_or(bare);
        let start = text.len() - bare.len();
        match Latency::from_text(bare) {
            Ok(latency) => Ok(Self(latency)),
            Err(error) => Err(error.shifted(start, bare.len())),
        }
    }
}

impl FromText for Keys {
    const EXPECTED: &'static str =
        "keys such as \"unique\", \"uniform(10000)\" or \"zipf(10000, 0.99)\"";

    fn from_text(text: &str) -> Result<Self, ParseError> {
        const NAMES: &[&str] = &["unique", "uniform", "zipf"];
        let Some(call) = Call::parse(text)? else {
            return match text.trim() {
                "unique" => Ok(Self::Unique),
                other => Err(ParseError::new(
                    format!("unknown key choice `{other}`"),
                    "not a key choice",
                )
                .help(match nearest(other, NAMES.iter().copied()) {
                    Some("uniform") => {
                        "write \"uniform(10000)\" with the number of keys".to_owned()
                    }
                    Some("zipf") => {
                        "write \"zipf(10000, 0.99)\" with the number of keys and the exponent"
                            .to_owned()
                    }
                    Some(name) => format!("did you mean \"{name}\"?"),
                    None => format!("write {}", Self::EXPECTED),
                })),
            };
        };
        match call.name {
            "uniform" => {
                let [count] = call.numbers(&["count"])?;
                Ok(Self::Uniform {
                    count: call.key_count(count)?,
                })
            }
            "zipf" => {
                let [count, exponent] = call.numbers(&["count", "exponent"])?;
                Ok(Self::Zipf {
                    count: call.key_count(count)?,
                    exponent,
                })
            }
            _ => Err(call.unknown("key choice", NAMES)),
        }
    }
}

/// `name(argument, key = argument)`
struct Call<'a> {
    name: &'a str,
    name_at: Range<usize>,
    arguments: Vec<(Option<&'a str>, &'a str, usize)>,
    arguments_at: Range<usize>,
}

impl<'a> Call<'a> {
    fn parse(text: &'a str) -> Result<Option<Self>, ParseError> {
        let Some(open) = text.find('(') else {
            return Ok(None);
        };
        let Some(close) = text.rfind(')').filter(|close| *close > open) else {
            return Err(ParseError::new("missing closing `)`", "opened here").at(open..open + 1));
        };
        if !text[close + 1..].trim().is_empty() {
            return Err(
                ParseError::new("unexpected text after `)`", "here").at(close + 1..text.len())
            );
        }
        let mut arguments = Vec::new();
        let mut start = open + 1;
        for piece in text[open + 1..close].split(',') {
            let (key, value) = match piece.split_once('=') {
                Some((key, value)) => (Some(key.trim()), value),
                None => (None, piece),
            };
            let value_at = start + piece.len() - value.trim_start().len();
            arguments.push((key, value.trim(), value_at));
            start += piece.len() + 1;
        }
        let lead = text.len() - text.trim_start().len();
        Ok(Some(Self {
            name: text[..open].trim(),
            name_at: lead..open,
            arguments,
            arguments_at: open + 1..close,
        }))
    }

    fn durations<const N: usize>(&self, names: &[&str; N]) -> Result<[f64; N], ParseError> {
        self.take(names, duration_us)
    }

    fn numbers<const N: usize>(&self, names: &[&str; N]) -> Result<[f64; N], ParseError> {
        self.take(names, |text| number(text, "expected a number"))
    }

    fn take<const N: usize>(
        &self,
        names: &[&str; N],
        read: impl Fn(&str) -> Result<f64, ParseError>,
    ) -> Result<[f64; N], ParseError> {
        let usage = || format!("write \"{}({})\"", self.name, names.join(", "));
        if self.arguments.len() != N {
            let label = format!("expected {N}, found {}", self.arguments.len());
            return Err(ParseError::new(
                format!("wrong number of arguments for {}", self.name),
                label,
            )
            .at(self.arguments_at.clone())
            .help(usage()));
        }
        let mut values = [None; N];
        for (index, (key, text, at)) in self.arguments.iter().enumerate() {
            let index = match key {
                None => index,
                Some(key) => match names.iter().position(|name| name == key) {
                    Some(index) => index,
                    None => {
                        return Err(ParseError::new(
                            format!("{} has no argument `{key}`", self.name),
                            "unknown argument",
                        )
                        .at(self.arguments_at.clone())
                        .help(usage()));
                    }
                },
            };
            let value = read(text).map_err(|error| error.shifted(*at, text.len()))?;
            if values[index].replace(value).is_some() {
                let message = format!("{}: `{}` is given twice", self.name, names[index]);
                return Err(ParseError::new(message, "here").at(self.arguments_at.clone()));
            }
        }
        // There are N arguments and no duplicates, so every value is set.
        Ok(values.map(Option::unwrap_or_default))
    }

    fn key_count(&self, count: f64) -> Result<u32, ParseError> {
        if count >= 1.0 && count <= f64::from(u32::MAX) && count.fract() == 0.0 {
            return Ok(count as u32);
        }
        Err(ParseError::new(
            "the number of keys must be a whole number, at least 1",
            "here",
        )
        .at(self.arguments_at.clone()))
    }

    fn unknown(&self, what: &str, known: &[&str]) -> ParseError {
        let error = ParseError::new(
            format!("unknown {what} `{}`", self.name),
            format!("not a {what}"),
        )
        .at(self.name_at.clone());
        match nearest(self.name, known.iter().copied()) {
            Some(name) => error.help(format!("did you mean `{name}`?")),
            None => error.help(format!("known: {}", known.join(", "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distribution_arguments_are_positional_or_named() {
        assert_eq!(
            Latency::from_text("normal(0.25ms, 0.05ms)").unwrap(),
            Latency::Normal {
                mean_us: 250.0,
                deviation_us: 50.0
            }
        );
        assert_eq!(
            Latency::from_text("lognormal(p99 = 6ms, p50 = 1ms)").unwrap(),
            Latency::Lognormal {
                p50_us: 1000.0,
                p99_us: 6000.0
            }
        );
        assert_eq!(
            Latency::from_text("30us").unwrap(),
            Latency::Constant { value_us: 30.0 }
        );
    }

    #[test]
    fn errors_in_a_distribution_have_their_position() {
        let error = Latency::from_text("normal(0.25ms, 0.05mz)").unwrap_err();
        assert_eq!(error.range, Some(19..21));
        let error = Latency::from_text("lognorml(1ms, 2ms)").unwrap_err();
        assert_eq!(error.help.as_deref(), Some("did you mean `lognormal`?"));
        for text in [
            "normal(1ms)",
            "normal(1ms, 2ms",
            "normal(1ms, 2ms) x",
            "uniform(3ms, 1ms)",
            "lognormal(2ms, 1ms)",
            "normal(mean = 1ms, p99 = 2ms)",
            "()",
        ] {
            assert!(Latency::from_text(text).is_err(), "{text}");
        }
    }

    #[test]
    fn pareto_takes_the_median_and_the_99th_percentile() {
        assert_eq!(
            Latency::from_text("pareto(p50 = 80ms, p99 = 2s)").unwrap(),
            Latency::Pareto {
                p50_us: 80_000.0,
                p99_us: 2_000_000.0
            }
        );
        assert!(Latency::from_text("pareto(p50 = 2s, p99 = 80ms)").is_err());
    }

    #[test]
    fn a_delay_may_have_a_plus_sign() {
        let delay = Delay::from_text("+40ms").unwrap();
        assert_eq!(delay.0, Latency::Constant { value_us: 40_000.0 });
        let error = Delay::from_text("+40mz").unwrap_err();
        assert_eq!(error.range, Some(3..5));
    }

    #[test]
    fn keys_are_read() {
        assert_eq!(Keys::from_text("unique").unwrap(), Keys::Unique);
        assert_eq!(
            Keys::from_text("zipf(10000, 0.99)").unwrap(),
            Keys::Zipf {
                count: 10_000,
                exponent: 0.99
            }
        );
        for text in [
            "uniform",
            "uniform(0)",
            "uniform(1.5)",
            "zpf(3, 1)",
            "random",
        ] {
            assert!(Keys::from_text(text).is_err(), "{text}");
        }
    }
}
