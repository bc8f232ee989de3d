//! Finds the columns of a CSV file, and reports its invalid lines.

use super::rows::{self, Field};
use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::source::{Sources, Span};
use crate::drill::suggest::did_you_mean;
use crate::drill::units::MAX_DURATION_US;

/// Errors that are reported one by one per file; of the others only the number is reported.
const MAX_REPORTED: usize = 10;

/// The columns of a file, in the order that applies if the file has no header.
pub(super) struct Columns {
    pub(super) needed: &'static [&'static str],
    pub(super) optional: &'static [&'static str],
}

impl Columns {
    fn names(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.needed.iter().chain(self.optional).copied()
    }

    /// The column with this title. `Pause MS` and `Pause (ms)` are `pause_ms`.
    fn index_of(&self, title: &str) -> Option<usize> {
        fn letters(text: &str) -> impl Iterator<Item = char> {
            text.chars()
                .filter(|it| it.is_alphanumeric())
                .map(|it| it.to_ascii_lowercase())
        }
        self.names()
            .position(|name| letters(name).eq(letters(title)))
    }

    fn usage(&self) -> String {
        let needed = self.needed.join(",");
        format!(
            "the columns are {needed}, and optionally {}",
            self.optional.join(",")
        )
    }
}

pub(super) struct Line<'a> {
    span: Span,
    fields: &'a [Field<'a>],
    /// For each column, its index in the line.
    positions: &'a [Option<usize>],
}

pub(super) struct LineError {
    pub(super) message: String,
    pub(super) label: String,
    pub(super) span: Span,
    pub(super) help: Option<String>,
}

impl<'a> Line<'a> {
    /// The field of a column. If it is missing, an empty field.
    pub(super) fn field(&self, column: usize) -> Field<'a> {
        let index = self.positions.get(column).copied().flatten();
        let field = index.and_then(|index| self.fields.get(index)).copied();
        field.unwrap_or(Field {
            text: "",
            span: self.span,
            decimal_mark: None,
        })
    }

    /// The field of an optional column.
    pub(super) fn optional(&self, column: usize) -> Option<Field<'a>> {
        Some(self.field(column)).filter(|field| !field.text.is_empty())
    }

    /// Parses a time in milliseconds.
    pub(super) fn time_us(&self, column: usize) -> Result<u64, LineError> {
        let field = self.field(column);
        let time_ms = field.number()?;
        let Some(time_ms) = time_ms.filter(|time_ms| time_ms.is_finite() && *time_ms >= 0.0) else {
            return Err(field.error(
                format!("`{}` is not a time", field.text),
                "expected milliseconds, for example 1500 or 0.25",
            ));
        };
        if time_ms * 1e3 > MAX_DURATION_US as f64 {
            return Err(field.error("the time is too long", "at most 30 days"));
        }
        Ok((time_ms * 1e3).round() as u64)
    }

    pub(super) fn positive_us(&self, column: usize) -> Result<u64, LineError> {
        match self.time_us(column)? {
            0 => Err(self.field(column).error(
                "a pause must be longer than zero",
                "expected more than zero",
            )),
            time_us => Ok(time_us),
        }
    }

    /// Checks that the fields fit the columns. `width` is the number of columns in the file.
    fn check(&self, columns: &Columns, width: usize) -> Result<(), LineError> {
        let count = self.fields.len();
        let mut needed = self.positions.iter().take(columns.needed.len());
        if needed.any(|index| index.is_none_or(|index| index >= count)) {
            return Err(LineError {
                message: format!("this line has only {count} fields"),
                label: "fields are missing".to_owned(),
                span: self.span,
                help: Some(columns.usage()),
            });
        }
        match self.fields.get(width) {
            Some(extra) if extra.text.parse::<f64>().is_ok() => Err(LineError {
                help: Some(
                    "write numbers with a decimal point, and without a thousands separator".into(),
                ),
                ..extra.error("this line has more numbers than columns", "no column")
            }),
            Some(_) | None => Ok(()),
        }
    }
}

