//! The ids of stream entries.

use std::fmt;

use crate::word::Word;

/// Usually the time at which an entry was added, Unix ms, and its number within that millisecond.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct StreamId {
    pub(crate) ms: u64,
    pub(crate) seq: u64,
}

impl StreamId {
    /// No entry has this id.
    pub(crate) const ZERO: Self = Self::from_bits(0);
    pub(crate) const MAX: Self = Self::from_bits(u128::MAX);

    pub(crate) const fn from_bits(bits: u128) -> Self {
        Self {
            ms: (bits >> 64) as u64,
            seq: bits as u64,
        }
    }

    /// One number with the same order as the ids.
    pub(crate) const fn to_bits(self) -> u128 {
        (self.ms as u128) << 64 | self.seq as u128
    }

    pub(crate) fn next(self) -> Option<Self> {
        self.to_bits().checked_add(1).map(Self::from_bits)
    }

    pub(crate) fn previous(self) -> Option<Self> {
        self.to_bits().checked_sub(1).map(Self::from_bits)
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.ms, self.seq)
    }
}

impl From<StreamId> for Word {
    fn from(id: StreamId) -> Self {
        id.to_string().into()
    }
}
