//! The pauses that a drill knows of. A node-timeout must tolerate them too, whatever `--pause` says.

use redrill_reports::tuning::{Ignored, KnownPause, PauseSource};
use redrill_sim::fault::Effect;
use redrill_sim::scenario::{Latency, Scenario, Selector};
use redrill_sim::weather::{PauseCause, RepeatedFault, blocked_us};

/// The longest of those whose length has a limit.
pub(super) fn longest(scenario: &Scenario) -> Option<KnownPause> {
    let weather = &scenario.weather;
    let of_weather = weather
        .pauses
        .iter()
        .filter(|pause| can_be_master(&pause.target));
    let drawn = of_weather.filter_map(|pause| Some((pause.cause, limit_us(pause.lasts)?)));
    let recorded = weather
        .recorded_pauses
        .iter()
        .map(|pause| (pause.cause, pause.lasts_us));
    let stalls = weather
        .faults
        .iter()
        .filter_map(|fault| Some((PauseCause::VmSteal, stall_us(fault)?)));
    let all = drawn
        .chain(recorded)
        .chain(stalls)
        .map(|(cause, us)| (PauseSource::Weather, stalled_us(scenario, cause, us)));
    let fork_us = scenario.config.data_speed.fork_time_us(scenario.cold_bytes);
    let (what, us) = all
        .chain([(PauseSource::Fork, fork_us)])
        .max_by_key(|(_, us)| *us)?;
    (us > 0).then(|| KnownPause {
        what,
        ms: us.div_ceil(1000) as f64,
    })
}

/// What else in the drill can get a healthy master replaced.
pub(super) fn ignored(scenario: &Scenario) -> Vec<Ignored> {
    let weather = &scenario.weather;
    let all = [
        (
            weather
                .pauses
                .iter()
                .any(|pause| !can_be_master(&pause.target)),
            Ignored::PausesOfReplicas,
        ),
        (
            weather
                .pauses
                .iter()
                .any(|pause| limit_us(pause.lasts).is_none()),
            Ignored::UnboundedPauses,
        ),
        (
            !weather.spells.is_empty() || !weather.recorded_links.is_empty(),
            Ignored::BadLinks,
        ),
        (!weather.zone_outages.is_empty(), Ignored::ZoneOutages),
        (
            weather.faults.iter().any(|fault| stall_us(fault).is_none()),
            Ignored::RepeatedFaults,
        ),
        (
            scenario
                .steps
                .iter()
                .any(|step| step.action.effect().is_absence()),
            Ignored::Steps,
        ),
    ];
    all.into_iter()
        .filter(|(is_there, _)| *is_there)
        .map(|(_, fault)| fault)
        .collect()
}

/// A repeated stall is a pause in another spelling.
fn stall_us(fault: &RepeatedFault) -> Option<u64> {
    let is_pause =
        matches!(fault.action.effect(), Effect::Pauses(target) if can_be_master(&target));
    limit_us(fault.lasts).filter(|_| is_pause)
}

fn can_be_master(target: &Selector) -> bool {
    match target {
        Selector::Replicas | Selector::ReplicaOf(_) | Selector::Clients => false,
        Selector::One(among) => can_be_master(among),
        Selector::Union(parts) => parts.iter().any(can_be_master),
        // These keep their nodes after a failover, so also a replica among them can be a master one day.
        Selector::Name(_) | Selector::Zones(_) | Selector::Host(_) => true,
        Selector::MasterOfSlot(_)
        | Selector::MasterOf(_)
        | Selector::Masters
        | Selector::All
        | Selector::Minority
        | Selector::Rest => true,
    }
}

const fn limit_us(lengths: Latency) -> Option<u64> {
    let (Latency::Constant { value_us: us } | Latency::Uniform { high_us: us, .. }) = lengths
    else {
        return None;
    };
    Some(us as u64)
}

fn stalled_us(scenario: &Scenario, cause: PauseCause, lasts_us: u64) -> u64 {
    if cause != PauseCause::AofFsync {
        return lasts_us;
    }
    let nodes = 0..scenario.cluster.nodes.len();
    nodes
        .map(|node| blocked_us(scenario.config_of(node), lasts_us))
        .fold(0, u64::max)
}

#[cfg(test)]
mod tests {
    use crate::Drill;

    fn known(text: &str) -> (Option<f64>, usize) {
        let drill = Drill::parse(text).unwrap();
        (
            super::longest(drill.scenario()).map(|pause| pause.ms),
            super::ignored(drill.scenario()).len(),
        )
    }

    fn pauses(cause: &str, length: &str) -> String {
        format!(
            "weather.pause = [{{ on = 'all', rate = '1/h', cause = '{cause}', length = '{length}' }}]"
        )
    }

    #[test]
    fn a_pause_is_used_if_it_has_a_limit_and_named_otherwise() {
        assert_eq!(known(""), (None, 0));
        assert_eq!(known("data.size = '50GiB'"), (Some(1500.0), 0));
        assert_eq!(known(&pauses("swap", "uniform(1s, 3s)")), (Some(3000.0), 0));
        assert_eq!(known(&pauses("swap", "exponential(1s)")), (None, 1));
    }

    #[test]
    fn a_repeated_stall_of_a_master_counts_like_a_pause() {
        let stalls = |target| {
            known(&format!(
                "weather.fault = [{{ stall = '{target}', rate = '1/h', for = '4s' }}]"
            ))
        };
        assert_eq!(stalls("one:master"), known(&pauses("swap", "4s")));
        assert_eq!(stalls("one:replica"), (None, 1));
        assert_eq!(stalls("replica-of:m1"), (None, 1));
    }

    #[test]
    fn a_slow_fsync_pauses_no_node_without_an_append_only_file() {
        assert_eq!(known(&pauses("aof-fsync", "5s")), (None, 0));
    }
}
