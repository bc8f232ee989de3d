//! Runs drills of the library in a folder that has none.

use std::process::Command;

use crate::support::redrill;

#[test]
fn every_command_takes_a_drill_of_the_library() {
    let folder = tempfile::tempdir().unwrap();
    let timeouts = "config.cluster-node-timeout=1000,2000";
    for (arguments, file) in [
        (&["check", "kill-master"][..], None),
        (
            &["run", "kill-master", "--seed", "3"],
            Some("redrill-out/kill-master-3/report.html"),
        ),
        (
            &[
                "sweep",
                "kill-master",
                "--seeds",
                "1",
                "--out",
                "swept",
                "--set",
                timeouts,
            ],
            Some("swept/sweep.json"),
        ),
        (
            &["hunt", "kill-master", "--seeds", "1"],
            Some("redrill-hunt/hunt.json"),
        ),
        (&["init", "--from", "kill-master"], Some("kill-master.toml")),
    ] {
        let done = redrill(folder.path(), arguments);
        assert_eq!(done.code, 0, "{arguments:?}: {}", done.err);
        assert!(
            file.is_none_or(|file| folder.path().join(file).exists()),
            "{arguments:?}"
        );
    }
}

#[test]
fn a_failed_run_prints_a_command_that_repeats_it() {
    let folder = tempfile::tempdir().unwrap();
    let limit = "expect.failover-time=max < 1s";
    let done = redrill(folder.path(), &["run", "kill-master", "--set", limit]);
    assert_eq!(done.code, 100);
    let command = "redrill run kill-master --seed 0 --set 'expect.failover-time=max < 1s'";
    assert!(done.out.contains(command), "{}", done.out);
}

#[test]
fn a_file_comes_before_the_library() {
    let folder = tempfile::tempdir().unwrap();
    let own = "question = \"Is this mine?\"";
    std::fs::write(folder.path().join("az-loss"), own).unwrap();
    std::fs::write(folder.path().join("kill-master.toml"), own).unwrap();
    std::fs::create_dir(folder.path().join("tune-lan")).unwrap();
    let check = |name| redrill(folder.path(), &["check", name]);
    assert!(check("az-loss").out.contains("Is this mine?"));
    assert!(check("./kill-master.toml").out.contains("Is this mine?"));
    assert_eq!(check("tune-lan").code, 0);
    let library = check("kill-master");
    assert!(
        library.out.contains("How long do clients wait"),
        "{}",
        library.out
    );
    assert!(
        library
            .err
            .contains("write kill-master.toml to use the file"),
        "{}",
        library.err
    );
}

#[test]
fn an_unknown_name_gets_the_nearest_ones() {
    let folder = tempfile::tempdir().unwrap();
    for (name, said) in [
        (
            "kil-master",
            "did you mean `kill-master` or `killed-master`?",
        ),
        ("scenarios/drills/az-loss.toml", "did you mean `az-loss`?"),
        (
            "slow",
            "did you mean `slow-script` or `tune-slow-disk` or `sigterm-slow-save`?",
        ),
        ("mine.toml", "`redrill drills` lists the library"),
    ] {
        let done = redrill(folder.path(), &["run", name]);
        assert_eq!((done.code, done.out.as_str()), (3, ""), "{name}");
        assert!(done.err.contains(said), "{name}: {}", done.err);
    }
}

#[test]
fn the_library_is_listed_with_its_questions() {
    let folder = tempfile::tempdir().unwrap();
    let list = redrill(folder.path(), &["drills"]).out;
    assert!(
        list.lines().all(|line| line.chars().count() <= 80),
        "{list}"
    );
    let json = redrill(folder.path(), &["drills", "--format", "json"]).out;
    let json: Vec<serde_json::Value> = serde_json::from_str(&json).unwrap();
    for (drill, listed) in redrill::LIBRARY.iter().zip(&json) {
        assert!(list.contains(&format!("\n{} ", drill.name)) || list.starts_with(drill.name));
        assert_eq!(listed["question"], drill.question());
        assert_eq!(
            redrill(folder.path(), &["drills", drill.name]).out,
            drill.text
        );
    }
}

#[test]
fn a_copy_is_called_as_its_file() {
    let folder = tempfile::tempdir().unwrap();
    for drill in redrill::LIBRARY {
        let file = format!("my {}.toml", drill.name);
        let done = redrill(folder.path(), &["init", "--from", drill.name, &file]);
        assert_eq!(done.code, 0, "{}", done.err);
        assert!(
            done.err.contains(&format!("redrill run '{file}'")),
            "{}",
            done.err
        );
        let path = folder.path().join(&file);
        let copy = redrill::Drill::from_file(&path).unwrap();
        assert_eq!(copy.scenario().name, format!("my {}", drill.name));
        let commands = copy.text().matches(&format!(" '{file}'")).count();
        assert_eq!(commands, drill.text.matches("#   redrill ").count());
    }
}

#[test]
fn bash_completes_the_names() {
    let redrill = env!("CARGO_BIN_EXE_redrill");
    let script = format!(
        "source <({redrill} completions bash); COMP_WORDS=(redrill run kill-master-); COMP_CWORD=2; \
         _redrill redrill kill-master- run; echo \"${{COMPREPLY[@]}}\""
    );
    let done = Command::new("bash").args(["-c", &script]).output().unwrap();
    let names = String::from_utf8(done.stdout).unwrap();
    assert_eq!(names.trim(), "kill-master-and-its-replica");
}
