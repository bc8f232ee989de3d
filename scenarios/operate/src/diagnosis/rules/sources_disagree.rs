//! ## sources-disagree
//!
//! Two parts of the input contradict each other, such as lists from different times. Collect them again at one time, or
//! give the address of a node.

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::cluster::{Cluster, Conflict};
use crate::diagnosis::phrases::warning;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::list_doubts::Doubt;

pub(crate) fn of_lists(known: &RealCluster) -> impl Iterator<Item = Diagnostic> {
    known.doubts.iter().filter_map(of_doubt)
}

fn of_doubt(doubt: &Doubt) -> Option<Diagnostic> {
    Some(match doubt {
        Doubt::SeveralLists(count) => warning(
            codes::SOURCES_DISAGREE,
            format!("The text has {count} lists of nodes, and they differ"),
        )
        .consequence(
            "redrill follows the newest one, by epochs and times or else by their order. To \
                 choose, give only one.",
        ),
        Doubt::OnlyInOlderList(address) => warning(
            codes::SOURCES_DISAGREE,
            format!("{address} is only in an older list"),
        )
        .details(["If it has left the cluster, remove it from the drill."]),
        Doubt::TwoMasters(_)
        | Doubt::InventedIds(_)
        | Doubt::StrayLine(_)
        | Doubt::DamagedLine(_)
        | Doubt::LoneNode
        | Doubt::Excerpt
        | Doubt::CutRange(_)
        | Doubt::MissingSlots => return None,
    })
}

pub(crate) fn of_settings(cluster: &Cluster<'_>) -> Vec<Diagnostic> {
    let each = cluster.conflicts.iter().map(|Conflict { key, values }| {
        let values = values.join("\" or \"");
        warning(
            codes::SOURCES_DISAGREE,
            format!("Two sources disagree about {key}: it is \"{values}\""),
        )
    });
    each.collect()
}
