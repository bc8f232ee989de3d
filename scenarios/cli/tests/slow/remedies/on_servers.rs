//! The printed scripts on real servers in real time, because no drill has a node with keys and without its `nodes.conf`.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use redrill_testing::free_port;
use tempfile::TempDir;

use crate::support::installed::needs;
use crate::support::redrill;

const KEYS: usize = 300;

/// Nodes 0 to 2 are masters, and node 3 is the replica of node 0.
const NODES: usize = 4;

const LEAST_AGE: Duration = Duration::from_secs(5);

const REPAIR: &str = "out/repair-1.sh";
const REMEDY: &str = "out/remedy-1.sh";

struct Cluster {
    folder: TempDir,
    ports: Vec<u16>,
    running: BTreeMap<usize, Child>,
}

#[track_caller]
fn wait(what: &str, is_done: impl Fn() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < Duration::from_secs(60), "no {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

impl Cluster {
    fn start() -> Self {
        let first = free_port();
        let mut cluster = Self {
            folder: tempfile::tempdir().unwrap(),
            ports: (first..).take(NODES).collect(),
            running: BTreeMap::new(),
        };
        (0..NODES).for_each(|node| cluster.launch(node));
        let launched = Instant::now();
        for (node, slots) in ["0 5460", "5461 10922", "10923 16383"].iter().enumerate() {
            cluster.send(node, &format!("CLUSTER ADDSLOTSRANGE {slots}"));
            cluster.send(node, &format!("CLUSTER SET-CONFIG-EPOCH {}", node + 1));
        }
        for node in 0..NODES {
            for port in &cluster.ports[..node] {
                cluster.send(node, &format!("CLUSTER MEET 127.0.0.1 {port}"));
            }
        }
        let follow = format!("CLUSTER REPLICATE {}", cluster.send(0, "CLUSTER MYID"));
        wait("replica", || cluster.send(3, &follow) == "OK");
        cluster.until(3, "INFO", "master_link_status:up");
        (0..NODES).for_each(|node| cluster.until(node, "CLUSTER INFO", "cluster_state:ok"));
        (0..NODES).for_each(|node| cluster.until(node, "CLUSTER NODES", "slave"));
        cluster.write(0..KEYS);
        // Uptime is in whole seconds. So in a younger cluster, all nodes may have started after the one that a test kills.
        std::thread::sleep(LEAST_AGE.saturating_sub(launched.elapsed()));
        cluster
    }

    fn data(&self, node: usize) -> PathBuf {
        self.folder.path().join(node.to_string())
    }

    fn launch(&mut self, node: usize) {
        let (data, port) = (self.data(node), self.ports[node]);
        let settings = format!(
            "port {port}\nbind 127.0.0.1\ncluster-enabled yes\ncluster-node-timeout 1000\nsave \"\"\n\
             cluster-replica-no-failover yes\nrepl-diskless-sync-delay 0\nlogfile server.log\n"
        );
        fs::create_dir_all(&data).unwrap();
        fs::write(data.join("redis.conf"), settings).unwrap();
        let mut server = Command::new("redis-server");
        let server = server.arg(data.join("redis.conf")).current_dir(data);
        self.running.insert(node, server.spawn().unwrap());
        self.until(node, "PING", "PONG");
    }

    fn kill(&mut self, node: usize) {
        let mut server = self.running.remove(&node).unwrap();
        server.kill().unwrap();
        server.wait().unwrap();
    }

    fn restart_without(&mut self, nodes: &[usize], files: &[&str]) {
        nodes.iter().for_each(|node| self.kill(*node));
        for node in nodes {
            for file in files {
                fs::remove_file(self.data(*node).join(file)).unwrap();
            }
            self.launch(*node);
        }
    }

    /// `commands` has one in each line.
    fn send(&self, node: usize, commands: &str) -> String {
        let input = self.folder.path().join("commands");
        fs::write(&input, format!("{commands}\n")).unwrap();
        let output = Command::new("redis-cli")
            .args(["-c", "-h", "127.0.0.1", "-p", &self.ports[node].to_string()])
            .stdin(fs::File::open(input).unwrap())
            .output();
        let reply = String::from_utf8(output.unwrap().stdout).unwrap();
        reply.trim().to_owned()
    }

    #[track_caller]
    fn until(&self, node: usize, command: &str, part: &str) {
        wait(part, || self.send(node, command).contains(part));
    }

    fn write(&self, keys: std::ops::Range<usize>) {
        let commands: String = keys.map(|key| format!("SET key{key} value\n")).collect();
        self.send(1, &commands);
        self.until_same_keys(0, 3);
    }

    fn until_same_keys(&self, master: usize, replica: usize) {
        let keys = |node| self.send(node, "DBSIZE");
        wait("copy", || keys(master) == keys(replica));
    }

    fn readable_keys(&self) -> usize {
        // Until gossip brings the new owner, a node redirects to the old one, whose slots follow this word.
        let has_old_owner =
            |node: &usize| self.send(*node, "CLUSTER NODES").contains("disconnected ");
        wait("new owner", || !self.running.keys().any(has_old_owner));
        self.running
            .keys()
            .for_each(|node| self.until(*node, "CLUSTER INFO", "cluster_state:ok"));
        let commands: String = (0..2 * KEYS).map(|key| format!("GET key{key}\n")).collect();
        self.send(1, &commands).matches("value").count()
    }

    fn incident(&self, nodes: &[usize], more: &[&str]) -> String {
        let address = |node: &usize| format!("127.0.0.1:{}", self.ports[*node]);
        let addresses: Vec<String> = nodes.iter().map(address).collect();
        let mut arguments = vec!["incident", "--out", "out"];
        arguments.extend(addresses.iter().map(String::as_str));
        redrill(self.folder.path(), &[&arguments[..], more].concat()).out
    }

    fn script(&self, options: &[&str]) -> Output {
        let mut shell = Command::new("sh");
        let written = [REPAIR, REMEDY]
            .into_iter()
            .find(|path| self.folder.path().join(path).exists());
        let shell = shell
            .arg(written.unwrap())
            .args(options)
            .stdin(Stdio::null());
        shell.current_dir(self.folder.path()).output().unwrap()
    }

    #[track_caller]
    fn passes(&self, options: &[&str]) {
        let output = self.script(options);
        assert!(output.status.success(), "{output:?}");
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let nodes: Vec<usize> = self.running.keys().copied().collect();
        nodes.into_iter().for_each(|node| self.kill(node));
    }
}

#[test]
fn a_wiped_replica_rejoins_and_all_nodes_forget_its_old_id() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    let old_id = cluster.send(3, "CLUSTER MYID");
    cluster.send(3, "SAVE");
    cluster.restart_without(&[3], &["nodes.conf", "dump.rdb"]);
    cluster.until(0, "CLUSTER NODES", "noaddr");
    let out = cluster.incident(&[0, 3], &[]);
    assert!(
        out.contains("CLUSTER FORGET") && out.contains(REMEDY),
        "{out}"
    );
    cluster.passes(&[]);
    cluster.until_same_keys(0, 3);
    assert!((0..NODES).all(|node| !cluster.send(node, "CLUSTER NODES").contains(&old_id)));
    assert_eq!(cluster.readable_keys(), KEYS);
}

