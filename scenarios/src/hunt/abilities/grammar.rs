//! Writes a command from the tree of its arguments, as `COMMAND DOCS` has it.
//!
//! The tree gives the syntax, but not the meaning. We guess that from the name of each argument, and keep the values few,
//! so that commands meet what others have written. A wrong guess only gets an error.

use redrill_node::Reply;
use redrill_sim::scenario::command_table::items;
use redrill_sim::scenario::commands::SPARE_KEYS;

use super::commands::{field, has, text};
use crate::hunt::dice::Dice;
use crate::hunt::generate::BUSY_SLOTS;

/// The keys whose slots are the [`BUSY_SLOTS`].
const TAGS: [&str; 3] = ["key:0", "key:1", "key:3"];

/// Longer than what a listpack takes by default.
const LONG: &str = "a-value-of-more-than-sixty-four-bytes-which-needs-the-other-encoding";

const SCRIPT: &str =
    "\"redis.call('incr', KEYS[1] .. 'n') return redis.call('pexpire', KEYS[1], 2000)\"";

const LIBRARY: &str = "\"#!lua name=a\\nredis.register_function('a', function(k) return redis.call('incr', k[1] .. 'n') end)\"";

/// What a command is about.
pub(super) struct Cast<'a> {
    /// Index into [`BUSY_SLOTS`].
    pub(super) tag: usize,
    /// The keys of a command begin with it.
    pub(super) key: &'a str,
    pub(super) nodes: &'a [String],
    /// Whether to use the options that take a time.
    pub(super) expires: bool,
}

impl Cast<'_> {
    /// The start of its keys and channels, with the hash tag of its slot.
    pub(super) fn prefix(&self) -> String {
        format!("{SPARE_KEYS}{{{}}}", TAGS[self.tag])
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Argument {
    name: String,
    /// Such as `key`, `integer`, `oneof` or `block`.
    kind: String,
    token: Option<String>,
    is_optional: bool,
    is_multiple: bool,
    repeats_token: bool,
    parts: Vec<Self>,
}

impl Argument {
    pub(super) fn all(arguments: &Reply) -> Vec<Self> {
        let each = items(arguments).iter().map(|it| {
            let has = |flag| field(it, "flags").is_some_and(|flags| has(flags, flag));
            let word = |name| field(it, name).map(text);
            Self {
                name: word("name").unwrap_or_default().to_lowercase(),
                kind: word("type").unwrap_or_default(),
                token: word("token").map(|it| if it.is_empty() { "\"\"".to_owned() } else { it }),
                is_optional: has("optional"),
                is_multiple: has("multiple"),
                repeats_token: has("multiple_token"),
                parts: field(it, "arguments").map(Self::all).unwrap_or_default(),
            }
        });
        each.collect()
    }

    /// For a command of which we know only the number of arguments.
    pub(super) fn plain(is_key: bool) -> Self {
        let kind = if is_key { "key" } else { "integer" }.to_owned();
        Self {
            kind,
            ..Self::default()
        }
    }

    pub(super) fn has_time(&self) -> bool {
        self.name.ends_with("seconds") || self.parts.iter().any(Self::has_time)
    }

    pub(super) fn has_key(&self) -> bool {
        self.kind == "key" || self.parts.iter().any(Self::has_key)
    }
}

pub(super) fn line(name: &str, arguments: &[Argument], cast: &Cast<'_>, dice: &mut Dice) -> String {
    let mut line = Line {
        words: vec![name.to_owned()],
        announced: None,
        keys: 0,
        slot: 0,
        cast,
        dice,
    };
    line.add_all(arguments);
    line.words.join(" ")
}

/// Lets a script send a command.
pub(super) fn in_script(line: &str, cast: &Cast<'_>) -> String {
    let key = cast.prefix();
    format!("EVAL \"return redis.call(unpack(ARGV))\" 1 {key} {line}")
}

struct Line<'a> {
    words: Vec<String>,
    /// The length of the next list, if an argument such as `numkeys` has given it.
    announced: Option<usize>,
    keys: usize,
    /// The last one that the command has named.
    slot: u64,
    cast: &'a Cast<'a>,
    dice: &'a mut Dice,
}

