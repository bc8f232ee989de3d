//! `redrill runbook`: a drill for people.

use std::path::{Path, PathBuf};

use redrill::Drill;

use super::completions::DrillPath;
use super::kubernetes::{self, KubernetesArguments};
use super::{Exit, files, output};
use crate::cluster::ClusterArguments;
use crate::exit::OrExit;
use crate::input_warnings;
use crate::sweep::Seeds;

/// Write a drill as a runbook in Markdown, for a rehearsal on real servers.
///
/// It has the checks before, the commands with the real addresses, the log lines to expect and their times, when to abort,
/// and how to fail back. redrill sends nothing to the cluster. Afterwards, `redrill incident LOGS --against DRILL` says
/// whether it went as predicted.
#[derive(Debug, clap::Args)]
pub(crate) struct RunbookArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: PathBuf,
    #[command(flatten)]
    pub(crate) prediction: PredictionArguments,
    /// The file to write. By default the runbook is printed.
    #[arg(long, short, value_name = "FILE", value_parser = files::result_path())]
    out: Option<PathBuf>,
}

/// How a drill predicts a real rehearsal.
#[derive(Debug, clap::Args)]
pub(crate) struct PredictionArguments {
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// Override a value of the drill, for example step.1.crash=m2.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    #[command(flatten)]
    kubernetes: KubernetesArguments,
    /// The number of runs of the drill, or a range of seeds; 40 by default.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
}

impl PredictionArguments {
    pub(crate) fn are_given(&self) -> bool {
        self.cluster.file.is_some()
            || !self.set.is_empty()
            || self.seeds.is_some()
            || self.kubernetes.file().is_some()
    }

    pub(crate) fn read(&self, drill: &Path) -> Result<Drill, Exit> {
        let changes = super::changes(self.cluster.file.as_deref(), None, &self.set);
        let all = kubernetes::overrides(self.kubernetes.read()?.as_ref(), drill, &changes, false)?;
        let mut drill = files::checked(Drill::from_file_with(drill, &all))?;
        if let Some(file) = self.kubernetes.file() {
            drill = drill.with_kubernetes_option(file, changes);
        }
        Ok(drill.seeds(self.seeds.clone().map_or(0..40, |seeds| seeds.0)))
    }
}

pub(crate) fn runbook(arguments: &RunbookArguments) -> Result<Exit, Exit> {
    let drill = arguments.prediction.read(&arguments.drill)?;
    let text = redrill_operate::runbook::write(&drill, &input_warnings::all())
        .or_exit(Exit::NothingRan)?;
    match &arguments.out {
        Some(file) => files::write_named(file, &text).or_exit(Exit::Usage)?,
        None => output::result(&text),
    }
    Ok(Exit::Pass)
}
