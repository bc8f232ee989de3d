//! The drill language: parses TOML into a validated [`Scenario`], or reports all errors at once.

mod assembly;
pub mod assumed;
pub mod deployment_file;
pub mod describe;
pub mod diagnostic;
mod directives;
mod distributions;
pub mod expectations;
pub(crate) mod feasibility;
mod file;
pub(crate) mod grid;
pub(crate) mod idle_directives;
pub mod library;
mod log_lines;
pub mod node_patterns;
pub mod objectives;
pub mod obstacles;
pub mod operations;
pub mod pasted_passwords;
pub mod pod_scripts;
mod read;
pub mod record;
mod resolved;
mod schema;
mod selector;
mod server_directives;
mod source;
pub mod stand_ins;
pub(crate) mod starter;
mod suggest;
mod sweep;
pub(crate) mod text_file;
mod tree;
pub mod units;
pub mod unknown;
mod validate;
pub mod values;
mod weather_traces;
pub mod written;

use std::io::ErrorKind;
use std::path::Path;

use redrill_reports::summary::ON_CLUSTER;
use redrill_sim::limits::{OVERRIDES, TEXT_MB};
use redrill_sim::scenario::Scenario;
use redrill_sim::scenario::servers::ConfigLine;

pub use self::schema::tables;
pub use self::selector::selector_words;
pub use assembly::is_of_cluster;
pub use assembly::on_cluster;
pub(crate) use diagnostic::Diagnostics;
pub use diagnostic::{Diagnostic, InvalidDrill, TextStyle};
pub use directives::belongs_in_drill;
pub(crate) use directives::is_simulated;
pub use file::DrillFile;
use read::{Context, FromNode};
pub(crate) use resolved::written_steps;
pub use resolved::{named_files, resolved};
pub(crate) use source::Sources;
use source::Spanned;
pub(crate) use sweep::{Arguments, Axis, Find, SweepTable};
use tree::Value;
pub(crate) use validate::ENDLESS_RECORDING_US;
pub use validate::conditions::{Condition, Trouble};
pub use validate::next_start::{Difference, NextStart};
pub(crate) use validate::programs::{spec as program_spec, tables as program_tables};
pub use validate::{even_slots, slowest_failover_us};

/// A valid drill.
#[derive(Clone, Debug)]
pub struct ParsedDrill {
    pub scenario: Scenario,
    /// Settings that are valid but probably not intended.
    pub warnings: Vec<Diagnostic>,
    pub(crate) sweep: SweepTable,
    pub operations: operations::Operations,
    /// What `[config]` has for real servers alone.
    pub(crate) server_lines: Vec<ConfigLine>,
    /// For each node.
    pub troubles: Vec<Trouble>,
    pub next_start: NextStart,
    pub unknowns: Vec<unknown::Unknown>,
    /// The file of `on-cluster`.
    pub(crate) cluster_text: Option<String>,
}

impl ParsedDrill {
    /// The texts that decide its runs, so that saved ones are found again and not mixed with others.
    #[cfg(feature = "experiments")]
    pub(crate) fn identity(&self, file: &DrillFile) -> String {
        let Some(cluster) = &self.cluster_text else {
            return file.text.clone();
        };
        // Up to 0.9, the same texts gave other runs, because the times of each drill followed its cluster.
        format!(
            "{}{cluster}{}",
            file.text,
            if file.is_of_library() {
                ""
            } else {
                "\nas written"
            }
        )
    }
}

/// What will run a drill. Real servers have more directives and log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Nodes {
    BuiltIn,
    Real,
}

/// All keys that a drill may have, to compare them with their documentation.
pub fn keys() -> impl Iterator<Item = &'static str> {
    tables().into_iter().flat_map(|(_, keys)| keys)
}

/// Parses a duration as it is written in a drill: `30s`, `1.5m`. `None` if it is invalid.
#[must_use]
pub fn duration(text: &str) -> Option<std::time::Duration> {
    let us = units::duration_us(text).ok()?;
    (us >= 0.0).then(|| std::time::Duration::from_micros(us as u64))
}

/// Reads a drill file, or a drill of the library, and applies `path=value` overrides.
///
/// # Errors
/// [`InvalidDrill`] with all errors in the drill, or if it cannot be read.
pub fn load(path: &Path, overrides: &[String]) -> Result<ParsedDrill, InvalidDrill> {
    DrillFile::find(path)?.parse(overrides)
}

