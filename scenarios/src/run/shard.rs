//! A part of a sweep or a hunt, for one of many machines.
//!
//! A seed always belongs to the same part, whatever the other options are. So the parts do not need to talk to each
//! other, and a sweep can get more seeds later.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use redrill_reports::parts::Part;

/// One of several parts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    /// From 0.
    index: u64,
    count: u64,
}

/// The text is not a valid part.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected PART/PARTS, for example 2/8 for the second of eight")]
pub struct BadShard;

/// The variables of a job scheduler do not say which part this process is.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{variable} does not say which part this is: {why}. Correct it, or add --shard PART/PARTS")]
pub struct BadAssignment {
    variable: &'static str,
    why: &'static str,
}

impl Shard {
    /// Everything.
    pub const WHOLE: Self = Self { index: 0, count: 1 };

    /// Whether this part runs a seed.
    #[must_use]
    pub const fn has(self, seed: u64) -> bool {
        seed % self.count == self.index
    }

    /// The seeds of a range that this part runs.
    pub fn seeds(self, range: Range<u64>) -> impl Iterator<Item = u64> + Clone {
        let step = usize::try_from(self.count).unwrap_or(usize::MAX);
        (self.first(&range)..range.end).step_by(step)
    }

    /// How many seeds of a range this part runs.
    #[must_use]
    pub fn seed_count(self, range: &Range<u64>) -> u64 {
        let left = range.end.saturating_sub(self.first(range));
        left.div_ceil(self.count)
    }

    fn first(self, range: &Range<u64>) -> u64 {
        let start = range.start % self.count;
        let behind = match self.index.checked_sub(start) {
            Some(behind) => behind,
            None => self.count - (start - self.index),
        };
        range.start.saturating_add(behind)
    }

    #[must_use]
    pub const fn is_whole(self) -> bool {
        self.count == 1
    }

    /// How results name this part of a search with these seeds; `None` if it is everything.
    #[must_use]
    pub fn part(self, seeds: Range<u64>) -> Option<Part> {
        (!self.is_whole()).then_some(Part {
            number: self.index + 1,
            of: self.count,
            seeds,
        })
    }

    /// Like [`Self::try_assigned`], but wrong variables give `None`.
    #[must_use]
    pub fn assigned(get: impl Fn(&str) -> Option<String>) -> Option<(Self, &'static str)> {
        Self::try_assigned(get).ok().flatten()
    }

    /// The part that a job scheduler has assigned to this process, and the variable that says so. `get` reads an
    /// environment variable.
    ///
    /// Slurm (array jobs) and GitLab (`parallel`) set all that is needed. Kubernetes sets only the index of the pod
    /// in an indexed job, so the number of parts has to be in `REDRILL_SHARDS`. `REDRILL_SHARD` is for all others.
    ///
    /// # Errors
    /// [`BadAssignment`] if the variables are set, but do not describe a part.
    pub fn try_assigned(
        get: impl Fn(&str) -> Option<String>,
    ) -> Result<Option<(Self, &'static str)>, BadAssignment> {
        let get = |name: &str| get(name).filter(|value| !value.trim().is_empty());
        let number = |name: &str| get(name)?.trim().parse::<u64>().ok();
        let part = |index: Option<u64>, count: &str| Self::new(index?, number(count)?);
        let (variable, shard, why) = if let Some(own) = get("REDRILL_SHARD") {
            (
                "REDRILL_SHARD",
                own.parse().ok(),
                "expected PART/PARTS, such as 2/8",
            )
        } else if get("SLURM_ARRAY_TASK_ID").is_some() {
            let why = "the array must be one range, such as 1-8 or 0-30:10";
            ("SLURM_ARRAY_TASK_ID", Self::of_slurm(number), why)
        } else if get("CI_NODE_INDEX").is_some() {
            let index = number("CI_NODE_INDEX").and_then(|index| index.checked_sub(1));
            let why = "expected a number from 1 to CI_NODE_TOTAL";
            ("CI_NODE_INDEX", part(index, "CI_NODE_TOTAL"), why)
        } else if get("JOB_COMPLETION_INDEX")
            .and(get("REDRILL_SHARDS"))
            .is_some()
        {
            let shard = part(number("JOB_COMPLETION_INDEX"), "REDRILL_SHARDS");
            (
                "JOB_COMPLETION_INDEX",
                shard,
                "REDRILL_SHARDS must be the number of completions",
            )
        } else {
            return Ok(None);
        };
        let shard = shard.ok_or(BadAssignment { variable, why })?;
        Ok(Some((shard, variable)))
    }

