//! All sentences about a run. Each is written whole, in one [`say!`].
//!
//! A test reads these files, and fails unless `scenarios/tests/sentences/all.txt` has an example of each from a real run.
//! Events are in the present tense, and everything else is in the past.

/// Like `format!`, for one or more whole sentences.
macro_rules! say {
    ($template:literal $(, $argument:expr)* $(,)?) => {
        $crate::results::words::Said { text: format!($template $(, $argument)*) }
    };
}

mod events;
mod faults;
pub(crate) mod lead;
pub(crate) mod losses;
mod names;
mod obstacles;
pub(crate) mod programs;
pub(crate) mod rows;
pub(crate) mod troubles;
pub(crate) mod verdict;

pub(crate) use self::names::{Names, list};
use crate::history::Length;
use crate::text::{short_time, span};

/// A sentence, or a few that belong together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Said {
    pub text: String,
}

impl Said {
    /// The words of a program, a checker or a saved result.
    pub(crate) fn quote(text: impl Into<String>) -> Self {
        Self { text: text.into() }
    }
}

pub(crate) fn paragraph<'s>(sentences: impl IntoIterator<Item = &'s Said>) -> String {
    let texts: Vec<&str> = sentences
        .into_iter()
        .map(|said| said.text.as_str())
        .collect();
    texts.join(" ")
}

pub(crate) fn time(us: u64) -> String {
    short_time(us as f64 / 1000.0)
}

/// A time that somebody has chosen: `5 s`, `2.5 s`.
pub(crate) fn exact_time(us: u64) -> String {
    format!("{} s", us as f64 / 1e6)
}

/// `6.5 to 8.8 s`
fn times(shortest_us: u64, longest_us: u64) -> String {
    let [shortest, longest] = [shortest_us, longest_us].map(time);
    if shortest == longest {
        longest
    } else {
        span(&shortest, " to ", &longest)
    }
}

/// It follows "for".
fn length(length: Length) -> String {
    if length.is_lower_bound {
        "the rest of the drill".to_owned()
    } else {
        time(length.us)
    }
}

const fn was(count: u64) -> &'static str {
    if count == 1 { "was" } else { "were" }
}

const fn plural(count: u64) -> &'static str {
    if count == 1 { "" } else { "s" }
}
