//! What people paste when a cluster is broken: lists, replies and settings in any order, with prose between them.
//!
//! An import refuses a damaged list, because its drill must be right. The person on call may have nothing better. So we
//! use what can be read, say what could not, and propose no repair if a node may be missing.

mod known;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use redrill_node::NodeId;

use super::real_cluster::RealCluster;
use crate::import::facts::copies::seen::is_of_unknown_node;
use crate::import::read::cluster_check_warnings::CheckWarnings;
use crate::import::read::cluster_info::ClusterInfo;
use crate::import::read::error::ImportError;
use crate::import::read::line_kinds::{Kind, Lines, bold_line};
use crate::import::read::list_doubts::Doubt;
use crate::import::read::look::Look;
use crate::import::read::settings::NodeSettings;
use crate::import::read::source::{Source, SourceKind};
use crate::import::read::{config_file, lists};
use redrill::drill::deployment_file::DeploymentFile;

#[derive(Default)]
pub struct Material {
    files: Vec<File>,
}

struct File {
    name: String,
    lines: Lines,
    /// `Some` if it is a whole `redis.conf`, so that a missing directive has its default.
    configuration: Option<String>,
    list: Option<List>,
    cluster_info: Option<ClusterInfo>,
    /// The kinds of other replies that it has.
    replies: Vec<Part>,
    deployment: Option<DeploymentFile>,
    /// See [`bold_line`]. Nothing of such a file is used.
    bold_line: Option<usize>,
}

/// The part of a file that the reader of lists accepts.
struct List {
    text: String,
    is_state_file: bool,
    /// The number of the first line that was left out.
    damaged: Option<usize>,
}

impl List {
    /// The highest first. Each failover and each end of a migration raises one.
    fn epochs(&self) -> Vec<u64> {
        let nodes = lists::printed_nodes(&self.text).unwrap_or_default();
        let mut epochs: Vec<u64> = nodes.iter().map(|node| node.config_epoch).collect();
        epochs.sort_unstable();
        epochs.reverse();
        epochs
    }

    /// Prose with a node id looks like a damaged list, so each further attempt has fewer lines.
    fn find(lines: &Lines) -> Option<Self> {
        let is_list = |text: &str| lists::printed_nodes(text).is_ok_and(|nodes| !nodes.is_empty());
        let with_prose = lines.list_with_prose();
        // Logs come with megabytes of other programs' lines, and the reader tries many forms.
        if !lines.has(Kind::Node)
            && !with_prose.contains("master")
            && !with_prose.contains("primary")
        {
            return None;
        }
        let is_state_file = with_prose.contains("\nvars currentEpoch")
            && RealCluster::parse_state_file(&with_prose, "").is_ok();
        let nodes = lines.only(&[Kind::Node]);
        if let Some(text) = [&with_prose, &nodes].into_iter().find(|text| is_list(text)) {
            return Some(Self {
                text: text.clone(),
                is_state_file,
                damaged: None,
            });
        }
        let numbered = (1..)
            .zip(nodes.lines())
            .filter(|(_, line)| !line.is_empty());
        let (whole, damaged): (Vec<_>, Vec<_>) = numbered.partition(|(_, line)| is_list(line));
        let text: String = whole
            .into_iter()
            .flat_map(|(_, line)| [line, "\n"])
            .collect();
        is_list(&text).then(|| Self {
            text,
            is_state_file: false,
            damaged: damaged.first().map(|(number, _)| *number),
        })
    }
}

impl File {
    fn new(name: &str, text: &str) -> Self {
        let bold_line = bold_line(text);
        let text = if bold_line.is_some() { "" } else { text };
        let mut lines = Lines::of(text);
        let deployment = if lines.has(Kind::Node) {
            None
        } else {
            DeploymentFile::of(text)
        };
        if deployment.is_some() {
            // Its lines can look like settings, but the command of a container may override or ignore them.
            lines = Lines::of("");
        }
        let is_whole = text.lines().all(config_file::is_understood)
            && lines.only(&[Kind::Directive]).contains("cluster-enabled");
        Self {
            name: name.to_owned(),
            list: List::find(&lines).filter(|_| !is_whole),
            configuration: is_whole.then(|| text.to_owned()),
            cluster_info: cluster_info(&lines),
            replies: if is_whole {
                Vec::new()
            } else {
                replies(&lines)
            },
            deployment,
            bold_line,
            lines,
        }
    }

    fn add_replies(&self, cluster: &mut RealCluster) {
        if !self.replies.is_empty() {
            cluster.read_all_replies(&self.lines.only(&[Kind::Field, Kind::Other]), &self.name);
        }
    }