impl Line<'_> {
    fn add_all(&mut self, arguments: &[Argument]) {
        // Many options exclude each other.
        let share = (1.0 / arguments.iter().filter(|it| it.is_optional).count() as f64).min(0.5);
        for argument in arguments {
            let is_wanted = argument.is_multiple && self.announced.is_some()
                || self.cast.expires && argument.has_time();
            if !argument.is_optional || is_wanted || self.dice.chance(share) {
                self.add(argument);
            }
        }
    }

    fn add(&mut self, argument: &Argument) {
        let count = match argument.is_multiple {
            true => self
                .announced
                .take()
                .unwrap_or_else(|| self.dice.draw(1..=2_usize)),
            false => 1,
        };
        for index in 0..count {
            let token = argument
                .token
                .clone()
                .filter(|_| index == 0 || argument.repeats_token);
            self.words.extend(token);
            match argument.kind.as_str() {
                "pure-token" => {}
                "block" => self.add_all(&argument.parts),
                "oneof" => self
                    .dice
                    .pick(&argument.parts)
                    .into_iter()
                    .for_each(|it| self.add(it)),
                _ => {
                    let value = self.value(argument);
                    self.words.extend(value);
                }
            }
        }
    }

    /// `None` for a port, which is part of the address before it.
    fn value(&mut self, Argument { name, kind, .. }: &Argument) -> Option<String> {
        let choices = match (kind.as_str(), name.as_str()) {
            ("key", _) => return Some(self.key()),
            (_, "ip" | "host") => {
                return Some(format!("{{address:{}}}", self.dice.pick(self.cast.nodes)?));
            }
            (_, "node-id") => return Some(format!("{{id:{}}}", self.dice.pick(self.cast.nodes)?)),
            (_, name) if name.contains("channel") => return Some(self.key()),
            (_, name) if name.ends_with("pattern") => {
                return Some(self.cast.prefix() + "*");
            }
            (_, "script") => return Some(SCRIPT.to_owned()),
            (_, "function-code") => return Some(LIBRARY.to_owned()),
            (_, name) if name.ends_with("port") => return None,
            ("integer", name) if name.ends_with("slot") => {
                return Some(self.slot(name).to_string());
            }
            ("integer", name) if name.starts_with("num") => {
                return Some(
                    self.announced
                        .insert(self.dice.draw(1..=2_usize))
                        .to_string(),
                );
            }
            // Long ago, or in 2100.
            ("unix-time", name) if name.contains("milli") => "1 4102444800000 4102444800000",
            ("unix-time", _) => "1 4102444800 4102444800",
            ("integer", "seconds") => "1 3 1000",
            ("integer", "milliseconds") => "1 300 3000 1000000",
            ("integer", "timeout") => "1 300",
            ("double", "timeout") => "0.01 0.01 0.01 0.3 0.3 3 0",
            (_, "cursor") => "0",
            (_, name) if name.ends_with("digest") => "0123456789abcdef",
            (_, "protover") => "2 3 3",
            ("integer" | "double", _) => "0 1 1 2 -1 7",
            (_, "id" | "start" | "end" | "threshold") => "0 1-1 2-1 $ >",
            (_, "min" | "max") => "- +",
            (_, "value" | "element" | "member") if self.dice.chance(0.1) => LONG,
            (_, "value" | "element" | "member") => "a 1 2",
            _ => "a a b",
        };
        Some(self.dice.word(choices))
    }

    /// The second key of a command is mostly another one than the first.
    fn key(&mut self) -> String {
        self.keys += 1;
        let number = (self.keys + usize::from(self.dice.chance(0.2))) % 2;
        format!("{}{}{number}", self.cast.prefix(), self.cast.key)
    }

    fn slot(&mut self, name: &str) -> u64 {
        self.slot = match name.starts_with("end") {
            true => self.slot + self.dice.pick(&[0, 3, 100]).unwrap_or(&0),
            false => BUSY_SLOTS[self.cast.tag],
        };
        self.slot
    }
}
