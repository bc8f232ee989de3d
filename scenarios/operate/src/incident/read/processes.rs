//! Splits a stream of lines into the logs of single nodes.
//!
//! A file is usually the log of one node, but people also paste several into one. So two processes count as the same node
//! only if a line shows that the second one started after the first.

use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::server_lines::words::{Id, Said};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Line, Role, Topic};

/// The lines of a process within this time after a line of its start belong to that start, ms.
const START_MS: i64 = 1000;

/// Whether a server writes this only while it starts.
pub(crate) const fn is_of_start(said: Said) -> bool {
    matches!(
        said,
        Said::Starts
            | Said::Boots
            | Said::Version(_)
            | Said::Mode(_)
            | Said::Is { .. }
            | Said::Loaded { .. }
            | Said::Ready
    )
}

/// Whether the process of the node itself wrote the line: no child, and not the parent of a daemon.
pub(crate) fn is_of_server(line: &Line) -> bool {
    let may_be_of_child =
        line.said.is_aside() || matches!(line.said, Said::Saved | Said::CannotSave);
    let is_child = line.role == Role::Child || line.role == Role::Unknown && may_be_of_child;
    !is_child && line.said != Said::Boots
}

/// The logs in a stream whose lines are in the order of time.
pub(crate) fn split(mut lines: Vec<Line>) -> Vec<Vec<Line>> {
    remove_preambles(&mut lines);
    if !has_processes_side_by_side(&lines) {
        return one_after_another(lines);
    }
    let servers: BTreeSet<u32> = lines
        .iter()
        .filter(|it| is_of_server(it))
        .map(|it| it.pid)
        .collect();
    let mut by_pid: BTreeMap<u32, Vec<Line>> = BTreeMap::new();
    for line in lines.into_iter().filter(|it| servers.contains(&it.pid)) {
        by_pid.entry(line.pid).or_default().push(line);
    }
    by_pid.into_values().flat_map(one_after_another).collect()
}

/// Valkey can write a routine line before it says that it starts. That would look like a process whose start is not shown.
fn remove_preambles(lines: &mut Vec<Line>) {
    let mut next_start: Option<Line> = None;
    lines.reverse();
    lines.retain(|line| {
        if line.said != Said::Other && line.said != Said::Boots {
            next_start = Some(*line).filter(|line| line.said == Said::Starts);
        }
        let is_before_start = next_start
            .is_some_and(|start| start.pid == line.pid && start.at_ms - line.at_ms <= START_MS);
        !is_before_start || line.said != Said::Other || line.hint.is_some()
    });
    lines.reverse();
}

/// Whether a process writes again after another one, without having started again.
fn has_processes_side_by_side(lines: &[Line]) -> bool {
    let mut seen = FxHashSet::default();
    let mut last = None;
    for line in lines {
        if matches!(line.said, Said::Starts | Said::Version(_)) {
            seen.remove(&line.pid);
            last = last.filter(|pid| *pid != line.pid);
        }
        if is_of_server(line) && last.replace(line.pid) != Some(line.pid) && !seen.insert(line.pid)
        {
            return true;
        }
    }
    false
}

/// A new log begins with a process that has another node id, or whose start is not shown.
fn one_after_another(mut lines: Vec<Line>) -> Vec<Vec<Line>> {
    let mut cuts = Vec::new();
    let (mut pid, mut id) = (None, None);
    // The index of the first line of the last start, until the process has done anything else.
    let mut start: Option<usize> = None;
    for (index, line) in lines.iter().enumerate() {
        let is_over = |first: &usize| {
            line.at_ms - lines[*first].at_ms > START_MS && line.said == Said::Starts
        };
        if is_of_start(line.said) {
            start = start.filter(|it| !is_over(it)).or(Some(index));
        }
        if let Said::Is { id: new, is_new } = line.said {
            let first = start.unwrap_or(index);
            let had_another = id
                .replace(new)
                .map_or(is_new && lines[..first].iter().any(is_of_server), |old| {
                    old != new
                });
            cuts.extend(had_another.then_some(first));
        }
        if is_of_server(line) {
            if pid.replace(line.pid).is_some_and(|old| old != line.pid) && start.is_none() {
                cuts.push(index);
                id = None;
            }
            start = start.filter(|_| {
                line.said.is_aside() || is_of_start(line.said) && line.said != Said::Ready
            });
        }
    }
    cuts.dedup();
    let mut logs: Vec<Vec<Line>> = cuts
        .iter()
        .rev()
        .map(|cut| lines.split_off((*cut).min(lines.len())))
        .collect();
    logs.push(lines);
    logs.retain(|log| !log.is_empty());
    logs.reverse();
    logs
}

/// Two lines with the same process id that one process cannot have written. In containers, all have the id 1.
pub(crate) fn contradiction(lines: &[Line]) -> Option<[Line; 2]> {
    // Without these lines, a state or a mark may have ended between two others.
    let shows_ok = lines.iter().any(|it| it.said == Said::State { ok: true });
    let mut last: FxHashMap<(u32, Once), Line> = FxHashMap::default();
    for line in lines {
        let once = match line.said {
            Said::State { ok: false } => Once::StateFail,
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => Once::Mark(id),
            Said::Grants { epoch, .. } => Once::Vote(epoch),
            Said::Is { is_new: false, .. } => Once::Id,
            Said::Is { .. } => {
                last.remove(&(line.pid, Once::Id));
                continue;
            }
            said if said == Said::State { ok: true } || line.may_hide(Topic::State) => {
                last.remove(&(line.pid, Once::StateFail));
                continue;
            }
            _ => continue,
        };
        let Some(before) = last.insert((line.pid, once), *line) else {
            continue;
        };
        let apart_ms = line.at_ms - before.at_ms;
        // A line that was collected twice is left twice if one of the copies is cut.
        if (apart_ms, before.role, before.said) == (0, line.role, line.said) {
            continue;
        }
        let has_two_roles = before.role != line.role && apart_ms < 20;
        let is_impossible = match once {
            // A replica of Valkey can win within milliseconds, and its warnings show nothing in between.
            Once::StateFail => {
                shows_ok && apart_ms < 2000 || has_two_roles && before.role != Role::Replica
            }
            Once::Mark(_) => has_two_roles,
            Once::Vote(_) => apart_ms < 100,
            Once::Id => before.said != line.said && apart_ms < 5000,
        };
        if is_impossible {
            return Some([before, *line]);
        }
    }
    None
}

/// What one process does not say twice in a short time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Once {
    StateFail,
    Mark(Id),
    Vote(u32),
    Id,
}
