//! The string of a HyperLogLog: `HYLL`, the encoding, a cached count and the registers. Clients can `GET` it and
//! `SET` it on a real server, so we write the same bytes as upstream.

use std::iter::repeat_n;

use super::estimate::REGISTERS;
use crate::data::commands::error::CommandError;
use crate::word::Word;

const HEADER_BYTES: usize = 16;
const REGISTER_BITS: usize = 6;
const REGISTER_MASK: u16 = (1 << REGISTER_BITS) - 1;
const DENSE_BYTES: usize = REGISTERS * REGISTER_BITS / 8;

/// The limits of a run that is not zero.
const MAX_RUN_RANK: u8 = 32;
const MAX_RUN_LEN: usize = 4;

/// A longer run of zeros takes two bytes.
const MAX_SHORT_LEN: usize = 64;

const NOT_A_SKETCH: CommandError =
    CommandError::fixed("WRONGTYPE Key is not a valid HyperLogLog string value.");
const DAMAGED: CommandError = CommandError::fixed("INVALIDOBJ Corrupted HLL object detected");

pub(super) struct Sketch {
    /// The result of the last `PFCOUNT`. Its sign bit is set if it is out of date.
    pub(super) cached: i64,
    registers: Registers,
}

enum Registers {
    Sparse(Vec<Run>),
    /// Six bits each, the lowest first. One more byte lets us always read two.
    Dense(Vec<u8>),
}

/// Consecutive registers with the same value.
#[derive(Clone, Copy)]
struct Run {
    rank: u8,
    len: usize,
}

impl Run {
    fn parse_all(mut bytes: &[u8]) -> Option<Vec<Self>> {
        let mut runs = Vec::new();
        while let Some(&first) = bytes.split_off_first() {
            let (rank, high, low) = match first >> 6 {
                0 => (0, 0, first),
                1 => (0, first & 0x3f, *bytes.split_off_first()?),
                _ => ((first >> 2 & 0x1f) + 1, 0, first & 3),
            };
            let len = usize::from(u16::from_be_bytes([high, low])) + 1;
            runs.push(Self { rank, len });
        }
        (runs.iter().map(|run| run.len).sum::<usize>() == REGISTERS).then_some(runs)
    }

    fn bytes(&self) -> impl Iterator<Item = u8> {
        let [high, low] = (self.len as u16 - 1).to_be_bytes();
        let (bytes, count) = match (self.rank, self.len) {
            (0, ..=MAX_SHORT_LEN) => ([low, 0], 1),
            (0, _) => ([0x40 | high, low], 2),
            (rank, _) => ([0x80 | (rank - 1) << 2 | low, 0], 1),
        };
        bytes.into_iter().take(count)
    }
}

impl Default for Sketch {
    fn default() -> Self {
        Self {
            cached: 0,
            registers: Registers::Sparse(vec![Run {
                rank: 0,
                len: REGISTERS,
            }]),
        }
    }
}

impl Sketch {
    pub(super) fn parse(text: &[u8]) -> Result<Self, CommandError> {
        let Some((&[b'H', b'Y', b'L', b'L', encoding, _, _, _, cached @ ..], body)) =
            text.split_first_chunk::<HEADER_BYTES>()
        else {
            return Err(NOT_A_SKETCH);
        };
        let registers = match (encoding, body.len()) {
            (0, DENSE_BYTES) => Registers::Dense([body, &[0]].concat()),
            (1, ..=REGISTERS) => Registers::Sparse(Run::parse_all(body).ok_or(DAMAGED)?),
            (1, _) => return Err(DAMAGED),
            _ => return Err(NOT_A_SKETCH),
        };
        Ok(Self {
            cached: i64::from_le_bytes(cached),
            registers,
        })
    }

    pub(super) fn to_word(&self) -> Word {
        let mut text = b"HYLL".to_vec();
        text.extend([u8::from(!self.is_dense()), 0, 0, 0]);
        text.extend(self.cached.to_le_bytes());
        match &self.registers {
            Registers::Sparse(runs) => text.extend(runs.iter().flat_map(Run::bytes)),
            Registers::Dense(bytes) => text.extend(&bytes[..DENSE_BYTES]),
        }
        text.into()
    }

