//! The faults of a story, and their ends.

use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::network::Port;
use redrill_sim::scenario::{CrashKind, RESTART_TAKES_US, StallKind};
use redrill_sim::trace::{
    Event, FaultEvent, FaultKind, FaultSource, FaultTargets, NodeNumber, PauseKind, ProcessChange,
    Record,
};
use redrill_sim::weather::WeatherKind;

use super::{Because, Log, Moment, StoryEventKind as Kind};
use crate::history::{Cause, History, Span};
use crate::results::facts::{Injected, StoryFact, Victims};

impl Log<'_> {
    /// `None` if no fault begins with this record.
    pub(super) fn fault(&self, index: usize) -> Option<Moment> {
        let FaultEvent::Began {
            source, targets, ..
        } = self.record(index).event.fault()?
        else {
            return None;
        };
        let step = match source {
            FaultSource::Step(step) => Some(step),
            FaultSource::Weather(_) => None,
        };
        let moment = self.moment(
            index,
            Kind::Fault,
            &targets.nodes,
            StoryFact::Fault(self.injected(index)?),
        );
        Some(Moment { step, ..moment }.because([Because::Fault]))
    }

    pub(super) fn injected(&self, index: usize) -> Option<Injected> {
        let record = self.record(index);
        let FaultEvent::Began {
            source,
            fault,
            weather,
            targets,
        } = record.event.fault()?
        else {
            return None;
        };
        Some(match source {
            // The states of nodes are steps too, which the user has not written.
            FaultSource::Step(_) if record.at_us < self.history.times.formed_us => {
                Injected::BeforeDrill(self.words(targets))
            }
            FaultSource::Step(step) => self
                .usual(record, source, fault, targets)
                .unwrap_or_else(|| Injected::Step(self.names.steps.of(step), self.words(targets))),
            FaultSource::Weather(_) if weather == Some(WeatherKind::Probe) => {
                Injected::Probe(self.words(targets))
            }
            FaultSource::Weather(_) => {
                // The words of a pause have its cause.
                let usual = if matches!(fault, FaultKind::Partition | FaultKind::Crash(_)) {
                    self.usual(record, source, fault, targets)
                } else {
                    None
                };
                usual.map_or_else(
                    || Injected::Weather(self.words(targets)),
                    |fault| Injected::Random(Box::new(fault)),
                )
            }
        })
    }

    /// The frequent faults have sentences of their own.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the log has words for the others"
    )]
    fn usual(
        &self,
        record: &Record,
        source: FaultSource,
        kind: FaultKind,
        targets: &FaultTargets,
    ) -> Option<Injected> {
        if kind == FaultKind::Partition {
            return self.partition(record.at_us, targets);
        }
        if !targets.clients.is_empty() {
            return None;
        }
        let nodes = targets.nodes.to_vec();
        let victims = || self.victims(&nodes.iter().copied().collect(), record.at_us);
        let active = self.history.nodes.faults.span(source)?;
        let lasts_us = (active.to_us < self.history.times.healed_us()).then(|| active.length_us());
        Some(match kind {
            FaultKind::Crash(CrashKind::Shutdown) if lasts_us == Some(RESTART_TAKES_US) => {
                Injected::Restart(victims())
            }
            FaultKind::Crash(how) => Injected::Crash(victims(), how),
            FaultKind::Restart => Injected::Start(nodes),
            FaultKind::Stall(StallKind::DebugSleep) => {
                // The command may have waited for the end of another sleep.
                let sleep = self.history.nodes.last_ended(
                    *nodes.first()?,
                    Cause::Stalled(PauseKind::DebugSleep),
                    active,
                );
                // A crash can end it early.
                let has_woken = |sleep: &Span| {
                    self.find(sleep.to_us, |event| matches!(event, Event::Process { node, change: ProcessChange::Resumed } if *node == nodes[0])).is_some()
                };
                let slept_us = lasts_us.and(sleep).filter(has_woken).map(Span::length_us);
                Injected::Sleep(nodes, slept_us)
            }
            FaultKind::Stall(StallKind::Sigstop) => Injected::Freeze(victims()),
            FaultKind::FullDisk => Injected::FullDisk(nodes),
            FaultKind::Run => Injected::Command(nodes, self.command(active, targets)?),
            _ => return None,
        })
    }

    /// That of a `run`. Other steps, such as a reshard, send commands that they do not quote.
    fn command(&self, active: Span, targets: &FaultTargets) -> Option<String> {
        let first = self.rare(active).find_map(|(_, record)| {
            let Event::Operator { node, command, .. } = &record.event else {
                return None;
            };
            targets.nodes.contains(node).then_some(command)
        });
        first
            .filter(|command| targets.words.in_drill().ends_with(*command))
            .cloned()
    }

    /// `None` unless it has two sides, and cuts both ports.
    fn partition(&self, at_us: u64, targets: &FaultTargets) -> Option<Injected> {
        self.find(at_us, |event| matches!(event, Event::Contact(change) if change.port == Port::Client && !change.lost.is_empty()))?;
        let mut lost_peers: BTreeMap<u16, BTreeSet<u16>> = BTreeMap::new();
        for (from, to) in &targets.cut {
            lost_peers.entry(*from).or_default().insert(*to);
        }
        let sides: BTreeSet<&BTreeSet<u16>> = lost_peers.values().collect();
        let [one, other] = <[_; 2]>::try_from(sides.into_iter().collect::<Vec<_>>()).ok()?;
        let mut sides = [one, other].map(|side| self.victims(side, at_us));
        sides.sort_by_key(|side| (side.nodes().count(), side.masters.len()));
        let [smaller, larger] = sides;
        let header = &self.history.trace.header;
        let is_complete = one.len() + other.len() == header.nodes.len() + header.clients.len();
        Some(if is_complete {
            Injected::Cut(smaller)
        } else {
            Injected::Separation(smaller, larger)
        })
    }

    /// `hosts` are numbered as in [`FaultTargets::cut`].
    fn victims(&self, hosts: &BTreeSet<u16>, at_us: u64) -> Victims {
        let header = &self.history.trace.header;
        let first_client = header.nodes.len() as u16;
        let nodes: Vec<NodeNumber> = hosts.range(..first_client).copied().collect();
        let before_us = at_us.saturating_sub(1);
        let owners = self.history.slots.owners(before_us);
        let (masters, rest): (_, Vec<_>) = nodes.iter().partition(|node| owners.contains(node));
        let (replicas, others) = rest
            .into_iter()
            .partition(|node| self.history.master_of(*node, before_us).is_some());
        let zone = nodes
            .first()
            .map(|first| header.nodes[usize::from(*first)].zone)
            .filter(|zone| {
                let members = (0..)
                    .zip(&header.nodes)
                    .filter(|(_, info)| info.zone == *zone);
                (2..header.nodes.len()).contains(&nodes.len())
                    && members.map(|(node, _)| node).eq(nodes.iter().copied())
            });
        Victims {
            masters,
            replicas,
            others,
            clients: hosts
                .range(first_client..)
                .map(|host| host - first_client)
                .collect(),
            zone: zone.and_then(|zone| header.zones.get(zone).cloned()),
            zones: header.zones.len(),
        }
    }

    /// The log has a rare fault only in words. We drop their addresses, and the list of all hosts that follows a partition.
    fn words(&self, targets: &FaultTargets) -> String {
        let infos = targets
            .nodes
            .iter()
            .filter_map(|node| self.history.trace.header.nodes.get(usize::from(*node)));
        let whole = targets.words.in_drill();
        let list = infos
            .clone()
            .next()
            .and_then(|first| whole.rfind(&format!(" [{} (", first.name)));
        let words = whole[..list.unwrap_or(whole.len())].to_owned();
        infos.fold(words, |words, info| {
            words.replace(&format!(" ({})", info.address), "")
        })
    }

    /// Those that came before the last of these events, or before `until_us`. The end of a pause is in the story of its node.
    pub(super) fn ends_of_faults(&self, moments: &[Moment], until_us: u64) -> Vec<Moment> {
        let times = moments
            .iter()
            .map(|moment| self.record(moment.record).at_us);
        let last_us = times.fold(until_us, u64::max);
        let faults = moments.iter().filter(|moment| moment.kind == Kind::Fault);
        let ends = faults.filter_map(|moment| {
            // The return of a master is in the story of its outage.
            if matches!(&moment.fact, StoryFact::Fault(Injected::Crash(victims, _)) if victims.masters.is_empty()) {
                self.restart(moment)
            } else {
                self.end_of_fault(moment.record)
            }
        });
        ends.filter(|end| {
            self.record(end.record).at_us <= last_us
                && !matches!(end.fact, StoryFact::Fault(Injected::WakeUp(_)))
                && moments
                    .iter()
                    .all(|told| told.kind != Kind::Replicas || told.record != end.record)
        })
        .collect()
    }

    /// When the first victims of a crash start again during the drill.
    pub(super) fn restart(&self, fault: &Moment) -> Option<Moment> {
        if !matches!(fault.fact, StoryFact::Fault(Injected::Crash(..))) {
            return None;
        }
        let first = *fault.nodes.first()?;
        let crashed_us = self.record(fault.record).at_us;
        let index = self.start(
            first,
            Span::new(
                crashed_us + 1,
                self.history.times.healed_us().max(crashed_us + 2) - 1,
            ),
        )?;
        let at_us = self.record(index).at_us;
        let mut nodes = fault.nodes.clone();
        nodes.retain(|node| self.start(*node, Span::new(at_us, at_us)).is_some());
        let fact = StoryFact::Fault(Injected::Start(nodes.clone()));
        Some(self.moment(index, Kind::Change, &nodes, fact))
    }

    /// `None` unless the step that begins with this record has a length, and ends before the drill does.
    pub(super) fn end_of_fault(&self, index: usize) -> Option<Moment> {
        let Event::FaultBegan {
            step,
            fault,
            targets,
            ..
        } = &self.record(index).event
        else {
            return None;
        };
        let History { nodes, times, .. } = self.history;
        let at_us = nodes.faults.span(FaultSource::Step(*step))?.to_us;
        if fault.is_instant() || at_us >= times.healed_us() {
            return None;
        }
        let is_last = || {
            !nodes.faults.sources.values().any(|(other, active)| {
                other.kind.affects_links() && (active.from_us..active.to_us).contains(&at_us)
            })
        };
        let fact = if *fault == FaultKind::Partition && is_last() {
            Injected::NetworkBack
        } else if *fault == FaultKind::FullDisk {
            Injected::RoomOnDisk(targets.nodes.to_vec())
        } else if fault.stops_processes() && targets.clients.is_empty() {
            Injected::WakeUp(targets.nodes.to_vec())
        } else {
            Injected::StepEnds(self.names.steps.of(*step))
        };
        let end = self.find(
            at_us,
            |event| matches!(event, Event::FaultEnded { step: ended } if ended == step),
        )?;
        Some(self.moment(end, Kind::Fault, &targets.nodes, StoryFact::Fault(fact)))
    }
}
