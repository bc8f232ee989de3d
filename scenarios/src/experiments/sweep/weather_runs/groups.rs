//! Sorts the faults of the weather by source and length, and divides the runs of a seed among them.
//!
//! We know how often the faults of each group occur. So most runs get a fault that can end either way, and faults that cannot
//! matter get none.

use redrill_reports::sweep::WeatherRunKind;
use redrill_sim::rng::{Purpose, Streams};
use redrill_sim::scenario::Scenario;
use redrill_sim::weather::{Chosen, Source, can_isolate, silence_us};
use xxhash_rust::xxh3::xxh3_64;

/// The longest fault of a group lasts this many times as long as the shortest one. Pairs of faults have
/// wider groups, because there are so many of them.
const GROUP: f64 = 1.1;
const GROUP_IN_PAIRS: f64 = 2.0;

/// The lengths that groups distinguish, µs.
const LENGTHS_US: (f64, f64) = (50_000.0, 3_600_000_000.0);

/// Shorter faults than this share of the node-timeout do no harm, not even two of them together.
const MAY_ADD_UP: f64 = 0.1;

/// Nearly all faults that are longer than this multiple of the node-timeout have the same result, so
/// they need fewer runs.
const CERTAIN: f64 = 1.8;
const RUNS_OF_CERTAIN: f64 = 0.3;

/// Beside frequent faults with a breaking point, rare pairs need few runs. But one of their runs must stand for much fewer
/// faults than a search does, or it widens the interval.
const SHARE_OF_SEARCHED: f64 = 0.2;

/// A breaking point is usually at about these multiples of the node-timeout.
const USUAL_BREAKING_POINTS: [f64; 3] = [1.0, 1.3, 1.8];

/// A pause of this length counts as an outage, however patient the clients are. So every node-timeout must run it.
pub(super) const COUNTED_US: u64 = 1_000_000;

const US_PER_YEAR: f64 = 365.25 * 86_400e6;

/// What the faults of a group can do. Each class has its own share of the runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Class {
    /// They can get a master replaced, and a longer one is never less harmful. So they have a breaking point.
    Searched,
    /// They can get a master replaced, but we cannot choose their length: it is recorded, or it takes two faults.
    Long,
    /// Some nodes can suspect others, but no quorum suspects a master.
    Partial,
    /// Replicas can be suspected.
    OfReplicas,
    /// No node is suspected, but a shard is down for a while.
    Outage,
    /// Only clients can notice them.
    Short,
    Crash,
}

impl Class {
    pub(super) const ALL: [Self; 7] = [
        Self::Searched,
        Self::Long,
        Self::Partial,
        Self::OfReplicas,
        Self::Outage,
        Self::Short,
        Self::Crash,
    ];

    pub(super) const fn kind(self) -> WeatherRunKind {
        match self {
            Self::Searched | Self::Long => WeatherRunKind::Long,
            Self::Partial | Self::OfReplicas => WeatherRunKind::Partial,
            Self::Outage | Self::Short => WeatherRunKind::Short,
            Self::Crash => WeatherRunKind::Crash,
        }
    }

    /// If each seed has the same number, the seeds agree better, and intervals are narrower.
    const fn runs_per_seed(self) -> f64 {
        match self {
            Self::Long => 2.0,
            Self::Searched | Self::Partial | Self::Outage => 1.0,
            Self::Crash => 0.4,
            Self::OfReplicas | Self::Short => 0.2,
        }
    }
}

/// Faults of about the same length, or all those of a source that are [`Class::Searched`].
#[derive(Clone, Debug)]
pub(super) struct Group {
    pub(super) class: Class,
    /// One fault, or two that can do together what neither does alone. The longer one comes first.
    pub(super) members: Vec<Member>,
    pub(super) per_year: f64,
    /// Number of runs per seed.
    pub(super) runs: f64,
}

/// The faults of a source with lengths in a range.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Member {
    pub(super) source: usize,
    /// The lower end of the range, µs.
    pub(super) from_us: u64,
    /// The shares of the source's faults that last longer than the upper and the lower end.
    pub(super) above: (f64, f64),
    per_year: f64,
    pub(super) silence_us: u64,
    /// Whether a quorum can notice it.
    can_isolate: bool,
}

impl Member {
    /// The part of its faults between two shares.
    pub(super) const fn between(self, low: f64, high: f64) -> Self {
        Self {
            above: (low, high),
            ..self
        }
    }
}

