//! An answer in the terminal: the verdict, the problems, the tables of the command, the open questions, and the files.

mod outage;

use super::{Answer, Diagnostic, NextStep, RealNames, Sentence, Severity, sentence};
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, paint, wrapped};

/// Without `--details`, the rest of each list is counted.
const MOST_EVIDENCE: usize = 4;
const MOST_CHANGES: usize = 4;
const MOST_QUESTIONS: usize = 3;

/// Later diagnostics are shown without their evidence.
const MOST_WITH_EVIDENCE: usize = 3;

/// ANSI codes.
const BOLD: &str = "bold";
const RED: &str = "red.bold";
const GREEN: &str = "green.bold";
const YELLOW: &str = "yellow.bold";

#[derive(Clone, Copy, Debug, Default)]
pub struct View {
    /// `--details`
    pub details: bool,
    pub color: bool,
}

/// All that a command prints.
#[derive(Clone, Debug)]
pub struct Screen {
    pub answer: Answer,
    /// They stand between the problems and the open questions.
    pub sections: Vec<Section>,
    /// Only for `--details`.
    pub details: Vec<Section>,
    pub files: Vec<WrittenFile>,
}

/// It is left out if it has no blocks.
#[derive(Clone, Debug)]
pub struct Section {
    /// It may be empty.
    pub title: Sentence,
    pub blocks: Vec<Block>,
}

#[derive(Clone, Debug)]
pub enum Block {
    /// Without indentation.
    Paragraph(Sentence),
    Sentences(Sentence),
    /// All lines of the text begin behind the label, such as a time.
    Item {
        label: String,
        text: Sentence,
    },
    Step(NextStep),
    /// With the label that the steps of a diagnostic have.
    Next(NextStep),
    /// The steps that end an outage, with their title.
    Way(Vec<NextStep>),
    Numbered(Vec<NextStep>),
    /// What to type.
    Command(String),
    /// Lines that have their indentation and line ends, such as a table.
    Lines(String),
}

#[derive(Clone, Debug)]
pub struct WrittenFile {
    /// Such as `report`.
    pub kind: &'static str,
    pub path: String,
}

impl Block {
    #[must_use]
    pub fn paragraph(text: impl Into<Sentence>) -> Self {
        Self::Paragraph(text.into())
    }

    #[must_use]
    pub fn sentences(text: impl Into<Sentence>) -> Self {
        Self::Sentences(text.into())
    }
}

impl Section {
    #[must_use]
    pub fn new(title: impl Into<Sentence>, blocks: impl IntoIterator<Item = Block>) -> Self {
        Self {
            title: title.into(),
            blocks: blocks.into_iter().collect(),
        }
    }

    #[must_use]
    pub fn of_sentences(
        title: &str,
        sentences: impl IntoIterator<Item = impl Into<Sentence>>,
    ) -> Self {
        Self::new(title, sentences.into_iter().map(Block::sentences))
    }

    /// With the names of the drill.
    #[must_use]
    pub fn text(&self, view: View) -> String {
        let names = RealNames::default();
        let mut out = Writer::new(view, &names);
        out.section(self);
        out.text
    }
}

impl Screen {
    #[must_use]
    pub const fn new(answer: Answer) -> Self {
        Self {
            answer,
            sections: Vec::new(),
            details: Vec::new(),
            files: Vec::new(),
        }
    }

    /// With the legend in its details. A table has its layout already, so it must have got its names before.
    #[must_use]
    pub fn with_real_names(mut self, names: &RealNames) -> Self {
        self.answer.names.clone_from(names);
        self.details
            .push(Section::new("", names.legend().map(Block::paragraph)));
        self
    }

    #[must_use]
    pub fn text(&self, view: View) -> String {
        self.opening(view) + &self.rest(view)
    }

    /// The verdict and the problems. A command can print them before it has the [rest](Self::rest).
    #[must_use]
    pub fn opening(&self, view: View) -> String {
        let mut out = Writer::new(view, &self.answer.names);
        let outage = self.answer.outage();
        match outage {
            Some((impact, outage)) => out.outage(self.answer.verdict, impact, outage),
            None => out.verdict(&self.answer),
        }
        let proved = self.proved().skip(outage.iter().len());
        for (index, diagnostic) in proved.filter(|found| !self.folds(found, view)).enumerate() {
            out.diagnostic(diagnostic, index < MOST_WITH_EVIDENCE);
        }
        if let Some((_, outage)) = outage {
            out.way(&outage.next_steps);
        }
        out.text
    }

