//! What a person does to cause a fault on real machines, and to end it.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_node::Address;
use redrill_reports::escape::markdown;
use redrill_sim::network::Port;
use redrill_sim::scenario::{CrashKind, NodeChange, Scenario, Step, StepAction};
use redrill_sim::trace::FaultTargets;

use super::{pods, signals};
use crate::advice::script::kubectl;
use crate::advice::script::shell::Shell;
use redrill::advice::change::step::drill_limit_s;
use redrill::drill::operations::RunsIn;

/// Paragraphs in Markdown.
pub(super) struct Action {
    pub(super) begin: String,
    pub(super) end: Option<String>,
}

/// A block of commands. It is indented, so that no text in it can end it.
pub(super) fn code(lines: &[String]) -> String {
    let lines = lines.iter().flat_map(|it| it.lines());
    lines.map(|it| format!("    {it}\n")).collect()
}

pub(super) fn action(
    scenario: &Scenario,
    shell: &Shell<'_>,
    runs_in: RunsIn,
    step: &Step,
    targets: &FaultTargets,
) -> Action {
    let nodes = Nodes {
        scenario,
        shell,
        runs_in,
        targets,
    };
    let names = nodes.names();
    let hint = |begin: &str, end: &str| Action {
        begin: format!("On the hosts of {names}: {begin}\n"),
        end: (!end.is_empty()).then(|| format!("On the hosts of {names}: {end}\n")),
    };
    let all = Vec::from_iter(nodes.all());
    let once = |begin| Action { begin, end: None };
    match &step.action {
        StepAction::Crash {
            how: how @ (CrashKind::Kill | CrashKind::Shutdown),
            change,
            ..
        } if nodes.are_pods() => Action {
            begin: nodes.signal(if *how == CrashKind::Kill {
                "KILL"
            } else {
                "TERM"
            }),
            // Without a length, the drill too leaves the start to the supervisor.
            end: (step.length_us().is_some() || change.is_gone)
                .then(|| pods::restart(&names, *change)),
        },
        StepAction::Restart { change, .. } if nodes.are_pods() => once(format!(
            "{}\n{}",
            nodes.signal("TERM"),
            pods::restart(&names, *change)
        )),
        StepAction::Crash { how, change, .. } => Action {
            begin: match how {
                CrashKind::Kill => nodes.signal("KILL"),
                CrashKind::Shutdown => nodes.signal("TERM"),
                CrashKind::PowerOff => {
                    format!("Cut the power of the hosts of {names}, without a shutdown.\n")
                }
            },
            end: (!change.is_gone).then(|| start(&names, *change)),
        },
        StepAction::Restart { change, .. } => Action {
            begin: format!("{}\n{}", nodes.signal("TERM"), start(&names, *change)),
            end: None,
        },
        StepAction::Stall { .. } => Action {
            begin: nodes.signal("STOP"),
            end: Some(nodes.signal("CONT")),
        },
        StepAction::Partition { port, .. }
        | StepAction::Isolate { port, .. }
        | StepAction::Block { port, .. } => Action {
            begin: nodes.firewall("-I", *port),
            end: Some(nodes.firewall("-D", *port)),
        },
        StepAction::Run { command, .. } => Action {
            begin: nodes.run(command),
            end: None,
        },
        StepAction::Session { commands, .. } => once(format!(
            "Type these commands into one `redis-cli` for each of {names}, and leave it open:\n\n{}",
            code(std::slice::from_ref(commands))
        )),
        StepAction::Poll { command, until, .. } => Action {
            begin: code(&Vec::from_iter(nodes.all().flat_map(|it| {
                shell.poll(it, command, until, drill_limit_s(scenario))
            }))),
            end: None,
        },
        StepAction::Wait {} | StepAction::Preload { .. } => Action {
            begin: "Wait until `CLUSTER NODES` no longer changes.\n".to_owned(),
            end: None,
        },
        StepAction::EditConfig {
            directive, value, ..
        } => Action {
            begin: format!(
                "Put this line into the `redis.conf` of {names}:\n\n{}",
                code(&[format!(
                    "{directive} {}",
                    if value.is_empty() { "\"\"" } else { value }
                )])
            ),
            end: None,
        },
        StepAction::Degrade { loss, delay_us, .. } => hint(
            &format!(
                "`tc qdisc add dev DEVICE root netem loss {}% delay {delay_us}us`, with a filter for these links.",
                loss * 100.0
            ),
            "`tc qdisc del dev DEVICE root`.",
        ),
        StepAction::Mtu { bytes, .. } => hint(
            &format!(
                "drop long packets of these links, with `iptables -I INPUT -s ADDRESS -m length ! --length 0:{bytes} -j DROP`."
            ),
            "remove the rules, with `-D` in place of `-I`.",
        ),
        StepAction::Overload { .. } => hint(
            "limit the processor time of the server, for example with its cgroup's `cpu.max`.",
            "remove the limit.",
        ),
        StepAction::Clock { jump_ms, .. } => hint(
            &format!("stop the time service, and move the clock by {jump_ms} ms."),
            "",
        ),
        StepAction::SlowDisk { .. } => hint(
            "delay the device of the data folder, for example with `dm-delay`.",
            "remove the delay.",
        ),
        StepAction::FullDisk { .. } => hint(
            "fill the disk of the data folder, with `fallocate`.",
            "remove that file.",
        ),
        StepAction::HangDisk { .. } => hint(
            "`fsfreeze --freeze` the data folder.",
            "`fsfreeze --unfreeze` it.",
        ),
        StepAction::Resync { .. } => hint(
            "`DEBUG CHANGE-REPL-ID` on the master, then `CLIENT KILL TYPE master` on the replica.",
            "",
        ),
        StepAction::MoveSlots { .. } => {
            hint("move the slots with `redis-cli --cluster reshard`.", "")
        }
        StepAction::DeletePod {
            is_forced,
            revision,
            ..
        } => once(pods::delete(shell, &all, *is_forced, revision.as_deref())),
        StepAction::Drain { target } => {
            once(pods::drain(scenario, shell, (target, &all), step.lasts_us))
        }
        StepAction::RollingUpdate { revision, .. } => once(pods::update(
            shell,
            &all,
            revision.as_deref(),
            drill_limit_s(scenario),
        )),
        StepAction::ScaleDown { set, replicas } => once(pods::scale_down(scenario, set, *replicas)),
        StepAction::Load { factor } => Action {
            begin: format!("Multiply the load of your clients by {factor}.\n"),
            end: Some("Return to the usual load.\n".to_owned()),
        },
    }
}

