//! Each finding shows on a real server, as `docs/findings/versions.md` says.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill::sim::find_server;
use redrill::sim::scenario::servers::Server;
use redrill_tools::findings::{FINDINGS, Finding};

use super::{lacks, other_server};
use crate::support::installed::needs;
use crate::support::redrill;

const TABLE: &str = include_str!("../../../../docs/findings/versions.md");

/// A finding that shows in a third of the seeds is missed in one of 3000 simulations.
const SEEDS: u64 = 20;

fn row(first: &str) -> Vec<&'static str> {
    let mut lines = TABLE.lines();
    let line = lines.find(|line| line.starts_with(&format!("| {first} |")));
    line.expect(first).split('|').map(str::trim).collect()
}

/// The share of the seeds in the table; 0 if it does not have the server.
fn listed(finding: Finding, server: &Server) -> f64 {
    let name = server.build.name.replacen('-', " ", 1);
    let cells = row(&format!("`{}`", finding.drill.name));
    let cell = row("finding")
        .into_iter()
        .zip(cells)
        .find(|it| it.0 == name);
    let share = cell.and_then(|(_, cell)| cell.split_once('/'));
    share.map_or(0.0, |(shown, runs)| {
        shown.parse::<f64>().unwrap() / runs.parse::<f64>().unwrap()
    })
}

/// Without `LONG_TESTS`, each fifth one.
#[test]
fn each_finding_shows_on_a_server_for_which_the_table_lists_it() {
    needs!(RedisServer);
    let paths = [
        Some("redis-server".to_owned()),
        other_server("v=8.8"),
        other_server("v=9.1"),
    ];
    let servers = paths
        .iter()
        .flatten()
        .map(|it| find_server(Path::new(it)).unwrap());
    let servers: Vec<Server> = servers.collect();
    let nth = crate::support::short_or_long(5, 1);
    for &finding in FINDINGS.iter().step_by(nth) {
        let name = finding.drill.name;
        let mut have_it = servers.iter().filter(|it| listed(finding, it) > 0.3);
        let Some(drill) =
            have_it.find_map(|server| redrill_tools::findings::drill_on(finding, server, &servers))
        else {
            lacks(&format!("no server that is installed has {name}"));
            continue;
        };
        let shows = |seed: u64| {
            let share = redrill_tools::findings::share(
                finding,
                drill.clone(),
                seed..seed + 1,
                &AtomicBool::new(false),
            );
            share.unwrap().shown == 1
        };
        assert!((0..SEEDS).any(shows), "{}", drill.command());
    }
}

#[test]
fn each_finding_was_seen_on_some_server_and_has_a_page() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/findings");
    let pages = std::fs::read_dir(folder).unwrap();
    let pages =
        String::from_iter(pages.map(|it| std::fs::read_to_string(it.unwrap().path()).unwrap()));
    for name in FINDINGS.iter().map(|it| it.drill.name) {
        let is_seen = |cell: &&str| cell.contains('/') && !cell.starts_with("0/");
        assert!(row(&format!("`{name}`")).iter().any(is_seen), "{name}");
        assert!(pages.contains(&format!("$ redrill run {name} ")), "{name}");
    }
}

#[test]
fn a_drill_that_does_not_apply_to_a_server_is_no_zero() {
    needs!(RedisServer);
    let folder = tempfile::tempdir().unwrap();
    let command =
        "findings dual-channel-exit clock-jump --server redis-server --seeds 2 --markdown t.md";
    let done = redrill(folder.path(), &Vec::from_iter(command.split(' ')));
    assert_eq!(done.code, 0, "{}", done.err);
    let table = std::fs::read_to_string(folder.path().join("t.md")).unwrap();
    assert!(
        table.ends_with("| `dual-channel-exit` | - |\n| `clock-jump` | 2/2 |\n"),
        "{table}"
    );
}
