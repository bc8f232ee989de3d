//! How a sentence writes the names of nodes, times, lengths and the places of lines.

use redrill_reports::text::{grouped, rough_time};
use redrill_sim::words::list;

use crate::incident::read::{Line, dates};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::{Sign, Who};

/// Of more nodes, a statement names only the first.
const MOST_NAMES: usize = 6;

/// A sentence cites at most so many lines. The course has all of them.
const MOST_PLACES: usize = 2;

impl Analysis {
    /// `n0, n1 and n2`
    pub(crate) fn names(&self, nodes: impl Iterator<Item = Who>) -> String {
        let mut names: Vec<&str> = nodes.map(|who| self.name(who)).collect();
        names.sort_by_key(|name| (name.len(), *name));
        names.dedup();
        match names.len() {
            ..=MOST_NAMES => list(&names),
            count => format!("{}, {} and {} more nodes", names[0], names[1], count - 2),
        }
    }

    pub(crate) fn time(&self, sign: Sign) -> String {
        self.time_of_day(sign.at_ms())
    }

    /// As the servers have logged it.
    pub(crate) fn time_of_day(&self, at_ms: i64) -> String {
        dates::time_of_day(self.input.clock_changes.local_ms(at_ms))
    }

    pub(crate) fn day(&self, at_ms: i64) -> String {
        let at_ms = self.input.clock_changes.local_ms(at_ms);
        match self.input.lacks_years {
            true => dates::day_without_year(at_ms),
            false => dates::day(at_ms),
        }
    }

    /// `n0.log:31`
    pub(crate) fn place(&self, line: &Line) -> String {
        format!("{}:{}", self.files[usize::from(line.file)], line.number)
    }

    /// `Text. [n0.log:31]`
    pub(crate) fn cited(&self, sentence: &str, signs: &[Sign]) -> String {
        let mut places: Vec<String> = signs
            .iter()
            .take(MOST_PLACES)
            .map(|sign| self.place(&sign.line))
            .collect();
        places.dedup();
        if places.is_empty() {
            sentence.to_owned()
        } else {
            format!("{sentence} [{}]", places.join(" "))
        }
    }
}

pub(crate) fn length(ms: i64) -> String {
    match ms {
        ..10 => format!("{ms} ms"),
        10..600_000 => rough_time(ms as f64),
        _ => format!("{} min {} s", grouped(ms as u64 / 60_000), ms / 1000 % 60),
    }
}

/// ` for at least 3 s`; empty if nothing is known.
pub(crate) fn at_least(ms: i64, lacks_timeout: bool) -> String {
    match (ms, lacks_timeout) {
        (0, true) => " for at least the node-timeout".to_owned(),
        (0, false) => String::new(),
        (ms, true) => format!(" for at least {} plus the node-timeout", length(ms)),
        (ms, false) => format!(" for at least {}", length(ms)),
    }
}
