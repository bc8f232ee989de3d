//! Proposes settings that help with one failure and cost something in another. A plan leaves that choice to the user, and
//! `--what-helps` shows both sides.

use redrill_node::Config;
use redrill_reports::diagnostics::Sentence;
use redrill_reports::rehearsal::{Effect, Loss, Stop};
use redrill_reports::tuning::{BUSY_REASON, BUSY_THRESHOLD, NewTimeout};
use redrill_sim::scenario::Scenario;

use super::settings::{Rule, allow_failovers, append_only_file, sync_each_second};
use crate::advice::change::Act;
use crate::advice::change::act::Setting;
use crate::layout::Layout;

/// Directives that are set together.
pub(crate) struct TradeOff {
    /// Those of one family are alternatives, the mildest first.
    pub(crate) family: &'static str,
    /// Whether nodes then wait longer for a silent master.
    pub(crate) waits_longer: bool,
    pub settings: Vec<Setting>,
    /// What must be set too, so that they lose no data.
    pub(crate) safeguard: Option<Setting>,
    pub how: &'static str,
    pub cautions: Vec<String>,
}

/// Proposed node-timeouts are multiples of this.
const STEP_MS: u64 = 1000;

pub(super) const MIGRATION_CAUTION: &str = "Replicas then move without regard to hosts and zones, and one that has just moved can \
    take over without the keys. Give each master two replicas (finding replica-without-data), and turn it off before CLUSTER \
    FAILOVER FORCE (finding datacentre-switch).";

/// Lines of `redis.conf`, how they work, and what the usual failures cannot show about them.
const FIXED: &[(&str, &str, &str)] = &[
    (
        "appendonly yes\nappendfsync always",
        "Each write is on disk before it is acknowledged.",
        "Each write waits for the disk. If appendonly is off, use CONFIG SET first: a node that starts with appendonly yes and no append-only file is empty.",
    ),
    (
        "appendfsync everysec",
        "Writes reach the disk each second, and no command waits for that.",
        "A power loss can cost the writes of 2 s, and more if the clock has jumped back (finding clock-jump).",
    ),
    (
        "appendfsync no",
        "No command waits for a slow disk.",
        "A power loss costs all writes that the kernel has not flushed, usually those of 30 s.",
    ),
    (
        "min-replicas-to-write 1\nmin-replicas-max-lag 2",
        "A master that has lost its replica refuses writes that it could lose.",
        "A master without a replica in sync refuses all writes. Set it to 0 on the target of a CLUSTER MIGRATION IMPORT (finding import-drops-keys).",
    ),
    (
        "min-replicas-to-write 0",
        "A master takes writes without a replica too.",
        "A master then takes writes that have no second copy, even on both sides of a partition (finding two-majorities).",
    ),
    (
        "cluster-require-full-coverage no",
        "Healthy shards go on while another one is down.",
        "Your service must cope while only some keys are available.",
    ),
    (
        "cluster-allow-reads-when-down yes",
        "Nodes go on serving reads while the cluster is down.",
        "A node that is cut off then answers with old data.",
    ),
    (
        "cluster-replica-validity-factor 0",
        "A replica may take over however old its data are.",
        "A replica that has restarted empty can then be elected, which deletes all keys of its shard.",
    ),
    (
        "cluster-replica-validity-factor 10",
        "A replica with old data may no longer take over.",
        "A shard stays down if its replicas have only old data. A replica that has just returned from a partition can still take over (finding late-data).",
    ),
    (
        "cluster-allow-replica-migration yes\ncluster-migration-barrier 1",
        "A spare replica moves to a master that has none.",
        MIGRATION_CAUTION,
    ),
    (
        "cluster-allow-replica-migration no",
        "Replicas stay with their masters.",
        "A master that has lost its replicas then gets no other. After a reshard, check the role of a replaced master that returns (finding empty-master-keeps-shard).",
    ),
    (
        "repl-backlog-size 256mb",
        "A replica that was away gets only the missing writes, and no full sync.",
        "Each node needs that much more memory.",
    ),
    (
        "client-output-buffer-limit replica 2gb 2gb 60",
        "A master keeps the writes that arrive during a long sync.",
        "A master may need that much more memory.",
    ),
    (
        "repl-timeout 600",
        "A slow sync is no longer broken off.",
        "Nodes notice a dead replication link later.",
    ),
    (
        "repl-diskless-sync-delay 0",
        "A full sync starts at once.",
        "Replicas then rarely share a full sync.",
    ),
    (
        "repl-diskless-load swapdb",
        "A replica keeps its old data until the new ones are complete.",
        "A replica needs twice the memory during a full sync.",
    ),
    (
        "replica-lazy-flush yes",
        "A replica answers while it deletes its old data.",
        "A replica needs more memory during a full sync.",
    ),
    (
        "stop-writes-on-bgsave-error no",
        "A master takes writes although its snapshot has failed.",
        "Writes then go on while nothing is saved, so monitor the saves.",
    ),
    (
        "maxmemory-policy allkeys-lru",
        "A full master deletes old keys to make room.",
        "This deletes keys, which do not count as lost. Use it only for a cache.",
    ),
    (
        "shutdown-timeout 30",
        "A master that stops waits longer for its replicas.",
        "What stops the node must wait that long.",
    ),
    (
        "shutdown-on-sigterm failover",
        "A master hands over to its replica before it stops.",
        "What stops the node must wait for the failover.",
    ),
];

