//! `redrill check`: validates drills and describes what a run will do.

use std::path::{Path, PathBuf};

use redrill::{Drill, RealServers, RunDrillError};
use redrill_node::ServerVersion;
use redrill_operate::import::ZoneRule;
use redrill_operate::rehearsal::Survival;
use redrill_reports::diagnostics::{Answer, Diagnostic, Severity, codes};
use redrill_reports::document::{Block, Screen, Section};
use redrill_sim::RunError;
use redrill_sim::words::list;
use serde_json::{Value, json};
use tempfile::{NamedTempFile, TempPath};

use super::{Exit, Format, changes, files, output};
use crate::cluster::{ClusterArguments, is_real};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::import::{self, Import, SourceArguments};
use crate::kubernetes::{self, KubernetesArguments};
use crate::one_result;
use crate::output::ViewArguments;
use crate::scripts::REPAIR_FOLDER;
use crate::servers::ServerArguments;

/// Validate drills, and describe what a run will do.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArguments {
    /// The drills: files, or names from `redrill drills`. HOST:PORT, or a list such as the output of CLUSTER NODES, is
    /// imported first; - reads one from standard input.
    #[arg(id = "source", required = true, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drills: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::AnyVersion)]
    pub(crate) engine: Option<ServerVersion>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// Nodes that share a host although their IP addresses differ: rack-1=m1,r2 or a=redis-a-*. Patterns are those of
    /// --zone in import.
    #[arg(long, value_name = "NAME=NODES")]
    host: Vec<ZoneRule>,
    #[command(flatten)]
    kubernetes: KubernetesArguments,
    /// The folder for the scripts of repairs.
    #[arg(long, short, default_value = REPAIR_FOLDER, value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print only errors and warnings.
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    view: ViewArguments,
}

impl CheckArguments {
    /// Whether `--config` has the settings for a list or an address among the drills.
    pub(crate) fn reads_config(&self) -> bool {
        !self.cluster.config.is_empty() && self.drills.iter().any(|given| is_real(given))
    }
}

pub(crate) fn check(arguments: &CheckArguments) -> Result<Exit, Exit> {
    let mut exit = Exit::Pass;
    let mut results = Vec::new();
    let changes = changes(
        arguments.cluster.file.as_deref(),
        arguments.engine,
        &arguments.set,
    );
    let servers = arguments.servers.find()?;
    let pods = arguments.kubernetes.read()?;
    for (index, path) in arguments.drills.iter().enumerate() {
        let checked = imported(arguments, path, index).and_then(|imported| {
            let path = imported
                .as_ref()
                .map_or(path.as_path(), |imported| &imported.drill);
            let changes = kubernetes::overrides(pods.as_ref(), path, &changes, arguments.quiet)?;
            check_one(arguments, path, &changes, &servers, imported.as_ref())
        });
        results.push(json(&checked));
        match checked {
            Ok(_) if arguments.format != Format::Human => {}
            Ok(None) => {}
            Ok(Some(Checked { screen, .. })) => {
                output::result(if index > 0 { "\n" } else { "" });
                arguments.view.print(&screen);
            }
            Err(failed) => exit = failed,
        }
    }
    Ok(exit.max(output::print_as(
        arguments.format,
        &json!({"schema_version": 1, "checked": results}),
        String::new,
    )))
}

struct Checked {
    screen: Screen,
    failures: Vec<Value>,
}

fn json(checked: &Result<Option<Checked>, Exit>) -> Value {
    let found = checked.as_ref().ok().and_then(Option::as_ref);
    json!({
        "can_run": checked.is_ok(),
        "diagnostics": found.map(|found| with_real_names(&found.screen.answer)),
        "failures": found.map(|found| &found.failures).filter(|tried| !tried.is_empty()),
        "messages": output::take_messages(),
    })
}

/// Unlike the JSON of other commands, that of a check has the names that people read.
fn with_real_names(answer: &Answer) -> Vec<Diagnostic> {
    let mut all = answer.diagnostics().to_vec();
    for sentence in all.iter_mut().flat_map(Diagnostic::sentences_mut) {
        *sentence = sentence.shown(&answer.names).into();
    }
    all
}

/// A list of nodes.
struct Imported {
    import: Import,
    drill: TempPath,
    /// The folder for its scripts.
    folder: PathBuf,
}

