//! Finds out whose times can be compared, and by how much their clocks differ.
//!
//! Some events are in several logs: a FAIL message, a request for votes, a resync. But a node that was paused logs them
//! late, which looks like a clock that is ahead. It logs them all at once, though. So we believe a difference only if two
//! events at different times show it, or if the most reliable event shows none or that of time zones.

use std::collections::BTreeMap;

use redrill_sim::server_lines::words::{History, Id, Said};

use super::input::dates;
use super::nodes::{Node, Nodes, Who};

/// How long a message may take, ms.
const MESSAGE_MS: i64 = 150;

/// Two events are at different times if they are this far apart, ms.
const APART_MS: i64 = 400;

/// A clock is not corrected by less than this, ms.
const NOTABLE_MS: i64 = 100;

/// Limits the number of events of a log that are compared, and of the times of each.
const COMPARED: usize = 200;

/// What several nodes log at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Shared {
    Mark(Id),
    Election(u32),
    Resync(History),
    Resumption(u64),
}

impl Shared {
    /// Higher if it is less likely that a node logs it late. Before a resync, both nodes have just answered each other.
    const fn reliability(self) -> u8 {
        match self {
            Self::Mark(_) => 0,
            Self::Election(_) => 1,
            Self::Resync(_) | Self::Resumption(_) => 2,
        }
    }
}

/// The times of events by the clock of a group of logs.
type Times = BTreeMap<Shared, Vec<i64>>;

/// Gives each log its [`Node::clock`], and corrects its times.
pub(super) fn compare(nodes: &mut Nodes) {
    let mut left: Vec<(Who, Vec<(Shared, i64)>)> = nodes
        .logged()
        .map(|(who, node)| (who, events(node)))
        .collect();
    left.sort_by_key(|(_, events)| events.len());
    while let Some((first, events)) = left.pop() {
        let mut times = Times::new();
        add(&mut times, &events, 0);
        let mut group = vec![(first, 0)];
        let mut size = 0;
        while size < group.len() {
            size = group.len();
            left.retain(|(who, events)| {
                let ahead_ms = ahead_ms(events, &times);
                group.extend(ahead_ms.map(|ms| (*who, ms)));
                ahead_ms
                    .inspect(|ms| add(&mut times, events, *ms))
                    .is_none()
            });
        }
        correct(nodes, &group);
    }
}

fn events(node: &Node) -> Vec<(Shared, i64)> {
    let shared = |said| match said {
        Said::MarksFailed(id) | Said::HearsFailed { id, .. } => Some(Shared::Mark(id)),
        Said::AsksForVotes { epoch } | Said::Grants { epoch, .. } => Some(Shared::Election(epoch)),
        // An empty replica sends its own random replication id in `PSYNC`, so that id ties its log to that of its master.
        Said::Continues { history, offset: 1 } | Said::AskedFor(history) => {
            Some(Shared::Resync(history))
        }
        Said::Continues { offset, .. } | Said::Resumes { offset } if offset > 1 => {
            Some(Shared::Resumption(offset))
        }
        _ => None,
    };
    let mut events = Vec::new();
    for line in &node.lines {
        events.extend(shared(line.said).map(|it| (it, line.at_ms)));
        if let Said::Continues {
            history,
            offset: 2..,
        } = line.said
        {
            events.push((Shared::Resync(history), line.at_ms));
        }
    }
    events
}

fn add(times: &mut Times, events: &[(Shared, i64)], ahead_ms: i64) {
    for (event, at_ms) in events {
        let (times, at_ms) = (times.entry(*event).or_default(), at_ms - ahead_ms);
        let next = times.partition_point(|it| *it < at_ms - MESSAGE_MS);
        if times.get(next).is_none_or(|it| *it > at_ms + MESSAGE_MS) {
            times.insert(next, at_ms);
        }
    }
}

/// By how much a log is ahead of a group; `None` if nothing proves it.
fn ahead_ms(events: &[(Shared, i64)], times: &Times) -> Option<i64> {
    let common = events
        .iter()
        .filter_map(|(event, at_ms)| Some((*event, *at_ms, times.get(event)?)));
    let mut differences: Vec<(i64, i64, u8)> = Vec::new();
    for (event, at_ms, theirs) in common.take(COMPARED) {
        let nearest = theirs
            .partition_point(|it| *it < at_ms)
            .saturating_sub(COMPARED / 2);
        let theirs = theirs[nearest..].iter().take(COMPARED);
        differences.extend(theirs.map(|it| (at_ms - it, at_ms, event.reliability())));
    }
    let best = differences.iter().map(|it| it.2).max()?;
    differences.sort_unstable();
    let support = |(index, (by_ms, _, reliability)): (usize, &(i64, i64, u8))| {
        let alike = differences[index..]
            .iter()
            .take_while(|it| it.0 - by_ms <= MESSAGE_MS);
        let mut times: Vec<i64> = alike.take(COMPARED).map(|it| it.1).collect();
        times.sort_unstable();
        times.dedup_by(|later, earlier| *later - *earlier < APART_MS);
        let zones_ms = dates::nearest_zones_ms(*by_ms);
        let is_usual = (by_ms - zones_ms).abs() <= MESSAGE_MS && zones_ms.abs() <= 26 * 3_600_000;
        let count = times.len() + usize::from(is_usual && *reliability == best);
        (
            count,
            is_usual,
            -by_ms.abs(),
            if is_usual { zones_ms } else { *by_ms },
        )
    };
    let (count, .., by_ms) = differences.iter().enumerate().map(support).max()?;
    (count >= 2).then_some(by_ms)
}

/// The clock that most nodes agree with is right.
fn correct(nodes: &mut Nodes, group: &[(Who, i64)]) {
    let agreeing = |ms: &i64| {
        group
            .iter()
            .filter(|it| (it.1 - ms).abs() < NOTABLE_MS)
            .count()
    };
    let all = group.iter().map(|it| it.1);
    let right_ms = all.max_by_key(|ms| (agreeing(ms), -ms.abs())).unwrap_or(0);
    for (who, ms) in group {
        let node = &mut nodes.all[*who];
        node.clock = group[0].0;
        node.ahead_ms = Some(ms - right_ms)
            .filter(|ms| ms.abs() >= NOTABLE_MS)
            .unwrap_or(0);
        for line in &mut node.lines {
            line.at_ms -= node.ahead_ms;
        }
    }
}
