//! Does the work that a result or a script gives to the operator, and nothing else.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use redrill_sim::scenario::CrashKind;

use crate::answer::Answer;
use crate::broken::Past;
use crate::case::Case;
use crate::cluster::Cluster;
use crate::files::{self, Files};
use crate::keys::{self, Keys};

/// From the start of a node until the operator is back at the terminal.
const BOOT_MS: u64 = 10_000;

#[derive(Clone, Copy)]
enum Work {
    Hold,
    Save,
    Start,
    ShutDown,
    Kill,
    TurnOnAppendonly,
}

/// The words before and after the nodes of each kind of work.
const PHRASES: [(&str, &str, Work); 8] = [
    ("Keep ", " stopped", Work::Hold),
    ("Save the data of ", ", which", Work::Save),
    ("opy the files of ", " to a safe place", Work::Save),
    ("Start ", " with", Work::Start),
    (
        "automatic restart of the master ",
        ", and stop",
        Work::ShutDown,
    ),
    ("Kill ", " (kill -9)", Work::Kill),
    ("at the old address of ", " until", Work::Kill),
    (
        "If the next start of ",
        " has appendonly yes",
        Work::TurnOnAppendonly,
    ),
];

pub(crate) struct Hands<'a> {
    case: &'a Case,
    past: &'a Past,
    files: OnceCell<BTreeMap<usize, Files>>,
    /// What the nodes had that the operator has shut down.
    shut_down: BTreeMap<usize, Keys>,
    /// The keys that are in a safe place.
    pub(crate) saved: Keys,
    /// The nodes that redrill has asked to start.
    pub(crate) started: BTreeSet<usize>,
    pub(crate) has_saved_memory: bool,
    pub(crate) has_saved_files: bool,
}

impl<'a> Hands<'a> {
    pub(crate) fn new(case: &'a Case, past: &'a Past) -> Self {
        Self {
            case,
            past,
            files: OnceCell::new(),
            shut_down: BTreeMap::new(),
            saved: Keys::new(),
            started: BTreeSet::new(),
            has_saved_memory: false,
            has_saved_files: false,
        }
    }

    /// As they were when the operator first looked.
    pub(crate) fn files(&self) -> &BTreeMap<usize, Files> {
        self.files.get_or_init(|| files::read(self.case, self.past))
    }

    /// The keys in its memory, or else in its files.
    pub(crate) fn copy(&self, cluster: &mut Cluster<'_>, node: usize) -> Keys {
        let has_files = cluster.address(node).is_some() || self.case.at.can_start[node];
        let in_files = || Some(self.files().get(&node)?.keys.clone());
        keys::on(cluster, node)
            .or_else(|| self.shut_down.get(&node).cloned())
            .or_else(|| has_files.then(in_files).flatten())
            .unwrap_or_default()
    }

    /// The keys of all nodes.
    pub(crate) fn copies(&self, cluster: &mut Cluster<'_>) -> Keys {
        let nodes = cluster.nodes();
        nodes.flat_map(|node| self.copy(cluster, node)).collect()
    }

    pub(crate) fn obey(&mut self, cluster: &mut Cluster<'_>, answer: &Answer, text: &str) {
        if text.contains("each stopped node that is not in the table") {
            self.save_unlisted(cluster, answer, text);
        }
        for (before, after, work) in PHRASES {
            let lists = text
                .split(before)
                .skip(1)
                .filter_map(|rest| rest.split_once(after));
            let nodes: Vec<usize> = lists
                .flat_map(|(names, _)| answer.named_in(names, cluster))
                .collect();
            if matches!(work, Work::Start) {
                edit_before_start(cluster, &nodes, text);
            }
            for node in nodes {
                self.work_on(cluster, node, work, text);
            }
        }
    }

    pub(crate) fn start_forgotten(
        &mut self,
        cluster: &mut Cluster<'_>,
        answer: &Answer,
        masters: &[usize],
        text: &str,
    ) {
        self.save_unlisted(cluster, answer, text);
        edit_before_start(cluster, masters, text);
        for master in masters {
            self.work_on(cluster, *master, Work::Start, text);
        }
    }

    fn save_unlisted(&mut self, cluster: &mut Cluster<'_>, answer: &Answer, text: &str) {
        for node in cluster.nodes() {
            if cluster.address(node).is_none() && !answer.lists(node, cluster) {
                self.work_on(cluster, node, Work::Save, text);
            }
        }
    }

    fn work_on(&mut self, cluster: &mut Cluster<'_>, node: usize, work: Work, text: &str) {
        match work {
            Work::Hold => cluster.hold(node),
            Work::Save => {
                self.has_saved_memory |= text.contains("Save the data");
                self.has_saved_files |= text.contains("opy the files");
                let keys = self.copy(cluster, node);
                self.saved.extend(keys);
            }
            Work::Start => {
                let appendonly = text.contains("with appendonly no").then_some(false);
                self.started.insert(node);
                self.start_with_its_host(cluster, node, appendonly);
            }
            Work::ShutDown => {
                let keys = self.copy(cluster, node);
                self.shut_down.insert(node, keys);
                if text.contains("SHUTDOWN SAVE") {
                    let _ = cluster.ask(node, "SAVE");
                }
                cluster.end(node, CrashKind::Kill);
                cluster.hold(node);
            }
            Work::TurnOnAppendonly => {
                if cluster.declares_appendonly(node) {
                    cluster.sleep(BOOT_MS);
                    let _ = cluster.ask(node, "CONFIG SET appendonly yes");
                }
            }
            Work::Kill => {
                cluster.end(node, CrashKind::Kill);
                cluster.hold(node);
            }
        }
    }

    /// A host that boots starts all its nodes, unless their automatic start is off.
    fn start_with_its_host(
        &self,
        cluster: &mut Cluster<'_>,
        node: usize,
        appendonly: Option<bool>,
    ) {
        let at = &self.case.at;
        if cluster.address(node).is_some() || !at.can_start[node] {
            return;
        }
        cluster.start_with(node, appendonly);
        let neighbours = (0..at.hosts.len()).filter(|other| at.hosts[*other] == at.hosts[node]);
        for other in neighbours.filter(|other| at.can_start[*other]) {
            if !cluster.is_held(other) {
                cluster.start(other);
            }
        }
        if !at.hosts.is_empty() || at.hesitates {
            cluster.sleep(BOOT_MS);
        }
    }
}

/// Gives their `redis.conf` the `appendonly` that the step asks for. If no node runs, the operator remembers the value.
fn edit_before_start(cluster: &mut Cluster<'_>, nodes: &[usize], text: &str) {
    let appendonly = if text.contains("appendonly yes in redis.conf") {
        true
    } else if text.contains("appendonly that") {
        let mut running = cluster.masters().into_iter().chain(cluster.members());
        let asked = running.find_map(|node| cluster.appends(node));
        asked.unwrap_or(cluster.scenario.config.appendonly)
    } else {
        return;
    };
    for node in nodes {
        cluster.declare_appendonly(*node, appendonly);
    }
}
