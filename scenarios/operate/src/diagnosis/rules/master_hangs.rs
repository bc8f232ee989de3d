//! ## master-hangs
//!
//! Connections to a node open, but it does not answer. Its process exists: it is stopped, swaps, waits for its disk, runs a
//! slow command, or has paused all clients with `CLIENT PAUSE`. It still has its keys in memory, so look at the process before you promote a replica.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::judge::cluster_state::Process;

use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::imported::{Imported, NamedNode};

fn hanging_masters<'a>(imported: &'a Imported<'_>) -> Option<Vec<&'a str>> {
    let state = &imported.state;
    let names = imported.names(
        state
            .owners()
            .filter(|node| state.members[*node].process == Ok(Process::Hangs)),
    );
    (!names.is_empty()).then_some(names)
}

fn title(names: &[&str]) -> Sentence {
    sentence!(
        "Connections to {} open, but no answer comes",
        some_of(names)
    )
}

pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let title = title(&hanging_masters(imported)?);
    Some(Reason::new(
        codes::MASTER_HANGS,
        title,
        [Unless::ProcessContinues],
    ))
}

/// They have their keys, and a repair would make them delete these.
pub(crate) fn way_out(imported: &Imported<'_>) -> Option<Sentence> {
    Some(sentence!(
        "Look at the process of {} first: it may be stopped (kill -CONT), swap, or wait for its disk. It still has \
         its keys in memory. If it cannot continue, end it, and ask redrill again",
        Sentence::nodes(hanging_masters(imported)?)
    ))
}

/// Those that are no outage yet, or no longer. The replica of a lost master may take over when it continues, so the steps of
/// that outage say what comes first.
pub(crate) fn find(imported: &Imported<'_>) -> Option<Diagnostic> {
    let hanging = imported.names_if(|named| {
        let answers = imported.known.answers.get(&named.node.id);
        let master = named.node.replica_of.and_then(|id| imported.find(id));
        let head = master.unwrap_or(named);
        answers.is_some_and(|answers| answers.hangs) && !(head.is_lost && head.owns_slots())
    })?;
    let title = title(&hanging);
    let step = "Look at the process: it may be stopped (kill -CONT), swap, or wait for its disk";
    let is_master = |name: &&str| {
        let mut nodes = imported.nodes.iter();
        nodes.any(|named| named.name == *name && named.owns_slots())
    };
    let has_master = hanging.iter().any(is_master);
    let mut found = warning(codes::MASTER_HANGS, title).nodes(hanging);
    if has_master {
        found = found.consequence(
            "The clients of such a master wait too. If no failover follows, its peers still hear from it, as during a CLIENT PAUSE.",
        );
    }
    let beside = imported.frozen_beside_restarted();
    found
        .next_steps
        .extend(beside.map(|(replica, master)| before_it_continues(imported, replica, master)));
    Some(found.next(NextStep::new(step)))
}

/// To stop a master is an outage, which is worth it only if the master is empty.
fn before_it_continues(
    imported: &Imported<'_>,
    replica: &NamedNode,
    master: &NamedNode,
) -> NextStep {
    let answers = imported.known.answers.get(&master.node.id);
    let is_empty = answers.is_some_and(|answers| answers.loaded_keys() == Some(0));
    let (replica, master) = (Sentence::node(&replica.name), Sentence::node(&master.name));
    NextStep::new(if is_empty {
        sentence!(
            "First stop the master {}, and disable its automatic restart. It has restarted without keys, and {} would copy that. \
             When that replica answers, ask again",
            master,
            replica
        )
    } else {
        sentence!(
            "First copy the files of {} to a safe place. Its master {} has restarted, and overwrites them when it continues",
            replica,
            master
        )
    })
}
