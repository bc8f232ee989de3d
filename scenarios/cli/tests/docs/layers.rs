//! In `sim`, `reports`, `scenarios` and `operate`, each folder uses only those before it.
//!
//! A path must name its folder: `crate::log::trace`. The short paths of `lib.rs`, such as `crate::trace`, are for
//! other crates, and would hide which folder is used. Tests may use all folders, because many run a whole drill.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::root;

const SIM: &str = "sentence scenario log machine client judge director worlds";

const REPORTS: &str =
    "text diagnostics document statistics history results drawing experiments views";

const SCENARIOS: &str = "drill run real_time steer layout advice::change advice::rules advice::trial advice::failures \
    builder experiments hunt";

const OPERATE: &str = "import::read import::facts import::write diagnosis \
    advice::rules advice::script advice::repair advice::config_of_drill advice::rehearsal advice::runbook \
    incident::read incident::timeline incident::wording incident::rules incident::answer incident::drill";

/// A diagnosis and the rules of advice simulate nothing, and only a drill that is to run is parsed.
const NEVER: [(&str, &[&str]); 5] = [
    ("import::read", &["layout"]),
    ("import::facts", &["layout"]),
    ("import::write", &["trial", "Runner"]),
    ("diagnosis", &["trial", "Runner", "Drill"]),
    ("advice::rules", &["trial", "run", "Runner", "Drill"]),
];

/// The source of a crate, its layers, and the files beside them.
const CRATES: [(&str, &str, &str); 4] = [
    ("sim/src", SIM, "lib"),
    ("reports/src", REPORTS, "damaged_logs lib sample"),
    ("scenarios/src", SCENARIOS, "internal lib"),
    (
        "scenarios/operate/src",
        OPERATE,
        "lib findings verify import::tests import::paste_tests incident::truth",
    ),
];

/// The code of a file before its tests, without comments.
fn code(text: &str) -> String {
    let end =
        ["mod", "pub(crate) mod"].map(|it| text.find(&format!("#[cfg(test)]\n{it} tests {{")));
    let lines = text[..end[0].or(end[1]).unwrap_or(text.len())].lines();
    Vec::from_iter(lines.filter(|line| !line.trim_start().starts_with("//"))).join("\n")
}

/// The statements that use a later folder, or a path that does not name its folder. `depth` is 1 for the `mod.rs` of a
/// layer, and 2 for the files beside it.
fn forbidden<'a>(code: &'a str, allowed: &[&str], depth: usize) -> Vec<&'a str> {
    let is_forbidden = |statement: &&str| {
        let text = statement.replace("(crate)", "").replace("(super)", "");
        let mut paths = text.split("crate::").skip(1);
        let is_earlier = |path: &str| {
            let mut rests = allowed.iter().filter_map(|layer| path.strip_prefix(layer));
            rests.any(|rest| !rest.starts_with(|next: char| next.is_alphanumeric() || next == '_'))
        };
        let reaches_root = text
            .replace(['{', ' ', '\n'], "")
            .contains(&"super::".repeat(depth));
        let hides_path = ["use crate as", "crate self", "#[path", "include!("]
            .iter()
            .any(|it| text.contains(it));
        !paths.all(is_earlier) || reaches_root || hides_path
    };
    code.split(';')
        .map(str::trim)
        .filter(is_forbidden)
        .collect()
}

/// Whether a path from `crate` or `redrill` has this name, also in a group.
fn imports(code: &str, name: &str) -> bool {
    let starts = ["crate::", "redrill::"].into_iter();
    let mut paths = starts.flat_map(|start| code.split(start).skip(1));
    paths.any(|rest| {
        let path = rest.split([';', '(']).next().unwrap_or(rest);
        path.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
            .any(|word| word == name)
    })
}

/// The files of a module and its children, except those of tests, each with its depth and code.
fn modules(folder: &Path, name: &str, depth: usize) -> Vec<(PathBuf, usize, String)> {
    let own = folder.join(name.replace("::", "/"));
    let file = Some(own.join("mod.rs"))
        .filter(|it| it.exists())
        .unwrap_or(own.with_extension("rs"));
    let code = code(&fs::read_to_string(&file).unwrap());
    let statements = code.split(';').filter(|it| !it.contains("#[cfg(test)]"));
    let children = statements.filter_map(|it| match Vec::from_iter(it.split_whitespace())[..] {
        [.., "mod", child] => Some(child),
        _ => None,
    });
    let mut found = Vec::from_iter(children.flat_map(|child| modules(&own, child, depth + 1)));
    found.push((file, depth, code));
    found
}

#[test]
fn each_folder_uses_only_those_before_it() {
    let mut found = Vec::new();
    for (source, layers, _) in CRATES {
        let layers = Vec::from_iter(layers.split(' '));
        for (layer, name) in layers.iter().enumerate() {
            let never = NEVER.iter().filter(|(folder, _)| folder == name);
            for (file, depth, code) in modules(&root().join(source), name, 1) {
                let mut statements = forbidden(&code, &layers[..=layer], depth);
                let names = never.clone().flat_map(|(_, names)| *names);
                statements.extend(names.filter(|name| imports(&code, name)));
                found.extend(
                    statements
                        .iter()
                        .map(|it| format!("{}: {it}", file.display())),
                );
            }
        }
    }
    let found = found.join("\n");
    assert!(
        found.is_empty(),
        "write crate::FOLDER::..., with an earlier folder:\n{found}"
    );
}

/// `parent` is the path of the folder as a module, such as `import::`.
fn assert_listed(folder: &Path, parent: &str, listed: &[&str]) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let stem = path.file_stem().unwrap().to_str().unwrap();
        let name = format!("{parent}{stem}");
        let as_parent = format!("{name}::");
        if listed.iter().any(|layer| layer.starts_with(&as_parent)) {
            assert_listed(&path, &as_parent, listed);
        } else if !["mod", "snapshots", ".DS_Store"].contains(&stem) {
            assert!(listed.contains(&name.as_str()), "{}", path.display());
        }
    }
}

#[test]
fn all_code_is_in_a_layer() {
    for (source, layers, others) in CRATES {
        let listed = Vec::from_iter(layers.split(' ').chain(others.split(' ')));
        assert_listed(&root().join(source), "", &listed);
    }
}

#[test]
fn no_other_way_to_write_a_path_hides_a_later_folder() {
    for evasion in [
        "use crate::director::Director",
        "use crate::fault::Effect",
        "use crate::{log::trace, run}",
        "use crate::*",
        "use crate as root",
        "use super::super::director",
        "use super::{super::director}",
        "let run = crate::log::f(crate::run())",
    ] {
        assert_eq!(forbidden(evasion, &["scenario", "log"], 2), [evasion]);
    }
    let allowed = "pub(crate) use crate::scenario::Step; use super::trace";
    assert!(forbidden(allowed, &["scenario", "log"], 2).is_empty());
}
