//! The outages of the history, in the form that results have.

use redrill_sim::checkers::Findings;
use redrill_sim::weather::WeatherKind;
use serde::{Deserialize, Serialize};

use super::stories::{self, Course, Log, Subject, Tale};
use crate::history::{Cause, Fault, History, Length, Outage, State, Window};
use crate::results::words::{lead, paragraph};

/// A time in which no master executed writes to the slots of a shard.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ShardOutage {
    /// Name of the shard's first master.
    pub shard: String,
    /// Index of the step that caused the outage, if one did.
    pub step: Option<u16>,
    /// The kind of weather that caused the outage, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weather: Option<WeatherKind>,
    /// Start, ms after the cluster had formed.
    pub from_ms: f64,
    /// Duration, ms. An outage that ended only because the drill undid all faults ends there.
    /// It is 0 if a master served, but all writes of clients failed: see `write_gap_ms`.
    pub lasted_ms: f64,
    /// Whether it would have lasted longer if the drill had not undone all faults.
    pub is_open: bool,
    /// Whether it went on after that, although the cluster had time to recover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_permanent: bool,
    pub reason: OutageReason,
    /// Who served the slots afterwards, if it was not the same master: a promoted replica, or the
    /// node to which an operator moved the slots.
    pub successor: Option<String>,
    /// Whether a replica was promoted in place of the master. The shard can still be down after that,
    /// because of `cluster-require-full-coverage`.
    pub failed_over: bool,
    /// Whether a failover should have ended it: the master was out for the node-timeout, and not
    /// only because its host was busy.
    pub deserved_failover: bool,
    /// The longest time without an acknowledged write to these slots, ms. See
    /// [`super::Failover::write_gap_ms`].
    pub write_gap_ms: Option<f64>,
    /// Whether the write gap is a lower bound: the drill ended or undid all faults first, or clients tried too rarely.
    pub write_gap_is_open: bool,
    /// The same for reads.
    pub read_gap_ms: Option<f64>,
    /// The same for the read gap.
    pub read_gap_is_open: bool,
    /// The name of the known bug that made it so long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_bug: Option<String>,
    /// What happened, and why it took so long, in a few sentences.
    pub explanation: String,
}

/// Why no master executed writes to the slots of a shard.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutageReason {
    /// The master was down, paused, or cut off from the other masters.
    #[default]
    MasterLost,
    /// The master was healthy, but `cluster-require-full-coverage` stopped it because another shard
    /// was down or a slot had no owner.
    FullCoverage,
    /// The master was healthy, but the other masters that it needs for a quorum were not.
    NoQuorum,
    /// The master had too few replicas (`min-replicas-to-write`).
    TooFewReplicas,
    /// The master could not write its append-only file or a snapshot.
    DiskFailed,
    /// The master used more than `maxmemory`, and had nothing to evict.
    OutOfMemory,
    /// The master was starting or had paused its clients, or none of the above applies.
    NotReady,
}

impl ShardOutage {
    /// Whether the weather caused it, and the master had not failed.
    #[must_use]
    pub fn host_survived(&self) -> bool {
        self.weather.is_some_and(WeatherKind::host_survives) && !self.deserved_failover
    }

    /// Whether no failover ended it, nor does it only follow from the outage of another shard. Then no other gap covers it.
    pub(crate) const fn stands_alone(&self) -> bool {
        !self.failed_over && !self.reason.is_knock_on()
    }
}

impl OutageReason {
    /// Whether the outage only follows from that of another shard.
    #[must_use]
    pub const fn is_knock_on(self) -> bool {
        matches!(self, Self::FullCoverage | Self::NoQuorum)
    }
}

