//! The document of a command with diagnostics: the verdict, the problems, its own sections, the open questions, and the files.

use super::steps::{first_of, folded, select};
use super::{Block, Document, Section};
use crate::diagnostics::{
    Answer, Code, CopyRow, Diagnostic, NextStep, RealNames, Sentence, Severity, Tone, codes,
    sentence,
};

/// Without `--details`, the rest of each list is counted.
const MOST_EVIDENCE: usize = 4;
const MOST_QUESTIONS: usize = 3;
const MOST_SHARDS: usize = 3;

/// An outage has its evidence in its first paragraph, so it shows less.
const MOST_EVIDENCE_OF_OUTAGE: usize = 3;

/// Later diagnostics are shown without their evidence.
const MOST_WITH_EVIDENCE: usize = 3;

/// They can be the reason why the steps for an outage do not fit.
const NEVER_FOLDED: [Code; 3] = [
    codes::NODES_DISAGREE,
    codes::MASTER_HANGS,
    codes::UNREAD_INPUT,
];

#[derive(Clone, Copy, Debug, Default)]
pub struct View {
    /// `--details`
    pub details: bool,
    pub color: bool,
}

/// All that a command has to say.
#[derive(Clone, Debug)]
pub struct Screen {
    pub answer: Answer,
    /// They stand between the problems and the open questions.
    pub sections: Vec<Section>,
    /// Only for `--details`.
    pub details: Vec<Section>,
    pub files: Vec<WrittenFile>,
}

#[derive(Clone, Debug)]
pub struct WrittenFile {
    /// Such as `report`.
    pub kind: &'static str,
    pub path: String,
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

    /// With the legend in its details.
    #[must_use]
    pub fn with_real_names(mut self, names: &RealNames) -> Self {
        self.answer.names.clone_from(names);
        let legend = names.legend().map(Block::paragraph);
        self.details.push(Section::untitled(legend));
        self
    }

    #[must_use]
    pub fn text(&self, view: View) -> String {
        self.opening(view) + &self.rest(view)
    }

    /// The verdict and the problems. A command can print them before it has the [rest](Self::rest).
    #[must_use]
    pub fn opening(&self, View { details, color }: View) -> String {
        let answer = &self.answer;
        let outage = answer.outage();
        let mut sections = match outage {
            Some((impact, outage)) => answer.of_outage(impact, outage, details),
            None => vec![answer.of_verdict()],
        };
        let proved = answer.proved().skip(outage.iter().len());
        let shown = proved.filter(|found| details || !answer.can_wait(found));
        sections.extend(
            shown.enumerate().map(|(index, found)| {
                found.section(details || index < MOST_WITH_EVIDENCE, details)
            }),
        );
        sections.extend(outage.map(|(_, it)| Section::to_end_outage(&it.next_steps, details)));
        answer.document(sections).text(color)
    }

    #[must_use]
    pub fn rest(&self, View { details, color }: View) -> String {
        let answer = &self.answer;
        let mut sections = self.sections.clone();
        sections.push(answer.questions(details));
        sections.extend(answer.notes(details));
        if details {
            let basis = answer.outage().map(|_| Block::paragraph(&answer.basis));
            sections.push(Section::untitled(basis));
            sections.extend(self.details.iter().cloned());
        }
        sections.push(self.footer(details));
        let text = answer.document(sections).text(color);
        if text.is_empty() {
            text
        } else {
            format!("\n{text}")
        }
    }

    fn footer(&self, details: bool) -> Section {
        let mut lines =
            Vec::from_iter(self.files.iter().map(|file| (file.kind, file.path.clone())));
        lines.extend((!details).then(|| ("more", self.answer.where_to_read_more())));
        let column = lines.iter().map(|(kind, _)| kind.len()).fold(0, usize::max) + 2;
        let each = lines.into_iter();
        Section::untitled(
            each.map(|(kind, line)| Block::in_column(kind, column, [Block::Code(line)])),
        )
    }
}

impl Answer {
    pub(crate) fn document(&self, sections: impl IntoIterator<Item = Section>) -> Document {
        Document::new(sections).with_names(&self.names)
    }

    /// The problems and warnings with all their details, for a page that has a headline of its own.
    pub(crate) fn all_proved(&self) -> Document {
        self.document(self.proved().map(|found| found.section(true, true)))
    }

    pub(crate) fn notes(&self, details: bool) -> impl Iterator<Item = Section> {
        let notes = self.with_severity(Severity::Note);
        let notes = notes.filter(move |note| details || !note.cautions.is_empty());
        notes.map(move |note| note.section(details, details))
    }

    fn proved(&self) -> impl Iterator<Item = &Diagnostic> {
        let all = self.diagnostics().iter();
        all.filter(|diagnostic| diagnostic.severity < Severity::Question)
    }

    /// Beside the choice of a copy, other advice could be taken for a step of the repair.
    fn can_wait(&self, diagnostic: &Diagnostic) -> bool {
        let has_choice = self.outage().is_some_and(|(_, it)| !it.copies.is_empty());
        has_choice
            && diagnostic.severity != Severity::Down
            && diagnostic.cautions.is_empty()
            && !NEVER_FOLDED.contains(&diagnostic.code)
    }

    fn where_to_read_more(&self) -> String {
        let mut more = match self.proved().filter(|found| self.can_wait(found)).count() {
            0 => "--details".to_owned(),
            count => format!("--details (with {count} more)"),
        };
        let worst = self.proved().next();
        more.extend(worst.map(|worst| format!(", or: redrill explain {}", worst.code)));
        more
    }

