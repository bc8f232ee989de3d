//! What the entries of `[weather]` mean: where their faults can occur, and which fault begins there.

use super::draw::hosts;
use super::{
    LinkEnd, PauseCause, RepeatedFault, SpellLinks, Weather, WeatherAction, WeatherFault,
    WeatherKind, ZoneOutageKind,
};
use crate::director::fault::Effect;
use crate::log::trace::NodeNumber;
use crate::machine::rng::Purpose;
use crate::scenario::{
    Cluster, CrashKind, Latency, NodeChange, Scenario, Selector, StallKind, StepAction,
};

/// The random faults of one entry of a drill.
pub(super) struct Entry {
    pub(super) purpose: Purpose,
    pub(super) every: Latency,
    pub(super) lasts: Latency,
    /// Added one-way latency of a spell.
    pub(super) delay: Option<Latency>,
    /// Each host or zone that has its own faults, with the name of its random stream.
    pub(super) places: Vec<(String, WeatherAction)>,
}

impl Weather {
    pub(super) fn entries(&self, cluster: &Cluster) -> Vec<Entry> {
        let mut entries = Vec::new();
        let mut add = |purpose, every, lasts, delay, places| {
            entries.push(Entry {
                purpose,
                every,
                lasts,
                delay,
                places,
            });
        };
        let each = |target, stream: String, action: &dyn Fn(NodeNumber) -> WeatherAction| {
            let hosts = hosts(cluster, target).into_iter();
            Vec::from_iter(hosts.map(|(node, name)| (format!("{stream} {name}"), action(node))))
        };
        for (spell, it) in (0..).zip(&self.spells) {
            let action = |node| WeatherAction::Spell {
                spell,
                node,
                delay_us: 0,
            };
            let places = match &it.links {
                SpellLinks::OfEach(on) => each(on, spell.to_string(), &|node| action(Some(node))),
                SpellLinks::Between(..) | SpellLinks::OneWay(..) => {
                    vec![(format!("{spell} links"), action(None))]
                }
            };
            add(Purpose::WeatherSpell, it.every, it.lasts, it.delay, places);
        }
        for (index, it) in self.pauses.iter().enumerate() {
            let (cause, pause) = (it.cause, Some(index as u16));
            let earlier = self.pauses[..index].iter().filter(|it| it.cause == cause);
            let stream = format!("{} {}", earlier.count(), cause.name());
            let action = |node| WeatherAction::Pause { cause, pause, node };
            let places = each(&it.target, stream, &action);
            add(Purpose::WeatherPause, it.every, it.lasts, None, places);
        }
        for (outage, it) in (0..).zip(&self.zone_outages) {
            let places = Vec::from_iter(it.zones.iter().map(|&zone| {
                let name = cluster.zones.get(zone).map_or("", String::as_str);
                let (stream, zone) = (format!("{outage} {name}"), zone as u16);
                (stream, WeatherAction::ZoneOutage { outage, zone })
            }));
            add(Purpose::WeatherOutage, it.every, it.lasts, None, places);
        }
        for (crash, it) in (0..).zip(&self.crashes) {
            let action = |node| WeatherAction::Crash { crash, node };
            let (lasts, places) = (
                it.restart_after,
                each(&it.target, crash.to_string(), &action),
            );
            add(Purpose::WeatherCrash, it.every, lasts, None, places);
        }
        for (fault, it) in (0..).zip(&self.faults) {
            let places = vec![(fault.to_string(), WeatherAction::Fault { fault, choice: 0 })];
            add(Purpose::WeatherFault, it.every, it.lasts, None, places);
        }
        entries
    }
}

/// A fault of the weather, as a step would say it.
pub(crate) struct Occurrence<'a> {
    pub(crate) kind: WeatherKind,
    pub(crate) action: StepAction,
    /// It is skipped unless the selector includes the node at that time.
    pub(crate) role: Option<(NodeNumber, &'a Selector)>,
}

