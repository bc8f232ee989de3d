//! `[weather]`: random disturbances with their frequency, duration and targets.

use redrill_sim::fault::links::{BETWEEN, FROM, TO, read_ends};
use redrill_sim::fault::syntax::Lasts;
use redrill_sim::fault::{RESTART_TAKES_US, StepAction};
use redrill_sim::scenario::{Cluster, CrashKind, Latency, Selector};
use redrill_sim::weather::{
    HostCrash, MAX_WEATHER_FAULTS, Pause, PauseCause, RepeatedFault, Spell, SpellLinks, Weather,
    ZoneOutage, ZoneOutageKind,
};

use super::actions::action;
use super::values::{KeyReader, set};
use super::{Checker, recording};
use crate::drill::diagnostic::Draft;
use crate::drill::read::OneOrMany;
use crate::drill::schema;
use crate::drill::selector::{self, Names, Scope};
use crate::drill::source::{Span, Spanned};
use crate::drill::units::{Rate, number_text};
use crate::drill::weather_traces::WeatherTraces;

/// Default time until a crashed process restarts.
const RESTART_AFTER: Latency = Latency::Constant {
    value_us: 10_000_000.0,
};

/// The weather of a drill, and the data for the limit on its number of events.
pub(super) struct CheckedWeather {
    pub(super) weather: Weather,
    /// For each entry: the time between two events, the number of hosts or zones, and its position.
    frequencies: Vec<(Latency, usize, Span)>,
    /// The position of `[weather]`.
    span: Option<Span>,
}

