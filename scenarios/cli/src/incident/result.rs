//! Makes one answer of all that was found, and shows it in the terminal, as JSON and on a page.

use std::collections::BTreeMap;

use redrill_operate::Logged;
use redrill_reports::diagnostics::{Answer, Diagnostic, RealNames, codes};
use redrill_reports::document::{Document, Screen, Section, WrittenFile};

use redrill_node::NodeId;
use redrill_operate::incident::{Incident, Prediction};
use redrill_reports::rehearsal::PlacedNode;
use serde::Serialize;

use super::repairs::Untried;
use super::{IncidentArguments, page};
use crate::{Exit, Format, output};

const SCHEMA_VERSION: u32 = 1;

/// Each kind of input adds to it.
pub(super) struct Found {
    /// With the real names of the nodes.
    pub(super) diagnostics: Vec<Diagnostic>,
    /// The same, with the names of drills and logs.
    pub(super) for_json: Vec<Diagnostic>,
    /// That of `prediction`, with those names too.
    pub(super) comparison_for_json: Option<Diagnostic>,
    pub(super) names_in_logs: BTreeMap<NodeId, String>,
    /// The headline if no diagnostic is a problem.
    pub(super) otherwise: &'static str,
    /// Whether the verdict is UNKNOWN then.
    pub(super) is_unknown: bool,
    /// What was read, as sentences.
    pub(super) basis: Vec<String>,
    pub(super) used: Vec<Used>,
    pub(super) sections: Vec<Section>,
    /// Only for `--details`.
    pub(super) details: Vec<Section>,
    pub(super) files: Vec<WrittenFile>,
    /// The course and the lines for the page.
    pub(super) incident: Option<Incident>,
    /// For the picture of the cluster.
    pub(super) nodes: Vec<PlacedNode>,
    /// For the nodes of a list. Those of logs have their names already.
    pub(super) names: RealNames,
    pub(super) prediction: Option<Prediction>,
    /// What is still true at the end of the logs.
    pub(super) logged: Vec<(NodeId, Logged)>,
    pub(super) exit: Exit,
}

/// An input that the answer rests on.
#[derive(Serialize)]
pub(super) struct Used {
    pub(super) kind: &'static str,
    pub(super) source: String,
    pub(super) lines: Option<u64>,
}

#[derive(Serialize)]
struct Json<'a> {
    schema_version: u32,
    diagnostics: Vec<&'a Diagnostic>,
    used: &'a [Used],
}

impl Found {
    pub(super) fn new(otherwise: &'static str) -> Self {
        Self {
            diagnostics: Vec::new(),
            for_json: Vec::new(),
            comparison_for_json: None,
            names_in_logs: BTreeMap::new(),
            otherwise,
            is_unknown: false,
            basis: Vec::new(),
            used: Vec::new(),
            sections: Vec::new(),
            details: Vec::new(),
            files: Vec::new(),
            incident: None,
            nodes: Vec::new(),
            names: RealNames::default(),
            prediction: None,
            logged: Vec::new(),
            exit: Exit::Pass,
        }
    }
}

fn answer(found: &Found, diagnostics: Vec<Diagnostic>) -> Answer {
    let mut answer =
        Answer::new(diagnostics, found.otherwise, found.basis.join(" ")).with_names(&found.names);
    if found.is_unknown && answer.problems().next().is_none() {
        answer.verdict = "UNKNOWN";
    }
    answer
}

/// The steps of an outage follow when its repairs have been tried.
fn print_diagnosis(arguments: &IncidentArguments, found: &Found, is_down: bool) {
    // With `--against`, the comparison is what the user has asked for, and decides the exit code.
    if let Some(prediction) = &found.prediction {
        output::result(&(Document::new([prediction.section()]).text(false) + "\n"));
    }
    let mut diagnostics = found.diagnostics.clone();
    if is_down {
        diagnostics[0].next_steps.clear();
    }
    arguments
        .view
        .print_part(&Screen::new(answer(found, diagnostics)), Screen::opening);
}

pub(super) fn show(
    arguments: &IncidentArguments,
    mut found: Found,
    mut untried: Option<Untried<'_>>,
) -> Exit {
    if let Some(up) = untried.take_if(|untried| !untried.is_down()) {
        up.add_remedies(&mut found, arguments);
    }
    if arguments.format == Format::Human {
        print_diagnosis(arguments, &found, untried.is_some());
    }
    let steps = untried.and_then(|untried| untried.add_to(&mut found, arguments));
    let mut screen = Screen {
        sections: std::mem::take(&mut found.sections),
        details: std::mem::take(&mut found.details),
        files: std::mem::take(&mut found.files),
        ..Screen::new(answer(&found, found.diagnostics.clone()))
    };
    let prediction = found.prediction.as_ref();
    let mut all = screen.answer.diagnostics().iter();
    let has_findings = all.any(|diagnostic| diagnostic.code != codes::UNKNOWN_FACT);
    if has_findings || arguments.out.is_some() || prediction.is_some() {
        match page::write(
            arguments,
            &screen,
            &found.nodes,
            found.incident.as_ref(),
            prediction,
        ) {
            Ok(file) => screen.files.push(file),
            Err(error) => found.exit = found.exit.max(Exit::Usage.because(error)),
        }
    }
    if arguments.format != Format::Human {
        found.for_json.sort_by_key(|diagnostic| diagnostic.severity);
        let json = Json {
            schema_version: SCHEMA_VERSION,
            diagnostics: found
                .for_json
                .iter()
                .chain(&found.comparison_for_json)
                .collect(),
            used: &found.used,
        };
        return found
            .exit
            .max(output::print_as(arguments.format, &json, String::new));
    }
    // The page has them with their outage.
    screen.sections.splice(..0, steps);
    arguments.view.print_part(&screen, Screen::rest);
    found.exit
}
