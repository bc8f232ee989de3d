//! Applies changes to a cluster under load, and reads the cluster that results from the nodes of that run.

use std::net::{IpAddr, Ipv4Addr};

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::measures::Exposure;
use redrill_reports::rehearsal::Loss;
use redrill_reports::text::rough_time;
use redrill_sim::dead_ends::unwritable;
use redrill_sim::fault::Settling;
use redrill_sim::judge::cluster_state::Stop;
use redrill_sim::scenario::{NodeSpec, Scenario, passwords};
use redrill_sim::state::ClusterState;
use redrill_sim::trace::NodeInfo;
use redrill_sim::words::list;

use super::{NOTICED_MS, Seen, Trial, loaded, pod_keys, preload};
use crate::advice::change::{Act, Change, Work};
use crate::advice::rules::next_start::without_differences;
use crate::drill::written::NewDrill;
use crate::drill::{Condition, Trouble};
use crate::layout::logins::locked_out;
use crate::layout::{Layout, Nodes};

/// A change as a drill.
#[derive(Clone, Debug)]
pub struct Application {
    change: Change,
    /// Whether a node has restarted before we came. What it has kept is for the reader to check.
    has_unknown_past: bool,
    /// The cluster with the new nodes as spare ones, and without what a person has repaired by hand.
    pub layout: Layout,
    pub drill: NewDrill,
    pub scenario: Scenario,
}

/// A change that has worked in all its runs.
#[derive(Clone, Debug)]
pub struct Applied {
    pub after: Layout,
    /// The greatest of each.
    pub cost: Cost,
}

#[derive(Clone, Debug)]
pub struct Cost {
    pub took_ms: f64,
    /// `None` if the cluster was down before.
    stop_ms: Option<f64>,
    exposure: Exposure,
    pub loss: Loss,
}

/// The time within which a change must be done.
pub fn limit_us(scenario: &Scenario, change: &Change) -> u64 {
    let steps = change.all_steps();
    let each = steps.iter().map(|step| step.longest_us(scenario));
    Settling::longest_us(scenario) + 10_000_000 + each.sum::<u64>()
}

impl Application {
    /// # Errors
    /// Why the drill is invalid.
    pub fn new(before: &Layout, change: &Change) -> Result<Self, String> {
        let layout = prepared(before, change)?;
        let running = layout.running();
        let (first, steps) = change.steps(layout.name(*running.first().ok_or("no node runs")?));
        let mut drill = loaded(&layout, limit_us(&layout.scenario, change), &[])
            .set("question", "What does it cost to apply the plan?");
        // Without this limit, a run whose writes fail before its first step is inconclusive.
        if layout
            .state()
            .stopped_by(Stop::TooFewReplicas)
            .next()
            .is_some()
        {
            drill = drill.set("expect.failed-operations", "max <= 100%");
        }
        let drill = steps
            .into_iter()
            .fold(
                drill.step(first.at("2s").set("jitter", "1s")),
                NewDrill::step,
            )
            .step(preload());
        let scenario = layout.scenario_of("plan", &drill)?;
        Ok(Self {
            change: change.clone(),
            has_unknown_past: change.has_guess()
                || before
                    .troubles
                    .iter()
                    .any(|it| it.condition == Some(Condition::Replaced)),
            layout,
            drill,
            scenario,
        })
    }

    /// # Errors
    /// Why the change has not worked.
    pub fn result(&self, trials: &[Trial]) -> Result<Applied, Sentence> {
        let seen = trials.iter().map(worked).collect::<Result<Vec<_>, _>>()?;
        let each = seen
            .iter()
            .map(|it| self.after(it))
            .collect::<Result<Vec<_>, _>>()
            .map_err(|_| "it left a cluster that no drill can describe")?;
        let after = each.first().ok_or("it was interrupted")?;
        if each.iter().any(|it| it.text() != after.text()) {
            return Err("the roles that it leaves differ from run to run".into());
        }
        let most = |of: fn(&Seen) -> f64| seen.iter().map(|it| of(it)).fold(0.0, f64::max);
        let was_down = self
            .layout
            .masters()
            .into_iter()
            .any(|it| !self.layout.runs(it))
            || trials
                .iter()
                .flat_map(|it| &it.summary.measures)
                .flat_map(|it| &it.outages)
                .any(|it| it.from_ms <= 0.0);
        let cost = Cost {
            took_ms: most(|it| it.took_ms),
            stop_ms: (!was_down).then(|| most(|it| it.stop_ms)),
            exposure: Exposure {
                most_at_once: seen
                    .iter()
                    .map(|run| run.exposure.most_at_once)
                    .fold(0, usize::max),
                longest_ms: most(|run| run.exposure.longest_ms),
            },
            loss: match self.has_unknown_past {
                true => Loss::Unknown,
                false => seen.iter().map(|it| it.loss).fold(Loss::Nothing, Loss::max),
            },
        };
        Ok(Applied {
            after: after.clone(),
            cost,
        })
    }