fn start(names: &str, change: NodeChange) -> String {
    let changes = [
        change.engine.map(|it| format!(", with {}", it.name())),
        change
            .new_address
            .then(|| ", with another IP address".to_owned()),
        change
            .empty_disk
            .then(|| ", with an empty data folder".to_owned()),
    ];
    format!(
        "Start {names} as you always do{}.\n",
        changes.into_iter().flatten().collect::<String>()
    )
}

/// The nodes that a step has hit.
struct Nodes<'a> {
    scenario: &'a Scenario,
    shell: &'a Shell<'a>,
    runs_in: RunsIn,
    targets: &'a FaultTargets,
}

impl Nodes<'_> {
    fn all(&self) -> impl Iterator<Item = usize> {
        self.targets.nodes.iter().map(|it| usize::from(*it))
    }

    fn names(&self) -> String {
        let names = self
            .all()
            .map(|it| markdown(&self.scenario.cluster.nodes[it].name));
        Vec::from_iter(names).join(", ")
    }

    fn host(&self, node: usize) -> String {
        self.shell.ip(node)
    }

    fn are_pods(&self) -> bool {
        self.all().all(|it| self.shell.pod(it).is_some())
    }

    fn signal(&self, signal: &str) -> String {
        // A stopped server cannot tell its process id.
        let is_stopped = signal == "CONT";
        let (mut of_pods, mut parts) = (Vec::new(), Vec::new());
        let mut by_host: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for node in self.all() {
            if let Some(line) = self.shell.signal_pod(node, signal) {
                of_pods.push(line);
            } else if self.runs_in == RunsIn::Container {
                let name = &self.scenario.cluster.nodes[node].name;
                parts.push(signals::to_container(name, signal));
            } else {
                let lines = by_host.entry(self.host(node)).or_default();
                if !is_stopped {
                    lines.push(signals::find_process(node, &self.shell.cli(node)));
                }
                lines.push(signals::kill(node, signal));
            }
        }
        if !of_pods.is_empty() {
            parts.push(code(&self.shell.explained(of_pods)));
        }
        if !by_host.is_empty() {
            parts.push(paragraphs(&by_host));
            parts.extend(is_stopped.then(|| "Use the same shell as before.\n".to_owned()));
        }
        parts.join("\n")
    }

    fn run(&self, command: &str) -> String {
        let words: Vec<_> = command
            .split_whitespace()
            .map(str::to_ascii_uppercase)
            .collect();
        let is_forced = words.len() > 2 && words[..2] == ["CLUSTER", "FAILOVER"];
        let look = if is_forced {
            self.look_at_data()
        } else {
            String::new()
        };
        look + &code(
            &self.shell.explained(
                self.all()
                    .flat_map(|it| self.shell.run(it, command))
                    .collect(),
            ),
        )
    }

    fn look_at_data(&self) -> String {
        let lines = self
            .all()
            .flat_map(|node| self.shell.run(node, "INFO keyspace"));
        format!(
            "This promotes a replica whatever data it has. Go on only if it has about as many keys as its shard:\n\n{}\nThen:\n\n",
            code(&self.shell.explained(lines.collect()))
        )
    }

    /// Each host drops what it must not receive. The links of clients are left to the reader, who knows their addresses.
    fn firewall(&self, change: &str, port: Option<Port>) -> String {
        let nodes = &self.scenario.cluster.nodes;
        let links = self
            .targets
            .cut
            .iter()
            .map(|(from, to)| (usize::from(*from), usize::from(*to)));
        let (cut, of_clients): (BTreeSet<_>, BTreeSet<_>) =
            links.partition(|(from, to)| *from.max(to) < nodes.len());
        let mut senders: LiteMap<String, BTreeSet<String>> = LiteMap::new();
        for (from, to) in &cut {
            senders
                .entry(self.host(*to))
                .or_default()
                .insert(self.host(*from));
        }
        let is_dropped = |from: usize, to: usize| {
            senders
                .get(&self.host(to))
                .is_some_and(|it| it.contains(&self.host(from)))
        };
        let mut pairs =
            (0..nodes.len()).flat_map(|from| (0..nodes.len()).map(move |to| (from, to)));
        if pairs.any(|(from, to)| from != to && is_dropped(from, to) && !cut.contains(&(from, to)))
        {
            return "Nodes on different sides of this cut share an address, so no firewall rule can do it. Give each node its own \
                    address, or stall the nodes instead.\n".to_owned();
        }
        let number = |node: usize| {
            let of_clients = u32::from(nodes[node].port);
            let of_bus = self
                .shell
                .bus_port(node)
                .map_or(of_clients + u32::from(Address::BUS_PORT_OFFSET), u32::from);
            if port == Some(Port::Bus) {
                of_bus
            } else {
                of_clients
            }
        };
        let ports: BTreeSet<String> = (0..nodes.len())
            .map(|node| number(node).to_string())
            .collect();
        let ports = port.map(|_| {
            format!(
                " -p tcp -m multiport --ports {}",
                Vec::from_iter(ports).join(",")
            )
        });
        let mut in_pods = Vec::new();
        let rules = senders.into_iter().filter_map(|(host, from)| {
            let node = (0..nodes.len()).find(|it| self.host(*it) == host)?;
            let (program, from) = (
                if nodes[node].ip.is_some_and(|it| it.is_ipv6()) {
                    "ip6tables"
                } else {
                    "iptables"
                },
                Vec::from_iter(from).join(","),
            );
            let ports = ports.as_deref().unwrap_or_default();
            let Some((set, pod)) = self.shell.pod(node) else {
                return Some((
                    host.clone(),
                    vec![format!(
                        "{program} {change} INPUT -s {from} -d {host}{ports} -j DROP"
                    )],
                ));
            };
            in_pods.push(kubectl::in_network_of(
                set,
                &pod,
                &format!("{program} {change} INPUT -s {from}{ports} -j DROP"),
            ));
            None
        });
        let mut text = paragraphs(&rules.collect());
        if !in_pods.is_empty() {
            text += &format!(
                "\nSet `IMAGE` to an image that has `iptables`. The rules end with their pod.\n\n{}",
                code(&in_pods)
            );
        }
        let clients = if of_clients.is_empty() {
            ""
        } else {
            "\nDo the same for the addresses of the clients that this step cuts off.\n"
        };
        text.trim_start().to_owned() + clients
    }
}

fn paragraphs(by_host: &BTreeMap<String, Vec<String>>) -> String {
    let each = by_host
        .iter()
        .map(|(host, commands)| format!("On {host}:\n\n{}", code(commands)));
    Vec::from_iter(each).join("\n")
}
