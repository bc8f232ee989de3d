//! What `redis-cli` would print for a drawn cluster, in the forms of Redis 7.0.

use super::cluster::{Cluster, DEFAULTS, Node, State};
use super::collection::{Question, Source};
use super::pods::Pods;

/// Further directives of `CONFIG GET *` that bear on a failover.
const OTHER_DIRECTIVES: [(&str, &str); 18] = [
    ("dbfilename", "dump.rdb"),
    ("appenddirname", "appendonlydir"),
    ("masteruser", ""),
    ("aclfile", ""),
    ("tls-port", "0"),
    ("maxmemory", "0"),
    ("maxmemory-policy", "noeviction"),
    ("min-replicas-max-lag", "10"),
    ("cluster-announce-ip", ""),
    ("cluster-require-full-coverage", "yes"),
    ("cluster-replica-no-failover", "no"),
    ("cluster-replica-validity-factor", "10"),
    ("cluster-allow-replica-migration", "yes"),
    ("cluster-migration-barrier", "1"),
    ("repl-diskless-sync", "yes"),
    ("repl-diskless-sync-delay", "5"),
    ("repl-timeout", "60"),
    ("shutdown-on-sigterm", "default"),
];

const OFFSET: u64 = 48_210;

impl Source for Cluster {
    fn ask(&self, node: &Node, question: Question) -> String {
        match question {
            Question::Nodes => self
                .nodes
                .iter()
                .map(|other| list_line(self, other, node))
                .collect(),
            Question::Info => info(self, node),
            Question::Config => config_get(self, node),
        }
    }

    fn ask_all(&self, first: &Node, question: Question) -> String {
        // redis-cli writes the colour into files too.
        let mut text = format!(
            "\x1b[29;1m>>> Calling\x1b[0m {}\n",
            question.words().join(" ")
        );
        let others = self.alive().filter(|node| node.index != first.index);
        for node in std::iter::once(first).chain(others) {
            text += &format!("{}: {}", node.address(), self.ask(node, question));
            if question == Question::Info {
                text.push('\n');
            }
        }
        text
    }

    fn file(&self, node: &Node) -> String {
        let lines = identity(self, node).map(|(name, value)| format!("{name} {value}\n"));
        lines.concat() + &directives(self, node)
    }
}

/// The lines of `redis.conf` for the settings that we vary. Like people, we leave out the defaults.
pub(super) fn directives(cluster: &Cluster, node: &Node) -> String {
    let changed = cluster
        .file_of(node)
        .into_iter()
        .filter(|setting| !DEFAULTS.contains(setting));
    let line = |(name, value)| match value {
        "" => format!("{name} \"\"\n"),
        _ => format!("{name} {value}\n"),
    };
    changed.map(line).collect()
}

