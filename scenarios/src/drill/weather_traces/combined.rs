//! Combines the records of several hosts into the recorded weather of a cluster.
//!
//! We use only the time in which all recorders ran, and keep what happened at the same time together. A pause of all
//! hosts does other harm than the same pauses one after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use redrill_reports::text::{rough_time, time};
use redrill_sim::scenario::Cluster;
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use redrill_sim::weather::{LinkEnd, PauseCause, RecordedLink, RecordedPause, Replay, Weather};
use rustc_hash::FxHashMap;

use super::hosts::{self, Fit, Host};
use super::records::{Record, parts_within};
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::record::{Entry, Event, PROBE_EVERY_US};
use crate::drill::source::Span;

/// Each configuration of a sweep keeps all pauses and all changes of links in memory, with about 30 bytes each.
const MAX_EVENTS: usize = 5_000_000;

/// If a disturbance of this length is left out, users need to know it.
const NOTABLE_US: u64 = 500_000;

struct Combined<'a> {
    records: &'a [Record],
    hosts: Vec<Host>,
    /// When all recorders ran, in order.
    common: Vec<Range<u64>>,
    /// For each of these times, the length of those before it; at the end the length of all.
    offsets_us: Vec<u64>,
}

/// The measurements of each link, by the indexes of its hosts.
type Links<'a> = BTreeMap<(usize, usize), Vec<&'a Entry>>;

/// `records` must not be empty. `span` is where the drill names them.
pub(super) fn add(
    records: &[Record],
    span: Span,
    cluster: &Cluster,
    weather: &mut Weather,
    diagnostics: &mut Diagnostics,
) {
    let combined = Combined::new(records, cluster);
    let error =
        |message: &str, help: &str| Draft::error(message, span, "records given here").help(help);
    let length_us = combined.length_us();
    if length_us == 0 {
        return diagnostics.add(error(
            "there is no time in which all hosts were recorded",
            "record all hosts at the same time, and check their clocks; or remove the other records from the folder",
        ));
    }
    let (measured, unknown_peers) = combined.measured_links();
    let mut pauses: Vec<RecordedPause> = combined.pauses().take(MAX_EVENTS + 1).collect();
    let mut links: Vec<RecordedLink> = combined.links(&measured).take(MAX_EVENTS + 1).collect();
    if pauses.len() + links.len() > MAX_EVENTS {
        return diagnostics.add(error(
            &format!("the records give this cluster more than {MAX_EVENTS} events"),
            "use shorter records, or a drill with fewer nodes",
        ));
    }
    pauses.sort_by_key(|pause| pause.at_us);
    links.sort_by_key(|link| link.at_us);
    weather.recorded_pauses = pauses.into();
    weather.recorded_links = links.into();
    weather.replay = Replay::Blocks { length_us };
    for (message, help) in combined
        .doubts(unknown_peers)
        .into_iter()
        .chain(combined.left_out())
    {
        diagnostics.add(
            Draft::warning(
                Bearing::Weakens(CaveatKind::UnusedWeather),
                message,
                span,
                "records given here",
            )
            .help(help),
        );
    }
}

impl<'a> Combined<'a> {
    fn new(records: &'a [Record], cluster: &Cluster) -> Self {
        let hosts = hosts::assign(cluster, records);
        let observed = hosts
            .iter()
            .map(|host| records[host.record].observed.clone());
        let common = observed.reduce(|common, own| {
            own.into_iter()
                .flat_map(|time| parts_within(&common, time))
                .collect()
        });
        let common = common.unwrap_or_default();
        let mut offsets_us = vec![0];
        for (index, time) in common.iter().enumerate() {
            offsets_us.push(offsets_us[index] + (time.end - time.start));
        }
        Self {
            records,
            hosts,
            common,
            offsets_us,
        }
    }

    fn length_us(&self) -> u64 {
        self.offsets_us[self.common.len()]
    }

    /// How much common time had passed at a time since 1970.
    fn position_us(&self, at_us: u64) -> u64 {
        let index = self.common.partition_point(|time| time.end <= at_us);
        self.offsets_us[index]
            + self
                .common
                .get(index)
                .map_or(0, |time| at_us.saturating_sub(time.start))
    }

