//! The library by topic, for a reader who does not know the names.

use super::{LibraryDrill, findings};

/// The most common first, also within a group.
const GROUPS: [(&str, &str); 5] = [
    (
        "Everyday failures",
        "kill-master debug-sleep-master az-loss minority-partition disk-full overloaded-host kill-master-and-its-replica \
         power-loss-of-a-shard replica-lags replica-resync",
    ),
    (
        "Maintenance",
        "manual-failover rolling-restart rolling-upgrade upgrade-master-first reshard-loses-a-master slots-move-at-once \
         datacentre-switch",
    ),
    (
        "Rare failures",
        "even-split one-way-partition bus-port-blocked wrong-mtu old-master-returns third-of-masters",
    ),
    (
        "Kubernetes",
        "pod-new-address pod-empty-volume sigterm-failover sigterm-slow-save",
    ),
    (
        "Tuning",
        "timeout-too-low timeout-too-high tune-lan tune-three-zones tune-noisy-neighbours tune-slow-disk",
    ),
];

impl LibraryDrill {
    /// Each with its title. The last has the findings that are not in another one.
    #[must_use]
    pub fn groups() -> Vec<(&'static str, Vec<Self>)> {
        let group =
            |(title, names): (_, &str)| (title, names.split(' ').filter_map(Self::named).collect());
        let mut all: Vec<(_, Vec<Self>)> = GROUPS.into_iter().map(group).collect();
        let bugs = findings::FINDINGS.iter().map(|finding| finding.drill);
        let bugs = bugs
            .filter(|bug| all.iter().all(|(_, drills)| !drills.contains(bug)))
            .collect();
        all.push(("Bugs of servers", bugs));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_drill_is_in_one_group() {
        let groups = LibraryDrill::groups();
        let grouped = groups.iter().flat_map(|(_, drills)| drills);
        let mut grouped: Vec<&str> = grouped.map(|drill| drill.name).collect();
        let mut all: Vec<&str> = LibraryDrill::all().map(|drill| drill.name).collect();
        grouped.sort_unstable();
        all.sort_unstable();
        all.dedup();
        assert_eq!(grouped, all);
    }
}
