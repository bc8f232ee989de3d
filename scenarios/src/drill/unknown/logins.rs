//! `replica-login` in `[cluster]`: whether a node can log in to its master after a failover or a restart.
//!
//! An import cannot write `masterauth = "unknown"`, because that is a valid password. The import writes this key
//! instead, and we expand it to directives. So a drill needs passwords only in the cases in which a login fails.

use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::source::{Span, Spanned};
use crate::drill::stand_ins::FIRST;
use crate::drill::tree::{Entry, Table, Value};

pub const KEY: &str = "replica-login";
pub const WORKS: &str = "works";
pub const FAILS_AFTER_FAILOVER: &str = "fails-after-failover";
pub const FAILS_AFTER_RESTART: &str = "fails-after-restart";

/// A directive that we add for a value of the key. It does not replace one that the drill has.
struct Directive<'a> {
    tables: Vec<&'a str>,
    name: &'static str,
    value: &'static str,
}

/// `None` for a value that the key cannot have.
fn directives<'a>(value: &str, masters: &'a [String]) -> Option<Vec<Directive<'a>>> {
    let without_login = |tables| Directive {
        tables,
        name: "masterauth",
        value: "",
    };
    let mut all: Vec<_> = match value {
        WORKS => return Some(Vec::new()),
        FAILS_AFTER_RESTART => vec![without_login(vec!["next-start"])],
        FAILS_AFTER_FAILOVER if !masters.is_empty() => masters
            .iter()
            .map(|master| without_login(vec!["config", master]))
            .collect(),
        _ => return None,
    };
    all.extend(["requirepass", "masterauth"].map(|name| Directive {
        tables: vec!["config"],
        name,
        value: FIRST,
    }));
    Some(all)
}

/// Replaces the key by its directives before a drill is read.
pub(super) fn expand(root: &mut Table, diagnostics: &mut Diagnostics) {
    let cluster = root.get_mut("cluster");
    let Some(cluster) = cluster.and_then(|entry| entry.value.value.as_table_mut()) else {
        return;
    };
    let Some(Entry { value: written, .. }) = cluster.remove(KEY) else {
        return;
    };
    let masters = listed_masters(cluster);
    let value = written.value.as_text();
    let Some(directives) = value.and_then(|value| directives(value, &masters)) else {
        let help = format!(
            "write \"{WORKS}\", \"{FAILS_AFTER_RESTART}\" or, in a drill with [[cluster.node]], \
             \"{FAILS_AFTER_FAILOVER}\""
        );
        let error = Draft::error(format!("invalid value for `{KEY}`"), written.span, "here");
        return diagnostics.add(error.help(help));
    };
    for directive in directives {
        let table = directive.tables.iter().try_fold(&mut *root, |table, key| {
            get_or_add(table, key, Value::Table(Table::default()), written.span)?.as_table_mut()
        });
        if let Some(table) = table {
            let value = Value::Text(directive.value.to_owned());
            get_or_add(table, directive.name, value, written.span);
        }
    }
}

fn listed_masters(cluster: &Table) -> Vec<String> {
    let Some(Value::List(nodes)) = cluster.get("node").map(|entry| &entry.value.value) else {
        return Vec::new();
    };
    let masters = nodes
        .iter()
        .filter_map(|node| node.value.as_table())
        .filter(|node| node.get("replica-of").is_none());
    let names = masters.filter_map(|node| node.get("name")?.value.value.as_text());
    names.map(str::to_owned).collect()
}

fn get_or_add<'a>(
    table: &'a mut Table,
    key: &str,
    value: Value,
    span: Span,
) -> Option<&'a mut Value> {
    if table.get(key).is_none() {
        table.entries.push(Entry {
            key: Spanned::new(key.to_owned(), span),
            value: Spanned::new(value, span),
        });
    }
    Some(&mut table.get_mut(key)?.value.value)
}

/// The same for the keys that a plan changes: it can then mend the directives as it does any others.
pub(crate) fn expand_keys(keys: &mut toml::Table) -> Option<()> {
    let cluster = keys.get_mut("cluster")?.as_table_mut()?;
    let nodes = cluster.get("node").and_then(toml::Value::as_array);
    let masters: Vec<String> = (nodes.into_iter().flatten())
        .filter(|node| node.get("replica-of").is_none())
        .filter_map(|node| Some(node.get("name")?.as_str()?.to_owned()))
        .collect();
    let directives = directives(cluster.get(KEY)?.as_str()?, &masters)?;
    cluster.remove(KEY);
    for directive in directives {
        let table = directive.tables.iter().try_fold(&mut *keys, |table, key| {
            let inner = table.entry(*key).or_insert(toml::Table::new().into());
            inner.as_table_mut()
        })?;
        table
            .entry(directive.name)
            .or_insert(directive.value.into());
    }
    Some(())
}
