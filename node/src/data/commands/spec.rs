//! The command table. It drives dispatch, arity checks, key extraction, redirection and `COMMAND`.

use std::iter::StepBy;
use std::ops::Range;
use std::sync::LazyLock;

use crate::word::Word;
use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::call::Call;
use super::error::{CommandError, Outcome};
use crate::config::Renames;
use crate::contract::reply::Reply;
use crate::formats::resp::string_to_i64;

bitflags::bitflags! {
    /// What a command does, and when it is allowed (`CMD_*`).
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub(crate) struct Flags: u32 {
        /// Changes keys.
        const WRITE = 1;
        /// Reads keys.
        const READONLY = 1 << 1;
        /// May need memory: refused above `maxmemory`.
        const DENYOOM = 1 << 2;
        /// Meant for operators.
        const ADMIN = 1 << 3;
        /// Not allowed in scripts.
        const NOSCRIPT = 1 << 4;
        /// Allowed while the keyspace is loaded.
        const LOADING = 1 << 5;
        /// Allowed on a replica that lost its master and must not serve stale data.
        const STALE = 1 << 6;
        /// Takes constant or logarithmic time.
        const FAST = 1 << 7;
        /// Allowed before authentication.
        const NO_AUTH = 1 << 8;
        /// Refused while a replica loads a new keyspace and still serves the old one.
        const NO_ASYNC_LOADING = 1 << 9;
        /// Not allowed in transactions.
        const NO_MULTI = 1 << 10;
        /// Allowed while a long script blocks the server.
        const ALLOW_BUSY = 1 << 11;
        /// Only allowed if the configuration enables it.
        const PROTECTED = 1 << 12;
        /// Runs as if the client had sent `ASKING` before it.
        const ASKING = 1 << 20;
        /// May block its client.
        const BLOCKING = 1 << 16;
        /// About channels.
        const PUBSUB = 1 << 24;
        /// May be replicated although it changes no key.
        const MAY_REPLICATE = 1 << 25;
        /// Never recorded in the slow log.
        const SKIP_SLOWLOG = 1 << 26;
        /// Not shown by `MONITOR`.
        const SKIP_MONITOR = 1 << 27;
    }
}

bitflags::bitflags! {
    /// ACL categories that do not follow from the flags (`ACL_CATEGORY_*`).
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub(crate) struct Categories: u32 {
        const KEYSPACE = 1;
        const STRING = 2;
        const CONNECTION = 4;
        const ADMIN = 8;
        const DANGEROUS = 16;
        const SET = 1 << 16;
        const SORTED_SET = 1 << 17;
        const LIST = 1 << 18;
        const HASH = 1 << 19;
        const BITMAP = 1 << 20;
        const HYPERLOGLOG = 1 << 21;
        const GEO = 1 << 22;
        const STREAM = 1 << 23;
        const TRANSACTION = 1 << 24;
        const SCRIPTING = 1 << 25;
    }
}

/// A group of commands in the documentation, with their usual ACL category.
#[derive(Clone, Copy, Debug)]
pub(super) struct Group(&'static str, Categories);

impl Group {
    pub(super) const STRING: Self = Self("string", Categories::STRING);
    pub(super) const LIST: Self = Self("list", Categories::LIST);
    pub(super) const SET: Self = Self("set", Categories::SET);
    pub(super) const SORTED_SET: Self = Self("sorted-set", Categories::SORTED_SET);
    pub(super) const HASH: Self = Self("hash", Categories::HASH);
    pub(super) const BITMAP: Self = Self("bitmap", Categories::BITMAP);
    pub(super) const HYPERLOGLOG: Self = Self("hyperloglog", Categories::HYPERLOGLOG);
    pub(super) const GEO: Self = Self("geo", Categories::GEO);
    pub(super) const STREAM: Self = Self("stream", Categories::STREAM);
    pub(super) const GENERIC: Self = Self("generic", Categories::KEYSPACE);
    pub(super) const CONNECTION: Self = Self("connection", Categories::CONNECTION);
    pub(super) const TRANSACTIONS: Self = Self("transactions", Categories::TRANSACTION);
    pub(super) const SCRIPTING: Self = Self("scripting", Categories::SCRIPTING);
    pub(super) const SERVER: Self = Self("server", Categories::empty());
    pub(super) const CLUSTER: Self = Self("cluster", Categories::empty());
    pub(super) const PUBSUB: Self = Self("pubsub", Categories::empty());

    /// Puts the commands into this group, except for those that name another one.
    pub(super) const fn of<const N: usize>(self, mut specs: [Spec; N]) -> [Spec; N] {
        let mut index = 0;
        while index < N {
            if specs[index].group.is_empty() {
                specs[index] = specs[index].group(self);
            }
            index += 1;
        }
        specs
    }
}

/// One command, or one subcommand of a container.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spec {
    /// Full name in lower case: `get`, `cluster|nodes`.
    pub(crate) name: &'static str,
    /// Number of words, including the name. Negative: at least this many.
    pub(crate) arity: i32,
    pub(crate) flags: Flags,
    pub(crate) categories: Categories,
    pub(crate) keys: &'static [KeySpec],
    /// Its group in the documentation.
    pub(crate) group: &'static str,
    /// The first version of Redis that has it.
    pub(crate) since: &'static str,
    pub(crate) summary: &'static str,
    /// Hints for clients and proxies.
    pub(crate) tips: &'static [&'static str],
    pub(crate) run: Run,
    pub(crate) subcommands: &'static [Spec],
}