    fn proved(&self) -> impl Iterator<Item = &Diagnostic> {
        let all = self.answer.diagnostics().iter();
        all.filter(|diagnostic| diagnostic.severity < Severity::Question)
    }

    /// Beside the choice of a copy, other advice could be taken for a step of the repair.
    fn folds(&self, diagnostic: &Diagnostic, view: View) -> bool {
        let mut outage = self.answer.outage().into_iter();
        !view.details
            && diagnostic.is_minor()
            && outage.any(|(_, outage)| !outage.copies.is_empty())
    }

    #[must_use]
    pub fn rest(&self, view: View) -> String {
        let mut out = Writer::new(view, &self.answer.names);
        for section in &self.sections {
            out.section(section);
        }
        out.questions(&self.answer);
        for note in self.answer.with_severity(Severity::Note) {
            if view.details || !note.cautions.is_empty() {
                out.diagnostic(note, false);
            }
        }
        if view.details && self.answer.outage().is_some() {
            out.paragraph();
            out.hanging("", &self.answer.basis);
        }
        for section in self.details.iter().filter(|_| view.details) {
            out.section(section);
        }
        out.footer(self);
        if !out.text.is_empty() {
            out.text.insert(0, '\n');
        }
        out.text
    }
}

struct Writer<'a> {
    view: View,
    names: &'a RealNames,
    text: String,
}

impl<'a> Writer<'a> {
    const fn new(view: View, names: &'a RealNames) -> Self {
        Self {
            view,
            names,
            text: String::new(),
        }
    }

