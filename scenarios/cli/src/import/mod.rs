//! `redrill import`: turns the state of a real cluster into a drill.

mod access;
mod connection;
pub(crate) mod progress;
mod running;
mod target;
mod tls;

use std::path::{Path, PathBuf};

use self::access::Access;
use redrill::InvalidDrill;
use redrill::internal::{DeploymentFile, decode_text, decode_text_lossy, read_file, read_stream};
use redrill_node::ServerVersion;
use redrill_operate::import::UnusableConfig;
use redrill_operate::import::{Login, RealCluster, ZoneRule};
use redrill_operate::incident::Logs;
use redrill_operate::{Diagnosis, Examined, join};
use redrill_reports::diagnostics::{Answer, Diagnostic};
use redrill_reports::document::{Block, Screen, Section};
use redrill_sim::limits::TEXT_MB;

use super::{Exit, engines, init, output};
use crate::exit::OrExit;
use crate::kubernetes::KubernetesArguments;
use crate::output::ViewArguments;
use crate::scripts::{self, REPAIR_FOLDER};
pub(crate) use access::AccessArguments;
pub(crate) use target::Target;

/// Create a drill from a real cluster.
///
/// HOST:PORT is any node of a running cluster. The command asks it for the other nodes, and each of them for its version,
/// settings and load, with CLUSTER NODES, INFO and CONFIG GET. If slots have no owner, it counts their keys. It
/// changes nothing.
#[derive(Debug, clap::Args)]
pub(crate) struct ImportArguments {
    #[command(flatten)]
    source: SourceArguments,
    /// The name of the drill.
    #[arg(long)]
    name: Option<String>,
    /// The file to create. By default the drill is printed. Existing files are never overwritten.
    #[arg(long, short, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    view: ViewArguments,
}

/// Where a real cluster is, and what is known about it besides.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct SourceArguments {
    /// HOST:PORT, a redis:// or rediss:// URL, or a file with what redis-cli printed for CLUSTER NODES, CLUSTER SHARDS,
    /// --cluster check or --cluster call, or a nodes.conf; - reads standard input. Prompts and other text around the
    /// nodes are ignored.
    #[arg(value_name = "HOST:PORT|FILE", required_unless_present = "kubernetes")]
    pub(crate) source: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) kubernetes: KubernetesArguments,
    /// A redis.conf, the servers' command line, or the saved output of CONFIG GET or INFO, of one node or of
    /// `redis-cli --cluster call`. Give it once for each file.
    #[arg(long, value_name = "redis.conf")]
    config: Vec<PathBuf>,
    /// The version of the servers.
    #[arg(long, value_name = "ENGINE", value_parser = engines::AnyVersion)]
    engine: Option<ServerVersion>,
    /// The nodes of a zone: a=10.1.0.0/16 or a=10.1. by address, or a list of hosts, host:port,
    /// ports or names in the drill. In a host, * matches any characters.
    #[arg(long, value_name = "NAME=NODES")]
    zone: Vec<ZoneRule>,
    #[command(flatten)]
    access: AccessArguments,
}

impl SourceArguments {
    pub(crate) fn of(source: &Path, access: &AccessArguments) -> Self {
        Self {
            source: Some(source.to_owned()),
            access: access.clone(),
            ..Self::default()
        }
    }

    pub(crate) fn with_settings(self, config: &[PathBuf], engine: Option<ServerVersion>) -> Self {
        Self {
            config: config.to_vec(),
            engine,
            ..self
        }
    }

    /// The override that gives a drill the options for the user and TLS.
    pub(crate) fn access_override(&self) -> Option<String> {
        let words = self.access.for_cli(None);
        (!words.is_empty())
            .then(|| format!("operations.cli-options={}", serde_json::Value::from(words)))
    }

    /// If the source is a drill, a copy with the settings of `--config` takes its place.
    pub(crate) fn add_config_to_drill(&mut self, out: &Path) -> Result<(), Exit> {
        if let Some(drill) = self
            .source
            .as_mut()
            .filter(|path| crate::cluster::is_toml(path))
            && !self.config.is_empty()
        {
            let config = std::mem::take(&mut self.config);
            *drill =
                crate::cluster::with_config(drill, &config, self.engine.take(), true, Some(out))?;
        }
        Ok(())
    }

    /// The source, if it is a drill already.
    pub(crate) fn drill(&self) -> Result<Option<&Path>, Exit> {
        let drill = self
            .source
            .as_deref()
            .filter(|path| crate::cluster::is_toml(path));
        if drill.is_some()
            && (self.engine.is_some() || !self.config.is_empty() || !self.zone.is_empty())
        {
            output::error(
                "--config, --engine and --zone are for an import. A drill has these in its file",
            );
            return Err(Exit::Usage);
        }
        Ok(drill)
    }
}

