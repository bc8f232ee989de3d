//! PodDisruptionBudgets, as a number of nodes that may be away.

use serde_json::Value;

use super::object::{Fields, is_name, selects};
use super::pods::Pod;

#[derive(Clone, Debug)]
pub(crate) struct Budget {
    pub(crate) name: String,
    pub(crate) nodes: Vec<usize>,
    pub(crate) max_unavailable: usize,
}

/// `of_nodes` has the pod of each node.
pub(super) fn budgets(
    objects: &[Value],
    all: &[Pod<'_>],
    of_nodes: &[Option<&Pod<'_>>],
    notes: &mut Vec<String>,
) -> Vec<Budget> {
    let mut budgets: Vec<Budget> = Vec::new();
    for object in objects
        .iter()
        .filter(|it| it.is("PodDisruptionBudget") && is_name(it.name()))
    {
        let covers = |pod: &Pod<'_>| {
            object.is_in(pod.namespace) && selects(object.at("spec.selector"), pod.labels())
        };
        let nodes =
            Vec::from_iter((0..of_nodes.len()).filter(|it| of_nodes[*it].is_some_and(covers)));
        let name = object.name().to_owned();
        if nodes.is_empty() || budgets.iter().any(|it| it.name == name) {
            continue;
        }
        let expected = object.number("status.expectedPods").unwrap_or(0) as usize;
        let pods = all.iter().filter(|it| covers(it)).count().max(expected);
        if pods > nodes.len() {
            notes.push(format!("The budget {name} also covers pods that are not nodes. The drill assumes that these are ready."));
        }
        let overlaps = |other: &&Budget| other.nodes.iter().any(|it| nodes.contains(it));
        if let Some(other) = budgets.iter().find(overlaps) {
            notes.push(format!(
                "The budgets {} and {name} cover the same pod. Kubernetes refuses to evict such a pod, so a drain never ends.",
                other.name
            ));
        }
        let max_unavailable = max_unavailable(&object["spec"], pods).min(nodes.len());
        budgets.push(Budget {
            name,
            nodes,
            max_unavailable,
        });
    }
    budgets
}

/// Kubernetes rounds both percentages up. With neither field, it allows no eviction.
fn max_unavailable(spec: &Value, pods: usize) -> usize {
    let count = |field| match spec.text(field).strip_suffix('%') {
        Some(percent) => Some((usize::from(percent.parse::<u8>().ok()?) * pods).div_ceil(100)),
        None => Some(spec.number(field)? as usize),
    };
    (count("maxUnavailable").or_else(|| Some(pods.saturating_sub(count("minAvailable")?))))
        .unwrap_or(0)
}
