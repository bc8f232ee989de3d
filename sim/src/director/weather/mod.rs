//! Weather: random background faults, such as forks, slow disks and packet loss, as a production
//! network has them over hours.
//!
//! A drill describes them by distributions, or replays recorded ones. All of them are drawn before
//! the run starts ([`draw`]). The random numbers depend only on the seed, the kind of weather and
//! the host, not on the configuration of the nodes. So two configurations can be compared under
//! exactly the same faults. The weather decides only when and where: the faults are those of steps.
//! This file begins them, and replays recorded links.

mod chance;
mod draw;
mod drift;
mod entries;
mod extra;
mod replay;
#[cfg(test)]
mod tests;

use litemap::LiteMap;

pub use chance::{Chosen, Source};
pub use draw::{MAX_WEATHER_FAULTS, TooManyWeatherFaults, draw};
pub use drift::Drift;
pub use extra::{blocked_us, can_isolate, silence_us};

use super::{Begun, Director, Due, Ending, Stage};
use crate::director::fault::links::Links;
use crate::director::fault::{Fault, FaultKind};
use crate::director::world::World;
use crate::log::trace::FaultSource;
use crate::machine::network::MeasuredLink;
use crate::machine::rng::Purpose;
use crate::scenario::Selector;
pub use crate::scenario::weather::*;
use crate::scenario::words::{Wording, degradation_text};
use crate::sentence::{Sentence, sentence};

#[derive(Debug, Default)]
pub(super) struct WeatherState {
    /// When the cluster formed. Planned times count from here.
    since_us: u64,
    /// The number of the next fault in the event log.
    number: u32,
    /// Recorded links that are bad now.
    bad_links: LiteMap<(LinkEnd, LinkEnd), FaultSource>,
}

impl Director<'_> {
    pub(super) fn start_weather(&mut self, now_us: u64) {
        self.weather.since_us = now_us;
        self.plan_weather(0);
    }

    fn plan_weather(&mut self, index: usize) {
        if let Some(planned) = self.plan.weather_faults.get(index) {
            let at_us = self.weather.since_us + planned.at_us;
            self.due.insert((at_us, Due::Weather(index)));
        }
    }

    pub(super) fn run_weather(&mut self, now_us: u64, index: usize, world: &mut dyn World) {
        self.plan_weather(index + 1);
        let planned = self.plan.weather_faults[index];
        let WeatherAction::Links { first, count } = planned.action else {
            return self.begin_weather(now_us, planned, world);
        };
        let lines = self.scenario.weather.recorded_links.iter();
        for line in lines.skip(first as usize).take(count as usize) {
            self.replay_link(now_us, line, world);
        }
    }

    fn begin_weather(&mut self, now_us: u64, planned: WeatherFault, world: &mut dyn World) {
        let Some(mut occurrence) = planned.action.occurrence(self.scenario) else {
            return;
        };
        let deployment = &self.scenario.deployment;
        deployment.apply_next_start(&mut occurrence.action);
        let has_length =
            !deployment.kubelet_undoes(&occurrence.action, self.scenario.cluster.nodes.len());
        let title = if has_length {
            planned.title(occurrence.kind, self.scenario)
        } else {
            occurrence.kind.words().to_owned()
        };
        self.observe_roles(world);
        let mut stage = self.stage(now_us, FaultSource::Weather(self.weather.number), world);
        stage.weather = Some((occurrence.kind, title));
        if let WeatherAction::Fault { choice, .. } = planned.action {
            let streams = stage.director.plan.streams;
            stage.choices = streams.stream(Purpose::WeatherFault, choice.into());
        }
        let has_role = occurrence
            .role
            .is_none_or(|(node, role)| stage.select(role).is_ok_and(|it| it.nodes.contains(&node)));
        if has_role
            && stage.begin(
                &*occurrence.action.fault(),
                has_length.then_some(planned.lasts_us),
            )
        {
            self.weather.number += 1;
        }
    }

    /// Gives links their recorded latency and loss. They are a fault in the event log only while they
    /// are bad enough to delay a failover.
    fn replay_link(&mut self, now_us: u64, line: &RecordedLink, world: &mut dyn World) {
        let (one, other) = line.ends;
        let key = (one.min(other), one.max(other));
        let ends = [one, other].map(|end| end.selector(self.scenario));
        let bad = self.weather.bad_links.get(&key).copied();
        let source = bad.unwrap_or(FaultSource::Weather(self.weather.number));
        let mut stage = self.stage(now_us, source, world);
        let Ok(links) = Links::select(ends.each_ref(), true, &stage) else {
            return;
        };
        let pairs = links.pairs(stage.node_count());
        let measured = MeasuredLink {
            latency_us: line.latency_us(),
            loss: line.loss,
        };
        stage.world.change_network(&mut |network| {
            for &(from, to) in &pairs {
                network.set_measured(from, to, measured);
            }
        });
        if !line.is_bad() {
            stage.end();
            self.weather.bad_links.remove(&key);
        } else if bad.is_none() && !pairs.is_empty() {
            stage.weather = Some((WeatherKind::Spell, "as recorded".to_owned()));
            stage.begin(&BadLink { ends, measured }, None);
            self.weather.number += 1;
            self.weather.bad_links.insert(key, source);
        }
    }
}

/// Marks the time in which a recorded link is bad. The measurements change the network, not this.
struct BadLink {
    ends: [Selector; 2],
    measured: MeasuredLink,
}

impl Fault for BadLink {
    fn kind(&self) -> FaultKind {
        FaultKind::Degrade
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let links = Links::select(self.ends.each_ref(), true, stage)?;
        stage.record(self, &links.targets)?;
        Ending::undo(|_| ())
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let harm = degradation_text(self.measured.loss, self.measured.latency_us);
        sentence!("{}: {harm}", wording.links(self.ends.each_ref(), true))
    }
}
