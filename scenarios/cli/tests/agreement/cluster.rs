//! The simulated cluster, as a client sees it: we only send commands and let time pass.

use std::sync::LazyLock;

use redrill::{Drill, RealServers};
use redrill_node::Reply;
use redrill_sim::live::{Controls, Progress, Setup, run_steered};
use redrill_sim::scenario::{NodeSpec, Selector, Step, StepAction, Trigger};

use crate::case::Case;
use crate::design::{Shard, address, name};

static SERVERS: LazyLock<Option<RealServers>> = LazyLock::new(|| {
    let path = std::env::var("AGREEMENT_SERVER").ok()?;
    Some(RealServers::default().server(&path).unwrap())
});

const MOST_REDIRECTS: usize = 3;

pub(crate) struct Cluster<'c, 'a> {
    case: &'c Case,
    controls: Controls<'a>,
    start_us: u64,
    /// In the order of the run, which has masters without slots before the replicas.
    nodes: &'c [NodeSpec],
}

pub(crate) fn drill(case: &Case) -> String {
    if SERVERS.is_some() {
        return case.drill();
    }
    format!("engine = '{}'\n{}", case.design.engine, case.drill())
}

/// Runs the drill of the case with further tables, for as long as `operate` takes. A step changes nothing before its
/// time, so all these runs have the same past.
pub(crate) fn steer<T>(
    case: &Case,
    further: &str,
    mut operate: impl FnMut(&mut Cluster<'_, '_>) -> T,
) -> T {
    let drill = Drill::parse(&(drill(case) + further)).and_then(|drill| match &*SERVERS {
        Some(servers) => drill.servers(servers.clone()),
        None => Ok(drill),
    });
    let mut scenario = drill
        .unwrap_or_else(|invalid| panic!("{invalid}"))
        .scenario()
        .clone();
    scenario.workload.clients.clear();
    let mut result = None;
    let setup = Setup::fastest(&scenario);
    let run = run_steered(&scenario, case.seed, &setup, &mut |mut controls| {
        if !controls.form() {
            return controls.finish();
        }
        let mut cluster = Cluster {
            case,
            start_us: controls.now_us(),
            nodes: &scenario.cluster.nodes,
            controls,
        };
        result = Some(operate(&mut cluster));
        cluster.controls.abort()
    });
    result.unwrap_or_else(|| panic!("the run has failed: {:?}", run.err()))
}

impl Cluster<'_, '_> {
    pub(crate) fn now_ms(&self) -> u64 {
        (self.controls.now_us() - self.start_us) / 1000
    }

    pub(crate) fn advance_to(&mut self, ms: u64) {
        self.controls.advance_to(self.start_us + ms * 1000);
        assert!(self.controls.is_in_drill(), "the run has ended by itself");
    }

    /// The words of the reply. An error is that of the server, or says why there was no reply.
    pub(crate) fn ask(&mut self, node: usize, command: &str) -> Result<Vec<String>, String> {
        let number = self
            .nodes
            .iter()
            .position(|spec| spec.name == name(node))
            .unwrap();
        self.controls
            .address(number as u16)
            .ok_or("Connection refused")?;
        let step = self.controls.add_step(Step {
            trigger: Trigger::At {
                at_us: self.controls.now_us() - self.start_us,
                jitter_us: 0,
            },
            action: StepAction::Run {
                command: command.to_owned(),
                on: Selector::Name(name(node)),
            },
            lasts_us: None,
            expectation: None,
            optional: true,
            while_forming: false,
            line: 0,
            number: None,
        });
        while self.controls.progress(step) != Progress::Over && self.controls.is_in_drill() {
            self.controls.tick();
        }
        let answer = self.controls.take_answer(step).ok_or("no reply")?;
        match answer.reply.ok_or(answer.text)? {
            Reply::Error(error) => Err(error.into_owned()),
            reply => Ok(words(reply)),
        }
    }

    /// The keys of a shard on a node that have this after their hash tag.
    pub(crate) fn count_keys(&mut self, node: usize, shard: &Shard, prefix: &str) -> usize {
        let keys = self.ask(node, "KEYS *").unwrap();
        let start = format!("{}{prefix}", shard.tag);
        keys.iter().filter(|key| key.starts_with(&start)).count()
    }

    pub(crate) fn is_master(&mut self, node: usize) -> bool {
        self.ask(node, "ROLE").is_ok_and(|role| role[0] == "master")
    }

    /// The nodes from which a client can start: members that run, and are not cut off.
    pub(crate) fn entries(&mut self) -> Vec<usize> {
        let mut nodes = self.reachable();
        nodes.retain(|node| {
            let list = self.ask(*node, "CLUSTER NODES");
            list.is_ok_and(|list| list.concat().lines().count() > 1)
        });
        nodes
    }

    fn reachable(&self) -> Vec<usize> {
        let cut_off = self.case.damage.cut_off(&self.case.design);
        let nodes = 0..self.case.design.node_count;
        nodes.filter(|node| !cut_off.contains(node)).collect()
    }

    /// Follows redirects, and returns the node that has taken the write.
    pub(crate) fn write(&mut self, entry: usize, shard: &Shard) -> Result<usize, String> {
        let mut node = entry;
        for _ in 0..MOST_REDIRECTS {
            let Err(error) = self.ask(node, &format!("SET {}probe x", shard.tag)) else {
                return Ok(node);
            };
            let is_target =
                |next: &usize| error.starts_with("MOVED") && error.ends_with(&address(*next));
            node = self.reachable().into_iter().find(is_target).ok_or(error)?;
        }
        Err("too many redirects".to_owned())
    }

    /// The master of each shard, if all of them take writes from some client.
    pub(crate) fn writable_masters(&mut self) -> Option<Vec<usize>> {
        let (case, entries) = (self.case, self.reachable());
        let master = |shard| {
            entries
                .iter()
                .find_map(|entry| self.write(*entry, shard).ok())
        };
        case.design.shards.iter().map(master).collect()
    }
}

pub(crate) fn words(reply: Reply) -> Vec<String> {
    match reply {
        Reply::Array(items) | Reply::Set(items) => items.into_iter().flat_map(words).collect(),
        Reply::Map(pairs) => pairs
            .into_iter()
            .flat_map(<[Reply; 2]>::from)
            .flat_map(words)
            .collect(),
        Reply::Bulk(bytes) => vec![String::from_utf8_lossy(&bytes).into_owned()],
        Reply::Formatted(_, bytes) => vec![String::from_utf8_lossy(&bytes).into_owned()],
        Reply::Simple(text) => vec![text.into_owned()],
        Reply::Verbatim(text) => vec![text],
        Reply::Integer(number) => vec![number.to_string()],
        Reply::Nil => vec![String::new()],
        other => panic!("no command of this test has the reply {other:?}"),
    }
}
