//! What a master has loaded after a restart, and whether it has another file with more keys.
//!
//! A server loads only its append-only file if `appendonly` is on, and otherwise only its snapshot. So a setting that differs
//! between two starts makes it ignore the newer file.

use redrill_sim::server_lines::words::{Ending, Said};

use super::analysis::Analysis;
use super::lines_about_nodes::Clue;
use super::node_absences::End;
use super::nodes::{Sign, Who};
use super::outages::Down;
use crate::incident::read::dates::DAY_MS;
use crate::incident::read::{Hint, Line};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Restart {
    /// The line that says what it has loaded, or else that it is ready.
    pub(crate) sign: Sign,
    pub(crate) loaded: Loaded,
    pub(crate) ignored: Option<Ignored>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Loaded {
    Snapshot,
    Aof,
    /// It has created an empty append-only file.
    NewAof,
    /// No line says that it has loaded anything.
    Nothing,
}

/// A file that may have keys which the server has not loaded.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Ignored {
    Snapshot,
    /// The snapshot, which the server has replaced in this line.
    OverwrittenSnapshot(Sign),
    Aof,
}

impl Analysis {
    /// `None` unless the same master served again, and its log has that start.
    pub(crate) fn restart(&self, down: &Down) -> Option<Restart> {
        let End::Returned(_) = down.absence.end? else {
            return None;
        };
        let mut clues = down.absence.clues.iter();
        let (start, _) = clues.rfind(|(_, clue)| matches!(clue, Clue::Starts { .. }))?;
        let (who, node) = (start.who, &self.nodes[start.who]);
        // A server that is not ready within a day belongs to another start.
        let lines = node.within(start.at_ms(), start.at_ms() + DAY_MS);
        let ready = lines.iter().position(|line| line.said == Said::Ready)?;
        let starting = &lines[..ready];
        let loading = starting
            .iter()
            .rfind(|line| matches!(line.said, Said::Loaded { .. }));
        let loaded = match loading.map(|line| line.said) {
            Some(Said::Loaded { from_aof: true }) => Loaded::Aof,
            Some(_) => Loaded::Snapshot,
            None if starting.iter().any(Line::is_cut) => return None,
            None if starting.iter().any(uses_aof) => Loaded::NewAof,
            None => Loaded::Nothing,
        };
        let before = node.within(i64::MIN, start.at_ms() - 1);
        let mut later = node.within(lines[ready].at_ms, i64::MAX).iter();
        let overwriting = later.find(|line| writes_snapshot(line));
        let ignored = match (ignored_file(loaded, before), overwriting) {
            (Some(Ignored::Snapshot), Some(&line)) => {
                Some(Ignored::OverwrittenSnapshot(Sign { who, line }))
            }
            (ignored, _) => ignored,
        };
        let line = *loading.unwrap_or(&lines[ready]);
        Some(Restart {
            sign: Sign { who, line },
            loaded,
            ignored,
        })
    }

    /// The replicas of a restarted master whose logs end before that start. One that ran would log its new sync.
    pub(crate) fn stopped_replicas(&self, restart: Restart) -> impl Iterator<Item = Who> {
        let terms = self.terms.iter().filter(move |term| {
            let replica = &self.nodes[term.replica];
            term.master == Some(restart.sign.who)
                && term.lines.end == replica.lines.len()
                && term.promotion.is_none()
                && replica.last_ms() < restart.sign.at_ms()
        });
        terms.map(|term| term.replica)
    }
}

/// `before` are the lines before the start.
fn ignored_file(loaded: Loaded, before: &[Line]) -> Option<Ignored> {
    let is_first_line = |line: &Line| matches!(line.said, Said::Starts | Said::Is { .. });
    let process = &before[before.iter().rposition(is_first_line).unwrap_or(0)..];
    let has = |said: Said| process.iter().any(|line| line.said == said);
    let had_snapshot = process.iter().any(writes_snapshot) || has(Said::Loaded { from_aof: false });
    let had_aof = process.iter().any(uses_aof);
    let ending = &process[process
        .iter()
        .rposition(|line| line.said == Said::ShutsDown)
        .unwrap_or(process.len())..];
    let has_saved_at_end = ending.iter().any(|line| line.said == Said::Saved);
    // A server that appends syncs its file when it ends in order, and loads no snapshot. Later, only a rewrite turns that on.
    let had_no_aof = if !ending.is_empty() && has(Said::Ends(Ending::InOrder)) {
        !ending.iter().any(uses_aof)
    } else {
        let has_rewritten = process
            .iter()
            .any(|line| line.hint == Some(Hint::RewroteAof));
        has(Said::Loaded { from_aof: false }) && !had_aof && !has_rewritten
    };
    match loaded {
        Loaded::NewAof => Some(Ignored::Snapshot),
        Loaded::Aof => (had_snapshot && had_no_aof).then_some(Ignored::Snapshot),
        Loaded::Snapshot => (had_aof && !has_saved_at_end).then_some(Ignored::Aof),
        Loaded::Nothing if had_aof => Some(Ignored::Aof),
        Loaded::Nothing => had_snapshot.then_some(Ignored::Snapshot),
    }
}

fn uses_aof(line: &Line) -> bool {
    line.hint == Some(Hint::UsesAof) || line.said == Said::Loaded { from_aof: true }
}

/// A replica stores the copy of its master as its snapshot.
const fn writes_snapshot(line: &Line) -> bool {
    matches!(
        line.said,
        Said::Saved | Said::SaveDone | Said::InSync { full: true }
    )
}