    /// Unlike a saved reply, a look adds to what the running nodes say.
    fn add_looks(&self, cluster: &mut RealCluster) -> Option<LeftOut> {
        let lines = self.lines.only(&[Kind::Look]);
        let lines = lines.lines().filter(|line| !line.is_empty());
        let looks: Vec<Option<Look>> = lines.map(Look::parse).collect();
        // A forgotten master has such slots.
        let is_unowned = |slot| cluster.nodes.iter().all(|node| !node.slots.contains(slot));
        let left_out = if looks.contains(&None) {
            Some(LeftOut::DamagedLook(self.name.clone()))
        } else {
            let mut whole = looks.iter().flatten();
            let foreign = whole.find(|look| {
                is_of_unknown_node(look, cluster) && !look.slot.is_some_and(is_unowned)
            });
            foreign.map(|look| LeftOut::ForeignLook(self.name.clone(), look.node))
        };
        cluster.looks.extend(looks.into_iter().flatten());
        left_out
    }

    fn is_recognized(&self) -> bool {
        let check = CheckWarnings::in_text(&self.lines.only(&[Kind::Other]));
        let has_warning = !check.open.is_empty() || check.has_disagreement || check.lacks_coverage;
        has_warning || self.used(true, self.list.is_some()).is_some() || self.unused(true).is_some()
    }

    fn unused(&self, has_state: bool) -> Option<LeftOut> {
        let has_reply = self.list.as_ref().is_some_and(|list| !list.is_state_file);
        if self.used(true, has_reply) != self.used(has_state, has_reply) {
            return Some(LeftOut::Outdated(self.name.clone()));
        }
        if let Some(line) = self.bold_line {
            return Some(LeftOut::Bold(self.name.clone(), line));
        }
        if let Some(file) = self.deployment {
            return Some(LeftOut::Deployment(self.name.clone(), file));
        }
        let has_damaged_list = self.list.is_none()
            && (self.lines.has(Kind::Node) || lists::is_cut(&self.lines.only(&[Kind::Other])));
        has_damaged_list.then(|| LeftOut::DamagedList(self.name.clone()))
    }

    fn used(&self, has_state: bool, has_list: bool) -> Option<(String, Vec<Part>)> {
        let mut found = Vec::new();
        if has_state {
            found.extend(has_list.then_some(Part::List));
            found.extend(self.cluster_info.map(|_| Part::ClusterInfo));
            found.extend(&self.replies);
        }
        found.extend(self.lines.has(Kind::Directive).then_some(Part::Settings));
        found.extend(self.lines.has(Kind::Look).then_some(Part::Look));
        (!found.is_empty()).then(|| (self.name.clone(), found))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    List,
    ClusterInfo,
    Info,
    ConfigGet,
    Settings,
    Look,
}

impl Part {
    /// For JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::List => "node-list",
            Self::ClusterInfo => "cluster-info",
            Self::Info => "info",
            Self::ConfigGet | Self::Settings => "configuration",
            Self::Look => "data-files",
        }
    }

    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::List => "a list of nodes",
            Self::ClusterInfo => "CLUSTER INFO",
            Self::Info => "INFO",
            Self::ConfigGet => "CONFIG GET",
            Self::Settings => "settings",
            Self::Look => "a look at data files",
        }
    }
}

/// All that was read.
pub struct Sorted {
    /// It has no nodes if there was no list.
    pub cluster: RealCluster,
    /// The parts of each file that count.
    pub used: Vec<(String, Vec<Part>)>,
    pub left_out: Vec<LeftOut>,
    /// The files in which a reader has found something, whether that counts or not.
    pub recognized: Vec<String>,
}

impl Material {
    /// `text` has no lines of logs.
    pub fn add(&mut self, name: &str, text: &str) {
        self.files.push(File::new(name, text));
    }

    /// A `running` cluster is newer than any saved list or reply, so only the settings of files are added to it.
    #[must_use]
    pub fn sort(&self, running: Option<RealCluster>) -> Sorted {
        let has_state = running.is_none();
        let lists = self.lists();
        let mut left_out = Vec::new();
        let listed = || {
            let read = joined(&lists)?;
            read.map_err(|error| left_out.push(LeftOut::Lists(error)))
                .ok()
        };
        let mut cluster = running
            .or_else(listed)
            .unwrap_or_else(RealCluster::without_nodes);
        if has_state {
            let prose: String = self
                .files
                .iter()
                .map(|file| file.lines.only(&[Kind::Other]))
                .collect();
            cluster.check = CheckWarnings::in_text(&prose);
        }
        let mut used = Vec::new();
        for file in &self.files {
            let has_list =
                !cluster.nodes.is_empty() && lists.iter().any(|(name, _)| *name == file.name);
            used.extend(file.used(has_state, has_list));
            if has_state {
                file.add_replies(&mut cluster);
                cluster.cluster_info = file.cluster_info.unwrap_or(cluster.cluster_info);
            }
            if let Some(Err(error)) = file
                .configuration
                .as_ref()
                .map(|text| cluster.read_settings(text, &file.name))
            {
                left_out.push(LeftOut::Settings(file.name.clone(), error));
            }
            left_out.extend(file.unused(has_state));
            left_out.extend(file.add_looks(&mut cluster));
        }
        cluster
            .sources
            .extend(self.files.iter().filter_map(excerpt));
        let recognized = self.files.iter().filter(|file| file.is_recognized());
        Sorted {
            recognized: recognized.map(|file| file.name.clone()).collect(),
            cluster,
            used,
            left_out,
        }
    }

