//! Reads the settings of a sweep from `[sweep]` and from the command line: axes, seeds and
//! objectives.

use std::ops::Range;

use redrill_reports::goal::Goal;
use redrill_reports::summary::ON_CLUSTER;
use redrill_sim::scenario::passwords;

use super::diagnostic::{Diagnostics, Draft};
use super::grid;
use super::read::Context;
use super::schema;
use super::source::{Sources, Spanned};
use super::tree::{Node, Table, Value};
use super::units::ParseError;
use super::{InvalidDrill, objectives};

/// The `[sweep]` table of a drill.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct SweepTable {
    pub(crate) axes: Vec<Axis>,
    /// The seeds that each configuration runs.
    pub(crate) seeds: Option<Range<u64>>,
    /// The objectives of `slo`.
    pub(crate) goals: Vec<Goal>,
    /// Number of masters that really fail per year.
    pub(crate) failures_per_year: Option<f64>,
}

/// A value of the drill that is varied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Axis {
    /// Its path in the drill, such as `config.cluster-node-timeout`.
    pub(crate) path: String,
    /// The values, written as in `--set path=value`.
    pub(crate) values: Vec<String>,
}

/// The command-line options of a sweep.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Arguments {
    /// Each `--set` with a single value, as `path=value`.
    pub(crate) fixed: Vec<String>,
    /// Each `--set` with several values, and `--engine`.
    pub(crate) axes: Vec<Axis>,
    /// The objectives of `--expect`.
    pub(crate) goals: Vec<Goal>,
}

impl Axis {
    /// Removes blanks from a dotted path.
    pub(crate) fn path(written: &str) -> String {
        let names: Vec<&str> = written.split('.').map(str::trim).collect();
        names.join(".")
    }
}

impl SweepTable {
    pub(super) fn read(sweep: &schema::Sweep, context: &mut Context<'_>) -> Self {
        let mut axes = Vec::new();
        if let Some(set) = &sweep.set {
            read_axes(&set.value, "", &mut axes, context);
        }
        let seeds =
            (sweep.seeds.as_ref()).and_then(|seeds| read_seeds(&seeds.value.0, seeds, context));
        let lines = sweep.slo.iter().flat_map(|slo| &slo.value.0);
        let goals = lines.flat_map(|line| match objectives::parse(&line.value) {
            Ok(goals) => goals,
            Err(error) => {
                let node = Spanned::new(Value::Text(line.value.clone()), line.span);
                context.parse_error(&node, &line.value, error);
                Vec::new()
            }
        });
        let goals = goals.collect();
        let failures = sweep.failures_per_year.as_ref();
        if let Some(failures) = failures.filter(|it| !is_frequency(it.value)) {
            context.diagnostics.add(Draft::error(
                "failures-per-year must not be negative",
                failures.span,
                "expected a number such as 12",
            ));
        }
        Self {
            axes,
            seeds,
            goals,
            failures_per_year: failures.map(|failures| failures.value),
        }
    }
}

/// Whether a number of failures per year is possible.
pub(crate) fn is_frequency(failures: f64) -> bool {
    failures.is_finite() && failures >= 0.0
}

/// A path can be one quoted key or nested tables.
fn read_axes(table: &Table, above: &str, axes: &mut Vec<Axis>, context: &mut Context<'_>) {
    for entry in &table.entries {
        let name = Axis::path(&entry.key.value);
        let path = match above {
            "" => name,
            above => format!("{above}.{name}"),
        };
        if let Value::Table(inner) = &entry.value.value {
            read_axes(inner, &path, axes, context);
        } else if let Some(values) = axis_values(&entry.value, context) {
            axes.push(Axis { path, values });
        }
    }
}

fn axis_values(node: &Node, context: &mut Context<'_>) -> Option<Vec<String>> {
    if let Value::Text(text) = &node.value {
        let values = grid::values(text);
        let values = values
            .map_err(|error| context.parse_error(node, text, error))
            .ok()?;
        return Some(values.into_iter().map(|value| value.text).collect());
    }
    if let Value::List(nodes) = &node.value
        && !nodes.is_empty()
    {
        let texts = nodes
            .iter()
            .map(|it| context.sources.text(it.span).to_owned());
        return Some(texts.collect());
    }
    context.type_error(
        node,
        "values to vary, such as \"1000..15000:log8\" or [1000, 5000]",
    );
    None
}

