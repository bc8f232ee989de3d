//! What a hunt reports about the regressions that have failed.

use redrill::hunt::{FailedRegression, Group, Hunt, HuntReport, Shrunk};

use super::finding::Finding;

/// Adds the alarms that no entry is about to `news`, so that they get their own entries.
pub(super) fn add_new_alarms(hunt: &Hunt, report: &mut HuntReport, news: &mut Vec<Finding>) {
    for FailedRegression {
        case,
        alarm,
        is_new,
    } in report.failed_regressions.clone()
    {
        if !is_new || news.iter().any(|finding| finding.is_about(&alarm)) {
            continue;
        }
        report.hunted.groups.push(Group {
            alarm: alarm.clone(),
            seeds: vec![case.seed],
            cause: None,
        });
        let seeds = [case.seed];
        let shrunk = Shrunk {
            case,
            alarm,
            tried: 0,
        };
        let note = "this alarm is new, and the drill of a regression has raised it".to_owned();
        news.push(Finding::on(hunt.real(), shrunk, &seeds, note));
    }
}
