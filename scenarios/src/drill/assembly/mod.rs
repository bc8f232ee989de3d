//! Puts a drill together before its keys are read: its text, the cluster that it runs on, and the overrides.
//!
//! All of this works on the tree of values, so that the rest of the language sees one plain drill, and a message still
//! points into the file that has the mistake.

mod joined;
mod layout;
mod on_cluster;
mod times;
mod turns;

use std::path::Path;

use redrill_reports::summary::ON_CLUSTER;

use super::diagnostic::Diagnostics;
use super::source::Sources;
use super::tree::{self, Table};
use super::validate;
pub use on_cluster::is_of_cluster;

/// The override that runs a drill on the cluster of another one, as `--cluster` does.
#[must_use]
pub fn on_cluster(file: &Path) -> String {
    let file = toml::Value::from(file.display().to_string());
    format!("{ON_CLUSTER}={file}")
}

/// Returns the text of the cluster's file, if there is one. `folder` is that of the drill.
pub(super) fn assemble(
    root: &mut Table,
    overrides: &[String],
    folder: &Path,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Option<String> {
    let cluster = with_overrides(root, overrides, folder, sources, diagnostics);
    if !validate::has_long_lists(root, &mut Diagnostics::default()) {
        turns::expand(root, sources, diagnostics);
    }
    cluster
}

/// The first part of [`assemble`]. Steps with `each` stay as they are.
pub(super) fn with_overrides(
    root: &mut Table,
    overrides: &[String],
    folder: &Path,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Option<String> {
    let names_cluster = |it: &&String| it.split('=').next().map(str::trim) == Some(ON_CLUSTER);
    let (first, others): (Vec<_>, Vec<_>) = overrides.iter().partition(names_cluster);
    apply(root, &first, sources, diagnostics);
    let cluster = on_cluster::merge(root, folder, sources, diagnostics);
    apply(root, &others, sources, diagnostics);
    cluster
}

fn apply(
    root: &mut Table,
    overrides: &[&String],
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) {
    for argument in overrides {
        tree::set(root, argument, sources.add("--set", argument), diagnostics);
    }
}
