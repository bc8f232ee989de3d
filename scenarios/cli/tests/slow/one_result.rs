//! A folder has one result, and a result names only the files that it has written.

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;

use crate::support::{Done, files_below, kill_at_message, one_line, redrill};

const SMALL: &str = "duration = '3s'\nconfig.cluster-node-timeout = 500\nworkload.clients = { count = 1, rate = '5/s' }\n";
const PASSES: &str = "step = [{ at = '1s', crash = 'm1' }]";
const NEEDS_REPAIR: &str = "step = [{ at = '1s', crash = ['m1', 'm2'], returns = 'never' }]";
const HAS_BUG: &str = "bugs = 'never-elects'";

const HEALTHY: &str = "d8273e2f4a7c0a59554544c6605cdd8b117848aa 192.0.2.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n";

const SWEEP: &str = "sweep passes.toml --set config.cluster-node-timeout=500,600 --seeds 1";

struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("passes.toml", &format!("{SMALL}{PASSES}"));
        folder.write("down.toml", &format!("{SMALL}{NEEDS_REPAIR}"));
        folder.write("bug.toml", &format!("{SMALL}{HAS_BUG}"));
        folder.write("nodes.txt", HEALTHY);
        folder
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn write(&self, file: &str, text: &str) {
        fs::create_dir_all(self.path(file).parent().unwrap()).unwrap();
        fs::write(self.path(file), text).unwrap();
    }

    fn has(&self, file: &str) -> bool {
        self.path(file).exists()
    }

    fn run(&self, command: &str) -> Done {
        redrill(self.0.path(), &command.split(' ').collect::<Vec<_>>())
    }

    /// The paths of the files within a folder, without our hashes.
    fn names(&self, folder: &str) -> Vec<String> {
        let folder = self.path(folder);
        let name = |file: PathBuf| file.strip_prefix(&folder).unwrap().display().to_string();
        let names = files_below(&folder).into_iter().map(name);
        names.filter(|name| !name.contains(".redrill")).collect()
    }
}

#[test]
fn a_used_folder_gets_the_same_files_as_a_new_one() {
    let folder = Folder::new();
    let commands = [
        "run down.toml",
        "run passes.toml --seeds 2",
        "hunt passes.toml --seeds 1",
        "rehearse passes.toml --no-plan --seeds 1",
        "incident nodes.txt",
        "replay new-0",
        "upgrade passes.toml --to redis-7.2 --seeds 1",
        SWEEP,
        "merge new-2",
    ];
    for (index, command) in commands.iter().enumerate() {
        folder.run(&format!("{command} --out new-{index}"));
        let done = folder.run(&format!("{command} --out used"));
        let [used, new] = ["used", &format!("new-{index}")].map(|name| {
            let mut names = folder.names(name);
            // The sweep needs it to continue.
            names.retain(|name| name != "runs.ndjson");
            names
        });
        assert!(
            !new.is_empty() && !done.err.contains("note:"),
            "{command}: {}",
            done.err
        );
        assert_eq!(used, new, "{command}");
    }
    assert!(folder.has("new-0/repair.sh"));
    assert!(folder.has("used/runs.ndjson") && !folder.has("used/charts"));
}

#[test]
fn a_command_that_refuses_its_input_leaves_the_last_result() {
    let folder = Folder::new();
    let with_gap = HEALTHY.replace("0-16383", "0-16000") + "cluster_state:fail\n";
    folder.write("gap.txt", &with_gap);
    folder.run("run down.toml --out out");
    let before = folder.names("out");
    for command in [
        "rehearse gap.txt",
        "run passes.toml --cluster gap.txt",
        "hunt passes.toml --seeds 1 --baseline typo.json",
        "run typo.toml",
    ] {
        let done = folder.run(&format!("{command} --out out"));
        assert!(matches!(done.code, 2 | 3), "{command}: {}", done.err);
        assert_eq!(folder.names("out"), before, "{command}");
    }
}

#[test]
fn a_result_without_addresses_leaves_the_scripts_of_the_one_with_them() {
    let folder = Folder::new();
    let state_file = format!("{HEALTHY}vars currentEpoch 1 lastVoteEpoch 0\n");
    folder.write("nodes.conf", &state_file);
    folder.run("incident nodes.conf");
    folder.run("incident nodes.conf --hide-addresses");
    assert!(folder.has("redrill-out/incident/look.sh"));
    assert_eq!(folder.names("redrill-out/incident-hidden"), ["report.html"]);
}

