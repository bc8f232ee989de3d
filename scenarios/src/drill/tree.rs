//! Parses TOML into a tree in which every key and value has its position in the text.
//!
//! We do not derive serde deserializers, because they stop at the first error. A drill reports all
//! errors at once.

use std::ops::Range;

use toml::de::{DeArray, DeTable, DeValue};

use super::deployment_file::DeploymentFile;
use super::diagnostic::{Diagnostics, Draft};
use super::source::{Span, Spanned};
use super::suggest::did_you_mean;

/// A value and its position.
pub(crate) type Node = Spanned<Value>;

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Value {
    Text(String),
    Integer(i64),
    Float(f64),
    Boolean(bool),
    DateTime,
    List(Vec<Node>),
    Table(Table),
    /// An invalid value that has already been reported.
    Unreadable,
}

/// A table. The entries are in the order of the file.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Table {
    pub(crate) entries: Vec<Entry>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Entry {
    pub(crate) key: Spanned<String>,
    pub(crate) value: Node,
}

impl Node {
    /// Calls `change` for each text inside, with the key that it belongs to.
    pub(super) fn change_texts(
        &mut self,
        key: &str,
        change: &mut dyn FnMut(&str, &mut String, Span),
    ) {
        if let Value::Text(text) = &mut self.value {
            change(key, text, self.span);
        } else if let Value::List(items) = &mut self.value {
            items.iter_mut().for_each(|it| it.change_texts(key, change));
        } else if let Value::Table(table) = &mut self.value {
            for entry in &mut table.entries {
                entry.value.change_texts(&entry.key.value, change);
            }
        }
    }
}

impl Value {
    pub(super) const fn as_table(&self) -> Option<&Table> {
        let Self::Table(table) = self else {
            return None;
        };
        Some(table)
    }

    pub(super) const fn as_table_mut(&mut self) -> Option<&mut Table> {
        let Self::Table(table) = self else {
            return None;
        };
        Some(table)
    }

    pub(super) fn as_text(&self) -> Option<&str> {
        let Self::Text(text) = self else {
            return None;
        };
        Some(text)
    }

    /// The name of this type of value in messages.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Text(_) => "a string",
            Self::Integer(_) => "a whole number",
            Self::Float(_) => "a number",
            Self::Boolean(_) => "true or false",
            Self::DateTime => "a date",
            Self::List(_) => "a list",
            Self::Table(_) => "a table",
            Self::Unreadable => "unreadable",
        }
    }
}

impl Table {
    pub(crate) fn get(&self, key: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.key.value == key)
    }

    pub(super) fn get_mut(&mut self, key: &str) -> Option<&mut Entry> {
        (self.entries.iter_mut()).find(|entry| entry.key.value == key)
    }

    pub(super) fn table(&self, key: &str) -> Option<&Self> {
        self.get(key)?.value.value.as_table()
    }

    pub(super) fn remove(&mut self, key: &str) -> Option<Entry> {
        let index = self.entries.iter().position(|it| it.key.value == key)?;
        Some(self.entries.remove(index))
    }
}

/// Parses TOML. Reports syntax errors and returns the rest.
pub(crate) fn parse(text: &str, whole: Span, diagnostics: &mut Diagnostics) -> Table {
    let (table, errors) = DeTable::parse_recoverable(text);
    if !errors.is_empty()
        && let Some(file) = DeploymentFile::of(text)
    {
        let start = whole.part(&(0..text.ceil_char_boundary(1)));
        let message = format!("this is {}", file.what());
        diagnostics.add(Draft::error(message, start, "not a drill").help(file.way_out()));
        return Table::default();
    }
    for error in errors {
        let span = whole.part(&non_empty_range(text, error.span().unwrap_or(0..0)));
        let draft = Draft::error(format!("invalid TOML: {}", error.message()), span, "here");
        let start = error.span().map_or(0, |span| span.start);
        diagnostics.add(draft.help_if(pasted_from(text, start)));
    }
    TreeBuilder { whole, diagnostics }.table(table.get_ref())
}