    fn is_in_common_time(&self, entry: &Entry) -> bool {
        self.position_us(entry.at_us) < self.position_us(entry.end_us())
    }

    fn pauses(&self) -> impl Iterator<Item = RecordedPause> {
        (0..).zip(&self.hosts).flat_map(move |(index, host)| {
            let record = &self.records[host.record];
            // Otherwise the host would always pause together with the one that it borrows from.
            let shift_us = match host.fit {
                Fit::Borrowed => self.length_us() / (self.hosts.len() as u64 + 1) * (index + 1),
                Fit::Own | Fit::Guessed => 0,
            };
            let is_pause = |it: &&Entry| {
                it.event == Event::Pause
                    || (it.event == Event::Fsync && !record.was_paused_during(it))
            };
            let entries = record
                .entries
                .iter()
                .filter(is_pause)
                .filter(|it| self.is_in_common_time(it));
            entries.flat_map(move |entry| {
                host.nodes.iter().map(move |node| RecordedPause {
                    at_us: (self.position_us(entry.at_us) + shift_us) % self.length_us(),
                    node: Some(*node),
                    lasts_us: entry.lasts_us,
                    cause: match entry.event == Event::Fsync {
                        true => PauseCause::AofFsync,
                        false => PauseCause::VmSteal,
                    },
                })
            })
        })
    }

