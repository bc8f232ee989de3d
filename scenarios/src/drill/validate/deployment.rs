//! What runs the nodes: hosts, `[[supervisor]]` and `[[budget]]`.

use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use redrill_sim::scenario::deployment::{
    Budget, Deployment, Host, Kind, Names, NotSimulated, Owner, Supervisor, Template,
};
use redrill_sim::scenario::{Cluster, StepAction};

use super::Checker;
use super::network::zone_named;
use super::steps::SpannedStep;
use super::template::{changed, revisions};
use crate::drill::diagnostic::Draft;
use crate::drill::read::OneOrMany;
use crate::drill::source::{Span, Spanned};
use crate::drill::suggest::did_you_mean;
use crate::drill::{schema, selector};

pub(super) fn deployment(
    drill: &schema::Drill,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Deployment {
    let mut deployment = Deployment::default();
    if let Some(section) = &drill.cluster {
        add_hosts(&section.value, cluster, &mut deployment, checker);
    }
    for written in drill.supervisors.iter().flat_map(|it| &it.value.0) {
        let supervisor = supervisor(written, cluster, checker);
        let twice = supervisor
            .nodes
            .iter()
            .find(|it| deployment.supervisor_of(**it).is_some());
        if let Some(&node) = twice {
            let message = format!("`{}` has two supervisors", cluster.nodes[node].name);
            checker.add(
                Draft::error(message, written.span, "the second one")
                    .help("list the `nodes` of each"),
            );
        }
        deployment.supervisors.push(supervisor);
    }
    for written in drill.budgets.iter().flat_map(|it| &it.value.0) {
        deployment.budgets.push(budget(written, cluster, checker));
    }
    deployment
}

/// No command keeps the container of a pod down. So a drill that was written for other nodes must not pretend that.
pub(super) fn leave_restarts_to_kubelets(
    steps: &mut [SpannedStep],
    names: &selector::Names<'_>,
    checker: &mut Checker<'_, '_>,
) {
    for SpannedStep { step, lasts, .. } in steps.iter_mut().filter(|it| !it.step.while_forming) {
        if names
            .deployment
            .kubelet_undoes(&step.action, names.cluster.nodes.len())
            && let StepAction::Crash {
                target,
                restart_after_us,
                ..
            } = &mut step.action
            && !names.clients.iter().any(|it| target.names(&it.name))
            && restart_after_us.take().or(step.lasts_us.take()).is_some()
        {
            let draft = Draft::warning(
                Bearing::Weakens(CaveatKind::ShortFaults),
                "the kubelet decides when a pod's process starts again",
                *lasts,
                "not used",
            );
            checker.add(
                draft.help("for a node that stays away, use how = \"power-off\" or `delete-pod`"),
            );
        }
    }
}

fn add_hosts(
    section: &schema::Cluster,
    cluster: &Cluster,
    deployment: &mut Deployment,
    checker: &mut Checker<'_, '_>,
) {
    for entry in section.hosts.iter().flat_map(|it| &it.value.entries) {
        let zone = checker.read::<String>(&entry.value);
        deployment.hosts.push(Host {
            name: checker.plain_name(&entry.key),
            zone: zone
                .and_then(|it| zone_named(&it.value, it.span, cluster, checker))
                .unwrap_or(0),
        });
    }
    for written in section.nodes.iter().flat_map(|it| &it.value) {
        let name = written.value.name.as_ref();
        let node = name.and_then(|name| cluster.nodes.iter().position(|it| it.name == name.value));
        let Some((node, host)) = node.zip(written.value.host.as_ref()) else {
            continue;
        };
        let (zone, hosts) = (cluster.nodes[node].zone, &mut deployment.hosts);
        let index = hosts
            .iter()
            .position(|it| it.name == host.value)
            .unwrap_or_else(|| {
                let name = checker.plain_name(host);
                hosts.push(Host { name, zone });
                hosts.len() - 1
            });
        if hosts[index].zone != zone {
            let label = format!("this host is in zone {}", cluster.zones[hosts[index].zone]);
            checker.add(Draft::error(
                "a node is in another zone than its host",
                host.span,
                label,
            ));
        }
        deployment.host_of.resize(cluster.nodes.len(), None);
        deployment.host_of[node] = Some(index);
    }
    if deployment.host_of.is_empty() && !deployment.hosts.is_empty() {
        deployment.host_of = in_turn(cluster, &deployment.hosts);
    }
}

/// If no node names its host, the nodes of a zone take its hosts in turn.
fn in_turn(cluster: &Cluster, hosts: &[Host]) -> Vec<Option<usize>> {
    let of_zone = |zone| {
        (0..hosts.len())
            .filter(move |it| hosts[*it].zone == zone)
            .cycle()
    };
    let mut next = Vec::from_iter((0..cluster.zones.len()).map(of_zone));
    cluster
        .nodes
        .iter()
        .map(|it| next.get_mut(it.zone)?.next())
        .collect()
}

fn supervisor(
    written: &Spanned<schema::Supervisor>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Supervisor {
    let keys = &written.value;
    let kinds = [
        ("process", Kind::Process),
        ("statefulset", Kind::StatefulSet),
        ("pod", Kind::Pod),
    ];
    let kind = keys
        .kind
        .as_ref()
        .map_or(Kind::Process, |it| checker.choice(it, "kind", &kinds));
    let orders = [("ordered", true), ("parallel", false)];
    let updates = [("rolling", false), ("on-delete", true)];
    let nodes = nodes(keys.nodes.as_ref(), cluster, checker);
    let template = changed(Template::of(kind), &keys.template, written.span, checker);
    let mut text = |it: &Option<Spanned<String>>| it.as_ref().map(|it| checker.plain_name(it));
    let (name, namespace, container) = (
        text(&keys.name),
        text(&keys.namespace),
        text(&keys.container),
    );
    let mut line = |it: &Option<Spanned<String>>| {
        it.as_ref()
            .map(|it| super::one_line(it, "invalid value", checker))
    };
    let names = Names {
        namespace,
        container,
        labels: line(&keys.labels),
        cli: line(&keys.cli),
        password_from: line(&keys.password_from),
    };
    Supervisor {
        kind,
        name: name.unwrap_or_else(|| "redis".to_owned()),
        names,
        owner: keys.owner.as_ref().map(|name| owner(name, checker)),
        not_simulated: not_simulated(keys, checker),
        is_on_delete: keys
            .update
            .as_ref()
            .is_some_and(|it| checker.choice(it, "update", &updates)),
        is_ordered: keys
            .start_order
            .as_ref()
            .is_none_or(|it| checker.choice(it, "start-order", &orders)),
        partition: keys
            .partition
            .as_ref()
            .map_or(0, |it| it.value.min(nodes.len() as u64) as usize),
        revisions: revisions(&template, keys.revisions.as_ref(), checker),
        nodes,
        template,
    }
}

fn owner(written: &Spanned<String>, checker: &mut Checker<'_, '_>) -> Owner {
    if written.value.eq_ignore_ascii_case("helm") {
        Owner::Helm
    } else {
        Owner::Operator(checker.plain_name(written))
    }
}

fn not_simulated(keys: &schema::Supervisor, checker: &mut Checker<'_, '_>) -> Vec<NotSimulated> {
    let parts = NotSimulated::ALL.map(|part| (part.word(), part));
    let words = keys.not_simulated.iter().flat_map(|list| &list.value.0);
    words
        .map(|word| checker.choice(word, "not-simulated", &parts))
        .collect()
}

fn budget(
    written: &Spanned<schema::Budget>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Budget {
    let keys = &written.value;
    Budget {
        name: keys
            .name
            .as_ref()
            .map_or_else(|| "redis".to_owned(), |it| checker.plain_name(it)),
        nodes: nodes(keys.nodes.as_ref(), cluster, checker),
        max_unavailable: keys
            .max_unavailable
            .as_ref()
            .map_or(1, |it| it.value as usize),
    }
}

/// All nodes, unless the drill lists them.
fn nodes(
    written: Option<&Spanned<OneOrMany<String>>>,
    cluster: &Cluster,
    checker: &mut Checker<'_, '_>,
) -> Vec<usize> {
    let Some(written) = written else {
        return (0..cluster.nodes.len()).collect();
    };
    let (names, mut nodes) = (
        || cluster.nodes.iter().map(|it| it.name.as_str()),
        Vec::new(),
    );
    for name in &written.value.0 {
        let mut report = |message: String, span: Span, help| {
            checker.add(Draft::error(message, span, "in this list").help_if(help));
        };
        match names().position(|it| it == name.value) {
            Some(node) if nodes.contains(&node) => {
                report(format!("`{}` is listed twice", name.value), name.span, None)
            }
            Some(node) => nodes.push(node),
            None => report(
                format!("there is no node `{}`", name.value),
                name.span,
                did_you_mean(&name.value, names()),
            ),
        }
    }
    nodes
}

impl Checker<'_, '_> {
    /// A name as Kubernetes allows it, and as selectors and commands can take it.
    fn plain_name(&mut self, name: &Spanned<String>) -> String {
        self.check_name(name);
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "-._".contains(it);
        if !name
            .value
            .starts_with(|it: char| it.is_ascii_alphanumeric())
            || !name.value.chars().all(is_plain)
        {
            let label = "expected letters and digits, with `-`, `.` or `_` between them";
            self.add(Draft::error("invalid name", name.span, label));
        }
        name.value.clone()
    }
}
