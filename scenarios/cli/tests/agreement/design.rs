//! Draws a healthy cluster: its nodes, its settings, and how it was built.

/// An address for documentation, without its last number. Only simulated nodes have it.
use redrill_testing::Dice;

pub(crate) const NETWORK: &str = "192.0.2.";
pub(crate) const PORT: u16 = 6379;
const FIRST_HOST: usize = 11;

/// The default of `redis-server`. A drill has no save points unless it says so.
const SAVE_POINTS: &str = "3600 1 300 100 60 10000";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Build {
    Formed,
    Meet,
    /// The replicas came later, as with `redis-cli --cluster add-node`.
    ReplicasAdded,
    /// The same, but the first master got two, and the last one none. No replica migrates to a master that never had one.
    Lopsided,
    MasterWithoutSlots,
    EarlierFailover,
}

/// Nodes are numbered from 0, in the order of the drill.
#[derive(Clone, Debug)]
pub(crate) struct Shard {
    pub(crate) master: usize,
    pub(crate) replicas: Vec<usize>,
    pub(crate) first_slot: u16,
    last_slot: u16,
    /// A hash tag for its keys, in braces. Its slot is not the first one.
    pub(crate) tag: String,
}

#[derive(Debug)]
pub(crate) struct Design {
    pub(crate) build: Build,
    pub(crate) engine: &'static str,
    pub(crate) timeout_ms: u64,
    /// Those of `redis.conf`, besides the node-timeout.
    pub(crate) settings: Vec<(&'static str, &'static str)>,
    /// Whether a node returns from each restart without its files, as in a container without a volume.
    pub(crate) loses_files: bool,
    /// With the roles at the start of the run.
    pub(crate) shards: Vec<Shard>,
    pub(crate) node_count: usize,
}

pub(crate) fn name(node: usize) -> String {
    format!("n{}", host(node))
}

/// The last number of its IP address.
pub(crate) const fn host(node: usize) -> usize {
    FIRST_HOST + node
}

pub(crate) fn address(node: usize) -> String {
    format!("{NETWORK}{}:{PORT}", host(node))
}

pub(crate) fn step(at_ms: u64, keys: &str) -> String {
    format!("\n[[step]]\nat = '{at_ms}ms'\noptional = true\n{keys}\n")
}

/// The keys of a step that sends a command.
pub(crate) fn run(node: usize, command: &str) -> String {
    format!("run = {command:?}\non = '{}'", name(node))
}

impl Design {
    pub(crate) fn draw(dice: &mut Dice) -> Self {
        let build = dice.pick(&[
            Build::Formed,
            Build::Formed,
            Build::Formed,
            Build::Meet,
            Build::ReplicasAdded,
            Build::Lopsided,
            Build::MasterWithoutSlots,
            Build::EarlierFailover,
        ]);
        let masters = dice.pick(&[3, 3, 3, 3, 3, 3, 2, 4]);
        let mut replica_counts = vec![1; masters];
        if build == Build::Lopsided || dice.one_in(4) {
            replica_counts[0] = 2;
        }
        if build == Build::Lopsided {
            replica_counts[masters - 1] = 0;
        }
        let members = masters + replica_counts.iter().sum::<usize>();
        let short_timeout_ms = dice.pick(&[1000, 1000, 2000]);
        Self {
            build,
            engine: dice.pick(&["redis-7.0", "redis-7.0", "redis-8.8", "valkey-9.1"]),
            // The default makes each run several times as long.
            timeout_ms: if dice.one_in(16) {
                15_000
            } else {
                short_timeout_ms
            },
            settings: draw_settings(dice),
            loses_files: dice.one_in(8),
            shards: shards(&replica_counts),
            node_count: members + usize::from(build == Build::MasterWithoutSlots),
        }
    }

    pub(crate) fn setting(&self, wanted: &str) -> Option<&str> {
        let found = self.settings.iter().find(|(name, _)| *name == wanted);
        found.map(|(_, value)| *value)
    }

    /// A shard with the roles that it has once the cluster is built.
    pub(crate) fn built(&self, index: usize) -> Shard {
        let mut shard = self.shards[index].clone();
        if self.build == Build::EarlierFailover && index == 0 {
            std::mem::swap(&mut shard.master, &mut shard.replicas[0]);
        }
        shard
    }