/// Describes which words of a command are keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeySpec {
    /// Index of the word where the search for keys starts.
    pub(crate) first: usize,
    /// How to find the keys from there.
    pub(crate) find: FindKeys,
    /// How the command accesses these keys, in the words of `COMMAND INFO`.
    pub(crate) flags: &'static [&'static str],
}

/// How to find the keys. "The word" is the one at index `first`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FindKeys {
    /// The word is the first key.
    Range {
        /// Index of the last key, relative to the first one. If negative, relative to the end.
        last: isize,
        /// Distance from one key to the next.
        step: usize,
    },
    /// The word is the number of keys, and the keys follow it.
    Counted,
    /// The key follows the last `STORE` option (`SORT`). `COMMAND` does not describe this.
    AfterStore,
    /// The word is the only key. If it is empty, the keys follow the option `KEYS` (`MIGRATE`).
    FirstOrKeyword,
    /// The keys are the first half of the words after `STREAMS` (`XREAD`).
    Streams,
    /// The key follows this option.
    After(&'static str),
    /// The word is the number of keys. Each key is followed by its value.
    CountedPairs,
    /// The keys are unknown before the command runs (`BY` and `GET` of `SORT`).
    Unknown,
}

/// The function that runs a command.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Run {
    /// It always replies at once.
    Answer(fn(&mut Call<'_>) -> Outcome),
    /// It may also block the client, or not reply at all.
    Maybe(fn(&mut Call<'_>) -> Result<Option<Reply>, CommandError>),
}

/// Index of a command in the table. Statistics use it.
pub(crate) type CommandNumber = usize;

/// The result of looking up a command line in the table.
#[derive(Debug)]
pub(crate) enum Lookup {
    Known(CommandNumber, &'static Spec),
    UnknownSubcommand,
    Unknown,
}

impl Lookup {
    pub(crate) const fn spec(&self) -> Option<&'static Spec> {
        match self {
            Self::Known(_, spec) => Some(spec),
            Self::UnknownSubcommand | Self::Unknown => None,
        }
    }
}

const fn spec(name: &'static str, arity: i32, flags: Flags, run: Run) -> Spec {
    Spec {
        name,
        arity,
        flags,
        categories: Categories::empty(),
        keys: &[],
        group: "",
        since: "1.0.0",
        summary: "",
        tips: &[],
        run,
        subcommands: &[],
    }
}

/// A command that always replies at once.
pub(super) const fn command(
    name: &'static str,
    arity: i32,
    flags: Flags,
    run: fn(&mut Call<'_>) -> Outcome,
) -> Spec {
    spec(name, arity, flags, Run::Answer(run))
}

/// A command that may block its client or not reply.
pub(super) const fn quiet_command(
    name: &'static str,
    arity: i32,
    flags: Flags,
    run: fn(&mut Call<'_>) -> Result<Option<Reply>, CommandError>,
) -> Spec {
    spec(name, arity, flags, Run::Maybe(run))
}

/// A command that only consists of its subcommands.
pub(super) const fn container(name: &'static str, subcommands: &'static [Spec]) -> Spec {
    let mut spec = command(name, -2, Flags::empty(), |call| {
        Err(CommandError::arity(call.spec.name))
    });
    spec.subcommands = subcommands;
    spec
}

impl Spec {
    /// Also gives it the category of the group, unless it has its own. A container has none, because only its subcommands run.
    pub(super) const fn group(mut self, Group(name, categories): Group) -> Self {
        self.group = name;
        if self.subcommands.is_empty() && self.categories.is_empty() {
            self.categories = categories;
        }
        self
    }

    pub(super) const fn about(mut self, since: &'static str, summary: &'static str) -> Self {
        self.since = since;
        self.summary = summary;
        self
    }

    pub(super) const fn keys(mut self, keys: &'static [KeySpec]) -> Self {
        self.keys = keys;
        self
    }

    pub(super) const fn categories(mut self, categories: Categories) -> Self {
        self.categories = categories;
        self
    }

    pub(super) const fn tips(mut self, tips: &'static [&'static str]) -> Self {
        self.tips = tips;
        self
    }

    pub(super) const fn subcommands(mut self, subcommands: &'static [Self]) -> Self {
        self.subcommands = subcommands;
        self
    }

    /// Whether a command line may have this many words (`commandCheckArity`).
    pub(crate) const fn takes(&self, word_count: usize) -> bool {
        let wanted = self.arity.unsigned_abs() as usize;
        if self.arity > 0 {
            word_count == wanted
        } else {
            word_count >= wanted
        }
    }

    /// The indexes of the keys in a command line, each with its key spec. There are none if the
    /// number of keys is invalid: the command itself replies with the error.
    pub(crate) fn key_indices(
        &self,
        words: &[Word],
    ) -> impl Iterator<Item = (usize, &'static KeySpec)> {
        let is_sound = |keys: &KeySpec| {
            keys.find != FindKeys::Counted || !counted(words, keys.first).is_empty()
        };
        let specs = if self.keys.iter().all(is_sound) {
            self.keys
        } else {
            &[]
        };
        specs
            .iter()
            .flat_map(|keys| keys.indices(words).map(move |index| (index, keys)))
    }

    /// The keys of a command line.
    pub(crate) fn keys_of<'a>(&self, words: &'a [Word]) -> impl Iterator<Item = &'a Word> {
        self.key_indices(words).map(|(index, _)| &words[index])
    }

    /// The keys of a command line that the command may change.
    pub(crate) fn written_keys<'a>(&self, words: &'a [Word]) -> impl Iterator<Item = &'a Word> {
        let indices = self.key_indices(words);
        let written = indices.filter(|(_, keys)| !keys.flags.contains(&"RO"));
        written.map(|(index, _)| &words[index])
    }

    /// Index of the key, if the command always has exactly one, at a fixed index.
    pub(crate) const fn only_key(&self) -> Option<usize> {
        if let [keys] = self.keys
            && let FindKeys::Range { last: 0, .. } = keys.find
        {
            Some(keys.first)
        } else {
            None
        }
    }

    /// Whether the indexes of the keys depend on the arguments (`CMD_MOVABLE_KEYS`).
    pub(crate) fn has_movable_keys(&self) -> bool {
        self.keys.iter().any(|keys| keys.range().is_none())
    }
}

