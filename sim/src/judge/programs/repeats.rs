//! Finds the writes that a retry has applied twice.
//!
//! We see only bytes, so a retry is the same command again, after a reply that was missing or late. Late replies count
//! because many libraries keep a connection after a timeout, and discard the reply. The price: a program that sends the
//! same command all the time gets only a "possibly".

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::fates::LATE_US;
use super::{Executed, Fate};
use crate::judge::checkers::survivors::{ExecutionId, survivors};
use crate::log::attempt::{Attempt, End};
use crate::log::trace::Trace;
use crate::scenario::command_table::is_idempotent;

/// So many different commands of a kind, of which none came again by itself, show that each is meant once.
const ENOUGH_DIFFERENT: usize = 3;

/// What a second execution does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Harm {
    /// Or it changes the data once more in another way.
    Adds,
    /// The program never gets the item that the first one has removed.
    Pops,
    /// It has changed data, but perhaps to the same values.
    OfScript,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Doubt {
    MayBeNew,
    MayBeIdempotent,
    /// The log does not show whether the final data have both.
    MayNotAddUp,
}

#[derive(Clone, Copy, Debug)]
pub struct Repeat<'a> {
    pub first: &'a Fate<'a>,
    pub retry: &'a Fate<'a>,
    pub harm: Harm,
    pub doubt: Option<Doubt>,
}

impl Harm {
    /// `None` if it is no write, or an idempotent one.
    #[must_use]
    pub fn of(attempt: &Attempt) -> Option<Self> {
        let name = &*attempt.command;
        if attempt.write.is_none() || is_idempotent(name, attempt.qualifier.as_deref()) {
            None
        } else if matches!(name, "EVAL" | "EVALSHA" | "FCALL") {
            Some(Self::OfScript)
        } else if name.ends_with("POP") || name.contains("ZPOP") {
            Some(Self::Pops)
        } else {
            Some(Self::Adds)
        }
    }
}

/// The attempts that a node may have executed, by the digest of their command.
type Sends<'a> = BTreeMap<u64, Vec<&'a Fate<'a>>>;

/// `fates` are those of one program. The certain ones come first, then the earlier ones.
#[must_use]
pub fn repeats<'a>(trace: &Trace, fates: &[&'a Fate<'a>]) -> Vec<Repeat<'a>> {
    let survivors = LazyCell::new(|| survivors(trace));
    let is_kept = |fate: &Fate<'_>| Some(survivors.as_ref()?.contains(&execution(fate)?));
    let mut found = Vec::new();
    for kind in by_kind(fates) {
        let is_routine = is_routine(&kind);
        for mut same in kind
            .into_values()
            .filter(|same| retries(same, is_routine).next().is_some())
        {
            same.retain(|fate| is_kept(fate) != Some(false));
            found.extend(retries(&same, is_routine).filter_map(|(first, retry)| {
                let harm = Harm::of(first.attempt)?;
                let doubts = [
                    is_kept(first).is_none().then_some(Doubt::MayNotAddUp),
                    (harm == Harm::OfScript).then_some(Doubt::MayBeIdempotent),
                    (is_routine || follows_reply(first, retry)).then_some(Doubt::MayBeNew),
                ];
                let doubt = doubts.into_iter().flatten().next();
                Some(Repeat {
                    first,
                    retry,
                    harm,
                    doubt,
                })
            }));
        }
    }
    found.sort_by_key(|repeat| (repeat.doubt, repeat.first.sent_us));
    found
}

fn by_kind<'a>(fates: &[&'a Fate<'a>]) -> impl Iterator<Item = Sends<'a>> {
    let mut kinds: BTreeMap<_, Sends<'a>> = BTreeMap::new();
    for fate in fates {
        let attempt = fate.attempt;
        let may_count = fate.executed != Executed::No
            && (attempt.end == End::Succeeded || attempt.is_unanswered());
        if let Some(write) = attempt
            .write
            .filter(|_| may_count && Harm::of(attempt).is_some())
        {
            let kind = kinds
                .entry((&attempt.command, attempt.key_word()))
                .or_default();
            kind.entry(write).or_default().push(fate);
        }
    }
    kinds.into_values()
}

/// Whether the program may send such a command again without a reason.
fn is_routine(kind: &Sends<'_>) -> bool {
    let mut followed = kind.values().flat_map(|same| &same[..same.len() - 1]);
    kind.len() < ENOUGH_DIFFERENT || followed.any(|fate| given_up_us(fate).is_none())
}

/// The earliest time at which the program may have stopped waiting; `None` if the reply came in time.
fn given_up_us(fate: &Fate<'_>) -> Option<u64> {
    let late_us = fate.sent_us.saturating_add(LATE_US);
    let ended_us = fate.attempt.ended_us.unwrap_or(u64::MAX);
    let is_late = ended_us > late_us && !fate.attempt.may_block;
    (fate.attempt.is_unanswered() || is_late).then_some(late_us.min(ended_us))
}

/// Each attempt with the one that may be its retry. A routine command that follows a reply is just the next one.
fn retries<'a>(
    same: &[&'a Fate<'a>],
    is_routine: bool,
) -> impl Iterator<Item = (&'a Fate<'a>, &'a Fate<'a>)> {
    same.iter().enumerate().filter_map(move |(index, first)| {
        let from_us = given_up_us(first)?;
        let later = &same[index + 1..];
        let retry = later.get(later.partition_point(|next| next.sent_us < from_us))?;
        (!(is_routine && follows_reply(first, retry))).then_some((*first, *retry))
    })
}

fn follows_reply(first: &Fate<'_>, next: &Fate<'_>) -> bool {
    first.attempt.end == End::Succeeded && first.attempt.ended_us <= Some(next.sent_us)
}

fn execution(fate: &Fate<'_>) -> Option<ExecutionId> {
    let Executed::At(at_us) = fate.executed else {
        return None;
    };
    Some(ExecutionId {
        node: fate.attempt.node?,
        at_us,
        write: fate.attempt.write?,
    })
}
