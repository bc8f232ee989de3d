//! Differential test: sends the same random commands to `redis-server` and to `redrill-server`, in
//! RESP2 and in RESP3. Both must send the same replies, byte for byte.
//!
//! The test ignores what Redis does not specify: the order of unordered collections, random elements,
//! and lexicographical ranges of sorted sets with different scores. `SORT` is not tested, because it
//! changes the encoding of a sorted set in Redis.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use redrill_testing::Dice;

use crate::Test;
use crate::sandbox::{Sandbox, ServerKind};
use crate::tools::Tool;

pub(crate) const TESTS: &[Test] = &[
    Test {
        name: "random_commands_get_the_same_replies_as_from_redis",
        needs: &[Tool::RedisTools, Tool::RedisServer],
        run: |sandbox| compare_replies(sandbox, ServerKind::Redis, "redis-7.0"),
    },
    Test {
        name: "random_commands_get_the_same_replies_as_from_the_server_of_the_engine",
        needs: &[Tool::RedisTools, Tool::OtherServers],
        run: |sandbox| {
            for (index, program) in sandbox.tools().other_servers().to_vec().iter().enumerate() {
                compare_replies(sandbox, ServerKind::Other(index), &engine_of(program));
                sandbox.stop_all();
            }
        },
    },
];

const COMMANDS: usize = 20_000;

/// Commands that need keys of their own kind to do something, and how many of them are sent.
///
/// A file has templates like [`TEMPLATES`], and placeholders of its own: `<name> = one other`. `1..5` is a number
/// with decimals in that range, and `<many>` are hundreds of integers.
const FAMILIES: &[(&str, usize)] = &[
    (include_str!("differential/streams.txt"), 6000),
    (include_str!("differential/bitfields.txt"), 1000),
    (include_str!("differential/hyperloglogs.txt"), 400),
    (include_str!("differential/geo.txt"), 2000),
];

/// The seed of the random commands. Set `ANSWERS_SEED` to test others.
const SEED: u64 = 7;

