//! The failures of game days. A number and a cluster decide everything, so a teammate gets the same one.

use redrill::Drill;
use redrill_sim::scenario::Cluster;
use redrill_sim::succession::quorum;
use toml::{Table, Value};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::lab::tours::{STORY_KEYS, has_replica, slowest_failover_ms};

/// In its steps, `MASTER` and `REPLICAS` are one shard, and `MOST` is a majority of the masters. `OTHERS` lacks only `MASTER`.
struct Kind {
    title: &'static str,
    /// It must be true for any cluster.
    lesson: &'static str,
    /// A step that looks harmless until the fault.
    trap: Option<&'static str>,
    fault: &'static str,
    /// In tenths of the node-timeout.
    lasts: Option<u32>,
    /// What many operators would do: its title and its step. Only a run says whether it is right.
    reflex: [&'static str; 2],
}

/// The other answers act so long after an ordinary failover would be over.
const REACTION_MS: u32 = 5000;

const HOST_IS_GONE: &str = "crash = MASTER\nhow = 'power-off'\nreturns = 'never'";

const KINDS: [Kind; 8] = [
    Kind {
        title: "The host of a master is gone",
        lesson: "A replica takes over by itself, soon after cluster-node-timeout. Wait for that, and leave the replicas running: they have the only copies.",
        trap: None,
        fault: HOST_IS_GONE,
        lasts: None,
        reflex: ["Restarting its replicas", "restart = REPLICAS"],
    },
    Kind {
        title: "A master pauses",
        lesson: "A pause that is shorter than cluster-node-timeout ends by itself, without a failover. A restart can only lose what the master has in memory.",
        trap: None,
        fault: "stall = MASTER\nhow = 'sigstop'",
        lasts: Some(8),
        reflex: ["Restarting that master", "restart = MASTER"],
    },
    Kind {
        title: "Most masters are killed",
        lesson: "An election needs most of the masters. Without them, CLUSTER FAILOVER TAKEOVER on the replicas keeps their data. A master that you start instead has only what was on its disk, and its replicas then copy that.",
        trap: None,
        fault: "crash = MOST",
        lasts: None,
        reflex: ["Starting these masters", "restart = MOST"],
    },
    Kind {
        title: "A master is killed while its replicas are down",
        lesson: "This shard has only what is on its disks, which is nothing without persistence. A replica that starts now has never reached its master, so it does not take over by itself. Start the node with the newest files. Without any, another master can take the slots.",
        trap: Some("crash = REPLICAS"),
        fault: "crash = MASTER",
        lasts: None,
        reflex: ["Starting the master", "restart = MASTER"],
    },
    Kind {
        title: "A master is killed, and its replicas have cluster-replica-no-failover",
        lesson: "Such a replica never takes over by itself. CLUSTER FAILOVER FORCE promotes it with its data. A master that you start instead has only what was on its disk.",
        trap: Some("run = 'CONFIG SET cluster-replica-no-failover yes'\non = REPLICAS"),
        fault: "crash = MASTER",
        lasts: None,
        reflex: ["Starting the master", "restart = MASTER"],
    },
    Kind {
        title: "A master gets too low a maxmemory",
        lesson: "A master that answers OOM is alive, so no replica takes over. The error names the setting to change.",
        trap: None,
        fault: "run = 'CONFIG SET maxmemory 1'\non = MASTER",
        lasts: None,
        reflex: [
            "Removing the limit",
            "run = 'CONFIG SET maxmemory 0'\non = MASTER",
        ],
    },
    Kind {
        title: "A master with min-replicas-to-write loses its replicas",
        lesson: "A master that answers NOREPLICAS is alive, so no failover helps. Start a replica, or lower min-replicas-to-write.",
        trap: Some("run = 'CONFIG SET min-replicas-to-write 1'\non = MASTER"),
        fault: "crash = REPLICAS",
        lasts: None,
        reflex: ["Starting the replicas", "restart = REPLICAS"],
    },
    Kind {
        title: "A master is cut off from the other nodes",
        lesson: "The other nodes replace it by themselves. Until it notices that it is alone, it takes writes that are then lost. WAIT or min-replicas-to-write limits that loss.",
        trap: None,
        fault: "partition = [MASTER, OTHERS]",
        lasts: Some(40),
        reflex: ["Restarting that master", "restart = MASTER"],
    },
];

#[derive(Clone)]
pub(super) struct Exercise {
    pub(super) title: &'static str,
    pub(super) lesson: &'static str,
    pub(super) text: String,
    pub(super) duration_ms: u32,
    pub(super) fault_ms: u32,
    /// The node that cannot be started after that.
    pub(super) gone: Option<String>,
    /// When the other answers act. An ordinary failover is over by then.
    pub(super) reacts_ms: u32,
    pub(super) reflex_title: &'static str,
    pub(super) text_with_reflex: String,
}

impl Exercise {
    /// The numbers 1 to 8 have all kinds, and so have 9 to 16, and so on.
    pub(super) fn draw(drill: &Drill, number: u32) -> Result<Self, String> {
        let index = number.wrapping_sub(1) as usize;
        let draw =
            |purpose: &str, seed: usize| xxh3_64_with_seed(purpose.as_bytes(), seed as u64) as u32;
        let mut kinds = KINDS.each_ref();
        kinds.sort_by_key(|kind| draw(kind.title, index / KINDS.len()));
        let kind = kinds[index % KINDS.len()];
        let scenario = drill.scenario();
        let masters = victims(&scenario.cluster, draw("victim", index) as usize)?;
        let roles = roles(&scenario.cluster, &masters);
        let step = |at_ms: u32, keys: &str| {
            let keys = roles.iter().fold(keys.to_owned(), |keys, (role, nodes)| {
                keys.replace(role, nodes)
            });
            format!("\n[[step]]\nat = \"{at_ms}ms\"\n{keys}\n")
        };
        let timeout_ms = u32::try_from(scenario.config.cluster_node_timeout_ms)
            .ok()
            .filter(|ms| *ms <= 120_000)
            .ok_or("a game needs a node-timeout of at most two minutes")?;
        let fault_ms = 5000 + draw("time", index) % 100 * 100;
        let duration_ms = 75_000 + 6 * timeout_ms;
        let reacts_ms = fault_ms + slowest_failover_ms(scenario) + REACTION_MS;
        let mut keys: Table = drill.keys();
        keys.retain(|key, _| !STORY_KEYS.contains(&key));
        keys.insert("duration".into(), format!("{duration_ms}ms").into());
        let mut text =
            format!("# Game {number} of the lab. To repeat its run, add --seed {number}.\n{keys}");
        text.extend(kind.trap.map(|trap| step(fault_ms - 1000, trap)));
        text += &step(fault_ms, kind.fault);
        text.extend(
            kind.lasts
                .map(|tenths| format!("for = \"{}ms\"\n", tenths * timeout_ms / 10)),
        );
        let [reflex_title, reflex] = kind.reflex;
        Ok(Self {
            title: kind.title,
            lesson: kind.lesson,
            text_with_reflex: text.clone() + &step(reacts_ms, reflex),
            text,
            duration_ms,
            reacts_ms,
            fault_ms,
            gone: (kind.fault == HOST_IS_GONE)
                .then(|| scenario.cluster.nodes[masters[0]].name.clone()),
            reflex_title,
        })
    }
}

/// All masters, those with a replica first.
fn victims(cluster: &Cluster, chance: usize) -> Result<Vec<usize>, &'static str> {
    let (mut masters, others): (Vec<_>, Vec<_>) = cluster
        .masters()
        .partition(|master| has_replica(cluster, *master));
    let first = chance
        .checked_rem(masters.len())
        .ok_or("a game needs a master that has a replica")?;
    masters.rotate_left(first);
    Ok([masters, others].concat())
}

/// Each placeholder with its nodes, as TOML.
fn roles(cluster: &Cluster, masters: &[usize]) -> [(&'static str, String); 4] {
    let nodes = &cluster.nodes;
    let victim = masters[0];
    let names = |is_in: &dyn Fn(usize) -> bool| {
        let own = (0..nodes.len()).filter(|node| is_in(*node));
        Value::from(
            own.map(|node| nodes[node].name.as_str())
                .collect::<Vec<_>>(),
        )
        .to_string()
    };
    [
        ("MASTER", names(&|node| node == victim)),
        (
            "REPLICAS",
            names(&|node| nodes[node].replica_of == Some(victim)),
        ),
        ("OTHERS", names(&|node| node != victim)),
        (
            "MOST",
            names(&|node| masters[..quorum(masters.len())].contains(&node)),
        ),
    ]
}
