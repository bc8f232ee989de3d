//! ## replica-without-master
//!
//! A replica follows another replica, a forgotten node, or a dead master without slots. It never takes over, and it may
//! have the only copy of its keys. `CLUSTER REPLICATE` and `CLUSTER RESET` delete them, so compare `INFO keyspace` first.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};

use crate::diagnosis::phrases::{MOST_NAMED, warning};
use crate::import::facts::imported::Imported;
use crate::import::read::node_line;

pub(crate) fn find(imported: &Imported<'_>) -> Vec<Diagnostic> {
    const ONLY_COPY: [&str; 1] = ["It may have the only copy of its keys."];
    let warnings = imported.nodes.iter().filter_map(|named| {
        let master = imported.find(named.node.replica_of?)?;
        let about = |fact: Sentence| {
            let title = Sentence::node_at(&named.name, node_line::shown(&named.node)) + " " + fact;
            Diagnostic::new(Severity::Problem, codes::REPLICA_WITHOUT_MASTER, title).nodes([&named.name])
        };
        if let Some(followed) = named.follows.and_then(|id| imported.find(id)) {
            let fact = sentence!("is a replica of the replica {}, so it cannot take over", Sentence::node(&followed.name));
            return Some(about(fact).next(NextStep::new(sentence!("Send it CLUSTER REPLICATE with the id of {0}, after you have seen that {0} has the keys of the shard (INFO keyspace)", Sentence::node(&master.name)))));
        }
        if master.is_added && !imported.known.is_partial() {
            let found = about("is a replica of no master that the list has an address of".into());
            return Some(found.cautions(ONLY_COPY).consequence(sentence!("redrill calls that master {}.", Sentence::node(&master.name))));
        }
        let fact = sentence!("follows {}, which is down and has no slots", Sentence::node(&master.name));
        (master.is_lost && !master.is_added && !master.owns_slots()).then(|| about(fact).cautions(ONLY_COPY))
    });
    first_of(warnings.collect())
}

/// The first few. One more counts the others, and has their nodes.
fn first_of(mut all: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if all.len() > MOST_NAMED + 1 {
        let rest = all.split_off(MOST_NAMED);
        let title = format!("There are {} more such cases", rest.len());
        let more = warning(rest[0].code.clone(), title);
        all.push(more.named_nodes(rest.into_iter().flat_map(|other| other.nodes)));
    }
    all
}

/// For a list that cannot be imported for this reason.
pub(super) fn of_unlisted(replica: &str) -> Diagnostic {
    warning(
        codes::REPLICA_WITHOUT_MASTER,
        format!("{replica} follows a master that the list lacks"),
    )
    .consequence("Lines are missing, or the other nodes have forgotten that master.")
    .cautions(["Do not restart or reset this replica: it may have the only copy of its keys."])
}