impl Group {
    pub(super) fn all(scenario: &Scenario, sources: &[Source]) -> Vec<Self> {
        let members = |factor: f64| -> Vec<Member> {
            let sources = sources.iter().enumerate();
            let members = sources.map(|(index, source)| members(scenario, source, index, factor));
            members.flatten().collect()
        };
        let timeout_us = suspected_us(scenario) as f64;
        let mut groups = singles(scenario, sources, &members(GROUP));
        let mut in_pairs = members(GROUP_IN_PAIRS);
        in_pairs.retain(|member| !sources[member.source].spares_masters(scenario));
        groups.extend(pairs(&in_pairs, timeout_us));
        share_runs(&mut groups, timeout_us);
        let (searched, mut groups): (Vec<_>, Vec<_>) = groups
            .into_iter()
            .partition(|group| group.class == Class::Searched);
        // With a low node-timeout, all outages are among the searched faults. These then get their runs too.
        let mut searches = Class::Searched.runs_per_seed();
        if suspected_us(scenario) < COUNTED_US {
            searches += Class::Outage.runs_per_seed();
        }
        groups.extend(by_source(&searched, searches, timeout_us));
        groups.retain(|group| group.runs > 0.0);
        groups
    }

    /// The seed of one of its runs. It does not depend on the configuration, so each meets the same faults.
    pub(super) fn seed(&self, seed: u64, repetition: u64) -> u64 {
        let sources = self.members.iter().map(|member| member.source as u64);
        let parts = [seed, repetition, self.class as u64].into_iter();
        let bytes: Vec<u8> = parts.chain(sources).flat_map(u64::to_le_bytes).collect();
        xxh3_64(&bytes)
    }

    fn silence_us(&self) -> u64 {
        let silences = self.members.iter().map(|member| member.silence_us);
        silences.fold(0, u64::saturating_add)
    }
}

/// The shortest silence that can get a node suspected, or stopped by its liveness probe. It is a little less than their
/// timeouts, because a ping and its answer take time too.
pub(super) fn suspected_us(scenario: &Scenario) -> u64 {
    const ROUND_TRIP_US: u64 = 100_000;
    let supervisors = scenario.deployment.supervisors.iter();
    let probes = supervisors.filter_map(|supervisor| supervisor.template.liveness.as_ref());
    let patience_us = probes.map(|probe| {
        u64::from(probe.failures.saturating_sub(1)) * probe.period_us + probe.timeout_us
    });
    let timeout_us = patience_us.fold(scenario.config.node_timeout_us(), u64::min);
    timeout_us - ROUND_TRIP_US.min(timeout_us / 10)
}

/// The groups of a class that get a run with this seed, one entry for each run.
///
/// Their shares of the runs lie on a line, and we take each whole step from a start that depends on the seed. So a seed has
/// neither too many runs nor too few, and some seeds in a row cover the line evenly.
pub(super) fn chosen(groups: &[Group], class: Class, seed: u64) -> Vec<&Group> {
    // Multiples of the golden ratio are spread evenly between 0 and 1.
    let turn = seed
        .wrapping_add(class as u64)
        .wrapping_mul(0x9e37_79b9_7f4a_7c15)
        .wrapping_add(1 << 63);
    let mut next = (turn >> 11) as f64 / (1_u64 << 53) as f64;
    let mut chosen = Vec::new();
    for group in groups.iter().filter(|group| group.class == class) {
        next -= group.runs;
        while next < 0.0 {
            chosen.push(group);
            next += 1.0;
        }
    }
    chosen
}

/// All ranges of lengths that faults of a source have. One of them begins at [`suspected_us`].
fn members(scenario: &Scenario, from: &Source, source: usize, factor: f64) -> Vec<Member> {
    let timeout_us = suspected_us(scenario).max(1000) as f64;
    let step = |length_us: f64| (length_us / timeout_us).log(factor);
    let first = step(LENGTHS_US.0).floor().min(0.0) as i32;
    let last = step(LENGTHS_US.1).ceil() as i32;
    let length_us = |step: i32| timeout_us * factor.powi(step);
    let mut members = Vec::new();
    // Faults that last exactly as long as a boundary belong to the range that begins there.
    let mut longer = from.share_above(length_us(first) - 1.0);
    for step in first..=last {
        let above = if step == last {
            0.0
        } else {
            from.share_above(length_us(step + 1) - 1.0)
        };
        if longer > above {
            // Any stream will do: the silence hardly depends on the host.
            let mut stream = Streams::new(0).stream(Purpose::ExtraFault, 0);
            let long = from.draw(above + (longer - above) * 0.1, 0, &mut stream);
            members.push(Member {
                source,
                from_us: length_us(step) as u64,
                above: (above, longer),
                per_year: from.per_year * (longer - above),
                silence_us: silence_us(scenario, long.fault()),
                // In a recording, other links can be bad at the same time.
                can_isolate: matches!(long, Chosen::Recorded { .. })
                    || can_isolate(scenario, long.fault()),
            });
        }
        longer = above;
    }
    members
}

