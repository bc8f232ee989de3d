//! Splits a line into what the server wrote and what a collector such as `kubectl`, `docker compose` or journald put before
//! it. We know no prefix: the line begins at the process id of its server, and any date before that can stand in for its own.

use memchr::memchr_iter;
use memchr::memmem::find;

use super::dates;

/// A line of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Entry<'a> {
    /// What a collector wrote before it.
    pub(super) prefix: &'a [u8],
    pub(super) pid: u32,
    pub(super) role: Role,
    /// Local time of the server, see [`dates`].
    pub(super) at_ms: i64,
    pub(super) precision: Precision,
    /// See [`dates::zone`].
    pub(super) zone: &'a [u8],
    /// Whether its level is below `warning`, or is not known.
    pub(super) is_notice: bool,
    pub(super) text: &'a [u8],
}

/// The role that a server writes into each line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    /// A replica that has just started calls itself a master too.
    Master,
    Replica,
    /// A process that saves data, or a server that has not read its configuration yet.
    Child,
    Sentinel,
    /// With `syslog-enabled`, lines have no role.
    Unknown,
}

/// What the time of a line lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Precision {
    Whole,
    NoYear,
    /// A signal handler writes seconds since 1970, so its time is in UTC.
    NoZone,
    /// The line is cut before its text. It gets the time of the line before it.
    NoTime,
}

/// The longest text that a collector puts before a line.
const LONGEST_PREFIX: usize = 10_000;

/// Valkey 9.1 writes why it cannot use the processor's clock to standard error, without a line end. That is no name of a node.
const UNFINISHED_LINE: &[u8] = b"monotonic: ";

impl Role {
    /// The role in Valkey's `logfmt` and `json`.
    pub(super) const fn named(name: &[u8]) -> Self {
        match name {
            [b'p' | b'm', ..] => Self::Master,
            [b'r', b'e', ..] | [b's', b'l', ..] => Self::Replica,
            [b's', b'e', ..] => Self::Sentinel,
            _ => Self::Child,
        }
    }
}

impl<'a> Entry<'a> {
    /// `None` if no server wrote this line. `latest_ms` gives dates without a year their year.
    pub(super) fn parse(line: &'a [u8], latest_ms: i64) -> Option<Self> {
        let line = line.trim_ascii_end();
        let mut entry = Self::usual(line, latest_ms)
            .or_else(|| Self::logfmt(line))
            .or_else(|| Self::of_signal_handler(line))
            .or_else(|| Self::syslog(line, latest_ms))?;
        if let Some(start) = find(entry.prefix, UNFINISHED_LINE) {
            entry.prefix = &entry.prefix[..start];
        }
        Some(entry)
    }

    /// `20867:M 24 Dec 20`: a line that is cut before its text.
    pub(super) fn without_text(line: &'a [u8]) -> Option<Self> {
        const LONGEST_REST: usize = ":M 24 Dec 2026 05:00:36.374 * ...".len();
        let line = line.trim_ascii_end();
        memchr_iter(b':', line).find_map(|colon| {
            let rest = &line[colon..];
            if rest.len() > LONGEST_REST || !matches!(rest, [_, b'M' | b'S', ..]) {
                return None;
            }
            let (prefix, pid) = pid_at_end(&line[..colon])?;
            // Such as `7000:Master` or `node1:M`.
            let is_prose = rest[2..]
                .trim_ascii_start()
                .first()
                .is_some_and(u8::is_ascii_alphabetic)
                || prefix
                    .last()
                    .is_some_and(|byte| byte.is_ascii_alphabetic() || *byte == b'.');
            (!is_prose).then_some(Self {
                prefix,
                precision: Precision::NoTime,
                is_notice: false,
                ..Self::bare(pid, 0, &[])
            })
        })
    }

    /// A text of which only the time is known besides.
    pub(super) const fn bare(pid: u32, at_ms: i64, text: &'a [u8]) -> Self {
        Self {
            prefix: &[],
            pid,
            role: Role::Unknown,
            at_ms,
            precision: Precision::Whole,
            zone: &[],
            is_notice: true,
            text,
        }
    }