/// The commands to test. These letters are placeholders for random values:
///
/// | letter | value |
/// | --- | --- |
/// | `K` | a key |
/// | `L` | the key of a sorted set whose scores are all 0 |
/// | `M` | a member, field or value |
/// | `I` | an integer |
/// | `S` | a score |
/// | `B` | a bound of a score range |
/// | `N` | a bound of a lexicographical range |
/// | `E` | an end of a list |
/// | `T` | a timeout |
///
/// A `+` repeats the value, or a pair such as `SM+`. Words after `?` and words in brackets are
/// optional.
const TEMPLATES: &[&str] = &[
    "SET K M ?NX ?XX ?GET ?KEEPTTL",
    "SET K I",
    "GET K",
    "APPEND K M",
    "STRLEN K",
    "SETRANGE K I M",
    "GETRANGE K I I",
    "INCR K",
    "INCRBY K I",
    "DECRBY K I",
    "INCRBYFLOAT K S",
    "GETSET K M",
    "GETDEL K",
    "GETEX K ?PERSIST",
    "MGET K+",
    "MSET K M K M",
    "MSETNX K M K M",
    "SETNX K M",
    "LCS K K ?LEN ?IDX ?WITHMATCHLEN [MINMATCHLEN I]",
    "SETBIT K I I",
    "SETBIT K 77 1",
    "GETBIT K I",
    "BITCOUNT K [I I ?BIT]",
    "BITCOUNT K I",
    "BITPOS K I [I [I ?BIT]]",
    "BITOP AND K K+",
    "BITOP XOR K K+",
    "BITOP NOT K K",
    "HSET K MM+",
    "HMSET K MM+",
    "HSET K M+",
    "HSETNX K M M",
    "HGET K M",
    "HMGET K M+",
    "HDEL K M+",
    "HLEN K",
    "HSTRLEN K M",
    "HKEYS K",
    "HVALS K",
    "HGETALL K",
    "HEXISTS K M",
    "HINCRBY K M I",
    "HINCRBYFLOAT K M S",
    "HRANDFIELD K I ?WITHVALUES",
    "HSCAN K 0 COUNT 9999",
    "HSCAN K 0 COUNT 9999 MATCH a NOVALUES",
    "LPUSH K M+",
    "RPUSH K M+",
    "LPUSHX K M+",
    "RPUSHX K M+",
    "LPOP K ?I",
    "RPOP K ?I",
    "LLEN K",
    "LINDEX K I",
    "LSET K I M",
    "LRANGE K I I",
    "LTRIM K I I",
    "LREM K I M",
    "LINSERT K BEFORE M M",
    "LINSERT K AFTER M M",
    "LPOS K M [RANK I] [COUNT I] [MAXLEN I]",
    "LMOVE K K E E",
    "RPOPLPUSH K K",
    "LMPOP 2 K K E [COUNT I]",
    "LMPOP I K E",
    "BLPOP K+ 0.001",
    "BRPOP K+ T",
    "BLMOVE K K E E 0.001",
    "BRPOPLPUSH K K 0.001",
    "BLMPOP 0.001 2 K K E [COUNT I]",
    "SADD K M+",
    "SADD K I+",
    "SREM K M+",
    "SISMEMBER K M",
    "SMISMEMBER K M+",
    "SMEMBERS K",
    "SCARD K",
    "SPOP K 9999",
    "SRANDMEMBER K I",
    "SMOVE K K M",
    "SINTER K+",
    "SINTERCARD 2 K K [LIMIT I]",
    "SINTERCARD I K",
    "SINTERSTORE K K+",
    "SUNION K+",
    "SUNIONSTORE K K+",
    "SDIFF K+",
    "SDIFFSTORE K K+",
    "SSCAN K 0 COUNT 9999",
    "ZADD K ?NX ?XX ?GT ?LT ?CH ?INCR SM+",
    "ZADD K SM+",
    "ZINCRBY K S M",
    "ZREM K M+",
    "ZCARD K",
    "ZCOUNT K B B",
    "ZSCORE K M",
    "ZMSCORE K M+",
    "ZRANK K M ?WITHSCORE",
    "ZREVRANK K M ?WITHSCORE",
    "ZRANGE K I I ?REV ?WITHSCORES [LIMIT I I]",
    "ZRANGE K B B BYSCORE ?REV ?WITHSCORES [LIMIT I I]",
    "ZRANGESTORE K K I I ?REV",
    "ZRANGESTORE K K B B BYSCORE ?REV [LIMIT I I]",
    "ZREVRANGE K I I ?WITHSCORES",
    "ZRANGEBYSCORE K B B ?WITHSCORES [LIMIT I I]",
    "ZREVRANGEBYSCORE K B B ?WITHSCORES [LIMIT I I]",
    "ZADD L 0 M 0 M",
    "ZLEXCOUNT L N N",
    "ZRANGE L N N BYLEX ?REV ?WITHSCORES [LIMIT I I]",
    "ZRANGEBYLEX L N N [LIMIT I I]",
    "ZREVRANGEBYLEX L N N [LIMIT I I]",
    "ZREMRANGEBYLEX L N N",
    "ZREMRANGEBYRANK K I I",
    "ZREMRANGEBYSCORE K B B",
    "ZPOPMIN K ?I",
    "ZPOPMAX K ?I",
    "ZMPOP 2 K K MIN [COUNT I]",
    "ZMPOP I K MAX",
    "BZPOPMIN K+ 0.001",
    "BZPOPMAX K+ 0.001",
    "BZMPOP 0.001 1 K MIN [COUNT I]",
    "ZUNION 2 K K [WEIGHTS S S] [AGGREGATE MAX] ?WITHSCORES",
    "ZUNION I K ?WITHSCORES",
    "ZINTER 2 K K [WEIGHTS S S] [AGGREGATE MIN] ?WITHSCORES",
    "ZDIFF 2 K K ?WITHSCORES",
    "ZUNIONSTORE K 2 K K [WEIGHTS S S]",
    "ZINTERSTORE K 2 K K [AGGREGATE SUM]",
    "ZDIFFSTORE K 2 K K",
    "ZINTERCARD 2 K K [LIMIT I]",
    "ZRANDMEMBER K I ?WITHSCORES",
    "ZSCAN K 0 COUNT 9999",
    "ZSCAN K 0 COUNT 9999 MATCH a NOSCORES",
    "DEL K+",
    "DEL K",
    "DEL K",
    "UNLINK K",
    "TYPE K",
    "EXISTS K+",
    "RENAME K K",
    "RENAMENX K K",
    "COPY K K ?REPLACE",
    "OBJECT ENCODING K",
    "TOUCH K+",
    "EXPIRE K 1000",
    "PERSIST K",
    "TTL K",
    "KEYS *",
    "COMMAND GETKEYS ZUNIONSTORE K 2 K K",
    "DBSIZE",
    "DEBUG DIGEST-VALUE K",
    "FLUSHALL",
];

