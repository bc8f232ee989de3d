//! Lists the outages in the logs, and chooses the one to explain: the worst, or that of `--at`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use redrill_node::NodeId;
use redrill_reports::diagnostics::Diagnostic;

use super::report_sections::Incident;
use crate::incident::read::error::IncidentError;
use crate::incident::read::knowledge::Knowledge;
use crate::incident::read::logs::{Logs, keep_cluster};
use crate::incident::rules::unattributed_lines;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::last_moment::NodeFact;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::Episode;
use crate::incident::timeline::real_names::Names;
use crate::incident::timeline::saves_and_syncs::Notable;

/// The logs of a cluster, and the outages that they show.
#[derive(Debug)]
pub struct Incidents {
    pub(crate) analysis: Analysis,
    pub(crate) outages: Vec<Outage>,
}

/// An outage in the list of all outages.
#[derive(Clone, PartialEq, Debug)]
pub struct Outage {
    /// When it began, by the clocks of the servers.
    time: String,
    day: String,
    /// The longest time for which the logs prove that a shard was down. It may have been longer.
    pub lasted_ms: f64,
    /// Whether the logs do not show its end.
    pub is_open: bool,
    /// The masters that were down. If the logs prove that of none, those whose cluster state was fail.
    pub shards: Vec<String>,
    /// The replicas that are known to have taken over.
    pub successors: Vec<String>,
}

/// The time of `--at`, and the outage that is nearest to it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Nearest {
    pub(crate) at_ms: i64,
    pub(crate) outage: Option<usize>,
    pub(crate) apart_ms: i64,
}

impl Outage {
    /// The day, as `24 Dec 2026`.
    #[must_use]
    pub fn day(&self) -> String {
        self.day.clone()
    }

    /// The time of the day, as `05:00:36.374`.
    #[must_use]
    pub fn time(&self) -> String {
        self.time.clone()
    }
}

impl Incidents {
    /// Reads the logs. A folder is read with all its subfolders; `-` is standard input.
    ///
    /// # Errors
    /// [`IncidentError`] if a file cannot be read, or if no log is that of a cluster.
    pub fn read(paths: &[PathBuf], known: &Knowledge) -> Result<Self, IncidentError> {
        Self::of(Logs::read(paths, known.node_field.as_deref())?, known)
    }

    /// # Errors
    /// [`IncidentError`] if no log is that of a node of a cluster.
    pub fn of(logs: Logs, known: &Knowledge) -> Result<Self, IncidentError> {
        let unattributed = |shown: Option<Diagnostic>| {
            shown
                .map(Box::new)
                .map_or(IncidentError::NoServer, IncidentError::Unattributed)
        };
        if logs.streams.is_empty() {
            let files = logs.shown_files(known.hides_addresses);
            let texts = logs.other_text().iter().map(|other| other.text.as_str());
            return Err(unattributed(unattributed_lines::bare_messages(
                files.iter().zip(texts),
            )));
        }
        let Logs { input, mut streams } = logs;
        keep_cluster(&input, &mut streams)?;
        let analysis = Analysis::new(input, streams, known);
        if analysis.nodes.logged().next().is_none() {
            return Err(unattributed(analysis.mixed()));
        }
        let outages = analysis
            .episodes
            .iter()
            .map(|episode| outage(&analysis, episode));
        Ok(Self {
            outages: outages.collect(),
            analysis,
        })
    }

    /// Chooses the names in all later results. At first they are [`Names::OfLogs`].
    pub fn use_names(&mut self, names: Names) {
        self.analysis.shown_names = names;
        let episodes = self.analysis.episodes.iter();
        self.outages = episodes
            .map(|episode| outage(&self.analysis, episode))
            .collect();
    }

    /// The names of [`Names::Real`], for the nodes whose id is known.
    #[must_use]
    pub fn real_names(&self) -> BTreeMap<NodeId, String> {
        let nodes = self.analysis.nodes.all.iter().enumerate();
        nodes
            .filter_map(|(who, node)| Some((self.analysis.whole_id(who)?, node.real_name.clone())))
            .collect()
    }

    /// All outages in the order of time.
    #[must_use]
    pub fn outages(&self) -> &[Outage] {
        &self.outages
    }

    /// The index of the longest outage; `None` if there was none.
    #[must_use]
    pub fn longest(&self) -> Option<usize> {
        let length = |index: &usize| self.outages[*index].lasted_ms;
        (0..self.outages.len()).max_by(|one, other| length(one).total_cmp(&length(other)))
    }