impl KeySpec {
    /// Last key and step, if the indexes only depend on the number of words.
    pub(crate) const fn range(&self) -> Option<(isize, usize)> {
        match self.find {
            FindKeys::Range { last, step } => Some((last, step)),
            FindKeys::Counted
            | FindKeys::AfterStore
            | FindKeys::FirstOrKeyword
            | FindKeys::Streams
            | FindKeys::After(_)
            | FindKeys::CountedPairs
            | FindKeys::Unknown => None,
        }
    }

    /// Like [`KeySpec::range`], but as `COMMAND` reports it: there, `MIGRATE` has one key at a
    /// fixed index.
    pub(crate) const fn told_range(&self) -> Option<(isize, usize)> {
        match self.find {
            FindKeys::FirstOrKeyword => Some((0, 1)),
            FindKeys::Range { .. }
            | FindKeys::Counted
            | FindKeys::AfterStore
            | FindKeys::Streams
            | FindKeys::After(_)
            | FindKeys::CountedPairs
            | FindKeys::Unknown => self.range(),
        }
    }

    /// Indexes of the keys that this spec describes.
    fn indices(&self, words: &[Word]) -> StepBy<Range<usize>> {
        let (indexes, step) = match self.find {
            FindKeys::Range { last, step } => {
                let last = if last < 0 {
                    words.len().saturating_add_signed(last)
                } else {
                    self.first + last.unsigned_abs()
                };
                (self.first..(last + 1).min(words.len()), step)
            }
            FindKeys::Counted => (counted(words, self.first), 1),
            FindKeys::AfterStore => (after_store(words), 1),
            FindKeys::FirstOrKeyword => (first_or_keyword(words, self.first), 1),
            FindKeys::Streams => {
                let rest = after(words, self.first, "streams");
                (rest.start..rest.start + rest.len() / 2, 1)
            }
            FindKeys::After(option) => {
                let rest = after(words, self.first, option);
                (rest.start..rest.end.min(rest.start + 1), 1)
            }
            FindKeys::CountedPairs => {
                let keys = counted(words, self.first);
                (keys.start..words.len().min(keys.end + keys.len()), 2)
            }
            FindKeys::Unknown => (0..0, 1),
        };
        indexes.step_by(step)
    }
}

