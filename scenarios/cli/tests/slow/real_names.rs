//! A real node has one name in all that people read. Drills and JSON keep theirs.

use std::fs;
use std::path::Path;

use redrill_reports::diagnostics::naming::{Identity, is_name_of_role, name_all};

use crate::support::{assert_passes_shellcheck, one_line, redrill};

struct Folder(tempfile::TempDir);

impl Folder {
    fn with_list(list: &str) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("nodes.txt", list);
        folder
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn run(&self, command: &str) -> String {
        let done = redrill(self.0.path(), &command.split(' ').collect::<Vec<_>>());
        assert_eq!(done.code, 0, "{}{}", done.out, done.err);
        let fits = done.out.lines().all(|line| line.chars().count() <= 80);
        assert!(fits || command.contains("--format"), "{}", done.out);
        done.out + &done.err
    }
}

/// In these logs, node 1 is killed, and its replica 4 takes over.
fn log(node: usize) -> String {
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../operate/tests/incidents");
    fs::read_to_string(logs.join(format!("kill-redis-7.4/n{node}.log"))).unwrap()
}

fn id(node: usize) -> String {
    log(node).split("found, I'm ").nth(1).unwrap()[..40].to_owned()
}

/// The cluster of the logs, with these flags and these nodes in its second shard.
fn list(master: usize, flags: [&str; 2], replica: usize) -> String {
    let start = |node: usize| format!("{} 10.0.0.{}:700{node}@1700{node}", id(node), node + 1);
    let shard = |master: usize, [of_master, of_replica]: [&str; 2], replica, slots: &str| {
        let rest = format!("0 0 {} connected", master + 1);
        format!(
            "{} {of_master} - {rest} {slots}\n{} {of_replica} {} {rest}\n",
            start(master),
            start(replica),
            id(master)
        )
    };
    shard(0, ["myself,master", "slave"], 3, "0-5460")
        + &shard(master, flags, replica, "5461-10922")
        + &shard(2, ["master", "slave"], 5, "10923-16383")
}

fn before_promotion() -> String {
    list(1, ["master,fail", "slave"], 4)
}

/// Wherever the lines break.
#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    let line = one_line(text);
    for part in parts {
        assert!(line.contains(part), "`{part}` is not in {text}");
    }
}

#[track_caller]
fn assert_real(text: &str, parts: &[&str]) {
    assert_has(text, parts);
    let mut words = text.split(|letter: char| !letter.is_alphanumeric());
    assert_eq!(words.find(|word| is_name_of_role(word)), None, "{text}");
}

#[test]
fn a_node_has_the_same_name_before_and_after_its_promotion() {
    let [old, new] = ["10.0.0.2:7001", "10.0.0.5:7004"];
    let dies_later = list(4, ["master,fail", "slave"], 1);
    for (list, down, heir) in [(before_promotion(), old, new), (dies_later, new, old)] {
        let folder = Folder::with_list(&list);
        let keep = format!("incident nodes.txt --keep {heir}");
        let parts = [
            &*format!("Promote {heir}."),
            &format!("Keep the master {down} stopped"),
        ];
        assert_real(&folder.run(&format!("{keep} --details --out out")), &parts);
        assert_real(&folder.read("out/report.html"), &parts);
        assert_real(&folder.read("out/repair-1.sh"), &parts[..1]);
        assert_has(
            &folder.run(&format!("{keep} --format json")),
            &["Promote r2", &format!("m2 ({down})")],
        );
    }
    let promoted = Folder::with_list(&list(4, ["master", "slave,fail"], 1));
    for command in ["incident nodes.txt", "import nodes.txt --out mine.toml"] {
        assert_real(
            &promoted.run(command),
            &[&format!("{old} is down"), &format!("take over for {new}")],
        );
    }
}

#[test]
fn logs_and_a_list_agree_on_the_host_name_even_if_a_log_is_called_like_another_node() {
    let folder = Folder::with_list(&before_promotion().replace("@17004", "@17004,cache-e"));
    for (node, name) in ["r2", "m1", "r1", "m2", "m3", "r3"].iter().enumerate() {
        folder.write(&format!("logs/{name}.log"), &log(node));
    }
    let parts = [
        "Promote cache-e.",
        "cache-e took over",
        "[m3.log:",
        "10.0.0.2:7001 refused",
    ];
    assert_has(
        &folder.run("incident logs nodes.txt --keep cache-e --out first"),
        &parts,
    );
    let json = folder.run("incident logs nodes.txt --keep cache-e --format json --out out");
    assert_has(&json, &["Promote r2", "m3 took over"]);
    assert_has(&folder.read("out/report.html"), &parts);
    assert_has(&folder.read("out/events.ndjson"), &["\"name\":\"m3\""]);
    assert_has(
        &folder.run("incident logs"),
        &["10.0.0.5:7004 took over", "on m2, r3, 10.0.0.1:7000"],
    );
}

