//! Hands the settings of the manifests to `import::facts`, without secrets.

use redrill_node::Config;

use super::directives::{Directives, Setting};
use super::pods::Pod;
use crate::import::read::settings::{NodeSettings, settings};
use crate::import::read::source::{Source, SourceKind};

/// What one pod starts with.
pub(crate) struct Declared {
    in_files: NodeSettings,
    arguments: NodeSettings,
    /// Both together.
    pub(crate) all: NodeSettings,
}

impl Declared {
    pub(crate) fn read(pod: &Pod<'_>) -> Self {
        let directives = Directives::of(pod);
        let is_variable = |name: &str| {
            directives
                .written(name)
                .is_some_and(|value| value.starts_with('$'))
        };
        let hidden: Vec<_> = settings().filter(|name| is_variable(name)).collect();
        let visible = directives
            .settings
            .iter()
            .filter(|setting| !hidden.contains(&setting.name.as_str()));
        let mut all = together(visible.clone());
        let mut in_files = together(visible.clone().filter(|setting| !setting.is_argument));
        let mut arguments = together(visible.filter(|setting| setting.is_argument));
        // `--save` adds to the save points of the file, and a later `--include` overrides an argument.
        for (name, value) in &mut arguments.values {
            value.clone_from(all.values.get(name).unwrap_or(&String::new()));
        }
        // If a node of a cluster lacks `cluster-enabled`, we have not seen all that it reads.
        all.is_complete = directives.is_complete
            && directives.written("cluster-enabled").is_some()
            && hidden.iter().all(|name| name.starts_with("max"));
        in_files.is_complete = all.is_complete && directives.files > 0;
        arguments.is_complete = all.is_complete && directives.files == 0;
        Self {
            in_files,
            arguments,
            all,
        }
    }
}

/// Pods that differ from each other, or from the template of their set, give sources that contradict each other. `file` is
/// the name of the manifests.
pub(crate) fn sources(pods: &[&Pod<'_>], file: &str) -> Vec<Source> {
    let templates = pods
        .iter()
        .filter_map(|pod| Some(Pod::of_template(pod.objects, pod.set?)));
    let mut distinct: Vec<(String, Declared)> = Vec::new();
    for pod in pods.iter().copied().cloned().chain(templates) {
        let declared = Declared::read(&pod);
        if distinct
            .iter()
            .all(|(_, known)| known.all.values != declared.all.values)
        {
            distinct.push((pod.name, declared));
        }
    }
    let given: Vec<_> = distinct
        .iter()
        .flat_map(|(_, declared)| declared.arguments.values.keys().copied())
        .collect();
    let are_alike = distinct.len() == 1;
    let mut sources = Vec::new();
    for (
        pod,
        Declared {
            in_files,
            mut arguments,
            all,
        },
    ) in distinct
    {
        // Otherwise the argument of one pod would override the file of another.
        for name in &given {
            let default = Config::directive(name)
                .filter(|_| all.is_complete)
                .map(|directive| directive.default);
            arguments.values.extend(
                all.stated(name)
                    .or(default)
                    .map(|value| (*name, value.to_owned())),
            );
        }
        let place = if are_alike {
            format!("in {file}")
        } else {
            format!("of {pod} in {file}")
        };
        sources.extend([
            Source {
                kind: SourceKind::ConfigMap,
                name: format!("the ConfigMap {place}"),
                settings: in_files,
            },
            Source {
                kind: SourceKind::Arguments,
                name: format!("the arguments {place}"),
                settings: arguments,
            },
        ]);
    }
    sources.retain(|source| source.settings != NodeSettings::default());
    sources
}

fn together<'a>(all: impl Iterator<Item = &'a Setting>) -> NodeSettings {
    let mut together = NodeSettings::default();
    for Setting { name, value, .. } in all {
        together.keep_of_host(name, value);
        // Otherwise a warning would show the value.
        let mut tried = NodeSettings::default();
        if tried.set(name, value).is_err() || tried.values.is_empty() {
            continue;
        }
        let adds_up =
            ["save", "client-output-buffer-limit"].contains(&name.as_str()) && !value.is_empty();
        let earlier = together
            .stated(name)
            .filter(|_| adds_up)
            .unwrap_or_default();
        let _ = together.set(name, format!("{earlier} {value}").trim());
    }
    together
}
