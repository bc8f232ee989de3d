//! Who knows one command knows them all. The commands and their options come from `--help`, so a new one is tried too.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use crate::support::served::Served;
use crate::support::{Done, redrill};

const DRILL: &str = "duration = '4s'\nconfig.cluster-node-timeout = 500\nworkload.clients = { count = 1, rate = '5/s' }\nstep = [{ at = '1s', crash = 'm1' }]";

const NODES: &str = "d8273e2f4a7c0a59554544c6605cdd8b117848aa 192.0.2.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n";

/// Their output is a text for people or for a file, or they go on until they are stopped.
const WITHOUT_RESULT: [&str; 8] = [
    "completions",
    "explain",
    "import",
    "init",
    "lab",
    "record",
    "runbook",
    "serve",
];

/// A quick use of each command that has a result without a real server. `OLD` is the folder of the released files.
const USES: [&str; 16] = [
    "bench --nodes 6 --world event --seconds 1 --seeds 0",
    "calibrate OLD/../../../calibration/redis-7.4.7_kill_nt2000.jsonl --seeds 3..4",
    "check mine.toml",
    "compare OLD/5854d890/run/summary.json OLD/5854d890/run/summary.json",
    "drills",
    "findings",
    "hunt mine.toml --seeds 3..4",
    "incident nodes.txt",
    "merge OLD/52fb1f63/tuning --out merged",
    "museum redis-1479 --for 1ms",
    "rehearse mine.toml --no-plan --seeds 3..4",
    "replay OLD/52fb1f63/hunt-client/program-2/events.ndjson",
    "run mine.toml --seeds 3..4",
    "sweep mine.toml --set config.cluster-node-timeout=500,600,700 --seeds 3..4",
    "tune mine.toml --seeds 3..4",
    "upgrade mine.toml --to redis-7.2 --seeds 3..4",
];

struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("mine.toml", DRILL);
        folder.write("nodes.txt", NODES);
        folder.write("redis.conf", "cluster-node-timeout 4321");
        folder
    }

    fn write(&self, file: impl AsRef<Path>, text: &str) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, file: impl AsRef<Path>) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Splits the command at its spaces. To put a space into one argument, write `~`.
    fn run(&self, command: &str) -> Done {
        let old = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");
        let words: Vec<_> = command
            .split(' ')
            .map(|word| word.replace('~', " ").replace("OLD", old))
            .collect();
        redrill(
            self.0.path(),
            &words.iter().map(String::as_str).collect::<Vec<_>>(),
        )
    }

    fn json(&self, command: &str) -> Value {
        let done = self.run(&format!("{command} --format json"));
        serde_json::from_str(&done.out)
            .unwrap_or_else(|_| panic!("redrill {command}\n{}{}", done.out, done.err))
    }

    /// Without hidden ones.
    fn files(&self, inner: &Path) -> Vec<PathBuf> {
        let Ok(entries) = fs::read_dir(self.0.path().join(inner)) else {
            return Vec::from_iter(self.0.path().join(inner).exists().then(|| inner.to_owned()));
        };
        let names = entries
            .map(|entry| entry.unwrap().file_name())
            .filter(|name| name != ".redrill");
        names
            .flat_map(|name| self.files(&inner.join(name)))
            .collect()
    }
}

/// The commands whose help has these words.
fn with(words: &str) -> Vec<String> {
    let folder = Folder::new();
    let overview = folder.run("--help").out;
    let names = overview
        .lines()
        .filter_map(|line| line.strip_prefix("  ")?.split_whitespace().next());
    let names = names.filter(|name| name.bytes().all(|byte| byte.is_ascii_lowercase()));
    names
        .filter(|name| folder.run(&format!("{name} -h")).out.contains(words))
        .map(str::to_owned)
        .collect()
}

fn use_of(name: &str) -> Option<&'static str> {
    USES.into_iter()
        .find(|command| command.split(' ').next() == Some(name))
}

