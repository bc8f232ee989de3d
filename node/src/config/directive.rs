//! How a directive is defined, and how its values are parsed.

use std::borrow::Cow;
use std::fmt;

use redrill_cluster::Engine;

use crate::formats::resp::string_to_i64;

/// A directive of `redis.conf`.
#[derive(Clone, Copy, Debug)]
pub struct Directive {
    pub name: &'static str,
    /// Its older or newer name, such as `slaveof` or `primaryauth`.
    pub alias: Option<&'static str>,
    /// The first release lines that know the alias; empty: all.
    pub alias_since: &'static [Engine],
    /// The first release lines that know the name; empty: all. Earlier servers have only the alias.
    pub name_since: &'static [Engine],
    /// The first release lines that have the directive; empty: all.
    pub since: &'static [Engine],
    /// The first release lines that do not have it any more. They accept it, but it has no effect.
    pub until: &'static [Engine],
    pub values: Values,
    /// Its default value in Redis 7.0, as `CONFIG GET` shows it. See [`Self::default_in`].
    pub default: &'static str,
    /// Other default values, each with the first release line that has it.
    pub defaults: &'static [(Engine, &'static str)],
    /// Unit of a number, such as `ms`; empty if it has none.
    pub unit: &'static str,
    /// Whether `CONFIG SET` may change it.
    pub change: Change,
    /// Whether it has an effect in a redrill node. Other directives are only checked and stored.
    pub acts: bool,
    /// Whether it takes several words (`MULTI_ARG_CONFIG`).
    pub words: bool,
    /// Whether `CONFIG GET` shows it only by its full name (`HIDDEN_CONFIG`). Redis uses such
    /// directives in its tests.
    pub hidden: bool,
}

/// When a directive may be changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    /// At any time, by `CONFIG SET`.
    AtRunTime,
    /// By `CONFIG SET` if `enable-protected-configs` allows it.
    Protected,
    /// Only in the configuration file, before the server starts (`IMMUTABLE_CONFIG`).
    AtStart,
}

/// The values that a directive allows.
#[derive(Clone, Copy, Debug)]
pub enum Values {
    /// `yes` or `no`.
    YesNo,
    /// One of these words.
    OneOf(&'static [&'static str]),
    /// Any of these words. The first one means that none of the others is set.
    ManyOf(&'static [&'static str]),
    /// An integer between these bounds (inclusive).
    Integer(i64, i64),
    /// An octal number between these bounds (inclusive).
    Octal(i64, i64),
    /// An amount of memory between these bounds (inclusive), bytes. Units are `b k kb m mb g gb`.
    Memory(u64, u64),
    /// An amount of memory, or `1%` to `100%`.
    MemoryOrPercent,
    /// A text that this function accepts.
    Text(fn(&str) -> Result<(), Reason>),
    /// A format of its own: a description for help and error messages, and the parser.
    Special(&'static str, ReadSpecial),
}

/// The parser of a directive with its own format. It gets the words and the current value, because
/// the words may change only a part of it.
pub(super) type ReadSpecial = fn(&[&str], &Setting) -> Result<Setting, Reason>;

/// Why a value is refused, with Redis's error text.
pub(super) type Reason = Cow<'static, str>;

/// The value of a directive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Setting {
    /// `yes` or `no`.
    Flag(bool),
    Number(i64),
    /// An amount of memory, bytes.
    Bytes(u64),
    Text(Box<str>),
    Words(Vec<Box<str>>),
}

impl fmt::Display for Setting {
    /// As `CONFIG GET` shows it.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flag(flag) => formatter.write_str(if *flag { "yes" } else { "no" }),
            Self::Number(number) => number.fmt(formatter),
            Self::Bytes(bytes) => bytes.fmt(formatter),
            Self::Text(text) => formatter.write_str(text),
            Self::Words(words) => formatter.write_str(&words.join(" ")),
        }
    }
}

impl Directive {
    pub(super) const fn new(
        name: &'static str,
        change: Change,
        default: &'static str,
        values: Values,
    ) -> Self {
        Self {
            name,
            alias: None,
            alias_since: &[],
            name_since: &[],
            since: &[],
            until: &[],
            values,
            default,
            defaults: &[],
            unit: "",
            change,
            acts: false,
            words: matches!(values, Values::ManyOf(_)),
            hidden: false,
        }
    }

    pub(super) const fn alias(mut self, alias: &'static str) -> Self {
        self.alias = Some(alias);
        self
    }

