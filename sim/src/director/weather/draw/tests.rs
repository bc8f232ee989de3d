#![allow(clippy::wildcard_enum_match_arm)]

use proptest::prelude::*;

use super::*;
use crate::scenario::samples::{SECOND, cluster, named};
use crate::scenario::weather::{
    HostCrash, LinkEnd, Pause, PauseCause, RecordedLink, RecordedPause, Replay, Spell, SpellLinks,
    ZoneOutage, ZoneOutageKind,
};
use crate::scenario::{CrashKind, Scenario};

const HOUR_US: u64 = 3600 * SECOND;

fn lognormal(p50_us: f64, p99_us: f64) -> Latency {
    Latency::Lognormal { p50_us, p99_us }
}

fn every(mean_us: f64) -> Latency {
    Latency::Exponential { mean_us }
}

fn pause(cause: PauseCause, every: Latency) -> Pause {
    Pause {
        target: Selector::All,
        cause,
        every,
        lasts: lognormal(80e3, 900e3),
    }
}

fn forks(every: Latency) -> Weather {
    Weather {
        pauses: vec![pause(PauseCause::Fork, every)],
        ..Weather::default()
    }
}

fn drawn(weather: &Weather, scenario: &Scenario, duration_us: u64, seed: u64) -> Vec<WeatherFault> {
    draw(weather, &scenario.cluster, duration_us, &Streams::new(seed)).unwrap()
}

/// Starts, lengths and nodes of all pauses, by the name of the node.
fn pauses(
    weather_faults: &[WeatherFault],
    scenario: &Scenario,
    wanted: PauseCause,
) -> Vec<(u64, u64, String)> {
    let nodes = &scenario.cluster.nodes;
    let found = weather_faults
        .iter()
        .filter_map(|fault| match fault.action {
            WeatherAction::Pause { cause, node, .. } if cause == wanted => {
                let name = nodes[usize::from(node)].name.clone();
                Some((fault.at_us, fault.lasts_us, name))
            }
            _ => None,
        });
    found.collect()
}

