//! The keys in which two drills differ.

use redrill::Drill;
use redrill_sim::scenario::passwords::shown_override;
use toml::{Table, Value};
use toml_edit::{DocumentMut, Item, TableLike};

use super::edit::set;

struct Difference {
    tables: Vec<String>,
    key: String,
    /// `None` if the second drill lacks the key.
    value: Option<Value>,
}

fn between(before: &Table, after: &Table) -> Vec<Difference> {
    let mut all = Vec::new();
    let empty = Value::Table(Table::new());
    for key in after
        .keys()
        .chain(before.keys().filter(|key| !after.contains_key(*key)))
    {
        match [before, after].map(|keys| keys.get(key).unwrap_or(&empty)) {
            [Value::Table(old), Value::Table(new)] => {
                all.extend(between(old, new).into_iter().map(|mut inner| {
                    inner.tables.insert(0, key.clone());
                    inner
                }))
            }
            [old, new] if old == new => {}
            _ => all.push(Difference {
                tables: Vec::new(),
                key: key.clone(),
                value: after.get(key).cloned(),
            }),
        }
    }
    all
}

/// What `own` has in place of `other`.
pub(super) fn words(own: &Table, other: &Table) -> String {
    let each = between(other, own).into_iter().map(
        |Difference {
             mut tables,
             key,
             value,
         }| {
            tables.push(key);
            let path = tables.join(".");
            match value {
                None => format!("no {path}"),
                Some(Value::Array(list)) if list.iter().any(Value::is_table) => {
                    format!("its own {} × [[{path}]]", list.len())
                }
                Some(value) => shown_override(&format!("{path}={value}")),
            }
        },
    );
    each.collect::<Vec<_>>().join(", ")
}

/// The text that means the same as a drill with some `--set`. Only the changed keys lose their form.
pub(super) fn with_overrides(drill: &Drill, overrides: &[String]) -> Result<String, String> {
    let after = drill
        .with_changes(overrides)
        .map_err(|invalid| invalid.to_string())?;
    let mut text: DocumentMut = drill
        .text()
        .parse()
        .map_err(|_| "the text is not valid TOML")?;
    for Difference { tables, key, value } in between(&drill.keys(), &after.keys()) {
        let mut table: &mut dyn TableLike = text.as_table_mut();
        for (depth, name) in tables.iter().enumerate() {
            let new = if depth == 0 {
                toml_edit::table()
            } else {
                Item::from(toml_edit::InlineTable::new())
            };
            table = table
                .entry(name)
                .or_insert(new)
                .as_table_like_mut()
                .ok_or_else(|| format!("`{name}` is not a table"))?;
        }
        match value {
            Some(value) => set(
                table,
                &key,
                value
                    .to_string()
                    .parse()
                    .map_err(|_| format!("`{key}` has no valid value"))?,
            ),
            None => drop(table.remove(&key)),
        }
    }
    Ok(text.to_string())
}
