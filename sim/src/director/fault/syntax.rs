//! The keys of a fault as data. The crate `redrill` reads them from drills, and draws them for hunts.

use std::collections::BTreeMap;
use std::ops::Range;

use redrill_node::{Engine, SlotRange};
use serde::de::DeserializeOwned;
use serde::de::value::{Error, StrDeserializer};

use crate::scenario::{Latency, Selector};

#[derive(Debug)]
pub struct Syntax {
    /// The key that names the fault, and then the keys that a step may have beside it.
    pub keys: &'static [Key],
    /// Shown with errors, and in `docs/reference/drills.md`. One key per line.
    pub example: &'static str,
    pub lasts: Lasts,
    /// The forms in which random drills contain the fault.
    pub random: &'static [Random],
}

impl Syntax {
    /// That of a step as it is written.
    pub fn of_step(has_key: impl Fn(&str) -> bool) -> Option<&'static Self> {
        let mut all = super::FAULTS.iter().map(|fault| &fault.syntax);
        all.find(|syntax| has_key(syntax.name()))
    }

    #[must_use]
    pub const fn name(&self) -> &'static str {
        self.keys[0].name
    }

    /// The usual key for how long the fault lasts.
    #[must_use]
    pub fn length_key(&self) -> &'static str {
        let own = self.keys.iter().find(|it| matches!(it.value, Type::Length));
        own.map_or("for", |key| key.name)
    }
}

/// Whether a fault has the key `for`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lasts {
    /// It happens once and cannot be undone.
    Never,
    /// Without it, the fault lasts until the end of the drill.
    Optional,
    Required,
}

#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// Unique among all keys of the fault, also those in a table.
    pub name: &'static str,
    pub value: Type,
    pub is_required: bool,
}

impl Key {
    pub(super) const fn required(name: &'static str, value: Type) -> Self {
        Self {
            name,
            value,
            is_required: true,
        }
    }

    pub(super) const fn optional(name: &'static str, value: Type) -> Self {
        Self {
            name,
            value,
            is_required: false,
        }
    }
}

/// What a key accepts.
#[derive(Clone, Copy, Debug)]
pub enum Type {
    /// A selector of one node.
    Node,
    /// A selector of nodes.
    Nodes,
    /// A selector of nodes, which may also name programs.
    Processes,
    /// A selector of nodes and clients.
    Hosts,
    /// A selector of nodes, in a drill with a StatefulSet.
    Pods,
    /// The same, if its nodes have a `host`.
    Hosted,
    /// The name of a StatefulSet.
    Set,
    /// The name of a revision of one.
    Revision,
    /// A whole number up to this one.
    Count(u64),
    /// Two selectors of hosts.
    Pair,
    /// Two or more groups of hosts that do not overlap.
    Groups,
    Word(&'static [&'static str]),
    /// `new`, or `of:` and the name of a node.
    Address,
    /// A command line with placeholders.
    Command,
    /// A line of `redis.conf`.
    Setting,
    Engine,
    Slots,
    /// How long the fault lasts, instead of `for`.
    Length,
    /// A time with a sign.
    Jump,
    Latency,
    /// A number from 0 to 1, or a percentage.
    Fraction,
    /// A number between these two, inclusive.
    Number(f64, f64),
    Table(&'static [Key]),
}

/// The keys that a drill has given to a fault.
#[derive(Debug, Default)]
pub struct Values {
    /// `None` if the value is invalid.
    pub written: BTreeMap<&'static str, Option<Value>>,
    pub lacks_clients: bool,
    pub mistakes: Vec<Mistake>,
}

/// Defines [`Value`], and a method of [`Values`] for each case.
macro_rules! values {
    ($($getter:ident: $case:ident($type:ty),)*) => {
        #[derive(Clone, Debug)]
        pub enum Value {
            $($case($type),)*
        }

        impl Values {
            $(pub(super) fn $getter(&self, key: &str) -> Option<$type> {
                let Value::$case(value) = self.written.get(key)?.clone()? else {
                    return None;
                };
                Some(value)
            })*
        }
    };
}

values! {
    selector: Selector(Selector),
    pair: Pair([Selector; 2]),
    groups: Groups(Vec<Vec<Selector>>),
    text: Text(String),
    setting: Setting((String, String)),
    engine: Engine(Engine),
    slots: Slots(Vec<SlotRange>),
    time_us: Time(i64),
    latency: Latency(Latency),
    number: Number(f64),
    node: Node(u16),
}

impl Values {
    /// Whether the drill has the key, even with an invalid value.
    pub(super) fn has(&self, key: &str) -> bool {
        self.written.contains_key(key)
    }

    pub(super) fn is_invalid(&self, key: &str) -> bool {
        matches!(self.written.get(key), Some(None))
    }

    /// A [`Type::Word`] as the case of an enum with this name.
    pub(super) fn word<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        T::deserialize(StrDeserializer::<Error>::new(&self.text(key)?)).ok()
    }

    pub(super) fn reject(&mut self, mistake: Mistake) {
        self.mistakes.push(mistake);
    }
}

/// An error in a drill.
#[derive(Debug)]
pub struct Mistake {
    pub message: &'static str,
    /// Keys, each with a label. A key that the drill lacks means the whole fault.
    pub at: &'static [(&'static str, &'static str)],
}

/// A form of a fault in random drills. All forms are equally likely.
#[derive(Debug)]
pub struct Random {
    pub name: &'static str,
    /// Whether a cluster must survive it, if it hits one node at a time.
    pub is_survivable: bool,
    /// All keys but the duration, which the hunt adds.
    pub keys: &'static [(&'static str, Draw)],
}

impl Random {
    pub(super) const fn survivable(
        name: &'static str,
        keys: &'static [(&'static str, Draw)],
    ) -> Self {
        Self {
            name,
            is_survivable: true,
            keys,
        }
    }

    pub(super) const fn harmful(name: &'static str, keys: &'static [(&'static str, Draw)]) -> Self {
        Self {
            name,
            is_survivable: false,
            keys,
        }
    }
}

/// A random value of a key.
#[derive(Debug)]
pub enum Draw {
    /// Usually a master.
    Node,
    Replica,
    /// Fewer than half of the masters.
    SomeMasters,
    Zone,
    /// Some nodes, and the rest.
    Groups,
    /// Two different nodes.
    Pair,
    /// Two different nodes: one for this key, and one for the key with that name.
    PairWith(&'static str),
    Word(&'static [&'static str]),
    Number(&'static [f64]),
    Milliseconds(Range<u64>),
    /// A time from one of these ranges, in node-timeouts.
    Timeouts(&'static [Range<f64>]),
}
