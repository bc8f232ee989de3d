//! `notify-keyspace-events`: which changes of keys are published to subscribers.

use std::fmt;

bitflags::bitflags! {
    /// The letters of `notify-keyspace-events` (`NOTIFY_*`).
    #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
    pub struct KeyEvents: u16 {
        /// `g`: commands for keys of any type, such as `DEL`.
        const GENERIC = 1;
        /// `$`
        const STRING = 1 << 1;
        /// `l`
        const LIST = 1 << 2;
        /// `s`
        const SET = 1 << 3;
        /// `h`
        const HASH = 1 << 4;
        /// `z`
        const SORTED_SET = 1 << 5;
        /// `x`: a key has expired.
        const EXPIRED = 1 << 6;
        /// `e`: a key was evicted.
        const EVICTED = 1 << 7;
        /// `t`
        const STREAM = 1 << 8;
        /// `d`: redrill has no modules.
        const MODULE = 1 << 9;
        /// `n`: a command created the key.
        const NEW = 1 << 10;
        /// `K`: publish to `__keyspace@0__:<key>`.
        const TO_KEYSPACE = 1 << 11;
        /// `E`: publish to `__keyevent@0__:<event>`.
        const TO_KEYEVENT = 1 << 12;
        /// `m`: a command looked for a key that does not exist.
        const MISSED = 1 << 13;
    }
}

/// The order in which `CONFIG GET` has the letters.
const LETTERS: [(char, KeyEvents); 14] = [
    ('g', KeyEvents::GENERIC),
    ('$', KeyEvents::STRING),
    ('l', KeyEvents::LIST),
    ('s', KeyEvents::SET),
    ('h', KeyEvents::HASH),
    ('z', KeyEvents::SORTED_SET),
    ('x', KeyEvents::EXPIRED),
    ('e', KeyEvents::EVICTED),
    ('t', KeyEvents::STREAM),
    ('d', KeyEvents::MODULE),
    ('n', KeyEvents::NEW),
    ('K', KeyEvents::TO_KEYSPACE),
    ('E', KeyEvents::TO_KEYEVENT),
    ('m', KeyEvents::MISSED),
];

impl KeyEvents {
    /// `A`, an alias for all letters from `g` to `d`.
    const ALL_CHANGES: Self = Self::from_bits_truncate((1 << 10) - 1);

    /// Parses the letters; `None` if one is unknown (`keyspaceEventsStringToFlags`).
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let of_letter = |letter| match letter {
            'A' => Some(Self::ALL_CHANGES),
            _ => (LETTERS.iter().find(|(known, _)| *known == letter)).map(|&(_, events)| events),
        };
        text.chars().map(of_letter).collect()
    }
}

impl fmt::Display for KeyEvents {
    /// As `CONFIG GET` prints it. `n` is left out after `A`, as in Redis 7.0.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut omitted = Self::empty();
        if self.contains(Self::ALL_CHANGES) {
            formatter.write_str("A")?;
            omitted = Self::ALL_CHANGES | Self::NEW;
        }
        let told = LETTERS.iter();
        let mut told =
            told.filter(|(_, events)| self.contains(*events) && !omitted.contains(*events));
        told.try_for_each(|(letter, _)| write!(formatter, "{letter}"))
    }
}
