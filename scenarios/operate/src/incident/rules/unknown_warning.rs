//! ## unknown-warning
//!
//! A server logged a warning that redrill does not know, for example one of a module. redrill quotes each kind once, and
//! concludes nothing from it.

use std::collections::BTreeMap;

use redrill_reports::diagnostics::{Diagnostic, Severity};
use redrill_reports::text::counted;
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::{Ending, Said};

use super::codes;
use super::rule_result::MOST_EVIDENCE;
use crate::incident::read::processes::is_of_start;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Deed;
use crate::incident::wording::single_lines::Weight::Plain;

impl Analysis {
    /// One statement for each kind of warning that we do not know. Those of this time come first, and are counted apart.
    pub(crate) fn unknown_warnings(&self, (from_ms, to_ms): (i64, i64)) -> Vec<Statement> {
        let mut signs = Vec::new();
        for (who, node) in self.nodes.logged() {
            // A crash report has dozens of warnings after its cause.
            let mut crashed = None;
            for line in &node.lines {
                match line.said {
                    Said::Ends(ending) if ending != Ending::InOrder => crashed = Some(line.pid),
                    Said::Remark(Remark::UnknownWarning) if crashed != Some(line.pid) => {
                        signs.push(Sign { who, line: *line });
                    }
                    said if is_of_start(said) => crashed = None,
                    _ => {}
                }
            }
        }
        signs.sort_by_key(Sign::at_ms);
        let is_elsewhere = |at_ms| !(from_ms..=to_ms).contains(&at_ms);
        let mut kinds: BTreeMap<(bool, String), Statement> = BTreeMap::new();
        for sign in signs {
            let kind = without_numbers(&self.input.text(&sign.line));
            let deed = || Deed {
                words: format!("warned{}", self.quote(sign)),
                gist: "warned".to_owned(),
                weight: Plain,
            };
            (kinds.entry((is_elsewhere(sign.at_ms()), kind)))
                .and_modify(|it| it.add(sign))
                .or_insert_with(|| Statement::new(sign, deed()));
        }
        let mut all = Vec::from_iter(kinds.into_values());
        all.sort_by_key(|it| (is_elsewhere(it.at_ms()), it.at_ms()));
        all
    }

    /// If nothing else was found, these warnings are the only lead.
    pub(crate) fn diagnose_warnings(
        &self,
        warnings: &[Statement],
        is_only_lead: bool,
    ) -> Option<Diagnostic> {
        let severity = if is_only_lead {
            Severity::Warning
        } else {
            Severity::Note
        };
        let title = format!(
            "the logs have {} that redrill does not know",
            counted(warnings.len() as u64, "warning")
        );
        let evidence = warnings
            .iter()
            .take(MOST_EVIDENCE)
            .map(|warning| self.cited(&self.timed(warning), &warning.signs));
        (!warnings.is_empty())
            .then(|| Diagnostic::new(severity, codes::UNKNOWN_WARNING, title).evidence(evidence))
    }
}

/// Warnings of one kind differ in ids, addresses and counts.
fn without_numbers(text: &str) -> String {
    let words = text.split(' ');
    words
        .filter(|it| !it.contains(|letter: char| letter.is_ascii_digit()))
        .collect()
}
