//! Sorted sets: members and their scores (`t_zset.c`).

use redrill_cluster::Engine;

use super::blocking::{self, Awaited};
use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome};
use super::number::float_of;
use super::sampling::{Sample, pick};
use super::scanning::scan_collection;
use super::shapes::{
    BLOCKING, CHANGE_KEY, FAST_READ, FAST_REMOVE, FAST_WRITE, LOOK_AT_KEY, READ, READ_KEY, REMOVE,
    REMOVE_FROM_KEY, SINCE_7_2, TAKE_FROM_KEY, UPDATE_KEY, WRITE,
};
use super::sorted_set_ranges::{
    zcount, zlexcount, zrange, zrangebylex, zrangebyscore, zrangestore, zremrangebylex,
    zremrangebyrank, zremrangebyscore, zrevrange, zrevrangebylex, zrevrangebyscore,
};
use super::spec::{Flags, Group, Spec, command, counted_keys, key, keys, quiet_command};
use crate::contract::reply::Reply;
use crate::data::store::{Encoding, KeyIndex, Limits, SortedSet};
use crate::formats::resp::{double_text, short_double_text};
use crate::word::Word;

pub(super) const COMMANDS: &[Spec] = &Group::SORTED_SET.of([
    command("zadd", -4, FAST_WRITE, zadd)
        .about("1.2.0", "Gives members of a sorted set scores.")
        .keys(CHANGE_KEY),
    command("zincrby", 4, FAST_WRITE, zincrby)
        .about("1.2.0", "Adds to a member's score.")
        .keys(UPDATE_KEY),
    command("zrem", -3, FAST_REMOVE, zrem)
        .about("1.2.0", "Removes members from a sorted set.")
        .keys(REMOVE_FROM_KEY),
    command("zcard", 2, FAST_READ, zcard)
        .about("1.2.0", "Counts the members of a sorted set.")
        .keys(LOOK_AT_KEY),
    command("zcount", 4, FAST_READ, zcount)
        .about("2.0.0", "Counts the members in a range of scores.")
        .keys(READ_KEY),
    command("zlexcount", 4, FAST_READ, zlexcount)
        .about("2.8.9", "Counts the members in a range of names.")
        .keys(READ_KEY),
    command("zscore", 3, FAST_READ, zscore)
        .about("1.2.0", "Reads a member's score.")
        .keys(READ_KEY),
    command("zmscore", -3, FAST_READ, zmscore)
        .about("6.2.0", "Reads the scores of members.")
        .keys(READ_KEY),
    command("zrank", -3, FAST_READ, zrank)
        .about("2.0.0", "Tells how many members come before one.")
        .keys(READ_KEY),
    command("zrevrank", -3, FAST_READ, zrank)
        .about("2.0.0", "Tells how many members come after one.")
        .keys(READ_KEY),
    command("zrange", -4, READ, zrange)
        .about("1.2.0", "Reads a range of a sorted set.")
        .keys(READ_KEY),
    command("zrangestore", -5, WRITE, zrangestore)
        .about("6.2.0", "Keeps a range of a sorted set.")
        .keys(&[key(1, &["OW", "update"]), key(2, &["RO", "access"])]),
    command("zrevrange", -4, READ, zrevrange)
        .about("1.2.0", "Reads a range of a sorted set backwards.")
        .keys(READ_KEY),
    command("zrangebyscore", -4, READ, zrangebyscore)
        .about("1.0.5", "Reads a range of scores.")
        .keys(READ_KEY),
    command("zrevrangebyscore", -4, READ, zrevrangebyscore)
        .about("2.2.0", "Reads a range of scores backwards.")
        .keys(READ_KEY),
    command("zrangebylex", -4, READ, zrangebylex)
        .about("2.8.9", "Reads a range of names.")
        .keys(READ_KEY),
    command("zrevrangebylex", -4, READ, zrevrangebylex)
        .about("2.8.9", "Reads a range of names backwards.")
        .keys(READ_KEY),
    command("zremrangebyrank", 4, REMOVE, zremrangebyrank)
        .about("2.0.0", "Removes a range of ranks.")
        .keys(REMOVE_FROM_KEY),
    command("zremrangebyscore", 4, REMOVE, zremrangebyscore)
        .about("1.2.0", "Removes a range of scores.")
        .keys(REMOVE_FROM_KEY),
    command("zremrangebylex", 4, REMOVE, zremrangebylex)
        .about("2.8.9", "Removes a range of names.")
        .keys(REMOVE_FROM_KEY),
    command("zpopmin", -2, FAST_REMOVE, zpopmin)
        .about("5.0.0", "Takes the members with the lowest scores.")
        .keys(TAKE_FROM_KEY),
    command("zpopmax", -2, FAST_REMOVE, zpopmax)
        .about("5.0.0", "Takes the members with the highest scores.")
        .keys(TAKE_FROM_KEY),
    quiet_command("bzpopmin", -3, FAST_REMOVE.union(BLOCKING), bzpopmin)
        .about(
            "5.0.0",
            "Takes the member with the lowest score, waiting for one.",
        )
        .keys(&[keys(1, -2, 1, &["RW", "access", "delete"])]),
    quiet_command("bzpopmax", -3, FAST_REMOVE.union(BLOCKING), bzpopmax)
        .about(
            "5.0.0",
            "Takes the member with the highest score, waiting for one.",
        )
        .keys(&[keys(1, -2, 1, &["RW", "access", "delete"])]),
    command("zmpop", -4, REMOVE, zmpop)
        .about(
            "7.0.0",
            "Takes members from the first of some sorted sets that has any.",
        )
        .keys(&[counted_keys(1, &["RW", "access", "delete"])]),
    quiet_command("bzmpop", -5, REMOVE.union(Flags::BLOCKING), bzmpop)
        .about(
            "7.0.0",
            "Takes members from the first of some sorted sets that has any, waiting for one.",
        )
        .keys(&[counted_keys(2, &["RW", "access", "delete"])]),
    command("zrandmember", -2, READ, zrandmember)
        .about("6.2.0", "Draws members of a sorted set at random.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
    command("zscan", -3, READ, zscan)
        .about(
            "2.8.0",
            "Lists the members of a sorted set, some at a time.",
        )
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
]);

bitflags::bitflags! {
    /// The options of `ZADD` (`ZADD_IN_*`).
    #[derive(Clone, Copy, PartialEq, Eq)]
    struct Options: u8 {
        const NX = 1;
        const XX = 2;
        const GT = 4;
        const LT = 8;
        const INCR = 16;
        /// The reply counts changed members too, not only new ones.
        const CH = 32;
    }
}

impl Options {
    fn of(word: &[u8]) -> Option<Self> {
        let names = [
            ("nx", Self::NX),
            ("xx", Self::XX),
            ("gt", Self::GT),
            ("lt", Self::LT),
            ("incr", Self::INCR),
            ("ch", Self::CH),
        ];
        names
            .into_iter()
            .find_map(|(name, option)| word.eq_ignore_ascii_case(name.as_bytes()).then_some(option))
    }

    fn check(self, pairs: usize) -> Result<(), CommandError> {
        if self.contains(Self::NX | Self::XX) {
            return Err(CommandError::fixed(
                "ERR XX and NX options at the same time are not compatible",
            ));
        }
        let several = [Self::GT, Self::LT, Self::NX]
            .into_iter()
            .filter(|&option| self.contains(option));
        if several.count() > 1 {
            return Err(CommandError::fixed(
                "ERR GT, LT, and/or NX options at the same time are not compatible",
            ));
        }
        if self.contains(Self::INCR) && pairs > 1 {
            return Err(CommandError::fixed(
                "ERR INCR option supports a single increment-element pair",
            ));
        }
        Ok(())
    }
}

/// The result of adding one member (`zsetAdd`).
enum Added {
    New(f64),
    Updated(f64),
    /// The member already had this score.
    Same(f64),
    /// The options do not allow the change.
    Refused,
    NotANumber,
}

/// Sets the score of a member if the options allow it.
fn add(set: &mut SortedSet, limits: &Limits, options: Options, member: &Word, score: f64) -> Added {
    let Some(old) = set.score(member) else {
        if options.contains(Options::XX) {
            return Added::Refused;
        }
        set.insert_within(member.clone(), score, limits);
        return Added::New(score);
    };
    if options.contains(Options::NX) {
        return Added::Refused;
    }
    let new = if options.contains(Options::INCR) {
        old + score
    } else {
        score
    };
    if new.is_nan() {
        return Added::NotANumber;
    }
    let too_great = options.contains(Options::LT) && new >= old;
    let too_small = options.contains(Options::GT) && new <= old;
    if too_great || too_small {
        return Added::Refused;
    }
    if new == old {
        return Added::Same(new);
    }
    set.insert_within(member.clone(), new, limits);
    Added::Updated(new)
}

fn zadd(call: &mut Call<'_>) -> Outcome {
    add_all(call, None, Options::empty())
}

fn zincrby(call: &mut Call<'_>) -> Outcome {
    add_all(call, None, Options::INCR)
}

/// Runs and replicates this `ZADD` instead of the client's command.
pub(super) fn run_as_zadd(call: &mut Call<'_>, words: &[Word]) -> Outcome {
    add_all(call, Some(words), Options::empty())
}

/// `zaddGenericCommand`
fn add_all(call: &mut Call<'_>, rewritten: Option<&[Word]>, mut options: Options) -> Outcome {
    let words = rewritten.unwrap_or(call.words);
    let mut first = 2;
    while let Some(option) = words.get(first).and_then(|word| Options::of(word)) {
        options |= option;
        first += 1;
    }
    let pairs = words.get(first..).unwrap_or_default();
    if pairs.is_empty() || pairs.len() % 2 == 1 {
        return Err(CommandError::SYNTAX);
    }
    options.check(pairs.len() / 2)?;
    let scores: Vec<f64> = pairs
        .iter()
        .step_by(2)
        .map(|word| score(call, word))
        .collect::<Result<_, _>>()?;
    let key = call.word(1);
    let index = call.find_as::<SortedSet>(key)?;
    let (mut new, mut updated, mut last) = (0, 0, None);
    if index.is_some() || !options.contains(Options::XX) {
        let members = pairs.iter().skip(1).step_by(2);
        let is_large = looks_large(call, pairs);
        let is_sound = call.change(key, index, |set: &mut SortedSet, limits| {
            if is_large {
                set.enlarge();
            }
            for (member, score) in members.zip(scores) {
                match add(set, limits, options, member, score) {
                    Added::New(score) => (new, last) = (new + 1, Some(score)),
                    Added::Updated(score) => (updated, last) = (updated + 1, Some(score)),
                    Added::Same(score) => last = Some(score),
                    Added::Refused => {}
                    Added::NotANumber => return false,
                }
            }
            true
        });
        if !is_sound {
            return Err(CommandError::fixed(
                "ERR resulting score is not a number (NaN)",
            ));
        }
    }
    match rewritten {
        _ if new + updated == 0 => {}
        Some(words) => call.changed_as(words),
        None => call.changed(),
    }
    if options.contains(Options::INCR) {
        return Ok(last.map_or(Reply::Nil, Reply::Double));
    }
    let counted = if options.contains(Options::CH) {
        new + updated
    } else {
        new
    };
    Ok(Reply::Integer(counted))
}

/// Whether the arguments alone end the compact encoding, even if they add nothing (`zsetTypeMaybeConvert`).
fn looks_large(call: &Call<'_>, pairs: &[Word]) -> bool {
    let limits = &call.node.data.config.limits;
    let is_long = |[_, member]: &[Word; 2]| member.len() > limits.sorted_set_value_bytes;
    (pairs.len() / 2 > limits.sorted_set_entries && call.has(SINCE_7_2))
        || (pairs.as_chunks().0.iter().any(is_long) && call.has(&[Engine::Valkey80]))
}

pub(super) fn score(call: &Call<'_>, word: &[u8]) -> Result<f64, CommandError> {
    float_of(call, word).ok_or(CommandError::fixed("ERR value is not a valid float"))
}

fn zrem(call: &mut Call<'_>) -> Outcome {
    call.remove_each(|set: &mut SortedSet, member| set.remove(member).is_some())
}

fn zcard(call: &mut Call<'_>) -> Outcome {
    let set = call.read_as::<SortedSet>(call.word(1))?;
    Ok(Reply::Integer(set.map_or(0, SortedSet::len) as i64))
}

fn zscore(call: &mut Call<'_>) -> Outcome {
    let member = call.word(2);
    let set = call.read_as::<SortedSet>(call.word(1))?;
    Ok(score_of(set, member))
}

fn score_of(set: Option<&SortedSet>, member: &[u8]) -> Reply {
    let score = set.and_then(|set| set.score(member));
    score.map_or(Reply::Nil, Reply::Double)
}

fn zmscore(call: &mut Call<'_>) -> Outcome {
    let members = &call.words[2..];
    let set = call.read_as::<SortedSet>(call.word(1))?;
    let scores = members.iter().map(|member| score_of(set, member));
    Ok(Reply::Array(scores.collect()))
}

/// `ZRANK` and `ZREVRANK`.
fn zrank(call: &mut Call<'_>) -> Outcome {
    let with_score = match (call.words.len(), call.has(SINCE_7_2)) {
        (3, _) => false,
        (4, true) if call.says(3, "withscore") => true,
        (4, true) => return Err(CommandError::SYNTAX),
        _ => return Err(CommandError::arity(call.spec.name)),
    };
    let (member, is_reversed) = (call.word(2), call.spec.name == "zrevrank");
    let set = call.read_as::<SortedSet>(call.word(1))?;
    let rank = set.and_then(|set| {
        let rank = set.rank(member)?;
        let rank = if is_reversed {
            set.len() - 1 - rank
        } else {
            rank
        };
        Some(Reply::Integer(rank as i64))
    });
    Ok(match rank {
        Some(rank) if with_score => Reply::Array(vec![rank, score_of(set, member)]),
        Some(rank) => rank,
        None if with_score => Reply::NilArray,
        None => Reply::Nil,
    })
}

/// Replies with members, and optionally their scores. RESP3 clients get pairs, RESP2 clients a flat
/// list. A map would lose the order.
pub(super) fn members_reply(
    members: impl IntoIterator<Item = (Word, f64)>,
    with_scores: bool,
    in_pairs: bool,
) -> Reply {
    let mut replies = Vec::new();
    for (member, score) in members {
        let (member, score) = (Reply::Bulk(member), Reply::Double(score));
        match (with_scores, in_pairs) {
            (false, _) => replies.push(member),
            (true, true) => replies.push(Reply::Array(vec![member, score])),
            (true, false) => replies.extend([member, score]),
        }
    }
    Reply::Array(replies)
}

/// Pops up to `count` of the lowest or highest members of an existing sorted set.
fn pop_some(
    call: &mut Call<'_>,
    key: &Word,
    index: KeyIndex,
    highest: bool,
    count: usize,
) -> Vec<(Word, f64)> {
    call.change(key, Some(index), |set: &mut SortedSet, _| {
        let owned = |(member, score): (&Word, f64)| (member.clone(), score);
        let taken: Vec<(Word, f64)> = if highest {
            set.iter().rev().take(count).map(owned).collect()
        } else {
            set.iter().take(count).map(owned).collect()
        };
        for (member, _) in &taken {
            set.remove(member);
        }
        taken
    })
}

fn zpopmin(call: &mut Call<'_>) -> Outcome {
    pop_counted(call, false)
}

fn zpopmax(call: &mut Call<'_>) -> Outcome {
    pop_counted(call, true)
}

/// `zpopMinMaxCommand`
fn pop_counted(call: &mut Call<'_>, highest: bool) -> Outcome {
    if call.words.len() > 3 {
        return Err(CommandError::SYNTAX);
    }
    let count = (call.words.len() == 3)
        .then(|| call.positive(2))
        .transpose()?;
    let key = call.word(1);
    let Some(index) = call.find_as::<SortedSet>(key)? else {
        return Ok(Reply::Array(Vec::new()));
    };
    let taken = pop_some(call, key, index, highest, count.unwrap_or(1));
    if !taken.is_empty() {
        call.changed();
    }
    let in_pairs = count.is_some() && call.speaks_resp3();
    Ok(members_reply(taken, true, in_pairs))
}

/// Pops members for a client, after it was blocked or right away (`genericZpopCommand` with the key
/// in the reply).
pub(super) fn take(
    call: &mut Call<'_>,
    key: &Word,
    index: KeyIndex,
    highest: bool,
    count: Option<usize>,
) -> Outcome {
    let taken = pop_some(call, key, index, highest, count.unwrap_or(1));
    let name = if highest { "ZPOPMAX" } else { "ZPOPMIN" };
    let mut effect = vec![fixed(name), key.clone()];
    if count.is_some() {
        effect.push(decimal(taken.len() as i64));
    }
    call.changed_as(effect);
    let mut reply = vec![Reply::Bulk(key.clone())];
    if count.is_some() {
        reply.push(members_reply(taken, true, true));
    } else {
        let parts = |(member, score)| [Reply::Bulk(member), Reply::Double(score)];
        reply.extend(taken.into_iter().flat_map(parts));
    }
    Ok(Reply::Array(reply))
}

/// Parses `MIN|MAX [COUNT count]`.
fn awaited(call: &Call<'_>, index: usize) -> Result<Awaited, CommandError> {
    let highest = call.says(index, "max");
    if !highest && !call.says(index, "min") {
        return Err(CommandError::SYNTAX);
    }
    let count = Some(blocking::count_option(call, index + 1)?);
    Ok(Awaited::Members { highest, count })
}

fn zmpop(call: &mut Call<'_>) -> Outcome {
    blocking::pop_many(call, awaited)
}

fn bzmpop(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    blocking::wait_for_many(call, awaited)
}

fn bzpopmin(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    blocking_pop(call, false)
}

fn bzpopmax(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    blocking_pop(call, true)
}

fn blocking_pop(call: &mut Call<'_>, highest: bool) -> Result<Option<Reply>, CommandError> {
    let count = None;
    blocking::wait_for_one(call, Awaited::Members { highest, count })
}

fn zrandmember(call: &mut Call<'_>) -> Outcome {
    let key = call.word(1);
    if call.words.len() == 2 {
        let Some(len) = call.read_as::<SortedSet>(key)?.map(SortedSet::len) else {
            return Ok(Reply::Nil);
        };
        let rank = pick(call, len);
        let members = members_at(call, &[rank])?;
        let mut members = members.into_iter().map(|(member, _)| Reply::Bulk(member));
        return Ok(members.next().unwrap_or(Reply::Nil));
    }
    let (sample, with_scores) = Sample::read_with(call, "withscores")?;
    let Some(len) = call.read_as::<SortedSet>(key)?.map(SortedSet::len) else {
        return Ok(Reply::Array(Vec::new()));
    };
    let ranks = sample.indices(call, len);
    let members = members_at(call, &ranks)?;
    Ok(members_reply(members, with_scores, call.speaks_resp3()))
}

/// The members at these ranks of the sorted set that the command names.
fn members_at(call: &mut Call<'_>, ranks: &[usize]) -> Result<Vec<(Word, f64)>, CommandError> {
    let Some(index) = call.find_as::<SortedSet>(call.word(1))? else {
        return Ok(Vec::new());
    };
    let set = call.collection::<SortedSet>(index)?;
    let owned = |(member, score): (&Word, f64)| (member.clone(), score);
    let members = ranks.iter().filter_map(|&rank| set.nth(rank).map(owned));
    Ok(members.collect())
}

fn zscan(call: &mut Call<'_>) -> Outcome {
    let data = &call.node.data;
    let value = data.store.get(call.word(1), data.wall());
    // Scores of large sets have 17 digits in all versions.
    let is_compact = value.is_some_and(|value| value.encoding() == Encoding::Listpack);
    let text = match is_compact && super::has_short_doubles(data) {
        true => short_double_text,
        false => double_text,
    };
    scan_collection(call, SortedSet::scan, |(member, score)| {
        (member, Some(text(score).into()))
    })
}