/// Commands whose replies may be in any order.
const UNORDERED: &[&str] = &[
    "SMEMBERS", "SINTER", "SUNION", "SDIFF", "HKEYS", "HVALS", "KEYS", "SPOP", "SSCAN", "HSCAN",
    "ZSCAN", "HGETALL",
];

/// Commands that return random elements. Only the number of elements is compared.
const RANDOM: &[&str] = &["SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER"];

/// Templates, of which the last one is `FLUSHALL`, and the values of their named placeholders.
#[derive(Default)]
struct Family {
    templates: Vec<&'static str>,
    values: BTreeMap<&'static str, Vec<&'static str>>,
}

impl Family {
    fn parse(lines: impl Iterator<Item = &'static str>) -> Self {
        let mut family = Self::default();
        for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if let Some((name, values)) = line.split_once(" = ") {
                family.values.insert(name, values.split(' ').collect());
            } else {
                family.templates.push(line);
            }
        }
        family
    }
}

/// Draws the arguments of commands.
struct Random(Dice);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0.below(bound)
    }

    /// True in 30 % of the calls.
    fn sometimes(&mut self) -> bool {
        self.below(10) < 3
    }

    fn pick(&mut self, words: &[&str]) -> String {
        words[self.below(words.len())].to_owned()
    }

    /// A random value for a placeholder of [`TEMPLATES`].
    fn value(&mut self, kind: char) -> String {
        match kind {
            'K' => self.pick(&["{t}a", "{t}b", "{t}c", "{t}d", "{t}e"]),
            'L' => "{t}names".to_owned(),
            'M' => match self.below(4) {
                0 => format!("m{}", self.below(200)),
                1 => "x".repeat(40 + self.below(30)),
                _ => self.pick(&["a", "b", "c", "d", "1", "2", "10", "-5", "3.5", ""]),
            },
            'I' => match self.below(3) {
                0 => self.pick(&[
                    "9223372036854775807",
                    "-9223372036854775808",
                    "x",
                    "1.5",
                    "",
                    "100",
                    "-7",
                ]),
                _ => (self.below(9) as i64 - 3).to_string(),
            },
            'S' => self.pick(&[
                "1",
                "2",
                "3.5",
                "-1",
                "0",
                "inf",
                "-inf",
                "1e3",
                "0.1",
                "nan",
                "x",
                "1e400",
                "0x10",
                "+5",
                " 1",
                "-0",
                "2.25",
                "123456789.123456789",
                "1e-5",
                "1e20",
                "3e9",
            ]),
            'B' => self.pick(&[
                "-inf", "+inf", "1", "(1", "2", "(3.5", "x", "", "(", " 2", "inf",
            ]),
            'N' => self.pick(&[
                "-", "+", "[a", "(a", "[c", "(m5", "[", "(", "x", "[m15", "++",
            ]),
            // Only timeouts that are too short to notice, or invalid.
            'T' => self.pick(&[
                "0.001", "0.002", "1e-3", "-1", "-inf", "x", "nan", "1e400", "inf",
            ]),
            'E' => self.pick(&["LEFT", "RIGHT", "left", "UP"]),
            other => other.to_string(),
        }
    }

    fn command(&mut self, family: &Family) -> Vec<String> {
        if family.values.is_empty() && self.below(60) == 0 {
            return self.large_collection();
        }
        // `FLUSHALL`, the last template, must be rare, so that collections can grow.
        let choices = family.templates.len() - usize::from(self.below(20) > 0);
        let template = family.templates[self.below(choices)];
        let mut words = Vec::new();
        // How many of the enclosing brackets are omitted.
        let mut omitted = 0;
        for part in template.split(' ') {
            let opens = part.starts_with('[');
            if opens && (omitted > 0 || !self.sometimes()) {
                omitted += 1;
            }
            let closes = part.bytes().filter(|&byte| byte == b']').count();
            let part = part.trim_matches(['[', ']']);
            if omitted == 0 {
                self.expand(family, part, &mut words);
            }
            omitted -= omitted.min(closes);
        }
        // Rarely, remove the last argument. Not for these commands: without a count, they return a
        // single random element, which cannot be compared.
        let is_random = words[0] == "SPOP" || RANDOM.contains(&words[0].as_str());
        if self.below(80) == 0 && words.len() > 1 && !is_random {
            words.pop();
        }
        words
    }

    fn expand(&mut self, family: &Family, part: &str, words: &mut Vec<String>) {
        let part = match part.strip_prefix('?') {
            Some(_) if !self.sometimes() => return,
            Some(part) => part,
            None => part,
        };
        let is_kind = |text: &str| text.chars().all(|kind| "KLMISBNET".contains(kind));
        if let Some(values) = family.values.get(part) {
            let value = self.pick(values);
            self.expand(family, &value, words);
        } else if part == "<many>" {
            let count = self.below(600);
            words.extend((0..count).map(|_| self.below(100_000).to_string()));
        } else if let Some((min, max)) = part.split_once("..") {
            let [min, max] = [min, max].map(|end| end.parse::<f64>().unwrap());
            words.push(format!(
                "{:.6}",
                min + (max - min) * self.below(1_000_000) as f64 / 1e6
            ));
        } else if let Some(kinds) = part.strip_suffix('+').filter(|kinds| is_kind(kinds)) {
            for _ in 0..=self.below(4) {
                words.extend(kinds.chars().map(|kind| self.value(kind)));
            }
        } else if part.len() == 1 && is_kind(part) {
            words.extend(part.chars().map(|kind| self.value(kind)));
        } else {
            words.push(part.to_owned());
        }
    }

    /// Creates a collection that is too large for the compact encoding (listpack or intset).
    fn large_collection(&mut self) -> Vec<String> {
        let count = 100 + self.below(500);
        let (name, key) = (
            self.pick(&["SADD", "ZADD", "HSET", "RPUSH"]),
            self.value('K'),
        );
        let mut words = vec![name.clone(), key];
        for number in 0..count {
            match name.as_str() {
                "SADD" => words.push(self.below(2000).to_string()),
                "ZADD" => words.extend([self.below(50).to_string(), format!("m{number}")]),
                "HSET" => words.extend([format!("f{number}"), "v".to_owned()]),
                _ => words.push(self.value('M')),
            }
        }
        words
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Reply {
    /// Any reply that consists of one line.
    Line(String),
    Bulk(Option<Vec<u8>>),
    /// An array, set, map or push message, with its type character.
    Aggregate(char, Vec<Reply>),
}

struct Client(BufReader<TcpStream>);

impl Client {
    fn new(port: u16, resp3: bool) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_nodelay(true).unwrap();
        let mut client = Self(BufReader::new(stream));
        if resp3 {
            client.send(&["HELLO", "3"]);
            client.reply();
        }
        client
    }

    fn send(&mut self, words: &[impl AsRef<[u8]>]) {
        let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
        for word in words.iter().map(AsRef::as_ref) {
            bytes.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
        }
        self.0.get_mut().write_all(&bytes).unwrap();
    }

    fn reply(&mut self) -> Reply {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        let (kind, rest) = line.trim_end().split_at(1);
        match kind {
            "$" | "=" => match rest.parse::<usize>() {
                Ok(len) => {
                    let mut text = vec![0; len + 2];
                    self.0.read_exact(&mut text).unwrap();
                    text.truncate(len);
                    Reply::Bulk(Some(text))
                }
                Err(_) => Reply::Bulk(None),
            },
            "*" | "~" | "%" | ">" if !rest.starts_with('-') => {
                let count: usize = rest.parse().unwrap();
                let count = if kind == "%" { 2 * count } else { count };
                let parts = (0..count).map(|_| self.reply()).collect();
                Reply::Aggregate(kind.chars().next().unwrap(), parts)
            }
            _ => Reply::Line(line),
        }
    }
}

