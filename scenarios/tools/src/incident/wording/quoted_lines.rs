//! Words for the lines of which we know only the kind, and for warnings that we do not know at all.

use std::collections::BTreeMap;

use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::{Ending, Said};

use super::merged_lines::Statement;
use super::single_lines::Deed;
use super::single_lines::Weight::{self, Dire, Grave, Leading, Plain, Remarkable};
use crate::incident::read::processes::is_of_start;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;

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
        Remark::Command => (Leading, "got a command that changes the cluster"),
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

impl Analysis {
    /// One statement for each kind of warning that we do not know. Those of this time come first, and are counted apart.
    pub(crate) fn unknown_warnings(&self, (from_ms, to_ms): (i64, i64)) -> Vec<Statement> {
        let mut signs = Vec::new();
        for (who, node) in self.nodes.logged() {
            // A crash report has dozens of warnings after its cause.
            let mut crashed = None;
            for line in &node.lines {
                match line.said {
                    Said::Ends(ending) if ending != Ending::InOrder => crashed = Some(line.pid),
                    Said::Remark(Remark::UnknownWarning) if crashed != Some(line.pid) => {
                        signs.push(Sign { who, line: *line });
                    }
                    said if is_of_start(said) => crashed = None,
                    _ => {}
                }
            }
        }
        signs.sort_by_key(Sign::at_ms);
        let is_elsewhere = |at_ms| !(from_ms..=to_ms).contains(&at_ms);
        let mut kinds: BTreeMap<(bool, String), Statement> = BTreeMap::new();
        for sign in signs {
            let kind = without_numbers(&self.input.text(&sign.line));
            let deed = || Deed {
                words: format!("warned{}", self.quote(sign)),
                gist: "warned".to_owned(),
                weight: Plain,
            };
            (kinds.entry((is_elsewhere(sign.at_ms()), kind)))
                .and_modify(|it| it.add(sign))
                .or_insert_with(|| Statement::new(sign, deed()));
        }
        let mut all = Vec::from_iter(kinds.into_values());
        all.sort_by_key(|it| (is_elsewhere(it.at_ms()), it.at_ms()));
        all
    }
}

/// Warnings of one kind differ in ids, addresses and counts.
fn without_numbers(text: &str) -> String {
    let words = text.split(' ');
    words
        .filter(|it| !it.contains(|letter: char| letter.is_ascii_digit()))
        .collect()
}