/// All kinds of weather at the same time.
fn storm() -> Weather {
    Weather {
        spells: vec![Spell {
            every: every(60e6),
            lasts: lognormal(2e6, 20e6),
            links: SpellLinks::OfEach(Selector::Masters),
            loss: 0.1,
            delay: Some(lognormal(1e3, 9e3)),
        }],
        pauses: vec![
            pause(PauseCause::Fork, every(100e6)),
            pause(PauseCause::VmSteal, every(50e6)),
            pause(PauseCause::Fork, every(1000e6)),
        ],
        zone_outages: vec![ZoneOutage {
            zones: vec![0, 1, 2],
            how: ZoneOutageKind::Cut,
            every: every(1000e6),
            lasts: lognormal(5e6, 60e6),
        }],
        crashes: vec![HostCrash {
            target: named("m1"),
            how: CrashKind::Kill,
            every: every(900e6),
            restart_after: lognormal(5e6, 60e6),
        }],
        ..Weather::default()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn things_happen_as_often_as_their_rate_says(
        seed: u64,
        mean_s in 5.0_f64..60.0,
        shape in 0_u8..4,
    ) {
        let scenario = cluster(3, 1);
        let mean_us = mean_s * 1e6;
        let rhythm = match shape {
            0 => every(mean_us),
            1 => Latency::Constant { value_us: mean_us },
            2 => Latency::Uniform { low_us: 0.5 * mean_us, high_us: 1.5 * mean_us },
            _ => Latency::Normal { mean_us, deviation_us: mean_us / 10.0 },
        };
        let weather_faults = drawn(&forks(rhythm), &scenario, 20 * HOUR_US, seed);
        for node in 0..6 {
            let count = weather_faults
                .iter()
                .filter(|fault| matches!(fault.action, WeatherAction::Pause { node: at, .. } if at == node))
                .count() as f64;
            let expected = 20.0 * 3600.0 / mean_s;
            // Five standard deviations of a Poisson count.
            prop_assert!((count - expected).abs() < 5.0 * expected.sqrt(), "{count} {expected}");
        }
        prop_assert!(weather_faults.is_sorted_by_key(|fault| fault.at_us));
        prop_assert!(weather_faults.iter().all(|fault| fault.at_us + fault.lasts_us <= 20 * HOUR_US));
    }

    #[test]
    fn nothing_of_the_weather_depends_on_the_configuration(seed: u64, timeout_ms in 100_i64..60_000) {
        let scenario = Scenario { weather: storm(), duration_us: HOUR_US, ..cluster(3, 1) };
        let mut other = scenario.clone();
        other.config.cluster_node_timeout_ms = timeout_ms;
        other.steps = crate::scenario::samples::kill_master().steps;
        other.workload.clients.clear();
        let weather_faults = |scenario| crate::director::plan::Plan::new(scenario, seed).unwrap().weather_faults;
        prop_assert_eq!(weather_faults(&scenario), weather_faults(&other));
    }

    #[test]
    fn one_kind_of_weather_does_not_move_another(seed: u64) {
        let scenario = cluster(3, 1);
        let all = drawn(&storm(), &scenario, HOUR_US, seed);
        let alone = drawn(&Weather { pauses: vec![storm().pauses.remove(1)], ..Weather::default() },
            &scenario, HOUR_US, seed);
        prop_assert_eq!(
            pauses(&all, &scenario, PauseCause::VmSteal),
            pauses(&alone, &scenario, PauseCause::VmSteal)
        );
        let alone = drawn(&Weather { zone_outages: storm().zone_outages, ..Weather::default() },
            &scenario, HOUR_US, seed);
        let outages = |weather_faults: &[WeatherFault]| -> Vec<WeatherFault> {
            let of_zones = |fault: &&WeatherFault| matches!(fault.action, WeatherAction::ZoneOutage { .. });
            weather_faults.iter().filter(of_zones).copied().collect()
        };
        prop_assert_eq!(outages(&all), outages(&alone));
    }

    #[test]
    fn other_lengths_move_nothing_and_a_longer_drill_only_adds(seed: u64) {
        let scenario = cluster(3, 1);
        let usual = drawn(&storm(), &scenario, HOUR_US, seed);
        let mut longer = storm();
        for pause in &mut longer.pauses {
            pause.lasts = lognormal(160e3, 1800e3);
        }
        let stretched = drawn(&longer, &scenario, HOUR_US, seed);
        let times = |weather_faults: &[WeatherFault]| -> Vec<(u64, WeatherAction)> {
            weather_faults.iter().map(|fault| (fault.at_us, fault.action)).collect()
        };
        prop_assert_eq!(times(&usual), times(&stretched));
        let shorter = drawn(&storm(), &scenario, HOUR_US / 2, seed);
        let first: Vec<WeatherFault> = usual.iter().filter(|fault| fault.at_us < HOUR_US / 2).copied().collect();
        prop_assert_eq!(times(&shorter), times(&first));
    }

    #[test]
    fn a_host_keeps_its_weather_in_a_larger_cluster(seed: u64) {
        let (small, large) = (cluster(3, 1), cluster(5, 1));
        let of = |scenario: &Scenario, host: &str| -> Vec<(u64, u64, String)> {
            let weather_faults = drawn(&storm(), scenario, HOUR_US, seed);
            let mut all = pauses(&weather_faults, scenario, PauseCause::Fork);
            all.retain(|(_, _, name)| name == host);
            all
        };
        for host in ["m1", "r2"] {
            prop_assert_eq!(of(&small, host), of(&large, host));
        }
    }
}

#[test]
fn hosts_with_a_fixed_interval_do_not_pause_at_the_same_time() {
    let scenario = cluster(3, 1);
    let ten_minutes = Latency::Constant { value_us: 600e6 };
    let weather_faults = drawn(&forks(ten_minutes), &scenario, HOUR_US, 7);
    let mut first: Vec<u64> = weather_faults
        .iter()
        .take(6)
        .map(|fault| fault.at_us)
        .collect();
    assert!(first.iter().all(|at_us| *at_us < 600 * SECOND), "{first:?}");
    first.dedup_by(|one, other| one.abs_diff(*other) < SECOND);
    assert_eq!(first.len(), 6);
    assert_eq!(weather_faults.len(), 36);
}

#[test]
fn heavy_tails_are_not_cut_off() {
    let scenario = cluster(3, 1);
    let mut weather = forks(every(1e6));
    weather.pauses[0].lasts = Latency::Pareto {
        p50_us: 10e3,
        p99_us: 200e3,
    };
    let weather_faults = drawn(&weather, &scenario, 8 * HOUR_US, 3);
    let longest_us = weather_faults
        .iter()
        .map(|fault| fault.lasts_us)
        .max()
        .unwrap();
    // The longest of 170000 values should be about 10 s. If we used only 12 random bits, it would
    // be 0.6 s.
    assert!(longest_us > 2 * SECOND, "{longest_us}");
}

#[test]
fn recorded_weather_happens_at_its_recorded_times() {
    let scenario = cluster(3, 1);
    let recorded = |at_us, node| RecordedPause {
        at_us,
        node,
        lasts_us: SECOND,
        cause: PauseCause::VmSteal,
    };
    let link = |at_us, zone| RecordedLink {
        at_us,
        ends: (LinkEnd::Zone(0), LinkEnd::Zone(zone)),
        round_trip_us: 700,
        loss: 0.0,
    };
    let weather = Weather {
        recorded_pauses: [
            recorded(5, None),
            recorded(9, Some(2)),
            recorded(HOUR_US, None),
        ]
        .into(),
        recorded_links: [link(1, 1), link(1, 2), link(7, 1)].into(),
        ..Weather::default()
    };
    let weather_faults = drawn(&weather, &scenario, HOUR_US, 1);
    let times: Vec<u64> = weather_faults.iter().map(|fault| fault.at_us).collect();
    assert_eq!(
        times,
        [1, 5, 5, 5, 5, 5, 5, 7, 9],
        "what comes after the drill is left out"
    );
    assert_eq!(
        weather_faults[0].action,
        WeatherAction::Links { first: 0, count: 2 }
    );
    assert_eq!(
        weather_faults[7].action,
        WeatherAction::Links { first: 2, count: 1 }
    );
}

#[test]
fn too_many_weather_faults_are_refused() {
    let scenario = cluster(3, 1);
    let weather = forks(every(1e3));
    let found = draw(&weather, &scenario.cluster, HOUR_US, &Streams::new(1));
    assert_eq!(found, Err(TooManyWeatherFaults));
    assert!(
        TooManyWeatherFaults
            .to_string()
            .contains("more than 200000 events")
    );
}

/// A recording of two hours in which m1 has three pauses, and the links get worse once.
fn two_recorded_hours() -> Weather {
    let recorded = |minute: u64| RecordedPause {
        at_us: minute * 60 * SECOND,
        node: Some(0),
        lasts_us: minute * SECOND,
        cause: PauseCause::Swap,
    };
    let link = |minute: u64, round_trip_us| RecordedLink {
        at_us: minute * 60 * SECOND,
        ends: (LinkEnd::Zone(0), LinkEnd::Zone(1)),
        round_trip_us,
        loss: 0.0,
    };
    Weather {
        recorded_pauses: [recorded(20), recorded(21), recorded(100)].into(),
        recorded_links: [link(10, 500), link(90, 9000)].into(),
        replay: Replay::Blocks {
            length_us: 2 * HOUR_US,
        },
        ..Weather::default()
    }
}

#[test]
fn each_seed_replays_other_parts_of_a_recording_at_its_rate() {
    let scenario = cluster(3, 1);
    let starts = |seed, duration_us| -> Vec<(u64, u64)> {
        let all = drawn(&two_recorded_hours(), &scenario, duration_us, seed);
        let pauses = pauses(&all, &scenario, PauseCause::Swap);
        pauses.into_iter().map(|it| (it.0, it.1)).collect()
    };
    let of_seeds: Vec<_> = (0..400).map(|seed| starts(seed, HOUR_US)).collect();
    assert_ne!(of_seeds[0], of_seeds[1]);
    let count = of_seeds.iter().map(Vec::len).sum::<usize>();
    // 1.5 pauses per hour. Neighbours stay together, so the count varies more than a Poisson count.
    assert!((500..700).contains(&count), "{count}");
    let late = of_seeds.iter().flatten().filter(|it| it.1 == 100 * SECOND);
    assert!(
        late.count() > 100,
        "what is after the first hour also happens"
    );
    for seed in 0..20 {
        let (short, long) = (starts(seed, HOUR_US), starts(seed, 5 * HOUR_US));
        let first = long.iter().filter(|it| it.0 < HOUR_US);
        let first: Vec<u64> = first.map(|it| it.0).collect();
        let short: Vec<u64> = short.iter().map(|it| it.0).collect();
        assert_eq!(short, first, "a longer drill only adds, seed {seed}");
    }
}

#[test]
fn a_replay_begins_with_the_links_as_they_were_at_that_time() {
    let scenario = cluster(3, 1);
    let first = |weather: &Weather, seed| {
        let all = drawn(weather, &scenario, SECOND, seed);
        all.iter().find_map(|fault| match fault.action {
            WeatherAction::Links { first, .. } => Some((fault.at_us, first)),
            _ => None,
        })
    };
    let random = two_recorded_hours();
    let slow = (0..300).filter(|seed| first(&random, *seed) == Some((0, 1)));
    // From 1:30 to the end, and after it until 0:10: a third of the time.
    let slow = slow.count();
    assert!((70..130).contains(&slow), "{slow}");
    let from = |minutes: u64| Weather {
        replay: Replay::From {
            offset_us: minutes * 60 * SECOND,
        },
        ..two_recorded_hours()
    };
    assert_eq!(first(&from(5), 1), None, "not measured yet");
    assert_eq!(first(&from(90), 1), Some((0, 1)));
    let pauses = pauses(
        &drawn(&from(20), &scenario, HOUR_US, 4),
        &scenario,
        PauseCause::Swap,
    );
    let starts: Vec<u64> = pauses.iter().map(|it| it.0).collect();
    assert_eq!(starts, [0, 60 * SECOND], "an incident as it was");
}

#[test]
fn a_very_short_recording_is_refused_instead_of_repeated_without_end() {
    let mut weather = two_recorded_hours();
    weather.recorded_pauses = [RecordedPause {
        at_us: 0,
        ..weather.recorded_pauses[0]
    }]
    .into();
    weather.recorded_links = [].into();
    weather.replay = Replay::Blocks { length_us: 1 };
    let cluster = cluster(3, 1).cluster;
    let found = draw(&weather, &cluster, HOUR_US, &Streams::new(1));
    assert_eq!(found, Err(TooManyWeatherFaults));
}
