//! The changes to try, as overrides of a drill. So what we print is exactly what ran.

use redrill_node::{Config, Engine};
use redrill_reports::remedies::{Harm, Reduction};
use redrill_reports::summary::RunSummary;
use redrill_sim::scenario::Scenario;
use redrill_sim::words::list;
use toml::{Table, Value};

use crate::advice::change::act::Setting;
use crate::advice::change::durations::seconds;
use crate::advice::rules::trade_offs::{self, TradeOff};
use crate::layout::Layout;

const NEARLY_ALL: f64 = 0.9;

const MOST_PATIENT_US: u64 = 10_000_000;

/// How a change helps, if that lets it win one drill for the wrong reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Mechanism {
    /// A higher node-timeout. It may only outlast this fault.
    NodesWait,
    /// So may a longer timeout of the clients, and a client that waits sends fewer commands.
    ClientsWait,
    /// A further replica delays the election a little, and a pause can end in that time.
    AddsReplicas,
    /// The change is a length of the fault, so a neighbour must not scale it.
    EndsTheFault,
    Other,
}

#[derive(Clone, Debug)]
pub(super) struct Proposal {
    /// Those of one family are alternatives, the mildest first.
    pub(super) family: &'static str,
    pub(super) mechanism: Mechanism,
    pub(super) title: String,
    /// How it works, as a sentence.
    pub(super) how: &'static str,
    pub(super) set: Vec<String>,
    pub(super) cautions: Vec<String>,
}

impl Proposal {
    pub(super) fn new(
        family: &'static str,
        title: String,
        how: &'static str,
        set: Vec<String>,
        caution: &str,
    ) -> Self {
        Self {
            family,
            mechanism: Mechanism::Other,
            title,
            how,
            set,
            cautions: vec![caution.to_owned()],
        }
    }

    pub(super) fn by(self, mechanism: Mechanism) -> Self {
        Self { mechanism, ..self }
    }

    /// Both have the same seeds.
    pub(super) fn reductions(
        &self,
        before: &[RunSummary],
        after: &[RunSummary],
    ) -> Vec<(Harm, Reduction)> {
        let of = |harm: Harm| harm.reduction(before, after);
        let counts = |harm: &Harm| {
            if *harm == Harm::OutageMs {
                // It is not shorter while clients cannot write for as long.
                of(Harm::WriteGapMs).is_some()
                    || !after.iter().any(|run| Harm::WriteGapMs.is_in(run))
            } else if *harm == Harm::FailedOperations {
                self.mechanism != Mechanism::ClientsWait
                    || of(*harm).is_some_and(|less| less.share >= NEARLY_ALL)
            } else {
                *harm != Harm::FailoversWithoutCrash || self.mechanism != Mechanism::AddsReplicas
            }
        };
        let harms = Harm::ALL.into_iter().filter(counts);
        harms.filter_map(|harm| Some((harm, of(harm)?))).collect()
    }
}

pub(super) fn of_settings(layout: &Layout, keys: &Table, runs: &[RunSummary]) -> Vec<Proposal> {
    let pauses_ms = runs
        .iter()
        .flat_map(|run| &run.measures)
        .flat_map(|run| &run.replaced_after_pauses_ms);
    let all = trade_offs::all(layout, pauses_ms.copied().fold(0.0, f64::max));
    let proposals = all.into_iter().filter_map(
        |TradeOff {
             family,
             waits_longer,
             mut settings,
             safeguard,
             how,
             cautions,
         }| {
            settings.retain(|setting| changes_a_node(&layout.scenario, setting));
            let lines: Vec<_> = settings
                .iter()
                .map(|setting| format!("{} {}", setting.name, setting.value))
                .collect();
            let set = settings
                .iter()
                .chain(&safeguard)
                .flat_map(|setting| overrides(keys, setting))
                .collect();
            (!settings.is_empty()).then(|| Proposal {
                family,
                mechanism: if waits_longer {
                    Mechanism::NodesWait
                } else {
                    Mechanism::Other
                },
                title: list(&lines),
                how,
                set,
                cautions,
            })
        },
    );
    proposals.collect()
}

fn changes_a_node(scenario: &Scenario, Setting { name, value }: &Setting) -> bool {
    (0..scenario.cluster.nodes.len())
        .map(|node| scenario.config_of(node))
        .any(|config| {
            let mut changed = config.clone();
            config.find(name).is_some()
                && changed.set(name, value).is_ok()
                && changed.get(name) != config.get(name)
        })
}

/// Also where single nodes or the next start have their own value, in any spelling.
fn overrides(keys: &Table, Setting { name, value }: &Setting) -> Vec<String> {
    let mut paths = Vec::new();
    for section in ["config", "next-start"] {
        let table = keys.get(section).and_then(Value::as_table);
        let own = table
            .and_then(|table| spelling(table, name))
            .or((section == "config").then_some(*name));
        paths.extend(own.map(|key| format!("{section}.{key}")));
        let of_nodes = table.into_iter().flatten();
        paths.extend(of_nodes.filter_map(|(node, table)| {
            Some(format!(
                "{section}.{node}.{}",
                spelling(table.as_table()?, name)?
            ))
        }));
    }
    paths
        .into_iter()
        .map(|path| format!("{path}={value}"))
        .collect()
}

