//! `redrill hunt --server`.

use std::process::{Command, Stdio};

use redrill::hunt::{AlarmKind, Case, Hunt, Known};
use redrill::{LibraryDrill, RealServers};
use redrill_sim::checkers::Invariant;

use super::Drill;
use crate::support::installed::needs;
use crate::support::{one_line, redrill};

/// A module that makes a server crash when it shuts down, if its file has "patched" in its name.
const PATCH: &str = "#define _GNU_SOURCE\n#include <errno.h>\n#include <stdlib.h>\n#include <string.h>\n\
    int RedisModule_OnLoad(void *context) {\n\
      int (*get)(const char *, void *) = *(void **)context;\n\
      void (*name)(void *, const char *, int, int);\n\
      get(\"RedisModule_SetModuleAttribs\", &name);\n\
      name(context, \"patch\", 1, 1);\n\
      return strstr(program_invocation_short_name, \"patched\") ? atexit(abort) : 0;\n\
    }";

/// A folder with a drill in which the only node shuts down, and with a server that crashes then.
fn patched() -> Drill {
    let drill = Drill::new(
        "[cluster]\nmasters = 1\nreplicas-per-master = 0\n[[step]]\nbefore = true\nrestart = \"m1\"\n",
    );
    drill.compile("patch.so", "-shared", PATCH);
    let server = redrill_sim::find_server("redis-server".as_ref()).unwrap();
    std::fs::copy(server.path, drill.0.path().join("patched")).unwrap();
    drill
}

#[track_caller]
fn hunt(drill: &Drill, code: i32, options: &str) -> String {
    let [result, _] = result_and_progress(drill, code, options);
    result
}

#[track_caller]
fn result_and_progress(drill: &Drill, code: i32, options: &str) -> [String; 2] {
    let command = format!("hunt d.toml --load-module ./patch.so --seeds 1..2 {options}");
    let done = redrill(drill.0.path(), &Vec::from_iter(command.split(' ')));
    assert_eq!(done.code, code, "{}{}", done.out, done.err);
    [done.out, done.err].map(|it| one_line(&it))
}

#[test]
fn what_only_a_patch_does_is_reported_and_stays_a_regression_until_it_is_fixed() {
    needs!(RedisServer);
    let drill = patched();
    let [printed, progress] = result_and_progress(
        &drill,
        102,
        "--server ./patched --baseline-server redis-server",
    );
    for wanted in [
        "comparing with the baseline: m1 crashed",
        "in at most 80 runs: m1 crashed",
    ] {
        assert!(progress.contains(wanted), "{wanted}: {progress}");
    }
    for wanted in [
        "m1 crashed",
        "in 8 of 8 runs, and in 0 of the baseline",
        "redrill run redrill-hunt/c-1.toml --seed 1 --server ./patched",
    ] {
        assert!(printed.contains(wanted), "{wanted}: {printed}");
    }
    assert!(!printed.contains("not proved"), "{printed}");
    assert_eq!(
        drill
            .read("redrill-hunt/c-1.toml")
            .matches("[[step]]")
            .count(),
        1
    );
    assert!(
        !progress.contains("redrill-regressions.toml first"),
        "{progress}"
    );
    let [printed, progress] = result_and_progress(&drill, 102, "--server ./patched --shard 1/2");
    assert!(printed.contains("still broken: recovery"), "{printed}");
    assert!(
        printed.contains("redrill run redrill-hunt/regression-1.toml --seed "),
        "{printed}"
    );
    assert!(
        drill
            .read("redrill-hunt/regression-1.toml")
            .contains("[[step]]")
    );
    assert!(
        progress.contains("running 1 drill of redrill-regressions.toml first"),
        "{progress}"
    );
    hunt(&drill, 0, "--server redis-server");
}

#[test]
#[ignore = "long"]
fn a_crash_that_the_baseline_has_too_is_only_listed_and_parts_of_other_servers_are_not_merged() {
    needs!(RedisServer);
    let drill = patched();
    let printed = hunt(
        &drill,
        0,
        "--server ./patched --follow-up 1ms --baseline-server ./patched --out a --regressions a.toml",
    );
    assert!(
        printed.contains("m1 crashed") && printed.contains("also in the baseline"),
        "{printed}"
    );
    assert!(drill.read("a/shared-1.toml").contains("[[step]]"));
    hunt(&drill, 0, "--server redis-server --out b");
    let merged = redrill(drill.0.path(), &["merge", "a", "b", "--out", "all"]);
    assert!(merged.code == 2 && merged.err.contains("different servers"));
}

