//! `redrill check`: validates drills and describes what a run will do.

use redrill::sim::RunError;
use redrill::{Drill, RunDrillError};

use super::{CheckArguments, Exit, changes, files, output};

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
