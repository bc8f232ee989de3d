//! Draws a broken cluster: a drill of the hunt that stops at a random moment, and what goes wrong for good then.

use redrill::RealServers;
use redrill::hunt::{Hunt, Servers};
use redrill_node::Engine;
use redrill_sim::scenario::Scenario;
use redrill_testing::Dice;
use toml::{Table, Value};

use crate::case::{Case, Circumstances, DURATION, scenario};
use crate::evidence::Evidence;

/// Larger clusters break in the same ways, and their repairs take much longer to try.
const MOST_NODES: usize = 12;

impl Case {
    pub(crate) fn drawn(seed: u64, server: Option<&str>) -> Self {
        let servers = server.map(|path| RealServers::default().server(path).unwrap());
        let mut hunt = Hunt::new(Engine::ALL).in_servers(Servers::Released);
        if let Some(servers) = &servers {
            hunt = hunt.on(servers.clone()).unwrap();
        }
        let mut dice = Dice::new(seed);
        let drills = (0..).map(|draw: u64| {
            let drill = without_eviction(hunt.case(seed ^ draw << 48).drill, &mut dice);
            let healthy = scenario(&drill.to_string(), servers.as_ref());
            (drill, healthy)
        });
        let mut small = drills.filter(|(_, healthy)| healthy.cluster.nodes.len() <= MOST_NODES);
        let (mut drill, healthy) = small.next().unwrap();
        let timeout_ms = healthy.config.cluster_node_timeout_ms.unsigned_abs();
        let (mut steps, end_ms) = first_steps(&drill, &mut dice);
        let mut at_ms = end_ms;
        for _ in 0..dice.pick(&[0, 1, 1, 1, 2]) {
            let mut gap_ms = None;
            for part in trouble(&healthy, &mut dice) {
                match part {
                    Part::Step(step) => {
                        at_ms += gap_ms
                            .take()
                            .unwrap_or_else(|| dice.pick(&[10, 200, 2 * timeout_ms]));
                        steps.push(
                            format!("at = '{at_ms}ms'\noptional = true\n{step}")
                                .parse()
                                .unwrap(),
                        );
                    }
                    Part::Before(step) => {
                        steps.insert(0, format!("before = true\n{step}").parse().unwrap())
                    }
                    Part::Gap { ms } => gap_ms = Some(ms),
                    // A real server saves and loads in no simulated time.
                    Part::Set { table: "data", .. } if servers.is_some() => {}
                    Part::Set { table, key, value } => {
                        let table = drill.entry(table).or_insert(Table::new().into());
                        table
                            .as_table_mut()
                            .unwrap()
                            .insert(key.into(), value.into());
                    }
                }
            }
        }
        if dice.one_in(2) {
            let next_start = outdated_file(&drill, timeout_ms, &mut dice);
            drill.insert("next-start".into(), next_start.into());
        }
        let config = config_file(&drill);
        drill.insert("step".into(), steps.into());
        drill.insert("duration".into(), DURATION.into());
        let drill = drill.to_string();
        let delay_ms = dice.pick(&[timeout_ms, 3 * timeout_ms, 10 * timeout_ms, 80_000]);
        let nodes = healthy.cluster.nodes.len();
        // After a power loss, or in a restart of its service, most nodes can start.
        let is_able = dice.one_in(3);
        let hosts = (0..nodes).map(|_| dice.below(2)).collect();
        let at = Circumstances {
            seed,
            looks_at_ms: at_ms + delay_ms / 2 + dice.below(delay_ms as usize) as u64,
            evidence: dice.pick(&[Evidence::OneList, Evidence::Lists, Evidence::Live]),
            config: (!dice.one_in(3)).then_some(config),
            witness: dice.below(nodes),
            can_start: (0..nodes).map(|_| is_able || dice.one_in(2)).collect(),
            hesitates: dice.one_in(2),
            // A forgotten node may return after a minute.
            patience_ms: 65_000 + 10 * timeout_ms,
            hosts: if dice.one_in(3) { hosts } else { Vec::new() },
            is_memory_full: dice.one_in(4),
            keeps: None,
        };
        Self {
            scenario: scenario(&drill, servers.as_ref()),
            drill,
            at,
        }
    }
}

/// Keys must leave only by a mistake, and the operator must reach the nodes at their listed addresses. Few drills of
/// the hunt have an append-only file, but many clusters do.
fn without_eviction(mut drill: Table, dice: &mut Dice) -> Table {
    drill.remove("exam");
    let config = drill["config"].as_table_mut().unwrap();
    config
        .retain(|name, _| !name.starts_with("maxmemory") && name != "cluster-announce-client-ipv4");
    if dice.one_in(2) {
        config.insert("appendonly".into(), "yes".into());
    }
    drill
}

/// What `redis.conf` has instead of the running values, after a `CONFIG SET` without `CONFIG REWRITE`.
fn outdated_file(drill: &Table, timeout_ms: u64, dice: &mut Dice) -> Table {
    let appends = drill["config"].get("appendonly") == Some(&"yes".into());
    let mut file = Table::new();
    if !dice.one_in(5) {
        file.insert(
            "appendonly".into(),
            if appends { "no" } else { "yes" }.into(),
        );
    }
    if file.is_empty() || dice.one_in(4) {
        let longer_ms = (2 * timeout_ms).cast_signed();
        file.insert("cluster-node-timeout".into(), longer_ms.into());
    }
    file
}