    fn of_verdict(&self) -> Section {
        let worst = self.diagnostics().first();
        let tone = tone(worst.map_or(Severity::Note, |worst| worst.severity));
        let mut blocks = vec![Block::verdict(tone, self.verdict, self.counts())];
        if self.problems().next().is_none() {
            blocks.push(Block::Paragraph(sentence!("{}.", self.otherwise)));
        }
        blocks.push(Block::paragraph(&self.basis));
        Section::untitled(blocks)
    }

    /// What clients get, why, and the copies.
    fn of_outage(&self, impact: &Sentence, outage: &Diagnostic, details: bool) -> Vec<Section> {
        let most = if details {
            usize::MAX
        } else {
            MOST_EVIDENCE_OF_OUTAGE
        };
        let mut sentences = vec![impact.clone(), sentence!("{}.", outage.title)];
        let evidence = outage.evidence.iter().take(most);
        sentences.extend(evidence.chain(&outage.consequence).cloned());
        let mut paragraphs = vec![Block::Paragraph(Sentence::join(sentences, " "))];
        paragraphs.extend(details.then(|| Block::paragraph(outage.tag())));
        let verdict = Sentence::toned(tone(outage.severity), self.verdict);
        let verdict = Block::in_column(verdict, self.verdict.len() + 2, paragraphs);
        let mut below = copies(&outage.copies, details);
        below.push(Block::Indented(outage.details_and_cautions(details)));
        if outage.copies.is_empty() {
            vec![Section::untitled([verdict].into_iter().chain(below))]
        } else {
            vec![Section::untitled([verdict]), Section::untitled(below)]
        }
    }

    pub(crate) fn questions(&self, details: bool) -> Section {
        let questions: Vec<_> = self.with_severity(Severity::Question).collect();
        let inquiry = self.best_inquiry();
        let first = select(&questions, MOST_QUESTIONS, details).0.len();
        let mut blocks = Vec::new();
        for (index, question) in questions.iter().enumerate() {
            if index < first || !question.cautions.is_empty() {
                blocks.push(question.as_question(inquiry.map(|(step, _)| step), details));
            }
        }
        let more = questions.len() - blocks.len();
        blocks.extend((more > 0).then(|| Block::item("-", format!("and {more} more"))));
        blocks.extend(inquiry.map(|(step, count)| {
            if count == questions.len() {
                step.labelled("To find out:", details)
            } else {
                step.labelled(format!("For {count} of these:"), details)
            }
        }));
        Section::new("The input does not show:", blocks)
    }
}

impl Diagnostic {
    /// Such as `problem[no-replica]`.
    fn tag(&self) -> String {
        format!("{}[{}]", self.severity.word(), self.code)
    }

    fn section(&self, has_evidence: bool, details: bool) -> Section {
        let mut facts = Vec::new();
        facts.extend(has_evidence.then(|| first_of(&self.evidence, MOST_EVIDENCE, details)));
        let effects = self.impact.iter().chain(&self.consequence);
        facts.extend(effects.map(Block::paragraph));
        facts.extend(copies(&self.copies, details));
        facts.extend(self.details_and_cautions(details));
        let mut blocks = vec![Block::Indented(facts)];
        if self.impact.is_some() || !self.copies.is_empty() {
            blocks.extend(Block::numbered(&self.next_steps, details));
        } else {
            blocks.extend(self.next_steps.iter().map(|step| step.as_next(details)));
        }
        Section {
            tag: Some((tone(self.severity), self.tag())),
            title: self.title.clone(),
            blocks,
        }
    }

    fn details_and_cautions(&self, details: bool) -> Vec<Block> {
        let more = details.then(|| folded("More about this", &self.details));
        let cautions = self.cautions.iter().cloned().map(Block::Caution);
        more.into_iter().chain(cautions).collect()
    }

    /// The `shared` step is shown below all questions.
    fn as_question(&self, shared: Option<&NextStep>, details: bool) -> Block {
        let mut sentences = vec![sentence!("{}.", self.title)];
        let in_line = self.cautions.iter().filter(|_| !details);
        sentences.extend(self.consequence.iter().chain(in_line).cloned());
        let mut blocks = vec![Block::Paragraph(Sentence::join(sentences, " "))];
        if details {
            blocks.extend(self.cautions.iter().cloned().map(Block::Caution));
            let more = [&self.evidence[..], &self.details, &[self.tag().into()]].concat();
            blocks.push(folded("More about this", &more));
            let own = self.next_steps.iter().filter(|step| Some(*step) != shared);
            blocks.extend(own.map(|step| step.block(details)));
        }
        Block::indented([Block::labelled("-", blocks)])
    }
}

fn copies(rows: &[CopyRow], details: bool) -> Vec<Block> {
    if rows.is_empty() {
        return Vec::new();
    }
    let shards: Vec<_> = rows.chunk_by(|one, next| one.shard == next.shard).collect();
    let (shown, more) = select(&shards, MOST_SHARDS, details);
    let shown: Vec<&CopyRow> = shown.iter().copied().flatten().collect();
    let mut blocks = vec![Block::table(CopyRow::table(&shown), 1)];
    blocks.extend((more > 0).then(|| Block::sentences(format!("and {more} more shards"))));
    blocks
}

const fn tone(severity: Severity) -> Tone {
    match severity {
        Severity::Down | Severity::Outage | Severity::Problem => Tone::Bad,
        Severity::Warning | Severity::Question => Tone::Doubt,
        Severity::Note => Tone::Good,
    }
}
