//! Which node wrote which log.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SavedNode, ServerVersion};

use super::reader::{Line, Logs, Run, RunNumber};
use super::words::{Id, Said};

/// The index of a [`Member`].
pub(super) type Who = u16;

/// A node of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub(super) name: String,
    /// The ids that it had, in this order. A node that lost its files has a new one.
    pub(super) ids: Vec<Id>,
    /// Its processes in the order of time; empty if its log is missing.
    pub(super) runs: Vec<RunNumber>,
    pub(super) port: Option<u16>,
    /// `redis 7.4.7`
    pub(super) version: Option<Box<str>>,
    /// What CLUSTER NODES says about it.
    pub(super) saved: Option<SavedNode>,
}

/// All nodes that the logs mention.
#[derive(Debug, Default)]
pub(super) struct Members {
    pub(super) all: Vec<Member>,
    /// By run.
    pub(super) of_run: Vec<Who>,
    /// By id.
    of_id: Vec<Option<Who>>,
}

impl Members {
    pub(super) fn new(logs: &Logs, logs_of_files: &[&str], nodes: &[SavedNode]) -> Self {
        let mut members = Self::default();
        let mut streams: BTreeMap<(&str, &str), Vec<RunNumber>> = BTreeMap::new();
        for (number, run) in (0..).zip(&logs.runs) {
            let key = (logs_of_files[run.file], &*run.stream);
            streams.entry(key).or_default().push(number);
        }
        for runs in streams.into_values() {
            members.add_stream(logs, runs);
        }
        members.recognise(logs);
        members.index(logs);
        for id in 0..logs.known.ids.len() {
            if members.of_id[id].is_none() {
                members.add_missing(id as Id);
            }
        }
        for node in nodes {
            members.add_saved(logs, node);
        }
        members.name(logs, logs_of_files);
        members
    }

    pub(super) fn of(&self, id: Id) -> Option<Who> {
        self.of_id.get(usize::from(id)).copied().flatten()
    }

    /// The node that wrote a line.
    pub(super) fn speaker(&self, line: &Line) -> Who {
        self.of_run[usize::from(line.run)]
    }

    pub(super) fn get(&self, who: Who) -> &Member {
        &self.all[usize::from(who)]
    }

    pub(super) fn numbers(&self) -> std::ops::Range<Who> {
        0..self.all.len() as Who
    }

    /// Assigns the runs of one log to nodes: usually one, but several logs may be mixed.
    fn add_stream(&mut self, logs: &Logs, mut runs: Vec<RunNumber>) {
        let run = |number: RunNumber| &logs.runs[usize::from(number)];
        runs.sort_by_key(|number| (run(*number).first_ms, *number));
        let mut here: Vec<usize> = Vec::new();
        for number in runs {
            let new = run(number);
            let last = |member: &Member| member.runs.last().map(|last| run(*last));
            // The last line of a process can be later than the first one of the next, because of their clocks.
            let follows =
                |member: &Member| last(member).is_some_and(|it| it.last_ms <= new.first_ms + 1000);
            let same_id = |member: &Member| new.id.is_some_and(|id| member.ids.contains(&id));
            let same_process = |member: &Member| {
                !new.starts && follows(member) && last(member).is_some_and(|it| it.pid == new.pid)
            };
            let by_id = (0..self.all.len()).find(|index| same_id(&self.all[*index]));
            let by_process = here
                .iter()
                .copied()
                .find(|index| same_process(&self.all[*index]));
            let found = by_id.or(by_process).or(match here[..] {
                [only] if follows(&self.all[only]) => Some(only),
                _ => None,
            });
            let index = found.unwrap_or_else(|| {
                self.all.push(Member::default());
                self.all.len() - 1
            });
            if !here.contains(&index) {
                here.push(index);
            }
            self.all[index].add(number, new);
        }
    }

