//! Type codes of the values in a snapshot (`RDB_TYPE_*`).

use super::stream::Format;

/// A type that we load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TypeCode {
    String,
    List,
    Set,
    /// With scores as texts.
    SortedSet,
    Hash,
    /// With scores as binary doubles.
    SortedSet2,
    HashZipmap,
    ListZiplist,
    SetIntset,
    SortedSetZiplist,
    HashZiplist,
    /// A list of ziplists.
    Quicklist,
    HashListpack,
    SortedSetListpack,
    /// A list of listpacks and single elements.
    Quicklist2,
    /// Written by Redis 7.2 and later.
    SetListpack,
    Stream(Format),
}

const CODES: [(u8, TypeCode); 21] = [
    (0, TypeCode::String),
    (1, TypeCode::List),
    (2, TypeCode::Set),
    (3, TypeCode::SortedSet),
    (4, TypeCode::Hash),
    (5, TypeCode::SortedSet2),
    (9, TypeCode::HashZipmap),
    (10, TypeCode::ListZiplist),
    (11, TypeCode::SetIntset),
    (12, TypeCode::SortedSetZiplist),
    (13, TypeCode::HashZiplist),
    (14, TypeCode::Quicklist),
    (15, TypeCode::Stream(Format::First)),
    (16, TypeCode::HashListpack),
    (17, TypeCode::SortedSetListpack),
    (18, TypeCode::Quicklist2),
    (19, TypeCode::Stream(Format::Counters)),
    (20, TypeCode::SetListpack),
    (21, TypeCode::Stream(Format::ActiveTimes)),
    (26, TypeCode::Stream(Format::Idempotence)),
    (27, TypeCode::Stream(Format::Released)),
];

impl TypeCode {
    pub(super) fn from_byte(byte: u8) -> Option<Self> {
        let known = CODES.iter().find(|(code, _)| *code == byte);
        known.map(|&(_, code)| code)
    }

    /// Whether Redis 7.0 knows it.
    pub(super) fn is_of_redis_7_0(self) -> bool {
        self.byte() < Self::SetListpack.byte()
    }

    pub(super) fn byte(self) -> u8 {
        let known = CODES.iter().find(|(_, code)| *code == self);
        known.map_or(0, |&(byte, _)| byte)
    }
}

/// Describes a type that exists but that we do not load.
pub(super) const fn unsupported(byte: u8) -> Option<&'static str> {
    match byte {
        6 | 7 => Some("a module's value"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_has_one_byte() {
        for byte in 0..=u8::MAX {
            if let Some(code) = TypeCode::from_byte(byte) {
                assert_eq!(code.byte(), byte);
                assert_eq!(unsupported(byte), None);
            }
        }
    }
}
