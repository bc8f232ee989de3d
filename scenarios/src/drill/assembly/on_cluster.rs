//! The steps of one drill on the cluster of another.
//!
//! `--cluster` replaces the cluster of a drill, because the user asks what these steps do to that one. With `on-cluster` in
//! the file, its author knew the other cluster, and meant both.

use std::path::Path;

use redrill_reports::summary::ON_CLUSTER;
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};

use super::layout::Renaming;
use super::{joined, times};
use crate::drill::DrillFile;
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::source::{Sources, Span};
use crate::drill::tree::{self, Entry, Table, Value};
use crate::drill::validate::{has_long_lists, layout};

/// What a cluster is. If its file lacks one of these, the default applies, and not the value of the drill.
const OF_CLUSTER: [&str; 11] = [
    "engine",
    "runs-on",
    "bugs",
    "fixes",
    "cluster",
    "supervisor",
    "budget",
    "operations",
    "network",
    "config",
    "next-start",
];

/// An import does not always know these, and some drills are about them.
const OF_CLUSTER_IF_KNOWN: [&str; 2] = ["disk", "data"];

/// Whether a key at the top of a drill belongs to its cluster.
pub fn is_of_cluster(key: &str) -> bool {
    OF_CLUSTER.contains(&key) || OF_CLUSTER_IF_KNOWN.contains(&key)
}

/// Gives a drill the cluster that it names. Returns the text of that file.
pub(super) fn merge(
    drill: &mut Table,
    folder: &Path,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Option<String> {
    let named = &drill.get(ON_CLUSTER)?.value;
    let is_in_file = named.span.in_file();
    let (mut cluster, text) = if let Value::Text(path) = &named.value {
        let folder = if is_in_file { folder } else { Path::new("") };
        read(&folder.join(path), named.span, sources, diagnostics)?
    } else if let Value::Table(cluster) = &named.value {
        // `--kubernetes` has a cluster, but no file of it.
        let cluster = (!is_in_file).then(|| cluster.clone())?;
        (cluster, sources.text(named.span).to_owned())
    } else {
        return None;
    };
    drill.remove(ON_CLUSTER);
    if has_long_lists(&cluster, diagnostics) || has_long_lists(drill, &mut Diagnostics::default()) {
        return None;
    }
    let workload = cluster.remove("workload");
    cluster
        .entries
        .retain(|entry| is_of_cluster(&entry.key.value));
    if is_in_file {
        joined::add(drill, cluster, diagnostics);
        if let (Some(usual), Some(whole)) =
            (layout(&Table::default(), sources), layout(drill, sources))
        {
            Renaming::new(&usual, &whole).apply(drill, false, diagnostics);
        }
    } else {
        replace(drill, cluster, sources, diagnostics);
    }
    if drill.get("workload").is_none() {
        drill.entries.extend(workload);
    }
    Some(text)
}

fn replace(
    drill: &mut Table,
    mut cluster: Table,
    sources: &Sources,
    diagnostics: &mut Diagnostics,
) {
    let has_layout = drill.table("cluster").is_some();
    if let (Some(own), Some(other)) = (layout(drill, sources), layout(&cluster, sources)) {
        Renaming::new(&own, &other).apply(drill, has_layout, diagnostics);
    }
    if sources.is_of_library() {
        times::follow(drill, &cluster, diagnostics);
        times::drop_limits_of_own_cluster(drill, diagnostics);
    }
    warn_of_lost_settings(drill, &cluster, sources.is_of_library(), diagnostics);
    for key in OF_CLUSTER.into_iter().chain(OF_CLUSTER_IF_KNOWN) {
        let entry = cluster.remove(key);
        if entry.is_some() || OF_CLUSTER.contains(&key) {
            drill.remove(key);
        }
        drill.entries.extend(entry);
    }
}

fn read(
    path: &Path,
    span: Span,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Option<(Table, String)> {
    const HELP: &str = "give a drill with the cluster, as `redrill import` writes it";
    let file = match DrillFile::find(path) {
        Ok(file) => file,
        Err(bad) => {
            let why = bad.errors.first().map_or("", |it| it.message());
            diagnostics.add(Draft::error(why, span, "the file of the cluster").help(HELP));
            return None;
        }
    };
    let (whole, errors) = (sources.add(&file.shown, &file.text), diagnostics.count());
    let cluster = tree::parse(&file.text, whole, diagnostics);
    if diagnostics.count() > errors {
        diagnostics.add(Draft::error("the cluster is not a drill", span, "this file").help(HELP));
        return None;
    }
    if cluster.entries.is_empty() {
        diagnostics
            .add(Draft::error("the file of the cluster is empty", span, "this file").help(HELP));
        return None;
    }
    if !cluster
        .entries
        .iter()
        .any(|it| is_of_cluster(&it.key.value) || it.key.value == ON_CLUSTER)
    {
        diagnostics.add(
            Draft::warning(
                Bearing::Weakens(CaveatKind::UnknownValues),
                "the other file has no cluster, so the default cluster runs",
                span,
                "this file",
            )
            .help(HELP),
        );
    }
    if let Some(further) = cluster.get(ON_CLUSTER) {
        let draft = Draft::error(
            "this drill has no cluster of its own",
            further.key.span,
            "here",
        );
        diagnostics.add(draft.help("name the file that has the cluster"));
        return None;
    }
    Some((cluster, file.text))
}

/// Some drills are about a setting, a version or a supervisor. On another cluster they show something else.
fn warn_of_lost_settings(
    drill: &Table,
    cluster: &Table,
    follows_timeout: bool,
    diagnostics: &mut Diagnostics,
) {
    let differs = |entry: &&Entry, others: Option<&Table>| {
        let other = others.and_then(|table| table.get(&entry.key.value));
        other.is_none_or(|other| {
            !joined::is_same(&entry.key.value, &entry.value.value, &other.value.value)
        })
    };
    let settings = drill
        .table("config")
        .into_iter()
        .flat_map(|table| &table.entries);
    let settings = settings.filter(|entry| {
        !(follows_timeout && entry.key.value == times::NODE_TIMEOUT)
            && differs(entry, cluster.table("config"))
    });
    let others = ["engine", "supervisor"]
        .into_iter()
        .filter_map(|key| drill.get(key));
    let others = others.filter(|entry| differs(entry, Some(cluster)));
    for (path, entry) in others
        .map(|entry| ("", entry))
        .chain(settings.map(|entry| ("config.", entry)))
    {
        let key = &entry.key.value;
        let message = format!("`{key}` is that of the cluster, not that of the drill");
        let draft = Draft::warning(Bearing::Describes, message, entry.value.span, "not used");
        diagnostics.add(draft.help(format!("to try it, add --set {path}{key}=VALUE")));
    }
}
