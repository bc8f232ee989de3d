//! Ranges of sorted sets, by rank, by score or by name.

use std::ops::Range;

use redrill_cluster::Engine;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::lists::span;
use super::number::{STRICT_FLOATS, float_of};
use super::sorted_sets::members_reply;
use crate::contract::reply::Reply;
use crate::data::store::{Encoding, SortedSet};
use crate::word::Word;

/// What the ends of a range refer to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    Rank,
    Score,
    Name,
}

/// A range of members.
enum Span {
    /// First and last rank, inclusive. Negative ranks count from the end.
    Ranks(i64, i64),
    Scores(Limit<f64>, Limit<f64>),
    Names(Limit<Name>, Limit<Name>),
}

/// One end of a range.
struct Limit<T> {
    at: T,
    /// Whether the range excludes this end.
    is_open: bool,
}

/// An end of a range of names: a name, or an end below or above all names.
enum Name {
    Lowest,
    Is(Word),
    Highest,
}

impl Span {
    fn read(call: &Call<'_>, by: By, min: usize, max: usize) -> Result<Self, CommandError> {
        Ok(match by {
            By::Rank => Self::Ranks(call.integer(min)?, call.integer(max)?),
            By::Score => {
                const INVALID: CommandError = CommandError::fixed("ERR min or max is not a float");
                let limit = |index| score_limit(call, call.word(index)).ok_or(INVALID);
                Self::Scores(limit(min)?, limit(max)?)
            }
            By::Name => {
                const INVALID: CommandError =
                    CommandError::fixed("ERR min or max not valid string range item");
                let limit = |index| name_limit(call.word(index)).ok_or(INVALID);
                Self::Names(limit(min)?, limit(max)?)
            }
        })
    }

    /// The ranks of the members in this range, counted from the lowest member. If `backwards`, the
    /// ends of a range by rank are counted from the highest member.
    fn ranks(&self, set: &SortedSet, backwards: bool) -> Range<usize> {
        let len = set.len();
        match self {
            Self::Ranks(start, end) => {
                let span = span(*start, *end, len);
                if backwards {
                    len - span.end..len - span.start
                } else {
                    span
                }
            }
            Self::Scores(min, max) => {
                let start =
                    set.count_while(|_, score| score < min.at || (min.is_open && score <= min.at));
                let end =
                    set.count_while(|_, score| score < max.at || (!max.is_open && score <= max.at));
                start..end.max(start)
            }
            Self::Names(min, max) => {
                let start = set.count_while(|member, _| min.is_above(member));
                let end = set.count_while(|member, _| max.is_not_below(member));
                start..end.max(start)
            }
        }
    }
}

impl Limit<Name> {
    /// Whether this lower end excludes a member.
    fn is_above(&self, member: &[u8]) -> bool {
        match &self.at {
            Name::Lowest => false,
            Name::Is(name) => member < name.as_bytes() || (self.is_open && *name == *member),
            Name::Highest => true,
        }
    }

    /// Whether this upper end includes a member.
    fn is_not_below(&self, member: &[u8]) -> bool {
        match &self.at {
            Name::Lowest => false,
            Name::Is(name) => member < name.as_bytes() || (!self.is_open && *name == *member),
            Name::Highest => true,
        }
    }
}

/// `zslParseRange`: C's `strtod` parses an empty text as 0, and skips spaces before a number.
fn score_limit(call: &Call<'_>, word: &[u8]) -> Option<Limit<f64>> {
    let (is_open, number) = match word {
        [b'(', number @ ..] => (true, number),
        number => (false, number),
    };
    let number = if call.has(STRICT_FLOATS) {
        number
    } else {
        number.trim_ascii_start()
    };
    let at = if number.is_empty() && word.len() < 2 {
        0.0
    } else {
        float_of(call, number)?
    };
    Some(Limit { at, is_open })
}

/// `zslParseLexRangeItem`
fn name_limit(word: &[u8]) -> Option<Limit<Name>> {
    let (at, is_open) = match word {
        [b'+'] => (Name::Highest, true),
        [b'-'] => (Name::Lowest, true),
        [b'(', name @ ..] => (Name::Is(Word::copy_from_slice(name)), true),
        [b'[', name @ ..] => (Name::Is(Word::copy_from_slice(name)), false),
        _ => return None,
    };
    Some(Limit { at, is_open })
}

/// The options of a range command.
struct Wanted {
    by: Option<By>,
    backwards: bool,
    with_scores: bool,
    offset: i64,
    /// Maximum number of members; negative: all.
    count: i64,
}

impl Wanted {
    /// Parses the options, which begin at the word `start`.
    fn read_options(
        &mut self,
        call: &Call<'_>,
        start: usize,
        stores: bool,
        may_choose: bool,
    ) -> Result<(), CommandError> {
        let takes_by = self.by.is_none();
        let mut index = start;
        while index < call.words.len() {
            if !stores && call.says(index, "withscores") {
                self.with_scores = true;
            } else if call.says(index, "limit") && index + 2 < call.words.len() {
                self.offset = call.integer(index + 1)?;
                self.count = call.integer(index + 2)?;
                index += 2;
            } else if may_choose && !self.backwards && call.says(index, "rev") {
                self.backwards = true;
            } else if takes_by && self.by.is_none() && call.says(index, "bylex") {
                self.by = Some(By::Name);
            } else if takes_by && self.by.is_none() && call.says(index, "byscore") {
                self.by = Some(By::Score);
            } else {
                return Err(CommandError::SYNTAX);
            }
            index += 1;
        }
        Ok(())
    }