pub(super) fn weather(
    written: Option<&Spanned<schema::Weather>>,
    traces: WeatherTraces,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> CheckedWeather {
    let mut checked = CheckedWeather {
        weather: Weather::default(),
        frequencies: Vec::new(),
        span: written.map(|section| section.span),
    };
    let Some(section) = written.map(|section| &section.value) else {
        return checked;
    };
    for pause in list(section.pauses.as_ref()) {
        checked.pause(pause, names, checker);
    }
    for spell in list(section.spells.as_ref()) {
        checked.spell(spell, names, checker);
    }
    for outage in list(section.zone_outages.as_ref()) {
        checked.zone_outage(outage, names, checker);
    }
    for crash in list(section.crashes.as_ref()) {
        checked.crash(crash, names, checker);
    }
    for fault in list(section.faults.as_ref()) {
        checked.fault(fault, names, checker);
    }
    recording::add(section, &traces, names, &mut checked.weather, checker);
    checked
}

impl CheckedWeather {
    /// Reports weather with more events than a run can handle.
    pub(super) fn report_too_much(
        &self,
        cluster: &Cluster,
        duration_us: u64,
        checker: &mut Checker<'_, '_>,
    ) {
        let count = |(every, entities, _): &(Latency, usize, Span)| {
            duration_us as f64 / every.mean_us().max(1.0) * *entities as f64
        };
        let recorded = recording::events(&self.weather, cluster.nodes.len(), duration_us);
        let drawn: f64 = self.frequencies.iter().map(count).sum();
        // The number of random events differs between seeds. No seed may exceed the limit.
        let most = recorded + drawn + 6.0 * drawn.sqrt();
        if most <= MAX_WEATHER_FAULTS as f64 {
            return;
        }
        let worst = (self.frequencies.iter())
            .max_by(|one, other| count(one).total_cmp(&count(other)))
            .filter(|worst| count(worst) >= recorded);
        let (span, label) = match worst {
            Some(worst) => (
                Some(worst.2),
                format!("about {:.0} events from this entry", count(worst)),
            ),
            None => (
                self.span,
                format!("about {recorded:.0} events from the recordings"),
            ),
        };
        if let Some(span) = span {
            checker.add(
                Draft::error("the weather has too many events", span, label).help(format!(
                    "the limit is {} per run: reduce the rate or the number of hosts, or make the \
                     drill shorter and run more seeds",
                    number_text(MAX_WEATHER_FAULTS as f64)
                )),
            );
        }
    }

    fn pause(
        &mut self,
        written: &Spanned<schema::WeatherPause>,
        names: &Names<'_>,
        checker: &mut Checker<'_, '_>,
    ) {
        let pause = &written.value;
        let reader = Reader::new("pause", written.span, &pause.unreadable, names);
        let target = reader.target(pause.on.as_ref(), checker);
        let cause = match &pause.cause {
            Some(word) => {
                let words = PauseCause::ALL.map(|cause| (cause.name(), cause));
                Some(checker.choice(word, "cause", &words))
            }
            None => {
                reader.missing("cause", "cause = \"fork\"", checker);
                None
            }
        };
        let every = reader.every(pause.every.as_ref(), pause.rate.as_ref(), checker);
        let lasts = reader.lasts("length", pause.length.as_ref(), checker);
        if let (Some(target), Some(cause), Some(every), Some(lasts)) = (target, cause, every, lasts)
        {
            self.note(every, hosts(&target, names));
            self.weather.pauses.push(Pause {
                target,
                cause,
                every: every.0,
                lasts,
            });
        }
    }

    fn spell(
        &mut self,
        written: &Spanned<schema::WeatherSpell>,
        names: &Names<'_>,
        checker: &mut Checker<'_, '_>,
    ) {
        let spell = &written.value;
        let reader = Reader::new("spell", written.span, &spell.unreadable, names);
        let links = reader.links(spell, checker);
        let every = reader.every(spell.every.as_ref(), spell.rate.as_ref(), checker);
        let lasts = reader.lasts("for", spell.lasts.as_ref(), checker);
        let loss = spell.loss.as_ref().map_or(0.0, |loss| loss.value.0);
        let delay = spell.delay.as_ref().map(|delay| delay.value.0);
        if loss == 0.0 && delay.is_none() && spell.unreadable.is_empty() {
            checker.add(
                Draft::error(
                    "this spell has no effect",
                    written.span,
                    "missing `loss` or `delay`",
                )
                .help("add loss = 0.02, or delay = \"+40ms\""),
            );
        }
        if let (Some(links), Some(every), Some(lasts)) = (links, every, lasts) {
            let entities = match &links {
                SpellLinks::OfEach(target) => hosts(target, names),
                SpellLinks::Between(..) | SpellLinks::OneWay(..) => 1,
            };
            self.note(every, entities);
            self.weather.spells.push(Spell {
                every: every.0,
                lasts,
                links,
                loss,
                delay,
            });
        }
    }

    fn zone_outage(
        &mut self,
        written: &Spanned<schema::WeatherOutage>,
        names: &Names<'_>,
        checker: &mut Checker<'_, '_>,
    ) {
        let outage = &written.value;
        let reader = Reader::new("zone outage", written.span, &outage.unreadable, names);
        let zones = match &outage.zone {
            Some(zones) => {
                let found: Vec<Option<usize>> = zones
                    .value
                    .0
                    .iter()
                    .map(|zone| super::network::zone(zone, names.cluster, checker))
                    .collect();
                found.into_iter().collect::<Option<Vec<usize>>>()
            }
            // By default, each of the zones.
            None if !outage.unreadable.contains(&"zone") => {
                Some((0..names.cluster.zones.len()).collect())
            }
            None => None,
        };
        let how = outage.how.as_ref().map(|how| {
            let words = [
                ("cut", ZoneOutageKind::Cut),
                ("power-off", ZoneOutageKind::PowerOff),
            ];
            checker.choice(how, "how", &words)
        });
        let every = reader.every(outage.every.as_ref(), outage.rate.as_ref(), checker);
        let lasts = reader.lasts("length", outage.length.as_ref(), checker);
        if names.cluster.zones.len() < 2 && how.unwrap_or_default() == ZoneOutageKind::Cut {
            checker.add(
                Draft::error(
                    "this outage has no effect",
                    written.span,
                    "there is only one zone",
                )
                .help("add zones under [cluster], or how = \"power-off\""),
            );
        }
        if let (Some(zones), Some(every), Some(lasts)) = (zones, every, lasts) {
            self.note(every, zones.len());
            self.weather.zone_outages.push(ZoneOutage {
                zones,
                how: how.unwrap_or_default(),
                every: every.0,
                lasts,
            });
        }
    }

    fn crash(
        &mut self,
        written: &Spanned<schema::WeatherCrash>,
        names: &Names<'_>,
        checker: &mut Checker<'_, '_>,
    ) {
        let crash = &written.value;
        let reader = Reader::new("crash", written.span, &crash.unreadable, names);
        let target = reader.target(crash.on.as_ref(), checker);
        let how = crash.how.as_ref().map(|how| {
            let words = [
                ("kill", CrashKind::Kill),
                ("power-off", CrashKind::PowerOff),
                ("shutdown", CrashKind::Shutdown),
            ];
            checker.choice(how, "how", &words)
        });
        let every = reader.every(crash.every.as_ref(), crash.rate.as_ref(), checker);
        let restart_after = crash.restart_after.as_ref();
        if let (Some(target), Some(every)) = (target, every) {
            self.note(every, hosts(&target, names));
            self.weather.crashes.push(HostCrash {
                target,
                how: how.unwrap_or_default(),
                every: every.0,
                restart_after: restart_after.map_or(RESTART_AFTER, |after| after.value),
            });
        }
    }

    fn fault(
        &mut self,
        written: &Spanned<schema::WeatherFault>,
        names: &Names<'_>,
        checker: &mut Checker<'_, '_>,
    ) {
        let fault = &written.value;
        let reader = Reader::new("fault", written.span, &fault.unreadable, names);
        let every = reader.every(fault.every.as_ref(), fault.rate.as_ref(), checker);
        let Some(action) = action(&fault.action, reader.what, written.span, names, checker) else {
            return;
        };
        if action.value.as_ref().is_some_and(|it| {
            it.is_waiting() || it.is_about_pods() || matches!(it, StepAction::Session { .. })
        }) {
            let message = format!("`{}` is no fault", action.syntax.name());
            checker.add(Draft::error(message, action.span, "only for a [[step]]"));
        }
        let sleep_us = action.value.as_ref().and_then(StepAction::sleep_us);
        let fixed_us = match action.syntax.lasts {
            // Such an action takes its own time, but sweeps group all faults by a length.
            Lasts::Never => Some(sleep_us.unwrap_or(RESTART_TAKES_US)),
            Lasts::Optional | Lasts::Required => action.value.as_ref().and_then(|it| it.lasts_us()),
        };
        let lasts = match fixed_us {
            Some(us) => Some(Latency::Constant {
                value_us: us as f64,
            }),
            None => reader.lasts("for", fault.lasts.as_ref(), checker),
        };
        if let (Some(action), Some(every), Some(lasts)) = (action.value, every, lasts) {
            self.note(every, 1);
            self.weather.faults.push(RepeatedFault {
                action,
                every: every.0,
                lasts,
            });
        }
    }

    fn note(&mut self, (every, span): (Latency, Span), entities: usize) {
        self.frequencies.push((every, entities, span));
    }
}

/// Reads the keys that all kinds of weather have in common.
struct Reader<'a> {
    what: &'static str,
    span: Span,
    unreadable: &'a [&'static str],
    names: &'a Names<'a>,
}

