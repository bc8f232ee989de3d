//! Dates in log lines. Servers log local time without a zone, so a time is a number of ms that counts as if it were UTC.

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, datetime};
use jiff::fmt::strtime::BrokenDownTime;

const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);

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
    // Readers try each word of a line, and an error of jiff allocates. So the first number selects the format.
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let (number, after_number) = text.split_at(digits);
    let (date, rest) = match (digits, after_number) {
        (1 | 2, [b' ', b'A'..=b'Z', ..]) => read("%d %b %Y %T", text)?,
        (4, [b'-', ..]) => without_zone(read("%FT%T", text).or_else(|| read("%F %T", text))?),
        (4, [b'/', ..]) => without_zone(read("%Y/%m/%d %T", text)?),
        (13 | 14, _) => return Some((str::from_utf8(number).ok()?.parse().ok()?, after_number)),
        _ => return None,
    };
    let at = date.to_datetime().ok().filter(|at| *at >= EPOCH)?;
    Some((ms_of(at), rest))
}

/// Reads a `strptime` format that ends with seconds, and their fraction. Returns the rest too.
fn read<'a>(format: &str, text: &'a [u8]) -> Option<(BrokenDownTime, &'a [u8])> {
    let (mut date, length) = BrokenDownTime::parse_prefix(format, text).ok()?;
    let mut rest = &text[length..];
    if let [b'.' | b',', fraction @ ..] = rest {
        rest = fraction;
        if let Ok((time, length)) = BrokenDownTime::parse_prefix("%f", fraction) {
            date.set_subsec_nanosecond(time.subsec_nanosecond()).ok()?;
            rest = &fraction[length..];
        }
    }
    Some((date, rest))
}

/// The zone of a collector is ignored, as servers do not log theirs.
fn without_zone((date, rest): (BrokenDownTime, &[u8])) -> (BrokenDownTime, &[u8]) {
    let zone = rest
        .iter()
        .take_while(|byte| b"Z+-:0123456789".contains(byte));
    (date, &rest[zone.count()..])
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

/// `Dec 24 05:00:36` of syslog and journald, `I1224 05:00:36.374` of klog, or `24 Dec 05:00:36.374` of Redis 3 and 4. To put
/// lines in order, they get the last year in which the time is not after `latest_ms`.
pub(crate) fn without_year(text: &[u8], latest_ms: i64) -> Option<(i64, &[u8])> {
    let (mut date, rest) = match text {
        [b'0'..=b'9', b' ', b'A'..=b'Z', ..] | [b'0'..=b'9', _, b' ', b'A'..=b'Z', ..] => {
            read("%d %b %T", text)?
        }
        [b'A'..=b'Z', _, _, b' ', ..] => read("%b %d %T", text)?,
        _ if text.get(..5).is_some_and(is_of_klog) => read("%m%d %T", &text[1..])?,
        _ => return None,
    };
    let latest = year(latest_ms);
    // The clocks of two machines can differ a little. On 29 February, the year before may not have that day.
    let at_ms = (latest - 4..=latest + 1).rev().find_map(|year| {
        date.set_year(Some(year)).ok()?;
        let at_ms = ms_of(date.to_datetime().ok()?);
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

/// Reads what a person writes after `--at`: a time as in the logs, or only `05:00` or `05:00:36` on the day of `near_ms`.
pub(crate) fn given(text: &str, near_ms: i64) -> Option<i64> {
    let text = text.trim();
    let on_that_day = |text| {
        let (clock, rest) = read("%T", text)?;
        Some((
            ms_of(civil(near_ms).date().to_datetime(clock.to_time().ok()?)),
            rest,
        ))
    };
    let with_seconds = format!("{text}:00");
    [text.as_bytes(), with_seconds.as_bytes()]
        .into_iter()
        .find_map(|text| {
            let (at_ms, rest) = on_that_day(text)
                .or_else(|| parse(text))
                .or_else(|| without_year(text, near_ms + 180 * DAY_MS))?;
            rest.is_empty().then_some(at_ms)
        })
}

/// `24 Dec 2026`
pub(crate) fn day(at_ms: i64) -> String {
    civil(at_ms).strftime("%-d %b %Y").to_string()
}

/// `24 Dec`
pub(crate) fn day_without_year(at_ms: i64) -> String {
    civil(at_ms).strftime("%-d %b").to_string()
}

/// `05:00:36.374`
pub(crate) fn time_of_day(at_ms: i64) -> String {
    civil(at_ms).strftime("%T%.3f").to_string()
}

/// `2026-12-24T05-00-36`, for names of files.
pub(crate) fn file_name(at_ms: i64) -> String {
    civil(at_ms).strftime("%FT%H-%M-%S").to_string()
}

pub(crate) fn is_same_day(one_ms: i64, other_ms: i64) -> bool {
    one_ms.div_euclid(DAY_MS) == other_ms.div_euclid(DAY_MS)
}

pub(super) fn year(at_ms: i64) -> i16 {
    civil(at_ms).year()
}

pub(super) fn midnight_ms(date: Date) -> i64 {
    ms_of(date.into())
}

fn civil(at_ms: i64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_millis(at_ms))
}

fn ms_of(at: DateTime) -> i64 {
    at.duration_since(EPOCH).as_millis() as i64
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
            "2026/12/24 05:00:36.374",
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
            ("I1231 23:59:59.294825", "2026"),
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
            "24 Dec 26 05:00:00",
            "2026-02-30T05:00:00",
            "99999999999999999999",
        ] {
            assert_eq!(parse(text.as_bytes()), None, "{text}");
        }
    }
}
