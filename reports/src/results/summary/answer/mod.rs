//! What people read about the runs of a drill: what clients saw, why, what to do, and whether the drill has passed.
//!
//! These files only select among the facts of the runs, and `words` has the sentences. The terminal, Markdown, the pages and
//! the message of a failed test all show one [`Answer`].

mod episode;
mod explanations;
mod lead;
mod notes;
mod programs;
mod remedies;
mod rows;
mod sections;
mod untested;
mod verdict;

use self::episode::Episode;
use super::{Assessment, DrillOutcome, Invocation, RunSummary, Summary, command_line};
use crate::results::facts::{ClusterFact, Injected, ReplicaFact, StoryFact};
use crate::results::measures::{Measures, Moment, RunFacts, lines};
use crate::results::words::lead::Example;
use crate::results::words::rows::Reader;
use crate::results::words::{self, Names, Said};

#[derive(Clone, Debug)]
pub struct Answer {
    /// If the user's code has failed, or the run says nothing about it. The lead tells a program that is stuck.
    pub(crate) program: Option<Said>,
    /// What that code printed last.
    pub(crate) output: Vec<String>,
    pub(crate) lead: Vec<Said>,
    /// The one or two sentences of the lead with which a page begins.
    pub(crate) gist: Vec<Said>,
    /// Which of several runs the events are from.
    pub(crate) heading: Option<Said>,
    pub(crate) events: Vec<Events>,
    /// The indexes of the stories from which they are.
    pub(crate) stories: Vec<usize>,
    pub(crate) rows: Vec<Row>,
    pub(crate) outcome: DrillOutcome,
    pub(crate) has_lost_data: bool,
    /// Whether the drill expects anything, in `[expect]` or of a step.
    pub(crate) has_limits: bool,
    pub(crate) verdict: Vec<Said>,
}

/// Those of one moment.
#[derive(Clone, Debug)]
pub(crate) struct Events {
    pub(crate) at_ms: f64,
    /// When the last of them has happened.
    pub(crate) done_ms: f64,
    pub(crate) sentences: Vec<Said>,
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) label: Label,
    pub(crate) sentences: Vec<Said>,
    /// Commands and paths, which are never wrapped.
    pub(crate) lines: Vec<String>,
}

/// Rows have this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Label {
    Error,
    Why,
    Clients,
    Also,
    Note,
    ToDo,
    Repeat,
    Drill,
    Lab,
    Report,
    More,
}

/// Who asks for an answer.
#[derive(Clone, Copy, Default, Debug)]
pub struct Asker<'a> {
    pub reader: Reader,
    /// `None` for a saved log, and for a drill without a file.
    pub invocation: Option<&'a Invocation>,
    /// Whether the result of `--what-helps` follows.
    pub has_remedies: bool,
}

/// The run whose story is told.
#[derive(Clone, Copy)]
struct Shown<'a> {
    summary: &'a RunSummary,
    measures: &'a Measures,
    facts: &'a RunFacts,
}

impl<'a> Shown<'a> {
    fn of(summary: &'a RunSummary) -> Option<Self> {
        let measures = summary.measures.as_ref()?;
        Some(Self {
            summary,
            measures,
            facts: measures.facts()?,
        })
    }

    fn outage_us(self) -> Option<u64> {
        Some(self.facts.worst_outage()?.1.longest_us())
    }
}

impl Summary {
    #[must_use]
    pub fn answer(&self, asker: Asker<'_>) -> Answer {
        let mut answer = self.assessment().answer_about(self.worst_seed(), asker);
        let basis = words::verdict::basis(&self.engine, self.world == "real", &self.seeds);
        answer.verdict.extend(basis);
        self.add_failed_seeds(&mut answer);
        answer
    }

    fn add_failed_seeds(&self, answer: &mut Answer) {
        const MOST: usize = 3;
        let mut examples = self.distinct_failed_seeds();
        examples.truncate(MOST);
        let mut row = Row::new(Label::Repeat, Vec::new());
        let mut others = Vec::new();
        for (seed, failures) in self.failures_by_seed() {
            match seed.filter(|seed| !examples.contains(seed)) {
                Some(seed) => others.push(seed),
                None => row
                    .lines
                    .extend(failures.first().map(|failure| failure.repeat.clone())),
            }
        }
        row.lines.dedup();
        answer.add_row(row);
        if !others.is_empty() {
            others.sort_unstable();
            answer.add_row(Row::new(
                Label::Repeat,
                vec![words::rows::more_seeds(&others)],
            ));
        }
    }
}

impl<'a> Assessment<'a> {
    #[must_use]
    pub fn answer(&self, asker: Asker<'_>) -> Answer {
        self.answer_about(None, asker)
    }

