//! Dates in log lines. Servers log local time without a zone, so a time is a number of ms that counts as if it were UTC.

use time::{Date, Month, OffsetDateTime};

pub(crate) const DAY_MS: i64 = 86_400_000;

/// Time zones differ by multiples of this.
const ZONE_MS: i64 = 900_000;

/// The difference of time zones that is nearest to a difference of times.
pub(crate) const fn nearest_zones_ms(by_ms: i64) -> i64 {
    (by_ms + ZONE_MS / 2).div_euclid(ZONE_MS) * ZONE_MS
}

/// Reads the date at the start of a text, in any form in which servers and log collectors write it: `24 Dec 2026
/// 05:00:36.374`, `2026-12-24T05:00:36.374Z`, or ms since 1970. Returns the rest too.
pub(crate) fn parse(text: &[u8]) -> Option<(i64, &[u8])> {
    let (number, rest) = digits(text)?;
    match (rest, number) {
        ([b' ', rest @ ..], 1..=31) => {
            let month = month(rest.get(..3)?)?;
            let (year, rest) = digits(rest.get(4..)?)?;
            let (clock_ms, rest) = clock(rest.strip_prefix(b" ")?)?;
            Some((day_ms(year, month, number)? + clock_ms, rest))
        }
        ([separator @ (b'-' | b'/'), ..], 1970..=9999) => iso(text, *separator),
        (_, 1_000_000_000_000..=99_999_999_999_999) => Some((number, rest)),
        _ => None,
    }
}

/// The zone of the date that [`parse`] has read before `rest`, such as `+01:00`. Empty if it has none.
pub(super) fn zone<'a>(text: &'a [u8], rest: &[u8]) -> &'a [u8] {
    let date = &text[..text.len() - rest.len()];
    if date.iter().all(u8::is_ascii_digit) {
        return b"Z";
    }
    let end = &date[date.len().saturating_sub("+01:00".len())..];
    let start = end.iter().position(|byte| b"Z+-".contains(byte));
    &end[start.unwrap_or(end.len())..]
}

/// `2026-12-24T05:00:36.374Z` or `2026/12/24 05:00:36`. The time zone is ignored, as servers do not log theirs.
fn iso(text: &[u8], separator: u8) -> Option<(i64, &[u8])> {
    let (year, rest) = digits(text)?;
    let (month, rest) = digits(rest.strip_prefix(&[separator])?)?;
    let (day, rest) = digits(rest.strip_prefix(&[separator])?)?;
    let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
    let rest = rest
        .strip_prefix(b"T")
        .or_else(|| rest.strip_prefix(b" "))?;
    let (clock_ms, rest) = clock(rest)?;
    let zone = rest
        .iter()
        .take_while(|byte| b"Z+-:0123456789".contains(byte));
    Some((day_ms(year, month, day)? + clock_ms, &rest[zone.count()..]))
}

/// `Dec 24 05:00:36` of syslog and journald, `I1224 05:00:36.374` of klog, or `24 Dec 05:00:36.374` of Redis 3 and 4. To put
/// lines in order, they get the last year in which the time is not after `latest_ms`.
pub(crate) fn without_year(text: &[u8], latest_ms: i64) -> Option<(i64, &[u8])> {
    let (month, day, rest) = match digits(text) {
        Some((day, rest)) => (month(rest.get(1..4)?)?, day, rest.get(4..)?),
        None if text.get(..5).is_some_and(is_of_klog) => {
            let (number, rest) = digits(&text[1..])?;
            let month = Month::try_from(u8::try_from(number / 100).ok()?).ok()?;
            (month, number % 100, rest)
        }
        None => {
            let month = month(text.get(..3)?)?;
            let (day, rest) = digits(text.get(3..)?.trim_ascii_start())?;
            (month, day, rest)
        }
    };
    let (clock_ms, rest) = clock(rest.strip_prefix(b" ")?)?;
    let latest = i64::from(date_of(latest_ms).year());
    // The clocks of two machines can differ a little. On 29 February, the year before may not have that day.
    let mut years = (latest - 4..=latest + 1).rev();
    let at_ms = years.find_map(|year| {
        let at_ms = day_ms(year, month, day)? + clock_ms;
        (at_ms <= latest_ms + DAY_MS).then_some(at_ms)
    })?;
    Some((at_ms, rest))
}

/// klog begins a line with its level, the month and the day.
pub(super) fn is_of_klog(word: &[u8]) -> bool {
    matches!(
        word,
        [
            b'I' | b'W' | b'E' | b'F',
            b'0' | b'1',
            b'0'..=b'9',
            b'0'..=b'3',
            b'0'..=b'9'
        ]
    )
}

/// `05:00:36.374` or `05:00:36`.
fn clock(text: &[u8]) -> Option<(i64, &[u8])> {
    let (hour, rest) = digits(text)?;
    let (minute, rest) = digits(rest.strip_prefix(b":")?)?;
    let (second, rest) = digits(rest.strip_prefix(b":")?)?;
    if hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let whole_ms = ((hour * 60 + minute) * 60 + second) * 1000;
    let Some(fraction) = rest.strip_prefix(b".").or_else(|| rest.strip_prefix(b",")) else {
        return Some((whole_ms, rest));
    };
    let length = fraction
        .iter()
        .take_while(|byte| byte.is_ascii_digit())
        .count();
    let digit = |index: usize| {
        fraction[..length]
            .get(index)
            .map_or(0, |it| i64::from(it - b'0'))
    };
    let ms = digit(0) * 100 + digit(1) * 10 + digit(2);
    Some((whole_ms + ms, &fraction[length..]))
}