    pub(super) const fn alias_since(
        mut self,
        alias: &'static str,
        since: &'static [Engine],
    ) -> Self {
        self.alias = Some(alias);
        self.alias_since = since;
        self
    }

    pub(super) const fn renamed(mut self, before: &'static str, since: &'static [Engine]) -> Self {
        self.alias = Some(before);
        self.name_since = since;
        self
    }

    pub(super) const fn since(mut self, lines: &'static [Engine]) -> Self {
        self.since = lines;
        self
    }

    pub(super) const fn until(mut self, lines: &'static [Engine]) -> Self {
        self.until = lines;
        self
    }

    pub(super) const fn defaults(mut self, defaults: &'static [(Engine, &'static str)]) -> Self {
        self.defaults = defaults;
        self
    }

    /// Whether the configuration file of an engine may have it.
    #[must_use]
    pub fn is_known_to(&self, engine: Engine) -> bool {
        self.since.is_empty() || engine.has_reached(self.since)
    }

    /// Whether it does something in an engine, so that `CONFIG GET` shows it.
    #[must_use]
    pub fn is_in(&self, engine: Engine) -> bool {
        self.is_known_to(engine) && !engine.has_reached(self.until)
    }

    /// The names that an engine knows.
    pub fn names_in(&self, engine: Engine) -> impl Iterator<Item = &'static str> {
        let knows_alias = self.alias_since.is_empty() || engine.has_reached(self.alias_since);
        std::iter::once(self.name).chain(self.alias.filter(|_| knows_alias))
    }

    /// The name that an engine writes into its configuration file.
    pub(super) fn name_in(&self, engine: Engine) -> &'static str {
        let knows_name = self.name_since.is_empty() || engine.has_reached(self.name_since);
        self.alias.filter(|_| !knows_name).unwrap_or(self.name)
    }

    /// Its default value in an engine.
    #[must_use]
    pub fn default_in(&self, engine: Engine) -> &'static str {
        let mut latest_first = self.defaults.iter().rev();
        let own = latest_first.find(|(first, _)| engine.has_reached(&[*first]));
        own.map_or(self.default, |(_, default)| default)
    }

    pub(super) const fn unit(mut self, unit: &'static str) -> Self {
        self.unit = unit;
        self
    }

    pub(super) const fn acts(mut self) -> Self {
        self.acts = true;
        self
    }

    pub(super) const fn words(mut self) -> Self {
        self.words = true;
        self
    }

    pub(super) const fn hidden(mut self) -> Self {
        self.hidden = true;
        self
    }

    /// Describes the allowed values, for help and error messages.
    #[must_use]
    pub fn allowed(&self) -> String {
        let unit = if self.unit.is_empty() {
            String::new()
        } else {
            format!(" ({})", self.unit)
        };
        match self.values {
            Values::YesNo => "yes or no".to_owned(),
            Values::OneOf(names) => format!("one of {}", names.join(", ")),
            Values::ManyOf(names) => format!("one or more of {}", names.join(", ")),
            Values::Integer(min, i64::MAX) => format!("an integer from {min}{unit}"),
            Values::Integer(min, max) => format!("an integer from {min} to {max}{unit}"),
            Values::Octal(min, max) => format!("an octal number from {min:o} to {max:o}"),
            Values::Memory(0, _) => "an amount of memory such as 100mb".to_owned(),
            Values::Memory(min, _) => {
                format!("an amount of memory such as 100mb, at least {min} bytes")
            }
            Values::MemoryOrPercent => {
                "an amount of memory such as 100mb, or a share such as 5%".to_owned()
            }
            Values::Text(_) => "a text".to_owned(),
            Values::Special(allowed, _) => allowed.to_owned(),
        }
    }

    /// Describes the allowed values, unless Redis's error text (`reason`) already does.
    pub(super) fn allowed_beside(&self, reason: &str) -> Option<String> {
        let is_described = match self.values {
            Values::YesNo | Values::OneOf(_) | Values::ManyOf(_) | Values::Text(_) => true,
            Values::Integer(..)
            | Values::Octal(..)
            | Values::Memory(..)
            | Values::MemoryOrPercent
            | Values::Special(..) => reason.starts_with("argument must be between"),
        };
        (!is_described).then(|| self.allowed())
    }

    /// The default value in an engine, parsed.
    #[must_use]
    pub fn default_setting(&self, engine: Engine) -> Setting {
        let default = self.default_in(engine);
        let words: Vec<&str> = if self.words {
            default.split_ascii_whitespace().collect()
        } else {
            vec![default]
        };
        self.read(&words, &Setting::Words(Vec::new()))
            .unwrap_or_else(|_| Setting::Text(default.into()))
    }

    /// Parses a value. `current` is the value so far.
    pub(super) fn read(&self, words: &[&str], current: &Setting) -> Result<Setting, Reason> {
        if let Values::Special(_, read) = self.values {
            return read(words, current);
        }
        if let Values::ManyOf(names) = self.values {
            return many_of(names, words);
        }
        let &[word] = words else {
            return Err("wrong number of arguments".into());
        };
        match self.values {
            Values::YesNo if word.eq_ignore_ascii_case("yes") => Ok(Setting::Flag(true)),
            Values::YesNo if word.eq_ignore_ascii_case("no") => Ok(Setting::Flag(false)),
            Values::YesNo => Err("argument must be 'yes' or 'no'".into()),
            Values::OneOf(names) => one_of(names, word).map(|name| Setting::Text(name.into())),
            Values::Integer(min, max) => integer(word, min, max),
            Values::Octal(min, max) => octal(word, min, max),
            Values::Memory(min, max) => memory(word, min, max),
            Values::MemoryOrPercent => memory_or_percent(word),
            Values::Text(check) => check(word).map(|()| Setting::Text(word.into())),
            Values::ManyOf(_) | Values::Special(..) => Ok(Setting::Text(word.into())),
        }
    }
}

