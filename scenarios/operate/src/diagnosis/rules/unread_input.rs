//! ## unread-input
//!
//! redrill could not use a part of the input, such as an included file or a variable. The facts that this part could change
//! are [unknown](import.md#what-is-known-and-from-where).

use std::collections::BTreeSet;

use redrill_node::{Config, Engine};
use redrill_reports::diagnostics::{Diagnostic, NextStep, codes, sentence};

use super::{incomplete_list, replica_without_master};
use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::live::Occupant;
use crate::import::facts::paste::LeftOut;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::settings::gaps::{Cause, Gap, PLAIN_COMMAND};
use crate::import::facts::settings::unusable::meant_by;
use crate::import::read::error::ImportError;
use crate::import::read::node_line;
use crate::import::read::settings::is_default;

impl LeftOut {
    #[must_use]
    pub fn diagnostic(&self) -> Diagnostic {
        let refused = |what: &str, error| {
            warning(codes::UNREAD_INPUT, format!("redrill could not use {what}"))
                .consequence(format!("The reason: {error}."))
        };
        match self {
            Self::Outdated(file) => {
                let why = "The running nodes are newer. To add saved settings, give the file to --config.";
                warning(
                    codes::UNREAD_INPUT,
                    format!("The lists and replies in {file} are not used"),
                )
                .consequence(why)
            }
            Self::DamagedList(file) => incomplete_list::of_damaged(file),
            Self::DamagedLook(file) => warning(
                codes::UNREAD_INPUT,
                format!("A line of look.sh in {file} is cut or changed"),
            )
            .next(NextStep::new(
                "Give redrill that line whole, and without line breaks",
            )),
            Self::Bold(file, line) => warning(
                codes::UNREAD_INPUT,
                format!("The replies and settings in {file} are not used: line {line} has text in bold"),
            )
            .next(NextStep::new("Remove the `**` from all lines that a server has printed")),
            Self::Deployment(name, file) => warning(
                codes::UNREAD_INPUT,
                format!("{name} is not used: it is {}", file.what()),
            )
            .next(NextStep::new(
                "Give redrill the HOST:PORT of a node, or its replies to CLUSTER NODES and CONFIG GET '*'",
            )),
            Self::ForeignLook(file, node) => warning(
                codes::UNREAD_INPUT,
                format!("{file} is about the files of a node that this input does not list"),
            )
            .consequence(format!("Their nodes.conf has the id {node}."))
            .next(NextStep::new(
                "Check the folder, and give redrill the address of a node or a list too",
            )),
            Self::Lists(ImportError::MasterMissing { replica, .. }) => {
                replica_without_master::of_unlisted(replica)
            }
            Self::Lists(error) => refused("the list of nodes", error),
            Self::Settings(file, error) => refused(file, error),
        }
    }
}

/// The nodes that the cluster reaches, and we do not. Clients may not reach them either.
pub(crate) fn unanswered(imported: &Imported<'_>) -> Option<Diagnostic> {
    let known = imported.known;
    let reason = |named: &NamedNode| {
        let answers = known.answers.get(&named.node.id)?;
        let seems_well =
            !named.is_lost && !named.node.flags.intersects(node_line::SILENT) && named.node.link_up;
        answers
            .problems
            .last()
            .filter(|_| seems_well && !answers.runs() && !answers.is_busy && !answers.hangs)
    };
    let silent = imported.names_if(|named| reason(named).is_some())?;
    let first = imported
        .nodes
        .iter()
        .find_map(|named| Some(sentence!("{}: {}.", named.with_address(), reason(named)?)));
    let diagnostic = warning(
        codes::UNREAD_INPUT,
        sentence!("redrill could not ask {}", some_of(&silent)),
    )
    .nodes(silent)
    .evidence(first)
    .next(NextStep::new("Check that your clients can use these nodes"));
    Some(diagnostic)
}

/// Other rules report the nodes of the list.
pub(crate) fn of_addresses(known: &RealCluster) -> impl Iterator<Item = Diagnostic> {
    let silent = known.given.iter().filter(|given| {
        given.found == Occupant::NoAnswer
            && known.addresses().all(|(_, listed)| listed != given.address)
    });
    silent.map(|given| {
        warning(
            codes::UNREAD_INPUT,
            format!("redrill could not ask {}", given.address),
        )
    })
}