fn spelling<'t>(table: &'t Table, directive: &str) -> Option<&'t str> {
    table
        .keys()
        .map(String::as_str)
        .find(|key| Config::directive(key).is_some_and(|known| known.name == directive))
}

/// We cannot change the code of a user.
pub(super) fn of_clients(scenario: &Scenario, keys: &Table, runs: &[RunSummary]) -> Vec<Proposal> {
    let workload = &scenario.workload;
    let timeouts_us = workload.clients.iter().map(|client| client.timeout_us);
    let (Some(timeout_us), None) = (timeouts_us.max(), scenario.program_clients().next()) else {
        return Vec::new();
    };
    let nodes = &scenario.cluster.nodes;
    let replicas = scenario.cluster.masters().map(|master| {
        nodes
            .iter()
            .filter(|node| node.replica_of == Some(master))
            .count()
    });
    let waits = (0..=replicas.min().unwrap_or(0))
        .filter(|count| *count != usize::from(workload.wait_for_replicas));
    let mut all: Vec<_> = waits.map(wait).collect();
    let outage_ms = runs
        .iter()
        .map(|run| Harm::OutageMs.of(run).value)
        .fold(0.0, f64::max);
    let patient_us = ((outage_ms * 1200.0) as u64)
        .next_multiple_of(1_000_000)
        .min(MOST_PATIENT_US);
    let timeouts_us = [
        (timeout_us / 4).clamp(1000, 1_000_000),
        4 * timeout_us,
        patient_us.max(4 * timeout_us),
        MOST_PATIENT_US.max(4 * timeout_us),
    ];
    all.extend(timeouts_us.map(|new_us| client_timeout(keys, timeout_us, new_us)));
    if workload.refresh_interval_us > Some(1_000_000) {
        let title = "clients refresh their slot map each second".to_owned();
        all.push(Proposal::new(
            "refresh",
            title,
            "Clients learn of a new master sooner.",
            vec!["workload.refresh-interval=1s".to_owned()],
            "Most libraries can refresh after a failure instead.",
        ));
    }
    all
}

fn wait(replicas: usize) -> Proposal {
    let (title, how, caution) = match replicas {
        0 => (
            "clients use no WAIT".to_owned(),
            "Clients no longer depend on a replica.",
            "An acknowledged write may then have no second copy.",
        ),
        _ => (
            format!("clients use WAIT {replicas}"),
            "A client trusts a write only once a replica has it.",
            "Each write takes a round trip more, and one that fails may still be applied.",
        ),
    };
    Proposal::new(
        "wait",
        title,
        how,
        vec![format!("workload.wait-for-replicas={replicas}")],
        caution,
    )
}

fn client_timeout(keys: &Table, old_us: u64, new_us: u64) -> Proposal {
    let groups = keys
        .get("workload")
        .and_then(|workload| workload.get("clients")?.as_array());
    let paths = groups.map_or_else(
        || vec![String::new()],
        |groups| {
            (1..=groups.len())
                .map(|group| format!("{group}."))
                .collect()
        },
    );
    let time = seconds(new_us);
    let set = paths
        .iter()
        .map(|group| format!("workload.clients.{group}timeout={time}"))
        .collect();
    let (family, mechanism, how, caution) = if new_us > old_us {
        (
            "longer client timeout",
            Mechanism::ClientsWait,
            "Commands wait until the shard is back.",
            "Requests then wait for that long instead of failing.",
        )
    } else {
        (
            "shorter client timeout",
            Mechanism::Other,
            "Clients give up on a silent node sooner, and ask another.",
            "Slower replies then count as failures.",
        )
    };
    Proposal::new(
        family,
        format!("a client timeout of {time}"),
        how,
        set,
        caution,
    )
    .by(mechanism)
}

/// The newest release of the same product, and then of the other one.
pub(super) fn of_engines(scenario: &Scenario, steps: &[Value]) -> Vec<Proposal> {
    // Its upgrade could become a downgrade.
    if steps.iter().any(|step| step.get("engine").is_some()) {
        return Vec::new();
    }
    let is_valkey = scenario.engine.is_valkey();
    let newest = [is_valkey, !is_valkey].map(|wanted| {
        Engine::ALL
            .iter()
            .rfind(|engine| engine.is_valkey() == wanted)
    });
    let others = newest
        .into_iter()
        .flatten()
        .filter(|engine| **engine != scenario.engine && scenario.servers.is_none());
    let proposals = others.map(|engine| {
        let name = engine.name();
        let caution = if engine.is_valkey() == is_valkey {
            "`redrill upgrade` shows what else changes."
        } else {
            "This is another product, which may not read your data files. Check the way with `redrill upgrade`."
        };
        Proposal::new(
            "engine",
            format!("the engine {name}"),
            "This server handles the same failure differently.",
            vec![format!("engine={name}")],
            caution,
        )
    });
    proposals.collect()
}
