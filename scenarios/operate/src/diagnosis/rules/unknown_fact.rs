//! ## unknown-fact
//!
//! A result depends on something that the input does not show. redrill
//! [tries the possible values](plans.md#how-unknown-facts-are-tried), and calls something a problem only if it happens with
//! all of them. `--details` has the command that shows each fact.
//!
//! `incident` tries no values. It names what it could not check, and what would show that.

use std::collections::BTreeSet;

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};
use redrill_sim::judge::cluster_state::{Missing, Obstacle, Quorum};

use crate::import::facts::disagreements::Mistake;
use crate::import::facts::imported::Imported;

/// What the state says about a cluster that is not known to be down.
#[derive(Clone, Debug)]
pub struct Checked {
    /// What is known to be in order, as a sentence.
    pub sentence: Option<String>,
    /// What is not known. Its title is a sentence too.
    pub gap: Option<Diagnostic>,
    /// A master has refused our probe or has blocked clients, and nothing rules out a pause of all writes.
    pub may_be_paused: bool,
}

/// `has_signs` says that some reply warns of refusals.
pub(crate) fn checked(imported: &Imported<'_>, has_signs: bool) -> Checked {
    let state = &imported.state;
    let owners = || state.owners();
    // A master gives no vote to a replica that it has forgotten.
    let mut disagreements = imported.disagreements.iter();
    let are_all_known = disagreements.all(|found| found.mistake != Mistake::Unknown);
    let has_heirs = are_all_known && owners().all(|master| state.is_protected(master));
    let mut replies = imported.known.all_answers();
    let may_be_paused = replies.any(|answers| answers.is_master() && answers.may_be_paused());
    let facts = [
        (
            state.quorum().is_ok_and(Quorum::is_met),
            "the masters have a quorum",
        ),
        (
            !has_signs
                && !may_be_paused
                && owners().all(|master| state.writes(master) == Ok(Ok(()))),
            "none shows a reason to refuse writes",
        ),
        (has_heirs, "each has a replica that can take over"),
        (
            owners().all(|master| state.lack_of_heirs(master) == Ok(Some(Obstacle::NoReplica))),
            "none has a replica",
        ),
    ];
    let facts: Vec<_> = facts
        .into_iter()
        .filter_map(|(holds, fact)| holds.then_some(fact))
        .collect();
    Checked {
        sentence: (!facts.is_empty()).then(|| format!("Checked: {}.", facts.join("; "))),
        gap: gap(imported, may_be_paused),
        may_be_paused,
    }
}

fn gap(imported: &Imported<'_>, may_be_paused: bool) -> Option<Diagnostic> {
    let state = &imported.state;
    let each = state.owners().flat_map(|master| {
        state
            .unchecked(master)
            .chain(state.lack_of_heirs(master).err())
    });
    let missing: BTreeSet<Missing> = each.collect();
    let mut subjects: Vec<_> = missing.into_iter().map(subject).collect();
    let mut answers = imported.known.all_answers();
    if answers.any(|answers| matches!(answers.holds_back_probe, Some(Err(_)))) {
        subjects.push("whether each master takes writes, because PFCOUNT has failed");
    } else if may_be_paused {
        subjects.push("whether the blocked clients wait for a CLIENT PAUSE");
    }
    let step = match imported.known.asked {
        Some(_) => NextStep::new("Give --config the redis.conf, or saved replies of the nodes"),
        None => imported.known.ask_all("Let redrill ask all nodes"),
    };
    let title = format!("Not checked: {}", subjects.join("; "));
    (!subjects.is_empty())
        .then(|| Diagnostic::new(Severity::Note, codes::UNKNOWN_FACT, title).next(step))
}

fn subject(missing: Missing) -> &'static str {
    match missing {
        Missing::Process => "whether the silent nodes run",
        Missing::Nodes => "the nodes that the list lacks",
        Missing::Info => "memory and disks of the masters",
        Missing::Link => "the links of the replicas",
        Missing::Setting("save") => "the save points",
        Missing::Setting(name) => name,
        Missing::NextStart => "the settings of the next start",
        Missing::Files => "whether files survive a restart",
    }
}