#[test]
#[ignore = "long"]
fn a_crash_that_came_once_is_reported_and_another_crash_of_the_baseline_does_not_explain_it() {
    needs!(RedisServer);
    let drill = patched();
    // The seed decides the process id. So a first run tells us how to crash with this seed only.
    drill.run("redis-server", &["--seed", "1"]);
    let log = drill.read("o/logs/m1.log");
    let pid = log.split(':').next().unwrap();
    let choice = format!(
        "return atexit(!strstr(program_invocation_short_name, \"patched\") ? other : getpid() == {pid} ? abort : nothing)"
    );
    let functions = "#include <unistd.h>\nvoid _serverAssert(const char *, const char *, int);\n\
        static void other(void) { _serverAssert(\"other\", \"a.c\", 1); abort(); }\nstatic void nothing(void) {}\nint RedisModule";
    let (start, _) = PATCH.split_once("return strstr").unwrap();
    let code = format!(
        "{}{choice};}}",
        start.replacen("int RedisModule", functions, 1)
    );
    drill.compile("patch.so", "-shared", &code);
    let printed = hunt(
        &drill,
        102,
        "--server ./patched --baseline-server redis-server",
    );
    for wanted in [
        "m1 crashed: signal",
        "not proved that the patch is its cause",
    ] {
        assert!(printed.contains(wanted), "{wanted}: {printed}");
    }
}

#[test]
fn the_drill_of_a_hunt_may_have_the_directives_of_its_server() {
    let Some(server) = super::other_server("v=9.1") else {
        return;
    };
    let drill = Drill::new(
        "cluster-slot-stats-enabled = 'yes'\nrename-command = 'KEYS \"\"'\n[cluster]\nmasters = 1\nreplicas-per-master = 0\n",
    );
    let done = redrill(
        drill.0.path(),
        &["hunt", "d.toml", "--seeds", "1..2", "--server", &server],
    );
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
}

#[test]
fn an_alarm_is_known_only_if_the_built_in_nodes_raise_the_same_one() {
    needs!(RedisServer);
    let text = LibraryDrill::named("failover-before-sync").unwrap().text;
    let drill = text.replace("valkey-9.1", "redis-7.0").parse().unwrap();
    let case = Case { drill, seed: 0 };
    let servers = RealServers::default().server("redis-server").unwrap();
    let hunt = Hunt::new(&[]).on(servers).unwrap();
    let alarm = hunt
        .real()
        .unwrap()
        .alarm(&case, AlarmKind::Broken(Invariant::D));
    let mut alarm = alarm.unwrap();
    let known = Known::behind_real(&case, &alarm);
    assert_eq!(known.unwrap().name, "failover-before-sync");
    assert_eq!(alarm.id, "loss-cause failover");
    alarm.id = "loss-cause slot-move".to_owned();
    assert_eq!(Known::behind_real(&case, &alarm), None);
}

#[test]
fn two_problems_of_one_invariant_in_one_run_have_two_drills() {
    needs!(RedisServer);
    // Redis 7.0 redirects this transaction, and the patch crashes at the restart.
    let drill = patched();
    let steps = "[cluster]\nmasters = 1\n[[step]]\nat = '0s'\non = 'r1'\nsession = \"MULTI\\nSPUBLISH a b\\nEXEC\"\n\
        [[step]]\nat = '100ms'\nrestart = 'r1'\n";
    let own = Drill::new(steps).read("d.toml");
    std::fs::write(drill.0.path().join("d.toml"), own).unwrap();
    let printed = hunt(&drill, 102, "--server ./patched");
    let drills = ["c-1.toml", "2-c-1.toml"].map(|it| drill.read(&format!("redrill-hunt/{it}")));
    assert!(
        drills[0].contains("SPUBLISH") != drills[1].contains("SPUBLISH"),
        "{printed}"
    );
}

#[test]
fn crashes_that_the_built_in_nodes_lack_are_known_by_the_log_of_the_server() {
    let Some(server) = super::other_server("v=8.8") else {
        return;
    };
    let servers = RealServers::default().server(&server).unwrap();
    let hunt = Hunt::new(&[]).on(servers).unwrap();
    let behind = |text: &str| {
        let (drill, seed) = (format!("engine = 'redis-8.8'\n{text}").parse().unwrap(), 0);
        let (case, crash) = (Case { drill, seed }, AlarmKind::Broken(Invariant::C));
        let alarm = hunt.real().unwrap().alarm(&case, crash).unwrap();
        Known::behind_real(&case, &alarm).map(|it| it.name)
    };
    let failover_during_load = "duration = '6s'\ncluster = { masters = 3, replicas-per-master = 2 }\n\
        config = { cluster-node-timeout = 2000, key-load-delay = '10000', loading-process-events-interval-bytes = '1024', \
                   repl-diskless-sync-delay = '0', repl-diskless-sync = 'no' }\n\
        workload = { keys = 'unique', writes = 1.0, value-size = 1200, clients = { count = 1, rate = '200/s' } }\n\
        step = [{ at = '4s', resync = 'r1b' }, { at = '5s', run = 'CLUSTER FAILOVER', on = 'r1a' }]";
    assert_eq!(behind(failover_during_load), Some("duplicated-key"));
    let slot_loss_during_pause = "duration = '2s'\nconfig = { cluster-node-timeout = 1000 }\nstep = [\
        { at = '0s', on = 'm1', run = 'SET spare:{key:0} 1' }, { at = '500ms', on = 'm1', run = 'CLIENT PAUSE 10000 WRITE' }, \
        { at = '1s', on = 'm2', run = 'CLUSTER SETSLOT 2592 IMPORTING {id:m1}' }, \
        { at = '1100ms', on = 'm2', run = 'CLUSTER SETSLOT 2592 NODE {id:m2}' }]";
    assert_eq!(behind(slot_loss_during_pause), Some("paused-slot-loss"));
}

