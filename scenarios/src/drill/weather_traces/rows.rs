//! Splits CSV into fields, as spreadsheets and scripts save it: with commas, semicolons or tabs, with quotation marks, and
//! with a decimal point or a decimal comma.

use csv::{ReaderBuilder, StringRecord, Trim};

use super::table::LineError;
use crate::drill::source::Span;

const DELIMITERS: [u8; 4] = *b"|\t;,";

/// Lines from which we guess the delimiter. A title above the table can contain another one.
const SAMPLE_LINES: usize = 20;

/// One field of a line, and its position.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field<'a> {
    pub(super) text: &'a str,
    pub(super) span: Span,
    /// The decimal mark of the file; `None` if its numbers do not show it.
    pub(super) decimal_mark: Option<char>,
}

impl Field<'_> {
    pub(super) fn error(&self, message: impl Into<String>, label: impl Into<String>) -> LineError {
        LineError {
            message: message.into(),
            label: label.into(),
            span: self.span,
            help: None,
        }
    }

    /// `None` if it is not a number.
    ///
    /// # Errors
    /// If a point or a comma may separate thousands.
    pub(super) fn number(&self) -> Result<Option<f64>, LineError> {
        match mark_of(self.text) {
            Some((mark, false)) if Some(mark) != self.decimal_mark => Err(LineError {
                help: Some("save the file with commas between the fields, a decimal point, and no thousands separator".into()),
                ..self.error(format!("`{}` is ambiguous", self.text), "thousands, or decimal places?")
            }),
            Some((',', _)) => Ok(self.text.replace(',', ".").parse().ok()),
            Some(_) | None => Ok(self.text.parse().ok()),
        }
    }
}

/// The point or comma in a number, and whether it can only be a decimal mark.
fn mark_of(number: &str) -> Option<(char, bool)> {
    let (whole, rest) = number.split_once(['.', ','])?;
    let is_number = |text: &str| text.bytes().all(|it| it.is_ascii_digit());
    let may_be_thousands =
        rest.len() == 3 && (1..=3).contains(&whole.len()) && !whole.starts_with('0');
    let mark = char::from(number.as_bytes()[whole.len()]);
    (is_number(whole) && is_number(rest)).then_some((mark, !may_be_thousands))
}

/// Calls `each` with the position and the fields of each line. Empty lines and those that begin with `#` are skipped.
pub(super) fn for_each(text: &str, whole: Span, mut each: impl FnMut(Span, &[Field<'_>])) {
    let delimiter = delimiter(text);
    let decimal_mark = decimal_mark(text, delimiter);
    for (start, end, record) in records(text, delimiter) {
        let mut rest = text.get(start..end).unwrap_or_default().trim_start();
        // The crate counts the comments above a line as a part of it.
        while let Some((_, below)) = rest.split_once('\n').filter(|_| rest.starts_with('#')) {
            rest = below.trim_start();
        }
        let (start, line) = (end - rest.len(), rest.trim_end());
        let span = whole.part(&(start..start + line.len()));
        let mut next = 0;
        let fields = record.iter().map(|text| {
            // The crate leaves quotation marks that follow a blank.
            let text = text.trim_matches('"').trim();
            let found = line[next..]
                .find(text)
                .map(|at| next + at..next + at + text.len());
            next = found.as_ref().map_or(next, |found| found.end);
            let span = found.map_or(span, |found| span.part(&found));
            Field {
                text,
                span,
                decimal_mark,
            }
        });
        each(span, &fields.collect::<Vec<_>>());
    }
}

/// The lines with content, after the offsets of their start and end.
fn records(text: &str, delimiter: u8) -> impl Iterator<Item = (usize, usize, StringRecord)> {
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .trim(Trim::All)
        .comment(Some(b'#'))
        .delimiter(delimiter)
        .from_reader(text.as_bytes());
    let all = std::iter::from_fn(move || {
        let (start, mut record) = (reader.position().byte(), StringRecord::new());
        // Text in memory has no I/O errors and is valid UTF-8.
        let has_more = reader.read_record(&mut record).ok()?;
        has_more.then(|| (start as usize, reader.position().byte() as usize, record))
    });
    all.filter(|(_, _, record)| {
        let is_comment = record.get(0).is_some_and(|first| first.starts_with('#'));
        // A quotation mark that is never closed must not hide the following lines.
        record.as_slice().contains('\n') || !is_comment && !record.as_slice().is_empty()
    })
}

/// The one that divides most lines into three or more fields.
fn delimiter(text: &str) -> u8 {
    let rows = |delimiter: &u8| {
        let first = records(text, *delimiter).take(SAMPLE_LINES);
        first.filter(|(_, _, record)| record.len() >= 3).count()
    };
    // With decimal commas, a comma divides the lines too. So it loses a tie, unless nothing divides them.
    let best = DELIMITERS.into_iter().rev().max_by_key(rows);
    best.filter(|best| rows(best) > 0).unwrap_or(b',')
}

fn decimal_mark(text: &str, delimiter: u8) -> Option<char> {
    if delimiter == b',' {
        return Some('.');
    }
    records(text, delimiter).find_map(|(_, _, record)| {
        let mut marks = record.iter().filter_map(mark_of);
        marks.find_map(|(mark, is_decimal)| is_decimal.then_some(mark))
    })
}
