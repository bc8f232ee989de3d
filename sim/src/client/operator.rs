//! Parses the commands of operators, and formats replies.

use redrill_node::Word;
use redrill_node::formats::resp::split_args;
use redrill_node::{CommandLine, Config, Reply};

use crate::scenario::passwords;
use crate::sentence::{Sentence, sentence};

/// What an operator's command can say about a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Placeholder {
    /// `{id:NAME}`: its id.
    Id,
    /// `{address:NAME}`: its IP address and port, as two words.
    Address,
}

impl Placeholder {
    pub const ALL: [Self; 2] = [Self::Id, Self::Address];

    /// How it begins.
    #[must_use]
    pub const fn prefix(self) -> &'static str {
        match self {
            Self::Id => "{id:",
            Self::Address => "{address:",
        }
    }
}

/// Splits a command line as `redis-cli` does. Placeholders are replaced by what `fill_in` returns for
/// the name.
///
/// # Errors
/// A message that says what is wrong with the line.
pub fn parse(
    line: &str,
    fill_in: impl Fn(Placeholder, &str) -> Option<String>,
) -> Result<CommandLine, String> {
    match split_args(filled_in(line, fill_in)?.as_bytes()) {
        None => Err("quotes do not match".to_owned()),
        Some(words) if words.is_empty() => Err("the command is empty".to_owned()),
        Some(words) => Ok(words.into_iter().map(Word::from).collect()),
    }
}

/// Replaces the placeholders of a text.
///
/// # Errors
/// As [`parse`].
pub fn filled_in(
    line: &str,
    fill_in: impl Fn(Placeholder, &str) -> Option<String>,
) -> Result<String, String> {
    let mut text = line.to_owned();
    for placeholder in Placeholder::ALL {
        let prefix = placeholder.prefix();
        while let Some((before, after)) = text.split_once(prefix) {
            let Some((name, after)) = after.split_once('}') else {
                return Err(format!("{prefix} is not closed by }}"));
            };
            let value = fill_in(placeholder, name);
            let value = value.ok_or_else(|| format!("there is no node {name}"))?;
            text = format!("{before}{value}{after}");
        }
    }
    Ok(text)
}

/// A command as it was typed. The names in its placeholders are nodes.
#[must_use]
pub fn with_nodes(line: &str) -> Sentence {
    let mut sentence = Sentence::default();
    for piece in line.split_inclusive('}') {
        let placeholder = Placeholder::ALL.into_iter().find_map(|placeholder| {
            let (before, name) = piece.strip_suffix('}')?.split_once(placeholder.prefix())?;
            Some(sentence!(
                "{before}{}{}}}",
                placeholder.prefix(),
                Sentence::node(name)
            ))
        });
        sentence += placeholder.unwrap_or_else(|| piece.into());
    }
    sentence
}

/// A command was not sent.
pub(crate) const CANNOT_CONNECT: &str = "cannot connect";

/// A command was sent, and there was no reply until the timeout.
pub(crate) const NO_ANSWER: &str = "no answer in time";

/// The connection ended before a reply came.
pub(crate) const CONNECTION_LOST: &str = "the connection was lost";

/// A session has sent the command.
pub(crate) const NOT_READ: &str = "not read";

/// Whether a command may have taken effect: the node accepted it, or the reply is missing.
#[must_use]
pub fn may_have_worked(failed: bool, reply: &str) -> bool {
    !failed || [NO_ANSWER, CONNECTION_LOST, NOT_READ].contains(&reply)
}

/// Formats a reply similarly to `redis-cli`, with one line per element. The passwords of `CONFIG GET` are hidden.
#[must_use]
pub fn show(reply: &Reply) -> String {
    let list = |items: &[Reply]| match items {
        [] => "(empty array)".to_owned(),
        _ => {
            let before = std::iter::once(&Reply::Nil).chain(items);
            let lines = before.zip(items).map(|(key, value)| show_value(key, value));
            lines.collect::<Vec<_>>().join("\n")
        }
    };
    match reply {
        Reply::Simple(text) => text.clone().into_owned(),
        Reply::Error(text) => format!("(error) {text}"),
        Reply::Integer(number) => format!("(integer) {number}"),
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Reply::Verbatim(text) | Reply::BigNumber(text) => text.clone(),
        Reply::Formatted(_, text) => String::from_utf8_lossy(text).into_owned(),
        Reply::Nil | Reply::NilArray => "(nil)".to_owned(),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => list(items),
        Reply::Map(pairs) => {
            let lines = pairs
                .iter()
                .map(|(key, value)| format!("{} {}", show(key), show_value(key, value)));
            lines.collect::<Vec<_>>().join("\n")
        }
        Reply::Double(number) | Reply::ShortDouble(number) => format!("(double) {number}"),
        Reply::Boolean(truth) => format!("({truth})"),
    }
}

fn show_value(key: &Reply, value: &Reply) -> String {
    let Reply::Bulk(key) = key else {
        return show(value);
    };
    match Config::directive(&String::from_utf8_lossy(key)) {
        Some(directive) => passwords::shown_value(directive.name, show(value)),
        None => show(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill_in(what: Placeholder, name: &str) -> Option<String> {
        let value = match what {
            Placeholder::Id => "abc",
            Placeholder::Address => "10.0.0.1 7000",
        };
        (name == "m1").then(|| value.to_owned())
    }

    #[test]
    fn names_of_nodes_become_ids_and_addresses() {
        let words = parse("CLUSTER REPLICATE {id:m1}", fill_in).unwrap();
        assert_eq!(*words, ["CLUSTER", "REPLICATE", "abc"]);
        let words = parse("CLUSTER MEET {address:m1}", fill_in).unwrap();
        assert_eq!(*words, ["CLUSTER", "MEET", "10.0.0.1", "7000"]);
        let words = parse("SET a \"b c\"", fill_in).unwrap();
        assert_eq!(*words, ["SET", "a", "b c"]);
    }

    #[test]
    fn mistakes_are_reported() {
        assert_eq!(
            parse("FORGET {id:x}", fill_in),
            Err("there is no node x".to_owned())
        );
        assert_eq!(
            parse("FORGET {id:m1", fill_in),
            Err("{id: is not closed by }".to_owned())
        );
        assert_eq!(
            parse("SET \"a", fill_in),
            Err("quotes do not match".to_owned())
        );
        assert_eq!(parse("  ", fill_in), Err("the command is empty".to_owned()));
    }

    #[test]
    fn replies_are_formatted_like_in_redis_cli() {
        let reply = Reply::Array(vec![Reply::Integer(1), Reply::Nil, Reply::error("ERR no")]);
        assert_eq!(show(&reply), "(integer) 1\n(nil)\n(error) ERR no");
    }
}