/// Indexes of the keys that follow their number, which is at `first`. Empty if the number is
/// invalid.
fn counted(words: &[Word], first: usize) -> Range<usize> {
    let count = words
        .get(first)
        .and_then(|count| string_to_i64(count))
        .and_then(|count| usize::try_from(count).ok());
    let start = first + 1;
    match count.and_then(|count| start.checked_add(count)) {
        Some(end) if end <= words.len() => start..end,
        Some(_) | None => 0..0,
    }
}

/// Indexes of all words after an option, which is at `first` or later.
fn after(words: &[Word], first: usize, option: &str) -> Range<usize> {
    let is_option = |&index: &usize| words[index].eq_ignore_ascii_case(option.as_bytes());
    let found = (first..words.len()).find(is_option);
    found.map_or(0..0, |index| index + 1..words.len())
}

/// Index of the key after the last `STORE`. Arguments of other options are skipped, as they may be
/// called `store` too (`sortGetKeys`).
fn after_store(words: &[Word]) -> Range<usize> {
    let mut found = 0..0;
    let mut index = 2;
    while index < words.len() {
        let says = |name: &str| words[index].eq_ignore_ascii_case(name.as_bytes());
        if says("limit") {
            index += 2;
        } else if says("get") || says("by") {
            index += 1;
        } else if says("store") && index + 1 < words.len() {
            index += 1;
            found = index..index + 1;
        }
        index += 1;
    }
    found
}

/// Index of the key at `first`, or of all keys after the option `KEYS` (`migrateGetKeys`). Empty if
/// both are given: the command itself replies with the syntax error.
fn first_or_keyword(words: &[Word], first: usize) -> Range<usize> {
    let mut index = first + 3;
    while let Some(word) = words.get(index) {
        if word.eq_ignore_ascii_case(b"keys") {
            return if words[first].is_empty() {
                index + 1..words.len()
            } else {
                0..0
            };
        }
        index += match word.to_ascii_lowercase().as_slice() {
            b"auth" => 2,
            b"auth2" => 3,
            _ => 1,
        };
    }
    first..first + 1
}

/// One key at `first`.
pub(super) const fn key(first: usize, flags: &'static [&'static str]) -> KeySpec {
    keys(first, 0, 1, flags)
}

pub(super) const fn keys(
    first: usize,
    last: isize,
    step: usize,
    flags: &'static [&'static str],
) -> KeySpec {
    found_by(first, FindKeys::Range { last, step }, flags)
}

/// Keys that follow their number, which is at `first`.
pub(super) const fn counted_keys(first: usize, flags: &'static [&'static str]) -> KeySpec {
    found_by(first, FindKeys::Counted, flags)
}

/// Keys that are not at fixed indexes.
pub(super) const fn found_by(
    first: usize,
    find: FindKeys,
    flags: &'static [&'static str],
) -> KeySpec {
    KeySpec { first, find, flags }
}

/// Every command and subcommand by its full name.
static TABLE: LazyLock<IndexMap<&'static [u8], &'static Spec, FxBuildHasher>> =
    LazyLock::new(|| {
        let mut table = IndexMap::default();
        for spec in super::FAMILIES.iter().copied().flatten() {
            table.insert(spec.name.as_bytes(), spec);
            for subcommand in spec.subcommands {
                table.insert(subcommand.name.as_bytes(), subcommand);
            }
        }
        table
    });

/// `SET` and `GET`, which clients send most of the time. [`lookup`] finds them without the table.
static COMMON: LazyLock<Vec<(CommandNumber, &'static Spec)>> = LazyLock::new(|| {
    let entry = |name: &str| {
        let (number, _, &spec) = TABLE.get_full(name.as_bytes())?;
        Some((number, spec))
    };
    ["set", "get"].into_iter().filter_map(entry).collect()
});