/// Sorts unordered replies and removes random elements, so that the replies can be compared.
fn normalize(name: &str, reply: Reply) -> Reply {
    let Reply::Aggregate(kind, mut parts) = reply else {
        return reply;
    };
    if RANDOM.contains(&name) {
        return Reply::Line(format!("{kind}{}", parts.len()));
    }
    if name.starts_with('X') {
        hide_times(name, &mut parts);
    }
    if name.starts_with("GEO") {
        parts.iter_mut().for_each(shorten_doubles);
    }
    if !UNORDERED.contains(&name) {
        return Reply::Aggregate(kind, parts);
    }
    match (name, parts.get_mut(1)) {
        ("SSCAN", Some(Reply::Aggregate(_, found))) => found.sort(),
        ("HSCAN" | "ZSCAN", Some(Reply::Aggregate(_, found))) => sort_pairs(found),
        ("HGETALL", _) => sort_pairs(&mut parts),
        _ => parts.sort(),
    }
    Reply::Aggregate(kind, parts)
}

/// Removes what depends on the clock from a reply about a stream: Unix times and idle times.
fn hide_times(name: &str, parts: &mut [Reply]) {
    let labels = ["idle", "inactive"].map(|label| Reply::Bulk(Some(label.into())));
    for index in 0..parts.len() {
        let is_idle =
            (name == "XPENDING" && index == 2) || (index > 0 && labels.contains(&parts[index - 1]));
        let times = if is_idle {
            0..i64::MAX
        } else {
            1 << 40..1 << 42
        };
        match &mut parts[index] {
            Reply::Aggregate(_, inner) => hide_times(name, inner),
            Reply::Line(line) if line[1..].trim().parse().is_ok_and(|ms| times.contains(&ms)) => {
                line.truncate(1)
            }
            Reply::Line(_) | Reply::Bulk(_) => {}
        }
    }
}