pub(crate) fn import(arguments: &ImportArguments) -> Result<Exit, Exit> {
    let name = arguments.name.as_deref().unwrap_or("imported");
    let import = Import::read(&arguments.source, name)?;
    let mut screen = import.screen(Path::new(REPAIR_FOLDER));
    screen.sections.append(&mut screen.details);
    if !screen.answer.diagnostics().is_empty() || !screen.sections.is_empty() {
        arguments.view.report(&screen);
    }
    let text = import.examined.drill.text;
    // A real cluster can be in a state that no drill can start from, for example with slots that have no owner.
    match redrill::internal::parse("the imported drill", name, &text, &[]) {
        Ok(loaded) => output::warnings(&loaded.warnings),
        Err(bad) => {
            output::message("the drill was written, but you must correct it before it can run:");
            output::invalid_drill(&bad);
        }
    }
    match &arguments.out {
        Some(path) => {
            init::write_new(path, &text).or_exit(Exit::Usage)?;
            output::message(&format!("wrote {}", path.display()));
        }
        None => output::result(&text),
    }
    Ok(Exit::Pass)
}

/// A real cluster that has been read.
pub(crate) struct Import {
    pub(crate) examined: Examined,
    pub(crate) has_asked_nodes: bool,
    /// The diagnosis only warns of such settings, but no drill may pass with them.
    pub(crate) config: Result<(), UnusableConfig>,
    /// What was understood and assumed of its pods.
    pub(crate) pods: Option<Section>,
}

impl Import {
    /// `name` is that of the drill.
    pub(crate) fn read(arguments: &SourceArguments, name: &str) -> Result<Self, Exit> {
        let stdin = Some(Path::new("-"));
        if arguments.source.as_deref() == stdin && arguments.kubernetes.file() == stdin {
            return Err(Exit::Usage
                .because("only one of the nodes and --kubernetes can come from standard input"));
        }
        let target = running_node(arguments).or_exit(Exit::Usage)?;
        imported(arguments, target.as_ref(), name)
    }

    /// Call it after the [`Self::screen`] was shown.
    pub(crate) fn check_start(&self) -> Result<(), Exit> {
        if self.examined.diagnosis.is_unlike_its_drill {
            return Err(Exit::InvalidDrill.because("a simulation cannot begin from this state: repair the cluster first, as the lines above say"));
        }
        Ok(())
    }

    /// What the import knows without a rehearsal. It writes the scripts of repairs into the folder.
    pub(crate) fn screen(&self, folder: &Path) -> Screen {
        let diagnosis = &self.examined.diagnosis;
        let found = diagnostics(&self.examined, diagnosis.problems().collect(), folder);
        let basis = if diagnosis.is_unlike_its_drill {
            "No drill can have this outage. Import the cluster again after its repair."
        } else {
            "No further failure was tried: `redrill rehearse` does that."
        };
        let mut screen = Screen::new(
            Answer::new(found, "The cluster was read", basis).with_names(&diagnosis.real_names),
        );
        screen.details.extend(self.pods.clone());
        screen
    }
}

/// Those of an import, joined with what was `found` in its drill. It writes the scripts of repairs into the folder.
pub(crate) fn diagnostics(
    examined: &Examined,
    found: Vec<Diagnostic>,
    folder: &Path,
) -> Vec<Diagnostic> {
    let outage = examined.outage(&scripts::write_repairs(examined, folder));
    join(
        outage
            .into_iter()
            .chain(examined.diagnosis.true_now(found))
            .chain(examined.diagnosis.warnings.clone())
            .collect(),
    )
}

fn imported(
    arguments: &SourceArguments,
    target: Option<&Target>,
    name: &str,
) -> Result<Import, Exit> {
    let pods = arguments.kubernetes.read()?;
    let (shown, text, mut cluster) = match (target, &arguments.source, &pods) {
        (Some(target), ..) => ask(target, &[], &arguments.access)?,
        (None, None, Some(pods)) => (String::new(), String::new(), pods.cluster()?),
        (None, file, _) => read(file.as_deref().unwrap_or(Path::new("-")))?,
    };
    for path in &arguments.config {
        let settings = configuration(path)?;
        let shown = path.display().to_string();
        cluster = (cluster.with_config(&settings, &shown))
            .map_err(|error| error.explain(&shown, &settings))?;
    }
    if let Some(pods) = &pods {
        cluster = pods.add_to(cluster)?;
    }
    cluster = cluster.with_cli_options(arguments.access.for_cli(target));
    if let Some(version) = arguments.engine {
        cluster = cluster.with_version(version);
    }
    let diagnosed = cluster
        .diagnose(&arguments.zone)
        .map_err(|error| error.explain(&shown, &text))?;
    let Diagnosis {
        outage, real_names, ..
    } = &diagnosed.diagnosis;
    let headline = outage.as_ref().map(|outage| outage.title.shown(real_names));
    let summary = cluster.kubernetes_summary();
    Ok(Import {
        examined: progress::try_repairs(diagnosed, name, headline),
        has_asked_nodes: target.is_some(),
        config: cluster.check_config(),
        pods: summary.map(|lines| Section::untitled([Block::Code(lines)])),
    })
}

