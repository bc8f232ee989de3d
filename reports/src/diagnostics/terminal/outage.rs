//! An outage in the terminal: what clients get, the copies, and one way to its end.

use super::{Writer, colour, label};
use crate::diagnostics::copies::CopyTable;
use crate::diagnostics::{
    Code, CopyRow, Diagnostic, NextStep, Sentence, Severity, codes, sentence,
};
use crate::text::TERMINAL_WIDTH;
use crate::text::table::Table;

/// Without `--details`, the rest is counted.
const MOST_SHARDS: usize = 3;
const MOST_EVIDENCE: usize = 3;

/// They can be the reason why the steps for an outage do not fit.
const NEVER_FOLDED: [Code; 3] = [
    codes::NODES_DISAGREE,
    codes::MASTER_HANGS,
    codes::UNREAD_INPUT,
];

impl Diagnostic {
    /// Whether it can wait until a shard has its master again.
    pub(super) fn is_minor(&self) -> bool {
        self.severity != Severity::Down
            && self.cautions.is_empty()
            && !NEVER_FOLDED.contains(&self.code)
    }
}

impl Writer<'_> {
    pub(super) fn outage(&mut self, verdict: &str, impact: &Sentence, outage: &Diagnostic) {
        let most = if self.view.details {
            usize::MAX
        } else {
            MOST_EVIDENCE
        };
        let mut sentences = vec![impact.clone(), sentence!("{}.", outage.title)];
        sentences.extend(
            outage
                .evidence
                .iter()
                .take(most)
                .chain(&outage.consequence)
                .cloned(),
        );
        let start = format!("{}  ", self.paint(colour(outage.severity), verdict));
        self.hanging(&start, Sentence::join(sentences, " "));
        if self.view.details {
            self.hanging(&" ".repeat(verdict.len() + 2), label(outage));
        }
        if !outage.copies.is_empty() {
            self.paragraph();
        }
        self.copies("  ", &outage.copies);
        self.details("  ", &outage.details);
        self.cautions("  ", &outage.cautions);
    }

    pub(super) fn copies(&mut self, indent: &str, rows: &[CopyRow]) {
        if rows.is_empty() {
            return;
        }
        let shards: Vec<_> = rows.chunk_by(|one, next| one.shard == next.shard).collect();
        let (shown, more) = self.select(&shards, MOST_SHARDS);
        let shown: Vec<&CopyRow> = shown.iter().copied().flatten().collect();
        let cells = CopyTable::new(&shown, self.names);
        let mut table = Table::new(&cells.columns);
        cells.rows.into_iter().for_each(|row| table.row(row));
        self.text += &table.render_within(TERMINAL_WIDTH, indent, 1);
        if more > 0 {
            self.hanging(indent, format!("and {more} more shards"));
        }
    }

    pub(super) fn way(&mut self, steps: &[NextStep]) {
        if steps.is_empty() {
            return;
        }
        self.paragraph();
        self.hanging("", "To end the outage:");
        self.numbered(steps, "");
    }

    pub(super) fn numbered(&mut self, steps: &[NextStep], indent_of_others: &str) {
        let (own, others) = NextStep::split_way(steps);
        for (number, step) in (1..).zip(own) {
            self.step_at(&format!("  {number}. "), "     ", step);
        }
        for step in others {
            self.step_at(indent_of_others, "    ", step);
        }
    }
}
