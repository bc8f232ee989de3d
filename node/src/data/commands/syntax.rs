//! The arguments of commands, as `COMMAND DOCS` describes them. Clients use them for hints.
//!
//! `arguments.txt` has one line for each command: its name, then its arguments.
//!
//! | syntax | meaning |
//! | --- | --- |
//! | `name` | an argument, which is a string |
//! | `name@0` | a key, described by key spec 0 of the command |
//! | `name#integer` | an argument of another type |
//! | `TOKEN=` | the next argument follows this word |
//! | `!WORD`, `!WORD=name` | the word itself; its name is `word` by default |
//! | `( name a b )` | a group called `name`: one of the arguments |
//! | `{ name a b }` | a group called `name`: all of the arguments |
//! | `?` at the end | optional |
//! | `*` at the end | may be repeated |
//! | `+` at the end | may be repeated, together with its token |

use crate::contract::reply::Reply;

static LINES: &str = include_str!("arguments.txt");

/// One argument.
#[derive(PartialEq, Eq, Debug)]
struct Argument<'a> {
    name: String,
    kind: &'a str,
    key_spec: Option<i64>,
    token: Option<&'a str>,
    flags: Vec<&'static str>,
    parts: Vec<Argument<'a>>,
}

/// The arguments of a command; `None` if it has none.
pub(super) fn arguments(command: &str) -> Option<Reply> {
    let line = LINES.lines().find_map(|line| {
        let (name, arguments) = line.split_once(": ")?;
        (name == command).then_some(arguments)
    })?;
    let mut words = line.split(' ');
    let arguments = read_until(&mut words, "");
    Some(Reply::Array(
        arguments.iter().map(Argument::reply).collect(),
    ))
}

/// Parses arguments up to a word that starts with `end`, or up to the end of the line.
fn read_until<'a>(words: &mut impl Iterator<Item = &'a str>, end: &str) -> Vec<Argument<'a>> {
    read_group(words, end).0
}

/// Like [`read_until`], but also returns what follows `end` in that word, such as `?`.
fn read_group<'a>(
    words: &mut impl Iterator<Item = &'a str>,
    end: &str,
) -> (Vec<Argument<'a>>, &'a str) {
    let mut arguments = Vec::new();
    while let Some(word) = words.next() {
        if !end.is_empty()
            && let Some(suffix) = word.strip_prefix(end)
        {
            return (arguments, suffix);
        }
        arguments.push(read(word, words));
    }
    (arguments, "")
}

fn read<'a>(word: &'a str, words: &mut impl Iterator<Item = &'a str>) -> Argument<'a> {
    let body = word.trim_end_matches(['?', '*', '+']);
    let suffix = &word[body.len()..];
    if let Some(word) = body.strip_prefix('!') {
        let (token, name) = match word.rsplit_once('=') {
            Some((token, name)) => (token, name.to_owned()),
            None => (word, word.to_ascii_lowercase()),
        };
        return Argument {
            name,
            kind: "pure-token",
            key_spec: None,
            token: Some(token),
            flags: flags(suffix),
            parts: Vec::new(),
        };
    }
    let (token, body) = match body.split_once('=') {
        Some((token, body)) => (Some(token), body),
        None => (None, body),
    };
    let group = match body {
        "(" => Some(("oneof", ")")),
        "{" => Some(("block", "}")),
        _ => None,
    };
    if let Some((kind, end)) = group {
        let name = words.next().unwrap_or_default().to_owned();
        let (parts, suffix) = read_group(words, end);
        return Argument {
            name,
            kind,
            key_spec: None,
            token,
            flags: flags(suffix),
            parts,
        };
    }
    let (body, kind) = match body.split_once('#') {
        Some((body, kind)) => (body, Some(kind)),
        None => (body, None),
    };
    let (name, key_spec) = match body.split_once('@') {
        Some((name, index)) => (name, index.parse().ok()),
        None => (body, None),
    };
    let usual = if key_spec.is_some() { "key" } else { "string" };
    Argument {
        name: name.to_owned(),
        kind: kind.unwrap_or(usual),
        key_spec,
        token,
        flags: flags(suffix),
        parts: Vec::new(),
    }
}

fn flags(suffix: &str) -> Vec<&'static str> {
    let mut flags = Vec::new();
    if suffix.contains('?') {
        flags.push("optional");
    }
    if suffix.contains(['*', '+']) {
        flags.push("multiple");
    }
    if suffix.contains('+') {
        flags.push("multiple_token");
    }
    flags
}

impl Argument<'_> {
    /// `addReplyCommandArgList`.
    fn reply(&self) -> Reply {
        let mut pairs = vec![
            ("name", Reply::bulk(self.name.clone())),
            ("type", Reply::bulk(self.kind.to_owned())),
        ];
        if let Some(index) = self.key_spec {
            pairs.push(("key_spec_index", Reply::Integer(index)));
        }
        if let Some(token) = self.token {
            pairs.push(("token", Reply::bulk(token.to_owned())));
        }
        if !self.flags.is_empty() {
            let flags = self.flags.iter().map(|&flag| Reply::Simple(flag.into()));
            pairs.push(("flags", Reply::Set(flags.collect())));
        }
        if !self.parts.is_empty() {
            let parts = self.parts.iter().map(Self::reply).collect();
            pairs.push(("arguments", Reply::Array(parts)));
        }
        Reply::fields(pairs)
    }
}

#[cfg(test)]
mod tests {
    use super::{Argument, LINES, arguments, read_until};
    use crate::data::commands::spec::by_full_name;

    fn shape(argument: &Argument<'_>) -> String {
        let parts: Vec<String> = argument.parts.iter().map(shape).collect();
        format!(
            "{} {} {:?} {:?} {:?} [{}]",
            argument.name,
            argument.kind,
            argument.key_spec,
            argument.token,
            argument.flags,
            parts.join(", ")
        )
    }

    fn shapes(line: &str) -> Vec<String> {
        let arguments = read_until(&mut line.split(' '), "");
        arguments.iter().map(shape).collect()
    }

    #[test]
    fn the_whole_syntax_of_arguments_is_parsed() {
        assert_eq!(
            shapes("key@0* value EX=seconds#integer? !GET? !XX=only BY=by@1#pattern"),
            [
                r#"key key Some(0) None ["multiple"] []"#,
                "value string None None [] []",
                r#"seconds integer None Some("EX") ["optional"] []"#,
                r#"get pure-token None Some("GET") ["optional"] []"#,
                r#"only pure-token None Some("XX") [] []"#,
                r#"by pattern Some(1) Some("BY") [] []"#,
            ]
        );
        assert_eq!(
            shapes("( condition !NX { pair a b#double }* )? GET=pattern?+"),
            [
                "condition oneof None None [\"optional\"] [nx pure-token None Some(\"NX\") [] [], \
                 pair block None None [\"multiple\"] [a string None None [] [], \
                 b double None None [] []]]",
                "pattern string None Some(\"GET\") [\"optional\", \"multiple\", \
                 \"multiple_token\"] []",
            ]
        );
    }

    #[test]
    fn every_line_names_a_command_and_closes_its_groups() {
        for line in LINES.lines() {
            let (name, line) = line.split_once(": ").expect("a name");
            assert!(by_full_name(name.as_bytes()).is_some(), "{name}");
            let count = |bracket| line.matches(bracket).count();
            assert_eq!(count('('), count(')'), "{name}");
            assert_eq!(count('{'), count('}'), "{name}");
            assert!(arguments(name).is_some(), "{name}");
        }
        assert!(arguments("ping|pong").is_none());
    }
}
