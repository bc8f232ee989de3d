//! One lane for each program of the user: when it ran, worked and failed.

use litemap::LiteMap;
use redrill_sim::log::attempt::{Attempt, End, Purpose};
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{
    ClientNumber, Event, FaultEvent, FaultSource, Phase, ProcessChange, Record, Trace,
};
use serde::Serialize;

use super::Span;

/// Commands with a shorter pause between them share a span, or with a shorter one than this part of the run.
const TOGETHER_US: u64 = 300_000;
const MOST_SPANS: u64 = 1_000;

/// A reply that takes this long is worth a look.
pub(crate) const SLOW_US: u64 = 500_000;

#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProgramLane {
    pub name: String,
    pub zone: String,
    /// In the order in which they are drawn.
    pub spans: Vec<(Doing, Span)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Doing {
    Runs,
    Succeeds,
    Waits,
    Fails,
    CutOff,
    Paused,
    Down,
}

impl Doing {
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Runs => "idle",
            Self::Succeeds => "commands succeed",
            Self::Waits => "waits for a reply",
            Self::Fails => "attempts fail",
            Self::CutOff => "cut off from nodes",
            Self::Paused => "paused",
            Self::Down => "down",
        }
    }
}

/// A program of an older log has no attempts, and gets no lane.
pub(super) fn lanes(trace: &Trace, run: Span) -> Vec<ProgramLane> {
    let header = &trace.header;
    let clients = (0..).zip(&header.clients).filter(|it| it.1.is_program);
    let lanes = clients.filter_map(|(client, info)| {
        let mut lane = Builder {
            client,
            nodes: header.nodes.len(),
            run,
            spans: LiteMap::new(),
            cuts: LiteMap::new(),
        };
        trace.records.iter().for_each(|it| lane.observe(it));
        let has_attempts = [Doing::Succeeds, Doing::Fails]
            .iter()
            .any(|it| lane.spans.contains_key(it));
        let spans = (lane.spans.into_iter())
            .flat_map(|(doing, spans)| spans.into_iter().map(move |it| (doing, it)));
        (info.must_work || has_attempts).then(|| ProgramLane {
            name: info.name.clone(),
            zone: header.zones.get(info.zone).cloned().unwrap_or_default(),
            spans: spans.collect(),
        })
    });
    lanes.collect()
}

struct Builder {
    client: ClientNumber,
    nodes: usize,
    run: Span,
    /// One that has not ended yet lasts to the end of the run.
    spans: LiteMap<Doing, Vec<Span>>,
    /// The faults that cut it off, each with the index of its span.
    cuts: LiteMap<FaultSource, usize>,
}

impl Builder {
    fn observe(&mut self, record: &Record) {
        let (at_us, event) = (record.at_us, &record.event);
        if event.begins(Phase::Disturb) {
            self.begin(Doing::Runs, at_us);
        } else if let Event::Attempt(attempt) = event
            && attempt.client == self.client
        {
            self.attempt(attempt, at_us);
        } else if matches!(event, Event::ProgramEnded { client, .. } if *client == self.client) {
            self.end(&[Doing::Runs, Doing::Paused], at_us);
        } else if let Event::ProgramChanged { client, change } = event
            && *client == self.client
        {
            self.change(*change, at_us);
        } else if let Some(fault) = event.fault() {
            self.fault(fault, at_us);
        }
    }

    fn change(&mut self, change: ProcessChange, at_us: u64) {
        let (ended, begun): (&[Doing], _) = match change {
            ProcessChange::Started => (&[Doing::Down, Doing::Runs], Some(Doing::Runs)),
            ProcessChange::Crashed(CrashKind::Shutdown) => (&[Doing::Down], Some(Doing::Down)),
            ProcessChange::Crashed(_) => (
                &[Doing::Runs, Doing::Paused, Doing::Down],
                Some(Doing::Down),
            ),
            ProcessChange::Stalled(_) => (&[Doing::Paused], Some(Doing::Paused)),
            ProcessChange::Resumed => (&[Doing::Paused], None),
        };
        self.end(ended, at_us);
        if let Some(doing) = begun {
            self.begin(doing, at_us);
        }
    }

    fn fault(&mut self, fault: FaultEvent<'_>, at_us: u64) {
        let host = self.nodes + usize::from(self.client);
        let is_own = |&(from, to): &(u16, u16)| {
            usize::from(from.max(to)) == host && usize::from(from.min(to)) < self.nodes
        };
        match fault {
            FaultEvent::Began {
                source, targets, ..
            } => {
                if targets.cut.iter().any(is_own) {
                    let index = self.begin(Doing::CutOff, at_us);
                    self.cuts.insert(source, index);
                }
            }
            FaultEvent::Ended(source) => {
                if let Some(index) = self.cuts.remove(&source) {
                    self.spans.entry(Doing::CutOff).or_default()[index].to_us = at_us;
                }
            }
        }
    }

    fn attempt(&mut self, attempt: &Attempt, from_us: u64) {
        let to_us = attempt.ended_us.unwrap_or(self.run.to_us);
        let doing = if attempt.has_failed() {
            Doing::Fails
        } else if to_us.saturating_sub(from_us) >= SLOW_US && !attempt.may_block {
            Doing::Waits
        } else if attempt.end == End::Succeeded && attempt.purpose == Purpose::Work {
            Doing::Succeeds
        } else {
            return;
        };
        let together_us = TOGETHER_US.max(self.run.to_us / MOST_SPANS);
        let spans = self.spans.entry(doing).or_default();
        match spans
            .last_mut()
            .filter(|it| from_us <= it.to_us.saturating_add(together_us))
        {
            Some(last) => last.to_us = last.to_us.max(to_us),
            None => spans.push(Span { from_us, to_us }),
        }
    }

    /// Returns the index of the span.
    fn begin(&mut self, doing: Doing, from_us: u64) -> usize {
        let (spans, to_us) = (self.spans.entry(doing).or_default(), self.run.to_us);
        spans.push(Span { from_us, to_us });
        spans.len() - 1
    }

    fn end(&mut self, ended: &[Doing], at_us: u64) {
        for (_, spans) in self.spans.iter_mut().filter(|it| ended.contains(it.0)) {
            if let Some(last) = spans.last_mut() {
                last.to_us = last.to_us.min(at_us);
            }
        }
    }
}
