//! ## master-restarted-empty
//!
//! A master has started later than its replica, has loaded no key, and has far fewer than other masters. It has probably restarted
//! without its data before a failover, and its replica has copied that. Its log decides it. The keys are then only in
//! a backup, or in a file that the master has not loaded because it started with another `appendonly`.
//!
//! It is also a suspect if it has keys, but has started with another `appendonly` than all other nodes run with. It may then
//! have loaded a file that is months old.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_reports::text::counted;

use crate::diagnosis::phrases::warning;
use crate::diagnosis::replies::Pair;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::logged::Logged;
use crate::import::read::answers::NodeAnswers;
use redrill::advice::change::chore::COPY;

/// With fewer keys on other masters, a shard can be empty by chance.
const MANY_KEYS: u64 = 100;

/// A shorter replication stream has pings, and too few writes to matter.
const NO_WRITES_BYTES: f64 = 500.0;

/// Nodes are not asked at the same moment.
const UPTIME_NOISE_S: f64 = 5.0;

/// Clients refill an emptied shard. With this share of the keys per slot of the fullest master, it looks like any other.
const REFILLED: f64 = 0.75;

const COPY_FILES: &str = "Copy its files before its next save. It loads only one kind of file, and the other one may have the keys";

pub(crate) fn find(imported: &Imported<'_>, pair: &Pair<'_>) -> Option<Diagnostic> {
    let uptime_s = |answers: &NodeAnswers| answers.number("uptime_in_seconds");
    let own_s = uptime_s(pair.of_master)?;
    // The logs report it themselves if they prove it.
    let is_logged = imported
        .known
        .has_logged(pair.master.node.id, Logged::StartedEmpty);
    if is_logged || own_s + UPTIME_NOISE_S >= uptime_s(pair.of_replica)? {
        return None;
    }
    without_keys(imported, pair, own_s).or_else(|| with_other_file(imported, pair, own_s))
}

fn with_other_file(imported: &Imported<'_>, pair: &Pair<'_>, own_s: f64) -> Option<Diagnostic> {
    let own = pair.of_master.setting_in_info("appendonly")?;
    let usual = pair.of_replica.setting_in_info("appendonly")?;
    let with = |value| {
        let all = imported.known.all_answers();
        all.filter(move |answers| answers.setting_in_info("appendonly") == Some(value))
    };
    // Some clusters append only on their replicas.
    let is_usual_for_masters = with(usual).any(NodeAnswers::is_master);
    let name = &pair.master.name;
    (own != usual && is_usual_for_masters && with(own).count() == 1).then(|| {
        let title = sentence!(
            "Suspect: {} has restarted with an old file",
            Sentence::node(name)
        );
        warning(codes::RESTARTED_EMPTY, title)
            .nodes([name])
            .evidence([format!(
                "It started {own_s} s ago with appendonly {own}. The other nodes run with {usual}."
            )])
            .next(NextStep::new(COPY_FILES).command(COPY))
    })
}

fn without_keys(imported: &Imported<'_>, pair: &Pair<'_>, own_s: f64) -> Option<Diagnostic> {
    let (name, keys) = (&pair.master.name, pair.of_master.keys()?);
    let is_suspect = (keys == 0 || has_loaded_nothing(pair.of_master))
        && has_few_keys(imported, pair.master, keys);
    if !is_suspect {
        return None;
    }
    let evidence = match keys {
        0 => format!("It started {own_s} s ago, and has no key. Other nodes have keys."),
        _ => format!(
            "It started {own_s} s ago, and loaded no key. It has {} now, far fewer than other masters.",
            counted(keys, "key")
        ),
    };
    let found = warning(
        codes::RESTARTED_EMPTY,
        sentence!(
            "Suspect: {} has restarted without its data",
            Sentence::node(name)
        ),
    )
    .nodes([name])
    .evidence([evidence])
    .cautions(["Keep your backups from before that start."]);
    let may_have_file = imported.known.may_have_unloaded_files();
    let save = may_have_file.then(|| NextStep::new(COPY_FILES).command(COPY));
    let steps = save
        .into_iter()
        .chain([NextStep::new("Give `redrill incident` its log too")]);
    Some(steps.fold(found, Diagnostic::next))
}

/// The count leaves out an append-only file. A former replica may have got keys from its master, up to its second offset.
fn has_loaded_nothing(answers: &NodeAnswers) -> bool {
    answers.field("rdb_last_load_keys_loaded") == Some("0")
        && answers.field("aof_enabled") == Some("0")
        && answers
            .number("second_repl_offset")
            .is_some_and(|bytes| bytes < NO_WRITES_BYTES)
}

fn has_few_keys(imported: &Imported<'_>, master: &NamedNode, keys: u64) -> bool {
    let per_slot = |named: &NamedNode, keys: u64| keys as f64 / named.node.slots.len() as f64;
    let mut owners = imported.nodes.iter().filter(|named| named.owns_slots());
    owners.any(|other| {
        let theirs = imported
            .known
            .answers
            .get(&other.node.id)
            .and_then(NodeAnswers::keys);
        theirs.is_some_and(|theirs| {
            theirs >= MANY_KEYS && per_slot(master, keys) < REFILLED * per_slot(other, theirs)
        })
    })
}