    /// `20867:M 24 Dec 2026 05:00:36.374 * Text`, or `20867:M Text` behind a date.
    fn usual(line: &'a [u8], latest_ms: i64) -> Option<Self> {
        let start = &line[..line.len().min(LONGEST_PREFIX)];
        memchr_iter(b':', start).find_map(|colon| {
            let role = match line.get(colon + 1..colon + 3)? {
                b"M " => Role::Master,
                b"S " => Role::Replica,
                b"C " => Role::Child,
                b"X " => Role::Sentinel,
                _ => return None,
            };
            let (prefix, pid) = pid_at_end(&line[..colon])?;
            let rest = &line[colon + 3..];
            let entry = Self::dated(pid, rest, latest_ms)
                .or_else(|| Self::dated_by_prefix(prefix, pid, rest, latest_ms))?;
            Some(Self {
                prefix,
                role,
                ..entry
            })
        })
    }

    /// `24 Dec 2026 05:00:36.374 * Text`
    fn dated(pid: u32, dated: &'a [u8], latest_ms: i64) -> Option<Self> {
        let (at_ms, precision, rest) = date(dated, latest_ms)?;
        // After the date comes the level: `. - * #`.
        let [b' ', level, b' ', text @ ..] = rest else {
            return None;
        };
        Some(Self {
            precision,
            zone: dates::zone(dated, rest),
            is_notice: *level != b'#',
            ..Self::bare(pid, at_ms, text)
        })
    }

    /// `* Text` or `Text`: a program that wraps the server has replaced the date by its own.
    fn dated_by_prefix(prefix: &[u8], pid: u32, rest: &'a [u8], latest_ms: i64) -> Option<Self> {
        let text = match rest {
            [b'.' | b'-' | b'*' | b'#', b' ', text @ ..] => text,
            // A digit begins a date that is cut.
            [first, ..] if first.is_ascii_alphabetic() => rest,
            _ => return None,
        };
        // `node1:M` and `10.0.0.1:M` are prose.
        if prefix.last()?.is_ascii_alphabetic() || prefix.ends_with(b".") {
            return None;
        }
        let (at_ms, precision, _) = first_date(prefix, latest_ms)?;
        Some(Self {
            precision,
            is_notice: !rest.starts_with(b"#"),
            ..Self::bare(pid, at_ms, text)
        })
    }

    /// `pid=20867 role=primary timestamp="24 Dec 2026 05:00:36.374" level=notice message="Text"`
    fn logfmt(line: &'a [u8]) -> Option<Self> {
        let start = find(line, b"pid=").filter(|start| *start < LONGEST_PREFIX)?;
        let dated = after(line, b" timestamp=\"")?;
        let (at_ms, rest) = dates::parse(dated)?;
        let text = after(line, b" message=\"")?;
        let text = text.strip_suffix(b"\"").unwrap_or(text);
        Some(Self {
            prefix: &line[..start],
            zone: dates::zone(dated, rest),
            role: Role::named(after(line, b" role=")?),
            is_notice: find(line, b" level=warning ").is_none(),
            ..Self::bare(number(&line[start + 4..])?, at_ms, text)
        })
    }

    /// `20867:signal-handler (1798088436) Text`
    fn of_signal_handler(line: &'a [u8]) -> Option<Self> {
        const MARK: &[u8] = b":signal-handler (";
        let colon = find(line, MARK)?;
        let (prefix, pid) = pid_at_end(&line[..colon])?;
        let rest = &line[colon + MARK.len()..];
        let at_ms = i64::from(number(rest)?) * 1000;
        Some(Self {
            prefix,
            precision: Precision::NoZone,
            is_notice: false,
            ..Self::bare(pid, at_ms, after(rest, b") ")?)
        })
    }

    /// `Dec 24 05:00:36 host redis[20867]: Text`, as servers with `syslog-enabled` write it. Also a line of the kernel
    /// that says whose process it killed.
    fn syslog(line: &'a [u8], latest_ms: i64) -> Option<Self> {
        // Logs come with megabytes of other programs' lines, and the search for a date is slow.
        find(line, b"]: ").or_else(|| find(line, b" kernel"))?;
        let (at_ms, precision, rest) = first_date(line, latest_ms)?;
        let mut words = rest.splitn(4, |byte| *byte == b' ');
        let (_, host, from, text) = (words.next()?, words.next()?, words.next()?, words.next()?);
        Some(Self {
            prefix: host,
            precision,
            ..Self::of_program(from, at_ms, text)?
        })
    }

