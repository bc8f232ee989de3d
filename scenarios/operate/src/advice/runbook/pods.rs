//! What a person does with `kubectl` to cause a step.

use indexmap::IndexMap;
use redrill_sim::scenario::deployment::Supervisor;
use redrill_sim::scenario::{NodeChange, Scenario, Selector};

use super::commands::code;
use crate::advice::script::kubectl;
use crate::advice::script::shell::{Shell, quoted};

/// The sets of these nodes, each with its pods among them.
fn by_set<'a>(shell: &Shell<'a>, nodes: &[usize]) -> Vec<(&'a Supervisor, Vec<String>)> {
    let mut sets = IndexMap::new();
    for (set, pod) in nodes.iter().filter_map(|it| shell.pod(*it)) {
        sets.entry(&set.nodes)
            .or_insert((set, Vec::new()))
            .1
            .push(pod);
    }
    sets.into_values().collect()
}

/// The patch to a revision, unless it would change nothing. `on_delete` is that of [`kubectl::patch_with_update`].
fn revise(set: &Supervisor, revision: Option<&str>, on_delete: Option<bool>) -> Option<String> {
    let (old, new) = (&set.template, set.revisions.get(revision?)?);
    let changes = kubectl::patch(set, old, new) != kubectl::patch(set, old, old);
    changes.then(|| kubectl::patch_with_update(set, old, new, on_delete))
}

pub(super) fn delete(
    shell: &Shell<'_>,
    nodes: &[usize],
    is_forced: bool,
    revision: Option<&str>,
) -> String {
    let (mut lines, mut note) = (Vec::new(), "");
    for (set, pods) in by_set(shell, nodes) {
        let patch = revise(set, revision, (!set.is_on_delete).then_some(true));
        if patch.is_some() && !set.is_on_delete {
            note = "\nThe patch sets `OnDelete`, so that it replaces no other pod. Set `RollingUpdate` again after the drill.\n";
        }
        lines.extend(patch);
        lines.push(kubectl::delete_pods(set, &pods, is_forced));
    }
    code(&lines) + note
}

pub(super) fn update(
    shell: &Shell<'_>,
    nodes: &[usize],
    revision: Option<&str>,
    limit_s: u64,
) -> String {
    let sets = Vec::from_iter(
        by_set(shell, nodes)
            .into_iter()
            .map(|it| it.0)
            .filter(|it| !it.is_on_delete),
    );
    let begin = sets
        .iter()
        .map(|it| revise(it, revision, None).unwrap_or_else(|| kubectl::rollout_restart(it)));
    code(&Vec::from_iter(begin.chain(
        sets.iter().map(|set| kubectl::rollout_status(set, limit_s)),
    )))
}

pub(super) fn scale_down(scenario: &Scenario, name: &str, replicas: usize) -> String {
    let sets = || {
        scenario
            .deployment
            .stateful_sets()
            .filter(|it| it.name == name)
    };
    let scale = |count: &dyn Fn(&Supervisor) -> usize| {
        code(&Vec::from_iter(
            sets().map(|it| kubectl::scale(it, count(it))),
        ))
    };
    format!(
        "{}\nAfter the drill:\n\n{}",
        scale(&|_| replicas),
        scale(&|it| it.nodes.len())
    )
}

/// Pods move, so we look up all their hosts before the first one is drained.
pub(super) fn drain(
    scenario: &Scenario,
    shell: &Shell<'_>,
    (target, nodes): (&Selector, &[usize]),
    lasts_us: Option<u64>,
) -> String {
    let (mut lines, mut hosts) = (Vec::new(), Vec::new());
    if let Selector::Host(name) = target {
        hosts.push(quoted(name));
    } else {
        let mut nodes = nodes.to_vec();
        let host = |node: &usize| {
            scenario
                .deployment
                .host_of
                .get(*node)
                .copied()
                .flatten()
                .ok_or(*node)
        };
        nodes.sort_by_key(host);
        nodes.dedup_by_key(|it| host(it));
        for ((set, pod), number) in nodes.iter().filter_map(|it| shell.pod(*it)).zip(1..) {
            lines.push(format!(
                "host{number}={}",
                kubectl::field_of_pod(set, &pod, ".spec.nodeName")
            ));
            hosts.push(format!("\"${{host{number}:?}}\""));
        }
    }
    for host in &hosts {
        lines.push(kubectl::drain(host));
        lines.extend(lasts_us.map(|us| {
            format!(
                "sleep {}\n{}",
                us.div_ceil(1_000_000),
                kubectl::uncordon(host)
            )
        }));
    }
    let text = format!(
        "This evicts the pods of all other applications too.\n\n{}",
        code(&lines)
    );
    match lasts_us {
        Some(_) => text,
        None => format!(
            "{text}\nAfter the drill:\n\n{}",
            code(&Vec::from_iter(
                hosts.iter().map(|it| kubectl::uncordon(it))
            ))
        ),
    }
}

/// For the end of a crash. `names` are in Markdown.
pub(super) fn restart(names: &str, change: NodeChange) -> String {
    let is_same =
        change.engine.is_none() && !change.new_address && !change.empty_disk && !change.is_gone;
    let differs = match is_same {
        true => "",
        false => {
            " Unlike in the drill, the image, the address and the volume stay: `delete-pod` replaces a pod."
        }
    };
    format!(
        "Kubernetes starts {names} again after its back-off, whatever time the drill has for that.{differs}\n"
    )
}
