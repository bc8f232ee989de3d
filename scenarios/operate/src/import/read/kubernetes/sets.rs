//! One `[[supervisor]]` for each StatefulSet that has a node of the cluster.

use std::net::IpAddr;

use indexmap::IndexMap;
use redrill_sim::scenario::deployment::Sigterm;

use super::directives::{Directives, Running};
use super::keys::{Found, Key};
use super::object::{Fields, is_name};
use super::pods::Pod;
use super::start::Start;
use super::volumes::{Files, of_mixed_claims};
use super::{access, matching, surroundings, template};
use crate::import::read::source::most_common;

/// The labels in which the pods of a set differ.
const OF_ONE_POD: [&str; 3] = [
    "controller-revision-hash",
    "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
];

const SHELL_KEEPS_SIGTERM: &str = "Process 1 is a shell, so the server never gets SIGTERM. It is killed after the grace \
                                   period, without a last snapshot. Start it with exec.";

#[derive(Clone, Debug)]
pub(crate) struct Set {
    pub(crate) name: String,
    /// Indexes of nodes, in the order of their pods.
    pub(crate) nodes: Vec<usize>,
    /// Whether the position of each node is the number of its pod.
    pub(crate) has_all_pods: bool,
    /// What only commands need.
    pub(crate) names: Vec<Key>,
    pub(crate) template: Vec<Key>,
    /// What differs in the set's own template, which its pods do not have yet.
    pub(crate) pending: Vec<Key>,
}

/// A node with its pod.
pub(super) struct NodePod<'a> {
    pub(super) node: usize,
    pub(super) pod: &'a Pod<'a>,
    /// The address that the cluster has for it.
    pub(super) announced: Option<IpAddr>,
}