#[test]
fn a_wiped_node_that_has_got_a_key_meanwhile_is_not_joined() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    cluster.restart_without(&[3], &["nodes.conf", "dump.rdb"]);
    assert!(cluster.incident(&[0, 3], &[]).contains("CLUSTER MEET"));
    cluster.send(3, "CLUSTER ADDSLOTSRANGE 0 16383");
    cluster.until(3, "SET key value", "OK");
    assert_eq!(cluster.script(&[]).status.code(), Some(1));
    assert_eq!(cluster.send(3, "CLUSTER NODES").lines().count(), 1);
}

#[test]
fn a_replica_without_its_nodes_conf_keeps_its_keys_until_the_operator_has_saved_them() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    cluster.send(3, "SAVE");
    cluster.restart_without(&[3], &["nodes.conf"]);
    cluster.until(0, "CLUSTER NODES", "noaddr");
    cluster.incident(&[0, 3], &[]);
    assert_eq!(cluster.script(&[]).status.code(), Some(3));
    assert_eq!(cluster.send(3, "DBSIZE"), cluster.send(0, "DBSIZE"));
    cluster.passes(&["--done", "6"]);
    assert!(cluster.send(3, "INFO").contains("master_link_status:up"));
    assert_eq!(cluster.readable_keys(), KEYS);
}

