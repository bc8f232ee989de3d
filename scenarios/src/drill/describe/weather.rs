//! Describes the weather of a drill as text.

use std::fmt::Write;

use redrill_reports::text::counted;
use redrill_sim::scenario::{Latency, Scenario, Selector, StepAction};
use redrill_sim::weather::{Replay, Spell, SpellLinks, Weather, WeatherKind};
use redrill_sim::words::selector_text;

use super::super::units::number_text;
use super::{latency_text, time_text};

/// Writes how often something happens, from its interval and its targets.
type Frequency<'a> = &'a dyn Fn(Latency, &str) -> String;

/// One line for each kind of weather.
pub(super) fn weather(scenario: &Scenario) -> String {
    let mut lines = drawn(scenario, &|every, whose| frequency(every, scenario, whose));
    recorded(&scenario.weather, &mut lines);
    let mut text = String::new();
    for line in lines {
        let _ = writeln!(text, "  {line}.");
    }
    text + "  It is different for each seed, and the same for every configuration.\n"
}

/// A sentence for each kind of weather that was not recorded.
pub(crate) fn assumed_weather(scenario: &Scenario) -> Vec<String> {
    let lines = drawn(scenario, &|every, whose| {
        format!("{} {whose}", rhythm(every))
    });
    lines
        .iter()
        .map(|line| format!("Assumed: {line}."))
        .collect()
}

fn drawn(scenario: &Scenario, frequency: Frequency<'_>) -> Vec<String> {
    let weather = &scenario.weather;
    let mut lines: Vec<String> = Vec::new();
    let line = |every, whose: &str, kind: WeatherKind, lasts, action: StepAction| {
        let (often, time) = (frequency(every, whose), latency_text(lasts));
        let what = action.words(&scenario.cluster.zones);
        match kind == WeatherKind::Maintenance {
            true => format!("{often}: {what}"),
            false => format!("{often}, {} for {time}: {what}", kind.words()),
        }
    };
    let the = |noun: &str| Selector::Name(format!("the {noun}"));
    for it in &weather.pauses {
        let (whose, action) = (on_each(&it.target, scenario), it.cause.action(the("node")));
        lines.push(line(it.every, &whose, it.cause.kind(), it.lasts, action));
    }
    for spell in &weather.spells {
        lines.push(spell_text(spell, scenario, frequency));
    }
    for outage in &weather.zone_outages {
        let names = outage
            .zones
            .iter()
            .filter_map(|zone| scenario.cluster.zones.get(*zone));
        let names: Vec<&str> = names.map(String::as_str).collect();
        let whose = match &names[..] {
            [zone] => format!("in zone {zone}"),
            zones => format!("in each of the zones {}", zones.join(", ")),
        };
        let (kind, action) = (WeatherKind::ZoneOutage, outage.how.action(the("zone")));
        lines.push(line(outage.every, &whose, kind, outage.lasts, action));
    }
    for it in &weather.crashes {
        let (kind, action) = (WeatherKind::Crash, it.how.action(the("node")));
        let whose = on_each(&it.target, scenario);
        lines.push(line(it.every, &whose, kind, it.restart_after, action));
    }
    for it in &weather.faults {
        let (whose, action) = ("in the cluster", it.action.clone());
        let line = line(it.every, whose, it.kind(), it.lasts, action);
        lines.push(line.replace("drawn per seed", "drawn each time"));
    }
    lines
}

fn spell_text(spell: &Spell, scenario: &Scenario, frequency: Frequency<'_>) -> String {
    let zones = &scenario.cluster.zones;
    let whose = match &spell.links {
        SpellLinks::OfEach(target) => format!("on all links of {}", each(target, scenario)),
        SpellLinks::Between(one, other) => {
            format!(
                "between {} and {}",
                selector_text(one, zones).in_drill(),
                selector_text(other, zones).in_drill()
            )
        }
        SpellLinks::OneWay(from, to) => {
            format!(
                "from {} to {}",
                selector_text(from, zones).in_drill(),
                selector_text(to, zones).in_drill()
            )
        }
    };
    let mut effects = Vec::new();
    if spell.loss > 0.0 {
        effects.push(format!(
            "{} % of the segments are lost",
            number_text(spell.loss * 100.0)
        ));
    }
    if let Some(delay) = spell.delay {
        effects.push(format!("{} is added to the latency", latency_text(delay)));
    }
    format!(
        "{}, for {}: {}",
        frequency(spell.every, &whose),
        latency_text(spell.lasts),
        effects.join(" and ")
    )
}