    /// Finds the ids of nodes whose logs do not begin with a start. Votes and FAIL messages in other logs name them.
    fn recognise(&mut self, logs: &Logs) {
        self.index(logs);
        let mut winners: BTreeMap<u32, Who> = BTreeMap::new();
        let mut asked: BTreeMap<Who, u32> = BTreeMap::new();
        for line in &logs.lines {
            let who = self.speaker(line);
            if let Said::AsksForVotes { epoch } = line.said {
                asked.insert(who, epoch);
            } else if line.said == Said::Wins
                && let Some(epoch) = asked.get(&who)
            {
                winners.insert(*epoch, who);
            }
        }
        let mut found: BTreeMap<(Who, Id), u32> = BTreeMap::new();
        let mut marks: BTreeMap<Id, Vec<(Who, i64)>> = BTreeMap::new();
        for line in &logs.lines {
            if let Said::MarksFailed(id) = line.said {
                let who = self.speaker(line);
                marks.entry(id).or_default().push((who, line.at_ms));
            }
        }
        for line in &logs.lines {
            if let Said::Grants { to, epoch } = line.said {
                if let Some(winner) = winners.get(&epoch) {
                    *found.entry((*winner, to)).or_default() += 100;
                }
            } else if let Said::HearsFailed { id, from } = line.said {
                let marked = marks.get(&id).into_iter().flatten();
                for (who, _) in marked.filter(|(_, at_ms)| at_ms.abs_diff(line.at_ms) < 1000) {
                    *found.entry((*who, from)).or_default() += 1;
                }
            }
        }
        let mut found: Vec<((Who, Id), u32)> = found.into_iter().collect();
        found.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        for ((who, id), _) in found {
            let member = &self.all[usize::from(who)];
            if member.ids.is_empty() && self.of_id[usize::from(id)].is_none() {
                self.give(who, id);
            }
        }
        self.eliminate(logs);
    }

    /// A node does not mention itself. If only one log without an id is left that does not mention a node, it is its log.
    fn eliminate(&mut self, logs: &Logs) {
        for id in 0..self.of_id.len() as Id {
            if self.of_id[usize::from(id)].is_some() {
                continue;
            }
            let mentions = |run: &RunNumber| logs.runs[usize::from(*run)].mentions.contains(&id);
            let may_be = |who: &Who| {
                let member = self.get(*who);
                member.ids.is_empty() && !member.runs.iter().any(mentions)
            };
            let candidates: Vec<Who> = self.numbers().filter(may_be).collect();
            if let [only] = candidates[..] {
                self.give(only, id);
            }
        }
    }

    fn give(&mut self, who: Who, id: Id) {
        self.all[usize::from(who)].ids.push(id);
        self.of_id[usize::from(id)] = Some(who);
    }

    fn index(&mut self, logs: &Logs) {
        self.of_run = vec![0; logs.runs.len()];
        self.of_id = vec![None; logs.known.ids.len()];
        for (who, member) in (0..).zip(&self.all) {
            for run in &member.runs {
                self.of_run[usize::from(*run)] = who;
            }
            for id in &member.ids {
                self.of_id[usize::from(*id)] = Some(who);
            }
        }
    }

    /// A node of which there is no log.
    fn add_missing(&mut self, id: Id) {
        self.all.push(Member::default());
        self.give(self.all.len() as Who - 1, id);
    }

    fn add_saved(&mut self, logs: &Logs, node: &SavedNode) {
        let id = logs.known.ids.get_index_of(&node.id);
        let known = id.and_then(|id| self.of_id[id]);
        let same_port = |who: &Who| {
            self.get(*who).ids.is_empty() && self.get(*who).port == Some(node.address.port)
        };
        let who = known
            .or_else(|| self.numbers().find(same_port))
            .unwrap_or_else(|| {
                self.all.push(Member::default());
                self.all.len() as Who - 1
            });
        self.all[usize::from(who)].saved = Some(node.clone());
    }

