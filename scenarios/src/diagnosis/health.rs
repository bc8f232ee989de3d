//! What the `INFO` of a node shows about refused commands. No list of nodes has that.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};

use super::troubles::some_of;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::answers::NodeAnswers;

/// For a reply that does not show its sender.
pub(crate) const UNNAMED: &str = "the node that gave INFO";

/// A server can use a little less than `maxmemory` and still refuse most writes.
const FULL: f64 = 0.98;

type Test = fn(&NodeAnswers) -> bool;

pub(crate) fn of_cluster(imported: &Imported<'_>) -> Vec<Diagnostic> {
    let known = imported.known;
    let named = imported
        .nodes
        .iter()
        .filter_map(|named| Some((named.name.as_str(), known.answers.get(&named.node.id)?)));
    let unnamed = known
        .answers_of_unknown_nodes
        .iter()
        .map(|answers| (UNNAMED, answers));
    let mut found = of_nodes(&named.chain(unnamed).collect::<Vec<_>>());
    found.extend(unnamed_without_link(known.answers_of_unknown_nodes.iter()));
    found.extend(busy(imported));
    found
}

fn busy(imported: &Imported<'_>) -> Option<Diagnostic> {
    let answers = &imported.known.answers;
    let nodes = imported.nodes.iter();
    let mut busy = nodes.filter(|named| answers.get(&named.node.id).is_some_and(|own| own.is_busy));
    let names: Vec<_> = busy.clone().map(|named| named.name.as_str()).collect();
    let step = NextStep::new(format!(
        "Send SCRIPT KILL or FUNCTION KILL to {}",
        busy.clone().next()?.with_address()
    ));
    let severity = if busy.any(NamedNode::owns_slots) {
        Severity::Down
    } else {
        Severity::Problem
    };
    let diagnostic = Diagnostic::new(
        severity,
        codes::NODE_BUSY,
        format!("A script blocks {}", some_of(&names)),
    )
    .nodes(names)
    .consequence("Clients get BUSY, and no failover follows.")
    .cautions([
        "If the script has written, only SHUTDOWN NOSAVE ends it. Then start the node only after \
         a replica has taken over.",
    ])
    .next(step);
    Some(diagnostic)
}

/// A replica that the list names gets its state in the drill instead.
pub(crate) fn unnamed_without_link<'a>(
    mut all: impl Iterator<Item = &'a NodeAnswers>,
) -> Option<Diagnostic> {
    all.find(|answers| answers.link_is_up() == Some(false))?;
    let diagnostic = Diagnostic::new(
        Severity::Problem,
        codes::REPLICA_NOT_IN_SYNC,
        "A replica is not in sync with its master",
    )
    .evidence(["INFO has master_link_status:down."])
    .next(NextStep::new(
        "Give `redrill incident` the log of that replica, which has the reason",
    ));
    Some(diagnostic)
}

pub(crate) fn of_nodes(nodes: &[(&str, &NodeAnswers)]) -> Vec<Diagnostic> {
    let found = |code, title: &str, has: Test, refuses: Test| {
        let mut having = nodes.iter().filter(|(_, answers)| has(answers));
        let mut names: Vec<_> = having.clone().map(|(name, _)| *name).collect();
        names.dedup();
        let is_down = having.any(|(_, answers)| answers.is_master() && refuses(answers));
        let severity = if is_down {
            Severity::Down
        } else {
            Severity::Problem
        };
        let diagnostic = Diagnostic::new(severity, code, format!("{title} on {}", some_of(&names)));
        (!names.is_empty())
            .then(|| diagnostic.nodes(names.into_iter().filter(|name| *name != UNNAMED)))
    };
    let failing = found(
        codes::SAVE_FAILS,
        "The last write to the disk failed",
        cannot_save,
        stops_writes,
    )
    .map(|found| {
        found
            .evidence(["INFO has rdb_last_bgsave_status:err or aof_last_write_status:err."])
            .consequence("By default, a master then refuses writes (MISCONF).")
            .cautions(["Do not restart such a node: its files lack the latest writes."])
            .next(NextStep::new(
                "Read the error in its log, and check its disk and free memory",
            ))
    });
    let full = found(
        codes::MEMORY_FULL,
        "maxmemory is reached",
        |answers| uses(answers, FULL),
        |answers| uses(answers, 1.0),
    )
    .map(|found| {
        found
            .consequence("Its maxmemory-policy evicts no key, so it refuses writes (OOM).")
            .next(NextStep::new(
                "Raise maxmemory if the host has room, or delete keys",
            ))
    });
    let loading = found(
        codes::NODE_LOADING,
        "The data are still loading",
        is_loading,
        is_loading,
    )
    .map(|found| {
        found
            .consequence("Until that ends, a node answers LOADING.")
            .next(NextStep::new(
                "Wait: loading_eta_seconds in INFO says how long. A restart begins again",
            ))
    });
    let paused = found(
        codes::WRITES_PAUSED,
        "Clients are paused",
        is_paused,
        is_paused,
    )
    .map(|found| {
        found.next(NextStep::new(
            "See paused_reason in INFO. CLIENT UNPAUSE ends a CLIENT PAUSE",
        ))
    });
    [failing, full, loading, paused]
        .into_iter()
        .flatten()
        .collect()
}

fn cannot_save(answers: &NodeAnswers) -> bool {
    let fields = ["rdb_last_bgsave_status", "aof_last_write_status"];
    fields
        .into_iter()
        .any(|field| answers.field(field) == Some("err"))
}

fn stops_writes(answers: &NodeAnswers) -> bool {
    let setting = |name| answers.settings.stated(name);
    answers.field("aof_last_write_status") == Some("err")
        || setting("stop-writes-on-bgsave-error") == Some("yes")
            && setting("save").is_some_and(|points| !points.is_empty())
}

/// Whether it uses this share of `maxmemory`, and evicts nothing.
fn uses(answers: &NodeAnswers, share: f64) -> bool {
    let not_counted = answers
        .number("mem_not_counted_for_evict")
        .unwrap_or_default();
    let has_no_ttl = answers.lists_keys()
        && answers
            .databases()
            .all(|(_, keys)| keys.contains(",expires=0,"));
    let cannot_evict = answers.field("maxmemory_policy").is_some_and(|policy| {
        policy == "noeviction" || policy.starts_with("volatile") && has_no_ttl
    });
    let sizes = answers
        .number("used_memory")
        .zip(answers.number("maxmemory"));
    answers.field("role") != Some("slave")
        && cannot_evict
        && sizes.is_some_and(|(used, most)| most > 0.0 && used - not_counted >= share * most)
}

fn is_loading(answers: &NodeAnswers) -> bool {
    answers.field("loading") == Some("1")
}

fn is_paused(answers: &NodeAnswers) -> bool {
    answers
        .field("paused_actions")
        .is_some_and(|actions| actions != "none")
}
