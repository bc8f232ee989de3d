//! Tests that no statement is false.
//!
//! Real servers in the simulation write real logs, and the simulator knows what happened. We damage the logs as life does,
//! and compare each conclusion with the truth. Silence would pass that, so we also count how often the main facts are found.

mod damage;
mod judge;
mod runs;
mod troubles;
mod world;

use std::path::PathBuf;

use redrill_testing::Generated;

use damage::Damage;
use judge::Tally;
use world::World;

const INCIDENTS: Generated<'_> = Generated {
    part: "incidents",
    prefix: "INCIDENT",
    test: "--lib many_incidents",
};

/// The first seed in which a paused master is replaced.
const PAUSED_MASTER: u64 = 18;

/// Each of these has led to a false statement, with that damage.
const ONCE_FALSE: [(u64, Damage); 30] = [
    (930_011, Damage::Nothing),
    (930_002, Damage::CutLines),
    (930_087, Damage::CutLines),
    (930_098, Damage::CutLines),
    (930_098, Damage::NarrowScreen),
    (930_003, Damage::SomeNodes),
    (930_142, Damage::TimeWindow),
    (930_192, Damage::TimeWindow),
    (930_165, Damage::Several),
    (930_130, Damage::OtherClocks),
    (940_179, Damage::OtherClocks),
    (208_230_077, Damage::TimeWindow),
    (208_230_127, Damage::Nothing),
    (208_230_229, Damage::Grep),
    (208_230_241, Damage::Nothing),
    (208_230_243, Damage::Grep),
    (208_230_261, Damage::OtherClocks),
    (208_230_275, Damage::OnlyWarnings),
    (208_230_275, Damage::CutLines),
    (208_230_284, Damage::Nothing),
    (208_230_373, Damage::CutLines),
    (208_230_388, Damage::Nothing),
    (208_230_388, Damage::FromRestart),
    (930_190, Damage::OtherClocks),
    (940_013, Damage::CutLines),
    (940_031, Damage::Nothing),
    (940_111, Damage::OtherClocks),
    (940_120, Damage::Nothing),
    (940_137, Damage::CutLines),
    (940_209, Damage::NarrowScreen),
];

/// Applies each kind of damage so often to each run.
fn tallies(worlds: impl Iterator<Item = World>, draws: u64) -> Vec<(Damage, Tally)> {
    let only = std::env::var("INCIDENT_DAMAGE").ok();
    let is_wanted = |it: &Damage| {
        only.as_ref()
            .is_none_or(|only| only.contains(&format!("{it:?}")))
    };
    let damages = Damage::ALL.into_iter().filter(is_wanted);
    let mut tallies = Vec::from_iter(damages.map(|damage| (damage, Tally::default())));
    let mut results = Vec::new();
    for world in worlds {
        // These logs are long, and differ little from draw to draw.
        let draws = if troubles::Trouble::of_seed(world.seed).is_some() {
            draws.div_ceil(2)
        } else {
            draws
        };
        let mut failure = None;
        for (damage, tally) in &mut tallies {
            let known = tally.wrong.len();
            (0..draws).for_each(|draw| tally.judge(&world, &damage.apply(&world, draw)));
            for statement in &tally.wrong[known..] {
                println!("{statement}");
                failure = Some("a false statement".to_owned());
            }
        }
        results.push((world.seed, failure));
    }
    println!(
        "damage          incidents statements false  failovers shard successor duration  served while FAIL process network unknown"
    );
    for (damage, tally) in &tallies {
        println!("{:15} {tally}", format!("{damage:?}"));
    }
    INCIDENTS.assert_only_listed_fail(results);
    tallies
}

#[test]
#[ignore = "needs Redis"]
fn no_statement_about_damaged_logs_is_false_and_whole_logs_show_the_failover() {
    if runs::lacks_server() {
        return;
    }
    let worlds = (0..8)
        .chain([PAUSED_MASTER])
        .chain(troubles::first_seeds())
        .filter_map(|seed| runs::world(seed, None));
    for (damage, tally) in tallies(worlds, 2) {
        let least = match damage {
            // Elections are warnings only up to Redis 7.0.
            Damage::OnlyWarnings if tally.with_warned_elections == 0 => [0; 3],
            _ if damage.removes_lines() => [1, 1, 0],
            _ => [3, 3, 1].map(|quarters| tally.failovers * quarters / 4),
        };
        assert!(
            damage != Damage::Nothing || tally.suspects.iter().any(Option::is_some),
            "no suspect: {tally}"
        );
        let found = [tally.shards, tally.successors, tally.durations];
        let is_enough = found
            .iter()
            .zip(least)
            .all(|(found, least)| *found >= least);
        assert!(tally.failovers >= 4 && is_enough, "{damage:?}: {tally}");
    }
}

/// Each third one, or all with `LONG_TESTS`.
#[test]
#[ignore = "needs Redis"]
fn logs_that_once_led_to_a_false_statement_lead_to_none() {
    if runs::lacks_server() {
        return;
    }
    let mut tally = Tally::default();
    for (seed, damage) in redrill_testing::sample(ONCE_FALSE, 3) {
        let world = runs::world(seed, None).unwrap();
        (0..5).for_each(|draw| tally.judge(&world, &damage.apply(&world, draw)));
    }
    assert!(tally.wrong.is_empty(), "{:#?}", tally.wrong);
}

/// `INCIDENT_SEEDS=0..400 INCIDENT_DRAWS=5 cargo t --lib many_incidents -- --ignored --nocapture`
///
/// With `INCIDENT_FOLDER`, runs are kept there and used again, and so are the logs that led to a false statement.
/// `INCIDENT_DAMAGE=Grep,OtherClocks` applies only these.
#[test]
#[ignore = "needs Redis"]
fn no_statement_about_many_incidents_is_false() {
    if runs::lacks_server() {
        return;
    }
    let draws = std::env::var("INCIDENT_DRAWS").map_or(5, |text| text.parse().unwrap());
    let seeds = INCIDENTS.seeds([8]).into_iter();
    tallies(
        seeds.filter_map(|seed| runs::world(seed, folder().as_deref())),
        draws,
    );
}

fn folder() -> Option<PathBuf> {
    std::env::var_os("INCIDENT_FOLDER").map(PathBuf::from)
}