/// In RESP3 we compare coordinates as numbers. Their digits are compared in RESP2.
fn shorten_doubles(reply: &mut Reply) {
    match reply {
        Reply::Aggregate(_, parts) => parts.iter_mut().for_each(shorten_doubles),
        Reply::Line(line) if line.starts_with(',') => {
            *line = format!(",{}", line[1..].trim().parse::<f64>().unwrap());
        }
        Reply::Line(_) | Reply::Bulk(_) => {}
    }
}

fn sort_pairs(parts: &mut Vec<Reply>) {
    let mut pairs: Vec<Vec<Reply>> = parts.chunks(2).map(<[Reply]>::to_vec).collect();
    pairs.sort();
    *parts = pairs.into_iter().flatten().collect();
}

/// The engine of a server: `valkey-9.1.0` for `Valkey server v=9.1.0 sha=...`.
fn engine_of(server: &Path) -> String {
    let output = Command::new(server).arg("--version").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap().to_lowercase();
    let version = text.split(" v=").nth(1).and_then(|it| it.split(' ').next());
    format!("{}-{}", text.split(' ').next().unwrap(), version.unwrap())
}

fn compare_replies(sandbox: &mut Sandbox, server: ServerKind, engine: &str) {
    // Otherwise each timeout of a blocking command takes 100 ms.
    let often = ("hz", "500");
    sandbox.start(server, 7000, &[often]);
    sandbox.start(ServerKind::Redrill, 7001, &[often, ("engine", engine)]);
    for port in [7000, 7001] {
        sandbox.cli(port, &["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]);
    }
    sandbox.wait_until_ok(&[7000, 7001]);
    let ports = [sandbox.port(7000), sandbox.port(7001)];
    let mut clients = [false, true].map(|resp3| ports.map(|port| Client::new(port, resp3)));
    let seed = std::env::var("ANSWERS_SEED").ok();
    let mut random = Random(Dice::new(
        seed.and_then(|seed| seed.parse().ok()).unwrap_or(SEED),
    ));
    let mut history: Vec<String> = Vec::new();
    let families = FAMILIES
        .iter()
        .map(|&(text, count)| (Family::parse(text.lines()), count));
    let general = (Family::parse(TEMPLATES.iter().copied()), COMMANDS);
    let nth = match server {
        ServerKind::Other(_) => redrill_testing::short_or_long(3, 1),
        ServerKind::Redis | ServerKind::Redrill => 1,
    };
    for (family, count) in std::iter::once(general).chain(families) {
        replies(&mut clients[0], &["FLUSHALL".to_owned()]);
        for _ in 0..count / nth {
            let words = random.command(&family);
            let [real, ours] = replies(&mut clients[random.below(2)], &words);
            history.push(words.join(" ").chars().take(200).collect());
            assert_eq!(
                real,
                ours,
                "{engine} and redrill-server reply differently to the last of these:\n{}",
                history[history.len().saturating_sub(12)..].join("\n")
            );
        }
    }
}

/// Sends a command to both servers.
fn replies(pair: &mut [Client; 2], words: &[String]) -> [Reply; 2] {
    pair.iter_mut().for_each(|client| client.send(words));
    let replies = pair
        .each_mut()
        .map(|client| normalize(&words[0], client.reply()));
    let ("DUMP", [Reply::Bulk(Some(real)), Reply::Bulk(Some(ours))]) = (&*words[0], &replies)
    else {
        return replies;
    };
    // Dumps differ by compression and times. So we compare their types, and each server continues with the other's.
    for (client, dump) in pair.iter_mut().zip([ours, real]) {
        client.send(&[b"RESTORE", words[1].as_bytes(), b"0", dump, b"REPLACE"]);
        assert_eq!(client.reply(), Reply::Line("+OK\r\n".to_owned()));
    }
    [real, ours].map(|dump| Reply::Line(format!("type {}", dump[0])))
}
