//! Draws all weather faults of a run before it starts.
//!
//! Each kind of weather and each host (or zone, or set of links) has its own random stream, and
//! every fault takes the same number of values from it. So a fault does not move when the drill
//! gets other weather, another distribution of lengths, a longer duration, or another configuration
//! of its nodes.

use xxhash_rust::xxh3::xxh3_64;

use super::entries::Entry;
use super::replay::Segment;
use super::{Weather, WeatherAction, WeatherFault};
use crate::log::trace::NodeNumber;
use crate::machine::rng::{Stream, Streams};
use crate::scenario::latency::quantile_us;
use crate::scenario::{Cluster, Latency, Selector};

/// The most weather faults in a run. The plan refuses a drill with more.
pub const MAX_WEATHER_FAULTS: usize = 200_000;

impl WeatherFault {
    pub(super) const fn lasting_until(self, end_us: u64) -> Self {
        Self {
            lasts_us: end_us.saturating_sub(self.at_us),
            ..self
        }
    }
}

impl WeatherAction {
    /// Fills in what differs from one fault of an entry to the next. `share` is random, 0 to 1.
    pub(super) fn varied(mut self, delay: Option<Latency>, share: f64) -> Self {
        if let Self::Spell { delay_us, .. } = &mut self {
            *delay_us = delay.map_or(0, |delay| length_us(delay, share));
        } else if let Self::Fault { choice, .. } = &mut self {
            *choice = (share * f64::from(u32::MAX)) as u32;
        }
        self
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "the weather has more than {MAX_WEATHER_FAULTS} events in this run: reduce its rate or the number \
     of hosts, or make the drill shorter"
)]
pub struct TooManyWeatherFaults;

/// Draws the weather of a run, ordered by time.
///
/// # Errors
/// [`TooManyWeatherFaults`] if there would be more than [`MAX_WEATHER_FAULTS`].
pub fn draw(
    weather: &Weather,
    cluster: &Cluster,
    duration_us: u64,
    streams: &Streams,
) -> Result<Vec<WeatherFault>, TooManyWeatherFaults> {
    let extra = weather.extra.clone().unwrap_or_default();
    let duration_us = duration_us.saturating_sub(extra.starts_us);
    let mut generator = Generator {
        cluster,
        duration_us,
        begins_until_us: extra
            .window_us
            .map_or(duration_us, |it| it.min(duration_us)),
        streams,
        weather_faults: Vec::new(),
    };
    for entry in weather.entries(cluster) {
        for (name, action) in &entry.places {
            let stream = streams.stream(entry.purpose, xxh3_64(name.as_bytes()));
            generator.add_repeatedly(stream, &entry, *action)?;
        }
    }
    generator.recorded(weather)?;
    for fault in extra.faults {
        generator.add(fault)?;
    }
    let mut weather_faults = generator.weather_faults;
    for fault in &mut weather_faults {
        fault.at_us += extra.starts_us;
    }
    weather_faults.sort_unstable_by_key(|fault| (fault.at_us, fault.action));
    Ok(weather_faults)
}

struct Generator<'a> {
    cluster: &'a Cluster,
    duration_us: u64,
    /// Random faults begin before this time.
    begins_until_us: u64,
    streams: &'a Streams,
    weather_faults: Vec<WeatherFault>,
}

