//! Unions, intersections and differences of sorted sets (`zunionInterDiffGenericCommand`). The
//! inputs may include plain sets, whose members all have the score 1.

use std::cmp::Ordering;
use std::sync::Arc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::number::float_of;
use super::sets::limit_option;
use super::shapes::{READ, WRITE};
use super::sorted_sets::members_reply;
use super::spec::{Group, Spec, command, counted_keys, key};
use crate::contract::reply::Reply;
use crate::data::store::{Set, SortedSet, Value};
use crate::word::Word;

pub(super) const COMMANDS: &[Spec] = &Group::SORTED_SET.of([
    command("zunion", -3, READ, zunion)
        .about("6.2.0", "Unites sorted sets.")
        .keys(&[counted_keys(1, &["RO", "access"])]),
    command("zinter", -3, READ, zinter)
        .about("6.2.0", "Intersects sorted sets.")
        .keys(&[counted_keys(1, &["RO", "access"])]),
    command("zdiff", -3, READ, zdiff)
        .about("6.2.0", "Subtracts sorted sets from the first.")
        .keys(&[counted_keys(1, &["RO", "access"])]),
    command("zunionstore", -4, WRITE, zunionstore)
        .about("2.0.0", "Keeps the union of sorted sets.")
        .keys(&[
            key(1, &["OW", "update"]),
            counted_keys(2, &["RO", "access"]),
        ]),
    command("zinterstore", -4, WRITE, zinterstore)
        .about("2.0.0", "Keeps what sorted sets have in common.")
        .keys(&[
            key(1, &["OW", "update"]),
            counted_keys(2, &["RO", "access"]),
        ]),
    command("zdiffstore", -4, WRITE, zdiffstore)
        .about("6.2.0", "Keeps the difference of sorted sets.")
        .keys(&[
            key(1, &["OW", "update"]),
            counted_keys(2, &["RO", "access"]),
        ]),
    command("zintercard", -3, READ, zintercard)
        .about("7.0.0", "Counts what sorted sets have in common.")
        .keys(&[counted_keys(1, &["RO", "access"])]),
]);

/// How sorted sets are combined.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Algebra {
    Union,
    Intersection,
    Difference,
}

/// How the scores of a member that is in several sets are combined.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Aggregate {
    Sum,
    Min,
    Max,
}

impl Aggregate {
    fn of(self, one: f64, other: f64) -> f64 {
        match self {
            Self::Sum => or_zero(one + other),
            Self::Min if other < one => other,
            Self::Max if other > one => other,
            Self::Min | Self::Max => one,
        }
    }
}

/// Replaces NaN with 0. For example, the sum of two opposite infinities is NaN.
fn or_zero(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score }
}

/// The members of an input, shared with the keyspace.
enum Members {
    Scored(Arc<SortedSet>),
    /// All members have the score 1.
    Plain(Arc<Set>),
}

/// An input, and the factor for its scores.
struct Source {
    members: Option<Members>,
    weight: f64,
}

impl Source {
    fn len(&self) -> usize {
        match &self.members {
            Some(Members::Scored(set)) => set.len(),
            Some(Members::Plain(set)) => set.len(),
            None => 0,
        }
    }

    fn score(&self, member: &[u8]) -> Option<f64> {
        match self.members.as_ref()? {
            Members::Scored(set) => set.score(member),
            Members::Plain(set) => set.contains(member).then_some(1.0),
        }
    }

    fn iter(&self) -> Box<dyn Iterator<Item = (Word, f64)> + '_> {
        match &self.members {
            Some(Members::Scored(set)) => {
                Box::new(set.iter().map(|(member, score)| (member.clone(), score)))
            }
            Some(Members::Plain(set)) => Box::new(set.iter().map(|member| (member, 1.0))),
            None => Box::new(std::iter::empty()),
        }
    }
}

/// The arguments of a command in this file.
struct Wanted {
    sources: Vec<Source>,
    aggregate: Aggregate,
    with_scores: bool,
}

/// The inputs, whose number is the word at this index, and the index of the first option.
fn sources(call: &mut Call<'_>, index: usize) -> Result<(Vec<Source>, usize), CommandError> {
    let count = call.integer(index)?;
    if count < 1 {
        return Err(CommandError::err(format_args!(
            "at least 1 input key is needed for '{}' command",
            call.spec.name
        )));
    }
    let first = index + 1;
    let end = usize::try_from(count)
        .ok()
        .and_then(|count| count.checked_add(first))
        .filter(|&end| end <= call.words.len())
        .ok_or(CommandError::SYNTAX)?;
    let mut sources = Vec::with_capacity(end - first);
    for key in &call.words[first..end] {
        let held = call
            .read(key)
            .map(|index| call.node.data.store.value(index));
        let members = match held {
            None => None,
            Some(Value::SortedSet(set)) => Some(Members::Scored(Arc::clone(set))),
            Some(Value::Set(set)) => Some(Members::Plain(Arc::clone(set))),
            Some(Value::String(_) | Value::List(_) | Value::Hash(_) | Value::Stream(_)) => {
                return Err(CommandError::WRONG_TYPE);
            }
        };
        let weight = 1.0;
        sources.push(Source { members, weight });
    }
    Ok((sources, end))
}

