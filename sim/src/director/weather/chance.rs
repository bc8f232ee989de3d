//! How often the weather causes which faults, and how long these last.
//!
//! A simulation cannot wait for a fault that occurs once a month. So a sweep adds one to a short run,
//! and multiplies what it causes by how often such a fault occurs. This file knows the second factor.

use super::draw::length_us;
use super::extra::isolates;
use super::{WeatherAction, WeatherFault};
use crate::director::fault::Effect;
use crate::machine::rng::Stream;
use crate::scenario::{Latency, Scenario};

const US_PER_YEAR: f64 = 365.25 * 86_400e6;

/// Faults that are rarer than this share of their source are ignored.
const SMALLEST: f64 = 1e-12;

/// Weather faults of one entry of a drill, on all its hosts. They come at random times.
#[derive(Clone, Debug)]
pub struct Source {
    /// Number of faults per year. Infinite lengths between them give 0.
    pub per_year: f64,
    /// Whether they end processes, so that data can be lost.
    pub ends_processes: bool,
    /// Whether they keep nodes from hearing each other for as long as they last.
    silences: bool,
    lengths: Lengths,
    /// What the fault does, for each host or zone that it can affect.
    actions: Vec<WeatherAction>,
    /// Added one-way latency of a spell.
    delay: Option<Latency>,
}

#[derive(Clone, Debug)]
enum Lengths {
    Drawn(Latency),
    /// The faults of a recording, the longest first. Their times count from its start.
    Recorded(Vec<WeatherFault>),
}

/// A fault to add to a run.
#[derive(Clone, PartialEq, Debug)]
pub enum Chosen {
    /// A random fault.
    Fault(WeatherFault),
    /// A part of the recording, which contains the fault at this time after its start.
    Recorded { offset_us: u64, fault: WeatherFault },
}

impl Chosen {
    #[must_use]
    pub const fn fault(&self) -> &WeatherFault {
        match self {
            Self::Fault(fault) | Self::Recorded { fault, .. } => fault,
        }
    }
}

impl Source {
    /// All sources of faults in a drill.
    #[must_use]
    pub fn all(scenario: &Scenario) -> Vec<Self> {
        let entries = scenario.weather.entries(&scenario.cluster);
        let mut sources = Vec::from_iter(entries.into_iter().map(|entry| {
            let actions: Vec<WeatherAction> = entry.places.iter().map(|place| place.1).collect();
            let first = actions.first().and_then(|it| it.occurrence(scenario));
            let effect = first.map(|occurrence| occurrence.action.effect());
            Self {
                per_year: US_PER_YEAR / entry.every.mean_us() * actions.len() as f64,
                ends_processes: effect.as_ref().is_some_and(Effect::is_failure),
                silences: effect
                    .is_some_and(|it| !it.is_failure() && !matches!(it, Effect::Disturbs)),
                lengths: Lengths::Drawn(entry.lasts),
                actions,
                delay: entry.delay,
            }
        }));
        sources.extend(Self::recorded(scenario).into_iter().flatten());
        sources.retain(|source| source.per_year > 0.0 && !source.actions.is_empty());
        sources
    }

    /// One source for each kind, because faults of one source and length must do similar harm.
    fn recorded(scenario: &Scenario) -> Option<[Self; 4]> {
        let weather = &scenario.weather;
        let recorded_us = weather.recorded_us(scenario.duration_us)?;
        Some(weather.recorded_faults(recorded_us).map(|faults| Self {
            per_year: US_PER_YEAR / recorded_us as f64 * faults.len() as f64,
            ends_processes: false,
            silences: true,
            actions: faults.first().map(|it| it.action).into_iter().collect(),
            lengths: Lengths::Recorded(faults),
            delay: None,
        }))
    }

    /// Whether a run can give its faults any length, and a longer one is never less harmful. That is not so for a crash: a
    /// quick restart loses data, and a slow one does not.
    #[must_use]
    pub const fn has_breaking_point(&self) -> bool {
        self.silences && matches!(self.lengths, Lengths::Drawn(_))
    }

    /// Whether its faults only pause replicas or their disks, which cannot help to replace a master.
    #[must_use]
    pub fn spares_masters(&self, scenario: &Scenario) -> bool {
        let pauses_replica = |action: &WeatherAction| {
            matches!(action, WeatherAction::Pause { .. }) && !isolates(scenario, *action)
        };
        self.has_breaking_point() && self.actions.iter().all(pauses_replica)
    }

    /// Separates the faults that can get a master replaced from those on other hosts.
    #[must_use]
    pub fn by_role(&self, scenario: &Scenario) -> Vec<Self> {
        let actions = self.actions.iter();
        let (isolating, others) = actions.partition(|action| isolates(scenario, **action));
        let parts: [Vec<WeatherAction>; 2] = [isolating, others];
        let parts = parts.into_iter().filter(|actions| !actions.is_empty());
        let sources = parts.map(|actions| Self {
            per_year: self.per_year * actions.len() as f64 / self.actions.len() as f64,
            actions,
            ..self.clone()
        });
        sources.collect()
    }

    /// The share of faults that last longer than this, 0 to 1.
    #[must_use]
    pub fn share_above(&self, lasts_us: f64) -> f64 {
        match &self.lengths {
            Lengths::Recorded(all) => {
                let above = all.partition_point(|it| it.lasts_us as f64 > lasts_us);
                above as f64 / all.len() as f64
            }
            Lengths::Drawn(lengths) => {
                // The quantile falls as this share grows. Search on a logarithmic scale, because
                // faults of one in a million matter.
                let (mut low, mut high) = (SMALLEST.ln(), 0.0);
                let length = |share_above: f64| length_us(*lengths, 1.0 - share_above) as f64;
                if length(SMALLEST) <= lasts_us {
                    return 0.0;
                }
                for _ in 0..60 {
                    let middle = f64::midpoint(low, high);
                    match length(f64::exp(middle).min(1.0 - SMALLEST)) > lasts_us {
                        true => low = middle,
                        false => high = middle,
                    }
                }
                low.exp()
            }
        }
    }

