//! The state of the replicas when their master failed.

use redrill_node::Fact;
use redrill_sim::trace::{Event, Evidence, FaultKind, NodeNumber};

use super::{Log, StoryEvent, StoryEventKind, time};
use crate::history::{Fault, History, MasterLink};

/// Further replicas that were not in sync are only counted.
const MOST_TOLD: usize = 2;

/// Why a replica did not receive the writes of its master.
struct Trouble {
    predicate: String,
    fault: Option<Fault>,
}

/// An event at the record with this index, and the earlier faults that had kept writes from these replicas.
pub(super) fn events(
    history: &History<'_>,
    log: &Log<'_>,
    replicas: &[NodeNumber],
    index: usize,
) -> Vec<StoryEvent> {
    if replicas.is_empty() || !log.trace.header.has(Evidence::Replication) {
        return Vec::new();
    }
    let before_us = log.record(index).at_us.saturating_sub(1);
    let mut connected = Vec::new();
    let mut hit = Vec::new();
    let mut troubles = Vec::new();
    for &replica in replicas {
        match trouble(history, log, replica, before_us) {
            Some(trouble) => troubles.push((replica, trouble)),
            None if history
                .nodes
                .absence_at(replica, before_us + 1)
                .is_some_and(|absence| !absence.is_cut_off) =>
            {
                hit.push(replica)
            }
            None => connected.push(replica),
        }
    }
    let mut events = Vec::new();
    let mut sentences = Vec::new();
    for (replica, trouble) in troubles.iter().take(MOST_TOLD) {
        sentences.push(format!("{} {}.", log.name(*replica), trouble.predicate));
        events.extend(trouble.fault.and_then(|fault| log.fault(fault.record)));
    }
    if troubles.len() > MOST_TOLD {
        sentences.push(format!("{} more had no link.", troubles.len() - MOST_TOLD));
    }
    if !hit.is_empty() {
        sentences.push(format!("{} failed at the same time.", log.names(&hit)));
    }
    if !connected.is_empty() {
        sentences.push(format!(
            "{} had a replication link when this began.",
            log.names(&connected)
        ));
    }
    events.push(log.event(
        index,
        StoryEventKind::Replicas,
        replicas,
        sentences.join(" "),
    ));
    events
}

fn trouble(
    history: &History<'_>,
    log: &Log<'_>,
    replica: NodeNumber,
    at_us: u64,
) -> Option<Trouble> {
    let nodes = &history.nodes;
    let since = |from_us: u64| time(at_us.saturating_sub(from_us));
    let links = history.elections.links.until(replica, at_us);
    // A replica also pauses by itself, to delete its old data.
    let is_loading = links
        .last()
        .is_some_and(|(_, link)| matches!(link, MasterLink::SyncStarted | MasterLink::Loading));
    if let Some(absence) = nodes
        .absence_at(replica, at_us)
        .filter(|absence| !(absence.is_cut_off || absence.is_paused && is_loading))
    {
        return Some(Trouble {
            predicate: format!(
                "had been down or paused for {}",
                since(absence.span.from_us)
            ),
            fault: absence.fault,
        });
    }
    if let Some((from_us, fault)) = nodes.detachment(replica, at_us) {
        return Some(Trouble {
            predicate: format!("had been cut off from its master for {}", since(from_us)),
            fault,
        });
    }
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
        MasterLink::SyncStarted if later.iter().filter(|(_, link)| *link == last).count() > 2 => {
            "had begun one sync after another"
        }
        MasterLink::SyncStarted => "was still in a sync",
        MasterLink::Loading => "was loading a full sync",
        MasterLink::Refused => "could not read the snapshot of its master",
        MasterLink::Started | MasterLink::Promoted | MasterLink::Lost | MasterLink::Synced => {
            "had no replication link"
        }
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
        predicate: format!(
            "{state}, and had not been in sync for at least {}",
            since(lost_us)
        ),
        fault: restart
            .or_else(resync)
            .or_else(|| nodes.detachment(replica, lost_us)?.1),
    })
}
