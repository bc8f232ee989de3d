//! Values that an import could not find out: `appendonly = "unknown"`, or `volume = "unknown: zonal or local"`.
//!
//! The word stands where the value would, so a user, `--set` and a plan all make a fact known by setting its key. We
//! replace it with an assumed value before the drill is read, and the rest of the language never sees it.

mod catalogue;
pub mod logins;

use super::diagnostic::{Diagnostics, Draft};
use super::source::Span;
use super::tree::{Node, Table, Value};
use catalogue::{AT_NEXT_START, Assumed, FACTS, RUNNING};
pub use catalogue::{Fact, Tried};

pub const UNKNOWN: &str = "unknown";

/// As [`UNKNOWN`], for sources that contradict each other.
pub const CONFLICT: &str = "conflict";

/// An empty value in a list of values.
const EMPTY: &str = "''";

/// One unknown fact. Several StatefulSets or nodes can share it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unknown {
    pub fact: &'static Fact,
    /// From the best one to the worst.
    pub values: Vec<String>,
    /// `None` if the next start is assumed to have the value that runs.
    pub assumed: Option<String>,
    pub is_conflict: bool,
    /// The keys on the way to each place that has it. The items of a list count from 1, as for `--set`.
    paths: Vec<Vec<String>>,
}

/// The text for a value that is one of these. Runs assume the first. `word` is [`UNKNOWN`] or [`CONFLICT`].
pub fn one_of(word: &str, values: &[&str]) -> String {
    let shown = values
        .iter()
        .map(|value| if value.is_empty() { EMPTY } else { value });
    format!("{word}: {}", Vec::from_iter(shown).join(" or "))
}

/// The fact with this key, such as `config.save`, if it may be unknown without a list of values.
pub fn fact(key: &str) -> Option<&'static Fact> {
    FACTS.iter().find(|fact| fact.key == key)
}

/// Replaces the unknown values of a drill by assumed ones, and returns them.
pub(super) fn assume(root: &mut Table, diagnostics: &mut Diagnostics) -> Vec<Unknown> {
    let mut search = Search {
        path: Vec::new(),
        found: Vec::new(),
        diagnostics,
    };
    search.table(root);
    logins::expand(root, search.diagnostics);
    search.found
}

struct Search<'a> {
    path: Vec<String>,
    found: Vec<Unknown>,
    diagnostics: &'a mut Diagnostics,
}

impl Search<'_> {
    fn table(&mut self, table: &mut Table) {
        table
            .entries
            .retain_mut(|entry| self.visit(entry.key.value.clone(), &mut entry.value));
    }

    /// Returns whether the key stays in its table.
    fn visit(&mut self, key: String, node: &mut Node) -> bool {
        self.path.push(key);
        let mut stays = true;
        if let Value::Table(table) = &mut node.value {
            self.table(table);
        } else if let Value::List(items) = &mut node.value {
            for (number, item) in (1..).zip(items) {
                self.visit(usize::to_string(&number), item);
            }
        } else if let Value::Text(text) = &mut node.value
            && let Some(unknown) = self.read(text, node.span)
        {
            let is_default = text == UNKNOWN && !matches!(unknown.fact.assumed, Assumed::Value(_));
            // Without its key, a node would get the value of all nodes, and not the default.
            let is_of_node = self.path.len() > 2;
            match unknown
                .assumed
                .clone()
                .filter(|_| !is_default || is_of_node)
            {
                Some(assumed) => *text = assumed,
                None => stays = false,
            }
            self.add(unknown);
        }
        self.path.pop();
        stays
    }

    fn read(&mut self, text: &str, span: Span) -> Option<Unknown> {
        let (word, list) = text.split_once(": ").unwrap_or((text, ""));
        if word != UNKNOWN && (word != CONFLICT || list.is_empty()) {
            return None;
        }
        let fact = self.fact()?;
        let mut values = Vec::from_iter(
            list.split_terminator(" or ")
                .map(|value| value.trim().replace(EMPTY, "")),
        );
        let assumed = values.first().cloned().or(match fact.assumed {
            Assumed::Default(value) | Assumed::Value(value) => Some(value.to_owned()),
            Assumed::AsRunning => None,
        });
        if values.is_empty() {
            values.extend(fact.values.iter().map(|(value, _)| (*value).to_owned()));
        }
        if values.is_empty() {
            let error = Draft::error(
                "redrill has no values to try for this setting",
                span,
                "here",
            );
            self.diagnostics
                .add(error.help("list them: \"unknown: FIRST or SECOND\""));
        }
        let rank = |value: &String| fact.values.iter().position(|(listed, _)| listed == value);
        values.sort_by_key(|value| rank(value).unwrap_or(usize::MAX));
        Some(Unknown {
            fact,
            values,
            assumed,
            is_conflict: word == CONFLICT,
            paths: vec![self.path.clone()],
        })
    }

    /// The fact at the current path. Elsewhere `unknown` is an ordinary word: a zone or a password can have that name.
    fn fact(&self) -> Option<&'static Fact> {
        let path = Vec::from_iter(self.path.iter().map(String::as_str));
        let fits = |fact: &&Fact| {
            let key = Vec::from_iter(fact.key.split('.'));
            path.starts_with(&key[..1]) && path.ends_with(&key[1..])
        };
        let directive = redrill_node::Config::directive(path.last()?);
        let is_setting = directive
            .is_some_and(|directive| !matches!(directive.values, redrill_node::Values::Text(_)));
        let of_any_setting = [&RUNNING, &AT_NEXT_START]
            .into_iter()
            .filter(|_| is_setting);
        FACTS.iter().chain(of_any_setting).find(fits)
    }

    fn add(&mut self, new: Unknown) {
        let is_same = |old: &&mut Unknown| {
            (old.fact, old.name(), &old.values, &old.assumed)
                == (new.fact, new.name(), &new.values, &new.assumed)
        };
        match self.found.iter_mut().find(is_same) {
            Some(old) => old.paths.extend(new.paths),
            None => self.found.push(new),
        }
    }
}

impl Unknown {
    /// Its first place, as `--set` takes it.
    pub fn key(&self) -> String {
        self.paths[0].join(".")
    }

    pub fn has_key(&self, key: &str) -> bool {
        self.paths.iter().any(|path| path.join(".") == key)
    }

    /// The last part of its key, such as the directive.
    pub fn name(&self) -> &str {
        self.paths[0].last().map_or("", String::as_str)
    }

    /// Completes "if ..." for one of its values.
    pub fn clause(&self, value: &str) -> String {
        match self.fact.values.iter().find(|(listed, _)| *listed == value) {
            Some((_, clause)) => (*clause).to_owned(),
            None => format!(
                "{} is \"{value}\"",
                self.key().trim_start_matches("config.")
            ),
        }
    }

    /// The same for the value that runs assume.
    pub fn assumption(&self) -> String {
        match &self.assumed {
            Some(value) => self.clause(value),
            None => format!("a restart does not change {}", self.name()),
        }
    }

    /// Gives it a value in the keys of the drill that it is from.
    pub fn set(&self, keys: &mut toml::Table, value: &str) {
        for path in &self.paths {
            let mut place = keys.get_mut(&path[0]);
            for key in &path[1..] {
                place = place.and_then(|outer| match key.parse::<usize>() {
                    Ok(number) if outer.is_array() => outer.get_mut(number - 1),
                    Ok(_) | Err(_) => outer.get_mut(key),
                });
            }
            if let Some(place) = place {
                *place = value.into();
            }
        }
    }
}
