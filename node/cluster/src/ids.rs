//! Identifiers of cluster nodes, connections and replication histories.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The id of a cluster node: 40 hexadecimal digits (`CLUSTER_NAMELEN`), stored as 20 bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub [u8; 20]);

/// The id of a replication history: 40 hexadecimal digits (`CONFIG_RUN_ID_SIZE`), stored as 20
/// bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicationId(pub [u8; 20]);

/// The id of a cluster bus connection, outgoing or accepted. Never used twice while the node's
/// process runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct LinkId(pub u64);

/// The index of a peer in the node table. Stays valid until that peer is removed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PeerIndex(pub u16);

/// The index of the node itself in its own table.
pub const MYSELF: PeerIndex = PeerIndex(0);

/// The id of an accepted client connection. A replica that is attached for replication is a client
/// too, as in Redis. Never used twice while the node's process runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ClientId(pub u64);

/// The text is not an id of 40 lower-case hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected 40 lower-case hexadecimal digits")]
pub struct InvalidId;

impl NodeId {
    /// The all-zero id, which no node has.
    pub const ZERO: Self = Self([0; 20]);
}

impl ReplicationId {
    /// Forty zeros: no history (`replid2` of a new server).
    pub const ZERO: Self = Self([0; 20]);
}

fn to_hex(bytes: [u8; 20]) -> [u8; 40] {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let mut text = [0; 40];
    for (pair, byte) in text.as_chunks_mut::<2>().0.iter_mut().zip(bytes) {
        pair[0] = DIGITS[usize::from(byte >> 4)];
        pair[1] = DIGITS[usize::from(byte & 15)];
    }
    text
}

fn from_hex(text: &[u8]) -> Result<[u8; 20], InvalidId> {
    fn digit(byte: u8) -> Result<u8, InvalidId> {
        match byte {
            b'0'..=b'9' => Ok(byte - b'0'),
            b'a'..=b'f' => Ok(byte - b'a' + 10),
            _ => Err(InvalidId),
        }
    }
    if text.len() != 40 {
        return Err(InvalidId);
    }
    let mut bytes = [0; 20];
    for (byte, &[high, low]) in bytes.iter_mut().zip(text.as_chunks().0) {
        *byte = digit(high)? << 4 | digit(low)?;
    }
    Ok(bytes)
}

macro_rules! text_forms {
    ($type:ty) => {
        impl $type {
            /// The 40 ASCII digits, as in packets, files and `PSYNC`.
            #[must_use]
            pub fn to_hex(self) -> [u8; 40] {
                to_hex(self.0)
            }

            /// Parses 40 ASCII digits.
            ///
            /// # Errors
            /// [`InvalidId`] if the text has another length or other characters.
            pub fn from_hex(text: &[u8]) -> Result<Self, InvalidId> {
                from_hex(text).map(Self)
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                let text = self.to_hex();
                formatter.write_str(std::str::from_utf8(&text).unwrap_or_default())
            }
        }

        impl fmt::Debug for $type {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, formatter)
            }
        }

        impl FromStr for $type {
            type Err = InvalidId;

            fn from_str(text: &str) -> Result<Self, InvalidId> {
                Self::from_hex(text.as_bytes())
            }
        }

        impl Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                // Text in readable formats, 20 bytes in binary ones (which we use for hashes).
                if serializer.is_human_readable() {
                    serializer.collect_str(self)
                } else {
                    serializer.serialize_bytes(&self.0)
                }
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = <std::borrow::Cow<'de, str>>::deserialize(deserializer)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

text_forms!(NodeId);
text_forms!(ReplicationId);
