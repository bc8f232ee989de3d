//! Two rules say why no replica takes over: the `State` for one moment, and the history of a run for a span of time. If
//! nothing changes during that span, they must agree.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;
use redrill::Drill;
use redrill_reports::measures::{Because, Measures};
use redrill_sim::judge::cluster_state::{Obstacle, State, Unfit};
use redrill_sim::succession::Refusal;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Replica {
    Fit,
    Dead,
    NoFailover,
}

#[derive(Clone, Debug)]
struct Shard {
    is_dead: bool,
    replicas: Vec<Replica>,
}

fn shard() -> impl Strategy<Value = Shard> {
    let replica = prop::sample::select(&[Replica::Fit, Replica::Dead, Replica::NoFailover][..]);
    (prop::bool::weighted(0.2), vec(replica, 0..3))
        .prop_map(|(is_dead, replicas)| Shard { is_dead, replicas })
}

/// The first master always dies. Returns the text, and the names of all nodes that die with it.
fn drill(shards: &[Shard]) -> (String, Vec<String>) {
    let (mut nodes, mut settings, mut dead) = (Vec::new(), String::new(), Vec::new());
    for (index, shard) in shards.iter().enumerate() {
        let [first, end] = [index, index + 1].map(|border| 16384 * border / shards.len());
        let master = format!("m{index}");
        nodes.push(format!(
            "{{ name = '{master}', address = '192.0.2.{}:7000', slots = '{first}-{}' }}",
            index + 1,
            end - 1
        ));
        for (number, replica) in shard.replicas.iter().enumerate() {
            let name = format!("r{index}-{number}");
            nodes.push(format!(
                "{{ name = '{name}', address = '192.0.2.{}:7001', replica-of = '{master}' }}",
                100 + 10 * index + number
            ));
            match replica {
                Replica::Fit => {}
                Replica::Dead => dead.push(name),
                Replica::NoFailover => {
                    settings += &format!("config.{name}.cluster-replica-no-failover = 'yes'\n")
                }
            }
        }
        if shard.is_dead || index == 0 {
            dead.push(master);
        }
    }
    let text = format!(
        "duration = '15s'\nworkload.clients = {{ count = 1, rate = '5/s' }}\ncluster.node = [{}]\n\
         config.cluster-node-timeout = 1000\nconfig.cluster-allow-replica-migration = 'no'\n{settings}\
         step = [{{ at = '1s', crash = {dead:?}, expect = 'any' }}]",
        nodes.join(", ")
    );
    (text, dead)
}

const OBSTACLES: [Because; 4] = [
    Because::NoQuorum,
    Because::NoReplica,
    Because::ReplicaAbsent,
    Because::NoFailover,
];

/// In the words of a story.
fn causes(obstacle: &Obstacle) -> BTreeSet<Because> {
    let of_replica = |(_, unfit): &(usize, Unfit)| match unfit {
        Unfit::Barred(Refusal::NotAllowed) => Because::NoFailover,
        other => panic!("no drill here has {other:?}"),
    };
    match obstacle {
        Obstacle::NoQuorum(_) => [Because::NoQuorum].into(),
        Obstacle::NoReplica => [Because::NoReplica].into(),
        Obstacle::ReplicasLost => [Because::ReplicaAbsent].into(),
        Obstacle::ReplicasUnfit(replicas) => replicas.iter().map(of_replica).collect(),
        Obstacle::VotesRefused => panic!("no drill here has a master that is forgotten"),
    }
}

fn told(measures: &Measures, shard: &str) -> BTreeSet<Because> {
    let is_own = |outage: &usize| measures.outages[*outage].shard == shard;
    let stories = measures
        .stories
        .iter()
        .filter(|story| story.outages.iter().any(is_own));
    let events = stories.flat_map(|story| &story.events);
    events
        .flat_map(|event| event.because.iter().copied())
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn a_story_names_an_obstacle_that_the_state_has_too(shards in vec(shard(), 2..6), seed in 0..1000_u64) {
        let (text, dead) = drill(&shards);
        let drill = Drill::parse(&text).unwrap().seed(seed);
        let nodes = &drill.scenario().cluster.nodes;
        let state = State::at_start(drill.scenario()).without((0..nodes.len()).filter(|node| dead.contains(&nodes[*node].name)));
        let summary = drill.simulate(&|_| ()).unwrap().summary;
        let measures = summary.runs[0].measures.as_ref().unwrap();
        for master in state.lost_owners() {
            let name = &nodes[master].name;
            let is_replaced = measures.failovers.iter().any(|failover| failover.node == *name && failover.won_ms < 14_000.0);
            prop_assert_eq!(is_replaced, state.takeover(master).unwrap().is_ok(), "{}\n{}", name, text);
            // Without votes and without heirs, either is a true reason.
            let obstacles = [state.lack_of_votes(master), state.lack_of_heirs(master)];
            let mut reasons = obstacles.iter().flatten().flatten().map(causes);
            let told = told(measures, name);
            let mut true_ones = BTreeSet::from_iter(reasons.clone().flatten());
            // Beside a replica that runs, the state does not count a dead one as an obstacle.
            let has_dead_replica = nodes.iter().any(|node| node.replica_of == Some(master) && dead.contains(&node.name));
            true_ones.extend(has_dead_replica.then_some(Because::ReplicaAbsent));
            let mut false_ones = OBSTACLES.iter().filter(|cause| !true_ones.contains(cause));
            prop_assert!(!false_ones.any(|cause| told.contains(cause)), "{name}: {obstacles:?}, {told:?}\n{text}");
            prop_assert!(is_replaced || reasons.any(|reason| reason.is_subset(&told)), "{name}: {obstacles:?}, {told:?}\n{text}");
        }
    }
}