/// Unlike a server, a drill saves no snapshots by default.
fn config_file(drill: &Table) -> String {
    let mut config = drill["config"].as_table().unwrap().clone();
    let next_start = drill.get("next-start").and_then(Value::as_table);
    config.extend(next_start.cloned().unwrap_or_default());
    let lines = config.iter().map(|(name, value)| match value {
        Value::String(text) => format!("{name} {text}\n"),
        number => format!("{name} {number}\n"),
    });
    let lines: String = lines.filter(|line| !line.contains("{node}")).collect();
    format!("cluster-enabled yes\nsave \"\"\n{lines}")
}

/// The steps up to a random one, and its time in ms. Half of the nodes that crash do not come back by themselves.
fn first_steps(drill: &Table, dice: &mut Dice) -> (Vec<Table>, u64) {
    let all = drill["step"].as_array().unwrap().iter();
    let all: Vec<Table> = all.filter_map(Value::as_table).cloned().collect();
    let at_ms = |step: &Table| step.get("at")?.as_str()?.strip_suffix("ms")?.parse().ok();
    let times: Vec<u64> = all.iter().filter_map(at_ms).chain([1000]).collect();
    let end_ms = dice.pick(&times).max(1000);
    let mut steps = all;
    steps.retain(|step| at_ms(step).is_none_or(|at_ms| at_ms <= end_ms));
    for step in &mut steps {
        let returns_changed = ["address", "disk", "engine", "while-forming"]
            .iter()
            .any(|key| step.contains_key(*key));
        if !returns_changed && dice.one_in(2) {
            step.remove("restart-after");
        }
    }
    (steps, end_ms)
}

/// A part of a trouble.
#[derive(Clone)]
enum Part {
    /// The keys of a step, without its time.
    Step(String),
    /// The same for a step before the first write.
    Before(String),
    /// The time until the next step. Otherwise that is drawn.
    Gap { ms: u64 },
    Set {
        table: &'static str,
        key: &'static str,
        value: &'static str,
    },
}

fn run(command: &str, on: &str) -> String {
    format!("run = '{command}'\non = '{on}'")
}

fn crash(nodes: &str) -> String {
    format!("crash = '{nodes}'")
}

fn restart(nodes: &str, how: &str) -> String {
    format!("crash = '{nodes}'\nrestart-after = '2s'\n{how}")
}

/// Failures and mistakes of operators that no cluster gets over by itself. The hunt avoids most of them.
fn trouble(healthy: &Scenario, dice: &mut Dice) -> Vec<Part> {
    if dice.one_in(8) {
        return of_master_without_replicas(healthy, dice);
    }
    if dice.one_in(3) {
        return of_copies(healthy, dice);
    }
    of_roles(healthy, dice)
        .into_iter()
        .map(Part::Step)
        .collect()
}

/// Its files are the only copy, so it is started without a look. Its snapshot is old.
fn of_master_without_replicas(healthy: &Scenario, dice: &mut Dice) -> Vec<Part> {
    let nodes = &healthy.cluster.nodes;
    let master = dice.pick(&Vec::from_iter(healthy.cluster.masters()));
    let replicas = nodes.iter().filter(|node| node.replica_of == Some(master));
    let mut parts = vec![Part::Step(run("SAVE", &nodes[master].name))];
    for replica in replicas {
        let forget = format!("CLUSTER FORGET {{id:{}}}", replica.name);
        parts.extend([crash(&replica.name), run(&forget, "all")].map(Part::Step));
    }
    parts.extend([
        Part::Gap { ms: 3000 },
        Part::Step(crash(&nodes[master].name)),
    ]);
    parts
}

