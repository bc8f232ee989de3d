//! Numbers in Redis's text formats.

/// Parses a decimal integer as strictly as `string2ll`: no blanks, plus sign or leading zeros, and
/// no `-0`.
#[must_use]
pub fn string_to_i64(text: &[u8]) -> Option<i64> {
    let (negative, digits) = match text {
        [b'0'] => return Some(0),
        [b'-', digits @ ..] => (true, digits),
        digits => (false, digits),
    };
    if !matches!(digits, [b'1'..=b'9', ..]) || digits.len() > 19 {
        return None;
    }
    let mut value = 0_u64;
    for &digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        value = value * 10 + u64::from(digit - b'0');
    }
    if negative {
        0_i64.checked_sub_unsigned(value)
    } else {
        i64::try_from(value).ok()
    }
}

#[inline]
pub(super) fn digits(value: usize) -> usize {
    match value {
        // Shortcut: most values are lengths of short words.
        0..=9 => 1,
        10..=99 => 2,
        _ => value.ilog10() as usize + 1,
    }
}

/// Formats a double like C's `%.17g`, which `addReplyDouble` uses.
#[must_use]
pub fn double_text(value: f64) -> String {
    rounded_text(value, 17)
}

/// Formats a double like C's `%g` with this many digits, at least one.
pub(crate) fn rounded_text(value: f64, digits: usize) -> String {
    if value.is_nan() {
        return "nan".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "inf" } else { "-inf" }.to_owned();
    }
    let scientific = format!("{value:.*e}", digits - 1);
    let Some((mantissa, exponent)) = scientific.split_once('e') else {
        return scientific;
    };
    let Ok(exponent) = exponent.parse::<i32>() else {
        return scientific;
    };
    if (-4..digits as i32).contains(&exponent) {
        let decimals = (digits as i32 - 1 - exponent) as usize;
        return without_trailing_zeros(&format!("{value:.decimals$}")).to_owned();
    }
    let sign = if exponent < 0 { '-' } else { '+' };
    let mantissa = without_trailing_zeros(mantissa);
    format!("{mantissa}e{sign}{:02}", exponent.unsigned_abs())
}

/// Formats a double with as few digits as needed, as servers do since Redis 7.2 (`d2string` and `emit_digits`).
#[must_use]
pub fn short_double_text(value: f64) -> String {
    // Whole numbers in this range are exact (`double2ll`).
    const EXACT: f64 = (i64::MAX / 2) as f64;
    let is_whole = value == value.trunc() && value.abs() <= EXACT;
    let scientific = format!("{value:e}");
    let parts = scientific.split_once('e');
    let Some((mantissa, Ok(exponent))) = parts.map(|(left, right)| (left, right.parse::<i32>()))
    else {
        // `inf` and `nan`
        return double_text(value);
    };
    let count = mantissa.bytes().filter(u8::is_ascii_digit).count() as i32;
    // The digits are a whole number, multiplied by this power of ten.
    let power = exponent - (count - 1);
    let is_plain = if power < 0 {
        power > -7 || exponent.abs() < 4
    } else {
        exponent < count + 7
    };
    if is_whole || is_plain {
        return format!("{value}");
    }
    let sign = if exponent < 0 { '-' } else { '+' };
    format!("{mantissa}e{sign}{}", exponent.unsigned_abs())
}

fn without_trailing_zeros(text: &str) -> &str {
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.')
    } else {
        text
    }
}
