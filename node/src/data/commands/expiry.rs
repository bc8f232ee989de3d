//! Commands for the time to live of keys (`expire.c`).

use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome, text};
use super::shapes::{CHANGE_KEY, READ_KEY, VARIES};
use super::spec::{Flags, Group, Spec, command};
use crate::contract::reply::Reply;

const FAST_WRITE: Flags = Flags::WRITE.union(Flags::FAST);
const FAST_READ: Flags = Flags::READONLY.union(Flags::FAST);

pub(super) const COMMANDS: &[Spec] = &Group::GENERIC.of([
    command("expire", -3, FAST_WRITE, expire)
        .about("1.0.0", "Lets a key live for some seconds.")
        .keys(CHANGE_KEY),
    command("pexpire", -3, FAST_WRITE, pexpire)
        .about("2.6.0", "Lets a key live for some milliseconds.")
        .keys(CHANGE_KEY),
    command("expireat", -3, FAST_WRITE, expireat)
        .about("1.2.0", "Lets a key live until a Unix second.")
        .keys(CHANGE_KEY),
    command("pexpireat", -3, FAST_WRITE, pexpireat)
        .about("2.6.0", "Lets a key live until a Unix millisecond.")
        .keys(CHANGE_KEY),
    command("persist", 2, FAST_WRITE, persist)
        .about("2.2.0", "Lets a key live for ever.")
        .keys(CHANGE_KEY),
    command("ttl", 2, FAST_READ, ttl)
        .about("1.0.0", "Tells how long a key has to live, in seconds.")
        .keys(READ_KEY)
        .tips(VARIES),
    command("pttl", 2, FAST_READ, pttl)
        .about(
            "2.6.0",
            "Tells how long a key has to live, in milliseconds.",
        )
        .keys(READ_KEY)
        .tips(VARIES),
    command("expiretime", 2, FAST_READ, expiretime)
        .about("7.0.0", "Tells the Unix second a key lives until.")
        .keys(READ_KEY),
    command("pexpiretime", 2, FAST_READ, pexpiretime)
        .about("7.0.0", "Tells the Unix millisecond a key lives until.")
        .keys(READ_KEY),
]);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Unit {
    Seconds,
    Milliseconds,
}

/// Conditions for setting a new time to live.
#[derive(Default)]
struct Conditions {
    /// Only if the key has none.
    nx: bool,
    /// Only if the key has one.
    xx: bool,
    /// Only if the new one is longer.
    gt: bool,
    /// Only if the new one is shorter.
    lt: bool,
}

fn expire(call: &mut Call<'_>) -> Outcome {
    let now_ms = call.node.data.wall().0;
    expire_at(call, now_ms, Unit::Seconds)
}

fn pexpire(call: &mut Call<'_>) -> Outcome {
    let now_ms = call.node.data.wall().0;
    expire_at(call, now_ms, Unit::Milliseconds)
}

fn expireat(call: &mut Call<'_>) -> Outcome {
    expire_at(call, 0, Unit::Seconds)
}

fn pexpireat(call: &mut Call<'_>) -> Outcome {
    expire_at(call, 0, Unit::Milliseconds)
}

/// `parseExtendedExpireArgumentsOrReply`.
fn conditions(call: &Call<'_>) -> Result<Conditions, CommandError> {
    let mut given = Conditions::default();
    for (index, word) in call.words.iter().enumerate().skip(3) {
        if call.says(index, "nx") {
            given.nx = true;
        } else if call.says(index, "xx") {
            given.xx = true;
        } else if call.says(index, "gt") {
            given.gt = true;
        } else if call.says(index, "lt") {
            given.lt = true;
        } else {
            return Err(CommandError::err(format_args!(
                "Unsupported option {}",
                text(word)
            )));
        }
    }
    if given.nx && (given.xx || given.gt || given.lt) {
        return Err(CommandError::fixed(
            "ERR NX and XX, GT or LT options at the same time are not compatible",
        ));
    }
    if given.gt && given.lt {
        return Err(CommandError::fixed(
            "ERR GT and LT options at the same time are not compatible",
        ));
    }
    Ok(given)
}

impl Conditions {
    fn allow(&self, old_ms: Option<i64>, new_ms: i64) -> bool {
        let nx = !self.nx || old_ms.is_none();
        let xx = !self.xx || old_ms.is_some();
        let gt = !self.gt || old_ms.is_some_and(|old| new_ms > old);
        let lt = !self.lt || old_ms.is_none_or(|old| new_ms < old);
        nx && xx && gt && lt
    }
}

/// `expireGenericCommand`.
fn expire_at(call: &mut Call<'_>, start_ms: i64, unit: Unit) -> Outcome {
    let conditions = conditions(call)?;
    let time = call.integer(2)?;
    let in_ms = match unit {
        Unit::Seconds => time.checked_mul(1000),
        Unit::Milliseconds => Some(time),
    };
    let at_ms = in_ms
        .and_then(|ms| ms.checked_add(start_ms))
        .ok_or_else(|| CommandError::expire_time(call.spec.name))?;
    let key = call.word(1);
    let Some(index) = call.find(key) else {
        return Ok(Reply::Integer(0));
    };
    if !conditions.allow(call.node.data.store.expiry(index), at_ms) {
        return Ok(Reply::Integer(0));
    }
    if call.is_over(at_ms) {
        call.node.data.store.remove_at(index);
        call.changed_as([fixed("DEL"), key.clone()]);
    } else {
        call.node.data.store.set_expiry(index, Some(at_ms));
        let mut words = call.words.to_vec();
        words[0] = fixed("PEXPIREAT");
        words[2] = decimal(at_ms);
        call.changed_as(words);
    }
    Ok(Reply::Integer(1))
}

fn persist(call: &mut Call<'_>) -> Outcome {
    let removed = match call.find(call.word(1)) {
        Some(index) => call.node.data.store.set_expiry(index, None),
        None => false,
    };
    if removed {
        call.changed();
    }
    Ok(Reply::Integer(i64::from(removed)))
}

fn ttl(call: &mut Call<'_>) -> Outcome {
    let now_ms = call.node.data.wall().0;
    tell(call, now_ms, Unit::Seconds)
}

fn pttl(call: &mut Call<'_>) -> Outcome {
    let now_ms = call.node.data.wall().0;
    tell(call, now_ms, Unit::Milliseconds)
}

fn expiretime(call: &mut Call<'_>) -> Outcome {
    tell(call, 0, Unit::Seconds)
}

fn pexpiretime(call: &mut Call<'_>) -> Outcome {
    tell(call, 0, Unit::Milliseconds)
}

/// `ttlGenericCommand`: -2 if the key does not exist, -1 if it does not expire.
fn tell(call: &mut Call<'_>, since_ms: i64, unit: Unit) -> Outcome {
    let Some(index) = call.look_at(call.word(1)) else {
        return Ok(Reply::Integer(-2));
    };
    let Some(at_ms) = call.node.data.store.expiry(index) else {
        return Ok(Reply::Integer(-1));
    };
    let left_ms = at_ms.saturating_sub(since_ms).max(0);
    Ok(Reply::Integer(match unit {
        Unit::Milliseconds => left_ms,
        Unit::Seconds => left_ms.saturating_add(500) / 1000,
    }))
}