impl<'a> Reader<'a> {
    const fn new(
        what: &'static str,
        span: Span,
        unreadable: &'a [&'static str],
        names: &'a Names<'a>,
    ) -> Self {
        Self {
            what,
            span,
            unreadable,
            names,
        }
    }

    fn missing(&self, key: &str, usage: &str, checker: &mut Checker<'_, '_>) {
        checker.add_missing(key, self.unreadable, |key| {
            Draft::error(
                format!("this {} has no `{key}`", self.what),
                self.span,
                format!("missing `{key}`"),
            )
            .help(format!("add {usage}"))
        });
    }

    /// The time from one start to the next, and its position.
    fn every(
        &self,
        every: Option<&Spanned<Latency>>,
        rate: Option<&Spanned<Rate>>,
        checker: &mut Checker<'_, '_>,
    ) -> Option<(Latency, Span)> {
        match (every, rate) {
            (Some(every), Some(rate)) => {
                checker.add(
                    Draft::error(
                        "`every` and `rate` cannot be combined",
                        rate.span,
                        "the second",
                    )
                    .also(every.span, "the first"),
                );
                None
            }
            (Some(every), None) => {
                if every.value.mean_us() <= 0.0 {
                    checker.add(Draft::error(
                        "the time between two events must not be zero",
                        every.span,
                        "expected more than zero",
                    ));
                    return None;
                }
                Some((every.value, every.span))
            }
            (None, Some(rate)) => {
                if rate.value.per_s <= 0.0 {
                    checker.add(
                        Draft::error(
                            format!("the rate of this {} must not be zero", self.what),
                            rate.span,
                            "expected more than zero",
                        )
                        .help("remove the entry if it should never happen"),
                    );
                    return None;
                }
                let mean_us = 1e6 / rate.value.per_s;
                Some((Latency::Exponential { mean_us }, rate.span))
            }
            (None, None) => {
                if !self.unreadable.contains(&"rate") {
                    self.missing("every", "rate = \"6/h\", or every = \"10m\"", checker);
                }
                None
            }
        }
    }

    fn lasts(
        &self,
        key: &str,
        written: Option<&Spanned<Latency>>,
        checker: &mut Checker<'_, '_>,
    ) -> Option<Latency> {
        if written.is_none() {
            let usage = format!("{key} = \"lognormal(p50 = 80ms, p99 = 900ms)\"");
            self.missing(key, &usage, checker);
        }
        written.map(|lasts| lasts.value)
    }

    fn target(
        &self,
        written: Option<&Spanned<OneOrMany<String>>>,
        checker: &mut Checker<'_, '_>,
    ) -> Option<Selector> {
        let Some(written) = written else {
            self.missing("on", "on = \"all\"", checker);
            return None;
        };
        let target = set(written, Scope::Processes, self.names, checker)?;
        if target.is_random(true) {
            checker.add(
                Draft::error(
                    "weather applies to each host separately",
                    written.span,
                    "selects a random host",
                )
                .help("select all hosts, and divide the rate by their number"),
            );
            return None;
        }
        Some(target)
    }

    fn links(
        &self,
        spell: &schema::WeatherSpell,
        checker: &mut Checker<'_, '_>,
    ) -> Option<SpellLinks> {
        const USAGE: &str = "write on = \"all\" for the links of each host, between = [\"zone:a\", \
                             \"zone:b\"], or both `from` and `to`";
        let keys = [BETWEEN, FROM, TO];
        if spell.links.get("on").is_some() {
            if keys.iter().any(|key| spell.links.get(key.name).is_some()) {
                let message = "`on`, `between` and `from` with `to` cannot be combined";
                checker.add(Draft::error(message, self.span, "more than one of them").help(USAGE));
            }
            return Some(SpellLinks::OfEach(self.target(spell.on.as_ref(), checker)?));
        }
        let reader = KeyReader {
            fault: Spanned::new(self.what, self.span),
            usage: USAGE.to_owned(),
            names: self.names,
        };
        Some(
            match reader.read(&spell.links, &keys, read_ends, checker)? {
                ([one, other], true) => SpellLinks::Between(one, other),
                ([from, to], false) => SpellLinks::OneWay(from, to),
            },
        )
    }
}

fn list<T>(written: Option<&Spanned<Vec<Spanned<T>>>>) -> &[Spanned<T>] {
    written.map_or(&[][..], |list| &list.value)
}

/// Upper limit for the number of hosts that a selector matches.
fn hosts(target: &Selector, names: &Names<'_>) -> usize {
    selector::fixed_members(target, names)
        .map_or(names.cluster.nodes.len(), |members| members.len())
}
