//! What to do about the copies of a cluster that is not known to be down. A start could still overwrite one.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, sentence};

use super::inquiry::Inquiry;
use super::of_real_cluster::Tried;
use crate::advice::change::chore::{Chore, Kind};
use crate::diagnosis::of_real_cluster::Diagnosis;
use crate::diagnosis::rules::{all_stopped, older_than_replica};
use crate::import::facts::imported::Imported;

/// A diagnostic, and its steps.
pub(super) fn find(imported: &Imported<'_>, diagnosis: &Diagnosis) -> Option<(Diagnostic, Tried)> {
    if diagnosis.outage.is_some() {
        return None;
    }
    if let Some(doubt) = diagnosis.only_files.clone() {
        let tried = Tried {
            inquiry: Inquiry::of_all_files(imported),
            further: vec![all_stopped::if_one_runs()],
            ..Tried::default()
        };
        return Some((doubt, tried));
    }
    let found = older_than_replica::find(imported)?;
    let inquiry = Inquiry::of(imported);
    let further = inquiry
        .shortcut()
        .map_or_else(|| keep_masters(imported), |step| vec![step]);
    Some((
        found,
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
    let chores =
        [Kind::Hold, Kind::SaveFiles, Kind::Release].map(|kind| Chore::of(kind, replicas.clone()));
    let steps = chores
        .iter()
        .flatten()
        .map(|chore| NextStep::new(chore.sentence(&|_| false)));
    let option = match replicas[..] {
        [one] => Sentence::node(one),
        _ => "NODE".into(),
    };
    let otherwise = NextStep {
        when: Some("the older writes matter more than those since the restart".into()),
        ..NextStep::new(sentence!("Ask again with --keep {}", option))
    };
    steps.chain([otherwise]).collect()
}
