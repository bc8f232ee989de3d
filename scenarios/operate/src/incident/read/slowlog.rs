//! Reads the reply to `SLOWLOG GET`. We keep the name and the key of a command, and drop its values at once.

use std::net::{IpAddr, SocketAddr};

use crate::import::read::slow_log::{MOST_WORDS, TIMES_S, is_client};
use redrill_node::{Word, key_of_command};

const LONGEST_NAME: usize = 32;
const LONGEST_KEY: usize = 60;

/// What a prompt or a command line says about the node that was asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Server {
    pub(crate) ip: Option<IpAddr>,
    pub(crate) port: Option<u16>,
}

impl From<SocketAddr> for Server {
    fn from(address: SocketAddr) -> Self {
        Self {
            ip: Some(address.ip()),
            port: Some(address.port()),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SlowCommand {
    pub(crate) server: Server,
    /// The Unix time of its end.
    pub(crate) ended_s: i64,
    pub(crate) took_ms: i64,
    /// In capitals.
    pub(crate) name: String,
    pub(crate) key: Option<String>,
    /// Whether it is a `MIGRATE` of several keys.
    pub(crate) moves_several_keys: bool,
}

/// As `redis-cli` prints the reply into a terminal or into a file, also with `--cluster call`.
pub(super) fn in_text(text: &str) -> Vec<SlowCommand> {
    let mut all = Vec::new();
    let (mut server, mut words) = (Server::default(), Vec::new());
    let (mut has_sizes, mut is_call) = (false, false);
    for line in text.lines() {
        let line = line.trim_start_matches(['>', ' ', '\t']).trim_end();
        let is_heading = line.contains("Calling") && is_request(line);
        if let Some(asked) = prompt(line)
            .or_else(|| command_line(line))
            .or(is_heading.then(Server::default))
        {
            all.extend(in_words(server, &words));
            (server, words) = (asked, Vec::new());
            // The other lists of COMMANDLOG look the same, but have bytes in place of a time.
            has_sizes = line.to_ascii_lowercase().contains(" large-");
            is_call = is_heading;
        } else if let Some((asked, id)) = start_of_reply(line, is_call).filter(|_| !has_sizes) {
            all.extend(in_words(server, &words));
            (server, words) = (asked, vec![id]);
        } else if !has_sizes && (!line.is_empty() || ends_with_name(&words)) {
            words.push(bare(line));
        }
    }
    all.extend(in_words(server, &words));
    all
}

fn is_request(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    line.contains("slowlog get") || line.contains("commandlog get")
}

/// `--cluster call` prints each node before the first word of its reply: `192.0.2.1:7000: 81`. Without the heading of that
/// output, a host name could be a part of a value.
fn start_of_reply(line: &str, is_call: bool) -> Option<(Server, &str)> {
    let (address, id) = line.rsplit_once(':')?;
    let (server, id) = (server_at(address)?, id.trim_start());
    let is_id = line.ends_with(':') || line.contains(": ") && id.parse::<u64>().is_ok();
    (is_id && (is_call || server.ip.is_some())).then_some((server, id))
}

/// Such as `$ valkey-cli -p 7000 COMMANDLOG GET 10 SLOW`.
fn command_line(line: &str) -> Option<Server> {
    let line = line.to_ascii_lowercase();
    let (_, options) = line.split_once("-cli ")?;
    if !is_request(options) {
        return None;
    }
    let value = |flag| {
        options
            .split_whitespace()
            .skip_while(|word| *word != flag)
            .nth(1)
    };
    Some(Server {
        ip: value("-h").and_then(|host| host.parse().ok()),
        port: value("-p").and_then(|port| port.parse().ok()),
    })
}

/// Values can look like the start of an entry, so we seek the next one only behind the command.
pub(super) fn in_words(server: Server, mut words: &[&str]) -> Vec<SlowCommand> {
    let mut all = Vec::new();
    while let [id, time, length, rest @ ..] = words {
        let Some((ended_s, took_us)) = head([id, time, length]) else {
            words = &words[1..];
            continue;
        };
        let command = command(id, rest);
        if let Some(name) = command.first().and_then(|word| name(word)) {
            all.push(SlowCommand {
                server,
                ended_s,
                took_ms: i64::from(took_us) / 1000,
                moves_several_keys: name == "MIGRATE" && keys_after_keyword(command) > 1,
                name,
                key: key(command),
            });
        }
        words = &rest[command.len()..];
    }
    all
}

/// The words before the client. From Redis 7.2 on, a command that a script has called has an empty one, and empty lines
/// are not kept. Then the command ends at the next entry, whose number is lower by one.
fn command<'a>(id: &str, rest: &'a [&'a str]) -> &'a [&'a str] {
    let next_id = id.parse::<u64>().ok().and_then(|id| id.checked_sub(1));
    let own = &rest[..rest.len().min(MOST_WORDS)];
    let is_end = |index: &usize| match rest[*index..] {
        [word, ..] if is_client(word) => true,
        ["", ""] => true,
        ["", "", id, time, length, ..] => head([id, time, length]).is_some(),
        [id, time, length, ..] => head([id, time, length]).is_some() && id.parse().ok() == next_id,
        _ => false,
    };
    &own[..(0..own.len()).find(is_end).unwrap_or(own.len())]
}

fn keys_after_keyword(command: &[&str]) -> usize {
    let words = command.iter();
    words
        .skip_while(|word| !word.eq_ignore_ascii_case("keys"))
        .skip(1)
        .count()
}

/// An entry begins with its number, its time and its length.
fn head([id, time, length]: [&str; 3]) -> Option<(i64, u32)> {
    id.parse::<u64>().ok()?;
    let ended_s = time.parse().ok().filter(|time| TIMES_S.contains(time))?;
    Some((ended_s, length.parse().ok()?))
}

/// An empty line is then an empty key. Without it, the value would be taken for the key.
fn ends_with_name(words: &[&str]) -> bool {
    matches!(words, [.., id, time, length, _] if head([id, time, length]).is_some())
}

/// Such as `redis-0:6379> SLOWLOG GET`.
fn prompt(line: &str) -> Option<Server> {
    server_at(line.split_once('>')?.0)
}

fn server_at(address: &str) -> Option<Server> {
    let (host, port) = address.rsplit_once(':')?;
    let port = Some(port.parse().ok()?);
    let ip = host.trim_matches(['[', ']']).parse().ok();
    (!host.contains(' ')).then_some(Server { ip, port })
}

/// Without the numbers of the lists that it begins, its type and its quotes.
fn bare(mut line: &str) -> &str {
    while let Some((number, rest)) = line.split_once(") ")
        && number.parse::<u32>().is_ok()
    {
        line = rest.trim_start();
    }
    let quoted = line
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'));
    line.strip_prefix("(integer) ").or(quoted).unwrap_or(line)
}

fn name(word: &str) -> Option<String> {
    let is_name = word.len() <= LONGEST_NAME
        && word.starts_with(|letter: char| letter.is_ascii_alphabetic())
        && word
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter));
    is_name.then(|| word.to_ascii_uppercase())
}

/// `None` for a command that we do not know: its first argument may be a value.
fn key(command: &[&str]) -> Option<String> {
    // In a file, each line of a script looks like a word.
    if ["EVAL", "EVAL_RO"].contains(&name(command.first()?)?.as_str()) {
        return None;
    }
    let words = Vec::from_iter(command.iter().map(|word| Word::from((*word).to_owned())));
    let (key, _) = key_of_command(&words)?;
    let text = String::from_utf8_lossy(key).replace(char::is_control, " ");
    let mut shown: String = text.chars().take(LONGEST_KEY).collect();
    if shown.len() < text.len() {
        shown += "...";
    }
    Some(shown)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<String> {
        let words = |found: SlowCommand| {
            let (server, key) = (found.server.port, found.key);
            format!("{server:?} {} {} {key:?}", found.took_ms, found.name)
        };
        in_text(text).into_iter().map(words).collect()
    }

    #[test]
    fn a_reply_is_read_from_a_terminal_and_from_a_file() {
        let terminal = "192.0.2.1:7000> SLOWLOG GET\n1) 1) (integer) 81\n   2) (integer) 1798954979\n   \
            3) (integer) 6105345\n   4) 1) \"set\"\n      2) \"b\"\n      3) \"secret\"\n   5) \"192.0.2.9:50838\"\n   6) \"\"";
        assert_eq!(read(terminal), [r#"Some(7000) 6105 SET Some("b")"#]);
        let file = "7\n1798954979\n2000000\nget\nb\n192.0.2.9:5\n\n6\n1798954900\n12000\nauth\nsecret\n192.0.2.9:5\n";
        assert_eq!(
            read(file),
            [r#"None 2000 GET Some("b")"#, "None 12 AUTH None"]
        );
    }

    #[test]
    fn values_that_look_like_an_entry_are_none() {
        let file =
            "7\n1798954979\n2000000\nevalsha\nabc\n0\n1798954979\n30000000\nsecret\n192.0.2.9:5";
        assert_eq!(read(file), ["None 2000 EVALSHA None"]);
    }

    #[test]
    fn the_value_of_an_empty_key_is_not_its_key() {
        let file = "7\n1798954979\n2000000\nset\n\nsecret\nEX\n10\n192.0.2.9:5";
        assert_eq!(read(file), [r#"None 2000 SET Some("")"#]);
    }

    #[test]
    fn a_reply_after_a_host_name_is_not_that_of_the_address_before() {
        let text = "192.0.2.1:7000> PING\nPONG\nredis-2:7001> SLOWLOG GET\n7\n1798954979\n2000000\nsave\n192.0.2.9:5";
        assert_eq!(read(text), ["Some(7001) 2000 SAVE None"]);
    }

    #[test]
    fn the_bytes_of_a_large_reply_are_no_time() {
        let entry = "7\n1798954979\n2000000\nget\nb\n192.0.2.9:5";
        for start in ["$ valkey-cli", "node:7000>"] {
            let text = format!(
                "{start} COMMANDLOG GET 9 LARGE-REPLY\n{entry}\n{start} COMMANDLOG GET 9 SLOW\n{entry}"
            );
            assert_eq!(read(&text).len(), 1);
        }
    }

    #[test]
    fn an_entry_ends_with_a_hidden_client_too() {
        for client in ["x.x.x.x:5123", "?:0"] {
            let entry = format!("7\n1798954979\n2000000\nget\nuser:1\n{client}\n");
            assert_eq!(
                read(&entry.repeat(2)),
                [r#"None 2000 GET Some("user:1")"#; 2]
            );
        }
    }

    /// As Redis 8.8 prints it.
    #[test]
    fn an_entry_with_an_empty_client_hides_no_other() {
        let file = "2\n1799492389\n16000\nget\n{b}k\n\n\n1\n1799492389\n89000\nset\n{b}k\nv\n192.0.2.9:5\n\n";
        let terminal = "1) 1) (integer) 9\n2) (integer) 1799492389\n3) (integer) 16000\n4) 1) \"get\"\n2) \"{b}k\"\n\
            5) \"\"\n6) \"\"\n2) 1) (integer) 1\n2) (integer) 1799492389\n3) (integer) 89000\n4) 1) \"set\"\n\
            2) \"{b}k\"\n3) \"v\"\n5) \"\"\n6) \"\"";
        for text in [file, terminal] {
            let both = [r#"None 16 GET Some("{b}k")"#, r#"None 89 SET Some("{b}k")"#];
            assert_eq!(read(text), both);
        }
    }

    /// As the tools of Redis 7.0, Redis 8.8 and Valkey 9.1 print it.
    #[test]
    fn each_reply_of_a_call_belongs_to_its_node() {
        let replies = "redis-0:7000: 6\n1799492390\n7883\nsave\n192.0.2.9:5\n\n192.0.2.1:7001: \n\
            192.0.2.1:7002: 1\n1799492390\n63000\nset\na\n5\n192.0.2.9:5\napp\n";
        let called = |command| {
            read(&format!(
                "\u{1b}[29;1m>>> Calling\u{1b}[0m {command}\n{replies}"
            ))
        };
        let both = ["Some(7000) 7 SAVE None", r#"Some(7002) 63 SET Some("a")"#];
        assert_eq!(called("slowlog get 6"), both);
        assert!(called("commandlog get 6 large-reply").is_empty());
    }

    #[test]
    fn no_line_of_a_script_is_its_key() {
        let file = "7\n1798954979\n2000000\neval\nlocal a =\n1\nsecret\n0\n192.0.2.9:5";
        assert_eq!(read(file), ["None 2000 EVAL None"]);
    }

    #[test]
    fn other_numbers_are_no_entry() {
        assert!(read("1\n2\n3\nget\nb\n5\n1798954979\n7\n8\n1798954979").is_empty());
    }
}