/// Rules of a plan, and how their settings work.
const OF_PLAN: [(Rule, &str); 3] = [
    (
        append_only_file,
        "A node that restarts reads its writes back from disk.",
    ),
    (sync_each_second, "Writes reach the disk each second."),
    (allow_failovers, "Replicas may then take over."),
];

/// `longest_ms` is the longest pause after which a master was replaced. Some may change nothing, or not exist in the engine.
pub(crate) fn all(layout: &Layout, longest_ms: f64) -> Vec<TradeOff> {
    let fixed = FIXED.iter().map(|(lines, how, caution)| TradeOff {
        how,
        family: lines.split(' ').next().unwrap_or(lines),
        waits_longer: false,
        settings: lines
            .lines()
            .filter_map(|line| line.split_once(' '))
            .map(|(name, value)| Setting::new(name, value))
            .collect(),
        safeguard: None,
        cautions: vec![(*caution).to_owned()],
    });
    of_plan(layout)
        .chain(node_timeouts(layout, longest_ms))
        .chain(fixed)
        .collect()
}

/// Without their way on real nodes. We assume the worst, because runs decide anyway.
fn of_plan(layout: &Layout) -> impl Iterator<Item = TradeOff> {
    let worst = [Effect {
        stop: Stop::UntilRepaired,
        loss: Loss::Unsaved { up_to_ms: None },
    }];
    OF_PLAN.into_iter().filter_map(move |(rule, how)| {
        let change = rule(layout, &worst)?;
        let setting = change.acts().find_map(|(_, act)| {
            let Act::Set { setting, .. } = act else {
                return None;
            };
            Some(setting.clone())
        })?;
        Some(TradeOff {
            family: setting.name,
            waits_longer: false,
            settings: vec![setting],
            safeguard: None,
            how,
            // The first is about the way.
            cautions: change
                .cautions
                .iter()
                .skip(1)
                .map(Sentence::in_drill)
                .collect(),
        })
    })
}

