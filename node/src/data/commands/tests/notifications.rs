use super::*;

/// Commands, and the events that Redis 7.0.15 publishes for each with `notify-keyspace-events KAmn`.
const EVENTS: &[(&str, &str)] = &[
    ("set a 1", "a.new a.set"),
    ("set b 1 ex 100", "b.new b.set b.expire"),
    ("setex c 100 x", "c.new c.set c.expire"),
    ("psetex c 100000 x", "c.set c.expire"),
    ("getset a 2", "a.set"),
    ("mset a 1 b 2", "a.set b.set"),
    ("msetnx m1 1 m2 2", "m1.new m1.set m2.new m2.set"),
    ("incr a", "a.incrby"),
    ("decr a", "a.incrby"),
    ("incrby a 5", "a.incrby"),
    ("decrby a 2", "a.incrby"),
    ("incrbyfloat a 1.5", "a.incrbyfloat"),
    ("append a x", "a.append"),
    ("setrange a 1 y", "a.setrange"),
    ("getex b ex 100", "b.expire"),
    ("getex b persist", "b.persist"),
    ("getdel b", "b.del"),
    ("setbit bits 3 1", "bits.new bits.setbit"),
    ("bitop not bits2 bits", "bits2.new bits2.set"),
    ("bitfield bits set u8 0 7", "bits.setbit"),
    ("pfadd hll x", "hll.new hll.pfadd"),
    ("pfmerge hll", "hll.pfadd"),
    ("geoadd places 13 52 x", "places.new places.zadd"),
    ("xadd log 1 f v", "log.new log.xadd"),
    ("xadd log maxlen 1 2 f v", "log.xadd log.xtrim"),
    ("xgroup create log g 0", "log.xgroup-create"),
    (
        "xreadgroup group g c streams log >",
        "log.xgroup-createconsumer",
    ),
    ("xdel log 2", "log.xdel"),
    ("hset h f 1", "h.new h.hset"),
    ("hsetnx h g 1", "h.hset"),
    ("hmset h i 2", "h.hset"),
    ("hincrby h f 2", "h.hincrby"),
    ("hincrbyfloat h f 1.5", "h.hincrbyfloat"),
    ("hdel h g", "h.hdel"),
    ("hdel h f i", "h.hdel h.del"),
    ("lpush l a b c", "l.new l.lpush"),
    ("lpushx l d", "l.lpush"),
    ("rpushx l d", "l.rpush"),
    ("linsert l before a z", "l.linsert"),
    ("lset l 0 q", "l.lset"),
    ("lrem l 0 z", "l.lrem"),
    ("ltrim l 0 2", "l.ltrim"),
    ("lpop l", "l.lpop"),
    ("rpop l", "l.rpop"),
    ("lmove l l2 left right", "l2.new l2.rpush l.lpop l.del"),
    ("rpoplpush l2 l3", "l3.new l3.lpush l2.rpop l2.del"),
    ("lpop l3", "l3.lpop l3.del"),
    ("lpush l a b c", "l.new l.lpush"),
    ("lmpop 1 l left count 2", "l.lpop"),
    ("sadd s a b c d", "s.new s.sadd"),
    ("srem s a", "s.srem"),
    ("smove s s2 b", "s.srem s2.new s2.sadd"),
    ("spop s", "s.spop"),
    ("sadd s2 zz", "s2.sadd"),
    ("sinterstore s3 s2 s2", "s3.new s3.sinterstore"),
    ("sunionstore s4 s2", "s4.new s4.sunionstore"),
    (
        "sdiffstore s5 s2 nokey",
        "nokey.keymiss s5.new s5.sdiffstore",
    ),
    ("zadd z 1 a 2 b 3 c 4 d 5 e", "z.new z.zadd"),
    ("zadd z incr 1 a", "z.zincr"),
    ("zincrby z 1 a", "z.zincr"),
    ("zrem z a", "z.zrem"),
    ("zpopmin z", "z.zpopmin"),
    ("zremrangebyrank z 0 0", "z.zremrangebyrank"),
    ("zremrangebyscore z 0 1", ""),
    ("zunionstore z2 1 z", "z2.new z2.zunionstore"),
    ("zinterstore z3 1 z", "z3.new z3.zinterstore"),
    ("zdiffstore z4 1 z", "z4.new z4.zdiffstore"),
    ("zrangestore z5 z 0 -1", "z5.new z5.zrangestore"),
    ("zmpop 1 z5 min", "z5.zpopmin"),
    ("expire a 100", "a.expire"),
    ("pexpireat a 1999999999999", "a.expire"),
    ("persist a", "a.persist"),
    ("expire a -1", "a.del"),
    ("rename m1 m3", "m3.new m1.rename_from m3.rename_to"),
    ("renamenx m3 m4", "m4.new m3.rename_from m4.rename_to"),
    ("copy m4 m5", "m5.new m5.copy_to"),
    ("del m4 m5", "m4.del m5.del"),
    ("unlink m2", "m2.del"),
    ("sort s4 alpha store sorted", "sorted.new sorted.sortstore"),
    ("get missing", "missing.keymiss"),
    (
        "sinterstore s3 nokey nokey2",
        "nokey.keymiss nokey2.keymiss s3.del",
    ),
    ("zunionstore z2 1 nokey", "nokey.keymiss z2.del"),
];

/// Puts all keys into one slot. Values that look like a key change too, which does not matter.
fn in_one_slot(command: &str) -> String {
    let is_key = |word: &str| {
        let name = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let names = [
            "a", "b", "c", "m", "h", "l", "s", "z", "bits", "nokey", "missing", "sorted",
        ];
        word.starts_with(|letter: char| letter.is_ascii_alphabetic()) && names.contains(&name)
    };
    let words = command.split(' ').map(|word| match is_key(word) {
        true => format!("{{x}}{word}"),
        false => word.to_owned(),
    });
    words.collect::<Vec<_>>().join(" ")
}

/// The events that a subscriber received in this turn, as `key.event`.
fn events(lone: &Lone) -> String {
    let event = |action: &Action| {
        let Action::Reply {
            client: BOB,
            reply: Reply::Push(parts),
            ..
        } = action
        else {
            return None;
        };
        let [_, _, Reply::Bulk(channel), Reply::Bulk(event)] = &parts[..] else {
            return None;
        };
        let channel = String::from_utf8_lossy(channel).into_owned();
        let key = channel.rsplit(':').next()?.to_owned();
        Some(format!("{key}.{}", String::from_utf8_lossy(event)))
    };
    let events: Vec<String> = lone.actions.iter().filter_map(event).collect();
    events.join(" ")
}

#[test]
fn subscribers_learn_of_changed_keys_as_in_redis() {
    let mut lone = serving();
    lone.ask("CONFIG SET notify-keyspace-events KAmn");
    lone.ask_as(BOB, "PSUBSCRIBE *");
    let mut wrong = Vec::new();
    for (command, expected) in EVENTS {
        lone.ask(&in_one_slot(command));
        let found = events(&lone).replace("{x}", "");
        if found != *expected {
            wrong.push(format!("{command}: {found:?} instead of {expected:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_letters_are_listed_in_the_order_of_redis() {
    let mut lone = serving();
    for (set, listed) in [("An", "A"), ("Kn", "nK"), ("AKEmn", "AKEm"), ("gKE", "gKE")] {
        lone.ask(&format!("CONFIG SET notify-keyspace-events {set}"));
        let found = lone.ask("CONFIG GET notify-keyspace-events");
        assert!(
            found.ends_with(&format!("{listed}]")) || found.contains(listed),
            "{found}"
        );
    }
}