/// The way out for a line that an office or mail program has changed.
fn pasted_from(text: &str, position: usize) -> Option<String> {
    let start = text.get(..position)?.rfind('\n').map_or(0, |end| end + 1);
    let line = text.get(start..)?.lines().next()?;
    let help = if line.contains(['“', '”', '„', '‘', '’']) {
        "this line has typographic quotation marks: write \" instead"
    } else if line.contains(['\u{a0}', '\u{202f}']) {
        "this line has no-break spaces, as web pages do: replace them by simple ones"
    } else if line.starts_with("> ") || line.starts_with("```") {
        "remove what the mail or chat has put around the drill"
    } else {
        return None;
    };
    Some(help.to_owned())
}

/// Extends an empty range by the character before it, because an empty range cannot be marked.
pub(crate) fn non_empty_range(text: &str, range: Range<usize>) -> Range<usize> {
    if !range.is_empty() {
        return range;
    }
    let before = text.get(..range.start).unwrap_or_default();
    let last = before.chars().next_back().map_or(0, char::len_utf8);
    range.start - last..range.end
}

/// No key of a drill is nested deeper.
const MAX_DEPTH: usize = 8;

/// Applies `--set path=value` to the tree. `whole` is the span of the argument.
pub(crate) fn set(root: &mut Table, argument: &str, whole: Span, diagnostics: &mut Diagnostics) {
    let Some(equals) = argument.find('=') else {
        diagnostics.add(
            Draft::error("--set without a value", whole, "missing `=`")
                .help("write --set path=value, for example --set config.cluster-node-timeout=2000"),
        );
        return;
    };
    let value_text = argument[equals + 1..].trim();
    let value_at = argument.len() - argument[equals + 1..].trim_start().len();
    let value_span = whole.part(&(value_at..value_at + value_text.len()));
    let value = match DeValue::parse(value_text) {
        Ok(value) => TreeBuilder {
            whole: value_span,
            diagnostics,
        }
        .value(value.get_ref(), value_span),
        // The shell removes quotes, so `30s` means `"30s"`.
        Err(_) => Node::new(Value::Text(value_text.to_owned()), value_span),
    };
    if let Some(draft) = bracket_index_error(&argument[..equals], whole) {
        diagnostics.add(draft);
        return;
    }
    let names = names(&argument[..equals], whole);
    if let Some(empty) = names.iter().find(|name| name.value.is_empty()) {
        diagnostics.add(Draft::error(
            "a path with an empty name",
            empty.span,
            "here",
        ));
        return;
    }
    if names.len() > MAX_DEPTH {
        diagnostics.add(
            Draft::error(
                "there is no such value",
                whole,
                format!("{} names", names.len()),
            )
            .help("write a path such as config.cluster-node-timeout or step.2.crash"),
        );
        return;
    }
    if let Err(draft) = put(root, &names, value) {
        diagnostics.add(draft);
    }
}

/// The error for a path that uses brackets to index a list, such as `step[0].for`.
pub(super) fn bracket_index_error(path: &str, whole: Span) -> Option<Draft> {
    let open = path.find('[')?;
    let close = path[open..]
        .find(']')
        .map_or(path.len(), |at| open + at + 1);
    let number = path[open + 1..close].trim_end_matches(']').trim();
    let counted = number.parse::<usize>().map_or(1, |index| index + 1);
    let rest = path[close..].trim_start_matches('.');
    let dot = if rest.is_empty() { "" } else { "." };
    Some(
        Draft::error(
            "lists are not indexed with brackets",
            whole.part(&(open..close)),
            "here",
        )
        .help(format!(
            "list items are counted from 1: write --set {}.{counted}{dot}{rest}=VALUE",
            &path[..open]
        )),
    )
}

/// The names of a dotted path, each with its position.
fn names(path: &str, whole: Span) -> Vec<Spanned<String>> {
    let mut names = Vec::new();
    let mut start = 0;
    for piece in path.split('.') {
        let name = piece.trim();
        let at = start + (piece.len() - piece.trim_start().len());
        let span = whole.part(&(at..at + name.len()));
        names.push(Spanned::new(name.to_owned(), span));
        start += piece.len() + 1;
    }
    names
}