#[test]
fn the_pods_of_logs_name_the_nodes_of_a_list_unless_names_are_hidden() {
    let folder =
        Folder::with_list(&before_promotion().replace("@17004", "@17004,cache-e.prod.svc"));
    let of_pod = |node| {
        let with_prefix = |line: &str| format!("[pod/cache-{node}/redis] {line}\n");
        log(node).lines().map(with_prefix).collect::<String>()
    };
    folder.write("all.log", &(0..6).map(of_pod).collect::<String>());
    assert_real(
        &folder.run("incident all.log nodes.txt --keep cache-4 --out out"),
        &["Promote cache-4.", "cache-4 took over"],
    );
    assert_real(&folder.read("out/repair-1.sh"), &["Promote cache-4."]);
    for (input, parts) in [
        (
            "all.log nodes.txt",
            &["Promote node-5.", "node-5 took over"][..],
        ),
        ("nodes.txt", &["Promote r2."]),
    ] {
        let hidden = folder.run(&format!(
            "incident {input} --keep 10.0.0.5:7004 --hide-addresses --details --out shared"
        ));
        assert_has(&hidden, parts);
        let all = hidden + &crate::support::files(&folder.0.path().join("shared"));
        assert!(!all.contains("cache-") && !all.contains("10.0.0."), "{all}");
    }
}

#[test]
fn an_imported_drill_is_rehearsed_with_real_names_and_a_written_one_with_its_own() {
    let folder = Folder::with_list(&list(1, ["master", "slave"], 4));
    folder.write(
        "r1",
        "cluster-enabled yes\ncluster-node-timeout 1000\nappendonly yes\n",
    );
    folder.run("import nodes.txt --config r1 --out mine.toml");
    let hosts = "--host r1=m1,r1 --host r2=m2,r2";
    let printed = folder.run(&format!(
        "rehearse mine.toml --seeds 1 --details --out out {hosts}"
    ));
    for text in [printed, folder.read("out/report.html")] {
        assert_has(
            &text,
            &[
                "Host r1 has 10.0.0.1:7000 and 10.0.0.4:7003; r2 has 10.0.0.2:7001",
                "host r1 fails",
                "master 10.0.0.1:7000 is killed",
                "the settings of r1",
                "m1 is 10.0.0.1:7000, m2 is",
            ],
        );
    }
    assert_has(
        &folder.read("out/report.html"),
        &["out/1-master-m1-is-killed.toml"],
    );
    assert_has(&folder.read("out/rehearsal.json"), &["master m1 is killed"]);
    let script = folder.read("out/plan.sh");
    assert_passes_shellcheck(&script);
    let commands: Vec<_> = script
        .lines()
        .filter(|line| !line.starts_with('#'))
        .collect();
    assert_real(&commands.join("\n"), &["REPLICATE id:10.0.0.1:7000"]);
    folder.write(
        "own.toml",
        &folder.read("mine.toml").replace("config-epoch", "#"),
    );
    assert_has(
        &folder.run(&format!("check own.toml {hosts}")),
        &["Host r1 has m1 and r1; r2 has m2 and r2."],
    );
}

#[test]
fn a_tuning_calls_a_master_without_a_successor_by_its_address() {
    let folder = Folder::with_list(&list(1, ["master", "slave,nofailover"], 4));
    folder.run("import nodes.txt --out mine.toml");
    let tuned = redrill(
        folder.0.path(),
        &["tune", "mine.toml", "--seeds", "1", "--out", "out"],
    );
    assert_real(&tuned.out, &["10.0.0.2:7001 has no replica"]);
    assert_has(&folder.read("out/tuning.json"), &["\"m2\""]);
}

fn node(name: &str, host: Option<&str>, address: &str) -> Identity {
    Identity {
        name: name.to_owned(),
        host: host.map(str::to_owned),
        address: address.parse().ok(),
        ..Identity::default()
    }
}

#[test]
fn no_two_nodes_get_the_same_name() {
    let cases = [
        (Some("redis-0.redis.prod.svc"), "10.0.0.1:1", "redis-0"),
        (Some("db.a.svc"), "10.0.0.2:1", "db.a.svc"),
        (Some("db.b.svc"), "10.0.0.3:1", "db.b.svc"),
        (Some("big"), "10.0.0.4:1", "big:1"),
        (Some("big"), "10.0.0.4:2", "big:2"),
        (Some("r1"), "10.0.0.5:1", "r1:1"),
        (Some("new1"), "10.0.0.6:1", "new1:1"),
        (None, "[::2]:1", "[::2]:1"),
        (None, "[::2]:1", "[::2]:1/9a3ae3f5"),
        (None, "", "9a3ae3f5"),
    ];
    let id = redrill_node::NodeId::from_hex(id(0).as_bytes()).ok();
    let nodes = cases.map(|(host, address, _)| Identity {
        id,
        ..node("m1", host, address)
    });
    assert_eq!(name_all(&nodes), cases.map(|(_, _, name)| name));
}