#[test]
fn an_edited_or_unfinished_script_stays_and_is_named() {
    let folder = Folder::new();
    let pass = || one_line(&folder.run("run passes.toml --out out").err);
    folder.run("run down.toml --out out");
    let script = fs::read_to_string(folder.path("out/repair.sh")).unwrap();
    let note = "out/repair.sh is from an earlier result. It stays, because it was";

    folder.write("out/repair.sh", "edited");
    assert!(pass().contains(&format!("{note} changed")));

    folder.write("out/repair.sh", &script);
    folder.write("out/repair.sh.progress", "plan 0 1 99\n");
    assert!(pass().contains(&format!("{note} started")));

    folder.write("out/repair.sh.progress", "plan 4 4 99\nfinished\n");
    assert_eq!(pass(), "");
    assert!(!folder.has("out/repair.sh") && folder.has("out/repair.sh.progress"));
}

#[test]
fn inputs_other_results_and_the_files_of_users_stay() {
    let folder = Folder::new();
    folder.run("rehearse nodes.txt --no-plan --seeds 1 --out out");
    folder.run("run passes.toml --out out/other");
    folder.write("out/files.txt", "mine");
    let drill = folder
        .names("out")
        .into_iter()
        .find(|name| name.ends_with(".toml"));
    let drill = format!("out/{}", drill.unwrap());
    let done = folder.run(&format!("run {drill} --out out"));
    assert!(done.out.contains("out/report.html"), "{}", done.err);
    for kept in [
        &drill,
        "out/cluster.toml",
        "out/files.txt",
        "out/other/report.html",
    ] {
        assert!(folder.has(kept), "{kept}");
    }
    assert!(!folder.has("out/rehearsal.json"));
}

#[test]
fn a_result_names_no_file_that_it_could_not_write() {
    let folder = Folder::new();
    folder.run("run down.toml --out saved");
    folder.write("out/report.html", "mine");
    for command in [
        "run passes.toml",
        "run passes.toml --seeds 2",
        "replay saved",
        "rehearse passes.toml --no-plan --seeds 1",
        "incident nodes.txt",
    ] {
        let done = folder.run(&format!("{command} --out out"));
        assert!(
            done.err.contains("cannot write out/report.html"),
            "{command}: {}",
            done.err
        );
        assert!(!done.out.contains("report.html"), "{command}: {}", done.out);
    }
    folder.write("second/repair.sh", "mine");
    let printed = folder.run("run down.toml --out second").out;
    assert!(
        printed.contains("second/report.html") && !printed.contains("second/repair.sh"),
        "{printed}"
    );
}

#[test]
fn a_hunt_checks_its_folder_before_it_searches() {
    let done = Folder::new().run("hunt --for 1h --out nodes.txt/out");
    assert!(
        done.code == 2 && done.err.contains("cannot create"),
        "{}",
        done.err
    );
}

#[test]
fn a_killed_hunt_has_saved_its_alarm() {
    let folder = Folder::new();
    let hunt = ["hunt", "bug.toml", "--for", "1h", "--jobs", "1"];
    let repeat = kill_at_message(folder.0.path(), &hunt, "redrill run");
    let done = folder.run(repeat.trim().strip_prefix("redrill ").unwrap());
    assert_eq!(done.code, 102, "{}{}", done.out, done.err);
}

#[test]
fn a_hunt_prints_an_alarm_once_and_ends_with_the_same_drills_on_any_number_of_threads() {
    let [one, two] = [1, 2].map(|jobs| {
        let folder = Folder::new();
        let done = folder.run(&format!("hunt bug.toml --seeds 2 --jobs {jobs} --out out"));
        assert_eq!(done.err.matches("found: ").count(), 1, "{}", done.err);
        let drills = folder
            .names("out")
            .into_iter()
            .filter(|name| name.ends_with(".toml"));
        let read = |name| fs::read_to_string(folder.path("out").join(name)).unwrap();
        drills.map(read).collect::<Vec<_>>()
    });
    assert!(one.len() == 1 && one[0].contains("As a test"), "{one:?}");
    assert_eq!(one, two);
}