    /// One for each host or zone. A recording has none.
    pub(super) fn drawn_actions(&self) -> &[WeatherAction] {
        match self.lengths {
            Lengths::Drawn(_) => &self.actions,
            Lengths::Recorded(_) => &[],
        }
    }

    /// The median length, µs.
    #[must_use]
    pub fn median_us(&self) -> u64 {
        match &self.lengths {
            Lengths::Recorded(all) => all.get(all.len() / 2).map_or(0, |it| it.lasts_us),
            Lengths::Drawn(lengths) => length_us(*lengths, 0.5),
        }
    }

    /// Draws a fault that starts `at_us` after the weather. `share_above` selects its length.
    #[must_use]
    pub fn draw(&self, share_above: f64, at_us: u64, stream: &mut Stream) -> Chosen {
        let (target, delay) = (stream.below(self.actions.len() as u64), stream.unit());
        match &self.lengths {
            Lengths::Recorded(all) => {
                let index = (share_above * all.len() as f64) as usize;
                let recorded = all[index.min(all.len() - 1)];
                let offset_us = recorded.at_us.saturating_sub(at_us);
                let at_us = recorded.at_us - offset_us;
                let fault = WeatherFault { at_us, ..recorded };
                Chosen::Recorded { offset_us, fault }
            }
            Lengths::Drawn(lengths) => {
                let action = self.actions[target as usize].varied(self.delay, delay);
                Chosen::Fault(WeatherFault {
                    at_us,
                    lasts_us: length_us(*lengths, 1.0 - share_above),
                    action,
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::director::weather::{Pause, PauseCause, RecordedPause, Replay, draw};
    use crate::machine::rng::{Purpose, Streams};
    use crate::scenario::Selector;
    use crate::scenario::samples;

    const HOUR_US: u64 = 3_600_000_000;

    fn with_pauses(lasts: Latency) -> Scenario {
        let mut scenario = samples::kill_master();
        scenario.weather.pauses = vec![Pause {
            target: Selector::All,
            cause: PauseCause::VmSteal,
            every: Latency::Exponential { mean_us: 60e6 },
            lasts,
        }];
        scenario
    }

    /// All distributions that a drill can use.
    fn lengths() -> [Latency; 5] {
        let (p50_us, p99_us) = (200e3, 3e6);
        [
            Latency::Uniform {
                low_us: 1e5,
                high_us: 3e6,
            },
            Latency::Normal {
                mean_us: 1e6,
                deviation_us: 5e5,
            },
            Latency::Exponential { mean_us: 1e6 },
            Latency::Lognormal { p50_us, p99_us },
            Latency::Pareto { p50_us, p99_us },
        ]
    }

    #[test]
    fn a_source_knows_how_many_long_faults_the_weather_draws() {
        for lasts in lengths() {
            let scenario = with_pauses(lasts);
            let hours = 200;
            let faults = draw(
                &scenario.weather,
                &scenario.cluster,
                hours * HOUR_US,
                &Streams::new(1),
            );
            let longer_us = 1_000_000;
            let drawn = faults
                .unwrap()
                .iter()
                .filter(|it| it.lasts_us > longer_us)
                .count() as f64;
            let source = &Source::all(&scenario)[0];
            let rate = source.per_year * source.share_above(longer_us as f64);
            let expected = rate * hours as f64 / (365.25 * 24.0);
            // Five standard deviations of a Poisson count.
            assert!(
                (drawn - expected).abs() < 5.0 * expected.sqrt(),
                "{lasts:?}: {drawn} faults instead of {expected}"
            );
        }
    }

    #[test]
    fn a_fault_has_the_length_of_its_group() {
        for lasts in lengths() {
            let source = &Source::all(&with_pauses(lasts))[0];
            let mut stream = Streams::new(3).stream(Purpose::ExtraFault, 0);
            let (longer, shorter) = (source.share_above(1.1e6), source.share_above(1e6));
            for _ in 0..50 {
                let above = longer + (shorter - longer) * stream.unit();
                let lasts_us = source.draw(above, 0, &mut stream).fault().lasts_us;
                assert!(
                    (999_000..1_101_000).contains(&lasts_us),
                    "{lasts:?}: {lasts_us}"
                );
            }
        }
    }

    #[test]
    fn each_pause_of_a_recording_can_be_the_one_that_happens() {
        let mut scenario = samples::kill_master();
        let pause = |at_s: u64, lasts_ms: u64| RecordedPause {
            at_us: at_s * 1_000_000,
            node: Some(1),
            lasts_us: lasts_ms * 1000,
            cause: PauseCause::VmSteal,
        };
        scenario.weather.recorded_pauses = [pause(100, 50), pause(2000, 1500)].into();
        scenario.weather.replay = Replay::Blocks { length_us: HOUR_US };
        let source = &Source::all(&scenario)[0];
        let per_hour = source.per_year / (365.25 * 24.0);
        assert!((per_hour - 2.0).abs() < 1e-9, "{per_hour}");
        assert_eq!(source.share_above(1_000_000.0), 0.5);
        let mut stream = Streams::new(3).stream(Purpose::ExtraFault, 0);
        let Chosen::Recorded { offset_us, fault } = source.draw(0.2, 5_000_000, &mut stream) else {
            panic!("not from the recording");
        };
        assert_eq!((offset_us, fault.at_us), (1_995_000_000, 5_000_000));
        assert_eq!(fault.lasts_us, 1_500_000);
    }
}
