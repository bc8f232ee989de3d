//! `look.sh` on the files of real servers, and what `redrill incident` makes of its line.

use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::installed::needs;
use crate::support::{assert_passes_shellcheck, redrill};

const LOOK: &str = "redrill-out/incident/look.sh";

/// A shard whose master and replica are down. Their data folders are `m` and `r`.
struct Shard {
    folder: TempDir,
    server: PathBuf,
}

fn id(node: u8) -> String {
    node.to_string().repeat(40)
}

impl Shard {
    fn new(server: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let roles = [
            "master,fail - 0 0 1 disconnected 0-5460".to_owned(),
            "myself,master - 0 0 2 connected 5461-10922".to_owned(),
            "master - 0 0 3 connected 10923-16383".to_owned(),
            format!("slave,fail {} 0 0 1 disconnected", id(1)),
        ];
        let line = |(node, role)| format!("{} 192.0.2.{node}:6379@16379 {role}\n", id(node));
        let list: String = (1..).zip(roles).map(line).collect();
        std::fs::write(folder.path().join("nodes.txt"), list).unwrap();
        for (name, node) in [("m", 1), ("r", 4)] {
            let own = format!("{} :6379@16379 myself,master - 0 0 1 connected\n", id(node));
            std::fs::create_dir(folder.path().join(name)).unwrap();
            std::fs::write(folder.path().join(name).join("nodes.conf"), own).unwrap();
        }
        let shard = Self {
            folder,
            server: server.into(),
        };
        assert_eq!(shard.table(&[]), ["? not seen", "? not seen"]);
        shard
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs a server in the folder `m`, without a port. Each line of `session` is a shell command, in which `ask` is
    /// `redis-cli`.
    fn fill(&self, settings: &[&str], session: &str) {
        let mut server = Command::new(&self.server)
            .args(["--port", "0", "--unixsocket", "../socket", "--save", ""])
            .args(["--repl-diskless-sync-delay", "0"])
            .args(settings)
            .current_dir(self.path("m"))
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        // The file is there before the server listens.
        while UnixStream::connect(self.path("socket")).is_err()
            && server.try_wait().unwrap().is_none()
        {
            std::thread::sleep(Duration::from_millis(10));
        }
        let done = self.shell(&format!(
            "ask() {{ redis-cli -s socket \"$@\"; }}\n{session}"
        ));
        server.kill().unwrap();
        server.wait().unwrap();
        std::fs::remove_file(self.path("socket")).unwrap();
        assert!(done.status.success(), "{done:?}");
    }

    /// The programs beside the server come first.
    fn shell(&self, line: &str) -> Output {
        let own = self.server.parent().unwrap_or(Path::new("")).display();
        let path = format!("{own}:{}", std::env::var("PATH").unwrap());
        let mut shell = Command::new("sh");
        shell.args(["-ec", line]).env("PATH", path);
        shell.current_dir(&self.folder).output().unwrap()
    }

    /// The keys and the recency of both copies.
    fn table(&self, inputs: &[&str]) -> Vec<String> {
        let arguments = [&["incident", "nodes.txt", "--format", "json"], inputs].concat();
        let done = redrill(self.folder.path(), &arguments);
        let json: Value = serde_json::from_str(&done.out).expect(&done.err);
        let row = |copy: &Value| {
            let keys = copy["keys"]
                .as_u64()
                .map_or("?".into(), |keys| keys.to_string());
            let mark = if copy["is_kept"] == true {
                " (keep)"
            } else {
                ""
            };
            format!("{keys} {}{mark}", copy["recent"].as_str().unwrap())
        };
        let copies = json["diagnostics"][0]["copies"].as_array().unwrap();
        copies.iter().map(row).collect()
    }

    fn table_after_look(&self) -> Vec<String> {
        let all_files = "find m r -type f -exec ls -l --full-time {} + | sort";
        let before = self.shell(all_files).stdout;
        let done = self.shell(&format!(
            "sh {LOOK} m >files.txt; sh -s r <{LOOK} >>files.txt"
        ));
        assert!(done.status.success(), "{done:?}");
        assert_eq!(before, self.shell(all_files).stdout);
        self.table(&["files.txt"])
    }
}

fn servers() -> Vec<String> {
    let others = ["REAL_SERVERS", "OLD_SERVER"].map(|name| std::env::var(name).unwrap_or_default());
    let all = format!("redis-server:{}", others.join(":"));
    let paths = all.split(':').filter(|path| !path.is_empty());
    paths.map(str::to_owned).collect()
}

#[test]
fn snapshots_are_ordered_by_their_offsets_unless_one_is_damaged() {
    needs!(RedisServer, RedisCli);
    for server in servers() {
        let shard = Shard::new(&server);
        // A master counts its offset from its first replica on.
        let session = "ask --rdb first.rdb; ask SET a 1; until ask SAVE | grep OK; do sleep 0.1; done; cp m/dump.rdb old.rdb; ask SET b 2; ask SAVE";
        shard.fill(
            &[],
            &format!("{session}; mv m/dump.rdb r; mv old.rdb m/dump.rdb"),
        );
        std::fs::create_dir(shard.path("m/backup")).unwrap();
        std::fs::write(shard.path("m/backup/appendonly.aof"), "x").unwrap();
        let table = shard.table_after_look();
        assert!(
            table[0].starts_with("1 offset") && table[1].starts_with("2 offset"),
            "{server}: {table:?}"
        );
        assert!(table[1].ends_with("(keep)"), "{server}: {table:?}");
        shard.shell("truncate -s -12 r/dump.rdb");
        let table = shard.table_after_look();
        assert!(
            !table[0].ends_with("(keep)") && table[1].contains("cannot read"),
            "{server}: {table:?}"
        );
    }
}

#[test]
fn append_only_files_are_ordered_by_their_last_write() {
    needs!(RedisServer, RedisCli);
    for server in servers() {
        let shard = Shard::new(&server);
        shard.fill(&["--appendonly", "yes"], "ask SET a 1");
        let table = shard.table_after_look();
        assert!(
            table[0].ends_with("UTC (keep)") && table[1] == "0 empty",
            "{server}: {table:?}"
        );
        shard.shell("cp -r m/append* r; find r -name '*.aof' -exec touch -d '+1 minute' {} +");
        let table = shard.table_after_look();
        assert!(
            table[0].ends_with("UTC") && table[1].ends_with("UTC (keep)"),
            "{server}: {table:?}"
        );
    }
}

#[test]
fn a_folder_that_is_not_that_of_one_node_gets_a_sentence_and_no_line() {
    let shard = Shard::new("redis-server");
    assert_passes_shellcheck(&std::fs::read_to_string(shard.path(LOOK)).unwrap());
    shard.shell("mkdir -p other parts/aof; touch parts/aof/a.1.incr.aof m/dump.rdb m/backup.rdb");
    for (arguments, sentence) in [
        ("", "Give the data folder"),
        ("missing", "does not exist"),
        ("other", "and no data file"),
        ("m/dump.rdb", "but data files are"),
        ("parts", "has no manifest"),
        ("m", "several snapshots"),
        ("r m/nodes.conf", "several files with a node id"),
    ] {
        let done = shard.shell(&format!("sh {LOOK} {arguments}"));
        let message = String::from_utf8_lossy(&done.stderr);
        assert!(
            done.stdout.is_empty() && message.contains(sentence),
            "{arguments}: {done:?}"
        );
        assert_eq!(done.status.code(), Some(2));
    }
}

#[test]
fn a_look_has_the_first_slot_of_a_master_or_that_of_the_master_of_a_replica() {
    let shard = Shard::new("redis-server");
    for (master, replica, wanted) in [
        ("myself,", "", " slot=7 "),
        ("", "myself,", " master-slot=7 "),
    ] {
        let list = format!(
            "{} :1@2 {replica}slave {1} 0 0 1 connected\n{1} :3@4 {master}master - 0 0 1 connected 7-9 12\n",
            id(4),
            id(1)
        );
        std::fs::write(shard.path("m/nodes.conf"), list).unwrap();
        let line = String::from_utf8(shard.shell(&format!("sh {LOOK} m")).stdout).unwrap();
        assert!(line.contains(wanted), "{line}");
    }
}
