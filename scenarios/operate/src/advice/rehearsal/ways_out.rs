//! Adds to a rehearsal what to do after a failure, with a script for each. It is for the cluster with the plan applied.

use std::path::PathBuf;

use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::Severity;
use redrill_reports::rehearsal::{Emergency, Rehearsal};

use super::folder::Folder;
use super::{Rehearsals, emergencies, roles_drift};
use crate::diagnosis::rules::all_pods_move;
use redrill::advice::failures::bench::Bench;

/// The scripts of a rehearsal besides its plan are `STEM-1.sh` and so on.
pub const SCRIPT_STEM: &str = "on-the-day";

pub(super) fn add(
    rehearsal: &mut Rehearsal,
    folder: &mut Folder<'_>,
    bench: Bench<'_>,
    (layout, results): &Rehearsals,
) -> Result<(), String> {
    let has_plan = !rehearsal.changes().is_empty();
    let all_pods = emergencies::of_all_pods(bench, layout)?;
    let condition = if has_plan {
        ", with the plan applied"
    } else {
        ""
    };
    for emergency in &mut rehearsal.on_the_day {
        emergency.file = folder.add_script(&mut emergency.advice);
    }
    let mut add = |mut emergency: Emergency| {
        let file = folder.add_script(&mut emergency.advice);
        emergency.file.clone_from(&file);
        emergency.when += condition;
        rehearsal.on_the_day.push(emergency);
        file
    };
    let all_pods = all_pods.and_then(|found| all_pods_move::find(add(found.emergency), found.loss));
    for emergency in emergencies::emergencies(bench, layout, results) {
        add(emergency);
    }
    rehearsal.diagnostics.extend(all_pods);
    add_risks(
        rehearsal,
        folder,
        roles_drift::risks(bench, layout, results),
    );
    Ok(())
}

fn add_risks(
    rehearsal: &mut Rehearsal,
    folder: &mut Folder<'_>,
    risks: Vec<roles_drift::Risk<'_>>,
) {
    let has_plan = !rehearsal.changes().is_empty();
    let condition = if has_plan {
        "with the plan applied, "
    } else {
        ""
    };
    for (index, mut risk) in risks.into_iter().enumerate() {
        let script = risk
            .restore
            .as_mut()
            .and_then(|advice| folder.add_script(advice));
        let severity = if index == 0 && !has_plan {
            Severity::Warning
        } else {
            Severity::Note
        };
        rehearsal
            .diagnostics
            .push(risk.diagnostic(severity, condition, script.as_deref()));
        // A failure that is only like this one leaves other roles.
        let planned = rehearsal
            .plan
            .iter_mut()
            .flat_map(|plan| &mut plan.failures);
        for row in rehearsal.failures.iter_mut().chain(planned) {
            if row.name == *risk.after.name() {
                row.afterwards = Some(risk.of_row(condition));
            }
        }
    }
}

impl Folder<'_> {
    /// Moves the script of some advice into a file, and returns its path.
    fn add_script(&mut self, advice: &mut Advice) -> Option<PathBuf> {
        self.scripts.push(advice.script.take()?);
        Some(
            self.path
                .join(format!("{SCRIPT_STEM}-{}.sh", self.scripts.len())),
        )
    }
}
