//! `redrill check`: validates drills and describes what a run will do.

use std::path::{Path, PathBuf};

use redrill::import::ZoneRule;
use redrill::sim::RunError;
use redrill::{Drill, RealServers, RunDrillError};
use redrill_node::ServerVersion;

use super::{Exit, changes, files, output};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::kubernetes::{self, KubernetesArguments};
use crate::servers::ServerArguments;

/// Validate drills, and describe what a run will do.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArguments {
    /// The drills: files, or names from `redrill drills`.
    #[arg(required = true, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drills: Vec<PathBuf>,
    /// Take the nodes, zones and settings from this drill, such as one from `redrill import`. Times and limits follow its
    /// node-timeout.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::AnyVersion)]
    engine: Option<ServerVersion>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The nodes of a host, if their addresses do not tell it: rack-1=m1,r2 or a=redis-a-*. Patterns are those of
    /// --zone in import.
    #[arg(long, value_name = "NAME=NODES")]
    host: Vec<ZoneRule>,
    #[command(flatten)]
    kubernetes: KubernetesArguments,
    /// Print only errors and warnings.
    #[arg(long, short)]
    quiet: bool,
}

pub(crate) fn check(arguments: &CheckArguments) -> Result<Exit, Exit> {
    let mut exit = Exit::Pass;
    let changes = changes(
        arguments.cluster.as_deref(),
        arguments.engine,
        &arguments.set,
    );
    let servers = arguments.servers.find()?;
    let pods = arguments.kubernetes.read()?;
    for (index, path) in arguments.drills.iter().enumerate() {
        let changes = kubernetes::overrides(pods.as_ref(), path, &changes, arguments.quiet);
        match changes
            .map_err(Exit::from)
            .and_then(|it| check_one(arguments, path, &it, &servers))
        {
            Ok(None) => {}
            Ok(Some(text)) => {
                output::result(&format!("{}{text}", if index > 0 { "\n" } else { "" }))
            }
            Err(failed) => exit = failed,
        }
    }
    Ok(exit)
}

/// Returns the description of the drill, unless the check is quiet.
fn check_one(
    arguments: &CheckArguments,
    path: &Path,
    changes: &[String],
    servers: &RealServers,
) -> Result<Option<String>, Exit> {
    let drill = files::checked(Drill::from_file_on(path, changes, servers.clone()))?;
    files::warn_without_fault(&drill);
    if let Err(error) = drill.check_formation() {
        let not_formed = matches!(error, RunDrillError::Run(RunError::NotFormed { .. }));
        let help = if not_formed { "; check [config]" } else { "" };
        return Err(Exit::InvalidDrill.because(format!("{}: {error}{help}", path.display())));
    }
    // Its runs take time, so a quiet check only has them to check `--host`.
    if arguments.quiet && arguments.host.is_empty() {
        return Ok(None);
    }
    let survival = drill.survival(&arguments.host).or_exit(Exit::Usage)?;
    Ok((!arguments.quiet).then(|| format!("{}{survival}", drill.describe())))
}