/// Reads what a person writes after `--at`: a time as in the logs, or only `05:00` or `05:00:36` on the day of `near_ms`.
pub(crate) fn given(text: &str, near_ms: i64) -> Option<i64> {
    let text = text.trim();
    let whole = |found: (i64, &[u8])| found.1.is_empty().then_some(found.0);
    let with_seconds = [text.to_owned(), format!("{text}:00")];
    let mut texts = with_seconds.iter().map(String::as_bytes);
    texts.find_map(|text| {
        let clock_ms = clock(text).and_then(whole);
        let day_ms = near_ms.div_euclid(DAY_MS) * DAY_MS;
        (clock_ms.map(|clock_ms| day_ms + clock_ms))
            .or_else(|| parse(text).and_then(whole))
            .or_else(|| without_year(text, near_ms + 180 * DAY_MS).and_then(whole))
    })
}

/// `24 Dec 2026`
pub(crate) fn day(at_ms: i64) -> String {
    format!("{} {}", day_without_year(at_ms), date_of(at_ms).year())
}

/// `24 Dec`
pub(crate) fn day_without_year(at_ms: i64) -> String {
    let date = date_of(at_ms);
    format!("{} {}", date.day(), &date.month().to_string()[..3])
}

/// `05:00:36.374`
pub(crate) fn time_of_day(at_ms: i64) -> String {
    let ms = at_ms.rem_euclid(DAY_MS);
    let (hour, minute) = (ms / 3_600_000, ms / 60_000 % 60);
    format!(
        "{hour:02}:{minute:02}:{:02}.{:03}",
        ms / 1000 % 60,
        ms % 1000
    )
}

/// `2026-12-24T05-00-36`, for names of files.
pub(crate) fn file_name(at_ms: i64) -> String {
    let date = date_of(at_ms);
    let (month, clock) = (u8::from(date.month()), time_of_day(at_ms).replace(':', "-"));
    format!(
        "{}-{month:02}-{:02}T{}",
        date.year(),
        date.day(),
        &clock[..8]
    )
}

pub(crate) fn is_same_day(one_ms: i64, other_ms: i64) -> bool {
    one_ms.div_euclid(DAY_MS) == other_ms.div_euclid(DAY_MS)
}

pub(super) fn year(at_ms: i64) -> i32 {
    date_of(at_ms).year()
}

pub(super) fn midnight_ms(date: Date) -> i64 {
    date.midnight().assume_utc().unix_timestamp() * 1000
}

fn date_of(at_ms: i64) -> Date {
    let at = OffsetDateTime::from_unix_timestamp(at_ms.div_euclid(1000));
    at.unwrap_or(OffsetDateTime::UNIX_EPOCH).date()
}

fn day_ms(year: i64, month: Month, day: i64) -> Option<i64> {
    let day = u8::try_from(day).ok()?;
    let date = Date::from_calendar_date(i32::try_from(year).ok()?, month, day).ok()?;
    Some(midnight_ms(date))
}

fn month(name: &[u8]) -> Option<Month> {
    const NAMES: [&[u8]; 12] = [
        b"Jan", b"Feb", b"Mar", b"Apr", b"May", b"Jun", b"Jul", b"Aug", b"Sep", b"Oct", b"Nov",
        b"Dec",
    ];
    let index = NAMES.iter().position(|it| *it == name)?;
    Month::try_from(index as u8 + 1).ok()
}

/// The number at the start of a text, of at most 14 digits.
fn digits(text: &[u8]) -> Option<(i64, &[u8])> {
    let length = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (digits, rest) = text.split_at(length);
    (1..=14).contains(&length).then(|| {
        let number = digits
            .iter()
            .fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0'));
        (number, rest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_a_date_is_the_same_time() {
        let expected_ms = 1_798_088_436_374;
        for text in [
            "24 Dec 2026 05:00:36.374",
            "2026-12-24T05:00:36.374Z",
            "2026-12-24T05:00:36.374123+01:00",
            "2026-12-24 05:00:36,374",
            "1798088436374",
        ] {
            assert_eq!(
                parse(text.as_bytes()),
                Some((expected_ms, &b""[..])),
                "{text}"
            );
        }
        assert_eq!(day(expected_ms), "24 Dec 2026");
        assert_eq!(time_of_day(expected_ms), "05:00:36.374");
        assert_eq!(file_name(expected_ms), "2026-12-24T05-00-36");
    }

    #[test]
    fn a_date_without_a_year_is_the_last_one() {
        let new_year_ms = parse(b"1 Jan 2027 10:00:00").unwrap().0;
        for (text, year) in [
            ("Dec 31 23:59:59", "2026"),
            ("31 Dec 23:59:59.500", "2026"),
            ("Jan  1 09:00:00", "2027"),
            ("Feb 29 01:00:00", "2024"),
        ] {
            let (at_ms, _) = without_year(text.as_bytes(), new_year_ms).unwrap();
            assert!(day(at_ms).ends_with(year), "{text}: {}", day(at_ms));
        }
    }

    #[test]
    fn people_can_leave_out_the_day_and_the_seconds() {
        let near_ms = parse(b"24 Dec 2026 05:00:36").unwrap().0;
        for text in [
            "05:00",
            "05:00:00",
            "24 Dec 2026 05:00",
            "2026-12-24T05:00:00",
            "2026-12-24 05:00",
        ] {
            assert_eq!(given(text, near_ms), Some(near_ms - 36_000), "{text}");
        }
        assert_eq!(given("yesterday", near_ms), None);
    }

    #[test]
    fn nonsense_is_no_date() {
        for text in [
            "",
            "24",
            "32 Dec 2026 05:00:00",
            "24 Foo 2026 05:00:00",
            "24 Dec 2026 25:00:00",
            "99999999999999999999",
        ] {
            assert_eq!(parse(text.as_bytes()), None, "{text}");
        }
    }
}
