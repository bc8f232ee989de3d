//! An element of a listpack or ziplist: a text or an integer.

use crate::formats::resp::string_to_i64;
use crate::word::Word;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Element<'a> {
    Text(&'a [u8]),
    Integer(i64),
}

impl<'a> Element<'a> {
    /// A string as upstream stores it.
    pub(crate) fn of(text: &'a [u8]) -> Self {
        string_to_i64(text).map_or(Self::Text(text), Self::Integer)
    }

    /// The element as a string.
    pub(crate) fn word(self) -> Word {
        match self {
            Self::Text(text) => Word::copy_from_slice(text),
            Self::Integer(number) => Word::from(number.to_string()),
        }
    }

    /// The element as a score (`zzlGetScore`); `None` if it is no number.
    pub(super) fn score(self) -> Option<f64> {
        match self {
            Self::Text(text) => parse_score(text),
            Self::Integer(number) => Some(number as f64),
        }
    }
}

/// Parses a score in the format that `d2string` writes. `None` for NaN.
pub(super) fn parse_score(text: &[u8]) -> Option<f64> {
    let text = std::str::from_utf8(text).ok()?;
    text.parse().ok().filter(|score: &f64| !score.is_nan())
}

/// Reads the first `N` bytes as a signed little-endian integer.
pub(super) fn signed<const N: usize>(bytes: &[u8]) -> Option<i64> {
    let taken: [u8; N] = bytes.get(..N)?.try_into().ok()?;
    let mut wide = [0; 8];
    wide.get_mut(8 - N..)?.copy_from_slice(&taken);
    // The value is in the upper bytes. The shift moves it down and extends its sign.
    Some(i64::from_le_bytes(wide) >> (64 - 8 * N as u32))
}

/// Reads the first `N` bytes as an unsigned little-endian integer.
pub(super) fn unsigned<const N: usize>(bytes: &[u8]) -> Option<usize> {
    let taken = bytes.get(..N)?;
    let number = taken
        .iter()
        .rev()
        .fold(0_u64, |number, &byte| number << 8 | u64::from(byte));
    usize::try_from(number).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_any_width_keep_their_sign() {
        assert_eq!(signed::<1>(&[0x80]), Some(-128));
        assert_eq!(signed::<2>(&[0xff, 0x7f]), Some(32_767));
        assert_eq!(signed::<3>(&[0xff, 0xff, 0xff]), Some(-1));
        assert_eq!(signed::<3>(&[0, 0, 0x80]), Some(-8_388_608));
        assert_eq!(signed::<8>(&i64::MIN.to_le_bytes()), Some(i64::MIN));
        assert_eq!(signed::<4>(&[1, 2, 3]), None);
        assert_eq!(unsigned::<2>(&[1, 2, 9]), Some(0x201));
        assert_eq!(unsigned::<2>(&[1]), None);
    }
}
