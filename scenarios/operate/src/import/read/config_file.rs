//! Reads the settings of nodes from a `redis.conf`, or from a saved reply of `CONFIG GET`.

use std::collections::BTreeMap;

use redrill_node::formats::resp::split_args;
use redrill_node::{Config, Directive, Values};

use super::error::ImportError;
use super::settings::{NodeSettings, settings};
use super::{passwords, pasted};

/// How the directives about failovers and replication begin.
const FAILOVER_PREFIXES: [&str; 4] = ["cluster-", "repl-", "replica-", "shutdown-"];

impl NodeSettings {
    /// Adds the settings of a file. As in a server, later values win.
    pub fn read(&mut self, text: &str) -> Result<(), ImportError> {
        let plain = pasted::plain(text);
        let has_settings = match reply(&plain) {
            Some(pairs) => self.read_reply(&pairs),
            None => self.read_configuration(&plain)?,
        };
        has_settings.then_some(()).ok_or(ImportError::NoSettings)
    }

    pub(crate) fn read_reply(&mut self, pairs: &[(String, String)]) -> bool {
        for (name, value) in pairs {
            // A server runs with this value, so one that we do not know is only a note.
            let _ = self.set(name, value);
            // In a damaged reply, what we take for a name can be a password.
            let is_name = FAILOVER_PREFIXES.iter().any(|it| name.starts_with(it));
            if is_name && Config::directive(name).is_none() {
                self.left_out.insert(name.clone());
            }
        }
        (pairs.iter()).any(|(name, _)| Config::directive(name).is_some())
    }

    pub(crate) fn read_configuration(&mut self, text: &str) -> Result<bool, ImportError> {
        let included = self.included.len();
        let mut has_directives = false;
        for (line, number) in text.lines().map(str::trim).zip(1..) {
            let Some((name, value)) = name_and_value(line) else {
                continue;
            };
            let Some(directive) = Config::directive(&name) else {
                self.keep_of_host(&name, unquoted(value.trim()));
                match name.as_str() {
                    "include" => self.included.push(unquoted(value.trim()).to_owned()),
                    name if is_understood(line) && is_name(name) => {
                        _ = self.left_out.insert(name.to_owned())
                    }
                    _ => {}
                }
                continue;
            };
            has_directives = true;
            // Other lines can contain passwords, and never get into a message.
            if let Err(problem) = self.read_directive(directive, value)
                && settings().any(|copied| copied == directive.name)
            {
                return Err(ImportError::BadSetting {
                    line: number,
                    text: passwords::hidden(line),
                    problem,
                });
            }
        }
        let includes = self.included.len() > included;
        self.is_complete |= has_directives && !includes;
        Ok(has_directives || includes)
    }

    /// Fails only if no server would start with this line.
    fn read_directive(&mut self, directive: &Directive, text: &str) -> Result<(), String> {
        let words = split_args(text.as_bytes()).ok_or("unbalanced quotes")?;
        let words: Vec<_> = words.iter().map(|it| String::from_utf8_lossy(it)).collect();
        let mut value = words.join(" ");
        // Each line adds save points or the limits of a class of clients. `save ""` removes all save points.
        if matches!(directive.name, "save" | "client-output-buffer-limit")
            && let Some(earlier) = self.values.get(directive.name)
            && !value.is_empty()
        {
            value = format!("{earlier} {value}").trim().to_owned();
        }
        // Newer servers have more options and wider ranges.
        let may_be_newer = match directive.values {
            Values::ManyOf(_) => !value.contains('#'),
            Values::Integer(..) => value.parse::<u64>().is_ok_and(|number| number > 0),
            Values::YesNo | Values::OneOf(_) | Values::Special(..) => {
                (value.bytes()).all(|byte| byte.is_ascii_alphabetic() || b"-$".contains(&byte))
                    && !directive.words
            }
            Values::Octal(..) | Values::Memory(..) | Values::MemoryOrPercent | Values::Text(_) => {
                false
            }
        };
        let set = self.set(directive.name, &value);
        if may_be_newer { Ok(()) } else { set }
    }
}

/// Whether the text is a `redis.conf` and not a list of nodes.
pub(crate) fn is_configuration(text: &str) -> bool {
    // A password can look like the id of a node.
    let lists_node = |line: &str| pasted::id_start(line).is_some() && !is_directive_line(line);
    let is_of_drill = |line: &str| line.split_whitespace().nth(1) == Some("=");
    let mut lines = text.lines().filter(|line| !line.starts_with(['#']));
    !lines.any(|line| lists_node(line) && !line.starts_with("user "))
        && text
            .lines()
            .any(|line| is_directive_line(line) && !is_of_drill(line))
}