    fn paragraph(&mut self) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
    }

    fn paint(&self, code: &str, text: &str) -> String {
        paint(self.view.color, code, text)
    }

    /// All lines of `text` begin behind `start`.
    fn hanging(&mut self, start: &str, text: impl Into<Sentence>) {
        let text = text.into().shown(self.names);
        let columns = console::measure_text_width(start);
        let lines = wrapped(&text, TERMINAL_WIDTH.saturating_sub(columns));
        let lines = lines.replace('\n', &format!("\n{}", " ".repeat(columns)));
        self.text += &format!("{start}{lines}\n");
    }

    /// The first items, and the number of the others. One more item is no longer than the line that would count it.
    fn select<'t, T>(&self, all: &'t [T], most: usize) -> (&'t [T], usize) {
        if self.view.details || all.len() <= most + 1 {
            (all, 0)
        } else {
            (&all[..most], all.len() - most)
        }
    }

    fn first_of(&mut self, indent: &str, all: &[Sentence], most: usize) {
        let (shown, more) = self.select(all, most);
        for line in shown {
            self.hanging(indent, line);
        }
        if more > 0 {
            self.hanging(indent, format!("and {more} more"));
        }
    }

    fn cautions(&mut self, indent: &str, cautions: &[Sentence]) {
        let start = format!("{indent}{} ", self.paint(YELLOW, "!"));
        for caution in cautions {
            self.hanging(&start, caution);
        }
    }

    fn details(&mut self, indent: &str, details: &[Sentence]) {
        if self.view.details {
            for sentences in details {
                self.hanging(indent, sentences);
            }
        }
    }

    fn verdict(&mut self, answer: &Answer) {
        let worst = answer.diagnostics().first();
        let colour = colour(worst.map_or(Severity::Note, |worst| worst.severity));
        let start = format!("{}  ", self.paint(colour, answer.verdict));
        self.hanging(&start, answer.counts());
        if answer.problems().next().is_none() {
            self.hanging("", sentence!("{}.", answer.otherwise));
        }
        self.hanging("", &answer.basis);
    }

    fn diagnostic(&mut self, diagnostic: &Diagnostic, has_room: bool) {
        self.paragraph();
        let label = format!("{}:", label(diagnostic));
        let head = format!(
            "{} {}",
            self.paint(colour(diagnostic.severity), &label),
            self.paint(BOLD, &diagnostic.title.shown(self.names))
        );
        let lines = wrapped(&head, TERMINAL_WIDTH);
        let (first, rest) = lines.split_once('\n').unwrap_or((&lines, ""));
        self.text += &format!("{first}\n");
        if !rest.is_empty() {
            self.hanging("    ", rest.replace('\n', " "));
        }
        if has_room || self.view.details {
            self.first_of("  ", &diagnostic.evidence, MOST_EVIDENCE);
        }
        if let Some(consequence) = &diagnostic.consequence {
            self.hanging("  ", consequence);
        }
        self.copies("    ", &diagnostic.copies);
        self.details("  ", &diagnostic.details);
        self.cautions("  ", &diagnostic.cautions);
        if !diagnostic.copies.is_empty() {
            return self.numbered(&diagnostic.next_steps, "  ");
        }
        for step in &diagnostic.next_steps {
            self.next(step);
        }
    }

    fn next(&mut self, step: &NextStep) {
        self.step(&format!("  {} ", self.paint(BOLD, "next:")), step);
    }

    fn step(&mut self, start: &str, step: &NextStep) {
        self.step_at(start, "    ", step);
    }

    /// Cautions come before the commands, and a command stays in one line so that it can be copied.
    fn step_at(&mut self, start: &str, indent: &str, step: &NextStep) {
        self.hanging(start, step.sentence());
        self.cautions(indent, &step.cautions);
        self.details(indent, &step.details);
        self.first_of(&format!("{indent}  "), &step.changes, MOST_CHANGES);
        for command in &step.commands {
            self.text += &format!("{indent}$ {command}\n");
        }
    }

    fn section(&mut self, section: &Section) {
        if section.blocks.is_empty() {
            return;
        }
        self.paragraph();
        if !section.title.is_empty() {
            self.hanging("", &section.title);
        }
        for block in &section.blocks {
            match block {
                Block::Paragraph(text) => self.hanging("", text),
                Block::Sentences(text) => self.hanging("  ", text),
                Block::Item { label, text } => self.hanging(&format!("  {label} "), text),
                Block::Step(step) => self.step("  ", step),
                Block::Next(step) => self.next(step),
                Block::Way(steps) => self.way(steps),
                Block::Numbered(steps) => self.numbered(steps, ""),
                Block::Command(line) => self.text += &format!("  $ {line}\n"),
                Block::Lines(lines) => self.text += lines,
            }
        }
    }

    fn questions(&mut self, answer: &Answer) {
        let questions: Vec<_> = answer.with_severity(Severity::Question).collect();
        if questions.is_empty() {
            return;
        }
        self.paragraph();
        self.hanging("", "The input does not show:");
        let inquiry = answer.best_inquiry();
        let first = self.select(&questions, MOST_QUESTIONS).0.len();
        let mut more = 0;
        for (index, question) in questions.iter().enumerate() {
            if index < first || !question.cautions.is_empty() {
                self.question(question, inquiry.map(|(step, _)| step));
            } else {
                more += 1;
            }
        }
        if more > 0 {
            self.hanging("  - ", format!("and {more} more"));
        }
        match inquiry {
            Some((step, count)) if count == questions.len() => self.step("  To find out: ", step),
            Some((step, count)) => self.step(&format!("  For {count} of these: "), step),
            None => {}
        }
    }

    fn question(&mut self, question: &Diagnostic, shared: Option<&NextStep>) {
        let mut sentences = vec![sentence!("{}.", question.title)];
        sentences.extend(question.consequence.clone());
        sentences.extend(question.cautions.iter().cloned());
        self.hanging("  - ", Sentence::join(sentences, " "));
        self.details("    ", &question.evidence);
        self.details("    ", &question.details);
        for step in &question.next_steps {
            if self.view.details && Some(step) != shared {
                self.step("    ", step);
            }
        }
    }

    fn footer(&mut self, screen: &Screen) {
        let mut table = Table::new(&[("", Side::Left), ("", Side::Left)]);
        for file in &screen.files {
            table.row(vec![file.kind.to_owned(), file.path.clone()]);
        }
        if !self.view.details {
            let mut more = match screen
                .proved()
                .filter(|found| screen.folds(found, self.view))
                .count()
            {
                0 => "--details".to_owned(),
                count => format!("--details (with {count} more)"),
            };
            let worst = screen.answer.diagnostics().first();
            let worst = worst.filter(|worst| worst.severity < Severity::Question);
            more.extend(worst.map(|worst| format!(", or: redrill explain {}", worst.code)));
            table.row(vec!["more".to_owned(), more]);
        }
        let lines = table.render("");
        if !lines.is_empty() {
            self.paragraph();
            self.text += &lines;
        }
    }
}

/// Such as `problem[no-replica]`.
fn label(diagnostic: &Diagnostic) -> String {
    format!("{}[{}]", diagnostic.severity.word(), diagnostic.code)
}

const fn colour(severity: Severity) -> &'static str {
    match severity {
        Severity::Down | Severity::Outage | Severity::Problem => RED,
        Severity::Warning | Severity::Question => YELLOW,
        Severity::Note => GREEN,
    }
}
