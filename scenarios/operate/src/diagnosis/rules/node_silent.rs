//! ## node-silent
//!
//! A list has a node that does not answer. `fail?` is the suspicion of one node, `fail` the agreement of most masters, and
//! `disconnected` a missing connection on the cluster bus. One list cannot show which side is cut off.

use redrill_node::NodeFlags;
use redrill_reports::diagnostics::{Diagnostic, Severity, codes, sentence};
use redrill_reports::text::rough_time;

use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::lost_nodes;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Silence {
    NoAddress,
    Failed,
    Suspected,
    Disconnected,
    /// It has only just gone silent, so no list has a flag for it yet.
    NoAnswer,
}

impl Silence {
    const ALL: [Self; 5] = [
        Self::NoAddress,
        Self::Failed,
        Self::Suspected,
        Self::Disconnected,
        Self::NoAnswer,
    ];

    fn of(named: &NamedNode, imported: &Imported<'_>) -> Option<Self> {
        Self::ALL.into_iter().find(|silence| match silence {
            _ if named.is_added => false,
            Self::NoAddress => named.has(NodeFlags::NOADDR),
            Self::Failed => named.has(NodeFlags::FAIL),
            Self::Suspected => named.has(NodeFlags::PFAIL),
            Self::NoAnswer => {
                imported.known.asked.is_some()
                    && named.node.ping_sent_ms > 0
                    && !lost_nodes::is_known_to_run(named, imported.known)
            }
            Self::Disconnected => lost_nodes::is_disconnected(named, imported.known),
        })
    }

    const fn words(self) -> &'static str {
        match self {
            Self::NoAddress => "another node answers at the old address (noaddr)",
            Self::Failed => "marked as failed (fail)",
            Self::Suspected => "suspected to be down (fail?)",
            Self::NoAnswer => "no answer to redrill, nor to the last ping",
            Self::Disconnected => "no link on the cluster bus (disconnected)",
        }
    }
}

pub(crate) fn find(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for silence in Silence::ALL {
        let nodes = imported.nodes.iter();
        let nodes: Vec<_> = nodes
            .filter(|named| Silence::of(named, imported) == Some(silence))
            .collect();
        if nodes.is_empty() {
            continue;
        }
        let names = |is_meant: &dyn Fn(&NamedNode) -> bool| {
            let meant = nodes.iter().filter(|named| is_meant(named));
            some_of(&meant.map(|named| named.name.as_str()).collect::<Vec<_>>())
        };
        let times = nodes
            .iter()
            .map(|named| lost_nodes::silent_ms(named, imported.known));
        let since = times
            .min()
            .flatten()
            .filter(|ms| *ms >= 1000)
            .map(|ms| format!(", and no answer for at least {}", rough_time(ms as f64)));
        let title = sentence!(
            "{}: {}{}",
            names(&|_| true),
            silence.words(),
            since.unwrap_or_default()
        );
        let mut silent =
            warning(codes::NODE_SILENT, title).nodes(nodes.iter().map(|named| &named.name));
        let doubtful = names(&|named| {
            named.owns_slots()
                && !named.is_lost
                && !lost_nodes::is_known_to_run(named, imported.known)
        });
        if !doubtful.is_empty() {
            let consequence = sentence!(
                "The results assume that this passes. Otherwise the slots of {} are down until a replica \
                 takes over, and other failovers have fewer votes.",
                doubtful
            );
            silent = silent
                .consequence(consequence)
                .next(imported.known.ask_all("Look again"));
        } else if silence == Silence::NoAnswer && nodes.iter().any(|named| !named.is_lost) {
            let step = "Look again after the node-timeout, and before you start a node";
            silent = silent.next(imported.known.ask_all(step));
        }
        let has_all_masters = imported.unowned_slots().is_empty();
        let owners = names(&|named| {
            named.owns_slots() && (named.has(NodeFlags::FAIL) || named.is_lost && has_all_masters)
        });
        // A part of a list gets no diagnosis, but it proves this much.
        if imported.known.is_partial() && !owners.is_empty() {
            silent.severity = Severity::Down;
            silent = silent.consequence(sentence!(
                "In this list, no replica has taken over the slots of {}.",
                owners
            ));
        }
        warnings.push(silent);
    }
    warnings
}
