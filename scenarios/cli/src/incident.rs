//! `redrill incident`: explains an outage of a real cluster from the logs of its servers.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use redrill::incident::{Evidence, Incident, IncidentError, Incidents, Knowledge, Outage, nodes};
use redrill::reports::html::{IncidentReport, LogLine, Statement, incident_report};
use redrill::reports::summary::command_line;
use redrill::reports::text::{TERMINAL_WIDTH, counted, rough_time, wrapped};
use redrill::sim::words::list;

use super::{Exit, IncidentArguments, files, import, init, output};

/// If there were more outages, only the longest ones are listed.
const MOST_LISTED: usize = 30;

/// Of a longer course, the middle is left out.
const MOST_STATEMENTS: usize = 30;

/// A statement with more lines shows the first ones. The page has all of them.
const MOST_PLACES: usize = 2;

pub(crate) fn incident(arguments: &IncidentArguments) -> Exit {
    let known = match knowledge(arguments) {
        Ok(known) => known,
        Err(exit) => return exit,
    };
    match explain(arguments, &known) {
        Ok(exit) => exit,
        Err(error) => {
            output::error(&error.to_string());
            Exit::InvalidDrill
        }
    }
}

/// Reads the files of `--nodes` and `--config`.
fn knowledge(arguments: &IncidentArguments) -> Result<Knowledge, Exit> {
    let refuse = |bad| {
        output::invalid_drill(&bad);
        Exit::InvalidDrill
    };
    let mut known = Knowledge {
        hides_addresses: arguments.hide_addresses,
        ..Knowledge::default()
    };
    if let Some(path) = &arguments.nodes {
        let shown = path.display().to_string();
        let text = redrill::read_text(path).map_err(refuse)?;
        let cluster = nodes(&text, &shown).map_err(|error| refuse(error.explain(&shown, &text)))?;
        known.nodes = Some(cluster);
    }
    for path in &arguments.config {
        let shown = path.display().to_string();
        let text = import::configuration(path).map_err(refuse)?;
        let added = known.add_settings(&text);
        added.map_err(|error| refuse(error.explain(&shown, &text)))?;
    }
    Ok(known)
}

fn explain(arguments: &IncidentArguments, known: &Knowledge) -> Result<Exit, IncidentError> {
    let incidents = Incidents::read(&arguments.logs, known)?;
    let chosen = match &arguments.at {
        Some(time) => incidents.at(time)?,
        None => incidents.longest(),
    };
    let Some(chosen) = chosen else {
        let (time, nodes) = incidents.covers();
        let text = format!(
            "No outage. The logs of {} from {time} show no time in which a shard was down for a second.",
            counted(nodes as u64, "node")
        );
        output::result(&(wrapped(&text, TERMINAL_WIDTH) + "\n"));
        return Ok(Exit::Pass);
    };
    let incident = incidents.explain(chosen)?;
    let mut text = outages(&incidents, chosen);
    text += &summary(&incident);
    output::result(&text);
    let mut exit = write_page(arguments, &incident);
    if let Some(path) = &arguments.drill {
        exit = exit.max(write_drill(&incidents, &incident, path));
    }
    Ok(exit)
}

/// The list of outages, if there were several.
fn outages(incidents: &Incidents, chosen: usize) -> String {
    let all = incidents.outages();
    if all.len() < 2 {
        return String::new();
    }
    let mut longest: Vec<usize> = (0..all.len()).collect();
    longest.sort_by(|one, other| all[*other].lasted_ms.total_cmp(&all[*one].lasted_ms));
    longest.truncate(MOST_LISTED);
    longest.sort_unstable();
    let mut text = match all.len() > MOST_LISTED {
        true => format!("{} outages. The longest ones:\n", all.len()),
        false => format!("{} outages:\n", all.len()),
    };
    let mut day = String::new();
    for index in longest {
        let outage = &all[index];
        if outage.day() != day {
            day = outage.day();
            let _ = writeln!(text, "  {day}");
        }
        let mark = if index == chosen { '>' } else { ' ' };
        let lasted = rough_time(outage.lasted_ms);
        let _ = writeln!(
            text,
            "{mark} {}  {lasted:>7}  {}",
            outage.time(),
            short(outage)
        );
    }
    text + "--at TIME explains another one than that with the >.\n\n"
}

