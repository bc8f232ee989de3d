//! Everything that follows from the logs.

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::settings::NodeSettings;
use redrill_node::SavedNode;

use super::lines_about_nodes::{self, is_mark};
use super::masters_of_replicas::{self, Term};
use super::node_absences::{self, Absence};
use super::node_timeout::Timeout;
use super::nodes::{Nodes, Who};
use super::outages::{self, Down, Episode};
use super::real_names::Names;
use super::saves_and_syncs::{self, Notable};
use super::{clock_offsets, node_ids_of_logs, unseen_elections};
use crate::incident::read::knowledge::Knowledge;
use crate::incident::read::{Input, Stream, log_names};

#[derive(Debug)]
pub(crate) struct Analysis {
    pub(crate) input: Input,
    pub(crate) nodes: Nodes,
    /// By replica, and then in the order of time.
    pub(super) terms: Vec<Term>,
    /// Of masters and of all other nodes.
    pub(crate) absences: Vec<Absence>,
    pub(crate) episodes: Vec<Episode>,
    pub(crate) notables: Vec<Notable>,
    /// The output of `CLUSTER NODES`. It may be from any time, so no statement rests on its roles.
    pub(crate) listed: Vec<SavedNode>,
    pub(crate) settings: NodeSettings,
    pub(crate) timeout: Timeout,
    /// Whether results may contain only our own words, numbers and times.
    pub(crate) hides: bool,
    pub(crate) shown_names: Names,
    /// The short names of the files.
    pub(crate) files: Vec<String>,
}

/// Everything belongs to its story from this time before it, ms.
pub(crate) const BEFORE_MS: i64 = 20_000;

/// And until this time after it, ms: the old master returns.
pub(crate) const AFTER_MS: i64 = 30_000;

impl Analysis {
    pub(crate) fn new(mut input: Input, streams: Vec<Stream>, known: &Knowledge) -> Self {
        let listed = known.nodes.as_ref().map_or(&[][..], RealCluster::nodes);
        input.known.ids.extend(listed.iter().map(|node| node.id));

        let mut nodes = Nodes::of_logs(&input, streams);
        let mut terms = masters_of_replicas::terms(&nodes);
        let writers = masters_of_replicas::writers(&nodes);
        node_ids_of_logs::by_names(&mut nodes, &input, listed);
        node_ids_of_logs::by_elections(&mut nodes);
        masters_of_replicas::identify(&mut nodes, &terms, &writers);
        nodes.complete(&input, listed, known.hides_addresses);
        masters_of_replicas::resolve(&mut terms, &nodes, &input, &writers);
        clock_offsets::compare(&mut nodes);
        masters_of_replicas::add_nameless(&mut terms, &mut nodes);

        let clues = lines_about_nodes::collect(&nodes, &terms)
            .into_iter()
            .enumerate();
        let mut absences: Vec<Absence> = clues
            .flat_map(|(who, clues)| node_absences::find(&nodes, who, &clues))
            .collect();
        unseen_elections::lower_ranks(&mut absences, &nodes, &terms);
        let timeout = Timeout::new(known, &nodes, &absences);
        Self {
            episodes: outages::episodes(&nodes, &absences, timeout.ms()),
            notables: saves_and_syncs::find(&nodes),
            files: log_names::shown_files(&input.files, known.hides_addresses),
            listed: listed.to_vec(),
            settings: known.settings.clone(),
            hides: known.hides_addresses,
            input,
            nodes,
            terms,
            absences,
            timeout,
            shown_names: Names::OfLogs,
        }
        .with_real_names()
    }

    pub(crate) fn name(&self, who: Who) -> &str {
        match self.shown_names {
            Names::OfLogs => &self.nodes[who].name,
            Names::Real => &self.nodes[who].real_name,
        }
    }

    /// The term of a replica at a time.
    pub(crate) fn term(&self, replica: Who, at_ms: i64) -> Option<&Term> {
        let index = self.nodes[replica]
            .lines
            .partition_point(|it| it.at_ms <= at_ms)
            .saturating_sub(1);
        let next = self
            .terms
            .partition_point(|it| (it.replica, it.lines.start) <= (replica, index));
        self.terms[..next].last().filter(|it| it.replica == replica)
    }

    /// The nodes whose logs show that they were replicas of this master, at some time.
    pub(crate) fn replicas_of(&self, master: Who) -> impl Iterator<Item = Who> {
        let terms = self.terms.iter();
        terms
            .filter(move |term| term.master == Some(master))
            .map(|term| term.replica)
    }

    /// The node with an id of the list.
    pub(crate) fn listed_as(&self, id: redrill_node::NodeId) -> Option<Who> {
        self.nodes
            .with_id(self.input.known.ids.get_index_of(&id)?.try_into().ok()?)
    }

    /// The times of the first and of the last line.
    pub(crate) fn span_ms(&self) -> (i64, i64) {
        let logs = || self.nodes.logged().map(|it| it.1);
        let first_ms = logs().map(|it| it.first_ms()).min().unwrap_or(0);
        (first_ms, logs().map(|it| it.last_ms()).max().unwrap_or(0))
    }

    /// Whether the node-timeout would make the length longer, and is not known.
    pub(crate) fn lacks_timeout(&self, down: &Down) -> bool {
        self.timeout.ms().is_none() && is_mark(down.proof.from.line.said)
    }

    /// The time of which everything belongs to the story of an outage.
    pub(crate) fn window_ms(&self, index: usize) -> (i64, i64) {
        let episode = &self.episodes[index];
        let last_ms = self.episodes[..index]
            .last()
            .map_or(i64::MIN, |it| it.to_ms + 1);
        let next_ms = self
            .episodes
            .get(index + 1)
            .map_or(i64::MAX, |it| it.from_ms - 1);
        (
            (episode.from_ms - BEFORE_MS).max(last_ms),
            (episode.to_ms + AFTER_MS).min(next_ms),
        )
    }
}