/// The directive of a line, in small letters, and the rest.
pub(crate) fn name_and_value(line: &str) -> Option<(String, &str)> {
    let (name, value) = line.trim().split_once([' ', '\t'])?;
    Some((name.trim_matches(['"', '\'']).to_lowercase(), value))
}

pub(crate) fn included_path(line: &str) -> Option<&str> {
    let (name, path) = name_and_value(line)?;
    (name == "include").then(|| unquoted(path.trim()))
}

/// Whether a server could accept this line. The directives of modules and of newer servers have a separator in their name.
pub(crate) fn is_understood(line: &str) -> bool {
    const WITHOUT_SETTING: [&str; 3] = ["include", "loadmodule", "user"];
    let line = line.trim();
    let is_directive = name_and_value(line).is_some_and(|(name, value)| {
        let is_known = Config::directive(&name).is_some() || WITHOUT_SETTING.contains(&&*name);
        let may_be_newer = is_name(&name) && name.contains(['-', '.', '_']);
        (is_known || may_be_newer) && split_args(value.as_bytes()).is_some()
    });
    // Any other command before a pasted file can have left lines out.
    let words: Vec<_> = line.split_whitespace().collect();
    let is_prompt = matches!(words[..], [prompt, "cat", _] if prompt.ends_with(['$', '#']));
    is_directive || is_prompt || line.is_empty() || line.starts_with('#')
}

pub(crate) fn is_directive_line(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.next().and_then(Config::directive).is_some() && words.next().is_some()
}

/// The names and values in a reply of `CONFIG GET`, in any format of `redis-cli`; `None` for a `redis.conf`.
pub(crate) fn reply(text: &str) -> Option<Vec<(String, String)>> {
    if let Some(pairs) = json_reply(text) {
        return Some(pairs);
    }
    let text = super::slow_log::without_commands(text);
    let mut pairs = Vec::new();
    let mut lines = text.lines().map(without_prefix).peekable();
    while let Some(line) = lines.next() {
        let (name, value) = match line.split_once(" => ") {
            Some((name, value)) => (unquoted(name), Some(value)),
            None => (unquoted(line), None),
        };
        let is_known = Config::directive(name).is_some();
        if is_known || (is_name(name) && name.contains('-')) {
            // A chat or a filter drops the line of an empty value. Only `shutdown-on-sigterm save` looks the same.
            let is_value =
                |next: &&str| Config::directive(next).is_none() || name.starts_with("shutdown-on");
            let value = value
                .or_else(|| lines.next_if(is_value))
                .unwrap_or_default();
            pairs.push((name.to_owned(), unquoted(value).to_owned()));
        }
    }
    let directives = text.lines().filter(|line| is_directive_line(line));
    (pairs.len() > directives.count()).then_some(pairs)
}

fn json_reply(text: &str) -> Option<Vec<(String, String)>> {
    if let Ok(map) = serde_json::from_str::<BTreeMap<String, String>>(text) {
        return Some(map.into_iter().collect());
    }
    let words: Vec<String> = serde_json::from_str(text).ok()?;
    let pairs = words.as_chunks::<2>().0.iter().cloned();
    Some(pairs.map(Into::into).collect())
}

/// Whether a word has the form of a directive's name.
fn is_name(word: &str) -> bool {
    let fits =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_.".contains(&byte);
    word.starts_with(|letter: char| letter.is_ascii_lowercase()) && word.bytes().all(fits)
}

/// A line without what `redis-cli` prints before a reply: `1) "save"`, `10.0.0.1:6379: save`.
pub(super) fn without_prefix(line: &str) -> &str {
    let line = line.trim();
    let without_number = line.split_once([')', '#']).filter(|(number, _)| {
        !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
    });
    let line = without_number.map_or(line, |(_, rest)| rest.trim());
    match line.split_once(": ") {
        Some((node, rest)) if node.contains(':') && !node.contains(' ') => rest.trim(),
        _ => line,
    }
}

pub(super) fn unquoted(word: &str) -> &str {
    (word.strip_prefix('"'))
        .and_then(|it| it.strip_suffix('"'))
        .unwrap_or(word)
}
