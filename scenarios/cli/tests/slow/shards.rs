//! Several machines run the parts of a sweep or a hunt, and `redrill merge` puts them together.

use std::path::Path;

use redrill_testing::short_or_long;

use crate::support::redrill;

const DRILL: &str = r#"
duration = "6s"
[workload]
clients = { count = 1, rate = "10/s" }
[[step]]
at = "1s"
crash = "m1"
[sweep]
set = { "config.cluster-node-timeout" = "500,1000" }
"#;

fn run(folder: &Path, command: &str) -> (i32, String) {
    let words: Vec<&str> = command.split(' ').collect();
    let done = redrill(folder, &words);
    assert!(done.code != 2 && done.code != 3, "{command}: {}", done.err);
    (done.code, done.out)
}

/// Runs a command as a whole and in three parts, merges the parts, and compares a result file.
fn assert_parts_are_the_whole(command: &str, file: &str, differs: &[&str]) {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path();
    std::fs::write(path.join("mine.toml"), DRILL).expect("writable");
    let (code, _) = run(path, &format!("{command} --shard 1/1 --out whole"));
    for part in 1..=3 {
        run(
            path,
            &format!("{command} --shard {part}/3 --out part{part}"),
        );
    }
    let (merged, page) = run(path, "merge part2 part3 part1 --out merged");
    assert_eq!(merged, code, "{page}");
    let read = |folder: &str| {
        let text = std::fs::read_to_string(path.join(folder).join(file)).expect("written");
        let lines = text.lines().map(str::to_owned);
        lines
            .filter(|line| !differs.iter().any(|word| line.contains(word)))
            .collect::<Vec<_>>()
    };
    assert_eq!(read("merged"), read("whole"));
}

#[test]
fn the_parts_of_a_sweep_give_the_same_file_as_one_machine() {
    assert_parts_are_the_whole("sweep mine.toml --seeds 7", "sweep.json", &[]);
}

#[test]
fn the_parts_of_a_hunt_give_the_same_file_as_one_machine() {
    let command = format!("hunt --engine valkey-9.1 --seeds {}", short_or_long(5, 12));
    assert_parts_are_the_whole(&command, "hunt.json", &["took_s"]);
}

#[test]
fn parts_that_overlap_or_are_missing_are_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path();
    std::fs::write(path.join("mine.toml"), DRILL).expect("writable");
    run(path, "sweep mine.toml --seeds 2 --shard 1/2 --out part");
    for (parts, error) in [
        (
            "part part",
            "part 2 contains seed 0, which another part contains too",
        ),
        (
            "part nothing",
            "cannot read nothing: No such file or directory",
        ),
    ] {
        let words = format!("merge {parts} --out merged");
        let done = redrill(path, &words.split(' ').collect::<Vec<_>>());
        assert!(done.code != 0 && done.err.contains(error), "{}", done.err);
    }
}

#[test]
fn a_merge_names_the_missing_part_and_can_get_it_later() {
    for command in [
        "sweep mine.toml --seeds 3",
        "hunt --engine valkey-9.1 --seeds 3",
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path();
        std::fs::write(path.join("mine.toml"), DRILL).expect("writable");
        for part in 1..=3 {
            run(path, &format!("{command} --shard {part}/3 --out p{part}"));
        }
        let done = redrill(path, &["merge", "p1", "p2", "--out", "two"]);
        assert_eq!(done.code, 103, "{command}");
        assert!(done.err.contains("part 3 of 3 is missing"), "{}", done.err);
        assert_eq!(run(path, "merge two p3 --out all").0, 0, "{command}");
        assert_eq!(
            redrill(path, &["merge", "two", "p1", "--out", "twice"]).code,
            2
        );
    }
}
