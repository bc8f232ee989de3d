//! What a run has shown: each message of a node, together with the one before it.
//!
//! A message is a fact of a built-in node, or a line in the log of a real server, without names and numbers. The same
//! message after another one comes from another path in the code. The state of the node says less: with it, the same drills
//! find fewer bugs.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::Fact;
use redrill_sim::trace::{Event, Phase, Trace};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// By their ids. Each has its cue, if a step can wait for it.
#[derive(Clone, PartialEq, Debug, Default)]
pub(in crate::hunt) struct Sights(pub(super) BTreeMap<u64, Option<Cue>>);

/// A moment at which something new has happened.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Cue {
    pub(super) node: String,
    /// A part of the message.
    pub(super) text: String,
    /// How often any node has had that message until then.
    pub(super) nth: u32,
}

impl Sights {
    pub(in crate::hunt) fn of(trace: &Trace) -> Self {
        let nodes = &trace.header.nodes;
        let mut last = vec![0; nodes.len()];
        let (mut sights, mut counts) = (BTreeMap::new(), BTreeMap::<u64, u32>::new());
        for record in &trace.records {
            if record.event.begins(Phase::Disturb) {
                counts.clear();
            }
            let Some((node, line)) = message(&record.event).filter(|it| it.0 < nodes.len()) else {
                continue;
            };
            let phrases = phrases(&line);
            let message = xxh3_64(phrases.join(" ").as_bytes());
            let nth = *counts.entry(message).and_modify(|it| *it += 1).or_insert(1);
            let before = std::mem::replace(&mut last[node], message);
            let pair = xxh3_64_with_seed(&message.to_le_bytes(), before);
            sights.entry(pair).or_insert_with(|| {
                let text = phrases.into_iter().max_by_key(String::len)?;
                let node = nodes[node].name.clone();
                Some(Cue { node, text, nth })
            });
        }
        Self(sights)
    }

    /// Adds the parts of a build that have run. In another build, they have other numbers.
    pub(in crate::hunt) fn add_code(&mut self, reached: &BTreeSet<u64>, build: &str) {
        self.0.extend(
            reached
                .iter()
                .map(|it| (xxh3_64_with_seed(build.as_bytes(), *it), None)),
        );
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = u64> {
        self.0.keys().copied()
    }

    pub(super) fn cues(&self) -> Vec<&Cue> {
        self.0.values().flatten().collect()
    }

    pub(super) fn retain(&mut self, mut keeps: impl FnMut(u64) -> bool) {
        self.0.retain(|id, _| keeps(*id));
    }
}

/// The node and the line. Packets and writes are too many, and say nothing new.
fn message(event: &Event) -> Option<(usize, String)> {
    if let Event::Logged { node, line } = event {
        // The process, the date, the time and the level come first. The lines of a crash report have none.
        let mut words = line.splitn(7, ' ');
        let is_message = words
            .nth(5)
            .is_some_and(|level| ["*", "#"].contains(&level));
        return Some((
            usize::from(*node),
            words.next().filter(|_| is_message)?.to_owned(),
        ));
    }
    let Event::Node { node, fact } = event else {
        return None;
    };
    let is_frequent = matches!(
        fact,
        Fact::PacketRead { .. }
            | Fact::PacketSent { .. }
            | Fact::WaitAnswered { .. }
            | Fact::KnownNodes { .. }
    );
    (!is_frequent && event.data().is_none())
        .then(|| (usize::from(*node), fact.log_line(&|_| "0".to_owned())))
}

/// The parts of a line between its names and numbers.
fn phrases(line: &str) -> Vec<String> {
    let is_plain = |word: &&str| {
        word.chars()
            .all(|it| it.is_ascii_alphabetic() || ",.:'-_<>".contains(it))
    };
    let words = Vec::from_iter(line.split(' '));
    let phrases = words.split(|it| !is_plain(it)).map(|it| it.join(" "));
    phrases.filter(|it| !it.trim().is_empty()).collect()
}
