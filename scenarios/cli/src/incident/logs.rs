//! Collects what the logs show, also for `--at`, `--against` and `--drill`.

use std::path::Path;

use redrill::Drill;
use redrill_node::NodeId;
use redrill_operate::Logged;
use redrill_operate::incident::{
    Incident, IncidentError, Incidents, Knowledge, LastFact, Logs, Names, codes,
};
use redrill_reports::document::{Section, WrittenFile};
use redrill_reports::summary::DrillOutcome;
use redrill_sim::server_lines::words::Ending;
use redrill_sim::words::list;

use super::result::{Found, Used};
use super::{IncidentArguments, sections};
use crate::exit::OrExit;
use crate::{Exit, init};

const SLOWLOG: &str = "slowlog";

/// `drill` is that of `--against`.
pub(super) fn diagnose(
    arguments: &IncidentArguments,
    logs: Logs,
    known: &Knowledge,
    drill: Option<Result<Drill, Exit>>,
) -> Result<Found, IncidentError> {
    let mut found = Found::new("These logs show no outage");
    found.used = used(arguments, &logs);
    let slowlogs = found.used.iter().filter(|used| used.kind == SLOWLOG);
    let slowlogs = Vec::from_iter(slowlogs.map(|used| used.source.clone()));
    let mut incidents = match Incidents::of(logs, known) {
        Err(IncidentError::Unattributed(diagnostic)) => {
            found.diagnostics.push(*diagnostic);
            found.for_json.clone_from(&found.diagnostics);
            found.otherwise = "These lines do not show what was down, or why";
            found
                .basis
                .push("No line could be attributed to a node.".to_owned());
            found.is_unknown = true;
            found.exit = Exit::of(DrillOutcome::Inconclusive);
            return Ok(found);
        }
        incidents => incidents?,
    };
    let (for_files, chosen) = subject(arguments, &incidents)?;
    incidents.use_names(Names::Real);
    let (mut incident, _) = subject(arguments, &incidents)?;
    found.names_in_logs = incidents.real_names();
    if !incident.remarks.is_empty() {
        found.otherwise = "These logs do not show whether there was an outage";
        found.is_unknown = true;
    }
    found.logged = last_moment(&incidents);
    // The logs report it themselves, unless an outage is their subject.
    if incident
        .diagnostics
        .iter()
        .any(|own| own.code == codes::SAVE_FAILED)
    {
        found.logged.retain(|(_, fact)| *fact != Logged::SaveFails);
    }
    found.diagnostics.clone_from(&incident.diagnostics);
    found.basis.push(incident.basis.clone());
    if !slowlogs.is_empty() {
        found
            .basis
            .push(format!("Read SLOWLOG in {}.", list(&slowlogs)));
    }
    found.sections.push(sections::outages(
        incidents.outages(),
        chosen,
        arguments.view.details,
    ));
    found.details = sections::details(&incident);
    let at = arguments.at.as_deref();
    if let Some(Err(exit)) = drill.map(|drill| compare(drill?, &mut incidents, at, &mut found)) {
        found.exit = exit;
    }
    incidents.use_names(Names::OfLogs);
    if let Some(path) = &arguments.drill
        && let Err(exit) = write_drill(&incidents, chosen.map(|_| &for_files), path, &mut found)
    {
        found.exit = found.exit.max(exit);
    }
    incident.trace = for_files.trace;
    found.for_json = for_files.diagnostics;
    found.incident = Some(incident);
    Ok(found)
}

fn used(arguments: &IncidentArguments, logs: &Logs) -> Vec<Used> {
    let names = logs.shown_files(arguments.hide_addresses);
    let slowlogs = logs.slowlogs().iter().map(|file| Used {
        kind: SLOWLOG,
        source: names[*file].clone(),
        lines: None,
    });
    let files = names.iter().cloned().zip(logs.other_text());
    let logs = files
        .filter(|(_, file)| file.log_lines > 0)
        .map(|(source, file)| Used {
            kind: "log",
            source,
            lines: Some(file.log_lines),
        });
    let given = |kind, path: &Path| Used {
        kind,
        source: if arguments.hide_addresses {
            "hidden".to_owned()
        } else {
            path.display().to_string()
        },
        lines: None,
    };
    logs.chain(slowlogs)
        .chain(arguments.nodes.iter().map(|path| given("node-list", path)))
        .chain(
            arguments
                .prediction
                .cluster
                .config
                .iter()
                .map(|path| given("configuration", path)),
        )
        .collect()
}

fn compare(
    drill: Drill,
    incidents: &mut Incidents,
    at: Option<&str>,
    found: &mut Found,
) -> Result<(), Exit> {
    let drill = drill.with_repairs(redrill_operate::add_repair);
    let outcome = drill.simulate(&|_| ()).or_exit(Exit::NothingRan)?;
    let mut with = |names| {
        incidents.use_names(names);
        incidents
            .against(&drill, &outcome.summary, at)
            .or_exit(Exit::InvalidDrill)
    };
    found.comparison_for_json = Some(with(Names::OfLogs)?.diagnostic());
    let prediction = with(Names::Real)?;
    found.exit = Exit::of(prediction.outcome());
    found.prediction = Some(prediction);
    Ok(())
}

/// What is explained, and its index if it is an outage.
fn subject(
    arguments: &IncidentArguments,
    incidents: &Incidents,
) -> Result<(Incident, Option<usize>), IncidentError> {
    let chosen = match &arguments.at {
        Some(time) => match incidents.other_event_at(time)? {
            Some(event) => return Ok((event, None)),
            None => incidents.at(time)?,
        },
        None => incidents.worst(),
    };
    let incident = chosen.map(|index| incidents.explain(index)).transpose()?;
    Ok((incident.unwrap_or_else(|| incidents.overview()), chosen))
}

fn write_drill(
    incidents: &Incidents,
    outage: Option<&Incident>,
    path: &Path,
    found: &mut Found,
) -> Result<(), Exit> {
    let Some(outage) = outage else {
        found
            .basis
            .push("No drill was written, because there is no outage to repeat.".to_owned());
        return Ok(());
    };
    let repetition = incidents.repeat(outage).map_err(|error| {
        Exit::InvalidDrill.because(format!("cannot repeat this incident: {error}"))
    })?;
    init::write_new(path, &repetition.text).or_exit(Exit::Usage)?;
    found.sections.push(Section::of_sentences(
        "The drill that repeats it:",
        repetition.agreement,
    ));
    found.files.push(WrittenFile {
        kind: "drill",
        path: path.display().to_string(),
    });
    Ok(())
}

fn last_moment(incidents: &Incidents) -> Vec<(NodeId, Logged)> {
    let mut all = Vec::new();
    for node in incidents.last_moment() {
        if node.fact == LastFact::Ended(Ending::CannotLoadData) {
            all.push((node.id, Logged::CannotLoad));
        }
        let fact = match node.fact {
            LastFact::DataTooOld => Logged::DataTooOld,
            LastFact::PasswordRefused => Logged::PasswordRefused,
            LastFact::StartedEmpty => Logged::StartedEmpty,
            LastFact::SaveFails => Logged::SaveFails,
            LastFact::ReplacedBy(successor) => Logged::ReplacedBy(successor),
            LastFact::Ended(_) => Logged::Ended,
            LastFact::SavedAtEnd => Logged::SavedAtEnd,
            LastFact::DropsReplicas => Logged::DropsReplicas,
        };
        all.push((node.id, fact));
    }
    all
}
