//! Short names for logs and files.

use rustc_hash::FxHashMap;

/// For each path, the one part that tells it from the others, or else its last parts: `n0` for `logs/n0/redis.log`. The name
/// is empty if the path is.
pub(crate) fn of_logs(paths: &[&str]) -> Vec<String> {
    let paths: Vec<Vec<&str>> = paths
        .iter()
        .map(|path| parts(path).map(without_ending).collect())
        .collect();
    let mut counts: FxHashMap<(usize, &str), usize> = FxHashMap::default();
    for key in paths
        .iter()
        .flat_map(|parts| parts.iter().copied().enumerate())
    {
        *counts.entry(key).or_default() += 1;
    }
    let name = |parts: &Vec<&str>| {
        let counted = || {
            parts
                .iter()
                .copied()
                .enumerate()
                .map(|key| (key.1, counts[&key]))
        };
        let own = counted()
            .find(|(_, count)| *count == 1)
            .map(|it| it.0.to_owned());
        own.unwrap_or_else(|| {
            let differing = counted().filter(|(_, count)| *count < paths.len());
            let mut last: Vec<&str> = differing.map(|it| it.0).take(2).collect();
            last.reverse();
            last.join("-")
        })
    };
    paths.iter().map(name).collect()
}

pub(crate) fn shown_files(paths: &[String], are_hidden: bool) -> Vec<String> {
    if are_hidden {
        (1..=paths.len())
            .map(|number| format!("log-{number}"))
            .collect()
    } else {
        of_files(paths)
    }
}

/// For each path, as many of its last parts as tell all apart.
fn of_files(paths: &[String]) -> Vec<String> {
    let last = |path: &String, count| {
        let mut last: Vec<&str> = parts(path).take(count).collect();
        last.reverse();
        last.join("/")
    };
    let names = |count| {
        paths
            .iter()
            .map(|path| last(path, count))
            .collect::<Vec<_>>()
    };
    let differ = |names: &Vec<String>| {
        names
            .iter()
            .collect::<std::collections::BTreeSet<_>>()
            .len()
            == names.len()
    };
    (1..4)
        .map(names)
        .find(differ)
        .unwrap_or_else(|| paths.to_vec())
}

/// Adds a number to each name that occurred before.
pub(crate) fn make_unique<'a>(names: impl Iterator<Item = &'a mut String>) {
    let mut counts: FxHashMap<String, usize> = FxHashMap::default();
    for name in names {
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        if *count > 1 {
            *name = format!("{name}-{count}");
        }
        name.retain(|letter| !letter.is_control());
    }
}

/// The last part first.
fn parts(path: &str) -> impl Iterator<Item = &str> {
    path.rsplit(['/', '\\'])
        .filter(|part| !["", ".", ".."].contains(part))
}

fn without_ending(part: &str) -> &str {
    let endings = [".log", ".txt", ".jsonl", ".json", ".csv", ".service"];
    let stem = endings.iter().find_map(|ending| part.strip_suffix(ending));
    stem.filter(|stem| !stem.is_empty()).unwrap_or(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_named_by_what_tells_it_from_the_others() {
        assert_eq!(of_logs(&["logs/n0.log", "logs/n1.log"]), ["n0", "n1"]);
        assert_eq!(
            of_logs(&["n0/log/redis.log", "n1/log/redis.log"]),
            ["n0", "n1"]
        );
        assert_eq!(
            of_logs(&["a/1.log", "a/2.log", "b/1.log", "b/2.log"]),
            ["a-1", "a-2", "b-1", "b-2"]
        );
    }
}