/// `None` if `path` is a drill. `index` is its place among the arguments.
fn imported(
    arguments: &CheckArguments,
    path: &Path,
    index: usize,
) -> Result<Option<Imported>, Exit> {
    if !is_real(path) {
        return Ok(None);
    }
    let source = SourceArguments::of(path, &arguments.cluster.access)
        .with_settings(&arguments.cluster.config, arguments.engine);
    let import = Import::read(&source, "imported")?;
    one_result::begin(&arguments.out);
    let folder = match index {
        0 => arguments.out.clone(),
        later => arguments.out.join((later + 1).to_string()),
    };
    let examined = &import.examined;
    let text = &examined.drill.text;
    let invalid = redrill::internal::parse("the imported drill", "imported", text, &[]).err();
    if arguments.quiet || invalid.is_some() {
        let screen = import.screen(&folder);
        if !screen.answer.diagnostics().is_empty() {
            arguments.view.report(&screen);
        }
    }
    if let Some(bad) = invalid.filter(|_| arguments.set.is_empty()) {
        // The diagnosis says it better than an error in a drill that the user has never seen.
        if !examined.diagnosis.is_unlike_its_drill && !examined.diagnosis.is_partial {
            output::invalid_drill(&bad);
        }
        return Err(Exit::InvalidDrill);
    }
    let drill = NamedTempFile::with_suffix(".toml")
        .or_exit(Exit::Usage)?
        .into_temp_path();
    files::write_named(&drill, text).or_exit(Exit::Usage)?;
    Ok(Some(Imported {
        import,
        drill,
        folder,
    }))
}

/// Returns what to print, unless the check is quiet.
fn check_one(
    arguments: &CheckArguments,
    path: &Path,
    changes: &[String],
    servers: &RealServers,
    imported: Option<&Imported>,
) -> Result<Option<Checked>, Exit> {
    let drill = Drill::from_file_on(path, changes, servers.clone())?;
    output::warnings(drill.warnings());
    if imported.is_none() {
        files::warn_without_fault(&drill);
    }
    if let Err(error) = drill.check_formation() {
        let not_formed = matches!(error, RunDrillError::Run(RunError::NotFormed { .. }));
        let help = if not_formed { "; check [config]" } else { "" };
        return Err(Exit::InvalidDrill.because(format!("{}: {error}{help}", path.display())));
    }
    // Its runs take time, so a quiet check only has them to check `--host`.
    if arguments.quiet && arguments.host.is_empty() {
        return Ok(None);
    }
    let survival =
        redrill_operate::rehearsal::survival(&drill, &arguments.host).or_exit(Exit::Usage)?;
    let failures = survival
        .failures
        .iter()
        .map(|(name, stop)| json!({"name": name, "stop": stop}))
        .collect();
    Ok((!arguments.quiet).then(|| Checked {
        screen: screen(&drill, survival, imported),
        failures,
    }))
}

/// A drill is described in full. The drill for a list of nodes is ours, and only a detail.
fn screen(drill: &Drill, survival: Survival, imported: Option<&Imported>) -> Screen {
    let found = match imported {
        Some(Imported { import, folder, .. }) => {
            let mut found = survival.diagnostics;
            // The import knows the cause.
            found.retain(|found| found.code != codes::CLUSTER_DOWN);
            import::diagnostics(&import.examined, found, folder)
        }
        None => survival.diagnostics,
    };
    let otherwise = if survival.is_tried {
        "No failure in the table keeps the cluster down"
    } else {
        "No failure was tried"
    };
    let valid = if imported.is_some() {
        ""
    } else {
        "The drill is valid. "
    };
    let basis = format!("{valid}For lost writes, use `redrill rehearse`.");
    let mut screen = Screen::new(Answer::new(found, otherwise, basis));
    let mut table = survival.table;
    let assumptions = drill.assumptions();
    if !assumptions.is_empty() {
        let note = format!(
            "The input has unknown values. The runs assume that {}.",
            list(&assumptions)
        );
        table.blocks.push(Block::sentences(note));
    }
    let description = Section::untitled([Block::Code(drill.describe().trim_end().to_owned())]);
    if imported.is_none() {
        screen.sections = vec![description, table];
    } else if screen.answer.with_severity(Severity::Down).next().is_some() {
        screen.answer.basis = "`redrill incident` also reads logs, INFO and running nodes.".into();
        screen.details = vec![description, table];
    } else {
        screen.sections = vec![table];
        screen.details = vec![description];
    }
    screen.with_real_names(&survival.real_names)
}
