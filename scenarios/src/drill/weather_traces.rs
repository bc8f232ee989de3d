//! Recorded weather: CSV files of pauses and round-trip times that a drill refers to.
//!
//! The lines become part of the scenario, so a saved event log can be replayed without the files.
//! Errors in a line are reported like errors in the drill, with file and line.

mod combined;
mod hosts;
mod records;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use redrill_sim::limits::RECORDING_MB;
use redrill_sim::scenario::Cluster;
use redrill_sim::trace::NodeNumber;
use redrill_sim::weather::{LinkEnd, PauseCause, RecordedLink, RecordedPause, Weather};

use super::diagnostic::{Diagnostics, Draft};
use super::schema;
use super::selector::{Member, Names};
use super::source::{Sources, Span, Spanned};
use super::suggest::did_you_mean;
use super::units::MAX_DURATION_US;

/// Errors that are reported one by one per file; of the others only the number is reported.
const MAX_REPORTED: usize = 10;

/// The texts of the trace files of a drill.
#[derive(Clone, Debug, Default)]
pub(crate) struct WeatherTraces {
    /// The whole text of `trace`.
    pauses: Option<Span>,
    /// The whole text of `rtt-trace`.
    links: Option<Span>,
    /// The files in the folder `records`.
    records: Vec<records::Record>,
}

/// The path that a key names. It starts at the folder of the drill, but `--records` starts at the current folder.
pub(super) fn path(key: &str, written: &str, span: Span, folder: &Path) -> PathBuf {
    match key == "records" && !span.in_file() {
        true => written.into(),
        false => folder.join(written.trim()),
    }
}

/// Reads the trace files of a drill.
pub(super) fn read(
    drill: &schema::Drill,
    folder: &Path,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> WeatherTraces {
    let Some(weather) = &drill.weather else {
        return WeatherTraces::default();
    };
    let records = weather.value.records.as_ref().map(|it| {
        records::read(
            &path("records", &it.value, it.span, folder),
            it.span,
            sources,
            diagnostics,
        )
    });
    let mut file = |path: Option<&Spanned<String>>| {
        let path = path?;
        let shown = self::path("trace", &path.value, path.span, folder);
        match crate::read_text_file(shown.as_ref(), RECORDING_MB) {
            Ok(text) => Some(sources.add(shown.display().to_string(), &text)),
            Err(error) => {
                diagnostics.add(
                    Draft::error(
                        format!("cannot read {}: {error}", shown.display()),
                        path.span,
                        "file given here",
                    )
                    .help("paths are relative to the folder of the drill"),
                );
                None
            }
        }
    };
    WeatherTraces {
        pauses: file(weather.value.trace.as_ref()),
        links: file(weather.value.rtt_trace.as_ref()),
        records: records.unwrap_or_default(),
    }
}

impl WeatherTraces {
    /// Gives the nodes the weather of the recorded hosts. `span` is where the drill names the records.
    pub(super) fn add_records(
        &self,
        span: Span,
        names: &Names<'_>,
        weather: &mut Weather,
        diagnostics: &mut Diagnostics,
    ) {
        if names.complete && !self.records.is_empty() {
            combined::add(&self.records, span, names.cluster, weather, diagnostics);
        }
    }

    /// The pauses in order of time. Invalid lines are reported.
    pub(super) fn pauses(
        &self,
        names: &Names<'_>,
        sources: &Sources,
        diagnostics: &mut Diagnostics,
    ) -> Vec<RecordedPause> {
        let columns = Columns {
            needed: &["at_ms", "node", "pause_ms"],
            optional: &["cause"],
        };
        let mut pauses = lines(self.pauses, &columns, sources, diagnostics, |line| {
            Ok(RecordedPause {
                at_us: line.time_us(0)?,
                node: node(&line.field(1), names)?,
                lasts_us: line.positive_us(2)?,
                cause: line.optional(3).map_or(Ok(PauseCause::VmSteal), cause)?,
            })
        });
        pauses.sort_by_key(|pause| pause.at_us);
        pauses
    }

    /// The round-trip times in order of time. Invalid lines are reported.
    pub(super) fn links(
        &self,
        names: &Names<'_>,
        sources: &Sources,
        diagnostics: &mut Diagnostics,
    ) -> Vec<RecordedLink> {
        let columns = Columns {
            needed: &["at_ms", "from", "to", "rtt_ms"],
            optional: &["loss"],
        };
        let mut links = lines(self.links, &columns, sources, diagnostics, |line| {
            Ok(RecordedLink {
                at_us: line.time_us(0)?,
                ends: (end(&line.field(1), names)?, end(&line.field(2), names)?),
                round_trip_us: line.time_us(3)?,
                loss: line.optional(4).map_or(Ok(0.0), fraction)?,
            })
        });
        links.sort_by_key(|link| link.at_us);
        links
    }
}

/// The columns of a file, in the order that applies if the file has no header.
struct Columns {
    needed: &'static [&'static str],
    optional: &'static [&'static str],
}