/// The directives that make it this node of a cluster.
fn identity(cluster: &Cluster, node: &Node) -> [(&'static str, String); 4] {
    let disk = if cluster.loses_files {
        "/dev/shm"
    } else {
        "/var/lib"
    };
    let own_dir = format!("{disk}/redis/{}", node.port);
    let state_file = cluster.pods.map_or("nodes.conf", Pods::cluster_config_file);
    [
        ("port", node.port.to_string()),
        (
            "dir",
            cluster.pods.map_or(own_dir, |pods| pods.dir().to_owned()),
        ),
        ("cluster-config-file", state_file.to_owned()),
        ("cluster-enabled", "yes".to_owned()),
    ]
}

fn list_line(cluster: &Cluster, node: &Node, asked: &Node) -> String {
    let myself = if node.index == asked.index {
        "myself,"
    } else {
        ""
    };
    let master = cluster.master_of(node).id();
    let epoch = node.shard() + 1;
    let rest = match node.state {
        State::Healthy if node.is_master() => format!(
            "master - 0 1795249400000 {epoch} connected {}",
            node.slots()
        ),
        State::Healthy | State::OutOfSync | State::NeverSynced => {
            format!("slave {master} 0 1795249400000 {epoch} connected")
        }
        State::DeadReplica => {
            format!("slave,fail {master} 1795249084056 1795249081548 {epoch} disconnected")
        }
        State::DeadFormerMaster => {
            "master,fail - 1795249084056 1795249081548 0 disconnected".to_owned()
        }
    };
    format!(
        "{} {}@{} {myself}{rest}\n",
        node.id(),
        node.address(),
        node.bus_port
    )
}

fn config_get(cluster: &Cluster, node: &Node) -> String {
    let settings = node.running.clone().into_iter().chain(OTHER_DIRECTIVES);
    let mut text = String::new();
    text.extend(settings.map(|(name, value)| format!("{name}\n{value}\n")));
    text.extend(identity(cluster, node).map(|(name, value)| format!("{name}\n{value}\n")));
    text
}

fn info(cluster: &Cluster, node: &Node) -> String {
    let is_first_process = cluster.pods.is_some_and(|pods| !pods.has_shell);
    let keys = if node.state == State::NeverSynced {
        ""
    } else {
        "db0:keys=1000,expires=0,avg_ttl=0\n"
    };
    let text = format!(
        "# Server\nredis_version:7.0.15\nredis_mode:cluster\nprocess_id:{process}\nrun_id:{run_id:040x}\ntcp_port:{port}\n\
         uptime_in_seconds:900\nhz:10\nconfigured_hz:10\nconfig_file:/conf/redis.conf\n\n\
         # Memory\nused_memory:1962224\nused_memory_dataset:329684\nmaxmemory:0\nmaxmemory_policy:noeviction\n\n\
         # Persistence\nloading:0\nrdb_changes_since_last_save:16\nrdb_last_bgsave_status:ok\n\
         aof_enabled:{aof}\naof_last_write_status:ok\n\n\
         # Replication\n{replication}\n# Cluster\ncluster_enabled:1\n\n# Keyspace\n{keys}",
        run_id = node.index + 1,
        process = if is_first_process { 1 } else { 7 },
        port = node.port,
        aof = u8::from(node.running["appendonly"] == "yes"),
        replication = replication(cluster, node),
    );
    text.replace('\n', "\r\n")
}

fn replication(cluster: &Cluster, node: &Node) -> String {
    let is_connected = |other: &&Node| {
        !other.is_master() && other.shard() == node.index && other.state == State::Healthy
    };
    let replicas: Vec<&Node> = cluster.nodes.iter().filter(is_connected).collect();
    let mut text = if node.is_master() {
        "role:master\n".to_owned()
    } else {
        link(node, cluster.master_of(node))
    };
    text += &format!("connected_slaves:{}\n", replicas.len());
    if node.running["min-replicas-to-write"] != "0" {
        text += &format!("min_slaves_good_slaves:{}\n", replicas.len());
    }
    for (number, Node { ip, port, .. }) in replicas.into_iter().enumerate() {
        text += &format!("slave{number}:ip={ip},port={port},state=online,offset={OFFSET},lag=0\n");
    }
    let (history, offset) = if node.state == State::NeverSynced {
        (node.index, 0)
    } else {
        (node.shard(), OFFSET)
    };
    text + &format!(
        "master_replid:{:040x}\nmaster_repl_offset:{offset}\nrepl_backlog_size:1048576\n",
        history + 100
    )
}

fn link(replica: &Node, master: &Node) -> String {
    let down = |offset: u64, since_s: i32| {
        format!(
            "down\nmaster_last_io_seconds_ago:-1\nmaster_sync_in_progress:0\n\
             slave_repl_offset:{offset}\nmaster_link_down_since_seconds:{since_s}"
        )
    };
    let status = match replica.state {
        State::Healthy => format!(
            "up\nmaster_last_io_seconds_ago:1\nmaster_sync_in_progress:0\nslave_repl_offset:{OFFSET}"
        ),
        State::OutOfSync => down(OFFSET, 5),
        State::NeverSynced => down(0, -1),
        State::DeadReplica | State::DeadFormerMaster => panic!("a dead node has no INFO"),
    };
    format!(
        "role:slave\nmaster_host:{}\nmaster_port:{}\nmaster_link_status:{status}\n",
        master.ip, master.port
    )
}
