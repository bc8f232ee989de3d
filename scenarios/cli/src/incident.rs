//! `redrill incident`: explains an outage of a real cluster from the logs of its servers.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use redrill::Drill;
use redrill::reports::html::{IncidentDetails, IncidentReport, LogLine, Statement, incident_page};
use redrill::reports::summary::{DrillOutcome, command_line};
use redrill::reports::text::{TERMINAL_WIDTH, rough_time, wrapped};
use redrill::sim::words::list;
use redrill_tools::incident::{
    Evidence, Incident, IncidentError, Incidents, Knowledge, Outage, Prediction, nodes,
};

use super::{Exit, files, import, init, output};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::runbook::PredictionArguments;

/// Explain a real outage from the logs of the servers.
///
/// Prints what was down, since when, for how long, why it took so long, and what was probably lost, with the lines that
/// show it. It also writes a report with a timeline, in redrill-out or in --out.
#[derive(Debug, clap::Args)]
pub(crate) struct IncidentArguments {
    /// The logs of the nodes, or a folder; - reads standard input. One file for each node or one for all, also as kubectl
    /// logs --prefix, docker compose logs and journalctl print them, as JSON or CSV of a log service, and compressed with gzip.
    #[arg(required = true, value_name = "LOG")]
    logs: Vec<PathBuf>,
    /// If there were several outages, explain the one at this time, such as 05:00 or "24 Dec 2026 05:00:36". Otherwise it
    /// is the worst one.
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// The field or column that names the node in an export, if it is none of the usual ones (pod, logStreamName, host, ...).
    #[arg(long, value_name = "NAME")]
    node_field: Option<String>,
    /// The output of CLUSTER NODES, from before or after the incident: for names, open slots, and the cluster of --drill.
    #[arg(long, value_name = "FILE")]
    nodes: Option<PathBuf>,
    /// The settings of the nodes: a redis.conf, or the output of CONFIG GET. Can be given several times.
    #[arg(long, value_name = "redis.conf")]
    config: Vec<PathBuf>,
    /// Write a drill that repeats the incident, to try what would have helped. Existing files are never overwritten.
    #[arg(long, value_name = "DRILL.toml")]
    drill: Option<PathBuf>,
    /// Check whether the logs show what this drill predicts, for example after you followed `redrill runbook`.
    /// The exit code is 100 if they do not.
    #[arg(long, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true, conflicts_with = "hide_addresses")]
    against: Option<PathBuf>,
    #[command(flatten)]
    prediction: PredictionArguments,
    /// Leave out addresses, host names, clients and the names of nodes and files, so that you can show the page to others.
    #[arg(long)]
    hide_addresses: bool,
    /// The folder for the output files.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// If there were more outages, only the longest ones are listed.
const MOST_LISTED: usize = 30;

/// Of a longer course, the middle is left out.
const MOST_STATEMENTS: usize = 30;

/// The same for what is remarkable at other times.
const MOST_REMARKS: usize = 9;

/// A statement with more lines shows the first ones. The page has all of them.
const MOST_PLACES: usize = 2;

pub(crate) fn incident(arguments: &IncidentArguments) -> Result<Exit, Exit> {
    let mut known = knowledge(arguments)?;
    if arguments.against.is_none() && arguments.prediction.are_given() {
        return Err(
            Exit::Usage.because("--cluster, --set and --seeds are for the drill of --against")
        );
    }
    // The logs are explained even if the drill is invalid.
    let drill = (arguments.against.as_ref()).map(|path| arguments.prediction.read(path));
    if let Some(Ok(drill)) = &drill {
        known.add_drill(drill);
    }
    let explained = Incidents::read(&arguments.logs, &known).and_then(|incidents| {
        let subject = subject(arguments, &incidents)?;
        let compared = drill.map(|drill| compare(&drill?, &incidents, arguments.at.as_deref()));
        let (prediction, exit) = match compared.transpose() {
            Ok(Some(it)) => (Some(it.clone()), Exit::of(it.outcome())),
            Ok(None) => (None, Exit::Pass),
            Err(exit) => (None, exit),
        };
        Ok(exit.max(explain(
            arguments,
            &incidents,
            &subject,
            prediction.as_ref(),
        )))
    });
    explained.map_err(|error| refuse(&error))
}

fn refuse(error: &IncidentError) -> Exit {
    output::error(&error.to_string());
    match error {
        IncidentError::Mixed(_) => Exit::of(DrillOutcome::Inconclusive),
        IncidentError::Unreadable { .. }
        | IncidentError::NoServer
        | IncidentError::Sentinel
        | IncidentError::SingleServer
        | IncidentError::NoTime(_) => Exit::InvalidDrill,
    }
}

/// Reads the files of `--nodes` and `--config`.
fn knowledge(arguments: &IncidentArguments) -> Result<Knowledge, Exit> {
    let mut known = Knowledge {
        hides_addresses: arguments.hide_addresses,
        node_field: arguments.node_field.clone(),
        ..Knowledge::default()
    };
    if let Some(path) = &arguments.nodes {
        let shown = path.display().to_string();
        let text = redrill::read_text(path)?;
        let cluster = nodes(&text, &shown).map_err(|error| error.explain(&shown, &text))?;
        known.nodes = Some(cluster);
    }
    for path in &arguments.config {
        let shown = path.display().to_string();
        let text = import::configuration(path)?;
        let added = known.add_settings(&text);
        added.map_err(|error| error.explain(&shown, &text))?;
    }
    Ok(known)
}

/// `--against`
fn compare(drill: &Drill, incidents: &Incidents, at: Option<&str>) -> Result<Prediction, Exit> {
    let outcome = drill.run_with(|_| ()).or_exit(Exit::NothingRan)?;
    let prediction = incidents.against(drill, &outcome.summary, at);
    let prediction = prediction.map_err(|error| refuse(&error))?;
    output::result(&(prediction.text() + "\n"));
    Ok(prediction)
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
    let incident = chosen.map(|it| incidents.explain(it)).transpose()?;
    Ok((incident.unwrap_or_else(|| incidents.overview()), chosen))
}

fn explain(
    arguments: &IncidentArguments,
    incidents: &Incidents,
    (incident, chosen): &(Incident, Option<usize>),
    prediction: Option<&Prediction>,
) -> Exit {
    output::result(&(outages(incidents, *chosen) + &summary(incident)));
    if arguments.drill.is_some() && chosen.is_none() {
        output::result("\nNo drill was written, because there is no outage to repeat.\n");
    }
    let is_empty = chosen.is_none() && incident.remarks.is_empty() && incident.warnings.is_empty();
    if is_empty && arguments.out.is_none() && prediction.is_none() {
        return Exit::Pass;
    }
    let exit = write_page(arguments, incident, prediction);
    match arguments.drill.as_ref().filter(|_| chosen.is_some()) {
        Some(path) => exit.max(write_drill(incidents, incident, path)),
        None => exit,
    }
}

/// The list of outages, if there were others than the one that is explained.
fn outages(incidents: &Incidents, chosen: Option<usize>) -> String {
    let all = incidents.outages();
    if all.len() == usize::from(chosen.is_some()) {
        return String::new();
    }
    let mut longest: Vec<usize> = (0..all.len()).collect();
    longest.sort_by(|one, other| all[*other].lasted_ms.total_cmp(&all[*one].lasted_ms));
    longest.sort_by_key(|index| Some(*index) != chosen);
    longest.truncate(MOST_LISTED);
    longest.sort_unstable();
    let mut text = match all.len() > MOST_LISTED {
        true => format!(
            "{} outages. The longest ones, and how long they lasted at least:\n",
            all.len()
        ),
        false if all.len() == 1 => {
            "1 outage at another time, and how long it lasted at least:\n".to_owned()
        }
        false => format!(
            "{} outages, and how long they lasted at least:\n",
            all.len()
        ),
    };
    let mut day = String::new();
    for index in longest {
        let outage = &all[index];
        if outage.day() != day {
            day = outage.day();
            let _ = writeln!(text, "  {day}");
        }
        let mark = if Some(index) == chosen { '>' } else { ' ' };
        let lasted = match outage.lasted_ms > 0.0 {
            true => rough_time(outage.lasted_ms),
            false => "unknown".to_owned(),
        };
        text += &hanging(
            &format!("{mark} {}  {lasted:>7}  ", outage.time()),
            &short(outage),
        );
    }
    text + match chosen {
        Some(_) => "--at TIME explains another one than that with the >.\n\n",
        None => "\n",
    }
}

/// `n1 (n4 took over)`
fn short(outage: &Outage) -> String {
    let shards = match &outage.shards[..] {
        [first, second, third, _, more @ ..] => {
            format!("{first}, {second}, {third} and {} more", more.len() + 1)
        }
        shards => list(shards),
    };
    match &outage.successors[..] {
        _ if outage.is_open => format!("{shards} (the logs do not show the end)"),
        [] => shards,
        successors => format!(
            "{shards} ({} took over)",
            list(&successors[..successors.len().min(3)])
        ),
    }
}

fn summary(incident: &Incident) -> String {
    let mut text = format!("{}\n", incident.title);
    for explanation in &incident.explanations {
        text += &hanging("", explanation);
    }
    let sentences = |all: &[String]| all.iter().map(|it| hanging("- ", it)).collect::<String>();
    let (remarkable, most_remarks) = match incident.course[..] {
        [] => ("Remarkable\n", MOST_STATEMENTS),
        _ => ("Remarkable at other times\n", MOST_REMARKS),
    };
    for (title, lines) in [
        ("", statements(&incident.course, MOST_STATEMENTS)),
        ("Lost data\n", statements(&incident.losses, MOST_REMARKS)),
        ("Not in the logs\n", sentences(&incident.unknown)),
        (remarkable, statements(&incident.remarks, most_remarks)),
        (
            "Warnings that redrill does not know\n",
            statements(&incident.warnings, MOST_REMARKS),
        ),
        ("Read\n", sentences(&incident.read)),
    ] {
        if !lines.is_empty() {
            let _ = write!(text, "\n{title}{lines}");
        }
    }
    text
}

/// Of more than `most` statements, the middle is left out.
fn statements(all: &[Evidence], most: usize) -> String {
    let lines = |part: &[Evidence]| part.iter().map(line).collect::<String>();
    match all.len().checked_sub(most) {
        Some(more @ 1..) => {
            let (first, rest) = all.split_at(most * 2 / 3);
            format!(
                "{}   ({more} more are in the report)\n{}",
                lines(first),
                lines(&rest[more..])
            )
        }
        Some(0) | None => lines(all),
    }
}

/// A statement, and the lines that it rests on.
fn line(statement: &Evidence) -> String {
    let more = statement.lines.len().saturating_sub(MOST_PLACES);
    let mut places = statement.lines[..statement.lines.len() - more].join(" ");
    if more > 0 {
        let _ = write!(places, " +{more}");
    }
    let places = match (places.is_empty(), statement.is_guess) {
        (true, _) => places,
        (false, true) => format!(" [follows from {places}]"),
        (false, false) => format!(" [{places}]"),
    };
    let time = statement.time.as_ref().map(|time| format!("   {time}  "));
    hanging(
        time.as_deref().unwrap_or("- "),
        &format!("{}{places}", statement.text),
    )
}

/// A text whose lines all begin behind `start`.
fn hanging(start: &str, text: &str) -> String {
    let text = wrapped(text, TERMINAL_WIDTH - start.len());
    format!(
        "{start}{}\n",
        text.replace('\n', &format!("\n{}", " ".repeat(start.len())))
    )
}

fn write_page(
    arguments: &IncidentArguments,
    incident: &Incident,
    prediction: Option<&Prediction>,
) -> Exit {
    let folder = arguments.out.clone();
    let folder = folder.unwrap_or_else(|| {
        PathBuf::from("redrill-out").join(format!("incident-{}", incident.name))
    });
    let _lock = files::lock_folder(&folder);
    let path = page(arguments, incident, prediction, &folder);
    let text = path.map(|path| format!("\nreport  {}\n", path.display()));
    output::print_result(text, Exit::Usage)
}

fn page(
    arguments: &IncidentArguments,
    incident: &Incident,
    prediction: Option<&Prediction>,
    folder: &Path,
) -> Result<PathBuf, String> {
    let statement = |it: &Evidence| Statement {
        time: it.time.clone(),
        text: it.text.clone(),
        is_guess: it.is_guess,
        places: it.lines.clone(),
    };
    let lines = incident.lines.iter().map(|it| LogLine {
        place: it.place.clone(),
        time: it.time.clone(),
        text: it.text.clone(),
    });
    let command = match arguments.hide_addresses {
        true => "redrill incident --hide-addresses LOG...".to_owned(),
        false => command_line(&crate::secrets::shown_words()),
    };
    let report = IncidentReport {
        trace: &incident.trace,
        findings: &incident.findings,
        measures: &incident.measures,
        title: &incident.title,
        explanations: &incident.explanations,
        course: &incident.course.iter().map(statement).collect::<Vec<_>>(),
        losses: &incident.losses.iter().map(statement).collect::<Vec<_>>(),
        unknown: &incident.unknown,
        lines: &lines.collect::<Vec<_>>(),
        command: &command,
    };
    let details = IncidentDetails {
        timeline: incident.timeline.as_ref(),
        remarks: &incident.remarks.iter().map(statement).collect::<Vec<_>>(),
        warnings: &incident.warnings.iter().map(statement).collect::<Vec<_>>(),
        read: &incident.read,
        comparison: prediction.map(Prediction::comparison),
    };
    let page = incident_page(&report, &details);
    let path = folder.join("report.html");
    files::write_text(&path, &page)?;
    files::write_log(&incident.trace, folder)?;
    Ok(path)
}

fn write_drill(incidents: &Incidents, incident: &Incident, path: &Path) -> Exit {
    let repetition = match incidents.repeat(incident) {
        Ok(repetition) => repetition,
        Err(error) => {
            return Exit::InvalidDrill.because(format!("cannot repeat this incident: {error}"));
        }
    };
    if let Err(error) = init::write_new(path, &repetition.text) {
        return Exit::Usage.because(error);
    }
    let mut text = format!("drill   {}\n", path.display());
    for sentence in &repetition.agreement {
        let _ = writeln!(
            text,
            "{}",
            wrapped(&format!("  {sentence}"), TERMINAL_WIDTH)
        );
    }
    output::result(&text);
    Exit::Pass
}
