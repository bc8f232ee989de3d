//! What to do about the cluster. `scenarios/tests/audit/each_remedy.rs` confirms each remedy for its kind of cause.

use crate::results::words::rows::Reader;
use redrill_sim::scenario::{CrashKind, Measure, Unit};
use redrill_sim::trace::NodeNumber;

use super::{Asker, Assessment, Episode, Label, Row, Shown};
use crate::history::{Cause, Obstacle, Unfit};
use crate::results::expectations::ExpectationOutcome;
use crate::results::facts::{
    Access, Aside, Delay, Hurdle, Impact, Injected, MasterFact, Remedy, ReplicaFact, Resolution,
    StoryFact, Trouble, Victims, WhyLost,
};

/// A master that pauses for more node-timeouts than this should be replaced.
const LONGEST_PAUSE: u64 = 2;

impl Assessment<'_> {
    pub(super) fn remedies(
        &self,
        run: Shown<'_>,
        episode: &Episode<'_>,
        asker: Asker<'_>,
    ) -> Vec<Row> {
        let mut all = self.all_remedies(run, episode);
        all.retain(|remedy| {
            !asker.has_remedies || !matches!(remedy, Remedy::WhatHelps | Remedy::NormalFailover)
        });
        if asker.reader == Reader::OfTest && run.summary.is_down() {
            all.insert(0, Remedy::SearchRepair);
        }
        let rows = all.into_iter().map(|remedy| {
            let command = if let Remedy::FasterFailover { within_us } = remedy {
                Some(asker.tune("--resume-within", within_us))
            } else if let Remedy::RideOutPause { pause_us } = remedy {
                Some(asker.tune("--pause", pause_us))
            } else {
                None
            };
            Row {
                lines: command.into_iter().collect(),
                ..Row::new(
                    Label::ToDo,
                    vec![remedy.said(asker.reader, &run.facts.names)],
                )
            }
        });
        rows.collect()
    }

    fn all_remedies(&self, run: Shown<'_>, episode: &Episode<'_>) -> Vec<Remedy> {
        if run
            .measures
            .aftermath
            .iter()
            .any(|left| left.is_down && left.repair.is_some())
        {
            return vec![Remedy::Repair];
        }
        if run.facts.has_replaced_script {
            return vec![Remedy::LowerBusyThreshold];
        }
        let outage = episode.outages().next();
        let for_outage = outage.map(|(_, impact)| self.for_outage(run, impact, episode));
        let for_loss = episode.losses().next().map(|lost| for_loss(&lost.why));
        let mut all: Vec<Remedy> = for_outage.into_iter().chain(for_loss).collect();
        all.extend(
            run.facts
                .asides
                .iter()
                .find_map(|aside| for_aside(aside, episode)),
        );
        if all.is_empty() {
            let mut facts = episode.moments.iter().map(|moment| &moment.fact);
            let has_outrun_backlog = facts
                .any(|fact| matches!(fact, StoryFact::Replica(_, ReplicaFact::OutrunsBacklog)));
            all.extend(has_outrun_backlog.then_some(Remedy::LargerBacklog));
            all.extend(
                (run.measures.operations.ok < run.measures.operations.total)
                    .then_some(Remedy::WhatHelps),
            );
        }
        if run.blames_program() || all.iter().any(|remedy| *remedy != Remedy::WhatHelps) {
            all.retain(|remedy| *remedy != Remedy::WhatHelps);
        }
        all.dedup();
        all
    }

    fn for_outage(&self, run: Shown<'_>, impact: &Impact, episode: &Episode<'_>) -> Remedy {
        let is_planned = impact.cause.iter().any(|origin| {
            matches!(
                origin.fault,
                Injected::Restart(_) | Injected::Crash(_, CrashKind::Shutdown)
            )
        });
        let of_delay = impact
            .delay
            .as_ref()
            .and_then(|delay| for_delay(delay, impact));
        let of_refusal = impact
            .refusal
            .as_ref()
            .and_then(|(masters, cause)| for_refusal(masters, *cause, impact));
        let is_alone = impact.down.scope.is_one_shard()
            && impact
                .delay
                .as_ref()
                .is_none_or(|delay| delay.obstacle.is_about_time());
        let of_stop = (is_planned
            && impact.refusal.is_none()
            && is_alone
            && impact.has_replica
            && !matches!(impact.resolution, Some(Resolution::ByCommand(_))))
        .then_some(Remedy::FailOverFirst);
        let of_failover = matches!(
            impact.resolution,
            Some(Resolution::Elected(_) | Resolution::ElectedAfterReturn { .. })
        )
        .then(|| self.for_failover(run, impact, episode));
        let is_save = impact.cause.iter().any(|origin| matches!(&origin.fault, Injected::Command(_, command) if command.eq_ignore_ascii_case("SAVE")));
        if is_save {
            return Remedy::Bgsave;
        }
        of_delay
            .or(of_refusal)
            .or(of_stop)
            .or(of_failover)
            .unwrap_or(Remedy::WhatHelps)
    }

    /// Whether the answer has any bad news besides the outage.
    fn has_other_trouble(&self, run: Shown<'_>, episode: &Episode<'_>) -> bool {
        self.worst().is_some()
            || self.has_lost_data()
            || episode.tales().any(|tale| tale.blame.is_some())
            || run
                .facts
                .outages()
                .any(|(_, impact)| !impact.is_plain_failover())
            || run.troubles().next().is_some()
            || !run.problems(false).is_empty()
    }

    fn for_failover(&self, run: Shown<'_>, impact: &Impact, episode: &Episode<'_>) -> Remedy {
        let timeout_us = episode.moments.iter().find_map(|moment| {
            let StoryFact::Master(_, MasterFact::MarkedFail(detection)) = moment.fact else {
                return None;
            };
            Some(detection?.timeout_us)
        });
        let pause_us = impact.cause.as_ref().and_then(|origin| origin.pause_us);
        let mut missed = self
            .unmet
            .iter()
            .filter(|limit| limit.outcome == ExpectationOutcome::Missed);
        let times = [
            Measure::WriteGap,
            Measure::ReadGap,
            Measure::CoverageGap,
            Measure::FailoverTime,
        ];
        // If the shard was back in time, the client was slower than the failover.
        let too_slow = missed.clone().find(|limit| {
            times.contains(&limit.measure)
                && limit.unit() == Unit::Time
                && impact.down.longest_us as f64 >= limit.bound * 1000.0
                && limit.measured >= Some(limit.bound)
        });
        let is_weather = impact
            .cause
            .iter()
            .any(|origin| matches!(origin.fault, Injected::Weather(_) | Injected::Random(_)));
        let is_unwanted = is_weather
            || missed.any(|limit| {
                [Measure::Failovers, Measure::FalseFailovers].contains(&limit.measure)
            });
        let has_failed = impact.cause.iter().any(|origin| {
            origin.fault.victims().is_some() || matches!(origin.fault, Injected::Sleep(..))
        });
        match (pause_us, too_slow) {
            (_, Some(limit)) if timeout_us.is_some() => Remedy::FasterFailover {
                within_us: (limit.bound * 1000.0) as u64,
            },
            (Some(pause_us), _)
                if is_unwanted || timeout_us.is_some_and(|us| pause_us <= LONGEST_PAUSE * us) =>
            {
                Remedy::RideOutPause { pause_us }
            }
            _ if has_failed && !self.has_other_trouble(run, episode) => Remedy::NormalFailover,
            _ => Remedy::WhatHelps,
        }
    }
}

