//! The file of a rule begins with its section of the manual, which `redrill explain` prints.

use std::fs;

use crate::support::root;

/// Each page, and the folder in which its codes have a file of their name.
const PAGES: [(&str, &str); 2] = [
    (
        "docs/reference/diagnostics.md",
        "scenarios/operate/src/diagnosis/rules",
    ),
    (
        "docs/reference/log-diagnostics.md",
        "scenarios/operate/src/incident/rules",
    ),
];

/// The rules that need runs or types of a later layer.
const ELSEWHERE: [(&str, &str); 3] = [
    (
        "roles-drift",
        "scenarios/operate/src/advice/rehearsal/roles_drift.rs",
    ),
    (
        "limit-missed limit-unknown",
        "reports/src/experiments/rehearsal/limits.rs",
    ),
    (
        "upgrade-unsafe upgrade-order no-rollback upgrade-adds-bug",
        "scenarios/cli/src/upgrade/conclusions.rs",
    ),
];

fn file_of(code: &str, folder: &str) -> String {
    let listed = ELSEWHERE
        .iter()
        .find(|(codes, _)| codes.split(' ').any(|own| own == code));
    listed.map_or(
        format!("{folder}/{}.rs", code.replace('-', "_")),
        |(_, file)| (*file).to_owned(),
    )
}

/// It begins with the code.
fn section_in(file: &str, code: &str) -> String {
    let source = fs::read_to_string(root().join(file)).expect(file);
    let constant = code.to_uppercase().replace('-', "_");
    assert!(
        source.contains("codes::") || source.contains(&constant),
        "{file} has no rule"
    );
    let comment = source.lines().map_while(|line| line.strip_prefix("//!"));
    let text: String = comment
        .flat_map(|line| ["\n", line.strip_prefix(' ').unwrap_or(line)])
        .collect();
    let section = text
        .split("\n## ")
        .find(|section| section.lines().next() == Some(code));
    format!("{}\n", section.expect(file).trim_end())
}

#[test]
fn each_code_is_explained_in_the_file_of_its_rule() {
    for (page, folder) in PAGES {
        let text = fs::read_to_string(root().join(page)).unwrap();
        let sections = text.split("\n## ").map(|section| {
            let title = section.lines().next().unwrap();
            if title.starts_with(char::is_lowercase) {
                section_in(&file_of(title, folder), title)
            } else {
                section.to_owned()
            }
        });
        let wanted = sections.collect::<Vec<_>>().join("\n## ");
        if std::env::var_os("UPDATE_DOCS").is_some() {
            fs::write(root().join(page), wanted).unwrap();
        } else {
            assert!(
                text == wanted,
                "{page} is out of date: UPDATE_DOCS=1 cargo t --test main docs::rules"
            );
        }
    }
}