#[test]
fn options_have_the_same_name_and_form_in_all_commands() {
    assert_eq!(with("--out <"), with("-o, --out <"));
    assert_eq!(with("<LIMITS>"), with("--expect <LIMITS>"));
    assert_eq!(with("--cluster <"), with("--cluster <CLUSTER>"));
    // It measures only how many seeds run in a second.
    assert_eq!(with("--seeds <N>"), ["bench"]);
    let with_login = with("--cacert <");
    assert!(
        with("--cluster <")
            .iter()
            .all(|name| with_login.contains(name))
    );
}

#[test]
fn each_result_is_also_json() {
    for name in with("")
        .iter()
        .filter(|name| !WITHOUT_RESULT.contains(&name.as_str()) && *name != "verify")
    {
        let json = Folder::new().json(use_of(name).expect(name));
        assert_ne!(json["kind"], "no-result", "{name}: {json}");
    }
}

#[test]
fn the_json_of_a_check_says_whether_the_slots_of_a_dead_master_come_back() {
    let json = Folder::new().json("check mine.toml nodes.txt");
    let stop = |index: usize| &json["checked"][index]["failures"][0]["stop"]["kind"];
    assert_eq!([stop(0), stop(1)], ["ends", "until-it-returns"], "{json}");
}

#[test]
fn a_cluster_that_does_not_answer_still_gives_json_and_gauges() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let folder = Folder::new();
    for name in [
        "rehearse",
        "tune",
        "check",
        "incident",
        "run mine.toml --cluster",
    ] {
        let json = folder.json(&format!("{name} {address}")).to_string();
        assert!(json.contains(&address.to_string()), "{name}: {json}");
    }
    let done = folder.run(&format!("rehearse {address} --format prometheus"));
    assert!(
        done.code == 3 && done.out.contains("redrill_rehearsal_complete 0"),
        "{}",
        done.out
    );
}

#[test]
fn each_command_imports_an_address_or_a_list_and_keeps_that_drill() {
    let served = Served::start(
        "config.requirepass = 'swordfish'\nconfig.masterauth = 'swordfish'\nduration = '1h'",
        &[],
    );
    let address = format!("127.0.0.1:{} -a swordfish", served.port());
    for name in with("--cluster <") {
        for (cluster, nodes) in [(address.as_str(), 6), ("nodes.txt --config redis.conf", 1)] {
            // A mistake ends the command right after its import.
            let rest = match name.as_str() {
                "tune" | "hunt" | "lab" => "--server ./missing",
                "upgrade" => "--to redis-8.0 --set no=1",
                _ => "missing.toml --cluster",
            };
            let folder = Folder::new();
            let said = folder.run(&format!("{name} {rest} {cluster}")).err;
            let file = said
                .lines()
                .find_map(|line| line.strip_prefix("imported the cluster as "));
            let drill = folder
                .read(file.unwrap_or_else(|| panic!("redrill {name} {rest} {cluster}\n{said}")));
            assert_eq!(drill.matches("[[cluster.node]]").count(), nodes, "{name}");
            assert_eq!(drill.contains("timeout = 4321"), nodes == 1, "{name}");
            assert!(!drill.contains("swordfish"), "{name}");
        }
    }
}

#[test]
fn a_cluster_in_place_of_a_drill_gets_a_hint() {
    for (command, has_hint) in [
        ("run nodes.txt", true),
        ("sweep nodes.txt", true),
        ("run missing", false),
    ] {
        let said = Folder::new().run(command).err;
        assert_eq!(
            said.contains("Give it to --cluster"),
            has_hint,
            "{command}\n{said}"
        );
    }
}

#[test]
fn settings_without_a_cluster_or_a_drill_are_refused() {
    assert_eq!(Folder::new().run("tune --config redis.conf").code, 2);
}