pub(super) fn all(
    history: &History<'_>,
    log: &Log<'_>,
    findings: &Findings,
) -> (Vec<ShardOutage>, Vec<Tale>) {
    let courses = history
        .notable_outages()
        .map(|outage| Course::new(history, outage));
    let courses: Vec<Course<'_>> = courses.collect();
    let mut all: Vec<_> = courses
        .iter()
        .map(|course| measure(history, course.outage))
        .collect();
    let groups = stories::groups(history, &courses);
    let mut tales = if history.part.is_whole() {
        stories::all(log, &groups, findings)
    } else {
        Vec::new()
    };
    let of_clients = of_clients(history);
    for tale in &mut tales {
        let Subject::Outage(impact, indexes) = &mut tale.subject else {
            continue;
        };
        let explanation = paragraph(&impact.said_with_cause(&log.names));
        for index in indexes {
            all[*index].explanation.clone_from(&explanation);
            *index += of_clients.partition_point(|gap| gap.from_ms < all[*index].from_ms);
        }
    }
    all.extend(of_clients);
    all.sort_by(|one, other| one.from_ms.total_cmp(&other.from_ms));
    (all, tales)
}

/// In the order of their starts.
fn of_clients(history: &History<'_>) -> Vec<ShardOutage> {
    let of_clients = history.gaps_while_served().map(|(shard, window)| {
        let shard = history.model.name(shard);
        ShardOutage {
            explanation: lead::failing_writes(&shard).text,
            shard,
            reason: OutageReason::NotReady,
            weather: history.nodes.faults.passing_weather(window.span),
            ..seen_by_clients(history, window)
        }
    });
    let mut all: Vec<ShardOutage> = of_clients.collect();
    all.sort_by(|one, other| one.from_ms.total_cmp(&other.from_ms));
    all
}

fn measure(history: &History<'_>, outage: &Outage) -> ShardOutage {
    let is_open = outage.length.is_lower_bound;
    let promoted = history
        .last_failover(outage)
        .map(|failover| failover.promotion.node);
    let next = outage.next.filter(|next| *next != outage.main.node);
    let absences = history
        .nodes
        .absences_during(outage.main.node, outage.measured());
    let mut absences = absences
        .iter()
        .filter(|absence| absence.span.overlaps(outage.measured()));
    let is_failure = |absence| history.nodes.is_failure(absence, history.times.healed_us());
    ShardOutage {
        shard: history.model.name(outage.shard),
        step: outage.fault.and_then(Fault::step),
        weather: outage.fault.and_then(|fault| fault.weather),
        lasted_ms: outage.length.ms(),
        is_open,
        is_permanent: outage.is_permanent,
        reason: reason(outage),
        successor: next
            .or(promoted)
            .filter(|_| !is_open)
            .map(|node| history.model.name(node)),
        failed_over: promoted.is_some(),
        deserved_failover: absences.any(is_failure),
        ..seen_by_clients(history, history.window(outage))
    }
}

pub(super) fn seen_by_clients(history: &History<'_>, window: Window<'_>) -> ShardOutage {
    let [write_gap, read_gap] = history.gaps(window);
    let is_open = |gap: Option<Length>| {
        gap.unwrap_or(history.times.length(window.span))
            .is_lower_bound
    };
    ShardOutage {
        from_ms: history.times.drill_ms(window.span.from_us),
        write_gap_ms: write_gap.map(Length::ms),
        write_gap_is_open: is_open(write_gap),
        read_gap_ms: read_gap.map(Length::ms),
        read_gap_is_open: is_open(read_gap),
        ..ShardOutage::default()
    }
}

const fn reason(outage: &Outage) -> OutageReason {
    let (State::Down(cause), None) = (outage.main.state, &outage.absence) else {
        return OutageReason::MasterLost;
    };
    match cause {
        Cause::Dead | Cause::Stalled(_) | Cause::Unreachable | Cause::CutOff => {
            OutageReason::MasterLost
        }
        Cause::NoQuorum => OutageReason::NoQuorum,
        Cause::NoCoverage => OutageReason::FullCoverage,
        Cause::OutOfMemory => OutageReason::OutOfMemory,
        Cause::DiskFailed => OutageReason::DiskFailed,
        Cause::TooFewReplicas => OutageReason::TooFewReplicas,
        Cause::Rejoining | Cause::WritesPaused | Cause::NoOwner => OutageReason::NotReady,
    }
}
