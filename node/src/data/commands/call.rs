//! The execution of one command: its words, its sender and its effects.

use redrill_cluster::{ClientId, command_digest, write_digest};

use crate::word::Word;

use super::error::{CommandError, Outcome};
use super::notifications;
use super::spec::{Categories, Lookup, Run, Spec, lookup};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients;
use crate::data::eviction;
use crate::data::persistence;
use crate::data::replication;
use crate::data::store::{Collection, KeyIndex, Limits, Made, Value};
use crate::formats::resp::string_to_i64;
use crate::node::Node;

/// A command that is being executed. It accesses the node through this.
#[derive(Debug)]
pub(crate) struct Call<'a> {
    pub(crate) node: &'a mut Node,
    pub(crate) spec: &'static Spec,
    /// The command line. Index 0 is the name.
    pub(crate) words: &'a [Word],
    origin: Origin,
    effect: Effect,
    /// Digest of the key and the string that it was set to.
    written: Option<u64>,
    redacted: Vec<usize>,
    unchanged: Option<usize>,
}

/// Who sent a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    Client(ClientId),
    /// A script of this client. It chooses its own protocol.
    Script {
        client: ClientId,
        resp3: bool,
    },
    /// This replica's master, through the replication stream, or the append-only file. These
    /// commands are always obeyed.
    Master,
}

impl Origin {
    pub(super) const fn client(self) -> Option<ClientId> {
        match self {
            Self::Client(client) | Self::Script { client, .. } => Some(client),
            Self::Master => None,
        }
    }
}

/// What is sent to replicas for a command.
#[derive(Debug, Default)]
pub(super) enum Effect {
    /// Nothing, because the command changed nothing.
    #[default]
    None,
    /// The command as it was received.
    Verbatim,
    /// Another command, which has the same effect at any time and on any node.
    Rewritten(CommandLine),
    /// These commands, as one transaction. The command itself has published its events and touched watched keys.
    Several(Vec<CommandLine>),
}

/// The result of a command, and what has to be replicated.
#[derive(Debug)]
pub(super) struct Done {
    pub(super) answer: Result<Option<Reply>, CommandError>,
    pub(super) effect: Effect,
    pub(super) written: Option<u64>,
    /// Indexes of words that `MONITOR` and the slow log must not show, such as passwords.
    pub(super) redacted: Vec<usize>,
    /// Index of a key that the command may change, but did not.
    unchanged: Option<usize>,
}

/// Runs a command. If it changed keys that clients watch, their next `EXEC` fails.
pub(super) fn run(node: &mut Node, origin: Origin, spec: &'static Spec, words: &[Word]) -> Done {
    let before = notifications::before(&node.data, spec, words);
    let done = run_watched(node, origin, spec, words);
    notifications::after(&mut node.data, before, spec, words, &done.effect);
    done
}

fn run_watched(node: &mut Node, origin: Origin, spec: &'static Spec, words: &[Word]) -> Done {
    // `FUNCTION LOAD` is a write without keys, but unlike `FLUSHALL` it changes none.
    if node.data.clients.watchers.is_empty() || spec.categories.contains(Categories::SCRIPTING) {
        return run_unwatched(node, origin, spec, words);
    }
    let mut may_change = clients::before(&node.data, spec, words);
    let done = run_unwatched(node, origin, spec, words);
    match &done.effect {
        Effect::None | Effect::Several(_) => return done,
        Effect::Verbatim => {
            let unchanged = done.unchanged.map(|index| &words[index]);
            may_change.retain(|(key, _)| Some(key) != unchanged);
        }
        // For example, `LMPOP` may change any of its keys, but its effect is an `LPOP` of one.
        Effect::Rewritten(effect) => {
            if let Lookup::Known(_, spec) = lookup(effect) {
                may_change.retain(|(key, _)| spec.keys_of(effect).any(|changed| changed == key));
            }
        }
    }
    clients::after(&mut node.data, may_change);
    done
}

fn run_unwatched(node: &mut Node, origin: Origin, spec: &'static Spec, words: &[Word]) -> Done {
    run_call(node, origin, spec, words, |call| match spec.run {
        Run::Answer(run) => run(call).map(Some),
        Run::Maybe(run) => run(call),
    })
}

