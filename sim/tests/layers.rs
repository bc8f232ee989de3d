//! Each folder of this crate uses only those before it.
//!
//! A path must name its folder: `crate::log::trace`. The short paths of `lib.rs`, such as `crate::trace`, are for
//! users' programs, and would hide which folder is used. Tests may use all folders, because many run a whole drill.

#![cfg(test)]

use std::fs;
use std::path::{Path, PathBuf};

const LAYERS: [&str; 7] = [
    "scenario", "log", "machine", "client", "judge", "director", "worlds",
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
fn forbidden(code: &str, layer: usize, depth: usize) -> Vec<&str> {
    let is_forbidden = |statement: &&str| {
        let text = statement.replace("(crate)", "").replace("(super)", "");
        let mut paths = text.split("crate::").skip(1);
        let is_earlier = |path: &str| {
            let mut words = path.split(|it: char| !it.is_alphanumeric() && it != '_');
            words
                .next()
                .is_some_and(|first| LAYERS[..=layer].contains(&first))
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

/// The files of a module and its children, except those of tests, each with its depth and code.
fn modules(folder: &Path, name: &str, depth: usize) -> Vec<(PathBuf, usize, String)> {
    let own = folder.join(name);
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

fn source() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

#[test]
fn each_folder_uses_only_those_before_it() {
    let mut found = Vec::new();
    for (layer, name) in LAYERS.iter().enumerate() {
        for (file, depth, code) in modules(&source(), name, 1) {
            let statements = forbidden(&code, layer, depth);
            found.extend(
                statements
                    .iter()
                    .map(|it| format!("{}: {it}", file.display())),
            );
        }
    }
    let found = found.join("\n");
    assert!(
        found.is_empty(),
        "write crate::FOLDER::..., with an earlier folder of {LAYERS:?}:\n{found}"
    );
}

#[test]
fn all_code_is_in_a_layer() {
    let entries = fs::read_dir(source()).unwrap();
    let names = entries.map(|it| it.unwrap().file_name().into_string().unwrap());
    let others = names.filter(|name| !LAYERS.contains(&name.as_str()) && !name.starts_with('.'));
    assert_eq!(Vec::from_iter(others), ["lib.rs"]);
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
        assert_eq!(forbidden(evasion, 1, 2), [evasion]);
    }
    let allowed = "pub(crate) use crate::scenario::Step; use super::trace";
    assert!(forbidden(allowed, 1, 2).is_empty());
}
