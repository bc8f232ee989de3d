//! Which parts of recorded weather a run replays, and when.

use litemap::LiteMap;

use super::{LinkEnd, RecordedLink, Replay, Weather, WeatherAction, WeatherFault};
use crate::machine::rng::{Purpose, Streams};

/// How long a run follows the recording before it continues at another random time of it. An hour
/// is longer than most disturbances, such as a backup or a busy neighbour, so they stay together. It
/// is short enough that long runs combine different parts of the recording.
const BLOCK_US: u64 = 3_600_000_000;

/// Pauses of a host that are closer together than this act like one, because the host has no time to
/// answer between them.
const ONE_PAUSE_US: u64 = 100_000;

/// Links are measured one after the other, so they seem to fail up to this far apart.
const ONE_OUTAGE_US: u64 = 2_000_000;

/// A part of the recording without interruption.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Segment {
    /// When the run replays it, µs after the cluster has formed.
    pub(super) starts_us: u64,
    /// The part of the recording; the end does not belong to it.
    pub(super) from_us: u64,
    pub(super) to_us: u64,
    /// Whether it does not continue the part before it. Then the links have to be set to their state
    /// at this time of the recording.
    pub(super) is_jump: bool,
}

impl Weather {
    /// How much recorded data there is for all seeds together, µs. More seeds only repeat it. `None`
    /// if there is no recording.
    #[must_use]
    pub fn recorded_us(&self, duration_us: u64) -> Option<u64> {
        let last_us = self.last_recorded_us()?;
        Some(match self.replay {
            Replay::From { .. } => duration_us,
            Replay::Blocks { length_us } => length_us.max(last_us + 1),
        })
    }

    /// The time of the last line of the recording; `None` without a recording.
    #[must_use]
    pub fn last_recorded_us(&self) -> Option<u64> {
        let pause = self.recorded_pauses.last().map(|pause| pause.at_us);
        let link = self.recorded_links.last().map(|link| link.at_us);
        pause.max(link)
    }

    /// The pauses of processes, those of disks, and the times with lossy and with slow links in the part of the
    /// recording that is replayed, the longest first. Their times count from the start of the recording.
    pub(super) fn recorded_faults(&self, recorded_us: u64) -> [Vec<WeatherFault>; 4] {
        let from_us = match self.replay {
            Replay::From { offset_us } => offset_us,
            Replay::Blocks { .. } => 0,
        };
        let until_us = from_us.saturating_add(recorded_us);
        let links = self.worst_of_simultaneous(self.bad_links(until_us));
        let (lossy, slow) = links.into_iter().partition(|it| self.loss(it) > 0.0);
        [
            self.pauses_by_host(false),
            self.pauses_by_host(true),
            lossy,
            slow,
        ]
        .map(|mut faults| {
            faults.retain(|fault| (from_us..until_us).contains(&fault.at_us));
            faults.sort_unstable_by_key(|it| (std::cmp::Reverse(it.lasts_us), it.at_us, it.action));
            faults
        })
    }

    /// A host that loses all its links at once has one fault. Otherwise its failover would count once per link.
    fn worst_of_simultaneous(&self, mut faults: Vec<WeatherFault>) -> Vec<WeatherFault> {
        faults.sort_by_key(|fault| fault.at_us);
        faults.dedup_by(|next, kept| {
            let is_same = next.at_us <= kept.at_us + kept.lasts_us.min(ONE_OUTAGE_US);
            if is_same && (self.loss(next), next.lasts_us) > (self.loss(kept), kept.lasts_us) {
                *kept = *next;
            }
            is_same
        });
        faults
    }

    /// The loss with which a time with a bad link begins.
    fn loss(&self, fault: &WeatherFault) -> f64 {
        let WeatherAction::Links { first, .. } = fault.action else {
            return 0.0;
        };
        self.recorded_links[first as usize].loss
    }