/// The running node that the arguments name, unless there is a file of this name.
fn running_node(arguments: &SourceArguments) -> Result<Option<Target>, String> {
    let target = match arguments.source.as_ref().filter(|it| !it.exists()) {
        Some(source) => Target::parse(&source.to_string_lossy())?,
        None => None,
    };
    let url_has_tls = target.as_ref().is_some_and(|it| it.has_tls);
    arguments.access.check(url_has_tls)?;
    Ok(target)
}

/// Asks a running cluster, also at `further` addresses.
/// Returns the name of the source in messages, the list of nodes, and the cluster.
pub(crate) fn ask(
    target: &Target,
    further: &[String],
    arguments: &AccessArguments,
) -> Result<(String, String, RealCluster), InvalidDrill> {
    ask_with(target, further, &access(target, arguments)?)
}

/// Also gives the reply of each node to `SLOWLOG GET` to the logs, if there are any.
pub(crate) fn ask_beside_logs(
    target: &Target,
    further: &[String],
    arguments: &AccessArguments,
    logs: &mut Logs,
) -> Result<RealCluster, InvalidDrill> {
    let access = access(target, arguments)?;
    let (_, _, cluster) = ask_with(target, further, &access)?;
    if logs.other_text().iter().any(|file| file.log_lines > 0) {
        let (servers, addresses): (Vec<_>, Vec<_>) = cluster.answered().into_iter().unzip();
        let replies = running::slowlogs(&addresses, &access);
        if replies.contains(&None) {
            output::message(
                "warning: not all nodes answered SLOWLOG GET. An ACL user needs +slowlog|get",
            );
        }
        for (server, words) in servers.into_iter().zip(replies) {
            logs.add_slowlog(server, &words.unwrap_or_default());
        }
    }
    Ok(cluster)
}

fn access(target: &Target, arguments: &AccessArguments) -> Result<Access, InvalidDrill> {
    let access = arguments.read(target);
    access.map_err(|why| InvalidDrill::about_server(&target.address, &why))
}

fn ask_with(
    target: &Target,
    further: &[String],
    access: &Access,
) -> Result<(String, String, RealCluster), InvalidDrill> {
    let address = &target.address;
    let text =
        running::nodes(address, access).map_err(|why| InvalidDrill::about_server(address, &why))?;
    let shown = format!("the cluster of {address}");
    let cluster =
        RealCluster::parse(&text, &shown).map_err(|error| error.explain(&shown, &text))?;
    let nodes = &mut running::Nodes(access);
    let cluster = cluster
        .with_given(further, nodes)
        .with_running(address, nodes);
    let cluster = match (&access.password, access.user.as_deref()) {
        (None, _) => cluster,
        (Some(_), None) => cluster.with_login(Login::DefaultUser),
        (Some(_), Some(_)) => cluster.with_login(Login::OtherUser),
    };
    Ok((shown, text, cluster))
}

/// Reads a file or standard input.
fn read(file: &Path) -> Result<(String, String, RealCluster), InvalidDrill> {
    let (shown, text) = if file == Path::new("-") {
        let text = read_stream(std::io::stdin(), TEXT_MB)
            .and_then(|bytes| decode_text(&bytes))
            .map_err(|error| InvalidDrill::about_file("standard input", &error.to_string()))?;
        ("standard input".to_owned(), text)
    } else {
        (
            file.display().to_string(),
            redrill::internal::read_text(file)?,
        )
    };
    let is_state_file = file.extension().is_some_and(|ending| ending == "conf");
    let cluster = match is_state_file {
        true => RealCluster::parse_state_file(&text, &shown),
        false => RealCluster::parse(&text, &shown).map(|list| list.with_paste(&shown, &text)),
    };
    let cluster = cluster.map_err(|error| error.explain(&shown, &text))?;
    Ok((shown, text, cluster))
}

/// Reads a `redis.conf`. Its comments may have any encoding.
pub(crate) fn configuration(path: &Path) -> Result<String, InvalidDrill> {
    let text = read_file(path, TEXT_MB)
        .and_then(|bytes| decode_text_lossy(&bytes))
        .map_err(|error| {
            InvalidDrill::about_file(&path.display().to_string(), &error.to_string())
        })?;
    match DeploymentFile::of(&text) {
        Some(file) => Err(file.refusal(&path.display().to_string())),
        None => Ok(text),
    }
}