    /// The index of the worst outage: one in which all data of a shard were lost, or in which the cluster still is when the
    /// logs end, or else the longest. `None` if there was none.
    #[must_use]
    pub fn worst(&self) -> Option<usize> {
        let episodes = &self.analysis.episodes;
        let is_loss = |it: &&Notable| it.what.discards_data();
        let losses = Vec::from_iter(self.analysis.notables.iter().filter(is_loss));
        (0..episodes.len()).max_by_key(|index| {
            let (episode, (_, to_ms)) = (&episodes[*index], self.analysis.window_ms(*index));
            let has_loss = losses
                .iter()
                .any(|it| (episode.from_ms..=to_ms).contains(&it.sign.at_ms()));
            let mut stops = episode.stops.iter();
            let goes_on = *index + 1 == episodes.len()
                && episode.is_open()
                && stops.any(|it| it.is_outage() && it.to.is_none());
            let has_lost_master = *index + 1 == episodes.len()
                && episode.downs.iter().any(|down| down.absence.is_gone());
            (has_loss, goes_on || has_lost_master, episode.least_ms())
        })
    }

    /// Explains what is remarkable at a time, unless an outage is as near to it.
    ///
    /// # Errors
    /// [`IncidentError::NoTime`]
    pub fn other_event_at(&self, time: &str) -> Result<Option<Incident>, IncidentError> {
        let nearest = self.nearest(time)?;
        let on_day_of = |ms| self.analysis.input.clock_changes.given(time, ms);
        Ok(self.analysis.explain_event(on_day_of, nearest.apart_ms))
    }

    /// The index of the outage at a time, or of the one that is nearest to it.
    ///
    /// # Errors
    /// [`IncidentError::NoTime`]
    pub fn at(&self, time: &str) -> Result<Option<usize>, IncidentError> {
        Ok(self.nearest(time)?.outage)
    }

    /// A time without a day is on the day on which an outage is nearest to it.
    pub(crate) fn nearest(&self, time: &str) -> Result<Nearest, IncidentError> {
        let on_day_of = |ms| self.analysis.input.clock_changes.given(time, ms);
        let without_outage = Nearest {
            at_ms: on_day_of(self.analysis.span_ms().1)
                .ok_or_else(|| IncidentError::NoTime(time.to_owned()))?,
            outage: None,
            apart_ms: i64::MAX,
        };
        let episodes = self.analysis.episodes.iter().enumerate().rev();
        let each = episodes.filter_map(|(index, episode)| {
            let at_ms = on_day_of(episode.from_ms)?;
            Some(Nearest {
                at_ms,
                outage: Some(index),
                apart_ms: (episode.from_ms - at_ms).max(at_ms - episode.to_ms).max(0),
            })
        });
        Ok(each.min_by_key(|it| it.apart_ms).unwrap_or(without_outage))
    }

    /// Explains an outage. `index` is that in [`Self::outages`].
    ///
    /// # Errors
    /// None, since all logs are read only once.
    pub fn explain(&self, index: usize) -> Result<Incident, IncidentError> {
        Ok(self.analysis.explain(Some(index)))
    }

    /// What is still true of nodes at the end of their own logs. A node may have recovered since then, and a fact that is
    /// not listed is unknown. Ids and addresses are real, also with [`Knowledge::hides_addresses`].
    #[must_use]
    pub fn last_moment(&self) -> Vec<NodeFact> {
        self.analysis.last_moment()
    }

    /// What was read, and what is remarkable outside of all outages. This is the result for logs without an outage.
    #[must_use]
    pub fn overview(&self) -> Incident {
        self.analysis.explain(None)
    }
}

fn outage(analysis: &Analysis, episode: &Episode) -> Outage {
    let names = |nodes: Vec<Who>| {
        let mut names: Vec<String> = nodes
            .into_iter()
            .map(|who| analysis.name(who).to_owned())
            .collect();
        names.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        names.dedup();
        names
    };
    let absences = || episode.downs.iter().map(|it| &it.absence);
    let stopped = episode
        .stops
        .iter()
        .filter(|it| it.is_outage() && episode.downs.is_empty());
    Outage {
        time: analysis.time_of_day(episode.from_ms),
        day: analysis.day(episode.from_ms),
        lasted_ms: episode.least_ms() as f64,
        is_open: episode.is_open(),
        shards: names(
            absences()
                .map(|it| it.who)
                .chain(stopped.map(|it| it.from.who))
                .collect(),
        ),
        successors: names(
            absences()
                .filter_map(|it| it.end.and_then(End::successor))
                .collect(),
        ),
    }
}
