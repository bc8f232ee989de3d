//! A key of a drill, with where its value comes from.

use indexmap::IndexSet;
use toml::Value;

use redrill::drill::unknown::{self, UNKNOWN};

/// A value, and how sure we are of it.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Found<T> {
    pub(crate) value: T,
    /// Can be empty if the manifest says just this.
    pub(crate) why: String,
    pub(crate) certainty: Certainty,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Certainty {
    Read,
    /// For what a rehearsal cannot try in several ways.
    Assumed,
    Unknown,
}

impl Found<String> {
    pub(super) fn unknown(why: &str) -> Self {
        Self {
            value: UNKNOWN.to_owned(),
            why: why.to_owned(),
            certainty: Certainty::Unknown,
        }
    }

    /// Unknown, unless all values are the same. A plain run takes the first.
    pub(super) fn one_of<'a>(values: impl IntoIterator<Item = &'a str>, why: &str) -> Self {
        let distinct: IndexSet<_> = values.into_iter().collect();
        match &distinct.into_iter().collect::<Vec<_>>()[..] {
            [only] => Self::read((*only).to_owned(), why),
            several => Self::unknown(why).map(|word| unknown::one_of(&word, several)),
        }
    }
}

impl<T> Found<T> {
    pub(super) fn read(value: T, why: impl Into<String>) -> Self {
        Self {
            value,
            why: why.into(),
            certainty: Certainty::Read,
        }
    }

    pub(super) fn assumed(value: T, why: impl Into<String>) -> Self {
        Self {
            value,
            why: why.into(),
            certainty: Certainty::Assumed,
        }
    }

    pub(super) fn map<U>(self, change: impl FnOnce(T) -> U) -> Found<U> {
        Found {
            value: change(self.value),
            why: self.why,
            certainty: self.certainty,
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Key {
    pub(crate) name: &'static str,
    pub(crate) found: Found<Value>,
    /// Whether it has a default that nearly all pods have. Only a revision shows it then.
    pub(crate) is_usual: bool,
}

impl Key {
    pub(super) fn new(name: &'static str, found: Found<impl Into<Value>>) -> Self {
        Self {
            name,
            found: found.map(Into::into),
            is_usual: false,
        }
    }

    pub(super) fn plain(name: &'static str, value: impl Into<Value>) -> Self {
        Self::new(name, Found::read(value, ""))
    }

    pub(super) fn usually(mut self, default: impl Into<Value>) -> Self {
        self.is_usual = self.found.value == default.into();
        self
    }

    /// We do not write it, so that `--set supervisor.1.startup.check=ping` can add the probe.
    pub(crate) fn is_missing_probe(&self) -> bool {
        ["liveness", "readiness", "startup"].contains(&self.name) && self.found.value.is_str()
    }

    /// As `--set` takes it. Of a probe, only its checks.
    pub(super) fn brief(&self) -> String {
        let check = self.found.value.get("check");
        let value = check.unwrap_or(&self.found.value);
        let value = value
            .as_str()
            .map_or_else(|| value.to_string().replace(' ', ""), str::to_owned);
        format!(
            "{}{}={value}",
            self.name,
            if check.is_some() { ".check" } else { "" }
        )
    }
}
