//! Reduces millions of samples to the lines that can matter for a failover.

use std::mem::take;

use litemap::LiteMap;
use redrill::internal::record::{Entry, Event, PROBE_EVERY_US};
use redrill_reports::text::{grouped, time};

use super::probes::{Measured, Probe, Sample};

/// Each probe gets a summary line for each period.
const PERIOD_US: u64 = 600_000_000;

/// A recorder that is killed loses at most this much calm time.
const ALIVE_EVERY_US: u64 = 60_000_000;

/// Samples that take this much longer than usual are slow. Sweeps ignore shorter faults.
const SLOW_US: u64 = 50_000;

/// A throttled container has several short pauses per second. We keep only so many slow samples per probe and period,
/// and all long ones.
const SLOW_PER_PERIOD: usize = 20;
const LONG_US: u64 = 500_000;

/// A single lost probe is probably a single lost packet. That delays a connection by one retransmit.
const RETRANSMIT_US: u64 = 200_000;

pub(super) struct Digest {
    series: LiteMap<Probe, Series>,
    lines: Vec<Entry>,
    period_began_us: u64,
    alive_us: u64,
}

/// The samples of one probe.
#[derive(Default)]
struct Series {
    /// Length and start of the samples of this period.
    period: Vec<(u64, u64)>,
    slow_in_period: usize,
    /// The median of each finished period.
    medians_us: Vec<u64>,
    /// `None` until the first success.
    shortest_us: Option<u64>,
    longest_us: u64,
    slow: u64,
    failed: u64,
    /// Since when the disk or the peer has not answered.
    waits_since_us: Option<u64>,
}

impl Digest {
    pub(super) const fn new(now_us: u64) -> Self {
        Self {
            series: LiteMap::new(),
            lines: Vec::new(),
            period_began_us: now_us,
            alive_us: now_us,
        }
    }

    pub(super) fn add(
        &mut self,
        Sample {
            probe,
            at_us,
            result,
        }: Sample,
    ) {
        let series = self.series.entry(probe).or_default();
        match result {
            Measured::Began => series.waits_since_us = Some(at_us),
            Measured::Failed => {
                series.failed += 1;
                // A peer that has never answered is behind a firewall, or does not exist.
                let is_lost = probe != Probe::Disk && series.shortest_us.is_some();
                series.waits_since_us = series.waits_since_us.or(Some(at_us)).filter(|_| is_lost);
            }
            Measured::TookUs(took_us) => {
                let since_us = series
                    .waits_since_us
                    .take()
                    .filter(|_| probe != Probe::Disk);
                self.lines
                    .extend(since_us.map(|since_us| lost(probe, since_us, at_us)));
                self.lines.extend(series.add(probe, at_us, took_us));
            }
        }
    }

    /// Takes the lines that are ready.
    pub(super) fn lines(&mut self, now_us: u64) -> Vec<Entry> {
        if now_us >= self.period_began_us + PERIOD_US {
            self.end_period(now_us);
        }
        if now_us >= self.alive_us + ALIVE_EVERY_US {
            self.alive_us = now_us;
            self.lines.push(Entry::new(now_us, Event::Alive, 0, ""));
        }
        take(&mut self.lines)
    }

    /// Takes all remaining lines, with what has not ended yet.
    pub(super) fn last_lines(&mut self, now_us: u64) -> Vec<Entry> {
        for (&probe, series) in &mut self.series {
            self.lines.extend(match series.waits_since_us.take() {
                Some(since_us) if probe == Probe::Disk => {
                    series.add(probe, since_us, now_us - since_us)
                }
                since_us => since_us.map(|since_us| lost(probe, since_us, now_us)),
            });
        }
        self.end_period(now_us);
        self.lines.push(Entry::new(now_us, Event::Alive, 0, ""));
        take(&mut self.lines)
    }

    fn end_period(&mut self, now_us: u64) {
        let began_us = std::mem::replace(&mut self.period_began_us, now_us);
        for (&probe, series) in &mut self.series {
            self.lines.extend(series.end_period(probe, began_us));
        }
    }

    /// What was measured, for the terminal.
    pub(super) fn table(&self) -> String {
        let width = self
            .series
            .keys()
            .map(|probe| probe.words().len())
            .max()
            .unwrap_or(0);
        let row = |what: &str, [usual, longest, slow, failed]: [String; 4]| {
            format!("  {what:width$} {usual:>9} {longest:>9} {slow:>7} {failed:>7}\n")
        };
        let mut text = row(
            "",
            ["usual", "longest", "slow", "failed"].map(str::to_owned),
        );
        for (probe, series) in &self.series {
            let usual_us = median(&mut series.medians_us.clone());
            let [usual, longest] = [usual_us, usual_us.and(Some(series.longest_us))]
                .map(|us| us.map_or("-".to_owned(), |us| time(us as f64 / 1e3)));
            text += &row(
                &probe.words(),
                [usual, longest, grouped(series.slow), grouped(series.failed)],
            );
        }
        text
    }
}