impl WeatherAction {
    /// `None` if the scenario has no such entry.
    pub(crate) fn occurrence(self, scenario: &Scenario) -> Option<Occurrence<'_>> {
        let weather = &scenario.weather;
        let host = |node| LinkEnd::Host(node).selector(scenario);
        let (kind, action, role) = match self {
            Self::Spell {
                spell,
                node,
                delay_us,
            } => {
                let spell = weather.spells.get(usize::from(spell))?;
                let (ends, role) = match &spell.links {
                    SpellLinks::OfEach(on) => ([host(node?), Selector::Rest], Some((node?, on))),
                    SpellLinks::Between(from, to) | SpellLinks::OneWay(from, to) => {
                        ([from.clone(), to.clone()], None)
                    }
                };
                let both_ways = !matches!(spell.links, SpellLinks::OneWay(..));
                let action = degrade(ends, both_ways, spell.loss, delay_us);
                (WeatherKind::Spell, action, role)
            }
            Self::Pause { cause, pause, node } => {
                let entry = pause.and_then(|index| weather.pauses.get(usize::from(index)));
                let role = entry.map(|it| (node, &it.target));
                (cause.kind(), cause.action(host(node)), role)
            }
            Self::ZoneOutage { outage, zone } => {
                let how = weather.zone_outages.get(usize::from(outage))?.how;
                let zone = LinkEnd::Zone(zone).selector(scenario);
                (WeatherKind::ZoneOutage, how.action(zone), None)
            }
            Self::Crash { crash, node } => {
                let entry = weather.crashes.get(usize::from(crash))?;
                let role = Some((node, &entry.target));
                (WeatherKind::Crash, entry.how.action(host(node)), role)
            }
            Self::Fault { fault, .. } => {
                let entry = weather.faults.get(usize::from(fault))?;
                (entry.kind(), entry.action.clone(), None)
            }
            Self::Links { first, .. } => {
                let line = weather.recorded_links.get(first as usize)?;
                let ends = [line.ends.0, line.ends.1].map(|end| end.selector(scenario));
                let action = degrade(ends, true, line.loss, line.latency_us());
                (WeatherKind::Spell, action, None)
            }
        };
        Some(Occurrence { kind, action, role })
    }
}

fn degrade([from, to]: [Selector; 2], both_ways: bool, loss: f64, delay_us: u64) -> StepAction {
    StepAction::Degrade {
        from,
        to,
        both_ways,
        loss,
        delay_us,
        port: None,
    }
}

impl RepeatedFault {
    #[must_use]
    pub fn kind(&self) -> WeatherKind {
        let effect = self.action.effect();
        match (matches!(effect, Effect::Ends(_)), effect.is_failure()) {
            (true, _) => WeatherKind::Crash,
            (false, true) => WeatherKind::Maintenance,
            (false, false) => WeatherKind::Disturbance,
        }
    }
}

impl PauseCause {
    /// The fault that such a pause begins.
    #[must_use]
    pub fn action(self, target: Selector) -> StepAction {
        let how = match self {
            Self::Fork | Self::SlowCommand => StallKind::DebugSleep,
            Self::VmSteal | Self::Swap => StallKind::Sigstop,
            Self::AofFsync => return StepAction::HangDisk { target },
        };
        StepAction::Stall { target, how }
    }
}

impl ZoneOutageKind {
    /// The fault that such an outage begins.
    #[must_use]
    pub fn action(self, zone: Selector) -> StepAction {
        match self {
            Self::Cut => StepAction::Isolate {
                targets: vec![zone],
                port: None,
            },
            Self::PowerOff => CrashKind::PowerOff.action(zone),
        }
    }
}

impl CrashKind {
    /// Such a crash, after which the nodes return unchanged.
    #[must_use]
    pub fn action(self, target: Selector) -> StepAction {
        StepAction::Crash {
            target,
            how: self,
            restart_after_us: None,
            change: NodeChange::default(),
        }
    }
}

impl LinkEnd {
    pub(crate) fn selector(self, scenario: &Scenario) -> Selector {
        match self {
            Self::Zone(zone) => Selector::Zones(vec![zone.into()]),
            Self::Host(host) => {
                let nodes = scenario.cluster.nodes.iter().map(|it| &it.name);
                let mut names = nodes.chain(scenario.workload.clients.iter().map(|it| &it.name));
                Selector::Name(names.nth(host.into()).cloned().unwrap_or_default())
            }
        }
    }
}

impl WeatherFault {
    /// For example `fork pause for 80 ms`.
    pub(crate) fn title(self, kind: WeatherKind, scenario: &Scenario) -> String {
        if kind == WeatherKind::Maintenance {
            return kind.words().to_owned();
        }
        let time = match self.lasts_us {
            us @ 0..1_000 => format!("{us} us"),
            us @ 1_000..1_000_000 => format!("{} ms", us / 1_000),
            us @ 1_000_000..120_000_000 => format!("{:.1} s", us as f64 / 1e6),
            us => format!("{:.1} min", us as f64 / 60e6),
        };
        if let WeatherAction::ZoneOutage { zone, .. } = self.action
            && let Some(zone) = scenario.cluster.zones.get(usize::from(zone))
        {
            return format!("outage of zone {zone} for {time}");
        }
        format!("{} for {time}", kind.words())
    }
}
