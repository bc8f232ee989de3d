//! Who owns a set, and which parts of it the simulation lacks.

use redrill_sim::scenario::deployment::NotSimulated;
use serde_json::Value;

use super::directives::Directives;
use super::hook;
use super::keys::Key;
use super::object::{Fields, selects};
use super::placement::Placement;
use super::pods::{Pod, command_line};
use super::start::Start;
use super::volumes::Files;

/// The controllers of Kubernetes itself.
const CONTROLLERS: [&str; 4] = [
    "StatefulSet",
    "ReplicaSet",
    "DaemonSet",
    "ReplicationController",
];

/// Parts of the names of containers and images.
const PROXIES: [&str; 5] = ["istio", "linkerd", "envoy", "consul-dataplane", "kuma"];
const OBSERVERS: [&str; 5] = ["exporter", "metrics", "fluent", "filebeat", "promtail"];

pub(super) fn keys(pod: &Pod<'_>, directives: &Directives) -> Vec<Key> {
    let owner = operator(pod).or_else(|| is_of_helm(pod).then_some("helm"));
    let parts: Vec<_> = not_simulated(pod, directives)
        .map(NotSimulated::word)
        .collect();
    let keys = [
        owner.map(|owner| Key::plain("owner", owner)),
        (!parts.is_empty()).then(|| Key::plain("not-simulated", parts)),
    ];
    keys.into_iter().flatten().collect()
}

/// The kind of the resource that owns the set, or the pod.
fn operator<'a>(pod: &Pod<'a>) -> Option<&'a str> {
    let owners = pod
        .set
        .unwrap_or(pod.object)
        .list("metadata.ownerReferences");
    let is_kind = |kind: &&str| {
        (1..64).contains(&kind.len()) && kind.chars().all(|letter| letter.is_ascii_alphanumeric())
    };
    owners
        .iter()
        .map(|owner| owner.text("kind"))
        .filter(is_kind)
        .find(|kind| !CONTROLLERS.contains(kind))
}

fn is_of_helm(pod: &Pod<'_>) -> bool {
    pod.set.into_iter().chain([pod.object]).any(|object| {
        let labels = object.at("metadata.labels");
        labels["app.kubernetes.io/managed-by"] == "Helm"
            || labels["heritage"] == "Helm"
            || labels["helm.sh/chart"].is_string()
    })
}

fn not_simulated(pod: &Pod<'_>, directives: &Directives) -> impl Iterator<Item = NotSimulated> {
    let is_other =
        |container: &Value| !is_one_of(container, &PROXIES) && !is_one_of(container, &OBSERVERS);
    let parts = [
        operator(pod).map(|_| NotSimulated::Operator),
        has_start_script(pod).then_some(NotSimulated::StartScript),
        sidecars(pod).any(is_other).then_some(NotSimulated::Sidecar),
        has_proxy(pod).then_some(NotSimulated::SidecarProxy),
        hook::read(pod, directives)
            .may_do_more
            .then_some(NotSimulated::HookScript),
        Files::read(pod, directives).not_simulated(),
        updates_in_parallel(pod).then_some(NotSimulated::ParallelUpdate),
        (!Placement::read(pod).is_simulated()).then_some(NotSimulated::PlacementRule),
        evicts_unready(pod).then_some(NotSimulated::UnreadyEviction),
    ];
    parts.into_iter().flatten()
}

fn is_one_of(container: &Value, parts: &[&str]) -> bool {
    parts
        .iter()
        .any(|part| container.text("name").contains(part) || container.text("image").contains(part))
}

fn sidecars<'a>(pod: &Pod<'a>) -> impl Iterator<Item = &'a Value> {
    let first = pod.object.list("spec.initContainers").iter();
    let staying = first.filter(|container| container.text("restartPolicy") == "Always");
    let all = pod.object.list("spec.containers").iter().chain(staying);
    all.filter(|container| *container != pod.container)
}

/// A template has only the request for it.
fn has_proxy(pod: &Pod<'_>) -> bool {
    let asks = |marks: &Value| {
        marks["sidecar.istio.io/inject"] == "true" || marks["linkerd.io/inject"] == "enabled"
    };
    asks(pod.labels())
        || asks(pod.object.at("metadata.annotations"))
        || sidecars(pod).any(|container| is_one_of(container, &PROXIES))
}

/// An init container can change `nodes.conf` only on a volume that it shares with the server.
fn has_start_script(pod: &Pod<'_>) -> bool {
    let is_shared = |mount: &Value| {
        pod.container
            .list("volumeMounts")
            .iter()
            .any(|own| own["name"] == mount["name"] && !own.is_true("readOnly"))
    };
    let may_repair = |container: &Value| {
        container.list("volumeMounts").iter().any(is_shared)
            || command_line(container).concat().contains("-cli")
    };
    Start::read(pod).may_repair
        || pod.container.has("lifecycle.postStart")
        || pod
            .object
            .list("spec.initContainers")
            .iter()
            .any(may_repair)
}

fn updates_in_parallel(pod: &Pod<'_>) -> bool {
    const FIELD: &str = "spec.updateStrategy.rollingUpdate.maxUnavailable";
    pod.set
        .is_some_and(|set| set.has(FIELD) && set.number(FIELD) != Some(1))
}

fn evicts_unready(pod: &Pod<'_>) -> bool {
    pod.objects.iter().any(|budget| {
        budget.text("spec.unhealthyPodEvictionPolicy") == "AlwaysAllow"
            && budget.is_in(pod.namespace)
            && selects(budget.at("spec.selector"), pod.labels())
    })
}