#[test]
fn a_master_without_its_nodes_conf_gets_its_slots_back_with_its_keys() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    cluster.send(2, "SAVE");
    cluster.restart_without(&[2], &["nodes.conf"]);
    cluster.until(0, "CLUSTER NODES", "noaddr");
    let out = cluster.incident(&[0, 2], &[]);
    assert!(
        out.contains("  keep\n") && !out.contains("gives up"),
        "{out}"
    );
    cluster.passes(&[]);
    assert_eq!(cluster.readable_keys(), KEYS);
}

#[test]
fn nodes_without_any_nodes_conf_are_joined_with_the_newer_copy_of_a_former_replica() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    cluster.send(0, "SAVE");
    cluster.write(KEYS..2 * KEYS);
    (1..NODES).for_each(|node| assert_eq!(cluster.send(node, "SAVE"), "OK"));
    cluster.restart_without(&[0, 1, 2, 3], &["nodes.conf"]);
    let out = cluster.incident(&[0, 1, 2, 3], &[]);
    assert!(out.starts_with("DOWN") && out.contains(REPAIR), "{out}");
    cluster.passes(&[]);
    assert_eq!(cluster.readable_keys(), 2 * KEYS);
    cluster.until_same_keys(3, 0);
}

#[test]
fn a_resync_loop_in_the_log_of_the_master_ends_with_the_script() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    let limit = "CONFIG SET client-output-buffer-limit 'replica 16kb 0 0' repl-backlog-size 16kb";
    cluster.send(0, &format!("{limit} rdb-key-save-delay 5000"));
    // The key is in a slot of node 0. It ends with its connection, when the server is killed.
    let mut writer = Command::new("redis-cli")
        .args(["-h", "127.0.0.1", "-p", &cluster.ports[0].to_string()])
        .args(["-r", "-1", "-i", "0.05", "SET", "b", &"x".repeat(100_000)])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let log = || fs::read_to_string(cluster.data(0).join("server.log")).unwrap();
    wait("loop", || log().matches("output buffer limits").count() > 2);
    let out = cluster.incident(&[0], &["0/server.log"]);
    assert!(
        out.contains("replica 0 0 0") && out.contains(REMEDY),
        "{out}"
    );
    cluster.passes(&[]);
    cluster.until_same_keys(0, 3);
    writer.kill().unwrap();
    writer.wait().unwrap();
    assert_eq!(cluster.readable_keys(), KEYS);
}

#[test]
fn a_dead_replica_starts_only_after_the_wiped_node_at_the_address_of_its_master_has_stopped() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    let master = cluster.send(0, "CLUSTER MYID");
    cluster.send(3, "SAVE");
    cluster.kill(3);
    cluster.restart_without(&[0], &["nodes.conf"]);
    cluster.until(1, "CLUSTER NODES", "noaddr");
    cluster.incident(&[1], &["--gone", &master]);
    let asked = cluster.script(&[]);
    assert!(
        String::from_utf8_lossy(&asked.stdout).contains("Stop the node at the old address"),
        "{asked:?}"
    );
    assert_eq!(asked.status.code(), Some(3));
    cluster.kill(0);
    cluster.launch(3);
    cluster.passes(&["--done", "3"]);
    assert_eq!(cluster.readable_keys(), KEYS);
}