    fn after(&self, seen: &Seen) -> Result<Layout, String> {
        let is_forgotten = |name: &str| {
            self.change
                .acts()
                .any(|it| matches!(it.1, Act::Forget { name: old, .. } if old == name))
        };
        let mut after = self.layout.with_nodes(|nodes| {
            take_roles(nodes, &seen.at_end, &seen.nodes);
            for ((spec, trouble), at_end) in nodes.iter_mut().zip(&seen.at_end.nodes) {
                trouble.lacks_address |= seen.moved.contains(&spec.name);
                if at_end.is_none() && is_forgotten(&spec.name) {
                    spec.name.clear();
                }
            }
        })?;
        for (name, value) in settings(&self.change).collect::<indexmap::IndexSet<_>>() {
            after = after.with_setting(None, name, value)?;
        }
        for (name, act) in self.change.acts() {
            if let Act::SetPassword { password, .. } = act {
                after =
                    after.with_setting(Some(name), "masterauth", &passwords::unquoted(password))?;
            }
        }
        if !self.change.keeps.is_empty() {
            after = without_differences(&after, &self.change.keeps)?;
        }
        with_patches(after.with_hosts(&seen.hosts)?, &self.change)
    }
}

/// The cluster as if its pods had what a change gives them. Nothing runs.
pub fn as_if(layout: &Layout, change: &Change) -> Result<Layout, String> {
    with_patches(prepared(layout, change)?, change)
}

fn with_patches(mut layout: Layout, change: &Change) -> Result<Layout, String> {
    for (node, act) in change.acts() {
        if let Act::Pod(act) = act {
            layout = pod_keys::finish(&layout, node, act)?;
        }
    }
    Ok(layout)
}

fn worked(trial: &Trial) -> Result<&Seen, Sentence> {
    let seen = trial.seen.as_ref().ok_or("its run did not finish")?;
    let broken = trial.summary.violations.first();
    let broken = broken.map(|rule| sentence!("an invariant broke: {}", rule.words));
    let is_down = !unwritable(&seen.at_end, &seen.nodes).is_empty();
    let down = is_down.then(|| "some slots took no writes after it".into());
    broken
        .or_else(|| seen.obstacle.clone())
        .or(down)
        .or_else(|| chained_replica(seen))
        .map_or(Ok(seen), Err)
}

/// In Redis, a replica can stay with its old master after a failover.
fn chained_replica(seen: &Seen) -> Option<Sentence> {
    let chained = seen.at_end.chained_replicas().next()?;
    let name = &seen.nodes[usize::from(chained)].name;
    Some(sentence!(
        "it left {} as the replica of a replica",
        Sentence::node(name)
    ))
}

fn settings(change: &Change) -> impl Iterator<Item = (&'static str, &str)> {
    let settings = change.acts().filter_map(|(_, act)| act.setting());
    settings.map(|setting| (setting.name, setting.value.as_str()))
}

/// The cluster on which the steps of a change run.
pub fn prepared(before: &Layout, change: &Change) -> Result<Layout, String> {
    let (mut layout, mut set) = (before.clone(), indexmap::IndexSet::new());
    for (name, act) in change.acts() {
        let with_condition = |layout: &Layout, condition| {
            layout.with_nodes(|nodes| {
                nodes
                    .iter_mut()
                    .filter(|it| it.0.name == name)
                    .for_each(|(_, it)| {
                        it.lacks_address |= *act == Act::ByHand(Work::Find);
                        it.condition = condition;
                        it.is_cut_off &= *act != Act::ByHand(Work::Reconnect);
                    })
            })
        };
        set.extend(act.setting().map(|setting| (setting.name, &setting.value)));
        match act {
            Act::ByHand(Work::Add { zone }) => {
                layout = pod_keys::add_to_set(&with_spare(&layout, name, zone)?, name)?;
                for (directive, value) in &set {
                    layout = layout.with_setting(Some(name), directive, value)?;
                }
            }
            Act::Pod(act) => layout = pod_keys::prepare(&layout, name, act)?,
            Act::ByHand(Work::Reconnect) => layout = with_condition(&layout, None)?,
            Act::LogIn { .. } if locked_out(&layout).contains(&name) => {
                layout = with_condition(&layout, None)?
            }
            Act::ByHand(Work::Find) => layout = with_condition(&layout, Some(Condition::Down))?,
            Act::ByHand(
                Work::Start
                | Work::StartFrom(_)
                | Work::Chores { .. }
                | Work::Stop { .. }
                | Work::Keep { .. }
                | Work::RestartWith(_),
            )
            | Act::Send(_)
            | Act::Wait(_)
            | Act::Set { .. }
            | Act::SetPassword { .. }
            | Act::LogIn { .. }
            | Act::Rewrite
            | Act::Join { .. }
            | Act::BeginMove { .. }
            | Act::EndMove { .. }
            | Act::FailOver { .. }
            | Act::Repair(_)
            | Act::Sleep { .. }
            | Act::Forget { .. }
            | Act::Import { .. } => {}
        }
    }
    Ok(layout)
}

