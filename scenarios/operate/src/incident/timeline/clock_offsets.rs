//! Finds out whose times can be compared, and by how much their clocks differ.
//!
//! Some events are in several logs: a FAIL message, a request for votes, a resync. But a node that was paused logs them
//! late, which looks like a clock that is ahead. It logs them all at once, though. So we believe a difference only if two
//! events at different times show it, or if the most reliable event shows none or that of time zones.

use std::collections::BTreeMap;

use redrill_sim::server_lines::words::{History, Id, Said};

use super::nodes::{Node, Nodes, Who};
use crate::incident::read::dates;

/// How long a message may take, ms.
pub(crate) const MESSAGE_MS: i64 = 150;

/// Two events are at different times if they are this far apart, ms.
const APART_MS: i64 = 400;

/// A clock is corrected only by more than this, ms.
const NOTABLE_MS: i64 = 100;

/// Limits the number of events of a log that are compared, and of the times of each.
const COMPARED: usize = 200;

/// What several nodes log at the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Shared {
    Mark(Id),
    Election(u32),
    Resync(History, Side),
    Resumption(u64, Side),
}

/// The end of a replication link. Several replicas ask for the same history and offset, each at its own time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Replica,
    Master,
}

impl Shared {
    /// The same event in another log.
    const fn counterpart(self) -> Self {
        match self {
            Self::Mark(_) | Self::Election(_) => self,
            Self::Resync(history, side) => Self::Resync(history, side.other()),
            Self::Resumption(offset, side) => Self::Resumption(offset, side.other()),
        }
    }

    /// Higher if it is less likely that a node logs it late. Before a resync, both nodes have just answered each other.
    const fn reliability(self) -> u8 {
        match self {
            Self::Mark(_) => 0,
            Self::Election(_) => 1,
            Self::Resync(..) | Self::Resumption(..) => 2,
        }
    }
}

impl Side {
    const fn other(self) -> Self {
        match self {
            Self::Replica => Self::Master,
            Self::Master => Self::Replica,
        }
    }
}

/// Logs whose clocks can be compared.
#[derive(Default)]
struct Group {
    /// Each with the time by which it is ahead of the first one, ms.
    members: Vec<(Who, i64)>,
    /// The times of their events by the clock of the first one, ascending.
    times: BTreeMap<Shared, Vec<i64>>,
}

/// What is enough to believe a difference.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Proof {
    TwoTimes,
    /// Also one event, if it is the most reliable one and shows a usual difference.
    Usual,
}

/// Gives each log its [`Node::clock`], and corrects its times.
pub(crate) fn compare(nodes: &mut Nodes) {
    let alone = |(who, node)| {
        let mut group = Group::default();
        group.members.push((who, 0));
        (events(node).into_iter()).for_each(|(event, at_ms)| group.add(event, at_ms));
        group
    };
    let groups = join(nodes.logged().map(alone).collect(), Proof::TwoTimes);
    // A single event can agree by chance. Between whole groups, a more reliable event is likely to contradict it.
    for group in join(groups, Proof::Usual) {
        correct(nodes, &group.members);
    }
}

fn join(mut left: Vec<Group>, proof: Proof) -> Vec<Group> {
    let mut done = Vec::new();
    left.sort_by_key(|it| it.events().count());
    while let Some(mut group) = left.pop() {
        let mut size = 0;
        while size < group.members.len() {
            size = group.members.len();
            left.retain(|other| {
                let ahead_ms = ahead_ms(other, &group, proof);
                ahead_ms.inspect(|ms| group.merge(other, *ms)).is_none()
            });
        }
        done.push(group);
    }
    done
}

impl Group {
    /// The most reliable first.
    fn events(&self) -> impl Iterator<Item = (Shared, i64)> {
        (self.times.iter().rev())
            .flat_map(|(event, times)| times.iter().map(|at_ms| (*event, *at_ms)))
    }

    /// Whether most of its clocks agree with the first one. Otherwise nothing sets these clocks, and a usual difference to
    /// another group is chance.
    fn is_synchronized(&self) -> bool {
        let usual = self
            .members
            .iter()
            .filter(|it| zones_ms(it.1, MESSAGE_MS).is_some());
        2 * usual.count() > self.members.len()
    }

