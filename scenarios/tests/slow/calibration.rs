//! Compares the simulation with failovers that were measured on real servers.

use std::path::{Path, PathBuf};

use redrill::internal::calibration::compare;
use redrill_reports::calibration::measured::{self, Cell};
use redrill_reports::calibration::table;

/// Simulated trials of each cell. `CALIBRATION_RUNS=1000` sets another number, and simulates all cells.
const SEEDS: u64 = 80;

/// Parts of the names of cells that take long, or that repeat another cell with more trials or another server.
const USUALLY_LEFT_OUT: [&str; 8] = [
    "nt15000", "x48", "_kill2_", "-7.2", "-7.4", "-8.1", "-9.0.0", "-9.1",
];

/// See "Known deviations" in `docs/internals/calibration.md`.
const KNOWN_DEVIATION: (&str, &str) = ("valkey-9.1.2_kill_nt2000", "other writers' gap");

fn measured_cells() -> Vec<Cell> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("calibration");
    let mut files: Vec<PathBuf> = std::fs::read_dir(root)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.sort();
    let files = files
        .iter()
        .filter(|path| path.extension().is_some_and(|it| it == "jsonl"));
    let read = |path: &PathBuf| measured::read(&std::fs::read_to_string(path).unwrap()).unwrap();
    files.flat_map(read).collect()
}

fn is_left_out(cell: &str) -> bool {
    cell != "redis_kill2_5masters_nt2000" && USUALLY_LEFT_OUT.iter().any(|it| cell.contains(it))
}

#[test]
fn simulated_failovers_match_real_servers() {
    let wanted = std::env::var("CALIBRATION_RUNS").ok();
    let mut cells = measured_cells();
    cells.retain(|cell| wanted.is_some() || !is_left_out(&cell.name));
    assert!(cells.len() >= 17, "{}", cells.len());
    let wanted_all = wanted.is_some();
    let jobs = redrill::internal::cores();
    let seeds = wanted.map_or(SEEDS, |seeds| seeds.parse().unwrap());
    let mut outside = Vec::new();
    for cell in redrill_testing::sample(&cells, if wanted_all { 1 } else { 16 }) {
        let comparison = compare(cell, 0..seeds, jobs).unwrap_or_else(|error| panic!("{error}"));
        let is_known =
            |row: &str| cell.name == KNOWN_DEVIATION.0 && row.contains(KNOWN_DEVIATION.1);
        if comparison.broken.is_some() || !comparison.outside().iter().all(|row| is_known(row)) {
            let broken = comparison.broken.as_deref().unwrap_or_default();
            outside.push(format!("{broken}\n{}", table::cell(&comparison)));
        }
    }
    assert!(outside.is_empty(), "{}", outside.join("\n"));
}

#[test]
fn each_cell_contains_all_trials_of_one_experiment() {
    let cells = measured_cells();
    let trials = |name: &str| {
        let cell = cells.iter().find(|cell| cell.name == name);
        cell.map(|cell| cell.trials.len())
    };
    assert_eq!(trials("redis_kill_nt2000"), Some(40));
    assert_eq!(trials("redis_kill_nt5000"), Some(40));
    assert_eq!(trials("redis_partition3x_nt2000"), Some(15));
    assert_eq!(trials("redis_kill2_5masters_nt2000"), Some(10));
    assert_eq!(trials("redis-8.8.0_kill_nt2000"), Some(24));
    assert_eq!(trials("valkey-9.0.3_kill_nt2000"), Some(24));
}

#[test]
fn the_documentation_counts_the_trials_that_the_repository_has() {
    let cells = measured_cells();
    let trials: usize = cells.iter().map(|cell| cell.trials.len()).sum();
    let page =
        |path| std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap();
    assert!(page("../README.md").contains(&format!(" {trials} trials ")));
    let sentence = format!("\n{trials} trials in {} experiments", cells.len());
    assert!(
        page("../docs/internals/calibration.md").contains(&sentence),
        "{sentence}"
    );
}