pub(super) fn sets(all: &[NodePod<'_>], running: &Running, notes: &mut Vec<String>) -> Vec<Set> {
    let mut by_owner: IndexMap<_, Vec<&NodePod<'_>>> = IndexMap::new();
    for member in all {
        by_owner
            .entry((member.pod.namespace, member.pod.owner))
            .or_default()
            .push(member);
    }
    by_owner.sort_keys();
    let each = by_owner.into_values().map(|mut members| {
        members.sort_by_key(|member| member.pod.number());
        set(&members, running, notes)
    });
    each.collect()
}

fn set(members: &[&NodePod<'_>], running: &Running, notes: &mut Vec<String>) -> Set {
    let pods: Vec<_> = members.iter().map(|member| member.pod).collect();
    let first = pods[0];
    let name = first.owner.unwrap_or("pods").to_owned();
    let (mut template, pending) = revisions(&name, &pods, running, notes);
    let directives = Directives::of(first).with(running);
    let addresses = members
        .iter()
        .map(|member| matching::next_address(member.pod, &directives, member.announced));
    let addresses: Vec<_> = addresses
        .map(|found| Key::new("pod-address", found).usually("new"))
        .collect();
    template.extend(most_common(addresses.iter()).cloned());
    let names = if first.owner.is_some() {
        template.extend(updates(first));
        notes.extend(access::password_note(first, &directives));
        [
            vec![Key::plain("kind", "statefulset")],
            names(first),
            access::keys(first, &directives),
        ]
        .concat()
    } else {
        notes.push("Some pods belong to no StatefulSet. The drill restarts their containers, but does not replace them.".to_owned());
        vec![Key::plain("kind", "pod")]
    };
    template.extend(surroundings::keys(first, &directives));
    if Start::read(first).sigterm == Some(Sigterm::Ignored) {
        notes.push(SHELL_KEEPS_SIGTERM.to_owned());
    }
    let is_numbered = (0..)
        .zip(&pods)
        .all(|(number, pod)| pod.number() == Some(number));
    Set {
        has_all_pods: first.owner.is_none() || is_numbered,
        nodes: members.iter().map(|member| member.node).collect(),
        names,
        name,
        template,
        pending,
    }
}

/// The template that the pods have, and what differs in that of the set.
fn revisions(
    name: &str,
    pods: &[&Pod<'_>],
    running: &Running,
    notes: &mut Vec<String>,
) -> (Vec<Key>, Vec<Key>) {
    let directives = |pod: &Pod<'_>| Directives::of(pod).with(running);
    let keys = |pod: &Pod<'_>| template::keys(pod, &directives(pod));
    let files = |pod: &Pod<'_>| Files::read(pod, &directives(pod));
    let has_claim = |pod: &Pod<'_>| files(pod).may_outlive_pod();
    let planned = pods[0]
        .set
        .map(|set| Pod::of_template(pods[0].objects, set));
    let of_set = planned.as_ref().map(keys).unwrap_or_default();
    // We know more of a pod's volume than of the template's, and a set cannot change its claims.
    let keeps_claim = planned.as_ref().is_some_and(has_claim) && has_claim(pods[0]);
    let changes = |own: &[Key]| -> Vec<Key> {
        let pairs = of_set.iter().zip(own);
        let pairs = pairs.filter(|(new, old)| {
            new.found.value != old.found.value && !(keeps_claim && new.name == "volume")
        });
        pairs.map(|(new, _)| new.clone()).collect()
    };
    let all = Vec::from_iter(pods.iter().map(|it| keys(it)));
    // During an update, the old pods are those that it will stop.
    let old = Vec::from_iter(all.iter().filter(|it| !changes(it).is_empty()));
    let present = most_common(old.iter().copied()).or_else(|| most_common(all.iter()));
    let mut present = present.cloned().unwrap_or_default();
    if let Some(mixed) = of_mixed_claims(&pods.iter().copied().map(files).collect::<Vec<_>>())
        && let Some(volume) = present.iter_mut().find(|key| key.name == "volume")
    {
        volume.found = mixed.map(Into::into);
    }
    if !old.is_empty() {
        notes.push(format!(
            "{} of the {} pods of {name} do not have the template of their set yet. In the drill, all have the old one; \
             to = \"pending\" in a step gives them the new one.",
            old.len(),
            all.len()
        ));
    }
    let pending = changes(&present);
    (present, pending)
}

fn names(pod: &Pod<'_>) -> Vec<Key> {
    let selector = pod
        .set
        .map(|it| it.at("spec.selector.matchLabels"))
        .filter(|it| it.is_object());
    let labels = selector
        .unwrap_or(pod.labels())
        .as_object()
        .into_iter()
        .flatten();
    let labels = labels.filter(|(key, value)| {
        is_name(key) && is_name(value.text("")) && !OF_ONE_POD.contains(&key.as_str())
    });
    let mut labels = Vec::from_iter(labels.map(|(key, value)| format!("{key}={}", value.text(""))));
    labels.sort();
    let names = [
        ("namespace", pod.namespace),
        ("container", pod.container.text("name")),
        ("labels", &labels.join(",")),
    ];
    let names = names.into_iter().filter(|it| !it.1.is_empty());
    names.map(|(key, value)| Key::plain(key, value)).collect()
}

fn updates(pod: &Pod<'_>) -> Vec<Key> {
    let starts_in = Key::new(
        "starts-in",
        Found::assumed(
            "8s",
            "the time from the end of a pod to the start of the next",
        ),
    );
    let Some(set) = pod.set else {
        let why = "the file lacks the StatefulSet";
        return vec![
            Key::new("update", Found::assumed("rolling", why)),
            Key::new("start-order", Found::unknown(why)),
            starts_in,
        ];
    };
    let strategy = set.at("spec.updateStrategy");
    let update = match strategy.text("type") {
        "OnDelete" => "on-delete",
        _ => "rolling",
    };
    let partition = strategy
        .number("rollingUpdate.partition")
        .filter(|it| *it > 0);
    let partition = partition.map(|it| it.min(set.number("spec.replicas").unwrap_or(1)));
    let min_ready = set.number("spec.minReadySeconds").filter(|it| *it > 0);
    let order = match set.text("spec.podManagementPolicy") {
        "Parallel" => "parallel",
        _ => "ordered",
    };
    let keys = [
        Some(Key::plain("update", update)),
        Some(Key::plain("start-order", order)),
        partition.map(|it| Key::plain("partition", it)),
        min_ready.map(|it| Key::plain("min-ready", format!("{it}s"))),
        Some(starts_in),
    ];
    keys.into_iter().flatten().collect()
}
