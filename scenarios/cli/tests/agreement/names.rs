//! People read no name of the drill, such as `r1`. It would come from a plain `String` that holds a node.

use std::path::Path;

use redrill_reports::diagnostics::naming::is_name_of_role;

/// The legend and the description of the drill. Each ends before its second text, or else with the output.
const ABOUT_DRILL: [[&str; 2]; 2] = [
    ["In drills, in the reports of their runs", "</p>"],
    ["\nimported\n", "\nWhat the cluster survives"],
];

/// In the pages and the scripts of a folder. Those of single runs have the names of the drill.
#[track_caller]
pub(crate) fn assert_real_in_files(folder: &Path) {
    for entry in std::fs::read_dir(folder).into_iter().flatten() {
        let path = entry.unwrap().path();
        if path.ends_with("report.html") || path.extension().is_some_and(|ending| ending == "sh") {
            assert_real(&std::fs::read_to_string(path).unwrap());
        }
    }
}

/// Only a whole word counts, so `IP_OF_m1`, `config.m1` and `1-m1-stalls.toml` do not.
#[track_caller]
pub(crate) fn assert_real(text: &str) {
    let is_in_word = |letter: char| letter.is_alphanumeric() || "_-./".contains(letter);
    let text = for_people(text);
    let words: Vec<&str> = text.split(|letter| !is_in_word(letter)).collect();
    for (index, word) in words.iter().enumerate() {
        assert!(
            !is_name_of_role(word.trim_end_matches('.')),
            "people read a name of the drill: {}",
            words[index.saturating_sub(12)..=index].join(" ")
        );
    }
}

fn for_people(text: &str) -> String {
    let mut text = text.to_owned();
    for [first, next] in ABOUT_DRILL {
        if let Some(start) = text.find(first) {
            let end = text[start..]
                .find(next)
                .map_or(text.len(), |length| start + length);
            text.replace_range(start..end, " ");
        }
    }
    text
}
