//! What to do about the copies of a cluster that is not known to be down. A start could still overwrite one.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};

use super::guard::Guard;
use super::inquiry::Inquiry;
use super::of_real_cluster::Tried;
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::phrases::ask_with;
use crate::diagnosis::rules::older_than_replica;
use crate::import::facts::imported::Imported;

/// A diagnostic, and its steps.
pub(super) fn find(imported: &Imported<'_>, diagnosis: &Diagnosis) -> Option<(Diagnostic, Tried)> {
    if diagnosis.outage.is_some() {
        return None;
    }
    if let Some(doubt) = diagnosis.only_files.clone() {
        return Some((doubt, Tried::of_state_file(imported)));
    }
    let mut warnings = diagnosis.warnings.iter();
    let found = warnings.find(|found| found.code == codes::OLDER_THAN_REPLICA)?;
    let inquiry = Inquiry::of(imported);
    let further = match inquiry.shortcut() {
        // The operator has chosen already, and only the look shows the shard of that node.
        Some(_) if !older_than_replica::has_restarted(imported) => Vec::new(),
        Some(step) => vec![step],
        None => keep_masters(imported),
    };
    Some((
        found.clone(),
        Tried {
            inquiry,
            further,
            ..Tried::default()
        },
    ))
}

/// No replica is known to have all that its master has.
fn keep_masters(imported: &Imported<'_>) -> Vec<NextStep> {
    let replicas = older_than_replica::at_risk(imported);
    let is_at_risk = |node: &usize| replicas.contains(&imported.any_name(*node));
    let mut stopped = Vec::from_iter(imported.outdated().filter(|node| !is_at_risk(node)));
    stopped.extend((0..imported.nodes.len()).filter(is_at_risk));
    let mut steps = Guard::SaveAfterScripts(stopped).steps(imported).concat();
    let when = "the older writes matter more than those since the restart";
    steps.push(ask_with("--keep", &replicas, when.into()));
    steps
}
