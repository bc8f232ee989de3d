//! What follows from several lines of one log, and is worth knowing with or without an outage.

use redrill_sim::server_lines::words::Said;

use super::masters_of_replicas::moved_to;
use super::nodes::{Node, Nodes, Sign};
use crate::incident::read::{Hint, Line, Role};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Notable {
    pub(crate) sign: Sign,
    /// The other line that it rests on.
    pub(crate) other: Option<Sign>,
    pub(crate) what: What,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum What {
    /// A replica that had been in sync loaded a copy without keys.
    EmptyCopy,
    /// A replica won with replication offset 0. `is_copying`: its full copy had not finished.
    WinsWithoutData { is_copying: bool },
    /// A replica migrated in the other line, and won without a sync.
    WinsAfterMigration,
    /// Its child had saved, and it noticed that only in the other line.
    Silence,
    /// A master started a child process, and its next line, the other one, shows that it had been away.
    SilenceAfterFork,
    /// A save failed. The other line shows the next one that worked.
    SaveFails,
    /// The same for the append-only file.
    AofFails,
    /// Its master got a new address, and it has not reached it since. The other line is its last attempt.
    MasterMoved,
    /// It began so many full copies, the last one in the other line.
    Copies(usize),
}

impl What {
    pub(crate) const fn discards_data(self) -> bool {
        matches!(
            self,
            Self::EmptyCopy | Self::WinsWithoutData { .. } | Self::WinsAfterMigration
        )
    }
}

/// A server looks for children that have ended ten times per second. A large child needs seconds to end, ms.
const SILENCE_MS: i64 = 10_000;

/// A fork longer ago than this, ms, is no lead: the lines about its end are probably filtered out.
const FORK_MS: i64 = 600_000;

/// Full copies that follow each other within this time, ms, are repeated ones.
pub(super) const REPEATED_MS: i64 = 900_000;

/// In the order of time.
pub(crate) fn find(nodes: &Nodes) -> Vec<Notable> {
    let mut all = Vec::new();
    for (who, node) in nodes.logged() {
        let mut found = |line: &Line, other: Option<&Line>, what| {
            let sign = |line: &Line| Sign { who, line: *line };
            all.push(Notable {
                sign: sign(line),
                other: other.map(sign),
                what,
            });
        };
        replication(node, &mut found);
        saves(node, &mut found);
        migrations(node, &mut found);
        forks(node, &mut found);
        last_address(node, &mut found);
        let copies: Vec<&Line> = node
            .lines
            .iter()
            .filter(|it| matches!(it.said, Said::Copies { .. }))
            .collect();
        for series in copies.chunk_by(|one, next| next.at_ms - one.at_ms <= REPEATED_MS) {
            if let [first, _, .., last] = series {
                found(first, Some(last), What::Copies(series.len()));
            }
        }
    }
    all.sort_by_key(|it| it.sign.at_ms());
    all
}

fn replication(node: &Node, found: &mut impl FnMut(&Line, Option<&Line>, What)) {
    let (mut had_data, mut is_copying) = (false, false);
    let mut without_offset = None;
    for line in &node.lines {
        match line.said {
            Said::Continues { offset, .. } => had_data |= offset > 1,
            Said::Copies { .. } => is_copying = true,
            Said::LoadedKeys(0) if had_data && line.role == Role::Replica => {
                found(line, None, What::EmptyCopy);
                had_data = false;
            }
            Said::LoadedKeys(1..) => had_data = true,
            Said::InSync { .. } => (is_copying, without_offset) = (false, None),
            Said::Starts => (had_data, is_copying, without_offset) = (false, false, None),
            Said::WillAsk { offset, .. } => without_offset = (offset == 0).then_some(line),
            Said::Wins if without_offset.is_some() => {
                found(
                    line,
                    without_offset.take(),
                    What::WinsWithoutData { is_copying },
                );
            }
            _ => {}
        }
    }
}

fn migrations(node: &Node, found: &mut impl FnMut(&Line, Option<&Line>, What)) {
    let mut unsynced = None;
    // The end of a sync is no warning.
    for line in node.lines.iter().filter(|_| !node.has_only_warnings) {
        match line.said {
            Said::Migrates(_) => unsynced = Some(line),
            Said::Wins if unsynced.is_some() => {
                found(line, unsynced.take(), What::WinsAfterMigration)
            }
            Said::InSync { .. } | Said::Follows(_) | Said::Starts => unsynced = None,
            _ => unsynced = unsynced.filter(|_| !line.is_cut()),
        }
    }
}

fn forks(node: &Node, found: &mut impl FnMut(&Line, Option<&Line>, What)) {
    let own = node
        .lines
        .iter()
        .filter(|line| line.role != Role::Child || line.said == Said::Starts);
    for (line, next) in own.clone().zip(own.skip(1)) {
        let has_forked = line.hint == Some(Hint::Forks) && line.role == Role::Master;
        let was_away = matches!(
            next.said,
            Said::State { ok: false } | Said::Follows(_) | Said::ReplicaLost(_) | Said::Starts
        );
        if has_forked && was_away && (SILENCE_MS..FORK_MS).contains(&(next.at_ms - line.at_ms)) {
            found(line, Some(next), What::SilenceAfterFork);
        }
    }
}

fn last_address(node: &Node, found: &mut impl FnMut(&Line, Option<&Line>, What)) {
    let (mut news, mut moved, mut failed) = (None::<&Line>, None, None);
    let mut master = None;
    for line in &node.lines {
        match line.said {
            Said::Moved { .. } => news = Some(line),
            Said::Connects(address) if master.replace(address) != Some(address) => {
                (moved, failed) = (news.filter(|it| moved_to(it, line).is_some()), None);
            }
            Said::CannotConnect { .. } => failed = Some(line),
            Said::Answered
            | Said::Continues { .. }
            | Said::Copies { .. }
            | Said::InSync { .. }
            | Said::Wins
            | Said::TakesOver => moved = None,
            _ => {}
        }
    }
    if let (Some(moved), Some(_)) = (moved, failed) {
        found(moved, failed, What::MasterMoved);
    }
}

fn saves(node: &Node, found: &mut impl FnMut(&Line, Option<&Line>, What)) {
    let (mut save, mut aof) = (None, None);
    for (index, line) in node.lines.iter().enumerate() {
        let mut ends = |failed: &mut Option<&Line>, worked, what| {
            if let Some(failed) = failed.take() {
                found(failed, worked, what);
            }
        };
        match line.said {
            Said::SaveFailed { .. } => save = save.or(Some(line)),
            Said::AofFails => aof = aof.or(Some(line)),
            Said::AofWorks => ends(&mut aof, Some(line), What::AofFails),
            Said::SaveDone => ends(&mut save, Some(line), What::SaveFails),
            Said::Saved if line.role == Role::Master => {
                ends(&mut save, Some(line), What::SaveFails)
            }
            Said::Starts => {
                ends(&mut save, None, What::SaveFails);
                ends(&mut aof, None, What::AofFails);
            }
            _ => {}
        }
        let before = node.lines[..index]
            .last()
            .filter(|it| (it.said, it.role) == (Said::Saved, Role::Child));
        if let Some(saved) =
            before.filter(|it| line.said == Said::SaveDone && line.at_ms - it.at_ms >= SILENCE_MS)
        {
            found(saved, Some(line), What::Silence);
        }
    }
    for (failed, what) in [(save, What::SaveFails), (aof, What::AofFails)] {
        if let Some(failed) = failed {
            found(failed, None, what);
        }
    }
}