/// `n1 (n4 took over)`
fn short(outage: &Outage) -> String {
    let shards = match &outage.shards[..] {
        [first, second, third, _, more @ ..] => {
            format!("{first}, {second}, {third} and {} more", more.len() + 1)
        }
        shards => list(shards),
    };
    let end = match &outage.successors[..] {
        _ if outage.is_open => "still down when the logs end".to_owned(),
        [] => "nobody took over".to_owned(),
        successors => format!("{} took over", list(&successors[..successors.len().min(3)])),
    };
    format!("{shards} ({end})")
}

fn summary(incident: &Incident) -> String {
    let mut text = format!("{}\n", title(incident));
    for explanation in &incident.explanations {
        let _ = writeln!(text, "{}", wrapped(explanation, TERMINAL_WIDTH));
    }
    text.push('\n');
    let (first, last) = match incident.course.len().checked_sub(MOST_STATEMENTS) {
        Some(more @ 1..) => {
            let (first, rest) = incident.course.split_at(MOST_STATEMENTS * 2 / 3);
            (first, Some((more, &rest[more..])))
        }
        Some(0) | None => (&incident.course[..], None),
    };
    for statement in first {
        line(&mut text, statement);
    }
    if let Some((more, last)) = last {
        let _ = writeln!(text, "   ({more} more are in the report)");
        for statement in last {
            line(&mut text, statement);
        }
    }
    if !incident.losses.is_empty() {
        text += "\nLost data\n";
    }
    for loss in &incident.losses {
        line(&mut text, loss);
    }
    if !incident.unknown.is_empty() {
        text += "\nNot in the logs\n";
    }
    for unknown in &incident.unknown {
        let unknown = wrapped(unknown, TERMINAL_WIDTH - 2).replace('\n', "\n  ");
        let _ = writeln!(text, "  {unknown}");
    }
    text
}

/// A statement, and the lines that it rests on.
fn line(text: &mut String, statement: &Evidence) {
    let time = match (&statement.time, statement.is_guess) {
        (Some(time), true) => format!("  ~{time}  "),
        (Some(time), false) => format!("   {time}  "),
        (None, _) => "  ".to_owned(),
    };
    let more = statement.lines.len().saturating_sub(MOST_PLACES);
    let mut places = statement.lines[..statement.lines.len() - more].join(" ");
    if more > 0 {
        let _ = write!(places, " +{more}");
    }
    let places = if places.is_empty() {
        places
    } else {
        format!(" [{places}]")
    };
    let indent = " ".repeat(time.len());
    let whole = wrapped(
        &format!("{}{places}", statement.text),
        TERMINAL_WIDTH - time.len(),
    );
    let _ = writeln!(
        text,
        "{time}{}",
        whole.replace('\n', &format!("\n{indent}"))
    );
}

fn title(incident: &Incident) -> String {
    let first = incident
        .course
        .first()
        .and_then(|statement| statement.time.as_deref());
    let time = first.map_or("", |time| time.split('.').next().unwrap_or(time));
    format!("{}, {time}", incident.day())
}

fn write_page(arguments: &IncidentArguments, incident: &Incident) -> Exit {
    let folder = arguments.out.clone();
    let folder = folder.unwrap_or_else(|| {
        PathBuf::from("redrill-out").join(format!("incident-{}", incident.name))
    });
    let _lock = files::lock_folder(&folder);
    match page(arguments, incident, &folder) {
        Ok(path) => {
            output::result(&format!("\nreport  {}\n", path.display()));
            Exit::Pass
        }
        Err(error) => {
            output::error(&error);
            Exit::Usage
        }
    }
}

fn page(
    arguments: &IncidentArguments,
    incident: &Incident,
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
        false => command_line(&std::env::args().collect::<Vec<String>>()),
    };
    let page = incident_report(&IncidentReport {
        trace: &incident.trace,
        findings: &incident.findings,
        measures: &incident.measures,
        title: &title(incident),
        explanations: &incident.explanations,
        course: &incident.course.iter().map(statement).collect::<Vec<_>>(),
        losses: &incident.losses.iter().map(statement).collect::<Vec<_>>(),
        unknown: &incident.unknown,
        lines: &lines.collect::<Vec<_>>(),
        command: &command,
    });
    let path = folder.join("report.html");
    files::write_text(&path, &page)?;
    files::write_log(&incident.trace, folder)?;
    Ok(path)
}

fn write_drill(incidents: &Incidents, incident: &Incident, path: &Path) -> Exit {
    let repetition = match incidents.repeat(incident) {
        Ok(repetition) => repetition,
        Err(error) => {
            output::error(&format!("cannot repeat this incident: {error}"));
            return Exit::InvalidDrill;
        }
    };
    if let Err(error) = init::write_new(path, &repetition.text) {
        output::error(&error);
        return Exit::Usage;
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
