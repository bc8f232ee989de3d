//! Reports drills that contain more than redrill supports, before the other checks look at every item.

use redrill_sim::limits::{
    CLIENTS, EXPECTATIONS, Limit, NAME_BYTES, NODES, OPERATIONS, STEPS, WEATHER_ENTRIES, ZONES,
};
use redrill_sim::scenario::Scenario;

use super::Checker;
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::schema;
use crate::drill::source::{Span, Spanned};
use crate::drill::tree::{Node, Table, Value};

/// The lists of a drill whose items are compared with each other, or with all nodes.
const LISTS: &[(&[&str], Limit)] = &[
    (&["cluster", "node"], NODES),
    (&["cluster", "zones"], ZONES),
    (&["cluster", "hosts"], NODES),
    (&["supervisor"], NODES),
    (&["budget"], NODES),
    (&["workload", "clients"], CLIENTS),
    (&["step"], STEPS),
    (&["weather", "pause"], WEATHER_ENTRIES),
    (&["weather", "spell"], WEATHER_ENTRIES),
    (&["weather", "zone-outage"], WEATHER_ENTRIES),
    (&["weather", "crash"], WEATHER_ENTRIES),
    (&["weather", "fault"], WEATHER_ENTRIES),
    (&["expect"], EXPECTATIONS),
];

/// Reports lists that are too long. Returns whether there are any.
pub(crate) fn has_long_lists(drill: &Table, diagnostics: &mut Diagnostics) -> bool {
    let mut found = false;
    for (path, limit) in LISTS {
        if let Some(list) = find(drill, path) {
            found |= add_if_too_many(*limit, count(&list.value), list.span, diagnostics);
        }
    }
    found
}

fn find<'a>(table: &'a Table, path: &[&str]) -> Option<&'a Node> {
    let (key, rest) = path.split_first()?;
    let node = &table.get(key)?.value;
    if rest.is_empty() {
        return Some(node);
    }
    let Value::Table(inner) = &node.value else {
        return None;
    };
    find(inner, rest)
}

/// The number of values in a list or a table, with those in its lists.
fn count(value: &Value) -> u64 {
    match value {
        Value::List(items) => items.len() as u64,
        Value::Table(table) => {
            let values = table.entries.iter().map(|entry| &entry.value.value);
            values.map(count).sum()
        }
        Value::Text(_)
        | Value::Integer(_)
        | Value::Float(_)
        | Value::Boolean(_)
        | Value::DateTime
        | Value::Unreadable => 1,
    }
}

fn add_if_too_many(limit: Limit, count: u64, span: Span, diagnostics: &mut Diagnostics) -> bool {
    let fits = limit.check(count);
    if let Err(error) = &fits {
        diagnostics.add(
            Draft::error(error.problem(), span, format!("at most {}", limit.most))
                .help(limit.way_out),
        );
    }
    fits.is_err()
}

impl Checker<'_, '_> {
    /// Reports it and returns true if there are more than redrill supports.
    pub(super) fn has_too_many(&mut self, limit: Limit, count: u64, span: Span) -> bool {
        add_if_too_many(limit, count, span, self.diagnostics)
    }

    /// Reports a name that does not fit into a line of a report, or into the name of a file.
    pub(super) fn check_name(&mut self, name: &Spanned<String>) {
        self.has_too_many(NAME_BYTES, name.value.len() as u64, name.span);
    }

    pub(super) fn check_operations(&mut self, drill: &schema::Drill, scenario: &Scenario) {
        let sections = [
            drill.workload.as_ref().map(|section| section.span),
            drill.duration.as_ref().map(|duration| duration.span),
            drill.cluster.as_ref().map(|section| section.span),
        ];
        if let Some(span) = sections.into_iter().flatten().next() {
            self.has_too_many(OPERATIONS, scenario.operations() as u64, span);
        }
    }
}