    /// A pause of all nodes counts once.
    fn pauses_by_host(&self, of_disk: bool) -> Vec<WeatherFault> {
        let mut last: LiteMap<Option<u16>, usize> = LiteMap::new();
        let mut faults: Vec<WeatherFault> = Vec::new();
        for pause in self
            .recorded_pauses
            .iter()
            .filter(|it| it.cause.is_of_disk() == of_disk)
        {
            if let Some(before) = last.get(&pause.node).and_then(|it| faults.get_mut(*it))
                && pause.at_us <= before.at_us + before.lasts_us + ONE_PAUSE_US
            {
                before.lasts_us += pause.lasts_us;
                continue;
            }
            last.insert(pause.node, faults.len());
            let action = WeatherAction::Pause {
                cause: pause.cause,
                pause: None,
                node: pause.node.unwrap_or(0),
            };
            faults.push(WeatherFault {
                at_us: pause.at_us,
                lasts_us: pause.lasts_us,
                action,
            });
        }
        faults
    }

    /// Times between a bad measurement of a link and the next good one.
    fn bad_links(&self, until_us: u64) -> Vec<WeatherFault> {
        let mut open: LiteMap<(LinkEnd, LinkEnd), WeatherFault> = LiteMap::new();
        let mut faults = Vec::new();
        for (first, link) in (0..).zip(self.recorded_links.iter()) {
            let new = WeatherFault {
                at_us: link.at_us,
                lasts_us: 0,
                action: WeatherAction::Links { first, count: 1 },
            };
            match (open.get(&link.ends), link.is_bad()) {
                (None, true) => {
                    open.insert(link.ends, new);
                }
                (Some(fault), false) => {
                    faults.push(fault.lasting_until(link.at_us));
                    open.remove(&link.ends);
                }
                (Some(fault), true) if link.loss > 0.0 && self.loss(fault) == 0.0 => {
                    // An outage often begins with slow answers.
                    faults.push(fault.lasting_until(link.at_us));
                    open.insert(link.ends, new);
                }
                (None, false) | (Some(_), true) => {}
            }
        }
        faults.extend(open.values().map(|fault| fault.lasting_until(until_us)));
        faults
    }

    /// Calls `each` with all parts of the recording that a run replays, in order. The random numbers
    /// depend only on the seed, and a longer duration does not change the first parts.
    pub(super) fn replayed<E>(
        &self,
        duration_us: u64,
        streams: &Streams,
        mut each: impl FnMut(Segment) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(length_us) = self.recorded_us(duration_us) else {
            return Ok(());
        };
        if let Replay::From { offset_us } = self.replay {
            return each(Segment {
                starts_us: 0,
                from_us: offset_us,
                to_us: offset_us.saturating_add(duration_us),
                is_jump: offset_us > 0,
            });
        }
        let mut stream = streams.stream(Purpose::WeatherRecording, 0);
        let mut now_us = 0;
        while now_us < duration_us {
            let end_us = now_us + BLOCK_US;
            let mut from_us = stream.below(length_us);
            let mut is_jump = true;
            while now_us < end_us.min(duration_us) {
                let to_us = length_us.min(from_us + (end_us - now_us));
                each(Segment {
                    starts_us: now_us,
                    from_us,
                    to_us,
                    is_jump,
                })?;
                now_us += to_us - from_us;
                (from_us, is_jump) = (0, false);
            }
        }
        Ok(())
    }

    /// For each pair of ends, the index of the measurement that applies at a time of the recording,
    /// from the oldest to the newest. If the recording begins again after its end, the measurements
    /// before its first line are the last ones.
    pub(super) fn links_at(&self, at_us: u64) -> Vec<usize> {
        let links = &self.recorded_links;
        let now = links.partition_point(|link| link.at_us <= at_us);
        let before = match self.replay {
            Replay::From { .. } => 0..0,
            Replay::Blocks { .. } => now..links.len(),
        };
        let mut newest: Vec<usize> = Vec::new();
        let mut known = std::collections::BTreeSet::new();
        for index in (0..now).rev().chain(before.rev()) {
            let RecordedLink { ends, .. } = links[index];
            if known.insert(ends) {
                newest.push(index);
            }
        }
        newest.reverse();
        newest
    }
}
