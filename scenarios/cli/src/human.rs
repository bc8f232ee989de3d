//! Formats the results of a drill as text for the terminal: the answer, with `--details` all measures, and the verdict.

use std::path::{Path, PathBuf};

use redrill_reports::diagnostics::{Sentence, Tone};
use redrill_reports::document::{Block, Document, Section, View};
use redrill_reports::summary::{Answer, Asker, Label, RunSummary, Summary};
use redrill_reports::text::grouped;

use crate::files::REPAIR_SCRIPT;
use crate::one_result::has_written;
use crate::output::{Styled, ViewArguments};

/// What a command knows beside the summary.
#[derive(Default)]
pub(crate) struct Context<'a> {
    pub(crate) asker: Asker<'a>,
    /// That of the result. Only the files that were written are named.
    pub(crate) folder: Option<&'a Path>,
    /// The command that opens the worst run.
    pub(crate) lab: Option<String>,
    /// Further sections, which come before the verdict.
    pub(crate) sections: String,
}

pub(crate) fn print(results: &Summary, context: &Context<'_>, arguments: ViewArguments) {
    let view = |color| View {
        details: arguments.details,
        color,
    };
    Styled::new(|style| summary(results, context, view(style.color))).print();
}

pub(crate) fn summary(summary: &Summary, context: &Context<'_>, view: View) -> String {
    let mut answer = summary.answer(context.asker);
    context.add_files(&mut answer, view.details);
    let mut sections = vec![head(summary)];
    sections.extend(answer.sections());
    sections.extend(context.repair(summary, view.details));
    if view.details {
        sections.extend(summary.details());
        sections.push(Section::untitled([hash(summary)]));
    }
    format!(
        "{}{}\n{}",
        Document::new(sections).text(view.color),
        context.sections,
        Document::new([answer.verdict_section()]).text(view.color)
    )
}

impl Context<'_> {
    fn written(&self, name: &str) -> Option<PathBuf> {
        Some(self.folder?.join(name)).filter(|path| has_written(path))
    }

    fn add_files(&self, answer: &mut Answer, details: bool) {
        if let Some(command) = self.lab.as_ref().filter(|_| details) {
            answer.add_line(Label::Lab, command.clone());
        }
        match (self.written("report.html"), details) {
            (Some(report), true) => answer.add_line(Label::Report, report.display().to_string()),
            (Some(report), false) => {
                let line = format!("{}, or add --details", report.display());
                answer.add_line(Label::Report, line);
            }
            (None, false) if self.folder.is_some() => {
                answer.add_line(Label::More, "Add --details.".to_owned());
            }
            (None, false) => answer.add_line(
                Label::More,
                "Add --details, or --out DIR for a report.".to_owned(),
            ),
            (None, true) => {}
        }
    }

    fn repair(&self, summary: &Summary, details: bool) -> Option<Section> {
        let repair = summary.repair()?;
        let file = self.written(REPAIR_SCRIPT);
        let mut section = repair.section(file.as_deref(), details);
        if file.is_none() && repair.script.is_some() {
            section.blocks.push(Block::sentences(format!(
                "For {REPAIR_SCRIPT}, add --out with a new folder. Run the script with --check first."
            )));
        }
        Some(section)
    }
}

fn head(summary: &Summary) -> Section {
    let mut head = Sentence::toned(Tone::Strong, &summary.drill);
    head.extend(summary.question.iter().map(|it| format!(": {it}")));
    Section::untitled([Block::Paragraph(head)])
}

fn hash(summary: &Summary) -> Block {
    let events: usize = summary.runs.iter().map(|run| run.events).sum();
    let events = grouped(events as u64);
    Block::Code(match &summary.runs[..] {
        [run] => {
            let hash = (run.trace_hash).map_or_else(|| "-".to_owned(), |hash| hash.to_string());
            format!("trace   {hash} ({events} events)")
        }
        runs => {
            let (hash, count) = (hash_of_all(runs), runs.len());
            format!("traces  {hash} ({count} runs, {events} events)")
        }
    })
}

/// One hash over the trace hashes of all runs, to compare two results at a glance.
fn hash_of_all(runs: &[RunSummary]) -> String {
    let mut bytes = Vec::new();
    for run in runs {
        bytes.extend(run.seed.to_le_bytes());
        bytes.extend(run.trace_hash.map_or(0, |hash| hash.0).to_le_bytes());
    }
    format!("{:032x}", xxhash_rust::xxh3::xxh3_128(&bytes))
}
