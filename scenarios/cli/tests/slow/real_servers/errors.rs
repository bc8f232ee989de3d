//! What cannot run ends with a message that says why.

use super::{Drill, KILL};
use crate::support::installed::needs;
use crate::support::one_line;

#[test]
fn a_file_that_cannot_be_simulated_is_refused_with_the_reason() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let is_static = drill.compile("static", "-static", "int main() {}");
    let files = [
        ("no-such-server", "there is no program"),
        ("./d.toml", "is not a program"),
        ("true", "no Redis or Valkey server"),
        (&is_static, "linked statically"),
    ];
    for (file, reason) in files {
        let done = drill.run(file, &[]);
        assert!(
            done.code == 2 && one_line(&done.err).contains(reason),
            "{file}: {}",
            done.err
        );
    }
}

#[test]
fn a_server_that_hangs_is_reported_with_its_last_lines() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let module = drill.module(r#"puts("last words"); fflush(stdout); pause();"#);
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(
        printed.contains("does not simulate") && printed.contains("last words"),
        "{printed}"
    );
}

#[test]
fn what_real_servers_cannot_do_is_refused_before_the_run() {
    needs!(RedisServer);
    let other_engine = "[[step]]\nat = \"1s\"\nrestart = \"r1\"\nengine = \"valkey-8.1\"\n";
    assert!(
        Drill::new(other_engine)
            .ends_with(3, &[])
            .contains("--server valkey-8.1=PATH")
    );
    assert!(
        Drill::new("[data]\nsize = \"1GB\"\n")
            .ends_with(3, &[])
            .contains("[data] says")
    );
}

#[test]
fn a_server_that_spins_is_reported() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let printed = drill.ends_with(4, &["--load-module", &drill.module("for (;;);")]);
    assert!(printed.contains("without a look at the clock"), "{printed}");
}

#[test]
fn a_server_that_crashes_at_its_start_shows_the_beginning_of_its_report() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let module = drill.module("*(volatile char *) 1 = 0;");
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(printed.contains("crashed by signal: 11"), "{printed}");
}

#[test]
fn a_directive_that_the_server_does_not_know_either_is_shown_in_its_words() {
    needs!(RedisServer);
    let printed = Drill::new("maxmemroy = 1\n").ends_with(4, &[]);
    for wanted in ["did you mean `maxmemory`?", "Bad directive"] {
        assert!(printed.contains(wanted), "{printed}");
    }
}

#[test]
fn trouble_of_our_own_machine_is_named() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    for (trouble, name) in [
        ("export TMPDIR=missing", "TMPDIR"),
        ("ulimit -n 512", "open files"),
    ] {
        let script = format!("{trouble}; exec \"$0\" run d.toml --server redis-server");
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script, env!("CARGO_BIN_EXE_redrill")]);
        let done = shell.current_dir(drill.0.path()).output().unwrap();
        let said = String::from_utf8_lossy(&done.stderr);
        let said = one_line(&said);
        assert!(said.contains(name) && !said.contains("network"), "{said}");
    }
}

#[test]
fn a_server_that_reports_a_full_disk_ends_the_run_unless_the_drill_has_filled_it() {
    needs!(RedisServer);
    let reports = Drill::new(&super::command(
        "m1",
        "DEBUG LOG \"No space left on device\"",
    ));
    assert!(reports.ends_with(4, &[]).contains("TMPDIR"));
    let filled =
        Drill::new("appendonly = 'yes'\n[[step]]\nat = '1s'\nfill-disk = 'm1'\nfor = '1s'\n");
    filled.ends_with(0, &[]);
    assert!(filled.read("o/logs/m1.log").contains("No space left"));
}

#[test]
fn threads_of_jemalloc_run_or_are_refused_by_name() {
    needs!(RedisServer);
    let drill = Drill::new(&super::command("m1", "CONFIG SET jemalloc-bg-thread yes"));
    let done = drill.run("redis-server", &[]);
    let printed = done.out + &done.err;
    // That depends on how the server was linked.
    assert!(
        done.code == 0 || done.code == 4 && printed.contains("jemalloc,"),
        "{printed}"
    );
}
