//! One `[[supervisor]]` for each StatefulSet that has a node of the cluster.

use indexmap::IndexMap;

use super::directives::Directives;
use super::keys::{Found, Key};
use super::object::{Fields, is_name};
use super::pods::Pod;
use super::{access, template};
use crate::import::written::most_common;

/// The labels in which the pods of a set differ.
const OF_ONE_POD: [&str; 3] = [
    "controller-revision-hash",
    "statefulset.kubernetes.io/pod-name",
    "apps.kubernetes.io/pod-index",
];

#[derive(Clone, Debug)]
pub(super) struct Set {
    pub(super) name: String,
    /// Indexes of nodes, in the order of their pods.
    pub(super) nodes: Vec<usize>,
    /// Whether the position of each node is the number of its pod.
    pub(super) has_all_pods: bool,
    /// What only commands need.
    pub(super) names: Vec<Key>,
    pub(super) template: Vec<Key>,
    /// What differs in the set's own template, which its pods do not have yet.
    pub(super) pending: Vec<Key>,
}

/// `pods` has the pod of each node.
pub(super) fn sets(pods: &[Option<&Pod<'_>>], notes: &mut Vec<String>) -> Vec<Set> {
    let mut by_owner: IndexMap<_, Vec<(usize, &Pod<'_>)>> = IndexMap::new();
    for (node, pod) in pods
        .iter()
        .enumerate()
        .filter_map(|(node, pod)| Some((node, (*pod)?)))
    {
        by_owner
            .entry((pod.namespace, pod.owner))
            .or_default()
            .push((node, pod));
    }
    by_owner.sort_keys();
    let each = by_owner.into_values().map(|mut members| {
        members.sort_by_key(|it| it.1.number());
        set(&members, notes)
    });
    each.collect()
}

fn set(members: &[(usize, &Pod<'_>)], notes: &mut Vec<String>) -> Set {
    let (nodes, pods): (Vec<usize>, Vec<&Pod<'_>>) = members.iter().copied().unzip();
    let first = pods[0];
    let name = first.owner.unwrap_or("pods").to_owned();
    let (mut template, pending) = revisions(&name, &pods, notes);
    let directives = Directives::of(first);
    let names = match first.owner {
        Some(_) => {
            template.extend(updates(first));
            [names(first), access::keys(first, &directives)].concat()
        }
        None => {
            template.retain(|it| !["pre-stop", "spread", "volume"].contains(&it.name));
            template.extend([
                Key::plain("back-off", "10s"),
                Key::plain("longest-back-off", "300s"),
            ]);
            notes.push("Some pods belong to no StatefulSet. The drill restarts their containers, but does not replace them.".to_owned());
            Vec::new()
        }
    };
    if first.owner.is_some() && access::lacks_password(first, &directives) {
        notes.push(
            "If the servers have a password, set password-from to the variable or the file that has it in the container. \
             Otherwise commands and new probes fail."
                .to_owned(),
        );
    }
    if first
        .set
        .is_some_and(|it| !it.list("metadata.ownerReferences").is_empty())
    {
        notes.push("An operator owns the StatefulSet. Its repairs are not simulated, and it can undo a patch.".to_owned());
    }
    let kind = Key::plain(
        "kind",
        if first.owner.is_some() {
            "statefulset"
        } else {
            "process"
        },
    );
    Set {
        has_all_pods: first.owner.is_none()
            || (0..)
                .zip(&pods)
                .all(|(number, it)| it.number() == Some(number)),
        names: [vec![kind], names].concat(),
        name,
        nodes,
        template,
        pending,
    }
}

/// The template that the pods have, and what differs in that of the set.
fn revisions(name: &str, pods: &[&Pod<'_>], notes: &mut Vec<String>) -> (Vec<Key>, Vec<Key>) {
    let keys = |pod: &Pod<'_>| template::keys(pod, &Directives::of(pod));
    let of_set = pods[0]
        .set
        .map(|it| keys(&Pod::of_template(pods[0].objects, it)))
        .unwrap_or_default();
    // We know more of a pod's volume than of the template's, and a set cannot change its claims.
    let is_claim = |it: &Key| {
        it.name == "volume" && !["pod", "none"].map(Into::into).contains(&it.found.value)
    };
    let changes = |own: &[Key]| {
        let pairs = of_set.iter().zip(own);
        let pairs = pairs.filter(|(new, old)| {
            new.found.value != old.found.value && !(is_claim(new) && is_claim(old))
        });
        Vec::from_iter(pairs.map(|it| it.0.clone()))
    };
    let all = Vec::from_iter(pods.iter().map(|it| keys(it)));
    // During an update, the old pods are those that it will stop.
    let old = Vec::from_iter(all.iter().filter(|it| !changes(it).is_empty()));
    let present = most_common(old.iter().copied()).or_else(|| most_common(all.iter()));
    let present = present.cloned().unwrap_or_default();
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
        let usual =
            |key, value| Key::new(key, Found::assumed(value, "the file lacks the StatefulSet"));
        return vec![
            usual("update", "rolling"),
            usual("start-order", "ordered"),
            starts_in,
        ];
    };
    let strategy = set.at("spec.updateStrategy");
    let most = strategy.at("rollingUpdate.maxUnavailable");
    let update = match strategy.text("type") {
        "OnDelete" => Found::read("on-delete", ""),
        _ if most.is_null() || most.number("") == Some(1) => Found::read("rolling", ""),
        _ => Found::assumed(
            "rolling",
            "one pod at a time, although the set has another maxUnavailable",
        ),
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
        Some(Key::new("update", update)),
        Some(Key::plain("start-order", order)),
        partition.map(|it| Key::plain("partition", it)),
        min_ready.map(|it| Key::plain("min-ready", format!("{it}s"))),
        Some(starts_in),
    ];
    keys.into_iter().flatten().collect()
}