/// These leave copies that are not what they seem to be.
fn of_copies(healthy: &Scenario, dice: &mut Dice) -> Vec<Part> {
    use Part::{Before, Gap, Set, Step};
    let nodes = &healthy.cluster.nodes;
    let masters: Vec<usize> = healthy.cluster.masters().collect();
    let master = dice.pick(&masters);
    let replicas = nodes.iter().filter(|node| node.replica_of == Some(master));
    let replicas: Vec<&str> = replicas.map(|node| node.name.as_str()).collect();
    let (all_replicas, master) = (replicas.join(","), &nodes[master].name);
    let both = format!("{master},{}", nodes[dice.pick(&masters)].name);
    let appends = Set {
        table: "config",
        key: "appendonly",
        value: "yes",
    };
    let frozen = vec![
        Step(format!(
            "stall = '{all_replicas}'\nhow = 'sigstop'\nfor = '12s'"
        )),
        Gap { ms: 1000 },
        Step(run("CLIENT KILL TYPE replica", master)),
        Gap {
            ms: dice.pick(&[3000, 8000]),
        },
        Step(crash(&both)),
        Gap { ms: 10_000 },
        Step(run("PING", &all_replicas)),
    ];
    let loading = vec![
        Set {
            table: "data",
            key: "size",
            value: "1GiB",
        },
        Set {
            table: "data",
            key: "save-speed",
            value: "10GB/s",
        },
        Set {
            table: "data",
            key: "load-speed",
            value: "100MB/s",
        },
        Step(format!("resync = '{all_replicas}'")),
        Gap {
            ms: dice.pick(&[8000, 12_000, 20_000]),
        },
        Step(crash(&both)),
    ];
    let mut power_loss = vec![
        Step(run("SAVE", dice.pick(&["masters", "replicas"]))),
        Gap { ms: 3000 },
        Step(run("SAVE", dice.pick(&["masters", "replicas"]))),
        Step(crash("all") + "\nhow = 'power-off'"),
    ];
    let first = dice.pick(&[None, None, Some(master.as_str()), Some(replicas[0])]);
    power_loss.extend(first.map(|node| Step(format!("restart = '{node}'"))));
    let back_with_old_data = vec![
        Step(run(dice.pick(&["SAVE", "PING"]), master)),
        Gap { ms: 3000 },
        Step(run("SAVE", &all_replicas)),
        Gap { ms: 10 },
        Step(format!("load = {{ factor = {} }}", dice.pick(&[0, 0, 1]))),
        Step(crash(&all_replicas)),
        Step(restart(master, "")),
    ];
    let only_a_snapshot = vec![
        appends,
        Before(run("CONFIG SET appendonly no", master)),
        Step(crash(&all_replicas)),
        Gap { ms: 3000 },
        Step(run("SAVE", master)),
        Step(crash(master)),
    ];
    // One shard needs its master, and the other one its replica.
    let different_heirs = vec![
        Set {
            table: "config",
            key: "appendonly",
            value: "no",
        },
        Step(crash(&all_replicas)),
        Gap { ms: 2000 },
        Step(run("SAVE", "masters")),
        Gap { ms: 4000 },
        Step(crash(&both)),
    ];
    dice.pick(&[
        frozen,
        loading,
        power_loss,
        back_with_old_data,
        only_a_snapshot,
        different_heirs,
    ])
}

fn of_roles(healthy: &Scenario, dice: &mut Dice) -> Vec<String> {
    let nodes = &healthy.cluster.nodes;
    let masters: Vec<usize> = healthy.cluster.masters().collect();
    let master = dice.pick(&masters);
    let replicas = nodes.iter().filter(|node| node.replica_of == Some(master));
    let replicas: Vec<&str> = replicas.map(|node| node.name.as_str()).collect();
    let replica = dice.pick(&replicas);
    let other = &nodes[dice.pick(&masters)].name;
    let (range, master) = (nodes[master].slots[0], &nodes[master].name);
    let slots = format!("{} {}", range.first, range.last.min(range.first + 999));
    let bar = run(
        "CONFIG SET cluster-replica-no-failover yes",
        &replicas.join(","),
    );
    let forget = run(&format!("CLUSTER FORGET {{id:{master}}}"), "all");
    let delete = format!("CLUSTER DELSLOTSRANGE {slots}");
    let open =
        |word: &str, peer: &str| format!("CLUSTER SETSLOT {} {word} {{id:{peer}}}", range.first);
    let both = format!("{master},{other}");
    dice.pick(&[
        vec![crash(&both)],
        vec![
            run("SAVE", replica),
            crash(replica),
            restart(master, "disk = 'empty'"),
        ],
        vec![
            run("SAVE", "all"),
            crash(master),
            crash(other),
            crash(replica),
        ],
        vec![crash(&format!("{master},{replica}"))],
        vec![bar.clone(), crash(master)],
        vec![crash(master), restart(replica, "")],
        vec![crash(master), forget.clone()],
        vec![bar, crash(master), forget.clone()],
        vec![forget.clone()],
        vec![
            run(&format!("CLUSTER FORGET {{id:{replica}}}"), "all"),
            crash(&both),
        ],
        vec![
            run(&format!("CLUSTER FORGET {{id:{replica}}}"), "all"),
            forget,
        ],
        vec![restart(&both, "disk = 'empty'")],
        vec![restart("all", "address = 'new'")],
        vec![run(&delete, "all")],
        vec![run(&delete, master)],
        vec![run(
            &format!(
                "CLUSTER DELSLOTSRANGE {} {}",
                range.last.saturating_sub(999),
                (range.last + 1000).min(16_383)
            ),
            "all",
        )],
        vec![
            run(
                &format!(
                    "CLUSTER DELSLOTSRANGE {} {}",
                    range.last.saturating_sub(999).max(range.first),
                    range.last
                ),
                master,
            ),
            run(
                &format!(
                    "CLUSTER DELSLOTSRANGE {} {}",
                    range.last + 1,
                    range.last + 1000
                ),
                "masters",
            ),
        ],
        vec![
            run(&open("IMPORTING", master), other),
            run(&open("MIGRATING", other), master),
            crash(master),
        ],
        vec![format!("cut = '{both}'")],
    ])
}