    /// What the system's log has of the program `redis[20867]` or `kernel`.
    pub(super) fn of_program(from: &[u8], at_ms: i64, text: &'a [u8]) -> Option<Self> {
        let is_server = |name: &[u8]| name.starts_with(b"redis") || name.starts_with(b"valkey");
        if from.starts_with(b"kernel") {
            let killed = &text[find(text, b"Killed process ")?..];
            let pid = number(&killed[b"Killed process ".len()..])?;
            return is_server(after(killed, b"(")?).then(|| Self::bare(pid, at_ms, killed));
        }
        let pid = number(after(from, b"[")?)?;
        is_server(from).then(|| Self::bare(pid, at_ms, text))
    }
}

fn date(text: &[u8], latest_ms: i64) -> Option<(i64, Precision, &[u8])> {
    let whole = dates::parse(text).map(|(at_ms, rest)| (at_ms, Precision::Whole, rest));
    whole.or_else(|| {
        let (at_ms, rest) = dates::without_year(text, latest_ms)?;
        Some((at_ms, Precision::NoYear, rest))
    })
}

/// The first word that begins a date.
fn first_date(text: &[u8], latest_ms: i64) -> Option<(i64, Precision, &[u8])> {
    (0..text.len().min(LONGEST_PREFIX))
        .filter(|start| *start == 0 || !text[start - 1].is_ascii_alphanumeric())
        .find_map(|start| date(&text[start..], latest_ms))
}

fn pid_at_end(text: &[u8]) -> Option<(&[u8], u32)> {
    let digits = text.iter().rev().take_while(|byte| byte.is_ascii_digit());
    let (prefix, pid) = text.split_at(text.len() - digits.count());
    Some((prefix, number(pid)?))
}

fn after<'a>(line: &'a [u8], mark: &[u8]) -> Option<&'a [u8]> {
    Some(&line[find(line, mark)? + mark.len()..])
}

fn number(text: &[u8]) -> Option<u32> {
    let digits = text
        .iter()
        .take_while(|byte| byte.is_ascii_digit())
        .take(10);
    let mut count = 0;
    let number = digits.fold(0_u64, |sum, digit| {
        count += 1;
        sum * 10 + u64::from(digit - b'0')
    });
    u32::try_from(number).ok().filter(|_| count > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Option<(u32, Role, i64, &[u8])> {
        let entry = Entry::parse(line.as_bytes(), 1_798_100_000_000)?;
        Some((entry.pid, entry.role, entry.at_ms, entry.text))
    }

    #[test]
    fn every_format_of_a_server_has_the_same_content() {
        for line in [
            "7:S 24 Dec 2026 05:00:36.374 # Text\r",
            "7:S 24 Dec 05:00:36.374 # Text",
            "12 I1224 05:00:36.374825    7:S Text",
            "n1 | [2026/12/24 05:00:36.374] 7:S * Text",
            "7:S 2026-12-24T05:00:36.374+01:00 # Text",
            "pid=7 role=replica timestamp=\"24 Dec 2026 05:00:36.374\" level=warning message=\"Text\"",
        ] {
            let expected = (7, Role::Replica, 1_798_088_436_374, &b"Text"[..]);
            assert_eq!(parsed(line), Some(expected), "{line}");
        }
    }

    #[test]
    fn syslog_and_signal_handlers_have_no_role_and_only_seconds() {
        for line in [
            "Dec 24 05:00:36 cache1 redis[7]: Text",
            "syslog.1:Dec 24 05:00:36 cache1 redis[7]: Text",
            "7:signal-handler (1798088436) Text",
        ] {
            let expected = (7, Role::Unknown, 1_798_088_436_000, &b"Text"[..]);
            assert_eq!(parsed(line), Some(expected), "{line}");
        }
    }

    #[test]
    fn the_kernel_names_the_process_that_it_killed() {
        let line = "Dec 24 05:00:36 cache1 kernel: [99.1] Out of memory: Killed process 7 (redis-server) total-vm:1kB";
        let (pid, _, _, text) = parsed(line).unwrap();
        assert_eq!(pid, 7);
        assert!(text.starts_with(b"Killed process 7"));
    }

    #[test]
    fn lines_of_other_programs_are_ignored() {
        for line in [
            "",
            "Dec 24 05:00:36 cache1 sshd[7]: Text",
            "GET /a:M 24",
            "7:M yesterday * Text",
            "::::",
            "7:M Text",
            "2026-12-24T05:00:36Z 7:M 24 Dec 20",
            "2026-12-24T05:00:36Z node7:M is down",
        ] {
            assert_eq!(parsed(line), None, "{line}");
        }
    }
}
