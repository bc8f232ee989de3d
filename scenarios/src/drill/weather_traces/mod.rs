//! Recorded weather: CSV files of pauses and round-trip times that a drill refers to.
//!
//! The lines become part of the scenario, so a saved event log can be replayed without the files.
//! Errors in a line are reported like errors in the drill, with file and line.

mod combined;
mod hosts;
mod records;
mod rows;
mod table;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use redrill_sim::limits::RECORDING_MB;
use redrill_sim::scenario::Cluster;
use redrill_sim::trace::NodeNumber;
use redrill_sim::weather::{LinkEnd, PauseCause, RecordedLink, RecordedPause, Weather};

use self::rows::Field;
use self::table::{Columns, LineError, lines};
use super::diagnostic::{Diagnostics, Draft};
use super::schema;
use super::selector::{Member, Names};
use super::source::{Sources, Span, Spanned};
use super::suggest::did_you_mean;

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
        match crate::drill::text_file::read_text_file(shown.as_ref(), RECORDING_MB) {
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
                node: node(line.field(1), names)?,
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
                ends: (end(line.field(1), names)?, end(line.field(2), names)?),
                round_trip_us: line.time_us(3)?,
                loss: line.optional(4).map_or(Ok(0.0), fraction)?,
            })
        });
        links.sort_by_key(|link| link.at_us);
        links
    }
}

/// A node or a client, in upper or lower case.
fn member(name: &str, names: &Names<'_>) -> Option<Member> {
    let in_other_case = || names.find(spelled(name, names.node_names()));
    (names.find(name).or_else(in_other_case)).or_else(|| names.find(&name.to_lowercase()))
}

/// A name as the drill spells it, if only one of its names has these letters.
fn spelled<'a>(name: &'a str, known: impl IntoIterator<Item = &'a str>) -> &'a str {
    let mut same = known.into_iter().filter(|it| it.eq_ignore_ascii_case(name));
    match (same.next(), same.next()) {
        (Some(only), None) => only,
        _ => name,
    }
}

/// A node by name; `None` means `*`, all nodes.
fn node(field: Field<'_>, names: &Names<'_>) -> Result<Option<NodeNumber>, LineError> {
    if field.text == "*" {
        return Ok(None);
    }
    match member(field.text, names) {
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

fn end(field: Field<'_>, names: &Names<'_>) -> Result<LinkEnd, LineError> {
    let cluster: &Cluster = names.cluster;
    match member(field.text, names) {
        Some(Member::Node(index)) => return Ok(LinkEnd::Host(index as u16)),
        Some(Member::Client(index)) => {
            return Ok(LinkEnd::Host((cluster.nodes.len() + index) as u16));
        }
        None => (),
    }
    let prefixed = field.text.split_once(':');
    let prefixed = prefixed.filter(|(prefix, _)| prefix.eq_ignore_ascii_case("zone"));
    let zone = prefixed.map_or(field.text, |(_, zone)| zone);
    let zone = spelled(zone, cluster.zones.iter().map(String::as_str));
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
        .find(|cause| cause.name().eq_ignore_ascii_case(field.text));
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
        Some(percent) => Field {
            text: percent.trim(),
            ..field
        }
        .number()?
        .map(|percent| percent / 100.0),
        None => field.number()?,
    };
    fraction
        .filter(|fraction| (0.0..=1.0).contains(fraction))
        .ok_or_else(|| {
            field.error(
                format!("`{}` is not a fraction", field.text),
                "expected 0 to 1, or 2%",
            )
        })
}
