//! What servers say about replication in their logs.

use memchr::memmem::find;

use super::phrases::{Known, after, between, number, said};
use super::words::{History, Said};

impl Known {
    pub fn replication(&mut self, line: &[u8]) -> Option<Said> {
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
        if let Some(id) = after(line, &["Node "]) {
            let (id, master) = self.id_if(id, b" is now a replica of node ")?;
            return Some(Said::PeerFollows {
                id,
                master: self.id(master)?.0,
            });
        }
        if let Some(rest) = after(line, &["A failover occurred in shard "]) {
            let (old, rest) = self.id(between(rest, b"; node ")?)?;
            let (new, _) = self.id(between(rest, b"to node ")?)?;
            return Some(Said::Replaced { old, new });
        }
        if let Some(address) = after(line, &["Connecting to MASTER ", "Connecting to PRIMARY "]) {
            return Some(Said::Connects(self.text(address)?));
        }
        if let Some(rest) = after(line, &["Replica "]) {
            let end = find(rest, b" asks for synchronization")?;
            return Some(Said::ReplicaAsks(self.text(&rest[..end])?));
        }
        if let Some(address) = after(line, &["Connection with replica "]) {
            return Some(Said::ReplicaLost(
                self.text(&address[..find(address, b" lost")?])?,
            ));
        }
        if let Some(rest) = after(line, &["Trying a partial resynchronization (request "]) {
            return Some(Said::Continues(history(rest)?));
        }
        if let Some(rest) = after(
            line,
            &["Full resync from master: ", "Full resync from primary: "],
        ) {
            return Some(Said::Copies(history(rest)?));
        }
        if let Some(why) = after(line, &["Partial resynchronization not accepted: "]) {
            if let Some(asked) = between(why, b"second ID was ") {
                let known = number(between(asked, b"reply up to ")?)?;
                return Some(Said::ReplicaHadMore {
                    bytes: number(asked)?.saturating_sub(known),
                });
            }
            return Some(Said::AskedFor(history(between(why, b"asked for '")?)?));
        }
        if let Some(rest) = after(
            line,
            &["Replication backlog created, my new replication IDs are '"],
        ) {
            return Some(Said::Writes(history(rest)?));
        }
        if let Some(rest) = after(line, &["Setting secondary replication ID to "]) {
            let to = history(between(rest, b"New replication ID is ")?)?;
            return Some(Said::Renames {
                from: history(rest)?,
                to,
            });
        }
        if let Some(rest) = after(line, &["Client "]) {
            return find(rest, b"overcoming of output buffer limits")
                .map(|_| Said::ReplicaTooFarBehind);
        }
        said(
            line,
            &[
                (
                    &[
                        "Connection with master lost",
                        "Connection with primary lost",
                    ],
                    Said::LinkLost,
                ),
                (
                    &[
                        "Error condition on socket for SYNC",
                        "Failed to read response from the server",
                        "Timeout connecting to the",
                        "MASTER timeout",
                        "PRIMARY timeout",
                    ],
                    Said::CannotConnect,
                ),
                (
                    &[
                        "MASTER <-> REPLICA sync: Finished with success",
                        "PRIMARY <-> REPLICA sync: Finished with success",
                    ],
                    Said::InSync { full: true },
                ),
                (
                    &[
                        "MASTER <-> REPLICA sync: Master accepted",
                        "PRIMARY <-> REPLICA sync: Primary accepted",
                        "Successful partial resynchronization",
                    ],
                    Said::InSync { full: false },
                ),
                (
                    &[
                        "Timeout receiving bulk data",
                        "I/O error trying to sync with",
                        "I/O error reading bulk count",
                        "Failed trying to load the",
                    ],
                    Said::CopyFailed,
                ),
            ],
        )
    }
}

fn history(text: &[u8]) -> Option<History> {
    u32::from_str_radix(std::str::from_utf8(text.get(..8)?).ok()?, 16).ok()
}
