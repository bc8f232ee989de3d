//! The nodes that the logs show or mention. Nothing says that these are all nodes of the cluster.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SavedNode, ServerVersion};
use redrill_sim::server_lines::phrases::port;
use redrill_sim::server_lines::words::{Id, Said};
use rustc_hash::FxHashMap;

use super::new_node_ids::{self, NewId};
use crate::incident::read::{self, Input, Line, Role, Stream, log_names, processes};

/// The index of a [`Node`].
pub(crate) type Who = usize;

/// A line, and the node that wrote it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sign {
    pub(crate) who: Who,
    pub(crate) line: Line,
}

/// A log, a node id, or both if something proves that they belong together. So two of them can be the same real node.
#[derive(Debug, Default)]
pub(crate) struct Node {
    pub(crate) name: String,
    /// See [`super::real_names`].
    pub(crate) real_name: String,
    /// Whether `name` is what a collector calls it, such as its pod, and not that of a file.
    pub(crate) is_labelled: bool,
    pub(crate) id: Option<Id>,
    /// Its log in the order of time; may be empty.
    pub(crate) lines: Vec<Line>,
    pub(crate) has_only_warnings: bool,
    /// All that is known about it: it was the master of the writer of this line.
    pub(crate) master_in: Option<Sign>,
    /// Times of nodes with the same number can be compared, see [`super::clock_offsets`].
    pub(crate) clock: usize,
    /// What was subtracted from its times, ms.
    pub(crate) ahead_ms: i64,
}

#[derive(Debug, Default)]
pub(crate) struct Nodes {
    pub(crate) all: Vec<Node>,
    by_id: FxHashMap<Id, Who>,
    pub(crate) mixed: Vec<Mixed>,
    pub(crate) new_ids: Vec<NewId>,
}

/// A stream that mixes several nodes.
#[derive(Debug)]
pub(crate) struct Mixed {
    /// One process cannot have written both.
    pub(crate) contradiction: [Line; 2],
    pub(crate) lines: Vec<Line>,
}

/// A replica that has started calls itself a master until its first cron, and may then wait for its disk, ms.
const SETTLES_MS: i64 = 1500;

impl Sign {
    pub(crate) const fn at_ms(&self) -> i64 {
        self.line.at_ms
    }
}

impl std::ops::Index<Who> for Nodes {
    type Output = Node;

    fn index(&self, who: Who) -> &Node {
        &self.all[who]
    }
}

impl Nodes {
    /// The nodes that have a log.
    pub(super) fn of_logs(input: &Input, streams: Vec<Stream>) -> Self {
        let mut nodes = Self::default();
        let paths: Vec<&str> = streams.iter().map(|it| it.name.as_str()).collect();
        let names = log_names::of_logs(&paths);
        for (stream, name) in streams.into_iter().zip(names) {
            match processes::contradiction(&stream.lines) {
                Some(contradiction) => nodes.mixed.push(Mixed {
                    contradiction,
                    lines: stream.lines,
                }),
                None => nodes.add_stream(input, stream, &name),
            }
        }
        nodes
    }

    fn add_stream(&mut self, input: &Input, stream: Stream, name: &str) {
        let is_labelled = stream.has_label && stream.name.split('/').any(|part| part == name);
        let node = |lines: Vec<Line>| Node {
            is_labelled,
            id: lines.iter().find_map(|line| match line.said {
                Said::Is { id, .. } => Some(id),
                _ => None,
            }),
            lines,
            has_only_warnings: !stream.has_notices,
            ..Node::default()
        };
        let mut parts: Vec<Node> = processes::split(stream.lines)
            .into_iter()
            .map(node)
            .collect();
        let is_series = parts.windows(2).all(|it| {
            it[0].last_ms() <= it[1].first_ms() && processes::is_of_start(it[1].lines[0].said)
        });
        for (index, part) in parts.iter_mut().enumerate() {
            part.name = match (name, is_series && index == 0) {
                ("", _) => part.own_name(input, is_series),
                (_, true) => name.to_owned(),
                (_, false) => format!("{name}/{}", part.own_name(input, is_series)),
            };
        }
        let mut previous: Option<Who> = None;
        for part in parts {
            let line = previous
                .filter(|_| is_series)
                .and_then(|old| new_node_ids::line_of_new_id(&self[old], &part, input));
            let who = self.add_log(part);
            if let (Some(old), Some(line)) = (previous.replace(who), line) {
                self.new_ids.push(NewId {
                    old,
                    sign: Sign { who, line },
                });
            }
        }
    }

    fn add_log(&mut self, mut log: Node) -> Who {
        match log.id.and_then(|id| self.by_id.get(&id)) {
            Some(who) => {
                let node = &mut self.all[*who];
                node.lines.append(&mut log.lines);
                node.has_only_warnings &= log.has_only_warnings;
                read::in_order(&mut node.lines);
                *who
            }
            None => {
                self.by_id.extend(log.id.map(|id| (id, self.all.len())));
                self.all.push(log);
                self.all.len() - 1
            }
        }
    }

    /// Says whose log it is. A node does not mention itself, and nothing changes an id that is known.
    pub(super) fn identify(&mut self, who: Who, id: Id) {
        let is_free = self[who].id.is_none() && !self.by_id.contains_key(&id);
        if is_free
            && !self[who]
                .lines
                .iter()
                .any(|it| it.said.mentions().contains(&Some(id)))
        {
            self.all[who].id = Some(id);
            self.by_id.insert(id, who);
        }
    }

