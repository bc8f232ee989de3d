//! Wherever a command wants a cluster, an address, a list of nodes or a drill will do.
//!
//! We import the first two into a file before the command begins. So it knows only drills, and what it prints to repeat a run
//! needs neither the cluster nor its password. Only the command line causes a connection, never the text of a drill.

use std::path::{Path, PathBuf};

use crate::exit::OrExit;
use redrill::InvalidDrill;
use redrill::drill::stand_ins::replace_passwords;
use redrill::drill::{DrillFile, is_of_cluster};
use redrill::internal::DeploymentFile;
use redrill_node::ServerVersion;
use redrill_operate::import::{ImportError, RealCluster};
use redrill_operate::{RefusedConfig, replace_config};
use redrill_reports::diagnostics::Severity;
use xxhash_rust::xxh3::xxh3_64;

use crate::import::{AccessArguments, Import, SourceArguments, Target, configuration};
use crate::input_warnings;
use crate::output::ViewArguments;
use crate::scripts::REPAIR_FOLDER;
use crate::{Exit, files, output};

#[derive(Debug, clap::Args)]
pub(crate) struct ClusterArguments {
    /// Take the nodes, zones and settings from this cluster: HOST:PORT, a file with its list of nodes, or a drill. Only
    /// a drill of the library scales its times and limits to that node-timeout.
    #[arg(id = "cluster", long, value_name = "CLUSTER")]
    pub(crate) file: Option<PathBuf>,
    /// The settings of the nodes, in place of those of a drill: a redis.conf, or the output of CONFIG GET. Give it once for each file.
    #[arg(long, value_name = "redis.conf")]
    pub(crate) config: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) access: AccessArguments,
}

/// What a command line says about its cluster.
pub(crate) struct Wanted<'c> {
    pub(crate) arguments: &'c mut ClusterArguments,
    /// The command's argument that can be a cluster too.
    pub(crate) own: Option<&'c mut PathBuf>,
    /// The command's drill, if that cannot be a cluster.
    pub(crate) drill: Option<&'c Path>,
    /// Whether the command takes `--cluster` beside its own argument.
    pub(crate) takes_both: bool,
    /// The command's folder.
    pub(crate) out: Option<&'c Path>,
    /// The server version, if it is a single one. It decides which directives of `--config` exist.
    pub(crate) engine: Option<ServerVersion>,
    /// Whether `--config` has a use without an import.
    pub(crate) reads_config_itself: bool,
}

impl<'c> Wanted<'c> {
    pub(crate) const fn of(arguments: &'c mut ClusterArguments) -> Self {
        Self {
            arguments,
            own: None,
            drill: None,
            takes_both: true,
            out: None,
            engine: None,
            reads_config_itself: false,
        }
    }

    /// Replaces addresses and lists of nodes by drills, which have the settings of `--config`.
    pub(crate) fn import(mut self) -> Result<(), Exit> {
        let ClusterArguments {
            file,
            config,
            access,
        } = self.arguments;
        let given = file.iter_mut().chain(self.own.as_deref_mut());
        let real = Vec::from_iter(given.filter(|given| is_real(given)));
        if real.is_empty() && !config.is_empty() && !self.reads_config_itself {
            return self.add_config();
        }
        for given in real {
            let source = SourceArguments::of(given, access).with_settings(config, self.engine);
            *given = save(&source, self.out)?;
        }
        Ok(())
    }

    /// The drill that gives the cluster gets a copy with the settings of `--config`, which then takes its place.
    fn add_config(self) -> Result<(), Exit> {
        let ClusterArguments { file, config, .. } = self.arguments;
        let Some(drill) = file
            .as_deref()
            .or(self.own.as_deref().map(PathBuf::as_path))
            .or(self.drill)
        else {
            return Err(
                Exit::Usage.because("--config needs one drill, a list of nodes or an address")
            );
        };
        let is_whole = file.is_none() && !self.takes_both;
        let copy = with_config(drill, config, self.engine, is_whole, self.out)?;
        match self.own {
            Some(own) if is_whole => *own = copy,
            Some(_) | None => *file = Some(copy),
        }
        Ok(())
    }
}