#[test]
fn an_import_keeps_the_settings_that_only_the_given_engine_has() {
    for command in ["run", "sweep", "check"] {
        let folder = Folder::new();
        folder.write("redis.conf", "shutdown-on-sigterm failover");
        folder.run(&format!("{command} missing.toml --cluster nodes.txt --config redis.conf --engine valkey-9.0 --out out"));
        let drill = folder.read(&folder.files(Path::new("out"))[0]);
        assert!(
            drill.contains("shutdown-on-sigterm = \"failover\""),
            "{command}\n{drill}"
        );
    }
}

#[test]
fn a_second_import_leaves_a_drill_with_the_same_keys_as_it_is() {
    let folder = Folder::new();
    let command = "run missing.toml --cluster nodes.txt --out out";
    folder.run(command);
    let file = folder.files(Path::new("out")).remove(0);
    let commented = folder.read(&file) + "# r1 lagged by 2 s\n";
    folder.write(&file, &commented);
    let said = folder.run(command).err;
    assert!(said.contains("imported the cluster as"), "{said}");
    assert_eq!(folder.read(&file), commented);
}

#[test]
fn a_run_on_a_list_is_repeated_from_its_imported_drill() {
    let said = Folder::new()
        .run("run mine.toml --cluster nodes.txt --out out")
        .out;
    assert!(
        said.contains("--cluster out/cluster-") && !said.contains("nodes.txt"),
        "{said}"
    );
}

#[test]
fn a_drill_that_names_an_address_causes_no_connection() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let folder = Folder::new();
    folder.write(
        "other.toml",
        &format!(
            "{} = '{}'",
            redrill_reports::summary::ON_CLUSTER,
            listener.local_addr().unwrap()
        ),
    );
    assert_eq!(folder.run("run other.toml").code, 3);
    assert!(listener.accept().is_err());
}

#[test]
fn the_same_limits_work_in_each_command() {
    for name in with("--expect <") {
        for (outage, is_missed) in [("outage<1ms", true), ("coverage-gap~max~<~1h", false)] {
            // Other failures than that of the drill do lose writes.
            let loss = if is_missed {
                ",lost-acked-writes~==~0,lost-acked-writes~count~==~0"
            } else {
                ""
            };
            let done = Folder::new().run(&format!(
                "{} --expect {outage}{loss}",
                use_of(&name).unwrap()
            ));
            let code = match (is_missed, name.as_str()) {
                (true, _) => 100,
                // Without weather, it advises no node-timeout.
                (false, "sweep") => 103,
                (false, _) => 0,
            };
            assert_eq!(done.code, code, "{name} {outage}\n{}{}", done.out, done.err);
        }
    }
}

#[test]
fn a_rehearsal_says_that_it_does_not_use_the_limits_of_its_drill() {
    for limit in ["", "expect.outage = 'max < 1s'"] {
        let folder = Folder::new();
        folder.write("mine.toml", &format!("{DRILL}\n{limit}"));
        let said = folder.run(use_of("rehearse").unwrap()).err;
        assert_eq!(said.contains("is not applied"), !limit.is_empty(), "{said}");
    }
}

#[test]
fn the_command_of_a_run_that_fails_in_a_search_fails_too() {
    let folder = Folder::new();
    let printed = folder.run("sweep mine.toml --find config.cluster-node-timeout=500..600 --expect failovers==0 --seeds 1").out;
    let command = printed
        .lines()
        .find_map(|line| line.trim().strip_prefix("redrill "))
        .expect(&printed);
    assert_eq!(
        folder.run(&command.replace('\'', "")).code,
        100,
        "{printed}"
    );
}

#[test]
fn a_sweep_and_a_hunt_fit_on_a_screen() {
    for name in ["sweep", "hunt"] {
        let printed = Folder::new().run(use_of(name).unwrap()).out;
        assert!((5..=40).contains(&printed.lines().count()), "{printed}");
    }
}