impl Generator<'_> {
    fn recorded(&mut self, weather: &Weather) -> Result<(), TooManyWeatherFaults> {
        weather.replayed(self.duration_us, self.streams, |segment| {
            self.recorded_pauses(weather, segment)?;
            self.recorded_links(weather, segment)
        })
    }

    fn recorded_pauses(
        &mut self,
        weather: &Weather,
        segment: Segment,
    ) -> Result<(), TooManyWeatherFaults> {
        let nodes = 0..self.cluster.nodes.len() as NodeNumber;
        let first = (weather.recorded_pauses).partition_point(|it| it.at_us < segment.from_us);
        let pauses = weather.recorded_pauses[first..].iter();
        for pause in pauses.take_while(|pause| pause.at_us < segment.to_us) {
            for node in nodes.clone() {
                if pause.node.is_none_or(|only| only == node) {
                    self.add(WeatherFault {
                        at_us: segment.starts_us + (pause.at_us - segment.from_us),
                        lasts_us: pause.lasts_us,
                        action: WeatherAction::Pause {
                            cause: pause.cause,
                            pause: None,
                            node,
                        },
                    })?;
                }
            }
        }
        Ok(())
    }

    fn recorded_links(
        &mut self,
        weather: &Weather,
        segment: Segment,
    ) -> Result<(), TooManyWeatherFaults> {
        let mut add = |at_us, first: usize, count: usize| {
            self.add(WeatherFault {
                at_us,
                lasts_us: 0,
                action: WeatherAction::Links {
                    first: first as u32,
                    count: count as u32,
                },
            })
        };
        let links = &weather.recorded_links;
        let mut first = links.partition_point(|link| link.at_us < segment.from_us);
        if segment.is_jump {
            // A host may belong to several measured ends, and the newest measurement applies. One
            // microsecond between them keeps their order.
            for (at_us, index) in (segment.starts_us..).zip(weather.links_at(segment.from_us)) {
                add(at_us, index, 1)?;
            }
            first = links.partition_point(|link| link.at_us <= segment.from_us);
        }
        for group in links[first..].chunk_by(|one, next| one.at_us == next.at_us) {
            if group[0].at_us >= segment.to_us {
                break;
            }
            let at_us = segment.starts_us + (group[0].at_us - segment.from_us);
            add(at_us, first, group.len())?;
            first += group.len();
        }
        Ok(())
    }

    /// Adds faults until the end of the drill. Each takes three values from the stream, whether
    /// they are needed or not.
    fn add_repeatedly(
        &mut self,
        mut stream: Stream,
        entry: &Entry,
        action: WeatherAction,
    ) -> Result<(), TooManyWeatherFaults> {
        let Entry { every, lasts, .. } = *entry;
        let mut next_us: i64 = match every {
            // An exponential distribution has no memory, so we can start anywhere.
            Latency::Exponential { .. } => 0,
            // For all others, start at a random point of the first interval. Otherwise all hosts
            // would have their first fault at the same time.
            Latency::Constant { .. }
            | Latency::Uniform { .. }
            | Latency::Normal { .. }
            | Latency::Lognormal { .. }
            | Latency::Pareto { .. } => {
                let (gap, share) = (stream.word(), stream.unit());
                -((time_us(every, gap) as f64 * share) as i64)
            }
        };
        loop {
            let (gap, length, rest) = (stream.word(), stream.word(), stream.word());
            next_us = next_us.saturating_add(time_us(every, gap).cast_signed());
            let Ok(at_us) = u64::try_from(next_us) else {
                // This fault would have been before the start of the drill.
                continue;
            };
            if at_us >= self.begins_until_us {
                return Ok(());
            }
            self.add(WeatherFault {
                at_us,
                lasts_us: time_us(lasts, length),
                action: action.varied(entry.delay, share_of(rest)),
            })?;
        }
    }

    /// Adds a fault if it starts before the end of the drill, and shortens it to end there.
    fn add(&mut self, mut fault: WeatherFault) -> Result<(), TooManyWeatherFaults> {
        if fault.at_us >= self.duration_us {
            return Ok(());
        }
        if self.weather_faults.len() == MAX_WEATHER_FAULTS {
            return Err(TooManyWeatherFaults);
        }
        fault.lasts_us = fault.lasts_us.min(self.duration_us - fault.at_us);
        self.weather_faults.push(fault);
        Ok(())
    }
}

/// The nodes that a selector can ever include. If it depends on roles, this is every node, and the
/// director checks the role when the fault is due.
pub(super) fn hosts(cluster: &Cluster, target: &Selector) -> Vec<(NodeNumber, String)> {
    let nodes = (0..).zip(&cluster.nodes);
    let chosen = nodes.filter(|(_, node)| may_select(target, &node.name, node.zone));
    chosen
        .map(|(number, node)| (number, node.name.clone()))
        .collect()
}

/// Whether a selector can ever include a node.
fn may_select(target: &Selector, name: &str, zone: usize) -> bool {
    match target {
        Selector::Name(wanted) => wanted == name,
        Selector::Zones(zones) => zones.contains(&zone),
        Selector::Union(parts) => parts.iter().any(|part| may_select(part, name, zone)),
        Selector::Clients | Selector::Rest => false,
        Selector::All
        | Selector::Host(_)
        | Selector::MasterOfSlot(_)
        | Selector::ReplicaOf(_)
        | Selector::MasterOf(_)
        | Selector::Masters
        | Selector::Replicas
        | Selector::One(_)
        | Selector::Minority => true,
    }
}

/// Longer than any drill.
const LONGEST_US: f64 = 1e13;

/// Converts 64 random bits to a time in microseconds.
fn time_us(times: Latency, word: u64) -> u64 {
    length_us(times, share_of(word))
}

fn share_of(word: u64) -> f64 {
    ((word >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
}

/// The time that a share of all draws does not exceed, µs, at least 1. The tail is not cut off,
/// because rare long faults are what we want to see.
pub(super) fn length_us(times: Latency, share: f64) -> u64 {
    (quantile_us(times, share).min(LONGEST_US) as u64).max(1)
}

#[cfg(test)]
mod tests;