fn run_call(
    node: &mut Node,
    origin: Origin,
    spec: &'static Spec,
    words: &[Word],
    run: impl FnOnce(&mut Call<'_>) -> Result<Option<Reply>, CommandError>,
) -> Done {
    let mut call = Call {
        node,
        spec,
        words,
        origin,
        effect: Effect::None,
        written: None,
        redacted: Vec::new(),
        unchanged: None,
    };
    Done {
        answer: run(&mut call),
        effect: call.effect,
        written: call.written,
        redacted: call.redacted,
        unchanged: call.unchanged,
    }
}

/// Runs code on behalf of a client without a command line, for example to serve a blocked client.
pub(super) fn run_as(
    node: &mut Node,
    client: ClientId,
    spec: &'static Spec,
    what: impl FnOnce(&mut Call<'_>) -> Outcome,
) -> Done {
    let run = |call: &mut Call<'_>| what(call).map(Some);
    let done = run_call(node, Origin::Client(client), spec, &[], run);
    notifications::after(&mut node.data, Vec::new(), spec, &[], &done.effect);
    done
}

impl Done {
    /// Sends the effect to replicas, and records the write for the checkers.
    pub(super) fn propagate(
        effect: Effect,
        written: Option<u64>,
        node: &mut Node,
        words: CommandLine,
    ) {
        let rewritten = match effect {
            Effect::None => return,
            Effect::Verbatim => None,
            Effect::Rewritten(words) => Some(words),
            Effect::Several(commands) => {
                return propagate_several(&mut node.data, commands, &words);
            }
        };
        // A blocked client is served without a command line.
        let write = written.or_else(|| (!words.is_empty()).then(|| command_digest(&words)));
        replication::propagate(&mut node.data, rewritten.unwrap_or(words), write);
        node.data.persistence.changes += 1;
    }
}

/// The first of the commands counts as the client's write.
#[cold]
fn propagate_several(data: &mut Data, commands: Vec<CommandLine>, words: &[Word]) {
    let mut write = (!words.is_empty()).then(|| command_digest(words));
    let wraps = !data.replication.is_in_transaction();
    if wraps {
        replication::begin_transaction(data);
    }
    for command in commands {
        replication::propagate(data, command, write.take());
    }
    if wraps {
        replication::end_transaction(data);
    }
    data.persistence.changes += 1;
}

impl Effect {
    /// Writes the effect of a master's command to this replica's append-only file.
    pub(super) fn append(self, data: &mut Data, words: &CommandLine) {
        match self {
            Self::None => return,
            Self::Verbatim | Self::Several(_) => persistence::append(data, words),
            Self::Rewritten(words) => persistence::append(data, &words),
        }
        data.persistence.changes += 1;
    }
}

impl<'a> Call<'a> {
    /// The client that sent the command; `None` if it came from the master.
    pub(crate) const fn client(&self) -> Option<ClientId> {
        self.origin.client()
    }

    /// Whether the client uses RESP3.
    pub(crate) fn speaks_resp3(&self) -> bool {
        if let Origin::Script { resp3, .. } = self.origin {
            return resp3;
        }
        self.client()
            .and_then(|client| self.node.data.clients.get(client))
            .is_some_and(|client| client.resp3)
    }

    /// The word at this index. It exists, because the arity was checked before.
    pub(crate) fn word(&self, index: usize) -> &'a Word {
        &self.words[index]
    }

    /// Whether the word at this index is `word`, in upper or lower case. False if there is none.
    pub(crate) fn says(&self, index: usize, word: &str) -> bool {
        self.words
            .get(index)
            .is_some_and(|given| given.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// Hides the word at this index from `MONITOR` and the slow log (`redactClientCommandArgument`).
    pub(crate) fn redact(&mut self, index: usize) {
        self.redacted.push(index);
    }

    /// Says that the command did not change the key at this index. Clients that watch the key can
    /// then still execute their transactions.
    pub(crate) const fn left_unchanged(&mut self, index: usize) {
        self.unchanged = Some(index);
    }

    /// The client, if it may be blocked. Commands in a transaction or a script may not block
    /// (`CLIENT_DENY_BLOCKING`).
    pub(crate) fn client_that_may_wait(&self) -> Option<ClientId> {
        (self.client()).filter(|&client| {
            self.origin == Origin::Client(client) && !self.node.data.clients.is_collecting()
        })
    }

    /// Parses the number at this index. `otherwise` is the error if it is not a number or less than
    /// `min`.
    pub(crate) fn number_from(
        &self,
        index: usize,
        min: usize,
        otherwise: &'static str,
    ) -> Result<usize, CommandError> {
        string_to_i64(self.word(index))
            .and_then(|number| usize::try_from(number).ok())
            .filter(|&number| number >= min)
            .ok_or(CommandError::fixed(otherwise))
    }

    /// Parses the number at this index, which must be 0 or more.
    pub(crate) fn positive(&self, index: usize) -> Result<usize, CommandError> {
        self.number_from(index, 0, "ERR value is out of range, must be positive")
    }

    pub(crate) fn integer(&self, index: usize) -> Result<i64, CommandError> {
        string_to_i64(self.word(index)).ok_or(CommandError::NOT_AN_INTEGER)
    }

    /// Looks up a key to read its value (`lookupKeyRead`).
    pub(crate) fn read(&mut self, key: &[u8]) -> Option<KeyIndex> {
        let index = self.look_at(key)?;
        self.used(index);
        Some(index)
    }

    /// Records that a key was used, so that it is not the next one to be evicted.
    fn used(&mut self, index: KeyIndex) {
        if self.node.data.store.counts_uses() {
            eviction::count_use(&mut self.node.data, index);
        } else {
            self.node.data.store.touch(index);
        }
    }

    /// Looks up a key to read its metadata, such as its type. This does not count as a use
    /// (`LOOKUP_NOTOUCH`).
    pub(crate) fn look_at(&mut self, key: &[u8]) -> Option<KeyIndex> {
        let index = self.find(key);
        let stats = &mut self.node.data.clients.stats;
        if index.is_some() {
            stats.keyspace_hits += 1;
        } else {
            stats.keyspace_misses += 1;
            let key = || Word::copy_from_slice(key);
            notifications::missed(&mut self.node.data, key);
        }
        index
    }

    /// Looks up a key to change it (`lookupKeyWrite`).
    pub(crate) fn find(&mut self, key: &[u8]) -> Option<KeyIndex> {
        let index = self.node.data.store.find(key)?;
        let expired = self.origin != Origin::Master && super::expire_if_due(self.node, index);
        (!expired).then_some(index)
    }

    /// The string at this position of the table, or an error if the value has another type.
    pub(crate) fn string(&self, index: KeyIndex) -> Result<&Word, CommandError> {
        self.node
            .data
            .store
            .value(index)
            .as_string()
            .ok_or(CommandError::WRONG_TYPE)
    }

    /// Reads the string value of a key (`getGenericCommand`).
    pub(crate) fn read_string(&mut self, key: &[u8]) -> Result<Option<Word>, CommandError> {
        match self.read(key) {
            Some(index) => self.string(index).cloned().map(Some),
            None => Ok(None),
        }
    }

    /// Looks up a key to read its collection.
    pub(crate) fn read_as<T: Collection>(
        &mut self,
        key: &[u8],
    ) -> Result<Option<&T>, CommandError> {
        match self.read(key) {
            Some(index) => self.collection(index).map(Some),
            None => Ok(None),
        }
    }

    /// Removes the members or fields that follow the key, and replies with how many there were.
    pub(crate) fn remove_each<T: Collection>(
        &mut self,
        remove: fn(&mut T, &Word) -> bool,
    ) -> Outcome {
        let (key, members) = (self.word(1), &self.words[2..]);
        let Some(index) = self.find_as::<T>(key)? else {
            return Ok(Reply::Integer(0));
        };
        let removed = self.change(key, Some(index), |held: &mut T, _| {
            members.iter().filter(|member| remove(held, member)).count()
        });
        if removed > 0 {
            self.changed();
        }
        Ok(Reply::Integer(removed as i64))
    }

    /// Looks up a key to change its collection.
    pub(crate) fn find_as<T: Collection>(
        &mut self,
        key: &[u8],
    ) -> Result<Option<KeyIndex>, CommandError> {
        let Some(index) = self.find(key) else {
            return Ok(None);
        };
        self.collection::<T>(index)?;
        self.used(index);
        Ok(Some(index))
    }

    /// The collection at this position of the table, or an error if the value has another type.
    pub(crate) fn collection<T: Collection>(&self, index: KeyIndex) -> Result<&T, CommandError> {
        T::of(self.node.data.store.value(index)).ok_or(CommandError::WRONG_TYPE)
    }

    /// Changes the collection that [`Call::find_as`] found, or creates it if there was none.
    /// Removes the key if the collection is empty afterwards.
    pub(crate) fn change<T: Collection, R>(
        &mut self,
        key: &Word,
        index: Option<KeyIndex>,
        change: impl FnOnce(&mut T, &Limits) -> R,
    ) -> R {
        let Data { store, config, .. } = &mut self.node.data;
        let limits = &config.limits;
        let Some(index) = index else {
            let mut new = T::default();
            let result = change(&mut new, limits);
            let value: Value = new.into();
            if !value.is_empty() {
                store.insert(key.clone(), value, None);
            }
            return result;
        };
        let result = store.change(index, |value| match T::of_mut(value) {
            Some(held) => change(held, limits),
            None => unreachable!("the type was looked at when the key was found"),
        });
        if store.value(index).is_empty() {
            store.remove_at(index);
        }
        result
    }

    /// Sets a key to a value of any type, without an expiry (`setKey`). An empty value removes the
    /// key. Returns whether the key exists afterwards.
    pub(crate) fn put_value(&mut self, key: &Word, value: Value) -> bool {
        let (index, is_something) = (self.find(key), !value.is_empty());
        let store = &mut self.node.data.store;
        match index {
            Some(index) if is_something => {
                store.set_value(index, value);
                store.set_expiry(index, None);
            }
            Some(index) => store.remove_at(index),
            None if is_something => {
                store.insert(key.clone(), value, None);
            }
            None => {}
        }
        is_something
    }

    /// Stores the result of a `STORE` command in its first key, and replies with the number of
    /// elements.
    pub(crate) fn store_result(&mut self, len: usize, value: Value) -> Outcome {
        let key = self.word(1);
        let was_there = self.find(key).is_some();
        if self.put_value(key, value) || was_there {
            self.changed();
        }
        Ok(Reply::Integer(len as i64))
    }

    /// Whether an expiry, in Unix ms, has already passed when it is set (`checkAlreadyExpired`).
    /// Always false on a replica, which waits for its master's DEL, and while an append-only file
    /// is loaded.
    pub(crate) fn is_over(&self, at_ms: i64) -> bool {
        let obeyed = self.origin == Origin::Master || super::follows_master(&self.node.data);
        at_ms <= self.node.data.wall().0 && !obeyed
    }

    /// Sets a key to a string. `expires_at_ms`: Unix ms, or `None` for no expiry.
    pub(crate) fn put(
        &mut self,
        key: &Word,
        index: Option<KeyIndex>,
        value: Word,
        expires_at_ms: Option<i64>,
    ) -> KeyIndex {
        if let Some(index) = index
            && self.node.data.store.counts_uses()
        {
            eviction::count_use(&mut self.node.data, index);
        }
        let store = &mut self.node.data.store;
        match index {
            Some(index) => {
                store.set_value(index, Value::String(value));
                store.set_expiry(index, expires_at_ms);
                index
            }
            None => store.insert(key.clone(), Value::String(value), expires_at_ms),
        }
    }

    /// Sets a key to a string, without an expiry, and returns true. Returns false if the table
    /// contains the key already, even if it has expired.
    pub(crate) fn put_new(&mut self, key: &Word, value: &Word) -> bool {
        self.node.data.store.insert_new(key, value)
    }

    /// Sets a key to a string and keeps its expiry. `made` says how the string was made, which
    /// determines its reported encoding.
    pub(crate) fn put_made(
        &mut self,
        key: &Word,
        index: Option<KeyIndex>,
        value: Word,
        made: Made,
    ) {
        let kept_ms = index.and_then(|index| self.node.data.store.expiry(index));
        let index = self.put(key, index, value, kept_ms);
        self.node.data.store.set_made(index, made);
    }

    /// The command changed the keyspace: replicate it as it was received.
    pub(crate) fn changed(&mut self) {
        self.effect = Effect::Verbatim;
    }

    /// The command changed the keyspace: replicate these words instead
    /// (`rewriteClientCommandVector`).
    pub(crate) fn changed_as(&mut self, words: impl Into<CommandLine>) {
        self.effect = Effect::Rewritten(words.into());
    }

    /// Replicates these words, after those of earlier calls (`alsoPropagate`). See [`Effect::Several`].
    pub(crate) fn also_replicate(&mut self, words: impl Into<CommandLine>) {
        if let Effect::Several(commands) = &mut self.effect {
            commands.push(words.into());
        } else {
            self.effect = Effect::Several(vec![words.into()]);
        }
    }

    /// Records that a client set a key to a string, so that a checker can look for it later. Other writes are
    /// identified by their command line.
    pub(crate) fn wrote(&mut self, key: &[u8], value: &[u8]) {
        if self.origin != Origin::Master {
            self.written = Some(write_digest(key, value));
        }
    }

    /// The reply to a HELP subcommand (`addReplyHelp`).
    pub(crate) fn help(&self, lines: &[&'static str]) -> Outcome {
        let title = format!(
            "{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            super::error::text(self.word(0)).to_uppercase()
        );
        let rest = lines.iter().copied();
        let last = ["HELP", "    Prints this help."];
        let all = std::iter::once(Reply::Simple(title.into()))
            .chain(rest.chain(last).map(|line| Reply::Simple(line.into())));
        Ok(Reply::Array(all.collect()))
    }

    pub(crate) fn subcommand_syntax(&self) -> CommandError {
        CommandError::subcommand_syntax(self.word(0), self.word(1))
    }
}

/// A constant word of a replicated command.
pub(super) const fn fixed(word: &'static str) -> Word {
    Word::from_static(word.as_bytes())
}

/// An integer as a word of a command.
pub(super) fn decimal(value: i64) -> Word {
    Word::from(value.to_string())
}
