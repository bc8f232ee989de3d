//! ## unattributed-lines
//!
//! The input has messages of servers, but not which node wrote them, or when. redrill lists what single lines show, and
//! concludes nothing from their order.
//!
//! Give whole lines, with one file for each node or from `kubectl logs --prefix`. For an export, `--node-field` names the
//! column of the node.

use redrill_node::FailoverObstacle;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::phrases::Known;
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Mixed;
use crate::incident::wording::single_lines::ending_in_words;

/// What a single line proves without its writer.
fn meaning(said: Said) -> Option<String> {
    let words = match said {
        Said::Ends(ending) => return Some(ending_in_words(ending)),
        Said::MarksFailed(_) | Said::HearsFailed { .. } => "was marked FAIL",
        Said::State { ok: false } => "changed to cluster state fail",
        Said::Wins | Said::TakesOver => "took over from its master",
        Said::Follows(_) => "became a replica of a new master",
        Said::Cannot(FailoverObstacle::DataAge) => {
            "could not take over (cluster-replica-validity-factor)"
        }
        Said::Cannot(FailoverObstacle::Expired) => "did not get enough votes in time",
        Said::CannotAuthenticate => "could not authenticate to its master (masterauth)",
        Said::CannotConnect { .. } => "could not connect to its master",
        Said::CopyFailed => "could not copy the data of its master",
        Said::SaveFailed { .. } | Said::CannotSave | Said::AofFails => "could not save its data",
        Said::ManualTimedOut => "gave up a manual failover",
        _ => return None,
    };
    Some(words.to_owned())
}

/// The first line of each meaning.
fn first_of_each<T>(lines: impl Iterator<Item = (Said, T)>) -> Vec<(String, T)> {
    let mut first: Vec<(String, T)> = Vec::new();
    for (said, line) in lines {
        let new = meaning(said).filter(|words| first.iter().all(|(known, _)| known != words));
        first.extend(new.map(|words| (words, line)));
    }
    first
}

/// Messages of servers that were pasted without their process id or time. `texts` are the names and texts of files.
pub(crate) fn bare_messages<'a>(
    texts: impl Iterator<Item = (&'a String, &'a str)>,
) -> Option<Diagnostic> {
    let mut known = Known::default();
    let lines = texts.flat_map(|(file, text)| {
        (1_u32..)
            .zip(text.lines())
            .map(move |(number, line)| (file, number, line))
    });
    let messages = lines.filter_map(|(file, number, line)| {
        let after_level = line.split_once("# ").or_else(|| line.split_once("* "));
        let message = after_level
            .map_or(line, |(_, message)| message)
            .trim_matches([' ', '>', '`', '"']);
        Some((known.read(message.as_bytes())?, format!("{file}:{number}")))
    });
    let shown = first_of_each(messages);
    (!shown.is_empty()).then(|| {
        Diagnostic::new(
            Severity::Warning,
            codes::UNATTRIBUTED_LINES,
            "the log lines lack their process id or time",
        )
        .evidence(
            shown
                .iter()
                .map(|(words, place)| format!("A node {words}. [{place}]")),
        )
        .next(NextStep::new(
            "Give the whole lines, as the servers wrote them, with one file for each node",
        ))
    })
}

impl Analysis {
    /// The logs that mix several nodes.
    pub(crate) fn mixed(&self) -> Option<Diagnostic> {
        let Mixed {
            contradiction: [one, other],
            ..
        } = self.nodes.mixed.first()?;
        let lines = self.nodes.mixed.iter().flat_map(|mixed| &mixed.lines);
        let shown = first_of_each(lines.map(|line| (line.said, line)));
        let evidence = shown.iter().map(|(words, line)| {
            format!(
                "At {}, a node {words}. [{}]",
                self.time_of_day(line.at_ms),
                self.place(line)
            )
        });
        let title = match self.nodes.mixed.len() {
            1 => "a log mixes the lines of several nodes".to_owned(),
            count => format!("{count} logs mix the lines of several nodes"),
        };
        let diagnostic = Diagnostic::new(Severity::Warning, codes::UNATTRIBUTED_LINES, title)
            .evidence(evidence)
            .consequence(format!(
                "The lines {} and {} cannot be of one process, so redrill concludes nothing from this log.",
                self.place(one), self.place(other)
            ))
            .next(NextStep::new(
                "Give one file for each node, or use kubectl logs --prefix, or name the field or column that has the node \
                 with --node-field",
            ));
        Some(diagnostic)
    }
}