/// Reads a text file.
///
/// # Errors
/// [`InvalidDrill`] if the file cannot be read or is not text.
pub fn read_text(path: &Path) -> Result<String, InvalidDrill> {
    let shown = path.display();
    let unreadable = |why: String, help: &str| {
        InvalidDrill::one(Diagnostic::without_position(
            format!("cannot read {shown}: {why}"),
            help,
        ))
    };
    let bytes = crate::drill::text_file::read_file(path, TEXT_MB).map_err(|error| {
        let help = if error.kind() == ErrorKind::NotFound {
            "check the path"
        } else {
            "check that the path is a text file and that you may read it"
        };
        unreadable(error.to_string(), help)
    })?;
    crate::drill::text_file::decode_text(&bytes)
        .map_err(|error| unreadable(error.to_string(), "save the file as UTF-8 text"))
}

/// Parses the text of a drill. `shown` is its name in messages. Files that the drill refers to are
/// read relative to the folder of `shown`. `default_name` is the drill's name if it has none.
///
/// # Errors
/// [`InvalidDrill`] with all errors in the text.
pub fn parse(
    shown: &str,
    default_name: &str,
    text: &str,
    overrides: &[String],
) -> Result<ParsedDrill, InvalidDrill> {
    let given = Given {
        nodes: Nodes::BuiltIn,
        commands: 0,
        is_one_step: false,
    };
    parse_for(given, (shown, default_name), text, overrides)
}

/// What the caller knows about a text.
#[derive(Clone, Copy)]
struct Given {
    /// Those that will run it.
    nodes: Nodes,
    /// The number of commands for programs.
    commands: usize,
    /// It only carries a step for a steered run, so its own duration means nothing.
    is_one_step: bool,
}

fn parse_for(
    given: Given,
    (shown, default_name): (&str, &str),
    text: &str,
    overrides: &[String],
) -> Result<ParsedDrill, InvalidDrill> {
    let mut sources = Sources::default();
    let mut diagnostics = Diagnostics::default();
    let whole = sources.add(shown, text);
    let mut root = tree::parse(text, whole, &mut diagnostics);
    if diagnostics.any() {
        // Without valid TOML there are no keys to check.
        sources.hide_pasted_passwords();
        let (errors, warnings) = diagnostics.resolve(&sources);
        return Err(InvalidDrill::new(errors, warnings));
    }
    OVERRIDES.check(overrides.len() as u64)?;
    let folder = Path::new(shown).parent().unwrap_or(Path::new(""));
    let cluster_text =
        assembly::assemble(&mut root, overrides, folder, &mut sources, &mut diagnostics);
    // Without its cluster, all names of a drill would be reported too.
    let lacks_cluster = diagnostics.any() && root.get(ON_CLUSTER).is_some();
    if lacks_cluster || validate::has_long_lists(&root, &mut diagnostics) {
        let (errors, warnings) = diagnostics.resolve(&sources);
        return Err(InvalidDrill::new(errors, warnings));
    }
    let unknowns = unknown::assume(&mut root, &mut diagnostics);
    let node = Spanned::new(Value::Table(root), whole);
    let mut context = Context {
        sources: &sources,
        diagnostics: &mut diagnostics,
    };
    let drill = schema::Drill::from_node(&node, &mut context).unwrap_or_default();
    let traces = weather_traces::read(&drill, folder, &mut sources, &mut diagnostics);
    let sweep = drill.sweep.as_ref().map_or_else(SweepTable::default, |it| {
        let (sources, diagnostics) = (&sources, &mut diagnostics);
        SweepTable::read(
            &it.value,
            &mut Context {
                sources,
                diagnostics,
            },
        )
    });
    let mut checked = validate::scenario(
        &drill,
        default_name,
        given,
        traces,
        &sources,
        &mut diagnostics,
    );
    if !diagnostics.any() {
        feasibility::warn_if_infeasible(&checked, &mut diagnostics);
    }
    let (errors, mut warnings) = diagnostics.resolve(&sources);
    if errors.is_empty() {
        warnings.extend(feasibility::master_without_password(&checked.scenario));
        if given.nodes == Nodes::BuiltIn {
            warnings.extend(idle_directives::of_steps(&checked.scenario));
        }
        let warnings = assumed::with_caveats(&mut checked.scenario, warnings);
        assumed::add_caveats(&mut checked.scenario, &unknowns);
        return Ok(ParsedDrill {
            scenario: checked.scenario,
            warnings,
            sweep,
            operations: checked.operations,
            server_lines: checked.server_lines,
            troubles: checked.troubles,
            next_start: checked.next_start,
            unknowns,
            cluster_text,
        });
    }
    Err(InvalidDrill::new(errors, warnings))
}