/// Where the drill differs from the servers in a setting that it could have.
pub(crate) fn of_settings(chosen: &ChosenSettings<'_>) -> Vec<Diagnostic> {
    let mut all = BTreeSet::new();
    for settings in chosen.sources() {
        all.extend(settings.left_out.iter().filter_map(|name| of_typo(name)));
        for (name, value) in &settings.unknown_values {
            all.insert(format!(
                "redrill does not know `{value}` for {name}, so the drill runs without this value."
            ));
        }
        for (name, value) in settings
            .values
            .iter()
            .filter(|(name, value)| !is_usual(name, value))
        {
            let why = chosen.obstacle(name, value);
            all.extend(
                why.map(|why| format!("`{name} {value}` is not in the drill, because {why}.")),
            );
        }
    }
    all.extend(chosen.imported.known.gaps().iter().map(of_gap));
    let unread = || warning(codes::UNREAD_INPUT, "redrill could not use all settings");
    all.into_iter()
        .map(|sentences| unread().consequence(sentences))
        .collect()
}

fn of_typo(name: &str) -> Option<String> {
    let meant = meant_by(name)?;
    Some(format!(
        "redrill knows no directive {name}, so the drill runs without it. If it means {meant}, correct it: a server does \
         not start with an unknown directive."
    ))
}

/// Whether a value is the default of all engines that have its directive.
fn is_usual(name: &str, value: &str) -> bool {
    Config::directive(name).is_some_and(|directive| {
        let mut having = Engine::ALL.iter().filter(|it| directive.is_known_to(**it));
        having.all(|engine| is_default(directive, value, *engine))
    })
}

fn of_gap(gap: &Gap) -> String {
    let sentences = match &gap.cause {
        Cause::NoDirective => "This is no directive, so the settings of this file are unknown. \
                 Give --config the file as the server reads it."
            .to_owned(),
        Cause::Include { path, .. } => format!(
            "The included file {path} was not read, so the settings that it could override are \
                 unknown. Give it to another --config, or put its lines in place of the include."
        ),
        Cause::NoFile => "INFO or the command line shows that a server reads no config file, \
                 so the settings of this file are unknown. Give --config the whole command line of \
                 the server."
            .to_owned(),
        Cause::OtherCommand => format!(
            "redrill reads no other command than that of the server, so the settings and the \
                 files of the next start are unknown. {PLAIN_COMMAND}"
        ),
        Cause::UnitSetting => "redrill does not know this setting of systemd, so it is unknown \
                 whether a node keeps its files. If it does, set next-start.files to \"kept\"."
            .to_owned(),
        Cause::OtherArguments => format!(
            "redrill cannot tell which options the server gets here, so the settings of the \
                 next start are unknown. {PLAIN_COMMAND}"
        ),
        Cause::Variable(directive) => format!(
            "{directive} comes from a variable, so its value at the next start is unknown. \
                 {PLAIN_COMMAND}"
        ),
        Cause::SeveralCommands => format!(
            "This command gives the server other settings than an earlier one, so those of the \
                 next start are unknown. {PLAIN_COMMAND}"
        ),
        Cause::Mixed => "This text has both replies and directives or a command, so the \
                 settings of the next start are unknown. Give each part to a --config of its own."
            .to_owned(),
        Cause::Users => "An aclfile or the line for the default user overrides requirepass, so \
                 it is unknown whether replicas can log in after a restart. Compare these users \
                 with masterauth."
            .to_owned(),
        Cause::NoPassword => "The nodes want a password, and these settings have none. So \
                 requirepass and masterauth of the next start are unknown. Give --config the \
                 command line of the server too."
            .to_owned(),
        Cause::OtherCluster => "These replies name nodes that are not in the list, so the \
                 running settings are unknown. Save the list and the replies at the same time."
            .to_owned(),
    };
    format!("{}: {sentences}", gap.place)
}