fn node_timeouts(layout: &Layout, longest_ms: f64) -> impl Iterator<Item = TradeOff> {
    let now_ms = layout.scenario.config.node_timeout_us() / 1000;
    let lower_ms = (now_ms / 3).next_multiple_of(STEP_MS).min(now_ms);
    let higher_ms = (3 * now_ms).next_multiple_of(STEP_MS);
    let tolerant_ms = ((1.5 * longest_ms) as u64)
        .next_multiple_of(STEP_MS)
        .max(higher_ms)
        .max(Config::default().node_timeout_us() / 1000);
    let threshold_ms = busy_threshold_ms(&layout.scenario);
    // The present value is a change for nodes that have their own.
    [now_ms, lower_ms, higher_ms, tolerant_ms]
        .into_iter()
        .map(move |ms| {
            let (family, how) = if ms > now_ms {
                (
                    "higher node-timeout",
                    "Waits longer for a master before it is replaced.",
                )
            } else {
                ("lower node-timeout", "Detects the failure sooner.")
            };
            let timeout = NewTimeout {
                new_ms: ms,
                threshold_ms,
            };
            let busy_ms = timeout.busy_threshold_ms();
            TradeOff {
                family,
                waits_longer: ms > now_ms,
                how,
                settings: vec![Setting::new("cluster-node-timeout", &ms.to_string())],
                safeguard: busy_ms.map(|ms| Setting::new(BUSY_THRESHOLD, &ms.to_string())),
                cautions: Vec::from_iter(busy_ms.map(|_| BUSY_REASON.to_owned())),
            }
        })
}

/// The longest `busy-reply-threshold` of any node, where 0 means never.
pub(crate) fn busy_threshold_ms(scenario: &Scenario) -> Option<u64> {
    // All engines know this older name.
    let of = |config: &Config| config.get("lua-time-limit")?.parse::<u64>().ok();
    let each = (0..scenario.cluster.nodes.len()).filter_map(|node| of(scenario.config_of(node)));
    each.max_by_key(|ms| (*ms == 0, *ms))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Each finding that tells operators about one of our settings, with the value that it warns of.
    const FINDINGS: [(&str, &str, Option<&str>); 10] = [
        ("clock-jump", "appendfsync", Some("everysec")),
        (
            "datacentre-switch",
            "cluster-allow-replica-migration",
            Some("yes"),
        ),
        ("dual-channel-exit", "repl-diskless-load", None),
        (
            "empty-master-keeps-shard",
            "cluster-allow-replica-migration",
            Some("no"),
        ),
        ("import-drops-keys", "min-replicas-to-write", Some("1")),
        ("late-data", "cluster-replica-validity-factor", Some("10")),
        ("replica-without-data", "appendonly", None),
        (
            "replica-without-data",
            "cluster-allow-replica-migration",
            Some("yes"),
        ),
        ("slots-of-old-keys", "appendonly", None),
        ("two-majorities", "min-replicas-to-write", Some("0")),
    ];

    #[test]
    fn a_setting_that_a_finding_warns_of_names_that_finding() {
        for (finding, name, value) in FINDINGS {
            let Some(value) = value else { continue };
            let setting = format!("{name} {value}");
            let is_meant = |lines: &str| lines.lines().any(|line| line == setting);
            let (.., caution) = FIXED.iter().find(|(lines, ..)| is_meant(lines)).unwrap();
            assert!(
                caution.contains(&format!("(finding {finding})")),
                "{setting}"
            );
        }
    }

    #[test]
    fn that_list_has_each_finding_that_names_one_of_the_settings() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/findings");
        let settings = FIXED.iter().flat_map(|(lines, ..)| lines.lines());
        let names = settings.filter_map(|line| line.split(' ').next());
        let mut found = BTreeSet::new();
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let finding = path.file_stem().unwrap().to_str().unwrap();
            let page = std::fs::read_to_string(&path).unwrap();
            let Some((advice, _)) = page.split_once("\nAffected:") else {
                continue;
            };
            let own = names
                .clone()
                .filter(|name| advice.contains(&format!("`{name}")));
            found.extend(own.map(|name| format!("{finding} {name}")));
        }
        let listed = FINDINGS.map(|(finding, name, _)| format!("{finding} {name}"));
        assert_eq!(found, listed.into());
    }
}