/// Reads a file line by line. It may have a header with the columns in any order, and a title above that.
pub(super) fn lines<T>(
    whole: Option<Span>,
    columns: &Columns,
    sources: &Sources,
    diagnostics: &mut Diagnostics,
    read: impl Fn(&Line<'_>) -> Result<T, LineError>,
) -> Vec<T> {
    let Some(whole) = whole else {
        return Vec::new();
    };
    let mut width = columns.names().count();
    // `None` after an invalid header.
    let mut positions: Option<Vec<_>> = Some((0..width).map(Some).collect());
    let (mut values, mut errors, mut has_begun) = (Vec::new(), Vec::new(), false);
    rows::for_each(sources.text(whole), whole, |span, fields| {
        let has_number = fields.iter().any(|it| !matches!(it.number(), Ok(None)));
        let titles = fields
            .iter()
            .filter(|it| !has_number && columns.index_of(it.text).is_some());
        let is_header = titles.count() >= 2;
        if let Some(open) = fields.iter().find(|it| it.text.contains('\n')) {
            errors.push(open.error("a quotation mark is not closed in its line", "from here on"));
            has_begun = true;
        } else if is_header || !has_begun && !has_number {
            if !has_begun {
                // The lines above were a title.
                errors.clear();
            }
            positions = header(fields, columns)
                .map_err(|error| errors.push(error))
                .ok();
            width = fields.len();
            has_begun |= is_header;
        } else if let Some(positions) = &positions {
            has_begun = true;
            let line = Line {
                span,
                fields,
                positions,
            };
            match line.check(columns, width).and_then(|()| read(&line)) {
                Ok(value) => values.push(value),
                Err(error) => errors.push(error),
            }
        }
    });
    if values.is_empty() && errors.is_empty() {
        diagnostics
            .add(Draft::error("this trace is empty", whole, "no lines").help(columns.usage()));
    }
    report(errors, diagnostics);
    values
}

/// For each column, its index according to the header. Other columns are ignored, unless one of ours is absent: then a
/// title may be misspelled.
fn header(fields: &[Field<'_>], columns: &Columns) -> Result<Vec<Option<usize>>, LineError> {
    let (mut positions, mut other) = (vec![None; columns.names().count()], None);
    for (index, field) in fields.iter().enumerate() {
        match columns.index_of(field.text) {
            Some(column) if positions[column].is_some() => {
                let message = format!("the column `{}` is given twice", field.text);
                return Err(field.error(message, "duplicate"));
            }
            Some(column) => positions[column] = Some(index),
            None => other = other.or(Some(field).filter(|it| !it.text.is_empty())),
        }
    }
    if let Some(other) = other.filter(|_| positions.contains(&None)) {
        let message = format!("unknown column `{}`", other.text);
        return Err(LineError {
            help: did_you_mean(other.text, columns.names()).or_else(|| Some(columns.usage())),
            ..other.error(message, "not a column of this trace")
        });
    }
    let mut needed = columns.needed.iter().zip(&positions);
    match needed.find(|(_, index)| index.is_none()) {
        Some((missing, _)) => Err(fields[0].error(
            format!("the column `{missing}` is missing"),
            format!("required columns: {}", columns.needed.join(",")),
        )),
        None => Ok(positions),
    }
}

fn report(errors: Vec<LineError>, diagnostics: &mut Diagnostics) {
    let more = errors.len().saturating_sub(MAX_REPORTED);
    for (index, error) in errors.into_iter().take(MAX_REPORTED).enumerate() {
        let help = match (index + 1, more) {
            (MAX_REPORTED, 1..) => Some(format!("{more} more lines of this file are invalid")),
            _ => error.help,
        };
        diagnostics.add(Draft::error(error.message, error.span, error.label).help_if(help));
    }
}
