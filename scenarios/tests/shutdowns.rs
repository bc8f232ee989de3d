//! A server runs no command while its event loop writes a snapshot. So a clean shutdown with save points loses nothing, as
//! on Redis 7.0.15.

use redrill::Drill;
use redrill_sim::WorldKind;

const DRILL: &str = r#"
name = "clean-shutdown"
duration = "10s"
[cluster]
replicas-per-master = 0
[config]
save = "3600 1 300 100 60 10000"
[workload]
keys = "unique"
writes = 1.0
clients = { per-master = 1, rate = "500/s" }
"#;

const RESTART: &str = "[[step]]\nat = '3s'\njitter = '1s'\nrestart = 'm1'\n";

fn drill(more: &str) -> Drill {
    Drill::parse(format!("{DRILL}{more}")).unwrap().seeds(0..4)
}

fn most(measure: &str, drill: Drill) -> f64 {
    let outcome = drill.run().unwrap();
    outcome.assert_valid();
    outcome.summary.quantiles[measure].max
}

fn lost(drill: Drill) -> f64 {
    most("lost_acked_writes", drill)
}

#[test]
fn a_restart_loses_writes_only_without_save_points() {
    assert_eq!(lost(drill(RESTART)), 0.0);
    assert_eq!(
        lost(drill(RESTART).world(WorldKind::Turmoil).seeds(0..1)),
        0.0
    );
    let unsaved = drill(&format!("[expect]\nloss = 'any'\n{RESTART}")).set("config.save=''");
    assert!(lost(unsaved.unwrap()) > 1000.0);
}

#[test]
fn a_rolling_restart_of_masters_without_replicas_loses_nothing() {
    let step = |it| format!("[[step]]\nat = '{}s'\nrestart = 'm{it}'\n", 2 * it);
    assert_eq!(lost(drill(&[1, 2, 3].map(step).concat())), 0.0);
}

#[test]
fn a_slow_final_save_loses_nothing() {
    let hangs = "[[step]]\nat = '2s'\nhang-disk = 'm1'\nfor = '3s'\n";
    assert_eq!(lost(drill(&format!("{hangs}{RESTART}"))), 0.0);
    let slow = || drill(RESTART).set("config.rdb-key-save-delay=500").unwrap();
    assert_eq!(lost(slow()), 0.0);
    // The outage begins with the save.
    assert!(most("coverage_gap_ms", slow()) > 2800.0);
}

#[test]
fn the_command_shutdown_loses_nothing() {
    let steps = "[[step]]\nat = '3s'\nrun = 'SHUTDOWN'\non = 'm1'\noptional = true\n[[step]]\nat = '4s'\nrestart = 'm1'\n";
    assert_eq!(lost(drill(steps)), 0.0);
}

#[test]
fn save_blocks_a_server_while_its_disk_hangs_and_bgsave_does_not() {
    let gap_ms = |command: &str| {
        let hangs = "[[step]]\nat = '2s'\nhang-disk = 'm1'\nfor = '3s'\n";
        let steps = format!("{hangs}[[step]]\nat = '3s'\nrun = '{command}'\non = 'm1'\n");
        most("coverage_gap_ms", drill(&steps).seeds(0..1))
    };
    assert!(gap_ms("SAVE") > 1900.0);
    assert_eq!(gap_ms("BGSAVE"), 0.0);
}
