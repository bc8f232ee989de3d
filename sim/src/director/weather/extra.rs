//! One more weather fault in a short run, and how long it can keep a node silent.

use std::collections::BTreeSet;

use redrill_node::{AppendFsync, Config};

use super::draw::hosts;
use super::{WeatherAction, WeatherFault};
use crate::director::fault::Effect;
use crate::judge::cluster_state::Quorum;
use crate::scenario::{Scenario, Selector};

/// With `appendfsync everysec`, Redis postpones writes to the append-only file for this long while
/// a sync is in progress (`flushAppendOnlyFile`). After that the event loop blocks.
const WRITES_WAIT_US: u64 = 2_000_000;

/// TCP sends a lost segment again after this time, and then after twice the time, and so on.
const RETRANSMIT_US: f64 = 200_000.0;

/// Longer series of lost segments than one in this many are not expected in a spell.
const RARE_LOSSES: f64 = 1e-4;

/// The longest time for which a fault keeps some node from answering others, µs. [`u64::MAX`] if a
/// process ends. The estimate is high for lossy links, because TCP doubles its waiting time.
#[must_use]
pub fn silence_us(scenario: &Scenario, fault: &WeatherFault) -> u64 {
    let lasts_us = fault.lasts_us;
    match effect(scenario, fault.action) {
        None => 0,
        Some(Effect::Ends(_) | Effect::Starts(_) | Effect::Operates { .. }) => u64::MAX,
        Some(Effect::Pauses(_) | Effect::Disturbs) => lasts_us,
        Some(Effect::Separates { .. }) => lasts_us.saturating_mul(2),
        Some(Effect::HarmsLinks { loss, delay_us, .. }) => {
            silence_of_links_us(lasts_us, loss, delay_us)
        }
        Some(Effect::DelaysDisk { target, fsync_us }) => {
            let fsync_us = fsync_us.map_or(lasts_us, |us| us as u64);
            let nodes = hosts(&scenario.cluster, &target).into_iter();
            let times =
                nodes.map(|(node, _)| blocked_us(scenario.config_of(node.into()), fsync_us));
            times.max().unwrap_or(0)
        }
    }
}

pub(super) fn effect(scenario: &Scenario, action: WeatherAction) -> Option<Effect> {
    Some(action.occurrence(scenario)?.action.effect())
}

/// How long an fsync of this duration blocks the event loop of a node with writes, µs.
#[must_use]
pub fn blocked_us(config: &Config, fsync_us: u64) -> u64 {
    match config.appendfsync {
        _ if !config.appendonly => 0,
        AppendFsync::Always => fsync_us,
        AppendFsync::Everysec => fsync_us.saturating_sub(WRITES_WAIT_US),
        AppendFsync::No => 0,
    }
}

fn silence_of_links_us(lasts_us: u64, loss: f64, delay_us: u64) -> u64 {
    let losses = match loss {
        0.0 => 0.0,
        loss if loss < 1.0 => (RARE_LOSSES.ln() / loss.ln()).ceil(),
        _ => f64::INFINITY,
    };
    let waits_us = (RETRANSMIT_US * (losses.exp2() - 1.0)) as u64;
    waits_us.min(lasts_us.saturating_mul(2)) + delay_us.saturating_mul(2)
}

/// Whether a fault can keep some master from being heard by so many others that they mark it FAIL. A bad
/// link between two zones cannot, if each has only one of three masters. Nor can the pause of a replica.
#[must_use]
pub fn can_isolate(scenario: &Scenario, fault: &WeatherFault) -> bool {
    isolates(scenario, fault.action)
}

pub(super) fn isolates(scenario: &Scenario, action: WeatherAction) -> bool {
    let [one, other] = match effect(scenario, action) {
        Some(Effect::HarmsLinks { ends, .. }) if !ends.contains(&Selector::Rest) => {
            ends.map(|end| masters(scenario, &end))
        }
        Some(Effect::HarmsLinks { ends, .. }) => {
            return ends.iter().any(|end| !masters(scenario, end).is_empty());
        }
        Some(Effect::Pauses(target) | Effect::DelaysDisk { target, .. }) => {
            return !masters(scenario, &target).is_empty();
        }
        other => return other.is_some(),
    };
    let quorum = Quorum::of(scenario.cluster.masters().count()).needed();
    let hears_too_little = |some: &BTreeSet<usize>, others: &BTreeSet<usize>| {
        let mut some = some.iter();
        some.any(|master| others.iter().filter(|it| *it != master).count() >= quorum)
    };
    hears_too_little(&one, &other) || hears_too_little(&other, &one)
}

/// The masters that a selector can include.
fn masters(scenario: &Scenario, selector: &Selector) -> BTreeSet<usize> {
    let hosts = hosts(&scenario.cluster, selector);
    let selected: BTreeSet<usize> = hosts.into_iter().map(|host| host.0.into()).collect();
    let masters = scenario.cluster.masters();
    masters.filter(|master| selected.contains(master)).collect()
}
