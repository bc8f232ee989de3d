//! The lines of `[config]` that only a real server understands: ACL users, renamed commands, settings of modules, and
//! directives of versions that we do not know. The server decides whether they are valid.

use redrill_node::formats::resp::split_args;
use redrill_sim::scenario::servers::ConfigLine;

use super::diagnostic::{Diagnostics, Draft};
use super::source::Span;
use super::tree::Entry;

/// Whether `redis.conf` can have many lines with this name, so that `[config]` takes a list.
pub(super) fn is_repeated(name: &str) -> bool {
    ConfigLine::OF_ACCESS.contains(&name)
}

/// One line with the name of `entry`. `node` has it alone.
pub(super) fn line(
    entry: &Entry,
    (text, span): (&str, Span),
    node: Option<&str>,
    diagnostics: &mut Diagnostics,
) -> Option<ConfigLine> {
    let name = entry.key.value.to_ascii_lowercase();
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let values = split_args(text.as_bytes()).and_then(|words| {
        let each = words.into_iter().map(|word| String::from_utf8(word).ok());
        each.collect::<Option<Vec<String>>>()
    });
    let problem = match values {
        _ if name.is_empty() || !name.chars().all(is_in_name) => Draft::error(
            "this is not the name of a directive",
            entry.key.span,
            "expected letters, digits, `-`, `_` and `.`",
        ),
        _ if is_repeated(&name) && node.is_some() => Draft::error(
            format!("`{name}` must be the same on all nodes"),
            entry.key.span,
            "move it to [config]",
        ),
        None => Draft::error("quotes do not match", span, "write it as in redis.conf"),
        Some(mut values) => {
            values.extend(values.is_empty().then(String::new));
            let node = node.map(str::to_owned);
            return Some(ConfigLine { node, name, values });
        }
    };
    diagnostics.add(problem);
    None
}
