//! What was unusual about the replicas when their master failed. One that was in sync gets no event.

use redrill_node::Fact;
use redrill_sim::trace::{Event, Evidence, FaultKind, NodeNumber};

use super::{Log, Moment, StoryEventKind as Kind};
use crate::history::{Fault, MasterLink, NOTABLE_US, Span};
use crate::results::facts::ReplicaFact;

/// Of many replicas that were not in sync.
pub(super) const MOST_TOLD: usize = 2;

/// Why a replica did not receive the writes of its master.
struct Trouble {
    /// `None` if its fault says it all.
    fact: Option<ReplicaFact>,
    fault: Option<Fault>,
}

/// Events at the record with this index, and the earlier faults that had kept writes from these replicas.
pub(super) fn moments(
    log: &Log<'_>,
    master: NodeNumber,
    replicas: &[NodeNumber],
    index: usize,
) -> Vec<Moment> {
    if !log.history.trace.header.has(Evidence::Replication) {
        return Vec::new();
    }
    let before_us = log.record(index).at_us.saturating_sub(1);
    let each = replicas.iter().filter_map(|&replica| {
        let Some(Trouble { fact, fault }) = trouble(log, replica, before_us) else {
            return lag(log, master, replica, before_us).map(Vec::from);
        };
        let fault = fault.and_then(|fault| log.fault(fault.record));
        let state = fact.map(|fact| log.of_replica(index, Kind::Replicas, replica, fact));
        Some(fault.into_iter().chain(state).collect())
    });
    each.take(MOST_TOLD).flatten().collect()
}

/// The step that delays the writes of a master at this time, and its effect.
pub(super) fn lag(
    log: &Log<'_>,
    master: NodeNumber,
    replica: NodeNumber,
    at_us: u64,
) -> Option<[Moment; 2]> {
    let faults = log.history.nodes.faults.sources.values();
    let mut active = faults.filter(|(fault, active)| {
        fault.kind == FaultKind::Degrade && fault.step().is_some() && active.contains(at_us)
    });
    active.find_map(|(fault, _)| {
        let following = log.history.trace.records[fault.record + 1..].iter();
        let by_us = following
            .map_while(|record| {
                let Event::Delayed { from, to, delay_us } = &record.event else {
                    return None;
                };
                Some((from.contains(&master) && to.contains(&replica)).then_some(*delay_us))
            })
            .flatten()
            .next()?;
        let effect = log.of_replica(
            fault.record,
            Kind::Replicas,
            replica,
            ReplicaFact::Lags { by_us },
        );
        Some([log.fault(fault.record)?, effect])
    })
}

/// The first sync in a span that asked to continue the same history and became a full one, and its end.
pub(super) fn outrun_backlog(
    log: &Log<'_>,
    replica: NodeNumber,
    span: Span,
) -> Option<[Moment; 2]> {
    let mut asked = None;
    for (index, record) in log
        .landmarks(replica)
        .filter(|(_, record)| record.at_us >= span.from_us)
    {
        if let Event::Node {
            fact: Fact::SyncStarted { from },
            ..
        } = record.event
        {
            asked = match from {
                Some((id, offset)) if span.contains(record.at_us) => Some((index, id, offset)),
                _ => None,
            };
        } else if let Event::Node {
            fact: Fact::FullResyncDone { id, offset, .. },
            ..
        } = record.event
            && let Some((start, ..)) = asked
                .take()
                .filter(|(_, own_id, own_offset)| *own_id == id && *own_offset < offset)
        {
            return Some([
                log.of_replica(start, Kind::Replicas, replica, ReplicaFact::OutrunsBacklog),
                log.of_replica(
                    index,
                    Kind::Change,
                    replica,
                    ReplicaFact::Synced { is_full: true },
                ),
            ]);
        }
    }
    None
}

fn trouble(log: &Log<'_>, replica: NodeNumber, at_us: u64) -> Option<Trouble> {
    let history = log.history;
    let links = history.elections.links.until(replica, at_us);
    // A replica also pauses by itself, to delete its old data.
    let is_loading = links
        .last()
        .is_some_and(|(_, link)| matches!(link, MasterLink::SyncStarted | MasterLink::Loading));
    let absence = history.nodes.absence_at(replica, at_us);
    if let Some(absence) =
        absence.filter(|absence| !(absence.is_cut_off || absence.is_paused && is_loading))
    {
        return Some(Trouble {
            fact: None,
            fault: absence.fault,
        });
    }
    if let Some((from_us, fault)) = history.nodes.detachment(replica, at_us) {
        let for_us = at_us - from_us;
        let fact = (for_us >= NOTABLE_US).then_some(ReplicaFact::Detached { for_us });
        return Some(Trouble { fact, fault });
    }
    unfinished_sync(log, replica, at_us)
}

fn unfinished_sync(log: &Log<'_>, replica: NodeNumber, at_us: u64) -> Option<Trouble> {
    let history = log.history;
    let nodes = &history.nodes;
    let links = history.elections.links.until(replica, at_us);
    let role = log.landmarks(replica).rfind(|(_, record)| {
        record.at_us <= at_us
            && matches!(
                record.event,
                Event::Node {
                    fact: Fact::Role { .. },
                    ..
                }
            )
    });
    let role_us = role.map_or(0, |(_, record)| record.at_us);
    let synced = links
        .iter()
        .rposition(|(_, link)| *link == MasterLink::Synced);
    let later = &links[synced.map_or(0, |synced| synced + 1)..];
    let has_new_role = links.last().is_none_or(|(at_us, _)| *at_us < role_us);
    let lost_us = later
        .first()
        .map(|(at_us, _)| role_us.max(*at_us))
        .or(has_new_role.then_some(role_us))?;
    let last = later.last().map_or(MasterLink::Lost, |(_, link)| *link);
    let state = match last {
        _ if later.iter().any(|(_, link)| *link == MasterLink::Refused) => {
            ReplicaFact::RefusesSnapshot
        }
        MasterLink::SyncStarted if later.iter().filter(|(_, link)| *link == last).count() > 2 => {
            ReplicaFact::SyncsAgainAndAgain
        }
        MasterLink::SyncStarted | MasterLink::Loading => ReplicaFact::Syncing,
        MasterLink::Refused
        | MasterLink::Started
        | MasterLink::Promoted
        | MasterLink::Lost
        | MasterLink::Synced => ReplicaFact::HasNoLink,
    };
    let restart = nodes
        .absence_at(replica, lost_us.saturating_sub(1))
        .and_then(|absence| absence.fault);
    let resync = || {
        history
            .last_fault(replica, FaultKind::Resync, lost_us)
            .filter(|fault| synced.is_some_and(|synced| links[synced].0 < fault.began_us))
    };
    Some(Trouble {
        fact: Some(state),
        fault: restart
            .or_else(resync)
            .or_else(|| nodes.detachment(replica, lost_us)?.1),
    })
}