    /// Adds the nodes of which only the id is known, and gives all their final names.
    pub(super) fn complete(&mut self, input: &Input, listed: &[SavedNode], hides_names: bool) {
        let listed: BTreeMap<NodeId, &SavedNode> = listed.iter().map(|it| (it.id, it)).collect();
        for (id, whole) in (0..=Id::MAX).zip(&input.known.ids) {
            if self.by_id.contains_key(&id) {
                continue;
            }
            let announced = input.known.names.get(&id).map(ToString::to_string);
            let name = announced.or_else(|| address(listed.get(whole)?));
            self.by_id.insert(id, self.all.len());
            self.all.push(Node {
                name: name.unwrap_or_else(|| short(*whole)),
                id: Some(id),
                clock: self.all.len(),
                ..Node::default()
            });
        }
        if hides_names {
            for (number, node) in (1..).zip(&mut self.all) {
                node.name = format!("node-{number}");
            }
        }
        log_names::make_unique(self.all.iter_mut().map(|node| &mut node.name));
    }

    /// Adds the master of the writer of a line, if nothing else names it.
    pub(super) fn add_master_in(&mut self, sign: Sign) -> Who {
        self.all.push(Node {
            name: format!("the master of {}", self[sign.who].name),
            master_in: Some(sign),
            clock: self.all.len(),
            ..Node::default()
        });
        self.all.len() - 1
    }

    pub(crate) fn with_id(&self, id: Id) -> Option<Who> {
        self.by_id.get(&id).copied()
    }

    /// The nodes that have a log.
    pub(crate) fn logged(&self) -> impl Iterator<Item = (Who, &Node)> + Clone {
        self.all
            .iter()
            .enumerate()
            .filter(|(_, node)| !node.lines.is_empty())
    }

    /// All lines, node by node.
    pub(crate) fn signs(&self) -> impl Iterator<Item = Sign> {
        (self.logged())
            .flat_map(|(who, node)| node.lines.iter().map(move |line| Sign { who, line: *line }))
    }

    /// Some lines of a time, in the order of time.
    pub(crate) fn within(
        &self,
        from_ms: i64,
        to_ms: i64,
        is_wanted: impl Fn(&Line) -> bool,
    ) -> Vec<Sign> {
        let logs = self
            .logged()
            .map(|(who, node)| (who, node.within(from_ms, to_ms)));
        let signs =
            logs.flat_map(|(who, lines)| lines.iter().map(move |line| Sign { who, line: *line }));
        let mut signs: Vec<Sign> = signs.filter(|sign| is_wanted(&sign.line)).collect();
        // The clocks are not exact, but a cause comes before its effect.
        let rank = |said| match said {
            Said::Grants { .. } | Said::Refuses { .. } => 1,
            _ => 0,
        };
        signs.sort_by_key(|sign| (sign.at_ms(), rank(sign.line.said)));
        signs
    }
}

impl Node {
    pub(crate) fn first_ms(&self) -> i64 {
        self.lines.first().map_or(i64::MAX, |line| line.at_ms)
    }

    pub(crate) fn last_ms(&self) -> i64 {
        self.lines.last().map_or(i64::MIN, |line| line.at_ms)
    }

    /// Its lines of a time. Both ends are included.
    pub(crate) fn within(&self, from_ms: i64, to_ms: i64) -> &[Line] {
        let start = self.lines.partition_point(|line| line.at_ms < from_ms);
        let end = self.lines.partition_point(|line| line.at_ms <= to_ms);
        self.lines.get(start..end).unwrap_or_default()
    }

    /// Whether a line of this node proves that it was a master then. The role in the line does not, shortly after a start.
    pub(crate) fn is_master_in(&self, line: &Line) -> bool {
        match line.said {
            Said::Grants { .. } | Said::Wins | Said::ManualAskedBy(_) => true,
            _ if line.role != Role::Master => false,
            Said::State { ok: false }
            | Said::SaveDone
            | Said::SaveFailed { .. }
            | Said::Writes(_) => true,
            // A line of its start may be missing, and these are the first ones after it.
            Said::State { ok: true } | Said::LoadedKeys(_) => false,
            said if said.is_aside() => false,
            said => {
                let near = self.within(line.at_ms - SETTLES_MS, line.at_ms);
                !processes::is_of_start(said)
                    && !near.iter().any(|it| processes::is_of_start(it.said))
            }
        }
    }

    pub(crate) fn version(&self, input: &Input) -> Option<ServerVersion> {
        let text = self.lines.iter().rev().find_map(|line| match line.said {
            Said::Version(text) => input.known.texts.get_index(text.into()),
            _ => None,
        })?;
        let (server, version) = text.split_once(' ')?;
        ServerVersion::new(server, version)
    }

    /// A name from its own lines. Nodes that follow each other have the same port.
    fn own_name(&self, input: &Input, shares_port: bool) -> String {
        let started = self
            .lines
            .iter()
            .find(|it| matches!(it.said, Said::Mode(_)) && !shares_port);
        let port = started.and_then(|line| port(input.text(line).as_bytes()));
        let id = self.id.and_then(|id| input.known.ids.get_index(id.into()));
        let pid = self
            .lines
            .iter()
            .find(|it| it.role != Role::Child)
            .map_or(0, |it| it.pid);
        match (port.filter(|port| *port != 6379), id) {
            (Some(port), _) => format!("port-{port}"),
            (None, Some(id)) => short(*id),
            (None, None) => format!("pid-{pid}"),
        }
    }
}

/// The host name of a listed node, or its address.
pub(crate) fn address(node: &SavedNode) -> Option<String> {
    let address = node
        .address
        .ip
        .map(|ip| format!("{ip}:{}", node.address.port));
    node.hostname.as_ref().map(ToString::to_string).or(address)
}

/// The first digits of an id.
fn short(id: NodeId) -> String {
    id.to_string().chars().take(8).collect()
}