fn wanted(
    call: &mut Call<'_>,
    algebra: Algebra,
    index: usize,
    stores: bool,
) -> Result<Wanted, CommandError> {
    let (sources, mut index) = sources(call, index)?;
    let mut wanted = Wanted {
        sources,
        aggregate: Aggregate::Sum,
        with_scores: false,
    };
    let weighs = algebra != Algebra::Difference;
    while index < call.words.len() {
        let left = call.words.len() - index;
        if weighs && left > wanted.sources.len() && call.says(index, "weights") {
            for source in &mut wanted.sources {
                index += 1;
                source.weight = float_of(call, call.word(index))
                    .ok_or(CommandError::fixed("ERR weight value is not a float"))?;
            }
        } else if weighs && left >= 2 && call.says(index, "aggregate") {
            index += 1;
            wanted.aggregate = aggregate(call, index)?;
        } else if !stores && call.says(index, "withscores") {
            wanted.with_scores = true;
        } else {
            return Err(CommandError::SYNTAX);
        }
        index += 1;
    }
    Ok(wanted)
}

fn aggregate(call: &Call<'_>, index: usize) -> Result<Aggregate, CommandError> {
    [
        ("sum", Aggregate::Sum),
        ("min", Aggregate::Min),
        ("max", Aggregate::Max),
    ]
    .into_iter()
    .find_map(|(name, aggregate)| call.says(index, name).then_some(aggregate))
    .ok_or(CommandError::SYNTAX)
}

/// Combines the inputs. The members of the result have no order.
fn put_together(algebra: Algebra, mut wanted: Wanted) -> Vec<(Word, f64)> {
    match algebra {
        Algebra::Union => {
            wanted.sources.sort_by_key(Source::len);
            union(&wanted)
        }
        Algebra::Intersection => {
            wanted.sources.sort_by_key(Source::len);
            intersection(&wanted).collect()
        }
        Algebra::Difference => {
            let Some((first, others)) = wanted.sources.split_first() else {
                return Vec::new();
            };
            let is_left = |member: &Word| others.iter().all(|other| other.score(member).is_none());
            first.iter().filter(|(member, _)| is_left(member)).collect()
        }
    }
}

fn union(wanted: &Wanted) -> Vec<(Word, f64)> {
    let mut scores: IndexMap<Word, f64, FxBuildHasher> = IndexMap::default();
    for source in &wanted.sources {
        for (member, score) in source.iter() {
            let score = or_zero(source.weight * score);
            scores
                .entry(member)
                .and_modify(|held| *held = wanted.aggregate.of(*held, score))
                .or_insert(score);
        }
    }
    scores.into_iter().collect()
}

/// The members of the first set, which is the smallest, that all other sets contain.
fn intersection(wanted: &Wanted) -> impl Iterator<Item = (Word, f64)> {
    let (first, others) = match wanted.sources.split_first() {
        Some((first, others)) => (Some(first), others),
        None => (None, [].as_slice()),
    };
    first.into_iter().flat_map(move |first| {
        first.iter().filter_map(move |(member, score)| {
            let mut total = or_zero(first.weight * score);
            for other in others {
                let score = other.score(&member)? * other.weight;
                total = wanted.aggregate.of(total, score);
            }
            Some((member, total))
        })
    })
}

fn result(call: &Call<'_>, members: Vec<(Word, f64)>) -> SortedSet {
    let limits = call.node.data.config.limits;
    let mut result = SortedSet::new();
    for (member, score) in members {
        result.insert_within(member, score, &limits);
    }
    result
}

fn tell(call: &mut Call<'_>, algebra: Algebra) -> Outcome {
    let wanted = wanted(call, algebra, 1, false)?;
    let with_scores = wanted.with_scores;
    let mut members = put_together(algebra, wanted);
    members.sort_by(|(member, score), (other, other_score)| {
        let by_score = score.partial_cmp(other_score);
        by_score
            .unwrap_or(Ordering::Equal)
            .then_with(|| member.cmp(other))
    });
    Ok(members_reply(members, with_scores, call.speaks_resp3()))
}

fn keep(call: &mut Call<'_>, algebra: Algebra) -> Outcome {
    let wanted = wanted(call, algebra, 2, true)?;
    let result = result(call, put_together(algebra, wanted));
    call.store_result(result.len(), result.into())
}

fn zunion(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Union)
}

fn zinter(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Intersection)
}

fn zdiff(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Difference)
}

fn zunionstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Union)
}

fn zinterstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Intersection)
}

fn zdiffstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Difference)
}

fn zintercard(call: &mut Call<'_>) -> Outcome {
    let (mut sources, index) = sources(call, 1)?;
    let max = limit_option(call, index)?;
    sources.sort_by_key(Source::len);
    let wanted = Wanted {
        sources,
        aggregate: Aggregate::Sum,
        with_scores: false,
    };
    let count = intersection(&wanted).take(max).count();
    Ok(Reply::Integer(count as i64))
}
