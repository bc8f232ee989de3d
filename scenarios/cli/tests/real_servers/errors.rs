//! What cannot run ends with a message that says why.

use super::{Drill, KILL};

#[test]
fn a_file_that_cannot_be_simulated_is_refused_with_the_reason() {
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
        let words: Vec<&str> = done
            .err
            .split_whitespace()
            .filter(|it| *it != "│")
            .collect();
        assert!(
            done.code == 2 && words.join(" ").contains(reason),
            "{file}: {}",
            done.err
        );
    }
}

#[test]
fn a_server_that_hangs_is_reported_with_its_last_lines() {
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
    let drill = Drill::new(KILL);
    let printed = drill.ends_with(4, &["--load-module", &drill.module("for (;;);")]);
    assert!(printed.contains("without a look at the clock"), "{printed}");
}

#[test]
fn a_server_that_crashes_at_its_start_shows_the_beginning_of_its_report() {
    let drill = Drill::new(KILL);
    let module = drill.module("*(volatile char *) 1 = 0;");
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(printed.contains("crashed by signal: 11"), "{printed}");
}

#[test]
fn a_directive_that_the_server_does_not_know_either_is_shown_in_its_words() {
    let printed = Drill::new("maxmemroy = 1\n").ends_with(4, &[]);
    for wanted in ["did you mean `maxmemory`?", "Bad directive"] {
        assert!(printed.contains(wanted), "{printed}");
    }
}
