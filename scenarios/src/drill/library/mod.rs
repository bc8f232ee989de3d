//! The library: drills that are part of redrill, so that they run in any folder. Each answers one question.

pub(crate) mod findings;
mod groups;

/// A drill of the library. [`Drill::from_library`](crate::Drill::from_library) reads it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LibraryDrill {
    pub name: &'static str,
    /// The text of the drill file. The comment at its start explains what happens and why.
    pub text: &'static str,
}

macro_rules! library {
    ($($name:literal)*) => {
        &[$(LibraryDrill {
            name: $name,
            text: include_str!(concat!("../../../drills/", $name, ".toml")),
        }),*]
    };
}

/// A user's file can have the name of one of our drills.
pub(crate) fn is_of_library(name: &str, text: &str) -> bool {
    LibraryDrill::named(name).is_some_and(|drill| drill.text == text)
        || numbered(name) == Some(text)
}

/// The text that a drill had while its steps were written out for each node. Commands with `--set step.4.at=41s` refer to it.
pub(crate) fn with_numbered_steps(name: &str, text: &str) -> Option<&'static str> {
    numbered(name).filter(|_| is_of_library(name, text))
}

fn numbered(name: &str) -> Option<&'static str> {
    match name {
        "rolling-restart" => Some(include_str!("numbered/rolling-restart.toml")),
        "rolling-upgrade" => Some(include_str!("numbered/rolling-upgrade.toml")),
        _ => None,
    }
}

/// All drills of the library, sorted by name.
pub const LIBRARY: &[LibraryDrill] = library! {
    "az-loss"
    "bus-port-blocked"
    "datacentre-switch"
    "debug-sleep-master"
    "disk-full"
    "even-split"
    "kill-master"
    "kill-master-and-its-replica"
    "manual-failover"
    "minority-partition"
    "old-master-returns"
    "one-way-partition"
    "overloaded-host"
    "pod-empty-volume"
    "pod-new-address"
    "power-loss-of-a-shard"
    "replica-lags"
    "replica-resync"
    "reshard-loses-a-master"
    "rolling-restart"
    "rolling-upgrade"
    "sigterm-failover"
    "sigterm-slow-save"
    "slots-move-at-once"
    "third-of-masters"
    "timeout-too-high"
    "timeout-too-low"
    "tune-lan"
    "tune-noisy-neighbours"
    "tune-slow-disk"
    "tune-three-zones"
    "upgrade-master-first"
    "wrong-mtu"
};

impl LibraryDrill {
    /// Finds a drill by its name: one of the library, or that of a finding about servers.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|drill| drill.name == name)
    }

    pub fn all() -> impl Iterator<Item = Self> {
        let findings = findings::FINDINGS.iter().map(|it| it.drill);
        LIBRARY.iter().copied().chain(findings)
    }

    /// The question that it answers.
    #[must_use]
    pub fn question(self) -> String {
        let drill: toml::Table = self.text.parse().unwrap_or_default();
        let question = drill.get("question").and_then(toml::Value::as_str);
        question.unwrap_or_default().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn the_library_has_every_drill_of_the_folder() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills");
        let files = std::fs::read_dir(folder).unwrap();
        let names = files.map(|file| file.unwrap().path().file_stem().unwrap().to_owned());
        let mut names: Vec<_> = names.collect();
        names.sort();
        let known: Vec<&str> = LIBRARY.iter().map(|drill| drill.name).collect();
        assert_eq!(known, names);
    }

    #[test]
    fn every_drill_has_its_name_and_a_question_and_needs_no_other_file() {
        for drill in LibraryDrill::all() {
            let loaded = crate::builder::Drill::from_library(drill.name).unwrap();
            let scenario = loaded.scenario();
            assert_eq!(scenario.name, drill.name);
            assert_eq!(scenario.question, Some(drill.question()));
            // A recording would be looked for in the user's folder.
            assert!(!drill.text.contains("trace"), "{}", drill.name);
        }
    }
}
