//! Shared code of `SCAN`, `SSCAN`, `HSCAN` and `ZSCAN` (`scanGenericCommand`).

use redrill_cluster::Engine;

use super::call::Call;
use super::error::CommandError;
use super::glob;
use super::shapes::SINCE_7_4;
use crate::contract::reply::Reply;
use crate::data::store::Collection;
use crate::word::Word;

/// The options of a scan.
pub(super) struct Scan<'a> {
    pub(super) count: usize,
    pattern: Option<&'a Word>,
    pub(super) type_name: Option<&'a Word>,
    /// `NOVALUES` or `NOSCORES`.
    only_names: bool,
}

impl<'a> Scan<'a> {
    /// Parses the options, which begin at the word `start`.
    pub(super) fn options(
        call: &Call<'a>,
        start: usize,
        takes_type: bool,
    ) -> Result<Self, CommandError> {
        let mut wanted = Self {
            count: 10,
            pattern: None,
            type_name: None,
            only_names: false,
        };
        let mut index = start;
        while index < call.words.len() {
            if asks_for_names(call, index)? {
                wanted.only_names = true;
                index += 1;
                continue;
            }
            if index + 1 == call.words.len() {
                return Err(CommandError::SYNTAX);
            }
            if call.says(index, "count") {
                let count = call.integer(index + 1)?;
                wanted.count = usize::try_from(count)
                    .ok()
                    .filter(|&count| count > 0)
                    .ok_or(CommandError::SYNTAX)?;
            } else if call.says(index, "match") {
                wanted.pattern = Some(call.word(index + 1));
            } else if takes_type && call.says(index, "type") {
                wanted.type_name = Some(call.word(index + 1));
            } else {
                return Err(CommandError::SYNTAX);
            }
            index += 2;
        }
        Ok(wanted)
    }

    pub(super) fn matches(&self, name: &[u8]) -> bool {
        self.pattern
            .is_none_or(|pattern| glob::matches(pattern, name, false))
    }
}

fn asks_for_names(call: &Call<'_>, index: usize) -> Result<bool, CommandError> {
    let options = [
        ("NOVALUES", "HSCAN", SINCE_7_4),
        ("NOSCORES", "ZSCAN", &[Engine::Valkey80]),
    ];
    match options
        .into_iter()
        .find(|(option, _, since)| call.says(index, option) && call.has(since))
    {
        None => Ok(false),
        Some((_, command, _)) if command.eq_ignore_ascii_case(call.spec.name) => Ok(true),
        Some((option, command, _)) => Err(CommandError::err(format_args!(
            "{option} option can only be used in {command}"
        ))),
    }
}

/// Scans a collection. `scan` returns the next cursor and the elements. `parts` splits an element into the name
/// that has to match the pattern, and its value.
pub(super) fn scan_collection<T: Collection, E>(
    call: &mut Call<'_>,
    scan: impl Fn(&T, u64, usize) -> (u64, Vec<E>),
    parts: impl Fn(E) -> (Word, Option<Word>),
) -> Result<Reply, CommandError> {
    let cursor = cursor(call.word(2))?;
    if call.read_as::<T>(call.word(1))?.is_none() {
        return Ok(answer(0, Vec::new()));
    }
    let wanted = Scan::options(call, 3, false)?;
    let Some(index) = call.find_as::<T>(call.word(1))? else {
        return Ok(answer(0, Vec::new()));
    };
    let (next, elements) = scan(call.collection(index)?, cursor, wanted.count);
    let mut found = Vec::with_capacity(elements.len());
    for (name, value) in elements.into_iter().map(parts) {
        if wanted.matches(&name) {
            found.push(Reply::Bulk(name));
            found.extend(value.filter(|_| !wanted.only_names).map(Reply::Bulk));
        }
    }
    Ok(answer(next, found))
}

pub(super) fn answer(next: u64, found: Vec<Reply>) -> Reply {
    Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(found)])
}

/// Parses a cursor as C's `strtoul` does, with an optional sign (`parseScanCursorOrReply`).
pub(super) fn cursor(word: &[u8]) -> Result<u64, CommandError> {
    const INVALID: CommandError = CommandError::fixed("ERR invalid cursor");
    let (negative, digits) = match word {
        [b'-', digits @ ..] => (true, digits),
        [b'+', digits @ ..] => (false, digits),
        digits => (false, digits),
    };
    if digits.is_empty() {
        // `strtoul` parses an empty text as 0.
        return if word.is_empty() { Ok(0) } else { Err(INVALID) };
    }
    let mut cursor = 0_u64;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return Err(INVALID);
        }
        cursor = cursor
            .checked_mul(10)
            .and_then(|tens| tens.checked_add(u64::from(digit - b'0')))
            .ok_or(INVALID)?;
    }
    Ok(if negative {
        cursor.wrapping_neg()
    } else {
        cursor
    })
}
