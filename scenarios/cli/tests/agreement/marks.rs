//! The grades of the answers, and their sums.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Question {
    /// Does each shard take writes now?
    Writes,
    /// Does waiting help?
    Waiting,
    /// Can a replica get its votes?
    Quorum,
    /// `FORCE` or `TAKEOVER`?
    Promotion,
    OpenSlot,
    /// Has a master restarted without its keys?
    Emptied,
    /// Does the cluster get over the death of a master?
    Kill,
    /// Does a quick restart keep the keys?
    Restart,
    /// Does a restart by a probe keep them?
    Probe,
    /// Is the cluster down for this command if it is for `incident`, and only then?
    SameVerdict,
    /// Does the page have the diagnostics of the JSON, and the nodes as they are?
    Page,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Grade {
    Right,
    Unknown,
    /// With the kind of the mistake.
    Wrong(&'static str),
}

#[derive(Debug)]
pub(crate) struct Mark {
    pub(crate) question: Question,
    pub(crate) command: &'static str,
    pub(crate) grade: Grade,
}

impl Grade {
    pub(crate) const fn right_if(is_right: bool, mistake: &'static str) -> Self {
        if is_right {
            Self::Right
        } else {
            Self::Wrong(mistake)
        }
    }

    /// For a question whose good answer is "yes".
    pub(crate) const fn of(said: Option<bool>, truth: bool) -> Self {
        match (said, truth) {
            (None, _) => Self::Unknown,
            (Some(true), false) => Self::Wrong("too good"),
            (Some(false), true) => Self::Wrong("too bad"),
            (Some(_), _) => Self::Right,
        }
    }

    pub(crate) const fn known_if(self, is_shown: bool) -> Self {
        match self {
            Self::Unknown if is_shown => Self::Wrong("unknown, although the evidence shows it"),
            other => other,
        }
    }
}

impl Mark {
    pub(crate) fn mistake(&self) -> Option<String> {
        let Grade::Wrong(kind) = self.grade else {
            return None;
        };
        Some(format!("{:?}, {}: {kind}", self.question, self.command))
    }
}

#[derive(Default)]
struct Counts {
    right: usize,
    unknown: usize,
    wrong: usize,
}

/// A table of the answers to each question, and the seeds of each kind of mistake.
pub(crate) fn summary(by_seed: &BTreeMap<u64, Vec<Mark>>) -> String {
    let mut by_question: BTreeMap<Question, Counts> = BTreeMap::new();
    let mut by_mistake: BTreeMap<String, BTreeSet<u64>> = BTreeMap::new();
    for (seed, marks) in by_seed {
        for mark in marks {
            let counts = by_question.entry(mark.question).or_default();
            match mark.grade {
                Grade::Right => counts.right += 1,
                Grade::Unknown => counts.unknown += 1,
                Grade::Wrong(_) => counts.wrong += 1,
            }
            if let Some(mistake) = mark.mistake() {
                by_mistake.entry(mistake).or_default().insert(*seed);
            }
        }
    }
    let mut text = "  right unknown   wrong\n".to_owned();
    for (
        question,
        Counts {
            right,
            unknown,
            wrong,
        },
    ) in by_question
    {
        text += &format!("{right:7} {unknown:7} {wrong:7}  {question:?}\n");
    }
    for (mistake, seeds) in &by_mistake {
        let first: Vec<_> = seeds.iter().take(12).collect();
        text += &format!("{:7} {mistake} {first:?}\n", seeds.len());
    }
    let wrong: BTreeSet<_> = by_mistake.values().flatten().collect();
    format!(
        "{text}{} of {} clusters have a wrong answer",
        wrong.len(),
        by_seed.len()
    )
}