    /// A `nodes.conf` can be old, so it counts only if there is no other list. Of several, we take the one that has seen
    /// the last failover.
    fn lists(&self) -> Vec<(&str, &List)> {
        let files = self.files.iter();
        let all = files.filter_map(|file| Some((file.name.as_str(), file.list.as_ref()?)));
        let (state_files, replies): (Vec<_>, Vec<_>) =
            all.partition(|(_, list)| list.is_state_file);
        if !replies.is_empty() {
            return replies;
        }
        let each = state_files.into_iter();
        Vec::from_iter(each.min_by_key(|(_, list)| Reverse(list.epochs())))
    }
}

impl RealCluster {
    /// Adds the settings and the replies that were pasted beside its list.
    #[must_use]
    pub fn with_paste(mut self, name: &str, text: &str) -> Self {
        let file = File::new(name, text);
        file.add_replies(&mut self);
        // Only an incident has a place for what was left out.
        file.add_looks(&mut self);
        self.sources.extend(excerpt(&file));
        self
    }
}

/// Prose can quote a field of a reply that was true at another time, so only lines of their own count.
fn cluster_info(lines: &Lines) -> Option<ClusterInfo> {
    let fields = lines.only(&[Kind::Field]);
    if fields.contains("cluster_state:") {
        return Some(ClusterInfo::in_text(&fields));
    }
    // A web page puts a whole reply into one line.
    let text = lines.only(&[Kind::Field, Kind::Other]);
    text.contains("cluster_slots_assigned:")
        .then(|| ClusterInfo::in_text(&text))
}

fn replies(lines: &Lines) -> Vec<Part> {
    let mut read = RealCluster::without_nodes();
    read.read_all_replies(&lines.only(&[Kind::Field, Kind::Other]), "");
    let has_settings = read
        .sources
        .iter()
        .any(|source| !source.settings.is_empty());
    let info = (!read.answers_of_unknown_nodes.is_empty()).then_some(Part::Info);
    info.into_iter()
        .chain(has_settings.then_some(Part::ConfigGet))
        .collect()
}

fn joined(lists: &[(&str, &List)]) -> Option<Result<RealCluster, ImportError>> {
    let (name, first) = lists.first()?;
    let text: String = lists.iter().map(|(_, list)| list.text.as_str()).collect();
    let cluster = RealCluster::new(&text, first.is_state_file, name).map(|mut cluster| {
        let damaged = lists.iter().find_map(|(_, list)| list.damaged);
        if let Some(line) = damaged {
            // It explains why slots are missing.
            cluster
                .doubts
                .retain(|doubt| !doubt.forbids_repair() && *doubt != Doubt::MissingSlots);
            cluster.doubts.push(Doubt::DamagedLine(line));
        }
        cluster.cluster_info = ClusterInfo::default();
        cluster
    });
    Some(cluster)
}

/// People paste a few lines of their configuration. Those that they leave out are unknown, and have no default.
fn excerpt(file: &File) -> Option<Source> {
    let mut settings = NodeSettings::default();
    let has_some = settings
        .read_configuration(&file.lines.only(&[Kind::Directive]))
        .ok()?;
    settings.is_complete = false;
    (has_some && file.configuration.is_none()).then(|| Source {
        kind: SourceKind::File,
        name: file.name.clone(),
        settings,
    })
}

/// A part of the input that does not count. Most cases have the name of its file.
pub enum LeftOut {
    /// The running nodes are newer than its lists and replies.
    Outdated(String),
    DamagedList(String),
    DamagedLook(String),
    /// With the number of the first such line.
    Bold(String, usize),
    Deployment(String, DeploymentFile),
    /// It is about a node that the list does not have.
    ForeignLook(String, NodeId),
    Lists(ImportError),
    Settings(String, ImportError),
}