fn put(table: &mut Table, names: &[Spanned<String>], value: Node) -> Result<(), Draft> {
    let [name, rest @ ..] = names else {
        return Ok(());
    };
    if table.get(&name.value).is_none() {
        let empty = match rest {
            [item] if item.value == "1" => Value::List(Vec::new()),
            _ => Value::Table(Table::default()),
        };
        table.entries.push(Entry {
            key: name.clone(),
            value: Node::new(empty, name.span),
        });
    }
    let Some(entry) = table.get_mut(&name.value) else {
        return Ok(());
    };
    if rest.is_empty() {
        entry.key.span = name.span;
    }
    put_into(&mut entry.value, name, rest, value)
}

fn put_into(
    node: &mut Node,
    name: &Spanned<String>,
    rest: &[Spanned<String>],
    value: Node,
) -> Result<(), Draft> {
    let [next, after @ ..] = rest else {
        *node = value;
        return Ok(());
    };
    if let Value::Table(table) = &mut node.value {
        return put(table, rest, value);
    }
    let Value::List(list) = &mut node.value else {
        return Err(Draft::error(
            format!("`{}` has no keys", name.value),
            name.span,
            format!("it is {}", node.value.kind()),
        ));
    };
    let count = list.len();
    let index = (next.value.parse::<usize>().ok()).and_then(|index| index.checked_sub(1));
    if index == Some(count) && after.is_empty() && matches!(value.value, Value::Table(_)) {
        list.push(value);
        return Ok(());
    }
    match index.and_then(|index| list.get_mut(index)) {
        Some(element) => put_into(element, next, after, value),
        None => Err(Draft::error(
            format!("`{}` has no item {}", name.value, next.value),
            next.span,
            format!("the drill has {count}, counted from 1"),
        )
        .help_if((count > 0).then(|| {
            let after: Vec<&str> = rest.iter().map(|it| &*it.value).collect();
            let skipped = usize::from(next.value.parse::<usize>().is_ok());
            let after = after[skipped..].join(".");
            format!(
                "`{0}` is a list; its first item is `{0}.1.{after}`",
                name.value
            )
        }))),
    }
}

struct TreeBuilder<'a> {
    whole: Span,
    diagnostics: &'a mut Diagnostics,
}

impl TreeBuilder<'_> {
    fn table(&mut self, table: &DeTable<'_>) -> Table {
        let mut entries: Vec<Entry> = table
            .iter()
            .map(|(key, value)| Entry {
                key: Spanned::new(key.get_ref().to_string(), self.whole.part(&key.span())),
                value: self.value(value.get_ref(), self.whole.part(&value.span())),
            })
            .collect();
        entries.sort_by_key(|entry| entry.key.span.range().start);
        Table { entries }
    }

    fn list(&mut self, list: &DeArray<'_>) -> Vec<Node> {
        (list.iter())
            .map(|value| self.value(value.get_ref(), self.whole.part(&value.span())))
            .collect()
    }

    fn value(&mut self, value: &DeValue<'_>, span: Span) -> Node {
        let value = match value {
            DeValue::String(text) => Value::Text(text.to_string()),
            DeValue::Integer(integer) => {
                match i64::from_str_radix(&integer.as_str().replace('_', ""), integer.radix()) {
                    Ok(integer) => Value::Integer(integer),
                    Err(_) => self.out_of_range(span),
                }
            }
            DeValue::Float(float) => match float.as_str().replace('_', "").parse::<f64>() {
                Ok(float) if float.is_finite() => Value::Float(float),
                Ok(_) | Err(_) => self.out_of_range(span),
            },
            DeValue::Boolean(boolean) => Value::Boolean(*boolean),
            DeValue::Datetime(_) => Value::DateTime,
            DeValue::Array(list) => Value::List(self.list(list)),
            DeValue::Table(table) => Value::Table(self.table(table)),
        };
        Node::new(value, span)
    }

    fn out_of_range(&mut self, span: Span) -> Value {
        self.diagnostics
            .add(Draft::error("the number is out of range", span, "here"));
        Value::Unreadable
    }
}

