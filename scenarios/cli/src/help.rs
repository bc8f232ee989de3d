//! `redrill --help`: the commands by task. clap can only list them under one heading.

use std::fmt::Write;

use clap::Command;

/// Each command with a line that fits into 80 columns.
const TASKS: [(&str, &[(&str, &str)]); 8] = [
    (
        "My cluster is broken, or was",
        &[(
            "incident",
            "Say what is down, why, and what to do: from nodes, lists or logs",
        )],
    ),
    (
        "Rehearse",
        &[
            (
                "rehearse",
                "Run the usual failures on your cluster, and say what to fix",
            ),
            ("run", "Run one drill"),
            (
                "lab",
                "Break a cluster by hand in your browser, and turn back time",
            ),
            ("runbook", "Write a drill as instructions for real servers"),
            ("upgrade", "Show what another server version changes"),
        ],
    ),
    (
        "Write drills",
        &[
            ("drills", "List the drills of the library"),
            ("init", "Write a drill to start from"),
            ("import", "Write a drill with your cluster"),
            ("check", "Validate a drill, and describe it"),
        ],
    ),
    (
        "Tune",
        &[
            (
                "tune",
                "Choose a node-timeout for your pauses and your limit",
            ),
            (
                "sweep",
                "Compare settings, or find where a drill begins to fail",
            ),
            ("record", "Record the pauses of a host"),
            ("compare", "Compare two results"),
            ("merge", "Combine the results of several machines"),
        ],
    ),
    (
        "Explain",
        &[
            (
                "explain",
                "Describe a code in a result, a measure, an invariant or a bug",
            ),
            ("replay", "Check and draw a saved event log again"),
        ],
    ),
    (
        "Test clients",
        &[(
            "serve",
            "Run a drill on real ports, for clients in any language",
        )],
    ),
    (
        "Find bugs",
        &[
            ("hunt", "Search for broken invariants with random drills"),
            ("findings", "Try the known bugs on real servers"),
        ],
    ),
    (
        "Maintain redrill",
        &[
            ("verify", "Compare the built-in nodes with a real server"),
            (
                "calibrate",
                "Compare the simulation with measured failovers",
            ),
            ("museum", "Measure how fast hunts find old bugs"),
            ("bench", "Measure how fast drills run"),
            ("completions", "Print the completion script for a shell"),
        ],
    ),
];

/// Replaces the list of commands.
pub(crate) fn by_task(command: Command) -> Command {
    let (header, literal) = (
        *command.get_styles().get_header(),
        *command.get_styles().get_literal(),
    );
    let mut list = String::new();
    for (task, commands) in TASKS {
        let _ = writeln!(list, "{header}{task}:{header:#}");
        for (name, about) in commands {
            let _ = writeln!(list, "  {literal}{name:<11}{literal:#}  {about}");
        }
        list.push('\n');
    }
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}{header}Options:{header:#}\n{{options}}{{after-help}}"
    ))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::CommandFactory;

    #[test]
    fn every_command_belongs_to_a_task() {
        let listed = super::TASKS.iter().flat_map(|it| it.1).map(|it| it.0);
        let command = crate::Cli::command();
        let all = command.get_subcommands().map(clap::Command::get_name);
        assert_eq!(BTreeSet::from_iter(listed), BTreeSet::from_iter(all));
    }
}
