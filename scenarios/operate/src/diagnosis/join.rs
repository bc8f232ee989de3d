//! Joins diagnostics that have one cause. An import and a rehearsal each notice a dead node, and people should read it once.

use redrill_reports::diagnostics::{Code, Diagnostic, Severity, codes, sentence};

/// The outages of which silent nodes and broken links are a part.
const OF_LOST_NODES: [Code; 5] = [
    codes::NO_QUORUM,
    codes::MASTER_DOWN,
    codes::MASTER_HANGS,
    codes::ADDRESS_REUSED,
    codes::CLUSTER_DOWN,
];

/// Sorts the diagnostics, and makes each symptom a part of its cause.
#[must_use]
pub fn join(mut all: Vec<Diagnostic>) -> Vec<Diagnostic> {
    // Keys that only a replica has can be gone within seconds.
    all.sort_by_key(|diagnostic| {
        (
            diagnostic.severity,
            ![codes::REPLICA_HAS_MORE_KEYS, codes::OLDER_THAN_REPLICA].contains(&diagnostic.code),
        )
    });
    let mut joined: Vec<Diagnostic> = Vec::new();
    for next in all {
        let is_same = |known: &&mut Diagnostic| {
            next.severity == Severity::Warning
                && known.code == next.code
                && known.title == next.title
        };
        // An import and its drill can show the same problem, and the first has the repairs.
        if next.severity.is_problem()
            && joined.iter().any(|known| {
                known.code == next.code
                    && (known.title == next.title
                        || next.severity == Severity::Down && next.nodes.is_empty())
            })
        {
            continue;
        }
        if let Some(same) = joined.iter_mut().find(is_same) {
            let sentences = same.consequence.take().into_iter().chain(next.consequence);
            same.consequence = sentences.reduce(|first, second| sentence!("{} {}", first, second));
        } else if let Some(cause) = joined.iter_mut().find(|cause| explains(cause, &next)) {
            add(next, cause);
        } else {
            joined.push(next);
        }
    }
    joined
}

fn explains(cause: &Diagnostic, symptom: &Diagnostic) -> bool {
    let has_nodes = symptom.nodes.iter().all(|node| cause.nodes.contains(node));
    let is_outage = OF_LOST_NODES.contains(&cause.code);
    if symptom.severity <= cause.severity || !cause.severity.is_problem() {
        false
    } else if symptom.code == codes::NODE_SILENT {
        is_outage || has_nodes && cause.code == codes::NODE_DOWN
    } else if [codes::NODE_DOWN, codes::SLOTS_WITHOUT_OWNER].contains(&symptom.code) {
        is_outage || cause.code == symptom.code
    } else if symptom.code == codes::REPLICA_NOT_IN_SYNC && symptom.severity == Severity::Warning {
        is_outage
            || has_nodes
                && [codes::MISSING_MASTERAUTH, codes::REPLICA_NOT_IN_SYNC].contains(&cause.code)
    } else {
        let once = [
            codes::MISSING_MASTERAUTH,
            codes::OPEN_SLOTS,
            codes::NODES_DISAGREE,
        ];
        cause.code == symptom.code && once.contains(&cause.code)
    }
}

/// The cause has the tried steps. But no command repairs a network, so only the symptom has that step.
fn add(symptom: Diagnostic, cause: &mut Diagnostic) {
    if symptom.code == codes::NODE_SILENT && cause.copies.is_empty() {
        cause.evidence.push(sentence!("{}.", symptom.title));
    } else {
        cause.details.push(sentence!("{}.", symptom.title));
    }
    cause.details.extend(symptom.evidence);
    cause.evidence.extend(symptom.consequence);
    cause.details.extend(symptom.details);
    cause.cautions.extend(symptom.cautions);
    if symptom.code == codes::NODES_DISAGREE {
        cause.next_steps.splice(..0, symptom.next_steps);
        cause.nodes.extend(symptom.nodes);
    }
}