impl Series {
    /// Returns the line for this sample, if it gets one.
    fn add(&mut self, probe: Probe, at_us: u64, took_us: u64) -> Option<Entry> {
        let shortest_us = self.shortest_us.unwrap_or(took_us).min(took_us);
        self.shortest_us = Some(shortest_us);
        self.longest_us = self.longest_us.max(took_us);
        self.period.push((took_us, at_us));
        let (event, usual_us) = match probe {
            Probe::Processor => (Event::Pause, 0),
            Probe::Disk => (Event::Fsync, 0),
            Probe::Peer(_) => (Event::Rtt, shortest_us),
        };
        if took_us < usual_us + SLOW_US {
            return None;
        }
        self.slow += 1;
        self.slow_in_period += 1;
        let is_kept = self.slow_in_period <= SLOW_PER_PERIOD || took_us >= usual_us + LONG_US;
        is_kept.then(|| entry(probe, at_us, event, took_us))
    }

    /// Returns the summary line: the median, or the longest pause of a calm period.
    fn end_period(&mut self, probe: Probe, began_us: u64) -> Option<Entry> {
        let (mut period, slow) = (take(&mut self.period), take(&mut self.slow_in_period));
        let (median_us, _) = median(&mut period)?;
        self.medians_us.push(median_us);
        match probe {
            Probe::Processor => {
                let (longest_us, at_us) = period.into_iter().max().filter(|_| slow == 0)?;
                Some(entry(probe, at_us, Event::Pause, longest_us))
            }
            Probe::Disk => Some(entry(probe, began_us, Event::UsualFsync, median_us)),
            Probe::Peer(_) => Some(entry(probe, began_us, Event::UsualRtt, median_us)),
        }
    }
}

fn median<T: Ord + Copy>(values: &mut [T]) -> Option<T> {
    (!values.is_empty()).then(|| *values.select_nth_unstable(values.len() / 2).1)
}

fn lost(probe: Probe, since_us: u64, until_us: u64) -> Entry {
    let lasts_us = match until_us - since_us {
        single if single < PROBE_EVERY_US * 3 / 2 => RETRANSMIT_US,
        several => several,
    };
    entry(probe, since_us, Event::Lost, lasts_us)
}

fn entry(probe: Probe, at_us: u64, event: Event, lasts_us: u64) -> Entry {
    match probe {
        Probe::Peer(ip) => Entry::new(at_us, event, lasts_us, &ip.to_string()),
        Probe::Processor | Probe::Disk => Entry::new(at_us, event, lasts_us, ""),
    }
}

#[cfg(test)]
mod tests {
    use super::Measured::{Began, Failed, TookUs};
    use super::*;

    const PEER: Probe = Probe::Peer(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST));

    /// The lines with this event for one sample per second, in a record that ends a second after the last one.
    fn lines(probe: Probe, results: &[Measured], event: Event) -> Vec<String> {
        let (mut digest, mut lines) = (Digest::new(0), Vec::new());
        for (at_us, &result) in (0..).step_by(1_000_000).zip(results) {
            lines.extend(digest.lines(at_us));
            digest.add(Sample {
                probe,
                at_us,
                result,
            });
        }
        lines.extend(digest.last_lines(results.len() as u64 * 1_000_000));
        lines
            .iter()
            .filter(|it| it.event == event)
            .map(Entry::to_string)
            .collect()
    }

    #[test]
    fn a_throttled_host_keeps_few_short_pauses_and_every_long_one() {
        let mut hour = vec![TookUs(80_000); 3600];
        hour[500] = TookUs(700_000);
        let pauses = lines(Probe::Processor, &hour, Event::Pause);
        assert_eq!(pauses.len(), 6 * SLOW_PER_PERIOD + 1);
        assert_eq!(pauses[SLOW_PER_PERIOD], "500.000,pause,700,");
    }

    #[test]
    fn a_calm_period_keeps_its_longest_pause() {
        let calm = [TookUs(90), TookUs(4500), TookUs(70)];
        assert_eq!(
            lines(Probe::Processor, &calm, Event::Pause),
            ["1.000,pause,4.5,"]
        );
    }

    #[test]
    fn a_distant_peer_is_not_slow() {
        let trips = [TookUs(80_000), TookUs(81_000), TookUs(300_000)];
        assert_eq!(lines(PEER, &trips, Event::Rtt), ["2.000,rtt,300,127.0.0.1"]);
        assert_eq!(
            lines(PEER, &trips, Event::UsualRtt),
            ["0.000,usual-rtt,81,127.0.0.1"]
        );
    }

    #[test]
    fn a_peer_is_lost_only_after_it_has_answered() {
        let trips = [
            Failed,
            TookUs(300),
            Failed,
            TookUs(300),
            Failed,
            Failed,
            Failed,
        ];
        assert_eq!(
            lines(PEER, &trips, Event::Lost),
            ["2.000,lost,200,127.0.0.1", "4.000,lost,3000,127.0.0.1"]
        );
    }

    #[test]
    fn an_fsync_that_hangs_at_the_end_is_kept() {
        assert_eq!(
            lines(Probe::Disk, &[Began], Event::Fsync),
            ["0.000,fsync,1000,"]
        );
        assert!(lines(Probe::Disk, &[Began, Failed], Event::Fsync).is_empty());
    }
}
