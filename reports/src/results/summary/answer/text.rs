//! An answer for a terminal, and in Markdown.

use super::{Answer, Label, Row};
use crate::results::summary::DrillOutcome;
use crate::results::words::{clock, paragraph, time_column};
use crate::text::escape::{markdown, markdown_code};
use crate::text::{labelled_with_times as labelled, paint};

const LABEL_WIDTH: usize = 9;

impl Label {
    /// With a command or a path.
    #[must_use]
    pub fn line(self, text: &str) -> String {
        format!("{:LABEL_WIDTH$}{text}\n", self.word())
    }

    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Error => "Error",
            Self::Why => "Why",
            Self::Clients => "Clients",
            Self::Also => "Also",
            Self::Note => "Note",
            Self::ToDo => "To do",
            Self::Repeat => "Repeat",
            Self::Drill => "Drill",
            Self::Lab => "Lab",
            Self::Report => "Report",
            Self::More => "More",
        }
    }
}

impl Answer {
    /// All but the verdict. It ends with an empty line.
    #[must_use]
    pub fn text(&self) -> String {
        let line = |text: &str| labelled("", text);
        let mut program: String = self.program.iter().map(|said| line(&said.text)).collect();
        let output = self.output.iter().map(|printed| format!("  | {printed}\n"));
        let mut lead = if self.lead.is_empty() {
            String::new()
        } else {
            line(&paragraph(&self.lead))
        };
        let mut story: String = self.heading.iter().map(|said| line(&said.text)).collect();
        story.extend(self.events.iter().map(|events| {
            labelled(
                &time_column(&clock(events.at_ms)),
                &paragraph(&events.sentences),
            )
        }));
        let mut rows = String::new();
        for same in self.rows.chunk_by(|one, next| one.label == next.label) {
            let mut label = same[0].label.word();
            for row in same {
                rows += &row.text(&mut label);
            }
        }
        if program.is_empty() {
            lead.extend(output);
        } else {
            program.extend(output);
        }
        let parts = [program, lead, story, rows]
            .into_iter()
            .filter(|part| !part.is_empty());
        parts.map(|part| part + "\n").collect()
    }

    pub(crate) const fn verdict_word(&self) -> &'static str {
        match self.outcome {
            DrillOutcome::Pass => "PASS",
            DrillOutcome::Inconclusive => "INCONCLUSIVE",
            DrillOutcome::ExpectationMissed => "MISSED",
            DrillOutcome::InvariantBroken => "BROKEN",
        }
    }

    #[must_use]
    pub fn verdict_text(&self, color: bool) -> String {
        let word = self.verdict_word();
        let code = match self.outcome {
            DrillOutcome::Pass if !self.has_lost_data => "green.bold",
            DrillOutcome::Pass | DrillOutcome::Inconclusive => "yellow.bold",
            DrillOutcome::ExpectationMissed | DrillOutcome::InvariantBroken => "red.bold",
        };
        let text = labelled(&format!("{word}  "), &paragraph(&self.verdict));
        format!("{}{}", paint(color, code, word), &text[word.len()..])
    }

    /// Its paragraphs, with the verdict as the last.
    pub(crate) fn markdown(&self) -> Vec<String> {
        let mut all: Vec<String> = self
            .program
            .iter()
            .map(|said| markdown(&said.text))
            .collect();
        let output: Vec<String> = self
            .output
            .iter()
            .map(|line| format!("    {line}"))
            .collect();
        all.push(markdown(&paragraph(&self.lead)));
        all.insert(1, output.join("\n"));
        all.extend(self.heading.iter().map(|said| markdown(&said.text)));
        let events = self.events.iter().map(|events| {
            format!(
                "- {}: {}",
                clock(events.at_ms),
                markdown(&paragraph(&events.sentences))
            )
        });
        all.push(events.collect::<Vec<_>>().join("\n"));
        for same in self.rows.chunk_by(|one, next| one.label == next.label) {
            let parts = same.iter().flat_map(|row| {
                let sentences = row.sentences.iter().map(|said| markdown(&said.text));
                sentences.chain(row.lines.iter().map(|line| markdown_code(line)))
            });
            all.push(format!(
                "**{}:** {}",
                same[0].label.word(),
                parts.collect::<Vec<_>>().join(" ")
            ));
        }
        all.push(format!(
            "**{}** {}",
            self.verdict_word(),
            markdown(&paragraph(&self.verdict))
        ));
        all.retain(|text| !text.is_empty());
        all
    }
}

impl Row {
    /// Only the first line takes the label.
    fn text(&self, label: &mut &str) -> String {
        let mut column = || format!("{:LABEL_WIDTH$}", std::mem::take(label));
        let mut text = String::new();
        if !self.sentences.is_empty() {
            text += &labelled(&column(), &paragraph(&self.sentences));
        }
        text.extend(
            self.lines
                .iter()
                .map(|line| format!("{}{line}\n", column())),
        );
        text
    }
}
