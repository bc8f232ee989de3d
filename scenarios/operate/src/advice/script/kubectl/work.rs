//! The commands for an act on pods.

use redrill_reports::diagnostics::sentence;
use redrill_sim::scenario::Scenario;
use redrill_sim::scenario::deployment::Supervisor;

use crate::advice::script::kubectl;
use crate::advice::script::shell::parts::OtherWork;
use redrill::advice::change::pod_act::PodAct;
use redrill::advice::trial::pod_keys::NEW_BUDGET;

impl OtherWork {
    /// `scenario` has what [`prepare`] has added.
    pub(crate) fn for_pod(act: &PodAct, scenario: &Scenario, node: usize, limit_s: u64) -> Self {
        let mut work = Self::default();
        let Some(set) = scenario.deployment.supervisor_of(node) else {
            return work;
        };
        let pod = set.pod_name(node, &scenario.cluster.nodes[node].name);
        let old = &set.template;
        match act {
            PodAct::Patch {
                revision,
                on_delete,
                ..
            } => {
                let new = set.revisions.get(revision).unwrap_or(old);
                work.edit = Some(kubectl::patch_with_update(
                    set,
                    old,
                    new,
                    on_delete.then_some(true),
                ));
                work.commands
                    .extend((!on_delete).then(|| kubectl::rollout_status(set, limit_s)));
            }
            PodAct::RollAgain => {
                work.edit = Some(kubectl::patch_with_update(set, old, old, Some(false)))
            }
            PodAct::Replace { .. } => work.commands.push(kubectl::delete_pod(set, &pod, false)),
            PodAct::Free => work.commands.push(kubectl::delete_pod(set, &pod, true)),
            PodAct::Budget { max_unavailable } => {
                work.commands = budget_commands(scenario, set, *max_unavailable)
            }
            PodAct::CopySet { name } => {
                let (old, count) = (&set.name, set.nodes.len());
                work.sentence = Some(sentence!(
                    "Create the StatefulSet {name} with {count} pods: a copy of the manifest of {old}, but with \
                     volumeClaimTemplates for the folder of nodes.conf and the data. Its pods must start empty, and join no \
                     cluster by themselves. The Service of your clients must select them too."
                ));
            }
            PodAct::ScaleToZero { .. } => work.edit = Some(kubectl::scale(set, 0)),
        }
        work
    }
}

/// A pod with two budgets can never be evicted, so we change the one that exists.
fn budget_commands(scenario: &Scenario, set: &Supervisor, max_unavailable: usize) -> Vec<String> {
    let sets = Vec::from_iter(scenario.deployment.stateful_sets());
    let each = scenario
        .deployment
        .budgets
        .iter()
        .map(|it| match it.name == NEW_BUDGET {
            true => kubectl::budget(&it.name, &sets, max_unavailable),
            false => kubectl::change_budget(&it.name, set, max_unavailable),
        });
    each.collect()
}