#[test]
fn a_late_script_starts_no_replica_if_a_node_runs_at_the_address_of_its_master_again() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    let master = cluster.send(0, "CLUSTER MYID");
    cluster.kill(3);
    cluster.kill(0);
    cluster.until(1, "CLUSTER INFO", "cluster_state:fail");
    cluster.incident(&[1], &["--gone", &master]);
    cluster.passes(&["--check"]);
    let stops_with = |cluster: &Cluster, word: &str| {
        wait(word, || {
            String::from_utf8_lossy(&cluster.script(&["--check"]).stderr).contains(word)
        });
        assert!(!String::from_utf8_lossy(&cluster.script(&[]).stdout).contains("YOUR TURN"));
    };
    cluster.launch(0);
    stops_with(&cluster, "returned");
    cluster.restart_without(&[0], &["nodes.conf"]);
    stops_with(&cluster, "Another");
}

#[test]
fn a_lone_node_is_not_emptied_if_its_master_has_as_many_keys_only_in_other_slots() {
    needs!(RedisServer);
    let mut cluster = Cluster::start();
    let forget = format!("CLUSTER FORGET {}", cluster.send(2, "CLUSTER MYID"));
    cluster.send(2, "SAVE");
    cluster.restart_without(&[2], &["nodes.conf"]);
    for node in [0, 1, 3] {
        cluster.send(node, &forget);
    }
    cluster.send(0, "CLUSTER ADDSLOTSRANGE 10923 16383");
    for node in [0, 1, 3] {
        cluster.until(node, "CLUSTER INFO", "cluster_state:ok");
    }
    assert!(cluster.incident(&[0, 2], &[]).contains("FLUSHALL"));
    cluster.script(&[]);
    let stopped = cluster.script(&["--done", "1"]);
    assert!(
        String::from_utf8_lossy(&stopped.stderr).contains("has only 0 keys"),
        "{stopped:?}"
    );
    assert_ne!(cluster.send(2, "DBSIZE"), "0");
}

/// The slot of `{b}`, which node 0 owns.
const SLOT: u16 = 3300;

/// As `redis-cli` reads them.
const ODD_KEYS: [&str; 5] = [
    r#""{b} a""#,
    r#""{b}\n\x00\xff""#,
    r#""{b}\"'\\$(x)""#,
    r#""{b}moved""#,
    r#""{b}both""#,
];

impl Cluster {
    fn set_slot(&self, node: usize, state: &str, other: usize) {
        let id = self.send(other, "CLUSTER MYID");
        let command = format!("CLUSTER SETSLOT {SLOT} {state} {id}");
        assert_eq!(self.send(node, &command), "OK");
    }

    /// Begins to move [`SLOT`] to node 1.
    fn open_slot(&self, moved: &[&str]) {
        self.send(
            0,
            &ODD_KEYS.map(|key| format!("SET {key} first")).join("\n"),
        );
        self.set_slot(1, "IMPORTING", 0);
        self.set_slot(0, "MIGRATING", 1);
        let (port, keys) = (self.ports[1], moved.join(" "));
        let command = format!("MIGRATE 127.0.0.1 {port} \"\" 0 5000 KEYS {keys}");
        assert_eq!(self.send(0, &command), "OK");
    }

    fn odd_values(&self) -> Vec<String> {
        self.until(1, "CLUSTER INFO", "cluster_state:ok");
        ODD_KEYS
            .map(|key| self.send(1, &format!("GET {key}")))
            .into()
    }
}

#[test]
fn a_slot_is_closed_with_all_its_keys_after_a_stop_and_behind_a_password() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    cluster.open_slot(&ODD_KEYS[3..]);
    cluster.send(0, &format!("CLUSTER SETSLOT {SLOT} STABLE"));
    cluster.send(0, "SET {b}both second");
    assert!(cluster.incident(&[2], &[]).contains(REPAIR));
    // The default user may not move keys, so the first start stops between the marks and the keys.
    cluster.send(1, "ACL SETUSER default -restore-asking");
    assert_eq!(cluster.script(&[]).status.code(), Some(1));
    for node in 0..NODES {
        cluster.send(node, r#"ACL SETUSER ops on ">a \"b" ~* +@all"#);
    }
    let output = Command::new("sh")
        .arg(REPAIR)
        .env("CLI_OPTIONS", "--user ops")
        .env("REDISCLI_AUTH", "a \"b")
        .current_dir(cluster.folder.path())
        .output();
    assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    assert_eq!(
        cluster.odd_values(),
        ["first", "first", "first", "first", "second"]
    );
    let saved = cluster.folder.path().join("replaced-in-slot-3300.txt");
    cluster.send(
        1,
        &fs::read_to_string(saved).unwrap().replace("both", "saved"),
    );
    assert_eq!(cluster.send(1, "GET {b}saved"), "first");
}

