//! Compares the number of keys of each master with that of its replicas.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};
use redrill_reports::text::counted;

use super::damage::warning;
use crate::import::facts::imported::Imported;
use crate::import::read::answers::NodeAnswers;

/// A command needs at least so many bytes of the replication stream for each key that it deletes.
const BYTES_PER_KEY: f64 = 7.0;

/// With fewer keys on other masters, a shard can be empty by chance.
const MANY_KEYS: u64 = 100;

/// Nodes are not asked at the same moment.
const UPTIME_NOISE_S: f64 = 5.0;

/// A replica and its master, which both have answered.
struct Pair<'a> {
    replica: &'a str,
    master: &'a str,
    of_replica: &'a NodeAnswers,
    of_master: &'a NodeAnswers,
}

pub(crate) fn find(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let known = imported.known;
    let pairs = imported.nodes.iter().filter_map(|replica| {
        let master = imported.find(replica.node.replica_of?)?;
        let of_master = known.answers.get(&master.node.id)?;
        // A paste can end before the keys.
        let has_count = known.asked.is_some() || of_master.lists_keys();
        let is_ready = master.owns_slots() && of_master.field("loading") != Some("1");
        Some(Pair {
            replica: &replica.name,
            master: &master.name,
            of_replica: known.answers.get(&replica.node.id)?,
            of_master: (has_count && is_ready).then_some(of_master)?,
        })
    });
    let has_keys = known
        .all_answers()
        .any(|answers| answers.keys() >= Some(MANY_KEYS));
    let found = pairs.filter_map(|pair| {
        pair.with_more_keys()
            .or_else(|| pair.restarted_empty().filter(|_| has_keys))
    });
    found.collect()
}

impl Pair<'_> {
    fn with_more_keys(&self) -> Option<Diagnostic> {
        let Self {
            replica,
            master,
            of_replica,
            of_master,
        } = *self;
        let more = of_replica.keys()?.checked_sub(of_master.keys()?)?;
        let offset = |answers: &NodeAnswers| answers.number("master_repl_offset");
        // Without a link, the offsets cannot be compared.
        let explained = if of_replica.link_is_up()? {
            ((offset(of_replica)? - offset(of_master)?).abs() / BYTES_PER_KEY) as u64
        } else {
            of_master.keys()? / 10
        };
        let title = format!(
            "{replica} has {} more than its master {master}",
            counted(more, "key")
        );
        (more > explained).then(|| {
            Diagnostic::new(Severity::Problem, codes::REPLICA_HAS_MORE_KEYS, title)
                .nodes([replica, master])
                .cautions([format!(
                    "The next full resync deletes them. Do not restart or reconnect {replica}."
                )])
                .next(NextStep::new(format!(
                    "Send SAVE to {replica} at once, and copy its file"
                )))
        })
    }

    fn restarted_empty(&self) -> Option<Diagnostic> {
        let uptime_s = |answers: &NodeAnswers| answers.number("uptime_in_seconds");
        let (master, own_s) = (self.master, uptime_s(self.of_master)?);
        let is_newer = own_s + UPTIME_NOISE_S < uptime_s(self.of_replica)?;
        (is_newer && self.of_master.keys()? == 0).then(|| {
            warning(
                codes::RESTARTED_EMPTY,
                format!("Suspect: {master} has restarted without its data"),
            )
            .nodes([master])
            .evidence([format!(
                "It started {own_s} s ago, and has no key. Other nodes have keys."
            )])
            .cautions(["Keep your backups from before that start."])
            .next(NextStep::new("Give `redrill incident` its log too"))
        })
    }
}
