//! Random clusters as people have them: unevenly placed, and some already damaged.

use std::fmt::Write;

use redrill_testing::Dice;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The drill of a cluster of 3 to `most` nodes in one to three zones.
pub(super) fn random(seed: u64, most: usize) -> String {
    let dice = &mut Dice::new(seed);
    let replicas = dice.pick(&[0, 1, 1, 1, 2]).min(most / 3 - 1);
    let most_masters = (most / (replicas + 1)).min(10);
    let masters = 3 + dice
        .below(most_masters - 2)
        .min(dice.below(most_masters - 2));
    let mut roles = Vec::from_iter((0..masters).map(|shard| (shard, true)));
    for shard in 0..masters {
        let count = if dice.below(8) == 0 {
            dice.below(replicas + 1)
        } else {
            replicas
        };
        roles.extend((0..count).map(|_| (shard, false)));
    }
    let (zones, hosts) = (1 + dice.below(3), 2 + dice.below(roles.len()));
    let engine = std::env::var("PLAN_ENGINE").unwrap_or_else(|_| "redis-7.0".to_owned());
    let mut text = format!("engine = '{engine}'\n{}", config(dice, replicas));
    let damaged = (dice.below(3) == 0).then(|| dice.below(roles.len()));
    for (index, &(shard, is_master)) in roles.iter().enumerate() {
        let (host, name) = (
            dice.below(hosts),
            if is_master {
                format!("m{}", shard + 1)
            } else {
                format!("r{}-{index}", shard + 1)
            },
        );
        let _ = writeln!(
            text,
            "[[cluster.node]]\nname = '{name}'\nid = '{:040x}'\naddress = '10.0.0.{}:{}'\nzone = '{}'",
            xxh3_64_with_seed(name.as_bytes(), seed),
            host + 1,
            7000 + index,
            ["a", "b", "c"][host % zones]
        );
        let slot = |shard: usize| shard * 16_384 / masters;
        let _ = match is_master {
            true => writeln!(
                text,
                "slots = '{}-{}'\nconfig-epoch = {}",
                slot(shard),
                slot(shard + 1) - 1,
                shard + 1
            ),
            false => writeln!(text, "replica-of = 'm{}'", shard + 1),
        };
        let _ = match (damaged == Some(index), is_master) {
            (false, _) => Ok(()),
            (true, true) if dice.below(3) == 0 => writeln!(text, "state = 'down'"),
            (true, true) => writeln!(text, "importing = {}", slot((shard + 1) % masters)),
            (true, false) => writeln!(
                text,
                "state = '{}'",
                dice.pick(&["down", "gone", "out-of-sync"])
            ),
        };
    }
    text
}

fn config(dice: &mut Dice, replicas: usize) -> String {
    let files = ["save = ''", "save = '3600 1 300 100'", "appendonly = 'yes'"];
    let mut text = format!(
        "[config]\ncluster-node-timeout = {}\n{}\n",
        dice.pick(&[1500, 2000, 3000]),
        dice.pick(&files)
    );
    for unusual in [
        "cluster-allow-replica-migration = 'no'\n",
        "cluster-require-full-coverage = 'no'\n",
        "repl-diskless-sync-delay = 0\n",
    ] {
        text += if dice.below(4) == 0 { unusual } else { "" };
    }
    text + if replicas == 2 && dice.below(3) == 0 {
        "min-replicas-to-write = 1\n"
    } else {
        ""
    }
}

/// The same cluster without any files of its data.
pub(super) fn as_cache(cluster: &str) -> String {
    let lines = cluster.lines().map(|line| {
        if line.starts_with("save") || line.starts_with("appendonly") {
            "save = ''"
        } else {
            line
        }
    });
    lines.collect::<Vec<_>>().join("\n")
}