fn singles(scenario: &Scenario, sources: &[Source], members: &[Member]) -> Vec<Group> {
    let clients = scenario.workload.clients.iter();
    let noticed_us = clients.map(|client| client.timeout_us.min(COUNTED_US));
    let noticed_us = noticed_us.min().unwrap_or(u64::MAX);
    let groups = members.iter().filter_map(|member| {
        let source = &sources[member.source];
        let class = if source.ends_processes {
            Class::Crash
        } else if member.silence_us >= suspected_us(scenario) {
            match (member.can_isolate, source.has_breaking_point()) {
                (true, true) => Class::Searched,
                (true, false) => Class::Long,
                (false, _) if source.spares_masters(scenario) => Class::OfReplicas,
                (false, _) => Class::Partial,
            }
        } else if member.silence_us < noticed_us {
            return None;
        } else if member.silence_us >= COUNTED_US && !source.spares_masters(scenario) {
            Class::Outage
        } else {
            Class::Short
        };
        Some(Group {
            class,
            members: vec![*member],
            per_year: member.per_year,
            runs: 0.0,
        })
    });
    groups.collect()
}

/// Two faults of which neither alone can make a quorum suspect a master, but both together can.
fn pairs(members: &[Member], timeout_us: f64) -> Vec<Group> {
    let is_harmless = |member: &&Member| {
        let silence_us = member.silence_us as f64;
        silence_us >= MAY_ADD_UP * timeout_us && (silence_us < timeout_us || !member.can_isolate)
    };
    let members: Vec<&Member> = members.iter().filter(is_harmless).collect();
    let mut groups = Vec::new();
    for (index, one) in members.iter().enumerate() {
        for other in &members[index..] {
            let together_us = (one.silence_us + other.silence_us) as f64;
            if together_us < timeout_us {
                continue;
            }
            let halved = if one == other { 0.5 } else { 1.0 };
            let (first, second) = if one.silence_us >= other.silence_us {
                (one, other)
            } else {
                (other, one)
            };
            groups.push(Group {
                class: Class::Long,
                members: vec![**first, **second],
                per_year: one.per_year * other.per_year * halved * together_us / US_PER_YEAR,
                runs: 0.0,
            });
        }
    }
    groups
}

/// Divides runs among the groups of each class, by how often they occur and how uncertain they are.
fn share_runs(groups: &mut [Group], timeout_us: f64) {
    let weight = |group: &Group| {
        if group.class.kind() == WeatherRunKind::Short {
            // These only cost time, so the long ones matter most.
            group.per_year * group.silence_us() as f64
        } else if group.silence_us() as f64 > CERTAIN * timeout_us {
            group.per_year * RUNS_OF_CERTAIN
        } else {
            group.per_year
        }
    };
    for class in Class::ALL {
        let total = |class: Class| -> f64 {
            groups
                .iter()
                .filter(|group| group.class == class)
                .map(weight)
                .sum()
        };
        let total = if class == Class::Long {
            total(class) + SHARE_OF_SEARCHED * total(Class::Searched)
        } else {
            total(class)
        };
        for group in groups.iter_mut().filter(|group| group.class == class) {
            group.runs = class.runs_per_seed() * weight(group) / total;
        }
    }
}

/// Joins the searched groups of each source. A source gets the runs by its share of the faults above the usual breaking
/// points: otherwise many faults that are just too short would take them from a few that are long enough.
fn by_source(searched: &[Group], searches: f64, timeout_us: f64) -> Vec<Group> {
    let members: Vec<Member> = searched.iter().map(|group| group.members[0]).collect();
    let per_year = |members: &[Member], factor: f64| -> f64 {
        let is_long = |member: &&Member| member.silence_us as f64 >= factor * timeout_us;
        members
            .iter()
            .filter(is_long)
            .map(|member| member.per_year)
            .sum()
    };
    let factors: Vec<f64> = USUAL_BREAKING_POINTS
        .into_iter()
        .filter(|factor| per_year(&members, *factor) > 0.0)
        .collect();
    let sources = members.chunk_by(|one, next| one.source == next.source);
    let joined = sources.map(|own| {
        let shares = factors
            .iter()
            .map(|factor| per_year(own, *factor) / per_year(&members, *factor));
        let member = Member {
            above: (0.0, own[0].above.1),
            per_year: per_year(own, 0.0),
            ..own[0]
        };
        Group {
            class: Class::Searched,
            members: vec![member],
            per_year: member.per_year,
            runs: searches * shares.sum::<f64>() / factors.len() as f64,
        }
    });
    joined.collect()
}