    fn by(&self) -> Result<By, CommandError> {
        let by = self.by.unwrap_or(By::Rank);
        if self.count != -1 && by == By::Rank {
            return Err(CommandError::fixed(
                "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or \
                 BYLEX",
            ));
        }
        if self.with_scores && by == By::Name {
            return Err(CommandError::fixed(
                "ERR syntax error, WITHSCORES not supported in combination with BYLEX",
            ));
        }
        Ok(by)
    }

    /// The members at these ranks, in the requested order and limited by offset and count.
    fn members(&self, set: &SortedSet, ranks: Range<usize>) -> Vec<(Word, f64)> {
        // A negative offset skips all members.
        let skipped = usize::try_from(self.offset).unwrap_or(usize::MAX);
        let count = usize::try_from(self.count).unwrap_or(usize::MAX);
        let owned = |(member, score): (&Word, f64)| (member.clone(), score);
        let members = set.range(ranks);
        if self.backwards {
            let members = members.rev().skip(skipped).take(count);
            members.map(owned).collect()
        } else {
            members.skip(skipped).take(count).map(owned).collect()
        }
    }
}

/// The members in the range that the command asks for, and whether to reply with their scores
/// (`zrangeGenericCommand`). `index` is that of the key.
fn wanted_members(
    call: &mut Call<'_>,
    index: usize,
    by: Option<By>,
    backwards: Option<bool>,
    stores: bool,
) -> Result<(Vec<(Word, f64)>, bool), CommandError> {
    let mut wanted = Wanted {
        by,
        backwards: backwards.unwrap_or(false),
        with_scores: false,
        offset: 0,
        count: -1,
    };
    wanted.read_options(call, index + 3, stores, backwards.is_none())?;
    let by = wanted.by()?;
    if by == By::Rank {
        // `LIMIT` with a count of -1 is accepted, and has no effect.
        wanted.offset = 0;
    }
    let (min, max) = if wanted.backwards && by != By::Rank {
        (index + 2, index + 1)
    } else {
        (index + 1, index + 2)
    };
    let span = Span::read(call, by, min, max)?;
    let counts_from_end = call.has(&[Engine::Valkey80]);
    let Some(set) = call.read_as::<SortedSet>(call.word(index))? else {
        return Ok((Vec::new(), wanted.with_scores));
    };
    let ranks = span.ranks(set, wanted.backwards);
    // Valkey lacks redis#14043: in a large set, a negative offset counts from the end of the range.
    if wanted.offset < 0 && counts_from_end && set.encoding() == Encoding::SkipList {
        wanted.offset += ranks.len() as i64;
    }
    Ok((wanted.members(set, ranks), wanted.with_scores))
}

fn range(call: &mut Call<'_>, by: Option<By>, backwards: Option<bool>) -> Outcome {
    let (members, with_scores) = wanted_members(call, 1, by, backwards, false)?;
    Ok(members_reply(members, with_scores, call.speaks_resp3()))
}

pub(super) fn zrange(call: &mut Call<'_>) -> Outcome {
    range(call, None, None)
}

pub(super) fn zrevrange(call: &mut Call<'_>) -> Outcome {
    range(call, Some(By::Rank), Some(true))
}

pub(super) fn zrangebyscore(call: &mut Call<'_>) -> Outcome {
    range(call, Some(By::Score), Some(false))
}

pub(super) fn zrevrangebyscore(call: &mut Call<'_>) -> Outcome {
    range(call, Some(By::Score), Some(true))
}

pub(super) fn zrangebylex(call: &mut Call<'_>) -> Outcome {
    range(call, Some(By::Name), Some(false))
}

pub(super) fn zrevrangebylex(call: &mut Call<'_>) -> Outcome {
    range(call, Some(By::Name), Some(true))
}

pub(super) fn zrangestore(call: &mut Call<'_>) -> Outcome {
    let (members, _) = wanted_members(call, 2, None, None, true)?;
    let limits = call.node.data.config.limits;
    let mut result = SortedSet::new();
    for (member, score) in members {
        result.insert_within(member, score, &limits);
    }
    call.store_result(result.len(), result.into())
}

fn count(call: &mut Call<'_>, by: By) -> Outcome {
    let span = Span::read(call, by, 2, 3)?;
    let set = call.read_as::<SortedSet>(call.word(1))?;
    let count = set.map_or(0, |set| span.ranks(set, false).len());
    Ok(Reply::Integer(count as i64))
}

pub(super) fn zcount(call: &mut Call<'_>) -> Outcome {
    count(call, By::Score)
}

pub(super) fn zlexcount(call: &mut Call<'_>) -> Outcome {
    count(call, By::Name)
}

/// `zremrangeGenericCommand`
fn remove(call: &mut Call<'_>, by: By) -> Outcome {
    let span = Span::read(call, by, 2, 3)?;
    let key = call.word(1);
    let Some(index) = call.find_as::<SortedSet>(key)? else {
        return Ok(Reply::Integer(0));
    };
    let removed = call.change(key, Some(index), |set: &mut SortedSet, _| {
        let ranks = span.ranks(set, false);
        let doomed: Vec<Word> = set.range(ranks).map(|(member, _)| member.clone()).collect();
        for member in &doomed {
            set.remove(member);
        }
        doomed.len()
    });
    if removed > 0 {
        call.changed();
    }
    Ok(Reply::Integer(removed as i64))
}

pub(super) fn zremrangebyrank(call: &mut Call<'_>) -> Outcome {
    remove(call, By::Rank)
}

pub(super) fn zremrangebyscore(call: &mut Call<'_>) -> Outcome {
    remove(call, By::Score)
}

pub(super) fn zremrangebylex(call: &mut Call<'_>) -> Outcome {
    remove(call, By::Name)
}