    fn add(&mut self, event: Shared, at_ms: i64) {
        let times = self.times.entry(event).or_default();
        let next = times.partition_point(|it| *it < at_ms - MESSAGE_MS);
        if times.get(next).is_none_or(|it| *it > at_ms + MESSAGE_MS) {
            times.insert(next, at_ms);
        }
        // A later time can be that of a voter that got the request late, which says nothing about its clock.
        if matches!(event, Shared::Election(_)) {
            times.truncate(1);
        }
    }

    fn merge(&mut self, other: &Self, ahead_ms: i64) {
        (self.members).extend(other.members.iter().map(|(who, ms)| (*who, ms + ahead_ms)));
        (other.events()).for_each(|(event, at_ms)| self.add(event, at_ms - ahead_ms));
    }
}

fn events(node: &Node) -> Vec<(Shared, i64)> {
    let mut events = Vec::new();
    for line in &node.lines {
        let mut add = |event| events.push((event, line.at_ms));
        match line.said {
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => add(Shared::Mark(id)),
            Said::AsksForVotes { epoch } | Said::Grants { epoch, .. } => {
                add(Shared::Election(epoch))
            }
            // An empty replica sends its own random replication id in `PSYNC`, so that id ties its log to that of its master.
            Said::Continues { history, offset } => {
                add(Shared::Resync(history, Side::Replica));
                add(Shared::Resumption(offset, Side::Replica));
            }
            Said::AskedFor(history) => add(Shared::Resync(history, Side::Master)),
            Said::Resumes { offset } if offset > 1 => add(Shared::Resumption(offset, Side::Master)),
            _ => {}
        }
    }
    events
}

/// By how much one group is ahead of another; `None` if nothing proves it.
fn ahead_ms(one: &Group, other: &Group, proof: Proof) -> Option<i64> {
    let common = (one.events())
        .filter_map(|(event, at_ms)| Some((event, at_ms, other.times.get(&event.counterpart())?)));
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
    let one_is_enough = proof == Proof::Usual && one.is_synchronized() && other.is_synchronized();
    let support = |(index, (by_ms, _, reliability)): (usize, &(i64, i64, u8))| {
        let alike = differences[index..]
            .iter()
            .take_while(|it| it.0 - by_ms <= MESSAGE_MS);
        let mut times: Vec<i64> = alike.take(COMPARED).map(|it| it.1).collect();
        times.sort_unstable();
        times.dedup_by(|later, earlier| *later - *earlier < APART_MS);
        let is_usual = zones_ms(*by_ms, MESSAGE_MS).is_some();
        let is_enough = one_is_enough && is_usual && *reliability == best;
        let count = times.len() + usize::from(is_enough);
        (count, is_usual, -by_ms.abs(), *by_ms)
    };
    let (count, .., by_ms) = differences.iter().enumerate().map(support).max()?;
    (count >= 2).then_some(by_ms)
}

/// The difference of two time zones, or 0, that is this near.
pub(super) fn zones_ms(by_ms: i64, within_ms: i64) -> Option<i64> {
    let zones_ms = dates::nearest_zones_ms(by_ms);
    ((by_ms - zones_ms).abs() <= within_ms && zones_ms.abs() <= 26 * 3_600_000).then_some(zones_ms)
}

/// The clock that most nodes agree with is right. Differences are rounded only here, because the errors would add up.
fn correct(nodes: &mut Nodes, group: &[(Who, i64)]) {
    let agreeing = |ms: &i64| {
        group
            .iter()
            .filter(|it| (it.1 - ms).abs() <= NOTABLE_MS)
            .count()
    };
    let all = group.iter().map(|it| it.1);
    let right_ms = all.max_by_key(|ms| (agreeing(ms), -ms.abs())).unwrap_or(0);
    for (who, ms) in group {
        let node = &mut nodes.all[*who];
        node.clock = group[0].0;
        node.ahead_ms = zones_ms(ms - right_ms, NOTABLE_MS).unwrap_or(ms - right_ms);
        for line in &mut node.lines {
            line.at_ms -= node.ahead_ms;
        }
        for restart in nodes
            .new_ids
            .iter_mut()
            .filter(|restart| restart.sign.who == *who)
        {
            restart.sign.line.at_ms -= node.ahead_ms;
        }
    }
}