    pub(super) const fn invalidate_cache(&mut self) {
        self.cached |= i64::MIN;
    }

    pub(super) const fn is_dense(&self) -> bool {
        matches!(self.registers, Registers::Dense(_))
    }

    /// The values of all registers.
    pub(super) fn ranks(&self) -> Vec<u8> {
        match &self.registers {
            Registers::Sparse(runs) => runs
                .iter()
                .flat_map(|run| repeat_n(run.rank, run.len))
                .collect(),
            Registers::Dense(bytes) => (0..REGISTERS)
                .map(|index| dense_rank(bytes, index))
                .collect(),
        }
    }

    pub(super) fn make_dense(&mut self) {
        let mut bytes = vec![0; DENSE_BYTES + 1];
        for (index, rank) in self.ranks().into_iter().enumerate() {
            raise_dense(&mut bytes, index, rank);
        }
        self.registers = Registers::Dense(bytes);
    }

    /// Raises a register to `rank`. Returns false if it was not lower.
    pub(super) fn raise(&mut self, index: usize, rank: u8, max_sparse_bytes: usize) -> bool {
        match &mut self.registers {
            Registers::Dense(bytes) => raise_dense(bytes, index, rank),
            Registers::Sparse(runs) => raise_sparse(runs, index, rank, max_sparse_bytes)
                .unwrap_or_else(|| {
                    self.make_dense();
                    self.raise(index, rank, max_sparse_bytes)
                }),
        }
    }
}

/// The byte and the bit at which a dense register begins.
const fn position(index: usize) -> (usize, usize) {
    (index * REGISTER_BITS / 8, index * REGISTER_BITS % 8)
}

fn dense_rank(bytes: &[u8], index: usize) -> u8 {
    let (at, shift) = position(index);
    (u16::from_le_bytes([bytes[at], bytes[at + 1]]) >> shift & REGISTER_MASK) as u8
}

fn raise_dense(bytes: &mut [u8], index: usize, rank: u8) -> bool {
    let (old, (at, shift)) = (dense_rank(bytes, index), position(index));
    let [low, high] = (u16::from(old ^ old.max(rank)) << shift).to_le_bytes();
    bytes[at] ^= low;
    bytes[at + 1] ^= high;
    rank > old
}

/// `None` if the result needs the dense encoding (`hllSparseSet`).
fn raise_sparse(runs: &mut Vec<Run>, index: usize, rank: u8, max_bytes: usize) -> Option<bool> {
    if rank > MAX_RUN_RANK {
        return None;
    }
    let (mut at, mut before) = (0, index);
    while before >= runs[at].len {
        before -= runs[at].len;
        at += 1;
    }
    let old = runs[at];
    if old.rank >= rank {
        return Some(false);
    }
    let part = |len| Run { len, ..old };
    let mut parts = vec![
        part(before),
        Run { rank, len: 1 },
        part(old.len - before - 1),
    ];
    parts.retain(|run| run.len > 0);
    let size = |runs: &[Run]| {
        runs.iter()
            .map(|run| 1 + usize::from(run.len > MAX_SHORT_LEN))
            .sum::<usize>()
    };
    let growth = size(&parts) - size(&[old]);
    if growth > 0 && HEADER_BYTES + size(runs) + growth > max_bytes {
        return None;
    }
    runs.splice(at..=at, parts);
    join_runs(runs, at.saturating_sub(1));
    Some(true)
}

/// Joins equal neighbours. Like upstream, we only take five steps from `at`.
fn join_runs(runs: &mut Vec<Run>, mut at: usize) {
    for _ in 0..5 {
        match runs.get_mut(at..at + 2) {
            Some([one, next])
                if one.rank > 0 && one.rank == next.rank && one.len + next.len <= MAX_RUN_LEN =>
            {
                one.len += next.len;
                runs.remove(at + 1);
            }
            _ => at += 1,
        }
    }
}
