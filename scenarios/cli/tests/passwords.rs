//! No message and no file of a command shows a password of its drill.

use crate::support::files;
use crate::support::redrill;
use redrill::hunt::Hunt;

const DRILL: &str = r#"
duration = "3s"
workload.clients = { count = 1, rate = "20/s" }
config = { cluster-node-timeout = 500, requirepass = "S3cret", masterauth = "S3cret", m2.requirepass = "S3cret 2", r2.masterauth = "S3cret 2" }
step = [
    { at = "1s", on = "m1", run = "CONFIG SET requirepass 'S3cret 3'" },
    { at = "2s", on = "m1", run = "CONFIG GET *" },
    { at = "2s", on = "m1", run = "AUTH default S3cret", optional = true },
    { at = "2s", on = "m1", run = "CONFG SET masterauth S3cret", optional = true },
]
"#;

/// Runs a command, and returns its exit code, its messages and all files that it wrote.
fn output(drill: &str, command: &str) -> (i32, String) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("drill.toml");
    std::fs::write(&path, drill).unwrap();
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    std::fs::remove_file(path).unwrap();
    (done.code, done.out + &done.err + &files(folder.path()))
}

/// `instead` proves that the output has the place of the password.
#[track_caller]
fn assert_hidden(drill: &str, command: &str, instead: &str) -> i32 {
    let (code, text) = output(drill, command);
    let leak = text.lines().find(|line| line.contains("S3cret"));
    assert_eq!(leak, None, "{command}");
    assert!(text.contains(instead), "{command}: {text:.2000}");
    code
}

#[test]
fn results_hide_the_passwords_of_settings_steps_and_overrides() {
    for command in [
        "check drill.toml",
        "run drill.toml --set config.r1.masterauth=S3cret",
        "run drill.toml --world turmoil --format json",
        "sweep drill.toml --seeds 1 --set config.m1.masterauth=S3cret..a,b --set config.hz=10,20",
    ] {
        assert_eq!(assert_hidden(DRILL, command, "(redacted)"), 0, "{command}");
    }
}

#[test]
fn the_drills_of_a_hunt_have_other_passwords() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, DRILL).unwrap();
    let text = Hunt::in_drill(file.path()).unwrap().case(0).text();
    assert!(
        text.contains("password-3") && !text.contains("S3cret"),
        "{text}"
    );
}

#[test]
fn messages_about_mistakes_hide_passwords() {
    for drill in [
        "[config]\nrequirepass = S3cret",
        "[config]\nrequirepass S3cret",
        "[config]\nrequirpass = 'S3cret'",
        "[config]\nrequirepas = 'S3cret'",
        "requirepass = 'S3cret'",
        "config = { requirepass = 'S3cret', hz = 'fast' }",
        "config.requirepass = ['S3cret']",
        "[[step]]\nat = '1s'\non = 'm1'\nrun = 'MIGRATE {address:m9} k 0 5 AUTH S3cret'",
    ] {
        assert_ne!(assert_hidden(drill, "check drill.toml", "******"), 0);
    }
    assert_hidden(
        "",
        "check drill.toml --set confg.requirepass=S3cret",
        "******",
    );
    let varied = "sweep.set.config.masterauth = ['S3cret', 'S3cret 2']";
    assert_hidden(varied, "sweep drill.toml", "cannot vary");
}
