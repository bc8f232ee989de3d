//! The roles that pods get when their cluster is created, for a file without a list of nodes.

use std::fmt::Write;
use std::net::SocketAddr;

use indexmap::IndexMap;
use redrill_node::Address;
use redrill_sim::limits::NODES;
use serde_json::Value;

use super::directives::Directives;
use super::object::Fields;
use super::pods::{Pod, command_line};
use super::{Problem, access};
use redrill::drill::even_slots;

/// Indexes of pods: each master, followed by its replicas.
pub(crate) struct Shards {
    pub(crate) shards: Vec<Vec<usize>>,
    /// The words after "as".
    pub(crate) how: String,
}

pub(crate) fn shards(pods: &[Pod<'_>]) -> Result<Shards, Problem> {
    let mut sets: IndexMap<_, Vec<usize>> = IndexMap::new();
    for (index, pod) in pods.iter().enumerate().filter(|it| it.1.is_server()) {
        sets.entry((pod.namespace, pod.owner))
            .or_default()
            .push(index);
    }
    let mut sets = Vec::from_iter(sets.into_values());
    if sets.iter().any(|it| shows_cluster(&pods[it[0]])) {
        sets.retain(|it| shows_cluster(&pods[it[0]]));
    } else if pods.iter().any(runs_sentinel) {
        return Err(Problem::Sentinel);
    } else if !sets.is_empty() && sets.iter().all(|set| is_standalone(&pods[set[0]])) {
        return Err(Problem::NoClusterMode);
    } else if sets.iter().any(|it| pods[it[0]].owner.is_some()) {
        sets.retain(|it| pods[it[0]].owner.is_some());
    }
    let count: usize = sets.iter().map(Vec::len).sum();
    if count < 3 || count as u64 > NODES.most {
        return Err(Problem::Servers(count));
    }
    let name = |set: &[usize]| pods[set[0]].owner.unwrap_or_default();
    let stem = |set: &[usize]| {
        (
            pods[set[0]].namespace,
            name(set).trim_end_matches(|it: char| it.is_ascii_digit()),
        )
    };
    let (shards, how) = match &sets[..] {
        [only] => {
            let replicas = replicas(&pods[only[0]])
                .unwrap_or(1)
                .min(only.len() / 3 - 1);
            (
                as_redis_cli(only, replicas),
                format!("redis-cli --cluster create --cluster-replicas {replicas} gives them"),
            )
        }
        [followers, leaders]
            if name(leaders)
                .strip_suffix("leader")
                .is_some_and(|it| name(followers) == format!("{it}follower")) =>
        {
            let shard = |(index, leader): (usize, &usize)| {
                [leader]
                    .into_iter()
                    .chain(followers.iter().skip(index).step_by(leaders.len()))
                    .copied()
                    .collect()
            };
            (
                leaders.iter().enumerate().map(shard).collect(),
                "the names leader and follower say".to_owned(),
            )
        }
        [first, _, _, ..]
            if sets
                .iter()
                .all(|it| stem(it) == stem(first) && it.len() == first.len()) =>
        {
            (
                sets.clone(),
                "if each StatefulSet were a shard, with pod 0 as its master".to_owned(),
            )
        }
        _ => return Err(Problem::SeveralSets(sets.len())),
    };
    Ok(Shards { shards, how })
}

/// Whether its manifest shows that it is not a single server.
fn shows_cluster(pod: &Pod<'_>) -> bool {
    let has_bus = |it: &Value| it.number("containerPort") == Some(16379);
    Directives::of(pod).get("cluster-enabled") == Some("yes")
        || command_line(pod.container)
            .join(" ")
            .contains("cluster-enabled yes")
        || pod.container.list("ports").iter().any(has_bus)
        || pod.container.text("image").contains("-cluster")
        || pod.variable("SETUP_MODE") == Some("cluster")
}

fn runs_sentinel(pod: &Pod<'_>) -> bool {
    pod.object.list("spec.containers").iter().any(|container| {
        let command = command_line(container).concat();
        container.text("name").contains("sentinel") || command.contains("-sentinel")
    })
}

fn is_standalone(pod: &Pod<'_>) -> bool {
    let directives = Directives::of(pod);
    directives.has_default("cluster-enabled") || directives.written("cluster-enabled") == Some("no")
}

/// The number in the script or the Job that creates the cluster.
fn replicas(pod: &Pod<'_>) -> Option<usize> {
    let jobs = pod
        .objects
        .iter()
        .filter(|it| it.is("Job") && it.is_in(pod.namespace));
    let containers = [pod.container]
        .into_iter()
        .chain(jobs.flat_map(|it| it.list("spec.template.spec.containers")));
    let in_scripts = containers
        .map(|it| command_line(it).join(" "))
        .find_map(|script| {
            let rest = ["_CLUSTER_REPLICAS=", "--cluster-replicas "]
                .iter()
                .find_map(|it| script.split(it).nth(1))?;
            rest.trim_start_matches(['"', '\''])
                .split(|it: char| !it.is_ascii_digit())
                .next()?
                .parse()
                .ok()
        });
    in_scripts.or_else(|| pod.server_variable("CLUSTER_REPLICAS")?.parse().ok())
}

/// `clusterManagerCommandCreate`, for nodes with different addresses. It moves the first replica to the end.
fn as_redis_cli(pods: &[usize], replicas: usize) -> Vec<Vec<usize>> {
    let (masters, rest) = pods.split_at(pods.len() / (replicas + 1));
    let mut rest = rest.iter().skip(1).chain(rest.first()).copied();
    let shard =
        |master: &usize| Vec::from_iter([*master].into_iter().chain(rest.by_ref().take(replicas)));
    let mut shards = Vec::from_iter(masters.iter().map(shard));
    for (index, extra) in rest.enumerate() {
        shards[index % masters.len()].push(extra);
    }
    shards
}

/// What `CLUSTER NODES` would print. The ids are invented.
pub(crate) fn list(shards: &[Vec<usize>], pods: &[Pod<'_>]) -> String {
    let mut text = String::new();
    for ((shard, slots), epoch) in shards.iter().zip(even_slots(shards.len())).zip(1..) {
        for index in shard {
            let pod = &pods[*index];
            let port = access::port(pod, &Directives::of(pod));
            let address = pod.ips().first().map_or_else(
                || format!(":{port}"),
                |ip| SocketAddr::new(*ip, port).to_string(),
            );
            let (role, slots) = match *index == shard[0] {
                true => ("master -".to_owned(), format!(" {slots}")),
                false => (format!("slave {:040x}", shard[0] + 1), String::new()),
            };
            let (address, bus) = (
                address.replace(['[', ']'], ""),
                port.saturating_add(Address::BUS_PORT_OFFSET),
            );
            let _ = writeln!(
                text,
                "{:040x} {address}@{bus} {role} 0 0 {epoch} connected{slots}",
                index + 1
            );
        }
    }
    text
}