    fn answer_about(&self, seed: Option<u64>, asker: Asker<'_>) -> Answer {
        let example = self.example(seed);
        let shown = example.map(|(shown, _)| shown);
        let episode = shown.map(Episode::of).unwrap_or_default();
        let mut runs = shown
            .map(|shown| shown.summary)
            .into_iter()
            .chain(self.runs.iter().copied());
        let (mut program, output) = runs.find_map(RunSummary::program).unzip();
        if shown.is_some_and(Shown::has_stuck_program) {
            program = None;
        }
        let lead = self.lead(shown, &episode);
        let events = shown.map_or_else(Vec::new, |shown| {
            let each = lines(&episode.moments).map(|line| Events::of(line, &shown.facts.names));
            each.collect()
        });
        let heading = if self.runs.len() > 1 && !events.is_empty() {
            example
        } else {
            None
        };
        let mut answer = Answer {
            program,
            output: output.unwrap_or_default(),
            gist: self
                .failed_code()
                .map_or_else(|| lead.gist(), |said| vec![said]),
            lead: lead.sentences(),
            heading: heading.map(|(shown, why)| why.said(shown.summary.seed)),
            events,
            stories: episode.indexes.clone(),
            rows: Vec::new(),
            outcome: self.outcome(),
            has_lost_data: self.has_lost_data(),
            has_limits: self.limits > 0
                || self.runs.iter().any(|run| !run.steps_expected.is_empty()),
            verdict: self.verdict(),
        };
        for row in self.rows(shown, &episode, asker) {
            answer.add_row(row);
        }
        answer
    }

    fn shown_runs(&self) -> impl Iterator<Item = Shown<'a>> + Clone {
        self.runs.iter().copied().filter_map(Shown::of)
    }

    /// The run with this seed, or else the first, and what is special about it.
    fn example(&self, seed: Option<u64>) -> Option<(Shown<'a>, Example)> {
        let mut all = self.shown_runs();
        let wanted = all.clone().find(|run| Some(run.summary.seed) == seed);
        let shown = wanted.or_else(|| all.clone().next())?;
        let lost = |run: Shown<'_>| run.measures.lost_acked_writes;
        let why = if lost(shown) > 0 && all.clone().all(|run| lost(run) <= lost(shown)) {
            Example::LostMost
        } else if shown.outage_us().is_some() && all.all(|run| run.outage_us() <= shown.outage_us())
        {
            Example::Slowest
        } else if self.outcome() == DrillOutcome::Pass {
            Example::Any
        } else {
            Example::Failed
        };
        Some((shown, why))
    }
}

impl Events {
    fn of(line: &[Moment], names: &Names) -> Self {
        let is_end = |moment: &&Moment| moment.fact == StoryFact::Cluster(ClusterFact::AllServe);
        // "r1 starts, but cannot reach m1" has the step in it.
        let starts_alone = |node| {
            line.iter().any(|moment| {
                matches!(moment.fact, StoryFact::Replica(replica, ReplicaFact::StartsAlone { .. }) if replica == node)
            })
        };
        let is_told = |moment: &Moment| {
            let StoryFact::Fault(Injected::Start(nodes)) = &moment.fact else {
                return false;
            };
            nodes.iter().copied().all(starts_alone)
        };
        let in_order = line
            .iter()
            .filter(|moment| !is_end(moment) && !is_told(moment))
            .chain(line.iter().filter(is_end));
        let mut subject = &[][..];
        let mut sentences = Vec::new();
        for moment in in_order {
            sentences.extend(moment.fact.said_after(subject, names));
            subject = moment.fact.subject();
        }
        Self {
            at_ms: line[0].at_ms,
            done_ms: line[line.len() - 1].at_ms,
            sentences,
        }
    }
}

impl Row {
    const fn new(label: Label, sentences: Vec<Said>) -> Self {
        Self {
            label,
            sentences,
            lines: Vec::new(),
        }
    }
}

impl Answer {
    fn add_row(&mut self, row: Row) {
        if !row.sentences.is_empty() || !row.lines.is_empty() {
            let index = self.rows.partition_point(|other| other.label <= row.label);
            self.rows.insert(index, row);
        }
    }

    /// A command or a path.
    pub fn add_line(&mut self, label: Label, line: String) {
        self.add_row(Row {
            lines: vec![line],
            ..Row::new(label, Vec::new())
        });
    }

    pub fn sentences_of(&self, label: Label) -> impl Iterator<Item = &Said> {
        let rows = self.rows.iter().filter(move |row| row.label == label);
        rows.flat_map(|row| &row.sentences)
    }

    /// All that it says.
    pub fn sentences(&self) -> impl Iterator<Item = &Said> {
        let events = self.events.iter().flat_map(|events| &events.sentences);
        let rows = self.rows.iter().flat_map(|row| &row.sentences);
        self.lead
            .iter()
            .chain(&self.heading)
            .chain(events)
            .chain(rows)
            .chain(&self.verdict)
    }
}

impl Asker<'_> {
    fn tune(&self, option: &str, us: u64) -> String {
        let mut words = vec!["redrill".to_owned(), "tune".to_owned()];
        if let Some(invocation) = self.invocation {
            words.push(invocation.drill.clone());
            // A tuning has limits of its own.
            let mut cluster = invocation.clone();
            cluster.set.retain(|set| !set.starts_with("expect."));
            words.extend(cluster.overrides());
        }
        let seconds = (us as f64 / 1e5).round().max(1.0) / 10.0;
        words.extend([option.to_owned(), format!("{seconds}s")]);
        command_line(&words)
    }
}