fn for_delay(delay: &Delay, impact: &Impact) -> Option<Remedy> {
    let victims = impact
        .cause
        .as_ref()
        .and_then(|origin| origin.fault.victims());
    let placement = |otherwise| {
        if victims.is_some_and(|hit| hit.zone.is_some() && hit.zones < 3) {
            Remedy::ThreeZones
        } else {
            otherwise
        }
    };
    let is_over = impact.resolution != Some(Resolution::NoFailover);
    Some(match &delay.obstacle {
        Obstacle::NoReplica => Remedy::AddReplica,
        Obstacle::NoQuorum(masters) if (1..3).contains(&masters.quorum.voters) => {
            Remedy::ThreeMasters
        }
        Obstacle::NoQuorum(masters) => {
            let hit = victims?;
            let (lost, voters) = (hit.masters.len(), masters.quorum.voters);
            // No placement survives the loss of all nodes, or of two of three zones.
            let is_single = hit.zone.is_some() || lost < voters && hit.zones < 3;
            (2 * lost >= voters && is_single).then_some(placement(Remedy::SeparateMasters))?
        }
        Obstacle::ReplicasAbsent | Obstacle::ReplicasInMinority => delay
            .missing
            .iter()
            .all(|replica| victims.is_some_and(|hit| hit.replicas.contains(replica)))
            .then_some(placement(Remedy::SeparateReplicas))?,
        Obstacle::Busy => Remedy::KillScript,
        Obstacle::Replicas(replicas) => match replicas[..] {
            [(_, Unfit::NoFailover), ..] => Remedy::AllowFailover,
            [(replica, Unfit::NeverConnected { .. } | Unfit::OldData { .. })] if !is_over => {
                Remedy::Force(replica)
            }
            _ => return None,
        },
        Obstacle::Migrated(..)
        | Obstacle::ReplicasLeft(_)
        | Obstacle::Forgotten(_)
        | Obstacle::SlowVoters(..)
        | Obstacle::Displaced
        | Obstacle::NeverMarked
        | Obstacle::NotMarked
        | Obstacle::NotAsked => return None,
    })
}