/// Writes the cluster of a drill, or the whole drill, with the settings of these files.
pub(crate) fn with_config(
    drill: &Path,
    config: &[PathBuf],
    engine: Option<ServerVersion>,
    is_whole: bool,
    out: Option<&Path>,
) -> Result<PathBuf, Exit> {
    let drill = DrillFile::find(drill)?;
    let mut keys = drill.unchecked_keys()?;
    if !is_whole {
        keys.retain(|key, _| is_of_cluster(key) || ["name", "workload"].contains(&key));
    } else if drill.is_of_library() {
        // In a copy, the limits of the library would become those of the user.
        keys.remove("expect");
    }
    let files = config
        .iter()
        .map(|path| Ok((path.display().to_string(), configuration(path)?)));
    let files: Vec<_> = files.collect::<Result<_, InvalidDrill>>()?;
    let warnings = replace_config(&mut keys, &files, engine).map_err(|refused| match refused {
        RefusedConfig::Invalid(invalid) => invalid.into(),
        RefusedConfig::Unusable(_) | RefusedConfig::NoLogin => Exit::InvalidDrill.because(refused),
    })?;
    for warning in warnings {
        input_warnings::give("warning", &warning);
    }
    replace_passwords(&mut keys);
    keep(&keys.to_string(), out).or_exit(Exit::Usage)
}

/// For the commands whose first argument must have steps. Others take a cluster there.
pub(crate) fn hint_if_no_drill(given: &Path, exit: Exit) -> Exit {
    if exit == Exit::InvalidDrill && given != Path::new("-") && is_real(given) {
        output::message(
            "help: that is a cluster. Give it to --cluster, after a drill such as kill-master",
        );
    }
    exit
}

/// Whether it is an address or a list of nodes, even a wrong one. A pipe can be read only once, so it is a drill.
pub(crate) fn is_real(given: &Path) -> bool {
    given == Path::new("-")
        || is_address(given)
        || !is_toml(given) && given.is_file() && is_node_list(given)
}

pub(crate) fn is_address(given: &Path) -> bool {
    !is_toml(given) && !given.exists() && Target::parse(&given.to_string_lossy()) != Ok(None)
}

pub(crate) fn is_toml(path: &Path) -> bool {
    path.extension()
        .is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
}

fn is_node_list(path: &Path) -> bool {
    redrill::internal::read_text(path).is_ok_and(|text| {
        // As a drill, an empty file would describe the default cluster, which is healthy.
        let is_empty = text.parse().is_ok_and(|keys: toml::Table| keys.is_empty());
        is_empty || is_list_of_nodes(&text)
    })
}

/// Even a damaged one.
pub(crate) fn is_list_of_nodes(text: &str) -> bool {
    let is_drill =
        text.contains("[[") && text.contains(" = ") || text.parse::<toml::Table>().is_ok();
    !is_drill
        && match RealCluster::parse(text, "") {
            Ok(_) => true,
            Err(ImportError::NoList | ImportError::Configuration) => false,
            Err(_) => DeploymentFile::of(text).is_none(),
        }
}

fn save(source: &SourceArguments, out: Option<&Path>) -> Result<PathBuf, Exit> {
    let import = Import::read(source, "imported")?;
    if let Err(why) = &import.config {
        return Err(Exit::InvalidDrill.because(why));
    }
    let diagnosis = &import.examined.diagnosis;
    let has_screen =
        diagnosis.outage.is_some() || diagnosis.is_unlike_its_drill || diagnosis.is_partial;
    if has_screen {
        ViewArguments::default().report(&import.screen(Path::new(REPAIR_FOLDER)));
    }
    let all = diagnosis.outage.iter().chain(&diagnosis.warnings);
    for warning in all.filter(|found| found.severity <= Severity::Warning) {
        let title = warning.title.shown(&diagnosis.real_names);
        let text = format!("{title}. `redrill check` says more about this cluster.");
        if has_screen {
            input_warnings::remember(&text);
        } else {
            input_warnings::give(&format!("warning[{}]", warning.code), &text);
        }
    }
    import.check_start()?;
    let file = keep(&import.examined.drill.text, out).map_err(|why| match why {
        NotKept::Unreadable(_) => Exit::InvalidDrill.because(why),
        NotKept::NotWritten(_) => Exit::Usage.because(why),
    })?;
    output::message(&format!("imported the cluster as {}", file.display()));
    Ok(file)
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum NotKept {
    #[error(transparent)]
    Unreadable(#[from] toml::de::Error),
    #[error("{0}")]
    NotWritten(String),
}

/// Writes the drill of an import. Its name follows from its keys, so that a later import leaves the commands of this result
/// intact.
pub(crate) fn keep(text: &str, out: Option<&Path>) -> Result<PathBuf, NotKept> {
    let keys: toml::Table = text.parse()?;
    let name = format!(
        "cluster-{:08x}.toml",
        xxh3_64(keys.to_string().as_bytes()) as u32
    );
    let file = out.unwrap_or(Path::new("redrill-out")).join(name);
    // Comments have figures of the moment, such as the lag. With new ones, an interrupted sweep would start again.
    let is_saved = redrill::internal::read_text(&file).is_ok_and(|old| old.parse() == Ok(keys));
    if !is_saved {
        files::write_text(&file, text).map_err(NotKept::NotWritten)?;
    }
    Ok(file)
}
