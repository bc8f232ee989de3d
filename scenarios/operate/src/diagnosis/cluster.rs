//! What a drill and an import both say about a cluster, so that a rule needs to be written only once for the two.

use indexmap::IndexMap;
use redrill_reports::diagnostics::Sentence;
use redrill_sim::judge::cluster_state::State;

use super::phrases::some_of;
use crate::import::facts::chosen_settings::{ChosenSettings, source_of};
use crate::import::facts::imported::Imported;
use crate::import::facts::settings::{Fact, is_same};
use redrill::drill::{Difference, Trouble, stand_ins};
use redrill::layout::Layout;
use redrill::layout::logins::masters_without_password;

pub(crate) struct Cluster<'a> {
    pub(crate) state: &'a State,
    /// By node, as are `troubles`.
    pub(crate) names: Vec<&'a str>,
    pub(crate) troubles: Vec<Trouble>,
    /// The masters that could not follow one of their replicas after a failover.
    pub(crate) without_password: Vec<&'a str>,
    /// The settings that a restart is known to change.
    pub(crate) changes: Vec<Difference>,
    pub(crate) source_of_changes: Option<String>,
    pub(crate) conflicts: Vec<Conflict>,
}

/// A key of the drill for which two sources have different values.
pub(crate) struct Conflict {
    pub(crate) key: String,
    pub(crate) values: Vec<String>,
}

impl<'a> Cluster<'a> {
    pub(crate) fn of_drill(layout: &'a Layout) -> Self {
        let mut changes = layout.next_start.differences.clone();
        changes.retain_mut(
            |Difference {
                 directive, nodes, ..
             }| {
                nodes.retain(|node| layout.is_certain(*node, directive));
                !nodes.is_empty() && !layout.has_unknown(&format!("next-start.{directive}"))
            },
        );
        let disputed = layout.unknowns.iter().filter(|fact| fact.is_conflict);
        let conflicts = disputed.map(|fact| Conflict {
            key: fact.key(),
            values: fact.values.clone(),
        });
        Self {
            state: layout.state(),
            names: layout.names(&layout.all(|_| true)),
            troubles: layout.troubles.clone(),
            without_password: masters_without_password(layout),
            changes,
            source_of_changes: layout.next_start.source.clone(),
            conflicts: conflicts.collect(),
        }
    }

    pub(crate) fn of_import(settings: &ChosenSettings<'a>) -> Self {
        let imported = settings.imported;
        let Imported { state, nodes, .. } = imported;
        let locked_out = state.owners().filter(|master| {
            settings.is_locked_out(&nodes[*master])
                && state
                    .replicas_of(*master)
                    .any(|replica| nodes[replica].condition.is_none())
        });
        let next_start = settings.next_start();
        let mut disputed = conflicts("config", imported.common.clone());
        for named in nodes {
            disputed.extend(conflicts(
                &format!("config.{}", named.name),
                settings.own(named),
            ));
        }
        disputed.extend(conflicts("next-start", next_start.clone()));
        Self {
            state,
            names: imported.names(0..nodes.len()),
            troubles: (0..nodes.len())
                .map(|node| imported.trouble(node))
                .collect(),
            without_password: imported.names(locked_out),
            changes: changes(settings, &next_start),
            source_of_changes: source_of(&next_start),
            conflicts: disputed,
        }
    }

    pub(crate) fn names_of(&self, nodes: &[usize]) -> Vec<&'a str> {
        nodes.iter().map(|node| self.names[*node]).collect()
    }

    /// For a title.
    pub(crate) fn some_of(&self, nodes: &[usize]) -> Sentence {
        if nodes.len() == self.names.len() {
            "all nodes".into()
        } else {
            some_of(&self.names_of(nodes))
        }
    }
}

fn conflicts<'a>(
    table: &str,
    facts: impl IntoIterator<Item = (&'static str, Fact<'a>)>,
) -> Vec<Conflict> {
    let disputed = facts
        .into_iter()
        .filter(|(_, fact)| matches!(fact, Fact::Conflict(_)));
    let each = disputed.map(|(name, fact)| Conflict {
        key: format!("{table}.{name}"),
        values: fact
            .claims()
            .iter()
            .map(|claim| claim.value.to_owned())
            .collect(),
    });
    each.collect()
}

fn changes(
    settings: &ChosenSettings<'_>,
    next_start: &[(&'static str, Fact<'_>)],
) -> Vec<Difference> {
    let mut nodes_by_change: IndexMap<_, Vec<usize>> = IndexMap::new();
    for (node, named) in settings.imported.nodes.iter().enumerate() {
        let own = settings.own(named);
        for (directive, next) in next_start {
            // Only passwords are not among the settings.
            let running = own
                .get(directive)
                .or(settings.imported.common.get(directive));
            let running = running.map_or(Some(stand_ins::FIRST), |fact| fact.value());
            if let Some((running, next)) = running.zip(next.value())
                && !is_same(directive, running, next)
            {
                nodes_by_change
                    .entry((*directive, running, next))
                    .or_default()
                    .push(node);
            }
        }
    }
    let each = nodes_by_change
        .into_iter()
        .map(|((directive, running, next), nodes)| Difference {
            directive,
            running: running.to_owned(),
            next: next.to_owned(),
            nodes,
        });
    each.collect()
}