fn for_refusal(masters: &[NodeNumber], cause: Cause, impact: &Impact) -> Option<Remedy> {
    match cause {
        Cause::DiskFailed => Some(Remedy::FreeDisk),
        Cause::OutOfMemory => Some(Remedy::RaiseMaxmemory),
        Cause::TooFewReplicas => {
            let hit = impact.cause.as_ref()?.fault.victims()?;
            // A master that is itself cut off would reach no further replica either.
            let is_hit = masters.iter().all(|master| hit.masters.contains(master));
            (is_single(hit) && !is_hit).then_some(Remedy::SecondReplica)
        }
        Cause::Dead
        | Cause::Stalled(_)
        | Cause::Unreachable
        | Cause::CutOff
        | Cause::NoQuorum
        | Cause::NoCoverage
        | Cause::Rejoining
        | Cause::WritesPaused
        | Cause::NoOwner => None,
    }
}

/// After a larger failure, a shard can lack replicas although it had enough for any single one.
fn is_single(hit: &Victims) -> bool {
    hit.nodes().count() == 1 || hit.zone.is_some()
}

fn for_aside(aside: &Aside, episode: &Episode<'_>) -> Option<Remedy> {
    if matches!(
        aside.trouble,
        Trouble::Unfinished {
            is_reshard: true,
            ..
        }
    ) {
        return Some(Remedy::LookForOpenSlots);
    }
    let stranded = aside.stranded()?;
    match stranded.hurdle {
        Hurdle::Wait => {
            let hits = episode.moments.iter().filter_map(|moment| {
                let StoryFact::Fault(fault) = &moment.fact else {
                    return None;
                };
                fault.victims()
            });
            matches!(hits.collect::<Vec<_>>()[..], [only] if is_single(only))
                .then_some(Remedy::ReplicaForWait)
        }
        // A read may go to a replica on purpose.
        Hurdle::WrongNode => (stranded.access != Access::Reads).then_some(Remedy::RefreshOnErrors),
        Hurdle::NoContact
        | Hurdle::OldAddress
        | Hurdle::NoAddress
        | Hurdle::NoConnection
        | Hurdle::NoReply
        | Hurdle::Errors => None,
    }
}

fn for_loss(why: &WhyLost) -> Remedy {
    match why {
        WhyLost::NoPersistence { .. } | WhyLost::NotInSnapshot => Remedy::Appendonly,
        WhyLost::NotOnDisk(policy) if policy != "always" => Remedy::FsyncAlways,
        WhyLost::NotOnDisk(_)
        | WhyLost::SplitBrain
        | WhyLost::NotReplicated
        | WhyLost::Forced
        | WhyLost::Other(_)
        | WhyLost::Unknown(_)
        | WhyLost::Forbidden(_) => Remedy::WhatHelps,
    }
}
