//! A key of a drill, with where its value comes from.

use std::fmt::Write;

use toml::Value;

use crate::import::written::comment;

/// A value, and how sure we are of it.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Found<T> {
    pub(super) value: T,
    /// Can be empty if the manifest says just this.
    pub(super) why: String,
    pub(super) is_assumed: bool,
}

impl<T> Found<T> {
    pub(super) fn read(value: T, why: impl Into<String>) -> Self {
        Self {
            value,
            why: why.into(),
            is_assumed: false,
        }
    }

    pub(super) fn assumed(value: T, why: impl Into<String>) -> Self {
        Self {
            value,
            why: why.into(),
            is_assumed: true,
        }
    }

    pub(super) fn map<U>(self, change: impl FnOnce(T) -> U) -> Found<U> {
        Found {
            value: change(self.value),
            why: self.why,
            is_assumed: self.is_assumed,
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) found: Found<Value>,
}

impl Key {
    pub(super) fn new(name: &'static str, found: Found<impl Into<Value>>) -> Self {
        Self {
            name,
            found: found.map(Into::into),
        }
    }

    pub(super) fn plain(name: &'static str, value: impl Into<Value>) -> Self {
        Self::new(name, Found::read(value, ""))
    }

    pub(super) fn write(&self, text: &mut String) {
        let Found {
            value,
            why,
            is_assumed,
        } = &self.found;
        let line = format!("{} = {value}", self.name);
        let why = if *is_assumed {
            format!("assumed: {why}")
        } else {
            why.clone()
        };
        if why.is_empty() || line.len() + why.len() > 95 {
            comment(text, &why);
            let _ = writeln!(text, "{line}");
        } else {
            let _ = writeln!(text, "{line}   # {why}");
        }
    }

    /// We do not write it, so that `--set supervisor.1.startup.check=ping` can add the probe.
    pub(super) fn is_missing_probe(&self) -> bool {
        ["liveness", "readiness", "startup"].contains(&self.name)
            && self.found.value.is_str()
            && !self.found.is_assumed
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