/// With an empty node on a host of its own.
pub fn with_spare(layout: &Layout, name: &str, zone: &str) -> Result<Layout, String> {
    let zone = layout
        .scenario
        .cluster
        .zones
        .iter()
        .position(|it| it == zone)
        .unwrap_or(0);
    layout.with_nodes(|nodes| {
        let (first, last_port) = (
            &nodes[0].0,
            nodes.iter().map(|it| it.0.port).max().unwrap_or(0),
        );
        // 198.18.0.0/15 is reserved for tests.
        let network = if first.ip.is_some_and(|it| it.is_loopback()) {
            [127, 253]
        } else {
            [198, 18]
        };
        let ips = (1..=u16::MAX)
            .map(u16::to_be_bytes)
            .map(|[high, low]| IpAddr::from(Ipv4Addr::new(network[0], network[1], high, low)));
        let ip = first.ip.and_then(|_| {
            ips.into_iter()
                .find(|ip| nodes.iter().all(|it| it.0.ip != Some(*ip)))
        });
        let spec = NodeSpec {
            name: name.to_owned(),
            id: None,
            ip,
            port: if ip.is_some() {
                // The order of the nodes changes with their roles.
                nodes.iter().map(|it| it.0.port).min().unwrap_or(0)
            } else {
                last_port + 1
            },
            zone,
            replica_of: None,
            slots: Vec::new(),
            config_epoch: 0,
            config: None,
            engine: None,
            is_spare: true,
        };
        nodes.push((
            spec,
            Trouble {
                lacks_address: true,
                ..Trouble::default()
            },
        ));
    })
}

/// Gives the nodes the roles that they have in a state. One that does not run stays in its shard.
pub fn take_roles(nodes: &mut Nodes, state: &ClusterState, infos: &[NodeInfo]) {
    let owner = |slot: u16| {
        state
            .running()
            .find(|it| it.1.slots.iter().any(|it| it.contains(slot)))
            .map(|it| usize::from(it.0))
    };
    let heir = |master: usize| infos[master].slots.first().and_then(|it| owner(it.first));
    for (node, (spec, trouble)) in nodes.iter_mut().enumerate() {
        spec.config_epoch = node as u64 + 1;
        let Some(now) = state.nodes[node]
            .as_ref()
            .filter(|it| it.knows > 1 || infos.len() == 1 || !it.slots.is_empty())
        else {
            let master = spec.replica_of.unwrap_or(node);
            if let Some(heir) = heir(master) {
                (spec.replica_of, spec.slots) = (Some(heir), Vec::new());
                trouble.importing.clear();
            }
            continue;
        };
        let master = |id| {
            state
                .find(id)
                .map(usize::from)
                .or_else(|| infos.iter().position(|it| it.id == id))
        };
        spec.id = spec.id.filter(|it| *it == now.id);
        (spec.replica_of, spec.slots, spec.is_spare) =
            (now.replica_of.and_then(master), now.slots.clone(), false);
        trouble.importing.clone_from(&now.importing);
        // A replica of Valkey shows the open slots of its master.
        trouble.importing.retain(|_| now.replica_of.is_none());
        trouble.is_cut_off &= spec.replica_of.is_some();
        trouble.condition = trouble
            .condition
            .filter(|it| it.runs() && spec.replica_of.is_some() && !now.in_sync);
    }
}

impl Cost {
    /// Whether clients hardly notice it.
    pub fn is_slight(&self) -> bool {
        self.loss == Loss::Nothing && self.stop_ms.is_some_and(|it| it < NOTICED_MS)
    }

    /// Such as `takes 5 s, stops no write and loses no key`.
    pub fn in_words(&self) -> String {
        let took = match self.took_ms < 1000.0 {
            true => "takes less than a second".to_owned(),
            false => format!("takes {}", rough_time(self.took_ms)),
        };
        let stop = self.stop_ms.map(|ms| match ms > 0.0 {
            true => format!("stops writes for up to {}", rough_time(ms)),
            false => "stops no write".to_owned(),
        });
        let loss = match self.loss {
            Loss::Nothing => Some("loses no key".to_owned()),
            Loss::Unknown => None,
            Loss::Shard => Some("leaves a shard without its keys".to_owned()),
            Loss::Writes { .. } | Loss::Unsaved { .. } => {
                Some(format!("loses {}", self.loss.words()))
            }
        };
        list(&Vec::from_iter([took].into_iter().chain(stop).chain(loss)))
    }

    pub fn sentences(&self) -> String {
        let unknown = if self.loss == Loss::Unknown {
            " What is lost is unknown."
        } else {
            ""
        };
        let time = rough_time(self.exposure.longest_ms);
        // After a repair, a shard may stay without a replica for longer than any run.
        let is_exposed = self.stop_ms.is_some() && self.exposure.longest_ms >= 1000.0;
        let exposed = is_exposed.then(|| match self.exposure.most_at_once {
            0 | 1 => format!(" It leaves one shard at a time without a replica in sync, for up to {time}."),
            shards => format!(" It leaves {shards} shards at once without a replica in sync, each for up to {time}."),
        });
        format!(
            "In the simulation, under load, applying this {}.{unknown}{}",
            self.in_words(),
            exposed.unwrap_or_default()
        )
    }
}
