//! Reads the reply to `SLOWLOG GET`. We keep the name and the key of a command, and drop its values at once.

use std::net::SocketAddr;

use redrill_node::{Word, key_of_command};

/// Unix times from 2001 to 2096.
const TIMES_S: std::ops::Range<i64> = 1_000_000_000..4_000_000_000;

/// A server keeps 32 words of a command. The client and its name follow.
const MOST_WORDS: usize = 34;

const LONGEST_NAME: usize = 32;
const LONGEST_KEY: usize = 60;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SlowCommand {
    /// `None` if no prompt names it.
    pub(crate) server: Option<SocketAddr>,
    /// The Unix time of its end.
    pub(crate) ended_s: i64,
    pub(crate) took_ms: i64,
    /// In capitals.
    pub(crate) name: String,
    pub(crate) key: Option<String>,
}

/// As `redis-cli` prints the reply into a terminal, or into a file.
pub(super) fn in_text(text: &str) -> Vec<SlowCommand> {
    let mut all = Vec::new();
    let (mut server, mut words) = (None, Vec::new());
    for line in text.lines() {
        let line = line.trim_start_matches(['>', ' ', '\t']).trim_end();
        if let Some(address) = prompt(line) {
            all.extend(in_words(server, &words));
            (server, words) = (Some(address), Vec::new());
        } else if !line.is_empty() {
            words.push(bare(line));
        }
    }
    all.extend(in_words(server, &words));
    all
}

/// Each entry begins with its number, its time and its length.
pub(super) fn in_words(server: Option<SocketAddr>, words: &[&str]) -> Vec<SlowCommand> {
    let head = |index: usize| {
        let [id, time, length] = words.get(index..index + 3)? else {
            return None;
        };
        id.parse::<u64>().ok()?;
        let ended_s = time.parse().ok().filter(|time| TIMES_S.contains(time))?;
        Some((index, ended_s, length.parse::<u32>().ok()?))
    };
    let heads = Vec::from_iter((0..words.len()).filter_map(head));
    let ends = heads.iter().skip(1).map(|(index, ..)| *index);
    let entries = heads.iter().zip(ends.chain([words.len()]));
    let commands = entries.filter_map(|(&(index, ended_s, took_us), end)| {
        let rest = words.get(index + 3..end.min(index + 3 + MOST_WORDS))?;
        let client = rest
            .iter()
            .rposition(|word| word.parse::<SocketAddr>().is_ok());
        let command = &rest[..client.unwrap_or(rest.len())];
        Some(SlowCommand {
            server,
            ended_s,
            took_ms: i64::from(took_us) / 1000,
            name: name(command.first()?)?,
            key: key(command),
        })
    });
    commands.collect()
}

/// `192.0.2.1:6379> SLOWLOG GET`
fn prompt(line: &str) -> Option<SocketAddr> {
    line.split_once('>')?.0.parse().ok()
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
            let (server, key) = (found.server.map(|own| own.port()), found.key);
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
    fn other_numbers_are_no_entry() {
        assert!(read("1\n2\n3\nget\nb\n5\n1798954979\n7\n8\n1798954979").is_empty());
    }
}