fn read_seeds(
    value: &Value,
    written: &Spanned<super::read::AnyValue>,
    context: &mut Context<'_>,
) -> Option<Range<u64>> {
    let node = Node::new(value.clone(), written.span);
    if let Value::Integer(count) = value
        && *count > 0
    {
        return Some(0..count.unsigned_abs());
    }
    if let Value::Text(text) = value {
        let seeds = grid::seeds(text);
        if seeds.is_none() {
            let error = ParseError::new(format!("`{text}` names no seeds"), "expected seeds");
            let help = "write 500 for the seeds 0 to 499, or a range such as 100..600";
            context.parse_error(&node, text, error.help(help));
        }
        return seeds;
    }
    context.type_error(
        &node,
        "a number of seeds, or a range of them such as \"0..500\"",
    );
    None
}

impl Arguments {
    /// Reads all `--set`, `--engine` and `--expect` options.
    pub(crate) fn read(
        sets: &[String],
        engines: Option<&str>,
        slo: &[String],
    ) -> Result<Self, InvalidDrill> {
        let mut sources = Sources::default();
        // The first source is always treated as the drill file, so add an empty one.
        sources.add("the command line", "");
        let mut diagnostics = Diagnostics::default();
        let mut arguments = Self::default();
        for set in sets {
            let Some(equals) = set.find('=') else {
                // This is an error. It is reported when the drill is read.
                arguments.fixed.push(set.clone());
                continue;
            };
            if !passwords::in_override(set).is_empty()
                || set.starts_with(&format!("{ON_CLUSTER}=\""))
            {
                // Commas and dots in a password or a path do not make it a list or a range.
                arguments.fixed.push(set.clone());
                continue;
            }
            if set[..equals].contains('[') {
                // Report it here, otherwise it would be reported once per value.
                let whole = sources.add("--set", set);
                if let Some(draft) = super::tree::bracket_index_error(&set[..equals], whole) {
                    diagnostics.add(draft);
                }
                continue;
            }
            let values = grid::values(&set[equals + 1..]);
            let values = values.map_err(|error| error.shifted(equals + 1, set.len() - equals - 1));
            let Some(values) = found(values, "--set", set, &mut sources, &mut diagnostics) else {
                continue;
            };
            match values.len() {
                1 => arguments.fixed.push(set.clone()),
                _ => arguments.axes.push(Axis {
                    path: Axis::path(&set[..equals]),
                    values: values.into_iter().map(|value| value.text).collect(),
                }),
            }
        }
        if let Some(engines) = engines
            && let Some(values) = found(
                grid::values(engines),
                "--engine",
                engines,
                &mut sources,
                &mut diagnostics,
            )
        {
            arguments.axes.push(Axis {
                path: "engine".to_owned(),
                values: values.into_iter().map(|value| value.text).collect(),
            });
        }
        for slo in slo {
            let goals = found(
                objectives::parse(slo),
                "--expect",
                slo,
                &mut sources,
                &mut diagnostics,
            );
            arguments.goals.extend(goals.unwrap_or_default());
        }
        let (errors, warnings) = diagnostics.resolve(&sources);
        match errors.is_empty() {
            true => Ok(arguments),
            false => Err(InvalidDrill::new(errors, warnings)),
        }
    }
}

/// The number that `--find` varies.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Find {
    pub(crate) path: String,
    pub(crate) low: f64,
    pub(crate) high: f64,
    pub(crate) unit: String,
}

impl Find {
    /// Reads `path=from..to`.
    pub(crate) fn read(text: &str) -> Result<Self, InvalidDrill> {
        let mut sources = Sources::default();
        // The first source is always treated as the drill file, so add an empty one.
        sources.add("the command line", "");
        let mut diagnostics = Diagnostics::default();
        let read = match text.split_once('=') {
            Some((path, range)) => grid::bounds(range)
                .map_err(|error| error.shifted(path.len() + 1, range.len()))
                .map(|(low, high, unit)| Self {
                    path: Axis::path(path),
                    low,
                    high,
                    unit: unit.to_owned(),
                }),
            None => Err(
                ParseError::new("the range is missing", "expected PATH=FROM..TO")
                    .help("write it as in step.1.for=1s..30s"),
            ),
        };
        let find = found(read, "--find", text, &mut sources, &mut diagnostics);
        let (errors, warnings) = diagnostics.resolve(&sources);
        find.ok_or_else(|| InvalidDrill::new(errors, warnings))
    }
}

/// The value, or `None` after reporting the error.
fn found<T>(
    read: Result<T, ParseError>,
    name: &str,
    text: &str,
    sources: &mut Sources,
    diagnostics: &mut Diagnostics,
) -> Option<T> {
    read.map_err(|error| {
        let whole = sources.add(name, text);
        let range = super::tree::non_empty_range(text, error.range.unwrap_or(0..text.len()));
        diagnostics
            .add(Draft::error(error.message, whole.part(&range), error.label).help_if(error.help));
    })
    .ok()
}