/// Reports unknown keys of a table.
pub(crate) fn report_unknown_keys(
    table: &Table,
    known: &[&'static str],
    table_name: &str,
    hint: impl Fn(&str) -> Option<String>,
    diagnostics: &mut Diagnostics,
) {
    let unknown = (table.entries.iter()).filter(|entry| !known.contains(&&*entry.key.value));
    for entry in unknown {
        let name = &entry.key.value;
        let help = super::suggest::nearest(name, known.iter().copied())
            .map(|near| format!("did you mean `{near}`?"))
            .or_else(|| hint(name))
            .or_else(|| did_you_mean(name, known.iter().copied()));
        diagnostics.add(
            Draft::error(
                format!("unknown key `{name}` {table_name}"),
                entry.key.span,
                "not a key of the drill language",
            )
            .help_if(help),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::super::source::Sources;
    use super::*;

    fn tree(text: &str, sets: &[&str]) -> (Table, Diagnostics, Sources) {
        let mut sources = Sources::default();
        let mut diagnostics = Diagnostics::default();
        let whole = sources.add("drill.toml", text);
        let mut root = parse(text, whole, &mut diagnostics);
        for argument in sets {
            let whole = sources.add("--set", argument);
            set(&mut root, argument, whole, &mut diagnostics);
        }
        (root, diagnostics, sources)
    }

    fn at<'a>(table: &'a Table, path: &[&str]) -> &'a Node {
        let entry = table.get(path[0]).unwrap();
        match (&entry.value.value, &path[1..]) {
            (_, []) => &entry.value,
            (Value::Table(table), rest) => at(table, rest),
            (other, rest) => panic!("{rest:?} in {other:?}"),
        }
    }

    #[test]
    fn every_value_has_its_position() {
        let (root, _, sources) = tree("a = 1\n[b]\nc = \"x\"\n", &[]);
        let node = at(&root, &["b", "c"]);
        assert_eq!(sources.text(node.span), "\"x\"");
        assert_eq!(sources.line(node.span), 3);
    }

    #[test]
    fn a_set_replaces_a_value_and_points_to_itself() {
        let (root, diagnostics, sources) = tree("[config]\nt = 1\n", &["config.t = 2000"]);
        let node = at(&root, &["config", "t"]);
        assert_eq!(node.value, Value::Integer(2000));
        assert_eq!(sources.text(node.span), "2000");
        assert_eq!(sources.of(node.span).name, "--set");
        assert!(!diagnostics.any());
    }

    #[test]
    fn a_set_needs_no_quotes_and_makes_the_tables_it_needs() {
        let (root, diagnostics, _) = tree("", &["network.within-zone=normal(1ms, 2ms)"]);
        let node = at(&root, &["network", "within-zone"]);
        assert_eq!(node.value, Value::Text("normal(1ms, 2ms)".into()));
        assert!(!diagnostics.any());
    }

    #[test]
    fn a_set_counts_steps_from_one() {
        let text = "[[step]]\nat = \"1s\"\n[[step]]\nat = \"2s\"\n";
        let (root, diagnostics, _) = tree(text, &["step.2.at=9s"]);
        let Value::List(steps) = &at(&root, &["step"]).value else {
            panic!("not a list");
        };
        let Value::Table(second) = &steps[1].value else {
            panic!("not a table");
        };
        assert_eq!(at(second, &["at"]).value, Value::Text("9s".into()));
        assert!(!diagnostics.any());
        assert_eq!(tree(text, &["step.3.at=9s"]).1.count(), 1);
        assert_eq!(tree(text, &["step.0.at=9s"]).1.count(), 1);
    }

    #[test]
    fn an_invalid_set_is_an_error() {
        for argument in [
            "name", "=3", "name.x=3", "a..b=1", "a[0].b=1", "a[=1", "[0]=1",
        ] {
            assert_eq!(
                tree("name = \"n\"\n", &[argument]).1.count(),
                1,
                "{argument}"
            );
        }
    }
}
