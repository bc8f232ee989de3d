//! What an act on pods changes in the keys of a cluster.

use toml::{Table, Value};

use crate::advice::change::pod_act::PodAct;
use crate::layout::Layout;
use crate::layout::changed::tables;

/// The name of a budget that a plan creates.
pub const NEW_BUDGET: &str = "redis-cluster-evictions";

fn push(keys: &mut Table, name: &str, table: Table) {
    let mut all = Vec::from_iter(tables(keys, name).into_iter().map(|it| it.clone()));
    all.push(table);
    keys.insert(name.to_owned(), all.into());
}

/// The table of the supervisor of a node.
fn set_of<'k>(keys: &'k mut Table, layout: &Layout, node: &str) -> Option<&'k mut Table> {
    let (node, supervisors) = (layout.find(node)?, &layout.scenario.deployment.supervisors);
    let index = supervisors.iter().position(|it| it.nodes.contains(&node))?;
    tables(keys, "supervisor").into_iter().nth(index)
}

/// The first supervisor also runs this new node.
pub(crate) fn add_to_set(layout: &Layout, node: &str) -> Result<Layout, String> {
    layout.with_keys(|keys| {
        let first = tables(keys, "supervisor").into_iter().next();
        let nodes = first.and_then(|it| it.get_mut("nodes")?.as_array_mut());
        nodes.into_iter().for_each(|it| it.push(node.into()));
    })
}

/// The cluster on which the step of an act can run.
pub fn prepare(layout: &Layout, node: &str, act: &PodAct) -> Result<Layout, String> {
    match act {
        PodAct::Patch {
            revision,
            keys: new,
            ..
        } => layout.with_keys(|keys| {
            let Some(set) = set_of(keys, layout, node) else {
                return;
            };
            let mut revisions = set
                .get("revision")
                .and_then(Value::as_table)
                .cloned()
                .unwrap_or_default();
            // A later patch keeps what an earlier one has changed.
            let earlier = revisions.iter().rfind(|it| it.0.starts_with("patch-"));
            let mut all = earlier
                .and_then(|it| it.1.as_table().cloned())
                .unwrap_or_default();
            all.extend(new.clone());
            revisions.insert(revision.clone(), all.into());
            set.insert("revision".to_owned(), revisions.into());
        }),
        PodAct::Budget { max_unavailable } => layout.with_keys(|keys| {
            if tables(keys, "budget").is_empty() {
                push(
                    keys,
                    "budget",
                    Table::from_iter([("name".to_owned(), NEW_BUDGET.into())]),
                );
            }
            for budget in tables(keys, "budget") {
                budget.insert(
                    "max-unavailable".to_owned(),
                    (*max_unavailable as i64).into(),
                );
            }
        }),
        PodAct::CopySet { name } => with_copy(layout, node, name),
        PodAct::RollAgain | PodAct::Replace { .. } | PodAct::Free | PodAct::ScaleToZero { .. } => {
            Ok(layout.clone())
        }
    }
}

/// Each new pod is on the host of the old one with its number, and has its settings.
fn with_copy(before: &Layout, node: &str, name: &str) -> Result<Layout, String> {
    let deployment = &before.scenario.deployment;
    let old = before
        .find(node)
        .and_then(|it| deployment.supervisor_of(it));
    let twins = old.into_iter().flat_map(|it| it.nodes.iter().enumerate());
    let twins = Vec::from_iter(twins.map(|(number, old)| (format!("{name}-{number}"), *old)));
    let mut layout = before.clone();
    for (new, old) in &twins {
        let zone = &before.scenario.cluster.zones[before.nodes()[*old].zone];
        layout = super::apply::with_spare(&layout, new, zone)?;
    }
    let hosts = twins
        .iter()
        .filter_map(|(new, old)| Some((new.clone(), deployment.host(*old)?.name.clone())));
    let layout = layout.with_hosts(&hosts.collect())?;
    layout.with_keys(|keys| {
        let names = Value::from(Vec::from_iter(twins.iter().map(|it| it.0.as_str())));
        let mut copy = set_of(keys, &layout, node)
            .map(|it| it.clone())
            .unwrap_or_default();
        let own = [
            ("name", name.into()),
            ("nodes", names.clone()),
            ("volume", "zonal".into()),
        ];
        copy.extend(own.map(|(key, value)| (key.to_owned(), value)));
        push(keys, "supervisor", copy);
        let lists = tables(keys, "budget")
            .into_iter()
            .filter_map(|it| it.get_mut("nodes")?.as_array_mut());
        for list in lists.filter(|it| it.contains(&node.into())) {
            list.extend(names.as_array().into_iter().flatten().cloned());
        }
    })
}

/// The cluster when all pods have what an act has changed.
pub fn finish(layout: &Layout, node: &str, act: &PodAct) -> Result<Layout, String> {
    let PodAct::Patch { keys: new, .. } = act else {
        return Ok(layout.clone());
    };
    layout.with_keys(|keys| {
        if let Some(set) = set_of(keys, layout, node) {
            set.remove("revision");
            set.extend(new.clone());
        }
    })
}
