//! Writes `report.html`, and the event log beside it.

use std::path::PathBuf;

use redrill_operate::incident::{Evidence, Incident, Prediction};
use redrill_reports::document::{Screen, WrittenFile};
use redrill_reports::html::{IncidentDetails, IncidentReport, LogLine, Statement, incident_page};
use redrill_reports::rehearsal::PlacedNode;
use redrill_reports::summary::command_line;

use super::IncidentArguments;
use crate::files;

pub(super) fn folder(arguments: &IncidentArguments, incident: Option<&Incident>) -> PathBuf {
    let mut name = "incident".to_owned();
    name.extend(incident.map(|incident| format!("-{}", incident.name)));
    // The result with addresses can have the script of a repair, which must stay.
    if arguments.hide_addresses {
        name += "-hidden";
    }
    let default = || PathBuf::from("redrill-out").join(name);
    arguments.out.clone().unwrap_or_else(default)
}

pub(super) fn write(
    arguments: &IncidentArguments,
    screen: &Screen,
    nodes: &[PlacedNode],
    incident: Option<&Incident>,
    prediction: Option<&Prediction>,
) -> Result<WrittenFile, String> {
    let folder = folder(arguments, incident);
    let _lock = files::lock_folder(&folder);
    crate::one_result::begin(&folder);
    let command = if arguments.hide_addresses {
        "redrill incident --hide-addresses LOG...".to_owned()
    } else {
        command_line(&crate::secrets::shown_words())
    };
    let page = match incident {
        Some(incident) => with_logs(screen, nodes, &command, incident, prediction),
        None => incident_page(screen, nodes, &command, None),
    };
    let path = folder.join("report.html");
    files::write_text(&path, &page)?;
    if let Some(incident) = incident {
        files::write_log(&incident.trace, &folder)?;
    }
    Ok(WrittenFile {
        kind: "report",
        path: path.display().to_string(),
    })
}

fn with_logs(
    screen: &Screen,
    nodes: &[PlacedNode],
    command: &str,
    incident: &Incident,
    prediction: Option<&Prediction>,
) -> String {
    let lines = incident.lines.iter().map(|line| LogLine {
        place: line.place.clone(),
        time: line.time.clone(),
        text: line.text.clone(),
    });
    let report = IncidentReport {
        trace: &incident.trace,
        findings: &incident.findings,
        measures: &incident.measures,
        title: &incident.title,
        course: &statements(&incident.course),
        losses: &statements(&incident.losses),
        lines: &lines.collect::<Vec<_>>(),
        command,
    };
    let details = IncidentDetails {
        timeline: incident.timeline.as_ref(),
        remarks: &statements(&incident.remarks),
        warnings: &statements(&incident.warnings),
        read: &incident.read,
        comparison: prediction.map(Prediction::comparison),
    };
    incident_page(screen, nodes, command, Some((&report, &details)))
}

fn statements(all: &[Evidence]) -> Vec<Statement> {
    let statement = |evidence: &Evidence| Statement {
        time: evidence.time.clone(),
        text: evidence.text.clone(),
        is_guess: evidence.is_guess,
        places: evidence.lines.clone(),
    };
    all.iter().map(statement).collect()
}
