//! What a hunt reports about the regressions that have failed.

use std::path::{Path, PathBuf};

use redrill::hunt::{FailedRegression, Group, Hunt, HuntReport, Shrunk};

use super::finding::Finding;
use super::repeat;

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
        let shrunk = Shrunk {
            case,
            alarm,
            tried: 0,
        };
        news.push(Finding::of_regression(hunt.real(), shrunk));
    }
}

/// The drill of a regression that is still broken, as a file.
pub(super) struct DrillFile {
    pub(super) path: PathBuf,
    pub(super) command: String,
    pub(super) text: String,
}

pub(super) fn still_broken(report: &HuntReport, folder: &Path) -> Vec<DrillFile> {
    let failures = report
        .failed_regressions
        .iter()
        .filter(|failure| !failure.is_new);
    let files = failures.zip(1..).map(|(failure, number)| {
        let path = folder.join(format!("regression-{number}.toml"));
        let command = repeat(&path, failure.case.seed, &report.server_arguments);
        let text = format!("# {command}\n\n{}", failure.case.text());
        DrillFile {
            path,
            command,
            text,
        }
    });
    files.collect()
}