    /// Clearly longer than the default validity factor lets a replica be without its master.
    pub(crate) const fn stale_after_ms(&self) -> u64 {
        20_000 + 12 * self.timeout_ms
    }

    pub(crate) fn redis_conf(&self) -> String {
        let mut text = format!(
            "cluster-enabled yes\ncluster-node-timeout {}\n",
            self.timeout_ms
        );
        for (name, value) in &self.settings {
            let value = if value.is_empty() { "\"\"" } else { value };
            text += &format!("{name} {value}\n");
        }
        text
    }

    /// The tables of a drill, with the steps that build the cluster.
    pub(crate) fn tables(&self) -> String {
        let mut text = format!("\n[config]\ncluster-node-timeout = {}\n", self.timeout_ms);
        if self.setting("save").is_none() {
            text += &format!("save = '{SAVE_POINTS}'\n");
        }
        for (name, value) in &self.settings {
            text += &format!("{name} = '{value}'\n");
        }
        if self.loses_files {
            text += "\n[next-start]\nfiles = 'lost'\n";
        }
        if self.build == Build::Meet {
            text += "\n[cluster]\nformation = 'meet'\n";
        }
        text.extend((0..self.node_count).map(|node| self.node_table(node)));
        if self.build == Build::EarlierFailover {
            text += &step(3000, &run(self.built(0).master, "CLUSTER FAILOVER"));
        }
        text
    }

    fn node_table(&self, node: usize) -> String {
        let head = format!(
            "\n[[cluster.node]]\nname = '{}'\naddress = '{}'\n",
            name(node),
            address(node)
        );
        if let Some(Shard {
            first_slot,
            last_slot,
            ..
        }) = self.shards.get(node)
        {
            return format!(
                "{head}slots = ['{first_slot}-{last_slot}']\nconfig-epoch = {}\n",
                node + 1
            );
        }
        let meet = |peer| {
            step(
                100,
                &run(node, &format!("CLUSTER MEET {{address:{}}}", name(peer))),
            )
        };
        let Some(shard) = self
            .shards
            .iter()
            .find(|shard| shard.replicas.contains(&node))
        else {
            return format!("{head}spare = true\n{}", meet(0));
        };
        let master = name(shard.master);
        if !matches!(self.build, Build::ReplicasAdded | Build::Lopsided) {
            return format!("{head}replica-of = '{master}'\n");
        }
        let replicate = step(
            3000,
            &run(node, &format!("CLUSTER REPLICATE {{id:{master}}}")),
        );
        format!("{head}spare = true\n{}{replicate}", meet(shard.master))
    }
}

fn draw_settings(dice: &mut Dice) -> Vec<(&'static str, &'static str)> {
    if dice.one_in(4) {
        return Vec::new();
    }
    // Each is set in one of so many clusters.
    let choices: [(&str, usize, &[&str]); 8] = [
        ("min-replicas-to-write", 3, &["1"]),
        ("min-replicas-max-lag", 3, &["0", "0", "3"]),
        ("cluster-replica-validity-factor", 4, &["0", "1"]),
        ("cluster-replica-no-failover", 8, &["yes"]),
        ("cluster-require-full-coverage", 4, &["no"]),
        ("appendonly", 2, &["yes"]),
        ("save", 3, &["", "", "3600 1"]),
        ("maxmemory", 6, &["8mb"]),
    ];
    let mut drawn = Vec::new();
    for (name, rarity, values) in choices {
        if dice.one_in(rarity) {
            drawn.push((name, dice.pick(values)));
        }
    }
    drawn
}

fn shards(replica_counts: &[usize]) -> Vec<Shard> {
    let masters = replica_counts.len();
    let mut unused = masters..;
    let start = |shard| (shard * redrill_node::SLOT_COUNT / masters) as u16;
    let shard = |master| {
        let slots = start(master) + 1..start(master + 1);
        let mut tags = ('a'..='z').map(|letter| format!("{{{letter}}}"));
        Shard {
            master,
            replicas: unused.by_ref().take(replica_counts[master]).collect(),
            first_slot: start(master),
            last_slot: slots.end - 1,
            tag: tags
                .find(|tag| slots.contains(&redrill_node::key_slot(tag.as_bytes())))
                .unwrap(),
        }
    };
    (0..masters).map(shard).collect()
}
