//! Each finding shows on a real server, as `docs/findings/versions.md` says.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill::RealServers;
use redrill::hunt::{AlarmKind, Case, Hunt, Known};
use redrill_operate::findings::{FINDINGS, Finding};
use redrill_sim::find_server;
use redrill_sim::scenario::servers::Server;

use super::{lacks, other_server};
use crate::support::installed::needs;
use crate::support::redrill;

const TABLE: &str = include_str!("../../../../../docs/findings/versions.md");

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

fn installed_servers() -> Vec<Server> {
    let paths = [
        Some("redis-server".to_owned()),
        other_server("v=8.8"),
        other_server("v=9.1"),
    ];
    let servers = paths
        .iter()
        .flatten()
        .map(|it| find_server(Path::new(it)).unwrap());
    servers.collect()
}

/// What hunts call the findings that are also bugs of the built-in nodes, if that is not their own name. Some have two.
const NAMES_OF_BUGS: &[(&str, &[&str])] = &[
    ("failover-and-back", &["pause-after-promotion"]),
    ("half-open-link", &["valkey-1307"]),
    ("late-votes", &["valkey-4655"]),
    ("master-without-address", &["valkey-1191"]),
    ("moved-master", &["valkey-965"]),
    (
        "reset-replica",
        &["history-after-reset", "reset-reaches-replicas"],
    ),
    ("returning-masters", &["stale-fail"]),
    ("reused-address", &["valkey-4286"]),
    ("takeover-blocks-sibling", &["takeover-keeps-epoch"]),
];

/// What a hunt says about the first run of a finding's drill that shows it.
#[derive(Debug)]
struct Named {
    /// Of the alarm that is the finding. Some findings break no invariant.
    cause: Option<&'static str>,
    /// All known bugs whose evidence the run has.
    signs: BTreeSet<&'static str>,
}

fn named(finding: Finding, server: &Server) -> Option<Named> {
    let hunt = Hunt::new(&[]).on(RealServers::default().server(&server.path).unwrap());
    let hunt = hunt.unwrap();
    let real = hunt.real().unwrap();
    let mut drill: toml::Table = finding.drill.text.parse().unwrap();
    drill.insert("engine".into(), server.build.engine.name().into());
    (0..SEEDS).find_map(|seed| {
        let drill = drill.clone();
        let case = Case { drill, seed };
        let mut cause = None;
        if let Some(check) = finding.breaks.last() {
            let alarm = real.alarm(&case, AlarmKind::Broken(check.invariant()))?;
            cause = Known::behind_real(&case, &alarm).map(|known| known.name);
        }
        let signs = real.signs(&case);
        Some(Named { cause, signs })
    })
}

/// On the newest server that has it. Without `LONG_TESTS`, each third one.
#[test]
fn the_drill_of_each_finding_gets_its_own_name_and_no_other() {
    needs!(RedisServer);
    let servers = installed_servers();
    let mut wrong = Vec::new();
    for &finding in FINDINGS
        .iter()
        .step_by(redrill_testing::short_or_long(3, 1))
    {
        let name = finding.drill.name;
        let Some(server) = servers.iter().rfind(|server| listed(finding, server) > 0.3) else {
            lacks(&format!("no server that is installed has {name}"));
            continue;
        };
        let other_names = NAMES_OF_BUGS.iter().find(|(finding, _)| *finding == name);
        let own = other_names.map_or(vec![name], |(_, names)| names.to_vec());
        let named = named(finding, server);
        let is_right = named.as_ref().is_some_and(|Named { cause, signs }| {
            cause.is_none() == finding.breaks.is_empty()
                && cause.iter().chain(signs).all(|name| own.contains(name))
        });
        if !is_right {
            let path = server.path.display();
            wrong.push(format!("redrill run {name} --server {path}: {named:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Without `LONG_TESTS`, each fifth one.
#[test]
fn each_finding_shows_on_a_server_for_which_the_table_lists_it() {
    needs!(RedisServer);
    let servers = installed_servers();
    let nth = redrill_testing::short_or_long(5, 1);
    for &finding in FINDINGS.iter().step_by(nth) {
        let name = finding.drill.name;
        let mut have_it = servers.iter().filter(|it| listed(finding, it) > 0.3);
        let Some(drill) = have_it
            .find_map(|server| redrill_operate::findings::drill_on(finding, server, &servers))
        else {
            lacks(&format!("no server that is installed has {name}"));
            continue;
        };
        let shows = |seed: u64| {
            let share = redrill_operate::findings::share(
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