#[test]
fn no_command_replaces_or_removes_a_file_of_the_user() {
    for command in with("--out <DIR>").iter().filter_map(|name| use_of(name)) {
        let command = command.replace(" --out merged", "") + " --out out";
        let [first, second] = [Folder::new(), Folder::new()];
        first.run(&command);
        let mut files = first.files(Path::new("out"));
        // A foreign journal would end the command before it writes anything.
        files.retain(|file| !file.ends_with("runs.ndjson"));
        // A command stops at the first foreign file. That the others have a hash shows that they pass the same guard.
        for file in &files {
            let hash = file.with_file_name(format!(
                ".redrill/{}.hash",
                file.file_name().unwrap().display()
            ));
            assert!(
                first.0.path().join(hash).exists(),
                "redrill {command}: {file:?}"
            );
        }
        files.extend(["out/plan.sh", "out/repair-1.sh"].map(PathBuf::from));
        files.iter().for_each(|file| second.write(file, "mine"));
        second.run(&command);
        for file in files {
            assert_eq!(second.read(&file), "mine", "redrill {command}: {file:?}");
        }
    }
}

#[test]
fn a_saved_summary_does_not_make_a_report_or_a_script_beside_it_ours() {
    let summary = Folder::new().run("run mine.toml --format json").out;
    let rehearse = use_of("rehearse").unwrap();
    for (command, file, is_needed) in [
        (use_of("run").unwrap(), "report.html", true),
        (
            &rehearse.replace("mine.toml", "nodes.txt"),
            "cluster.toml",
            true,
        ),
        // Without a plan, the rehearsal would remove it as stale.
        (rehearse, "plan.sh", false),
    ] {
        let folder = Folder::new();
        folder.write("summary.json", &summary);
        folder.write(file, "mine");
        let done = folder.run(&format!("{command} --out ."));
        assert_eq!(folder.read(file), "mine", "{file}");
        let is_refused = done.code == 2 && done.err.contains(file);
        assert_eq!(is_refused, is_needed, "{file}: {}", done.err);
    }
}

#[test]
fn a_sweep_names_no_report_that_it_could_not_write() {
    let folder = Folder::new();
    folder.write("report.html", "mine");
    folder.write("second/report.html", "mine");
    for command in [
        format!("{} --out .", use_of("sweep").unwrap()),
        "merge sweep.json --out second".to_owned(),
    ] {
        let done = folder.run(&command);
        assert!(
            done.code == 2 && done.err.contains("report.html") && !done.out.contains("report.html"),
            "redrill {command}\n{}{}",
            done.out,
            done.err
        );
    }
}

#[test]
fn a_journal_replaces_no_other_file_of_its_name() {
    let folder = Folder::new();
    folder.write("runs.ndjson", "mine");
    assert_eq!(folder.run("tune --out .").code, 2);
    assert_eq!(folder.read("runs.ndjson"), "mine");
}

#[test]
fn a_result_replaces_the_last_one_unless_that_was_edited() {
    let folder = Folder::new();
    for seed in 0..2 {
        assert_eq!(
            folder
                .run(&format!("run mine.toml --seed {seed} --out ."))
                .code,
            0
        );
    }
    folder.write("summary.json", "edited");
    let done = folder.run("run mine.toml --out .");
    assert!(
        done.code == 2 && done.err.contains("was changed"),
        "{}",
        done.err
    );
    assert_eq!(folder.read("summary.json"), "edited");
}

#[test]
fn a_result_without_the_hashes_of_its_files_is_not_replaced() {
    let folder = Folder::new();
    folder.write(
        "out/summary.json",
        include_str!("../released/f0006c0/run/summary.json"),
    );
    folder.write("out/timeline.svg", "old");
    let done = folder.run("run mine.toml --out out");
    assert_eq!(done.code, 2, "{}", done.err);
    assert!(done.err.contains("another --out"), "{}", done.err);
    assert_eq!(folder.read("out/timeline.svg"), "old");
}

#[test]
fn the_columns_of_a_sweep_keep_their_places() {
    let folder = Folder::new();
    folder.run(&format!("{} --out out", use_of("sweep").unwrap()));
    let released = include_str!("../released/52fb1f63/columns.csv").trim_end();
    assert!(folder.read("out/runs.csv").starts_with(released));
}
