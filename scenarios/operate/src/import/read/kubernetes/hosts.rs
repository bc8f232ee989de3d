//! The machines: their zones, and which of them could take a pod.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::object::{Fields, has_all, is_name, selects};
use super::pods::Pod;

pub(super) const ZONE_LABELS: [&str; 2] = [
    "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/zone",
];

#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) zone: Option<String>,
}

fn zone(object: &Value) -> Option<String> {
    let mut zones = ZONE_LABELS
        .iter()
        .filter_map(|it| object.at("metadata.labels")[it].as_str());
    zones.find(|it| is_name(it)).map(str::to_owned)
}

/// Newer versions of Kubernetes copy the zone to the pod.
pub(super) fn of_pod(pod: &Pod<'_>) -> Option<Host> {
    let name = pod.host()?.to_owned();
    let zone = pod
        .beside("Node", &name)
        .and_then(zone)
        .or_else(|| zone(pod.object));
    Some(Host { name, zone })
}

/// The hosts without a node that can take the pods. A zone needs no more of them than there are pods.
pub(super) fn spare(objects: &[Value], pods: &[&Pod<'_>]) -> Vec<Host> {
    let is_free = |host: &&Value| pods.iter().all(|it| it.host() != Some(host.name()));
    let hosts = objects
        .iter()
        .filter(|it| it.is("Node") && is_name(it.name()))
        .filter(is_free);
    let mut by_zone: BTreeMap<Option<String>, Vec<Host>> = BTreeMap::new();
    for host in hosts.filter(|host| pods.iter().all(|it| takes(host, it))) {
        let (name, zone) = (host.name().to_owned(), zone(host));
        by_zone
            .entry(zone.clone())
            .or_default()
            .push(Host { name, zone });
    }
    by_zone
        .into_values()
        .flat_map(|it| it.into_iter().take(pods.len()))
        .collect()
}

/// We do not know whether it has enough memory.
fn takes(host: &Value, pod: &Pod<'_>) -> bool {
    let (labels, spec) = (host.at("metadata.labels"), &pod.object["spec"]);
    let terms = spec.list(
        "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms",
    );
    let is_down = |it: &Value| it.text("type") == "Ready" && it.text("status") != "True";
    let is_no_obstacle = |taint: &Value| {
        taint.text("effect") == "PreferNoSchedule"
            || spec
                .list("tolerations")
                .iter()
                .any(|it| tolerates(it, taint))
    };
    !host.is_true("spec.unschedulable")
        && !host.list("status.conditions").iter().any(is_down)
        && host.list("spec.taints").iter().all(is_no_obstacle)
        && has_all(labels, &spec["nodeSelector"])
        && (terms.is_empty()
            || terms
                .iter()
                .any(|it| selects(it, labels) && !it.has("matchFields")))
}

fn tolerates(toleration: &Value, taint: &Value) -> bool {
    let fits = |field| ["", taint.text(field)].contains(&toleration.text(field));
    fits("key")
        && fits("effect")
        && (toleration.text("operator") == "Exists"
            || toleration.text("value") == taint.text("value"))
}

pub(super) fn notes(objects: &[Value], pods: &[&Pod<'_>]) -> Option<String> {
    if pods.iter().all(|it| it.host().is_none()) {
        return Some("The file does not say where the pods run, so each pod is assumed to have a host of its own.".to_owned());
    }
    if !objects.iter().any(|it| it.is("Node")) {
        let lacks_zones = pods.iter().any(|it| zone(it.object).is_none());
        let zones = if lacks_zones { "zones and " } else { "" };
        return Some(format!(
            "The file has no Node objects, so {zones}hosts without a pod are unknown."
        ));
    }
    let hosts = pods.iter().filter_map(|it| it.beside("Node", it.host()?));
    let cordoned = hosts
        .filter(|it| it.is_true("spec.unschedulable"))
        .map(Fields::name);
    let cordoned = Vec::from_iter(BTreeSet::from_iter(cordoned)).join(", ");
    (!cordoned.is_empty()).then(|| format!("Cordoned now, but not in the drill: {cordoned}."))
}
