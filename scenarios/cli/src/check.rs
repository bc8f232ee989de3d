//! `redrill check`: validates drills and describes what a run will do.

use std::path::PathBuf;

use redrill::import::ZoneRule;
use redrill::sim::RunError;
use redrill::{Drill, RunDrillError};
use redrill_node::ServerVersion;

use super::{Exit, changes, files, output};
use crate::completions::DrillPath;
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
    /// Print only errors and warnings.
    #[arg(long, short)]
    quiet: bool,
}

pub(crate) fn check(arguments: &CheckArguments) -> Exit {
    let (mut exit, changes) = (
        Exit::Pass,
        changes(
            arguments.cluster.as_deref(),
            arguments.engine,
            &arguments.set,
        ),
    );
    let servers = match arguments.servers.find() {
        Ok(servers) => servers,
        Err(exit) => return exit,
    };
    for (index, path) in arguments.drills.iter().enumerate() {
        match files::checked(Drill::from_file_on(path, &changes, servers.clone())) {
            Ok(drill) => {
                files::warn_without_fault(&drill);
                if let Err(error) = drill.check_formation() {
                    let not_formed =
                        matches!(error, RunDrillError::Run(RunError::NotFormed { .. }));
                    let help = if not_formed { "; check [config]" } else { "" };
                    output::error(&format!("{}: {error}{help}", path.display()));
                    exit = Exit::InvalidDrill;
                    continue;
                }
                // Its runs take time, so a quiet check only has them to check `--host`.
                let survival = match (!arguments.quiet || !arguments.host.is_empty())
                    .then(|| drill.survival(&arguments.host))
                    .transpose()
                {
                    Ok(survival) => survival,
                    Err(error) => {
                        output::error(&error);
                        exit = Exit::Usage;
                        continue;
                    }
                };
                if let Some(survival) = survival.filter(|_| !arguments.quiet) {
                    let gap = if index > 0 { "\n" } else { "" };
                    output::result(&format!("{gap}{}{survival}", drill.describe()));
                }
            }
            Err(invalid) => exit = invalid,
        }
    }
    exit
}
