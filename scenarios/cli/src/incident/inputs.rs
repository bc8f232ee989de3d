//! Reads the arguments: asks a running cluster, and gives each part of the files to its reader.

use std::path::{Path, PathBuf};

use redrill::InvalidDrill;
use redrill_operate::import::RealCluster;
use redrill_operate::incident::{Knowledge, Logs, nodes};
use redrill_operate::{LeftOut, Material, Sorted};
use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};
use redrill_sim::limits::TEXT_MB;

use super::IncidentArguments;
use crate::exit::OrExit;
use crate::import::{self, Target};
use crate::{Exit, output};

const OTHER_NODE: &str =
    "If that node is down or busy, give the address of another one. You can give several";

pub(super) struct Inputs {
    pub(super) logs: Logs,
    pub(super) known: Knowledge,
    pub(super) state: Sorted,
    /// About the parts of the input that do not count.
    pub(super) warnings: Vec<Diagnostic>,
    /// The files that the user has named, and in which no reader has found anything.
    pub(super) unused: Vec<String>,
    /// Whether there were addresses, and none gave a list.
    pub(super) lacks_answer: bool,
}

impl Inputs {
    pub(super) fn read(arguments: &IncidentArguments) -> Result<Self, Exit> {
        let (targets, paths) = targets_and_paths(arguments).or_exit(Exit::Usage)?;
        let mut logs =
            Logs::read(&paths, arguments.node_field.as_deref()).or_exit(Exit::InvalidDrill)?;
        let mut warnings = Vec::new();
        let running = match first_answer(arguments, &targets, &mut logs) {
            Ok(running) => running,
            Err(error) => {
                let exit = Exit::from(error);
                if paths.is_empty() {
                    output::message(&format!("{OTHER_NODE}."));
                    return Err(exit);
                }
                warnings.push(
                    unread("redrill could not ask the running cluster")
                        .next(NextStep::new(OTHER_NODE)),
                );
                None
            }
        };
        let lacks_answer = running.is_none() && !targets.is_empty();
        let mut state = material(arguments, &logs, &mut warnings).sort(running);
        warnings.splice(..0, state.left_out.iter().map(LeftOut::diagnostic));
        let known = knowledge(arguments, &mut state.cluster)?;
        Ok(Self {
            unused: unused(arguments, &logs, &state),
            logs,
            known,
            state,
            warnings,
            lacks_answer,
        })
    }
}

fn unused(arguments: &IncidentArguments, logs: &Logs, state: &Sorted) -> Vec<String> {
    let names = logs.shown_files(arguments.hide_addresses).into_iter();
    let unused = names.zip(logs.other_text()).filter(|(name, file)| {
        let is_log = file.log_lines > 0 || file.has_slow_commands;
        !file.is_in_folder && !is_log && !file.is_cut && !state.recognized.contains(name)
    });
    unused.map(|(name, _)| name).collect()
}

fn unread(title: &str) -> Diagnostic {
    Diagnostic::new(Severity::Warning, codes::UNREAD_INPUT, title)
}

/// A file wins against an address of the same name.
fn targets_and_paths(arguments: &IncidentArguments) -> Result<(Vec<Target>, Vec<PathBuf>), String> {
    let (mut targets, mut paths) = (Vec::new(), Vec::new());
    for source in &arguments.source {
        let target = (!source.exists()).then(|| Target::parse(&source.to_string_lossy()));
        match target.transpose()?.flatten() {
            Some(target) => targets.push(target),
            None => paths.push(source.clone()),
        }
    }
    arguments
        .prediction
        .cluster
        .access
        .check(targets.iter().any(|target| target.has_tls))?;
    Ok((targets, paths))
}

/// A node that has lost its files knows no other, so a later address may do better. The error is that of the last address.
fn first_answer(
    arguments: &IncidentArguments,
    targets: &[Target],
    logs: &mut Logs,
) -> Result<Option<RealCluster>, InvalidDrill> {
    let mut result = Ok(None);
    for target in targets {
        let mut further: Vec<String> = targets.iter().map(|other| other.address.clone()).collect();
        further.retain(|address| *address != target.address);
        let access = &arguments.prediction.cluster.access;
        match import::ask_beside_logs(target, &further, access, logs) {
            Ok(cluster) => {
                let is_whole = cluster.has_whole_list() || cluster.has_only_lone_nodes();
                result = Ok(Some(cluster.with_cli_options(access.for_cli(Some(target)))));
                if is_whole {
                    break;
                }
            }
            Err(_) if matches!(result, Ok(Some(_))) => {}
            Err(error) => result = Err(error),
        }
    }
    result
}

fn material(
    arguments: &IncidentArguments,
    logs: &Logs,
    warnings: &mut Vec<Diagnostic>,
) -> Material {
    let mut material = Material::default();
    for (name, file) in logs
        .shown_files(arguments.hide_addresses)
        .iter()
        .zip(logs.other_text())
    {
        // A folder can also have the data of a node, or our own reports.
        let ending = Path::new(&file.file).extension();
        let is_text = ending.is_none_or(|ending| {
            ["txt", "conf", "md", "out"]
                .iter()
                .any(|known| ending == *known)
        });
        if file.is_in_folder && !is_text {
            continue;
        }
        if file.is_cut {
            let title = format!(
                "Only the log lines of {name} were read: other text is limited to {} MB",
                TEXT_MB.most
            );
            warnings.push(unread(&title));
        } else if !file.text.trim().is_empty() {
            material.add(name, &file.text);
        }
    }
    material
}

/// Reads the files of `--nodes` and `--config`. The settings count for the `cluster` too.
fn knowledge(arguments: &IncidentArguments, cluster: &mut RealCluster) -> Result<Knowledge, Exit> {
    let mut known = Knowledge {
        hides_addresses: arguments.hide_addresses,
        node_field: arguments.node_field.clone(),
        settings: cluster.known_settings(),
        nodes: cluster
            .clone()
            .with_whole_ids()
            .ok()
            .filter(RealCluster::has_whole_list),
        ..Knowledge::default()
    };
    if let Some(path) = &arguments.nodes {
        let shown = path.display().to_string();
        let text = redrill::internal::read_text(path)?;
        known.nodes = Some(nodes(&text, &shown).map_err(|error| error.explain(&shown, &text))?);
    }
    for path in &arguments.prediction.cluster.config {
        let shown = path.display().to_string();
        let text = import::configuration(path)?;
        let name = if arguments.hide_addresses {
            "--config"
        } else {
            &shown
        };
        *cluster = cluster
            .clone()
            .with_config(&text, name)
            .map_err(|error| error.explain(&shown, &text))?;
        // The text is valid, but `INFO` has no settings for the logs.
        let _ = known.add_settings(&text);
    }
    Ok(known)
}