impl Columns {
    fn names(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.needed.iter().chain(self.optional).copied()
    }

    fn usage(&self) -> String {
        let needed = self.needed.join(",");
        format!(
            "the columns are {needed}, and optionally {}",
            self.optional.join(",")
        )
    }
}

/// One field of a line, and its position.
#[derive(Clone, Copy, Debug)]
struct Field<'a> {
    text: &'a str,
    span: Span,
}

struct Line<'a> {
    span: Span,
    fields: Vec<Field<'a>>,
    /// For each column, its index in the line.
    positions: &'a [Option<usize>],
}

struct LineError {
    message: String,
    label: String,
    span: Span,
    help: Option<String>,
}

impl<'a> Line<'a> {
    /// The field of a column. If it is missing, an empty field.
    fn field(&self, column: usize) -> Field<'a> {
        let index = self.positions.get(column).copied().flatten();
        let field = index.and_then(|index| self.fields.get(index)).copied();
        field.unwrap_or(Field {
            text: "",
            span: self.span,
        })
    }

    /// The field of an optional column.
    fn optional(&self, column: usize) -> Option<Field<'a>> {
        Some(self.field(column)).filter(|field| !field.text.is_empty())
    }

    /// Parses a time in milliseconds.
    fn time_us(&self, column: usize) -> Result<u64, LineError> {
        let field = self.field(column);
        let time_ms = field.text.parse::<f64>().ok();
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

    fn positive_us(&self, column: usize) -> Result<u64, LineError> {
        match self.time_us(column)? {
            0 => Err(self.field(column).error(
                "a pause must be longer than zero",
                "expected more than zero",
            )),
            time_us => Ok(time_us),
        }
    }
}

impl Field<'_> {
    fn error(&self, message: impl Into<String>, label: impl Into<String>) -> LineError {
        LineError {
            message: message.into(),
            label: label.into(),
            span: self.span,
            help: None,
        }
    }
}

/// Reads a file line by line. Empty lines and lines that begin with `#` are skipped. The first line
/// may be a header with the columns in any order.
fn lines<T>(
    whole: Option<Span>,
    columns: &Columns,
    sources: &Sources,
    diagnostics: &mut Diagnostics,
    read: impl Fn(&Line<'_>) -> Result<T, LineError>,
) -> Vec<T> {
    let Some(whole) = whole else {
        return Vec::new();
    };
    let text = sources.text(whole);
    let mut positions: Vec<Option<usize>> = (0..columns.names().count()).map(Some).collect();
    let (mut values, mut errors, mut first, mut start) = (Vec::new(), Vec::new(), true, 0);
    for line in text.split_inclusive('\n') {
        let (from, bare) = (start, line.trim());
        start += line.len();
        if bare.is_empty() || bare.starts_with('#') {
            continue;
        }
        let lead = line.len() - line.trim_start().len();
        let span = whole.part(&(from + lead..from + lead + bare.len()));
        let fields = fields(bare, span);
        if std::mem::take(&mut first) && fields[0].text.parse::<f64>().is_err() {
            match header(&fields, columns) {
                Ok(named) => positions = named,
                Err(error) => {
                    report(vec![error], diagnostics);
                    return values;
                }
            }
            continue;
        }
        let count = fields.len();
        let line = Line {
            span,
            fields,
            positions: &positions,
        };
        let short = positions
            .iter()
            .take(columns.needed.len())
            .any(|index| index.is_none_or(|index| index >= count));
        let value = if short {
            Err(LineError {
                message: format!("this line has only {count} fields"),
                label: "fields are missing".to_owned(),
                span,
                help: Some(columns.usage()),
            })
        } else {
            read(&line)
        };
        match value {
            Ok(value) => values.push(value),
            Err(error) => errors.push(error),
        }
    }
    if values.is_empty() && errors.is_empty() {
        diagnostics
            .add(Draft::error("this trace is empty", whole, "no lines").help(columns.usage()));
    }
    report(errors, diagnostics);
    values
}

fn fields(line: &str, span: Span) -> Vec<Field<'_>> {
    let mut start = 0;
    let pieces = line.split(',').map(|piece| {
        let lead = piece.len() - piece.trim_start().len();
        let from = start + lead;
        start += piece.len() + 1;
        let text = piece.trim();
        Field {
            text,
            span: span.part(&(from..from + text.len())),
        }
    });
    pieces.collect()
}

