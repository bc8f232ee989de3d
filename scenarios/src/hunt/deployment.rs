//! What deployed clusters have, and the simplest cluster lacks.
//!
//! None of this changes how the protocol works. But each changes what a judge can see: keys vanish without a fault, nodes
//! return with old files, and tables show other addresses than packets. A judge that is wrong about one of them raises a
//! false alarm in the cluster of a user, so random drills must meet it first.

use proptest::prelude::*;
use proptest::sample::select;
use redrill_node::{Config, Engine};
use toml::{Table, Value};

use super::generate::{ms, table};

/// One property of a deployment.
#[derive(Clone, Copy, Debug)]
pub(super) enum Trait {
    /// A cache with this `maxmemory-policy`, which is full after about ten seconds.
    Eviction(&'static str),
    Expiry(&'static str),
    SavePoints(&'static str),
    Password,
    /// Nodes redirect clients by name.
    HostNames,
    /// The same, and `CLUSTER NODES` shows an address at which no node listens, as behind a load balancer.
    ClientAddress,
    /// An operator gives this config epoch and all slots to a spare node that never joins the cluster.
    SecondCluster(u8),
}

/// About half of all drills have none.
pub(super) fn traits() -> impl Strategy<Value = Vec<Trait>> {
    let policy = select(vec!["allkeys-lru", "allkeys-random", "allkeys-lfu"]);
    let ttl = select(vec!["300ms", "3s", "1h"]);
    // The default of `redis-server` saves only at a shutdown within a drill.
    let points = select(vec!["3600 1 300 100 60 10000", "2 1", "5 20"]);
    let names = select(vec![Trait::HostNames, Trait::ClientAddress]);
    let all = [
        (0.05, policy.prop_map(Trait::Eviction).boxed()),
        (0.1, ttl.prop_map(Trait::Expiry).boxed()),
        (0.2, points.prop_map(Trait::SavePoints).boxed()),
        (0.15, Just(Trait::Password).boxed()),
        (0.15, names.boxed()),
        (0.05, (1..=3_u8).prop_map(Trait::SecondCluster).boxed()),
    ];
    let all = all.map(|(share, one)| prop::option::weighted(share, one));
    all.prop_map(|drawn| drawn.into_iter().flatten().collect())
}

impl Trait {
    pub(super) fn add_to(self, drill: &mut Table, engine: Engine) {
        let mut set = |part: &str, key: &str, value: Value| {
            if let Some(Value::Table(part)) = drill.get_mut(part) {
                part.insert(key.to_owned(), value);
            }
        };
        match self {
            Self::Eviction(policy) => {
                // An empty real server needs up to 3 MB.
                set("config", "maxmemory", "5mb".into());
                // It counts too, and Valkey's default would leave no room for keys.
                set("config", "repl-backlog-size", "1mb".into());
                set("config", "maxmemory-policy", policy.into());
                let clients = table([("per-master", 1.into()), ("rate", "10/s".into())]);
                set("workload", "clients", clients.into());
                set("workload", "keys", "unique".into());
                set("workload", "value-size", 50_000.into());
            }
            Self::Expiry(ttl) => set("workload", "ttl", ttl.into()),
            Self::SavePoints(points) => set("config", "save", points.into()),
            Self::Password => {
                set("config", "requirepass", "password-1".into());
                set("config", "masterauth", "password-1".into());
            }
            Self::HostNames | Self::ClientAddress => {
                let has = |name| Config::directive(name).is_some_and(|it| it.is_in(engine));
                let (name, address) = ("cluster-announce-hostname", "cluster-announce-client-ipv4");
                if has(name) {
                    set("config", name, "{node}.redis.example".into());
                    set(
                        "config",
                        "cluster-preferred-endpoint-type",
                        "hostname".into(),
                    );
                }
                if matches!(self, Self::ClientAddress) && has(address) {
                    set("config", address, "127.0.0.99".into());
                }
            }
            Self::SecondCluster(epoch) => add_second_cluster(drill, epoch),
        }
    }
}

pub(super) const TAKES_ALL_SLOTS: &str = "CLUSTER ADDSLOTSRANGE 0 16383";

/// The node of the second cluster, if the drill has one.
pub(super) fn second_cluster(drill: &Table) -> Option<String> {
    let founds = |it: &Table| it.get("run").and_then(Value::as_str) == Some(TAKES_ALL_SLOTS);
    let step = super::steps::of(drill).into_iter().find(founds)?;
    Some(step.get("on")?.as_str()?.to_owned())
}

/// No other step knows its node.
fn add_second_cluster(drill: &mut Table, epoch: u8) {
    let Some(Value::Table(cluster)) = drill.get_mut("cluster") else {
        return;
    };
    let name = if let Some(Value::Array(nodes)) = cluster.get_mut("node") {
        let address = format!("10.0.0.{}:6379", nodes.len() + 1);
        let node = [
            ("name", "alone".into()),
            ("address", address.into()),
            ("spare", true.into()),
        ];
        nodes.push(table(node).into());
        "alone".to_owned()
    } else {
        let spares = cluster.get("spares").and_then(Value::as_integer);
        let spares = spares.unwrap_or(0) + 1;
        cluster.insert("spares".into(), spares.into());
        format!("s{spares}")
    };
    let commands = [
        (200, format!("CLUSTER SET-CONFIG-EPOCH {epoch}")),
        (300, TAKES_ALL_SLOTS.to_owned()),
    ];
    let steps = commands.map(|(at_ms, command)| {
        Value::Table(table([
            ("at", ms(at_ms)),
            ("run", command.into()),
            ("on", name.clone().into()),
            ("optional", true.into()),
        ]))
    });
    if let Some(Value::Array(all)) = drill.get_mut("step") {
        all.extend(steps);
    }
}