fn recorded(weather: &Weather, lines: &mut Vec<String>) {
    let pauses = &weather.recorded_pauses;
    if weather.last_recorded_us().is_some() {
        lines.push(match weather.replay {
            Replay::From { offset_us: 0 } => {
                "The recording is replayed from its beginning, the same for every seed".to_owned()
            }
            Replay::From { offset_us } => format!(
                "The recording is replayed from {} on, the same for every seed",
                time_text(offset_us)
            ),
            Replay::Blocks { .. } => {
                "Each seed replays other parts of the recording, which start at random times"
                    .to_owned()
            }
        });
    }
    if let Some(last) = pauses.last() {
        lines.push(format!(
            "From the trace: {}, the last after {}",
            counted(pauses.len() as u64, "pause"),
            time_text(last.at_us),
        ));
    }
    let links = &weather.recorded_links;
    if let Some(last) = links.last() {
        lines.push(format!(
            "From the trace: {}, the last after {}; they replace the latencies above",
            counted(links.len() as u64, "round-trip time"),
            time_text(last.at_us),
        ));
    }
}

fn rhythm(every: Latency) -> String {
    let mean_us = every.mean_us();
    match every {
        Latency::Exponential { .. } => format!("About every {}", long_duration(mean_us)),
        Latency::Constant { .. } => format!("Every {}", long_duration(mean_us)),
        Latency::Uniform { .. }
        | Latency::Normal { .. }
        | Latency::Lognormal { .. }
        | Latency::Pareto { .. } => format!("Every {}", latency_text(every)),
    }
}

/// The frequency, the targets, and the average number of occurrences in this drill.
fn frequency(every: Latency, scenario: &Scenario, whose: &str) -> String {
    let rhythm = rhythm(every);
    let times = scenario.duration_us as f64 / every.mean_us();
    let times = match times {
        10.0.. => format!("{times:.0}"),
        0.1.. => format!("{times:.1}"),
        _ => "less than 0.1".to_owned(),
    };
    format!("{rhythm} {whose} ({times} times in this drill)")
}

fn on_each(target: &Selector, scenario: &Scenario) -> String {
    format!("on {}", each(target, scenario))
}

/// The members of a selector, one by one.
fn each(target: &Selector, scenario: &Scenario) -> String {
    let zones = &scenario.cluster.zones;
    match target {
        Selector::Name(name) => name.clone(),
        Selector::All => "each node".to_owned(),
        Selector::Masters => "each master".to_owned(),
        Selector::Replicas => "each replica".to_owned(),
        Selector::Clients => "each client".to_owned(),
        Selector::Zones(_) | Selector::Host(_) => {
            format!("each node of {}", selector_text(target, zones).in_drill())
        }
        Selector::MasterOfSlot(_) | Selector::MasterOf(_) | Selector::ReplicaOf(_) => {
            selector_text(target, zones).in_drill()
        }
        Selector::Union(parts) => {
            let parts: Vec<String> = parts.iter().map(|part| each(part, scenario)).collect();
            parts.join(" and ")
        }
        Selector::One(_) | Selector::Minority | Selector::Rest => {
            selector_text(target, zones).in_drill()
        }
    }
}

/// A duration, in hours if it is two hours or longer.
fn long_duration(time_us: f64) -> String {
    const HOUR_US: f64 = 3600e6;
    if time_us >= 2.0 * HOUR_US {
        format!(
            "{} h",
            number_text((time_us / HOUR_US * 10.0).round() / 10.0)
        )
    } else {
        time_text(time_us as u64)
    }
}
