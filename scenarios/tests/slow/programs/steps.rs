//! Programs are part of the drill.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use redrill_reports::summary::DrillOutcome::Pass;

use super::*;

/// For each start of a program, the times at which a task that it has spawned has run, in tenths of a second.
fn lives(step: &str) -> Vec<Vec<u128>> {
    let lives = Arc::new(Mutex::new(Vec::<Vec<u128>>::new()));
    let shared = Arc::clone(&lives);
    let drill = drill(&format!(
        "expect.loss = 'any'\nstep = [{{ at = '1050ms', {step} }}]"
    ))
    .client("shop", move |cluster| {
        let lives = if cluster.is_without_faults() {
            Arc::default()
        } else {
            Arc::clone(&shared)
        };
        let own = cluster.clone();
        let life = lives.lock().unwrap().len();
        lives.lock().unwrap().push(Vec::new());
        async move {
            tokio::spawn(async move {
                while !own.is_over() {
                    lives.lock().unwrap()[life]
                        .push(own.now().duration_since(UNIX_EPOCH).unwrap().as_millis());
                    pause(500).await;
                }
            });
            count(cluster, 100).await;
        }
    });
    assert_eq!(run(&drill).0.outcome(), Pass);
    let lives = lives.lock().unwrap();
    let tenths = |life: &Vec<u128>| {
        life.iter()
            .map(|ms| (ms - lives[0][0] + 10) / 100)
            .take_while(|it| *it < 40)
            .collect()
    };
    lives.iter().map(tenths).collect()
}

#[test]
fn a_paused_program_runs_no_task_and_its_clock_goes_on() {
    assert_eq!(lives("stall = 'shop', for = '2s'"), [[0, 5, 10, 30, 35]]);
}

#[test]
fn a_program_that_a_step_ends_starts_again() {
    for how in ["kill", "power-off", "shutdown"] {
        let step = format!("crash = 'programs', how = '{how}', restart-after = '2s'");
        assert_eq!(lives(&step), [vec![0, 5, 10], vec![30, 35]], "{how}");
    }
    assert_eq!(lives("restart = 'shop'")[1], [20, 25, 30, 35]);
    assert_eq!(lives("crash = 'shop', returns = 'never'"), [[0, 5, 10]]);
}

#[test]
fn a_zone_that_loses_power_does_not_end_its_program() {
    let step =
        "crash = 'zone:a', how = 'power-off', restart-after = '100ms', expect = 'no-failover'";
    assert_eq!(lives(step).len(), 1);
}

#[test]
fn a_step_can_wait_for_a_command_of_a_program() {
    let step = "step = [{ after = 'shop writes orders', nth = 3, block = { from = 'm1', to = 'shop' }, for = '1s' }]";
    let drill = drill(step).client("shop", |cluster| async move {
        let mut link = Link::to(0, &cluster);
        for _ in 0..2 {
            link.send("GET orders").await?;
            link.send("INCR orders").await?;
        }
        assert!(link.send("INCR orders").await.is_err());
        pause(1_000).await;
        assert!(link.send("GET orders").await?.ends_with('3'));
        Ok::<(), io::Error>(())
    });
    assert!(drill.warnings().is_empty());
    assert_eq!(run(&drill).0.outcome(), Pass);
}

#[test]
fn the_drill_places_a_program_by_its_name() {
    let text =
        "cluster.zones = ['a', 'b']\nprogram = [{ name = 'web', zone = 'b' }, { name = 'cron' }]";
    let drill = Drill::parse(text).unwrap().client("cron", |_| async {});
    let error = drill.run().unwrap_err().to_string();
    assert!(
        error.contains("nothing runs as the program `web`"),
        "{error}"
    );
    let drill = drill
        .client("web", |_| async {})
        .set("duration=1s")
        .unwrap();
    let programs = drill
        .scenario()
        .workload
        .clients
        .iter()
        .filter(|it| it.is_program);
    assert_eq!(
        Vec::from_iter(programs.map(|it| (&*it.name, it.zone))),
        [("cron", 0), ("web", 1)]
    );
}

#[test]
fn a_drill_cannot_choose_the_command_of_a_program_or_treat_it_as_a_server() {
    for (text, why) in [
        ("program = [{ command = 'true' }]", "--client"),
        ("program = [{ name = 'm1' }]", "already in use"),
        ("step = [{ at = '1s', crash = 'programs' }]", "no programs"),
        ("step = [{ at = '1s', crash = 'c1' }]", "only to nodes"),
        (
            "program = [{}]\nstep = [{ at = '1s', fill-disk = 'program' }]",
            "only to nodes",
        ),
        (
            "program = [{}]\nstep = [{ at = '1s', restart = 'program', disk = 'empty' }]",
            "no engine, address or disk",
        ),
    ] {
        let error = Drill::parse(text).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}
