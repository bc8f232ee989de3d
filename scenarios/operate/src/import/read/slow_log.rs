//! Where the commands are in a reply to `SLOWLOG GET`. Only `incident` reads them, and the other readers must skip them.
//!
//! An entry has its number, its time and its length, then the words of its command, and then its client.

use std::net::SocketAddr;
use std::ops::Range;

use super::config_file::{unquoted, without_prefix};

/// Unix times from 2001 to 2096.
pub(crate) const TIMES_S: Range<i64> = 1_000_000_000..4_000_000_000;

/// A server keeps 32 words of a command. The client and its name follow.
pub(crate) const MOST_WORDS: usize = 34;

/// The words of commands can look like ids or settings. Their lines become empty, so that all others keep their numbers.
pub(super) fn without_commands(text: &str) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    for start in 0..lines.len() {
        if let Some(command) = command_of_entry(&lines[start..]) {
            lines[start..][command].fill("");
        }
    }
    lines.into_iter().flat_map(|line| [line, "\n"]).collect()
}

/// `None` unless the lines begin with a whole entry. Other replies have times and numbers too.
fn command_of_entry(lines: &[&str]) -> Option<Range<usize>> {
    const HEAD: usize = 3;
    let mut words = lines
        .iter()
        .map(|line| unquoted(without_prefix(without_prefix(line))));
    let mut number = || {
        words
            .next()?
            .trim_start_matches("(integer) ")
            .parse::<i64>()
            .ok()
    };
    let [_id, time_s, _length] = [number()?, number()?, number()?];
    let name = words.next()?;
    let is_name = !name.is_empty()
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphabetic() || b"._".contains(&byte));
    // A command of a script has an empty client.
    let arguments = words
        .take(MOST_WORDS)
        .position(|word| word.is_empty() || is_client(word))?;
    (is_name && TIMES_S.contains(&time_s)).then_some(HEAD..HEAD + 1 + arguments)
}

/// People hide addresses, as in `x.x.x.x:5123`.
#[must_use]
pub(crate) fn is_client(word: &str) -> bool {
    let Some((host, port)) = word.rsplit_once(':') else {
        return false;
    };
    let has_no_port = port == "0" && host.starts_with(['/', '?']);
    let is_hidden = host.split('.').count() == 4 && port.parse::<u16>().is_ok();
    has_no_port || is_hidden || word.parse::<SocketAddr>().is_ok()
}