    /// Names the nodes after their logs: pods, containers, hosts or files. A node without a log has its own name, its
    /// address or a short id.
    fn name(&mut self, logs: &Logs, logs_of_files: &[&str]) {
        let mut names: Vec<String> = Vec::new();
        for member in &self.all {
            let run = member.runs.first().map(|run| &logs.runs[usize::from(*run)]);
            let own = member.ids.first().and_then(|id| logs.known.names.get(id));
            let name = match (run, own, &member.saved) {
                (Some(run), _, _) if !run.stream.is_empty() => run.stream.to_string(),
                (Some(run), _, _) if !logs_of_files[run.file].is_empty() => {
                    logs_of_files[run.file].to_owned()
                }
                (_, Some(own), _) => own.to_string(),
                (_, _, Some(saved)) => address(saved),
                _ => String::new(),
            };
            names.push(name);
        }
        // With n0/redis.log and n1/redis.log, the folders are the names.
        let last = |path: &String| last_parts(path, 0, 1);
        let is_same = names.len() > 1 && names.iter().all(|path| last(path) == last(&names[0]));
        let folders = names
            .iter()
            .map(|path| last_parts(path, 1, 1))
            .filter(|_| is_same);
        let whole = names.iter().map(|path| last_parts(path, 0, 2));
        let forms: [Vec<String>; 3] = [
            folders.collect(),
            names.iter().map(last).collect(),
            whole.collect(),
        ];
        for (index, member) in self.all.iter_mut().enumerate() {
            let unique = forms.iter().find_map(|names| {
                let name = names.get(index).filter(|name| !name.is_empty())?;
                (names.iter().filter(|other| *other == name).count() == 1).then(|| name.clone())
            });
            let id = member
                .ids
                .first()
                .and_then(|id| logs.known.ids.get_index(usize::from(*id)));
            member.name = match (unique, member.port, id) {
                (Some(name), _, _) => name,
                (None, Some(port), _) => format!("port-{port}"),
                (None, None, Some(id)) => short(*id),
                (None, None, None) => format!("node-{}", index + 1),
            };
        }
        // Ports can be the same too.
        let names: Vec<String> = self.all.iter().map(|member| member.name.clone()).collect();
        for (index, member) in self.all.iter_mut().enumerate() {
            if names[..index].contains(&member.name) {
                member.name = format!("{}-{}", member.name, index + 1);
            }
        }
    }
}

impl Member {
    pub(super) fn version(&self) -> Option<ServerVersion> {
        let (server, version) = self.version.as_ref()?.split_once(' ')?;
        ServerVersion::new(server, version)
    }

    fn add(&mut self, number: RunNumber, run: &Run) {
        self.runs.push(number);
        if let Some(id) = run.id
            && !self.ids.contains(&id)
        {
            self.ids.push(id);
        }
        self.port = run.port.or(self.port);
        if run.version.is_some() {
            self.version.clone_from(&run.version);
        }
    }
}

/// The address of a node, or its host name.
fn address(node: &SavedNode) -> String {
    let port = node.address.port;
    match (&node.hostname, node.address.ip) {
        (Some(name), _) => name.to_string(),
        (None, Some(ip)) => format!("{ip}:{port}"),
        (None, None) => format!("port-{port}"),
    }
}

/// Some of the last parts of a path, without the ending `.log`, joined by `-`.
fn last_parts(path: &str, skipped: usize, count: usize) -> String {
    let path = path.trim_end_matches(".gz");
    let path = path
        .strip_suffix(".log")
        .or_else(|| path.strip_suffix(".txt"))
        .unwrap_or(path);
    let all: Vec<&str> = path
        .split(['/', '\\'])
        .filter(|part| !part.is_empty())
        .collect();
    let end = all.len().saturating_sub(skipped);
    all[end.saturating_sub(count)..end].join("-")
}

/// The first digits of an id.
fn short(id: NodeId) -> String {
    id.to_string().chars().take(8).collect()
}
