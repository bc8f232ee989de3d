//! Words for the lines of which we know only the kind. A result quotes their text.

use redrill_sim::server_lines::remarks::Remark;

use super::single_lines::Weight::{self, Dire, Grave, Leading, Plain, Remarkable};

/// `None` if it is not worth a statement of the course.
pub(crate) const fn words(remark: Remark) -> Option<(Weight, &'static str)> {
    Some(match remark {
        Remark::UnknownWarning | Remark::SlotNotServed => return None,
        Remark::OwnAddress => (Plain, "learned its own address"),
        Remark::Meets => (Plain, "got CLUSTER MEET"),
        Remark::BadPacket => (Remarkable, "got an invalid packet on the cluster bus"),
        Remark::LinkOverflows => (
            Leading,
            "closed a link whose send buffer was full (cluster-link-sendbuf-limit)",
        ),
        Remark::HandshakeTimedOut => (Remarkable, "got no answer from a node that it was to meet"),
        Remark::NoInboundLink => (
            Remarkable,
            "had no connection from a peer, and met it again",
        ),
        Remark::UnknownSender => (Remarkable, "ignored a node that it did not know"),
        Remark::Forget | Remark::Detached | Remark::Reset => {
            (Leading, "got a command that changes the cluster")
        }
        Remark::DuplicateId => (Grave, "found a node id twice in its nodes.conf"),
        Remark::EpochCollision => (
            Plain,
            "had the config epoch of another master, and took a new one",
        ),
        Remark::ElectionReset => (Remarkable, "gave up an election for a new one"),
        Remark::HandsOver => (Leading, "asked a replica to take over before its shutdown"),
        Remark::CannotHandOver => (
            Leading,
            "had no replica that could take over before its shutdown",
        ),
        Remark::LostLastSlot => (Leading, "gave away its last slot"),
        Remark::ForeignKeys => (Leading, "had keys of a slot that it did not own"),
        Remark::DeletesKeys => (Grave, "deleted its keys of a slot that it did not own"),
        Remark::MigrationBegins => (Leading, "began a slot migration"),
        Remark::MigrationDone => (Leading, "finished a slot migration"),
        Remark::MigrationFails => (Grave, "failed in a slot migration"),
        Remark::MigrationMayLoseWrites => (Dire, "may have lost writes in a slot migration"),
        Remark::HandshakeFails => (Remarkable, "could not start to replicate"),
        Remark::BufferFull => (
            Remarkable,
            "had no room for the writes that arrived during a copy",
        ),
        Remark::CannotEnableAof => (Grave, "could not turn on its append-only file after a copy"),
        Remark::CannotSendCopy => (Leading, "could not send its data to a replica"),
        Remark::ReplicaTimedOut => (
            Leading,
            "dropped a replica that did not answer (repl-timeout)",
        ),
        Remark::ReplicaIsAhead => (
            Leading,
            "had a replica that asked for an offset that it did not have",
        ),
    })
}