    /// The record of a host, unless it is borrowed.
    fn record_of(&self, host: usize) -> Option<&'a Record> {
        let host = &self.hosts[host];
        (host.fit != Fit::Borrowed).then(|| &self.records[host.record])
    }

    /// Also returns the peers that are no host of the cluster.
    fn measured_links(&self) -> (Links<'a>, BTreeSet<&'a str>) {
        let recorded = (0..self.hosts.len()).filter_map(|host| Some((host, self.record_of(host)?)));
        let mut by_name: FxHashMap<&str, usize> = FxHashMap::default();
        for (host, record) in recorded.clone() {
            by_name.extend(record.names().map(|name| (name, host)));
        }
        for (index, host) in self.hosts.iter().enumerate() {
            by_name.extend(host.names.iter().map(|name| (name.as_str(), index)));
        }
        let (mut links, mut unknown) = (Links::new(), BTreeSet::new());
        for (host, record) in recorded {
            let is_of_link =
                |it: &&Entry| matches!(it.event, Event::UsualRtt | Event::Rtt | Event::Lost);
            for entry in record.entries.iter().filter(is_of_link) {
                let Some(&peer) = by_name.get(entry.name.as_str()) else {
                    unknown.insert(entry.name.as_str());
                    continue;
                };
                let mut ends = self.record_of(peer).into_iter().chain([record]);
                let is_pause =
                    entry.event != Event::UsualRtt && ends.any(|it| it.was_paused_during(entry));
                if peer != host && !is_pause {
                    links
                        .entry((host.min(peer), host.max(peer)))
                        .or_default()
                        .push(entry);
                }
            }
        }
        (links, unknown)
    }

    fn links(&self, measured: &Links<'_>) -> impl Iterator<Item = RecordedLink> {
        measured.iter().flat_map(move |(&(one, other), entries)| {
            let [one, other] =
                [one, other].map(|host| self.hosts[host].nodes.iter().copied().map(LinkEnd::Host));
            let pairs = one.flat_map(move |one| other.clone().map(move |other| (one, other)));
            self.states(entries)
                .into_iter()
                .flat_map(move |(at_us, (round_trip_us, loss))| {
                    pairs.clone().map(move |ends| RecordedLink {
                        at_us,
                        ends,
                        round_trip_us,
                        loss,
                    })
                })
        })
    }

    /// When the round-trip time or the loss of a link changes. Both ends measure it, and the worse result applies.
    fn states(&self, entries: &[&Entry]) -> Vec<(u64, (u64, f64))> {
        let until_us = |entry: &Entry| match entry.event == Event::Rtt {
            true => entry.at_us + PROBE_EVERY_US,
            false => entry.end_us(),
        };
        let mut changes: Vec<(u64, Option<&Entry>)> = vec![(0, None)];
        changes.extend(
            entries
                .iter()
                .flat_map(|it| [(it.at_us, Some(*it)), (until_us(it), None)]),
        );
        changes.sort_by_key(|(at_us, _)| *at_us);
        let first = entries.iter().find(|it| it.event == Event::UsualRtt);
        let mut usual_us = first.map_or(0, |it| it.lasts_us);
        let (mut active, mut states) = (Vec::new(), BTreeMap::new());
        for (at_us, entry) in changes {
            match entry {
                Some(entry) if entry.event == Event::UsualRtt => usual_us = entry.lasts_us,
                entry => active.extend(entry),
            }
            active.retain(|it| until_us(it) > at_us);
            let slow = active.iter().filter(|it| it.event == Event::Rtt);
            let round_trip_us = slow.map(|it| it.lasts_us).fold(usual_us, u64::max);
            let loss = f64::from(active.iter().any(|it| it.event == Event::Lost));
            states.insert(self.position_us(at_us), (round_trip_us, loss));
        }
        states.remove(&self.length_us());
        let mut states: Vec<_> = states.into_iter().collect();
        states.dedup_by_key(|(_, state)| *state);
        states
    }

    /// Where the records and the cluster do not fit, and what helps.
    fn doubts(&self, unknown_peers: BTreeSet<&str>) -> Vec<(String, &'static str)> {
        const MATCH: &str = "a record belongs to the nodes with its name or address: create the drill with \
                             `redrill import`, or record with --name m1";
        let with = |fit| self.hosts.iter().filter(move |it| it.fit == fit);
        let guessed = with(Fit::Guessed)
            .map(|it| format!("{} as {}", self.records[it.record].name, it.names[0]));
        let unused = (0..)
            .zip(self.records)
            .filter(|(index, _)| self.hosts.iter().all(|it| it.record != *index));
        let doubts = [
            (
                "records that match no node are used in order",
                listed(guessed),
                MATCH,
            ),
            (
                "records that match no node are not used",
                listed(unused.map(|(_, it)| &it.name)),
                MATCH,
            ),
            (
                "hosts without a record get the pauses of another host, at other times",
                listed(with(Fit::Borrowed).map(|it| &it.names[0])),
                "record all hosts. Until then, rates are less certain than their intervals say",
            ),
            (
                "round trips to peers that match no node are not used",
                listed(unknown_peers.into_iter()),
                "record these hosts too, or give the nodes their addresses",
            ),
        ];
        let doubts = doubts.into_iter().filter(|(_, list, _)| !list.is_empty());
        doubts
            .map(|(what, list, help)| (format!("{what}: {list}"), help))
            .collect()
    }

    /// A warning if much time, or a long disturbance, is outside of the common time.
    fn left_out(&self) -> Option<(String, &'static str)> {
        let records = (0..self.hosts.len()).filter_map(|host| self.record_of(host));
        let lengths_us = records.clone().map(|it| {
            it.observed
                .iter()
                .map(|time| time.end - time.start)
                .sum::<u64>()
        });
        let longest_us = lengths_us.max()?;
        let entries =
            records.flat_map(|record| record.entries.iter().map(move |entry| (record, entry)));
        let outside =
            entries.filter(|(_, it)| it.lasts_us >= NOTABLE_US && !self.is_in_common_time(it));
        let [common, longest] =
            [self.length_us(), longest_us].map(|us| rough_time(us as f64 / 1e3));
        let mut message = format!(
            "only the time in which all hosts were recorded is used: {common} of {longest}"
        );
        match outside.max_by_key(|(_, it)| it.lasts_us) {
            Some((record, worst)) => {
                let lasts = time(worst.lasts_us as f64 / 1e3);
                message += &format!(
                    ". This leaves out `{}` for {lasts} on {}",
                    worst.event.name(),
                    record.name
                );
            }
            None if self.length_us() >= longest_us / 10 * 9 => return None,
            None => {}
        }
        Some((
            message,
            "to use more, remove the shortest record from the folder",
        ))
    }
}

/// The first few names.
fn listed(mut names: impl Iterator<Item = impl ToString>) -> String {
    let first: Vec<String> = names.by_ref().take(6).map(|it| it.to_string()).collect();
    match names.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