/// For each column, its index according to the header.
fn header(fields: &[Field<'_>], columns: &Columns) -> Result<Vec<Option<usize>>, LineError> {
    let mut positions: BTreeMap<&str, usize> = BTreeMap::new();
    for (index, field) in fields.iter().enumerate() {
        let Some(name) = columns.names().find(|name| *name == field.text) else {
            return Err(LineError {
                help: did_you_mean(field.text, columns.names()),
                ..field.error(
                    format!("unknown column `{}`", field.text),
                    "not a column of this trace",
                )
            });
        };
        if positions.insert(name, index).is_some() {
            return Err(field.error(format!("the column `{name}` is given twice"), "duplicate"));
        }
    }
    if let Some(missing) = columns
        .needed
        .iter()
        .find(|name| !positions.contains_key(*name))
    {
        return Err(fields[0].error(
            format!("the column `{missing}` is missing"),
            format!("required columns: {}", columns.needed.join(",")),
        ));
    }
    Ok(columns
        .names()
        .map(|name| positions.get(name).copied())
        .collect())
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

/// A node by name; `None` means `*`, all nodes.
fn node(field: &Field<'_>, names: &Names<'_>) -> Result<Option<NodeNumber>, LineError> {
    if field.text == "*" {
        return Ok(None);
    }
    match names.find(field.text) {
        Some(Member::Node(index)) => Ok(Some(index as NodeNumber)),
        // The cluster is invalid, which has been reported. Any name may be correct.
        None if !names.complete => Ok(Some(0)),
        Some(Member::Client(_)) | None => Err(LineError {
            help: did_you_mean(field.text, names.node_names()),
            ..field.error(
                format!("there is no node `{}`", field.text),
                "unknown node; `*` means all nodes",
            )
        }),
    }
}

fn end(field: &Field<'_>, names: &Names<'_>) -> Result<LinkEnd, LineError> {
    let cluster: &Cluster = names.cluster;
    match names.find(field.text) {
        Some(Member::Node(index)) => return Ok(LinkEnd::Host(index as u16)),
        Some(Member::Client(index)) => {
            return Ok(LinkEnd::Host((cluster.nodes.len() + index) as u16));
        }
        None => (),
    }
    let zone = field.text.strip_prefix("zone:").unwrap_or(field.text);
    match cluster.zones.iter().position(|name| name == zone) {
        Some(index) => Ok(LinkEnd::Zone(index as u16)),
        None if !names.complete => Ok(LinkEnd::Zone(0)),
        None => {
            let known: Vec<&str> = names
                .node_names()
                .into_iter()
                .chain(cluster.zones.iter().map(String::as_str))
                .collect();
            Err(LineError {
                help: did_you_mean(field.text, known.iter().copied()),
                ..field.error(
                    format!("there is no node, client or zone `{}`", field.text),
                    "unknown name",
                )
            })
        }
    }
}

fn cause(field: Field<'_>) -> Result<PauseCause, LineError> {
    let found = PauseCause::ALL
        .into_iter()
        .find(|cause| cause.name() == field.text);
    found.ok_or_else(|| LineError {
        help: did_you_mean(field.text, PauseCause::ALL.map(PauseCause::name)),
        ..field.error(
            format!("unknown cause `{}`", field.text),
            "not a cause of pauses",
        )
    })
}

fn fraction(field: Field<'_>) -> Result<f64, LineError> {
    let fraction = match field.text.strip_suffix('%') {
        Some(percent) => percent.trim().parse::<f64>().map(|percent| percent / 100.0),
        None => field.text.parse::<f64>(),
    };
    fraction
        .ok()
        .filter(|fraction| (0.0..=1.0).contains(fraction))
        .ok_or_else(|| {
            field.error(
                format!("`{}` is not a fraction", field.text),
                "expected 0 to 1, or 2%",
            )
        })
}