fn one_of(names: &'static [&'static str], word: &str) -> Result<&'static str, Reason> {
    let found = names.iter().find(|name| name.eq_ignore_ascii_case(word));
    found.copied().ok_or_else(|| {
        let names = names.join(", ");
        format!("argument(s) must be one of the following: {names}").into()
    })
}

/// Sorts the words into the order of `names`, without duplicates. If nothing else is set, the
/// result is the first name.
fn many_of(names: &'static [&'static str], words: &[&str]) -> Result<Setting, Reason> {
    let mut set = Vec::new();
    for word in words {
        set.push(one_of(names, word)?);
    }
    if set.is_empty() {
        one_of(names, "")?;
    }
    if set.contains(&"save") && set.contains(&"nosave") {
        return Err("shutdown options SAVE and NOSAVE can't be used simultaneously".into());
    }
    let mut kept: Vec<Box<str>> = Vec::new();
    for name in &names[1..] {
        if set.contains(name) {
            kept.push((*name).into());
        }
    }
    if kept.is_empty() {
        kept.push(names[0].into());
    }
    Ok(Setting::Words(kept))
}

fn integer(word: &str, min: i64, max: i64) -> Result<Setting, Reason> {
    let unreadable = "argument couldn't be parsed into an integer";
    let number = string_to_i64(word.as_bytes()).ok_or(unreadable)?;
    if (min..=max).contains(&number) {
        Ok(Setting::Number(number))
    } else {
        Err(format!("argument must be between {min} and {max} inclusive").into())
    }
}

fn octal(word: &str, min: i64, max: i64) -> Result<Setting, Reason> {
    let unreadable = "argument couldn't be parsed as an octal number";
    let number = i64::from_str_radix(word, 8).map_err(|_| unreadable)?;
    if (min..=max).contains(&number) {
        Ok(Setting::Text(format!("{number:o}").into()))
    } else {
        Err(format!("argument must be between {min:o} and {max:o} inclusive").into())
    }
}

fn memory(word: &str, min: u64, max: u64) -> Result<Setting, Reason> {
    let bytes = memory_bytes(word).ok_or("argument must be a memory value")?;
    if (min..=max).contains(&bytes) {
        Ok(Setting::Bytes(bytes))
    } else {
        Err(format!("argument must be between {min} and {max} inclusive").into())
    }
}

fn memory_or_percent(word: &str) -> Result<Setting, Reason> {
    if let Some(bytes) = memory_bytes(word) {
        return Ok(Setting::Bytes(bytes));
    }
    let percent = word
        .strip_suffix('%')
        .and_then(|digits| string_to_i64(digits.as_bytes()));
    match percent {
        Some(0..=100) => Ok(Setting::Text(word.into())),
        Some(101..) => Err("percentage argument must be less or equal to 100".into()),
        Some(_) | None => Err("argument must be a memory or percent value".into()),
    }
}

/// Parses an amount of memory such as `100mb` into bytes (`memtoull`). `None` if it is invalid or
/// does not fit into 64 bits.
#[must_use]
pub fn memory_bytes(text: &str) -> Option<u64> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (digits, unit) = text.split_at(digits);
    let unit_bytes = match unit.to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" => 1000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(unit_bytes)
}