/// Buffer for a name in lower case, bytes. It is larger than the longest name in the table.
const NAME_ROOM: usize = 48;

/// Finds the command or subcommand of a command line, in upper or lower case.
pub(crate) fn lookup(words: &[impl AsRef<[u8]>]) -> Lookup {
    let name = words.first().map(AsRef::as_ref).unwrap_or_default();
    // Fast path for nearly all command lines.
    let common = match name {
        b"SET" => COMMON.first(),
        b"GET" => COMMON.get(1),
        _ => None,
    };
    if let Some(&(number, spec)) = common {
        return Lookup::Known(number, spec);
    }
    let mut folded = [0; NAME_ROOM];
    let Some(end) = fold(&mut folded, 0, name) else {
        return Lookup::Unknown;
    };
    // `cluster|nodes` is a name in the table, but a client has to send it as two words.
    let Some((number, _, &spec)) = TABLE
        .get_full(&folded[..end])
        .filter(|_| !name.contains(&b'|'))
    else {
        return Lookup::Unknown;
    };
    let Some(subcommand) = words.get(1).filter(|_| !spec.subcommands.is_empty()) else {
        return Lookup::Known(number, spec);
    };
    fold(&mut folded, end, b"|")
        .and_then(|bar| fold(&mut folded, bar, subcommand.as_ref()))
        .and_then(|end| TABLE.get_full(&folded[..end]))
        .map_or(Lookup::UnknownSubcommand, |(number, _, &spec)| {
            Lookup::Known(number, spec)
        })
}

/// Like [`lookup`], for a configuration that renames commands.
pub(crate) fn lookup_renamed(renames: &Renames, words: &[Word]) -> Lookup {
    let name = words.first().map(AsRef::as_ref).unwrap_or_default();
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    let Some(own) = renames.resolve(&name) else {
        return Lookup::Unknown;
    };
    match words.get(1) {
        Some(second) => lookup(&[own.as_bytes(), second]),
        None => lookup(&[own.as_bytes()]),
    }
}

/// The first key of a client's command line, and whether the command may change data. `None` if the command is
/// unknown or has no key.
#[must_use]
pub fn key_of_command(words: &[Word]) -> Option<(&Word, bool)> {
    let Lookup::Known(_, spec) = lookup(words) else {
        return None;
    };
    if !spec.takes(words.len()) {
        return None;
    }
    let key = spec.keys_of(words).next()?;
    let may_write =
        spec.categories.contains(Categories::SCRIPTING) && !spec.flags.contains(Flags::READONLY);
    Some((key, may_write || spec.flags.contains(Flags::WRITE)))
}

/// All keys of a client's command line. `None` if the command is unknown.
#[must_use]
pub fn keys_of_command(words: &[Word]) -> Option<Vec<&Word>> {
    match lookup(words) {
        Lookup::Known(_, spec) if spec.takes(words.len()) => Some(spec.keys_of(words).collect()),
        Lookup::Known(..) | Lookup::UnknownSubcommand => Some(Vec::new()),
        Lookup::Unknown => None,
    }
}

/// The name of a command in lower case. `None` if there is no such command, or if it is a
/// subcommand.
pub(crate) fn own_name(name: &[u8]) -> Option<&'static str> {
    let known = by_full_name(name).map(|spec| spec.name);
    known.filter(|name| !name.contains('|'))
}

/// Finds a command or subcommand by its full name, such as `cluster|nodes`.
pub(crate) fn by_full_name(name: &[u8]) -> Option<&'static Spec> {
    TABLE.get(name.to_ascii_lowercase().as_slice()).copied()
}

/// The commands, without their subcommands.
pub(crate) fn commands() -> impl Iterator<Item = &'static Spec> {
    super::FAMILIES.iter().copied().flatten()
}

/// The command at this index of the table.
pub(crate) fn numbered(number: CommandNumber) -> Option<&'static Spec> {
    TABLE.get_index(number).map(|(_, &spec)| spec)
}

fn fold(into: &mut [u8; NAME_ROOM], at: usize, name: &[u8]) -> Option<usize> {
    let end = at + name.len();
    let room = into.get_mut(at..end)?;
    room.copy_from_slice(name);
    room.make_ascii_lowercase();
    Some(end)
}
