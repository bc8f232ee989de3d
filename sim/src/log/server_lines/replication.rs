//! What servers say about replication in their logs.

use memchr::memmem::find;

use super::phrases::{Known, after, between, epoch_of, number, said};
use super::words::{History, Said};

impl Known {
    pub(super) fn replication(&mut self, line: &[u8]) -> Option<Said> {
        said(line, PLAIN)
            .or_else(|| self.links(line))
            .or_else(|| histories(line))
            .or_else(|| self.roles(line))
    }

    fn roles(&mut self, line: &[u8]) -> Option<Said> {
        if let Some(rest) = after(
            line,
            &[
                "Configuration change detected. Reconfiguring myself as a replica of ",
                "I'm a sub-replica! Reconfiguring myself as a replica of ",
            ],
        ) {
            let rest = after(rest, &["node ", "grandmaster "]).unwrap_or(rest);
            return Some(Said::Follows(self.id(rest)?.0));
        }
        if let Some(rest) = after(line, &["Migrating to orphaned "]) {
            let master = after(rest, &["master ", "primary "])?;
            return Some(Said::Migrates(self.id(master)?.0));
        }
        if let Some(id) = after(line, &["Node "]) {
            let (id, master) = self.id_if(id, b" is now a replica of node ")?;
            return Some(Said::PeerFollows {
                id,
                master: self.id(master)?.0,
            });
        }
        let rest = after(line, &["A failover occurred in shard "])?;
        let (old, rest) = self.id(between(rest, b"; node ")?)?;
        let (new, rest) = self.id(between(rest, b"to node ")?)?;
        let epoch = between(rest, b"config epoch of ").and_then(epoch_of);
        Some(Said::Replaced {
            old,
            new,
            epoch: epoch.unwrap_or(0),
        })
    }

    fn links(&mut self, line: &[u8]) -> Option<Said> {
        if let Some(rest) = after(line, &["Connecting to ", "Reconnecting to "]) {
            let rest = after(rest, &["MASTER ", "PRIMARY "])?;
            let address = rest.split(|byte| *byte == b' ').next()?;
            return Some(Said::Connects(self.text(address)?));
        }
        if let Some(why) = after(line, &["Error condition on socket for SYNC: "]) {
            // Redis 6 prints the `errno` of its call of `connect` when the connection is refused.
            let refusals = ["Connection refused", "Operation now in progress"];
            let is_refused = after(why, &refusals).is_some();
            return Some(Said::CannotConnect { is_refused });
        }
        if let Some(rest) = after(line, &["Client "]) {
            find(rest, b"overcoming of output buffer limits")?;
            let flags = between(rest, b" flags=")?
                .split(|byte| *byte == b' ')
                .next()?;
            return flags.contains(&b'S').then_some(Said::ReplicaTooFarBehind);
        }
        let lost = ["Connection with replica ", "Connection with slave "];
        let rest = after(line, &lost)?;
        // The second connection of a full copy always ends.
        let address = Some(&rest[..find(rest, b" lost")?]).filter(|it| !it.starts_with(b"("))?;
        Some(Said::ReplicaLost(self.text(address)?))
    }
}

fn histories(line: &[u8]) -> Option<Said> {
    let position = |text| Some((history(text)?, number(between(text, b":")?)?));
    if let Some(rest) = after(line, &["Trying a partial resynchronization "]) {
        let (history, offset) = position(between(rest, b"(request ")?)?;
        return Some(Said::Continues { history, offset });
    }
    if let Some(rest) = after(line, &["Full resync from "]) {
        let (history, offset) = position(between(rest, b": ")?)?;
        return Some(Said::Copies { history, offset });
    }
    if let Some(rest) = after(line, &["Master replication ID ", "Primary replication ID "]) {
        return Some(Said::Adopts(history(between(rest, b"changed to ")?)?));
    }
    if let Some(rest) = after(line, &["Partial resynchronization request from "]) {
        let offset = number(between(rest, b"starting from offset ")?)?;
        return Some(Said::Resumes { offset });
    }
    if let Some(why) = after(line, &["Partial resynchronization not accepted: "]) {
        if let Some(asked) = between(why, b"second ID was ") {
            let known = number(between(asked, b"reply up to ")?)?;
            let bytes = number(asked)?.saturating_sub(known);
            return Some(Said::ReplicaHadMore { bytes });
        }
        return Some(Said::AskedFor(history(between(why, b"'")?)?));
    }
    if let Some(rest) = after(line, &["Replication backlog created, "]) {
        return Some(Said::Writes(history(between(rest, b"'")?)?));
    }
    let rest = after(line, &["Setting secondary replication ID to "])?;
    Some(Said::Renames {
        from: history(rest)?,
        to: history(between(rest, b"New replication ID is ")?)?,
    })
}

/// Lines whose start says everything.
const PLAIN: &[(&[&str], Said)] = &[
    (
        &[
            "Connection with master lost",
            "Connection with primary lost",
        ],
        Said::LinkLost,
    ),
    (
        &[
            "Failed to read response from the server",
            "Timeout connecting to the",
            "Unable to connect to MASTER",
            "Unable to connect to PRIMARY",
            "Unable to connect to master",
            "Unable to connect to Primary",
            "MASTER timeout",
            "PRIMARY timeout",
        ],
        Said::CannotConnect { is_refused: false },
    ),
    (&["Unable to AUTH to "], Said::CannotAuthenticate),
    (
        &["Master replied to PING", "Primary replied to PING"],
        Said::Answered,
    ),
    (
        &[
            "MASTER <-> REPLICA sync: Finished with success",
            "MASTER <-> SLAVE sync: Finished with success",
            "PRIMARY <-> REPLICA sync: Finished with success",
        ],
        Said::InSync { full: true },
    ),
    (
        &["Successful partial resynchronization"],
        Said::InSync { full: false },
    ),
    (&["Unable to partial resync with "], Said::BacklogTooSmall),
    (
        &[
            "Timeout receiving bulk data",
            "I/O error trying to sync with",
            "I/O error reading bulk count",
            "Failed trying to load the",
            "Failed trying to * synchronization",
            "Failed to load RDB",
            "Failed to read sync metadata",
            "Failed to stream local replication buffer",
            "Error reading sync ",
            "Error reading from primary",
            "Error truncating the RDB file received",
            "Opening the temp file needed for",
            "Write error or short write writing to the DB dump",
            "Bad protocol from ",
            "MASTER aborted replication",
            "PRIMARY aborted replication",
            "Replication stream EOF marker is broken",
            "Main channel error while reading",
            "Master client was freed while streaming",
            "Provisional primary closed connection",
            "Dual channel sync failed",
            "rdb channel sync failed",
        ],
        Said::CopyFailed,
    ),
];

fn history(text: &[u8]) -> Option<History> {
    u32::from_str_radix(std::str::from_utf8(text.get(..8)?).ok()?, 16).ok()
}