    /// An array can begin with any number, and have a step. Of a list such as 1,2,7, a task does not learn its position.
    fn of_slurm(number: impl Fn(&str) -> Option<u64>) -> Option<Self> {
        let get = |name: &str| number(&format!("SLURM_ARRAY_TASK_{name}"));
        let (first, step) = (get("MIN").unwrap_or(0), get("STEP").unwrap_or(1));
        let index_of = |id: u64| id.checked_sub(first)?.checked_div(step);
        let count = get("COUNT")?;
        let is_range = get("MAX").is_none_or(|last| index_of(last) == count.checked_sub(1));
        Self::new(index_of(get("ID")?)?, count).filter(|_| is_range)
    }

    fn new(index: u64, count: u64) -> Option<Self> {
        (index < count).then_some(Self { index, count })
    }
}

impl Default for Shard {
    fn default() -> Self {
        Self::WHOLE
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.index + 1, self.count)
    }
}

impl FromStr for Shard {
    type Err = BadShard;

    fn from_str(text: &str) -> Result<Self, BadShard> {
        let (part, parts) = text.split_once('/').ok_or(BadShard)?;
        let [part, parts] = [part, parts].map(|number| number.trim().parse::<u64>());
        let index = part.map_err(|_| BadShard)?.checked_sub(1);
        let shard = index.zip(parts.ok());
        shard
            .and_then(|(index, count)| Self::new(index, count))
            .ok_or(BadShard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_written_from_1() {
        let second: Shard = "2/3".parse().expect("valid");
        for range in [0..9, 1..8, 2..100, 7..7] {
            let own: Vec<u64> = range.clone().filter(|seed| second.has(*seed)).collect();
            assert_eq!(second.seed_count(&range), own.len() as u64);
            assert!(second.seeds(range).eq(own));
        }
        assert_eq!(second.to_string(), "2/3");
        for text in ["", "0/3", "4/3", "1", "a/b", "1/0", "-1/3"] {
            assert_eq!(text.parse::<Shard>(), Err(BadShard), "{text}");
        }
    }

    /// The part for variables that are written as `NAME=VALUE NAME=VALUE`.
    fn assigned(variables: &str) -> String {
        let get = |name: &str| {
            let mut variables = variables.split(' ').filter_map(|it| it.split_once('='));
            Some(variables.find(|it| it.0 == name)?.1.to_owned())
        };
        match Shard::try_assigned(get) {
            Ok(found) => found.map_or("none".into(), |(shard, _)| shard.to_string()),
            Err(_) => "error".into(),
        }
    }

    #[test]
    fn schedulers_assign_parts() {
        for (variables, expected) in [
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=5", "1/5"),
            ("CI_NODE_TOTAL=1", "none"),
            ("JOB_COMPLETION_INDEX=0 REDRILL_SHARDS=16", "1/16"),
            ("JOB_COMPLETION_INDEX=8 REDRILL_SHARDS=8", "error"),
            ("JOB_COMPLETION_INDEX=3", "none"),
            ("REDRILL_SHARD=2/4 CI_NODE_INDEX=1 CI_NODE_TOTAL=5", "2/4"),
            ("REDRILL_SHARD=0/4", "error"),
            ("REDRILL_SHARD=", "none"),
        ] {
            assert_eq!(assigned(variables), expected, "{variables}");
        }
    }

    #[test]
    fn a_slurm_array_may_have_a_step_but_no_gaps() {
        for (variables, expected) in [
            ("_ID=7 _MIN=5 _COUNT=4", "3/4"),
            ("_ID=3 _MIN=1 _MAX=7 _STEP=2 _COUNT=4", "2/4"),
            ("_ID=8 _MIN=0 _MAX=10 _STEP=4 _COUNT=3", "3/3"),
            ("_ID=2 _MIN=1 _MAX=7 _STEP=1 _COUNT=3", "error"),
            ("_ID=x", "error"),
        ] {
            let variables = variables.replace('_', "SLURM_ARRAY_TASK_");
            assert_eq!(assigned(&variables), expected, "{variables}");
        }
    }
}