#[test]
fn an_accepted_crash_is_listed_and_does_not_excuse_another_one() {
    needs!(RedisServer);
    let drill = patched();
    let options = "--server ./patched --follow-up 1ms";
    assert!(hunt(&drill, 102, options).contains("add accepted = \"REASON\""));
    let accepted = drill.read("redrill-regressions.toml") + "accepted = 'reported'\n";
    let write =
        |text: &str| std::fs::write(drill.0.path().join("redrill-regressions.toml"), text).unwrap();
    write(&accepted);
    let printed = hunt(&drill, 0, options);
    assert!(
        printed.contains("accepted (reported), in 1 drill"),
        "{printed}"
    );
    let other = accepted.replace("alarm = \"crash signal", "alarm = \"crash assertion");
    write(&other);
    hunt(&drill, 102, options);
    write(&other);
    // This part of the hunt has no seed, so only the regression runs.
    let printed = hunt(&drill, 102, &format!("{options} --shard 1/2"));
    assert!(
        printed.contains("this alarm is new") && !printed.contains("still broken"),
        "{printed}"
    );
    write(&(drill.read("redrill-regressions.toml") + "accepted = 'this one too'\n"));
    hunt(&drill, 0, options);
}

#[test]
fn a_server_that_refuses_every_write_does_not_pass() {
    needs!(RedisServer);
    let drill = Drill::new(
        "rename-command = 'SET \"\"'\n[cluster]\nmasters = 1\nreplicas-per-master = 0\n",
    );
    let command = "hunt d.toml --seeds 1..2 --server redis-server";
    let done = redrill(drill.0.path(), &Vec::from_iter(command.split(' ')));
    assert_eq!(done.code, 103, "{}{}", done.out, done.err);
    assert!(done.out.contains("the clients tried"), "{}", done.out);
}

#[test]
fn a_run_with_two_different_crashes_raises_two_alarms() {
    needs!(RedisServer);
    let steps = "[[step]]\nat = '0s'\non = 'm1'\nrun = 'DEBUG ASSERT'\n[[step]]\nat = '0s'\non = 'm2'\nrun = 'DEBUG PANIC'\n";
    let drill = Drill::new(&format!(
        "[cluster]\nmasters = 2\nreplicas-per-master = 0\n{steps}"
    ));
    let servers = RealServers::default().server("redis-server").unwrap();
    let hunt = Hunt::in_drill(&drill.0.path().join("d.toml"))
        .unwrap()
        .on(servers)
        .unwrap();
    let groups = hunt.without_causes().run(&[1], 1).unwrap().groups;
    assert_eq!(
        groups.iter().filter(|group| group.alarm.is_crash()).count(),
        2,
        "{groups:?}"
    );
}

#[test]
fn a_hunt_that_is_ended_at_once_leaves_no_temporary_folder() {
    needs!(RedisServer);
    let drill = Drill::new("");
    let endless = drill.read("d.toml").replace("7s", "1h");
    std::fs::write(drill.0.path().join("d.toml"), endless).unwrap();
    let temporary = tempfile::tempdir().unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args([
            "hunt",
            "d.toml",
            "--server",
            "redis-server",
            "--client",
            "sleep 9999",
        ])
        .current_dir(drill.0.path())
        .env("TMPDIR", temporary.path())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let folders = || temporary.path().read_dir().unwrap().count();
    let code = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status.code();
        }
        // One for the servers, and one for the program.
        if folders() == 2 {
            Command::new("sh")
                .args(["-c", &format!("kill -INT {}", child.id())])
                .status()
                .unwrap();
        }
        std::thread::sleep(std::time::Duration::from_millis(100));
    };
    assert_eq!((code, folders()), (Some(130), 0));
}
