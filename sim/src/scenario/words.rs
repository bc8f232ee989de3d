//! Words for messages.

use crate::scenario::{Latency, Selector};
use crate::sentence::{Sentence, sentence};

/// The names as a phrase: `m1, m2 and m3`.
#[must_use]
pub fn list<T: AsRef<str>>(names: &[T]) -> String {
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    match names.split_last() {
        None => String::new(),
        Some((only, [])) => (*only).to_owned(),
        Some((last, first)) => format!("{} and {last}", first.join(", ")),
    }
}

/// The numbers of keys of a replica and of its master, which have different data.
#[must_use]
pub fn key_counts([own, of_master]: [u64; 2]) -> String {
    match own == of_master {
        true => format!("each has {own} keys"),
        false => format!("{own} keys instead of {of_master}"),
    }
}

/// Formats a duration: `30 s`, `2.5 s`, `400 ms`.
#[must_use]
pub fn duration_text(us: f64) -> String {
    let (value, unit) = if us >= 600e6 && us % 60e6 == 0.0 {
        (us / 60e6, "min")
    } else if us >= 1e6 {
        (us / 1e6, "s")
    } else if us >= 1e3 {
        (us / 1e3, "ms")
    } else {
        (us, "us")
    };
    format!("{} {unit}", number_text(value))
}

/// Formats a number with at most three decimals and no trailing zeros.
#[must_use]
pub fn number_text(value: f64) -> String {
    let text = format!("{value:.3}");
    match text.trim_end_matches('0').trim_end_matches('.') {
        "" | "-" | "-0" => "0".to_owned(),
        trimmed => trimmed.to_owned(),
    }
}

/// Describes a selector. `zones` are the names of the zones of the cluster.
#[must_use]
pub fn selector_text(selector: &Selector, zones: &[String]) -> Sentence {
    let text = |selector| selector_text(selector, zones);
    match selector {
        Selector::Name(name) => Sentence::node(name),
        Selector::Zones(selected) => {
            let selected: Vec<&str> = (selected.iter())
                .filter_map(|zone| zones.get(*zone))
                .map(String::as_str)
                .collect();
            match &selected[..] {
                [zone] => sentence!("zone {zone}"),
                many => sentence!("zones {}", many.join(" and ")),
            }
        }
        Selector::Host(name) => sentence!("host {name}"),
        Selector::MasterOfSlot(slot) => sentence!("the master of slot {slot}"),
        Selector::ReplicaOf(of) => sentence!("the replicas of {}", text(of)),
        Selector::MasterOf(of) => sentence!("the master of {}", text(of)),
        Selector::Masters => "all masters".into(),
        Selector::Replicas => "all replicas".into(),
        Selector::All => "all nodes".into(),
        Selector::Clients => "the clients".into(),
        Selector::One(of) if **of == Selector::All => "a node drawn per seed".into(),
        Selector::One(of) if **of == Selector::Masters => "a master drawn per seed".into(),
        Selector::One(of) if **of == Selector::Replicas => "a replica drawn per seed".into(),
        Selector::One(of) if **of == Selector::Clients => "a client drawn per seed".into(),
        Selector::One(of) => sentence!("one of {} (drawn per seed)", text(of)),
        Selector::Union(parts) => Sentence::join(parts.iter().map(text), ", "),
        Selector::Minority => "a minority of the masters (drawn per seed)".into(),
        Selector::Rest => "the rest".into(),
    }
}

#[must_use]
pub fn latency_text(latency: Latency) -> String {
    match latency {
        Latency::Constant { value_us } => duration_text(value_us),
        Latency::Uniform { low_us, high_us } => {
            format!("{} to {}", duration_text(low_us), duration_text(high_us))
        }
        Latency::Normal {
            mean_us,
            deviation_us,
        } => format!(
            "{} ± {}",
            duration_text(mean_us),
            duration_text(deviation_us)
        ),
        Latency::Lognormal { p50_us, p99_us } | Latency::Pareto { p50_us, p99_us } => {
            format!("{} (p99 {})", duration_text(p50_us), duration_text(p99_us))
        }
        Latency::Exponential { mean_us } => format!("about {}", duration_text(mean_us)),
    }
}

pub(crate) fn degradation_text(loss: f64, delay_us: u64) -> String {
    let (loss, delay_ms) = (number_text(loss * 100.0), delay_us as f64 / 1e3);
    format!("{loss} % loss, +{delay_ms} ms")
}

/// What the sentence about a fault can refer to. Before a run, only the zones are known.
#[derive(Default)]
pub(crate) struct Wording<'a> {
    pub(crate) zones: &'a [String],
    /// The names of the hosts that the fault has hit, and their number.
    pub(crate) targets: Option<(Sentence, usize)>,
    pub(crate) lasts_us: Option<u64>,
    pub(crate) is_weather: bool,
}

impl Wording<'_> {
    pub(crate) fn of(&self, selector: &Selector) -> Sentence {
        selector_text(selector, self.zones)
    }

    /// The hosts that were hit, or before a run their selector.
    pub(crate) fn subject(&self, target: &Selector) -> Sentence {
        match &self.targets {
            Some((names, _)) => names.clone(),
            None => self.of(target),
        }
    }

    /// The form of a verb that fits the subject.
    pub(crate) fn verb<'v>(
        &self,
        target: &Selector,
        singular: &'v str,
        plural: &'v str,
    ) -> &'v str {
        use Selector::{Host, MasterOf, MasterOfSlot, Minority, Name, One, Zones};
        let is_one = match (&self.targets, target) {
            (Some((_, count)), _) => *count <= 1,
            (None, Zones(zones)) => zones.len() == 1,
            (None, Name(_) | Host(_) | MasterOfSlot(_) | MasterOf(_) | One(_) | Minority) => true,
            (None, _) => false,
        };
        if is_one { singular } else { plural }
    }

    /// Subject and verb.
    pub(crate) fn clause(&self, target: &Selector, singular: &str, plural: &str) -> Sentence {
        let verb = self.verb(target, singular, plural);
        sentence!("{} {verb}", self.subject(target))
    }

    pub(crate) fn links(&self, ends: [&Selector; 2], both_ways: bool) -> Sentence {
        let [from, to] = ends.map(|end| self.of(end));
        match both_ways {
            true => sentence!("links between {} and {}", from, to),
            false => sentence!("links from {} to {}", from, to),
        }
    }
}

/// Lets an error print its sentence in a test that returns it with `?`, or calls `unwrap()`.
#[macro_export]
macro_rules! debug_as_display {
    ($error:ty) => {
        impl std::fmt::Debug for $error {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, formatter)
            }
        }
    };
}
pub(crate) use debug_as_display;
