//! `redrill hunt --baseline` reports only what another build does not do.

use std::path::Path;

use crate::support::{Done, redrill};

const DRILL: &str = r#"
duration = "3s"
[workload]
clients = { count = 1, rate = "10/s" }
"#;

/// A replica that never asks for votes does not pass the exam.
const BUG: &str = "bugs = \"never-elects\"\n";

fn hunt(folder: &Path, drill: &str, options: &str) -> Done {
    std::fs::write(folder.join("mine.toml"), drill).unwrap();
    let command = format!("hunt mine.toml --seeds 0..4 {options}");
    let words: Vec<&str> = command.split_whitespace().collect();
    redrill(folder, &words)
}

#[test]
#[cfg(unix)]
fn an_alarm_that_the_other_build_raises_too_is_not_news() {
    use std::os::unix::fs::PermissionsExt;
    let folder = tempfile::tempdir().unwrap();
    let broken = format!("{BUG}{DRILL}");
    // A hunt with news is slow, so the one of the other build also serves as the saved one.
    let other = folder.path().join("other");
    let script = format!(
        "#!/bin/sh\n'{}' \"$@\"\necho $? >code",
        env!("CARGO_BIN_EXE_redrill")
    );
    std::fs::write(&other, script).unwrap();
    std::fs::set_permissions(other, PermissionsExt::from_mode(0o755)).unwrap();
    let builds = ["./other", "after/baseline/hunt.json"];
    for build in builds {
        let options = format!("--out after --regressions new.toml --baseline {build}");
        let after = hunt(folder.path(), &broken, &options);
        assert_eq!(after.code, 0, "{build}: {}{}", after.out, after.err);
        assert!(after.verdict().starts_with("PASS"), "{}", after.out);
        assert!(after.out.contains("also in the baseline"), "{}", after.out);
    }
    let code = std::fs::read_to_string(folder.path().join("code")).unwrap();
    assert_eq!(code, "102\n", "without a baseline, it is news");
}

#[test]
fn a_baseline_of_other_drills_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    hunt(folder.path(), DRILL, "--out before");
    let other = DRILL.replace("10/s", "20/s");
    let done = hunt(
        folder.path(),
        &other,
        "--out after --baseline before/hunt.json",
    );
    assert_eq!(done.code, 2, "{}", done.out);
    assert!(done.err.contains("is about other drills"), "{}", done.err);
}

#[test]
fn a_hunt_does_not_replace_the_baseline_in_its_folder_before_it_has_read_it() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(hunt(folder.path(), DRILL, "").code, 0);
    let options = "--baseline redrill-hunt/hunt.json --follow-up 1ms";
    let done = hunt(folder.path(), &format!("{BUG}{DRILL}"), options);
    // The drills differ. A hunt that was compared with itself would pass.
    assert!(done.err.contains("is about other drills"), "{}", done.err);
}