#[test]
fn one_script_collects_the_keys_of_a_slot_that_two_masters_import() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    cluster.open_slot(&ODD_KEYS[3..]);
    cluster.set_slot(2, "IMPORTING", 0);
    cluster.set_slot(0, "MIGRATING", 2);
    let (port, key) = (cluster.ports[2], ODD_KEYS[0]);
    let command = format!("MIGRATE 127.0.0.1 {port} {key} 0 5000");
    assert_eq!(cluster.send(0, &command), "OK");
    assert!(cluster.incident(&[2], &[]).contains(REPAIR));
    cluster.passes(&[]);
    assert_eq!(cluster.odd_values(), ["first"; 5]);
}

#[test]
fn no_key_moves_to_a_target_that_would_evict_others_for_it() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    // A sample of its first items would call this list small.
    let fill = "for i = 1, 2080 do redis.call('RPUSH', KEYS[1], string.rep('x', i > 2000 and 100000 or 20)) end";
    cluster.send(0, &format!("EVAL \"{fill}\" 1 {{b}}large"));
    cluster.send(0, "DEBUG SET-ACTIVE-EXPIRE 0");
    assert_eq!(cluster.send(0, "SET {b}expired x PX 1"), "OK");
    cluster.open_slot(&ODD_KEYS[3..]);
    cluster.send(1, "CONFIG SET maxmemory 6mb maxmemory-policy allkeys-lru");
    assert!(cluster.incident(&[2], &[]).contains(REMEDY));
    let run = || {
        let mut script = Command::new("sh");
        let script = script.arg(REMEDY);
        script.current_dir(cluster.folder.path()).output().unwrap()
    };
    let said = String::from_utf8(run().stderr).unwrap();
    assert!(said.contains("ACCEPT_EVICTION"), "{said}");
    assert!(cluster.send(1, "INFO stats").contains("evicted_keys:0"));
    cluster.send(1, "CONFIG SET maxmemory 64mb");
    assert!(run().status.success());
    assert_eq!(cluster.odd_values(), ["first"; 5]);
    assert_eq!(cluster.send(1, "LLEN {b}large"), "2080");
}

#[test]
fn a_slot_that_only_its_source_has_given_away_goes_to_its_keys() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    cluster.open_slot(&ODD_KEYS);
    let own = format!("CLUSTER COUNTKEYSINSLOT {SLOT}");
    assert_eq!(cluster.send(0, &own), "0");
    cluster.set_slot(0, "NODE", 1);
    let out = cluster.incident(&[2], &[]);
    assert!(out.contains(REPAIR) && !out.contains("ADDSLOTS"), "{out}");
    cluster.passes(&[]);
    assert_eq!(cluster.odd_values(), ["first"; 5]);
}

#[test]
fn a_pause_of_writes_is_an_outage_and_a_client_in_blpop_is_none() {
    needs!(RedisServer);
    let cluster = Cluster::start();
    let mut waiting = TcpStream::connect(("127.0.0.1", cluster.ports[0])).unwrap();
    waiting.write_all(b"BLPOP {b}list 0\r\n").unwrap();
    cluster.until(0, "INFO clients", "blocked_clients:1");
    let out = cluster.incident(&[2], &[]);
    assert!(!out.to_lowercase().contains("pause"), "{out}");
    cluster.send(1, "CLIENT PAUSE 600000 WRITE");
    let out = cluster.incident(&[2], &[]);
    let paused = format!(
        "down[writes-paused]: Clients are paused on 127.0.0.1:{}\n",
        cluster.ports[1]
    );
    assert!(out.contains(&paused), "{out}");
    cluster.send(1, "ACL SETUSER default -pfcount");
    let out = cluster.incident(&[2], &[]);
    assert!(!out.starts_with("OK") && out.contains("PFCOUNT"), "{out}");
}
