//! Picks random elements of a collection. These picks have a random stream of their own.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::call::Call;
use super::error::CommandError;

/// The count of `HRANDFIELD`, `SRANDMEMBER` or `ZRANDMEMBER`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sample {
    /// This many different elements, or all if there are fewer.
    Distinct(usize),
    /// This many elements, where the same one may occur several times.
    Any(usize),
}

/// Maximum number of elements where the same one may occur several times. Upstream continues until
/// the client's buffer is full. We build the whole reply before sending it, so we need a limit.
const MAX_REPEATED: usize = 1 << 22;

impl Sample {
    /// Parses a count. If it is negative, the same element may occur several times.
    pub(super) fn read(call: &Call<'_>, index: usize) -> Result<Self, CommandError> {
        let count = negatable(call, index)?;
        let size = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
        if count < 0 && size > MAX_REPEATED {
            return Err(CommandError::fixed("ERR value is out of range"));
        }
        Ok(if count < 0 {
            Self::Any(size)
        } else {
            Self::Distinct(size)
        })
    }

    /// Parses the count after the key, and whether `option`, such as `WITHSCORES`, follows it. Then each element has two
    /// parts in the reply, so a count is refused if its double would overflow.
    pub(super) fn read_with(call: &Call<'_>, option: &str) -> Result<(Self, bool), CommandError> {
        let (sample, has_option) = (Self::read(call, 2)?, call.says(3, option));
        if call.words.len() > 3 + usize::from(has_option) {
            return Err(CommandError::SYNTAX);
        }
        let (Self::Distinct(count) | Self::Any(count)) = sample;
        if has_option && count > (i64::MAX / 2) as usize {
            return Err(CommandError::fixed("ERR value is out of range"));
        }
        Ok((sample, has_option))
    }

    /// Picks indexes of a collection with `len` elements. `len` must not be 0.
    pub(super) fn indices(self, call: &mut Call<'_>, len: usize) -> Vec<usize> {
        match self {
            Self::Distinct(count) if count >= len => (0..len).collect(),
            Self::Distinct(count) => distinct(call, len, count),
            Self::Any(count) => (0..count).map(|_| pick(call, len)).collect(),
        }
    }
}

/// Parses an integer whose sign can be changed.
pub(super) fn negatable(call: &Call<'_>, index: usize) -> Result<i64, CommandError> {
    let count = call.integer(index)?;
    if count == i64::MIN {
        return Err(CommandError::err(format_args!(
            "value is out of range, value must between {} and {}",
            -i64::MAX,
            i64::MAX
        )));
    }
    Ok(count)
}

/// Picks one index below `len`.
pub(super) fn pick(call: &mut Call<'_>, len: usize) -> usize {
    let bound = u32::try_from(len).unwrap_or(u32::MAX);
    call.node.data.random.members.below(bound) as usize
}

/// Picks different indexes below `len`. This is the start of a shuffle that only stores the indexes
/// it has swapped, so its cost depends on `count` and not on `len`.
pub(super) fn distinct(call: &mut Call<'_>, len: usize, count: usize) -> Vec<usize> {
    let mut moved: IndexMap<usize, usize, FxBuildHasher> = IndexMap::default();
    let held_at = |moved: &IndexMap<usize, usize, FxBuildHasher>, index: usize| {
        moved.get(&index).copied().unwrap_or(index)
    };
    (0..count.min(len))
        .map(|index| {
            let other = index + pick(call, len - index);
            let picked = held_at(&moved, other);
            let here = held_at(&moved, index);
            moved.insert(other, here);
            picked
        })
        .collect()
}
