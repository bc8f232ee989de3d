//! What redrill has concluded about a cluster, as data: what is wrong, how we know, what follows, and what to do.
//!
//! A command collects [`Diagnostic`]s into an [`Answer`], and assembles no text of its own. `document` turns that into
//! blocks. A result gets short because that selects fields, so the field that a sentence is in decides whether people see it.
//! `cautions` are never left out.

pub mod codes;
mod copies;

use serde::{Deserialize, Serialize};

use crate::text::counted;
pub use codes::Code;
pub use copies::CopyRow;
pub use redrill_sim::sentence::{Argument, RealNames, Sentence, Tone, naming, sentence};

/// In the order in which people read them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Slots are not served at the last moment that the input shows.
    Down,
    /// An outage in the past.
    Outage,
    /// The input proves a weakness or damage.
    Problem,
    Warning,
    /// A result depends on something that the input does not show.
    Question,
    /// Only for `--details`, the page and JSON.
    Note,
}

/// One cause, with all that follows from it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Diagnostic {
    pub code: Code,
    pub severity: Severity,
    /// The cause in about one line, without a full stop. That of a question completes "The input does not show".
    pub title: Sentence,
    /// What clients get, as a sentence. Only an outage that goes on has it, and its steps are one way to its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<Sentence>,
    /// Pictures mark them.
    pub nodes: Vec<Sentence>,
    /// The strongest first, because the terminal shows only a few.
    pub evidence: Vec<Sentence>,
    pub consequence: Option<Sentence>,
    /// Those of each shard that is down, with that of its master first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<CopyRow>,
    /// Warnings about data, and what not to do.
    pub cautions: Vec<Sentence>,
    pub next_steps: Vec<NextStep>,
    /// Only for `--details`, the page and JSON.
    pub details: Vec<Sentence>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NextStep {
    /// Completes "if". Steps with a condition are alternatives.
    pub when: Option<Sentence>,
    /// Without a full stop.
    pub action: Sentence,
    /// They are shown wherever the action is.
    pub cautions: Vec<Sentence>,
    /// What the step changes on the nodes, such as `r1> CLUSTER FAILOVER`. These lines are not for a shell.
    pub changes: Vec<Sentence>,
    /// What to type.
    pub commands: Vec<String>,
    /// Only for `--details`, the page and JSON.
    pub details: Vec<Sentence>,
    /// If `plan.sh` does this step, the number of that change in the plan. The first change is 1.
    #[serde(skip)]
    pub of_plan: Option<usize>,
}

/// The diagnostics of one command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The first word. By default it follows from the worst severity.
    pub verdict: &'static str,
    /// The headline if no diagnostic is a problem, without a full stop.
    pub otherwise: Sentence,
    /// What was read or simulated, as sentences.
    pub basis: Sentence,
    /// What people read for the nodes in it, and in the sections of its screen.
    pub names: RealNames,
    diagnostics: Vec<Diagnostic>,
}

impl Severity {
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Outage => "outage",
            Self::Problem => "problem",
            Self::Warning => "warning",
            Self::Question => "question",
            Self::Note => "note",
        }
    }

    #[must_use]
    pub const fn is_problem(self) -> bool {
        matches!(self, Self::Down | Self::Outage | Self::Problem)
    }

    const fn verdict(self) -> &'static str {
        match self {
            Self::Down => "DOWN",
            Self::Outage => "WAS DOWN",
            Self::Problem => "AT RISK",
            Self::Warning => "WARNING",
            Self::Question => "UNKNOWN",
            Self::Note => "OK",
        }
    }
}

impl Diagnostic {
    #[must_use]
    pub fn new(severity: Severity, code: Code, title: impl Into<Sentence>) -> Self {
        Self {
            code,
            severity,
            title: title.into(),
            impact: None,
            nodes: Vec::new(),
            evidence: Vec::new(),
            consequence: None,
            copies: Vec::new(),
            cautions: Vec::new(),
            next_steps: Vec::new(),
            details: Vec::new(),
        }
    }

    /// By their names in the drill.
    #[must_use]
    pub fn nodes(mut self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        self.nodes.extend(names.into_iter().map(Sentence::node));
        self
    }

    /// The same for nodes that have their final names already, such as those of logs.
    #[must_use]
    pub fn named_nodes(mut self, names: impl IntoIterator<Item = impl Into<Sentence>>) -> Self {
        self.nodes.extend(names.into_iter().map(Into::into));
        self
    }

    #[must_use]
    pub fn evidence(mut self, lines: impl IntoIterator<Item = impl Into<Sentence>>) -> Self {
        self.evidence.extend(lines.into_iter().map(Into::into));
        self
    }

    #[must_use]
    pub fn consequence(mut self, sentences: impl Into<Sentence>) -> Self {
        self.consequence = Some(sentences.into());
        self
    }

    #[must_use]
    pub fn cautions(mut self, sentences: impl IntoIterator<Item = impl Into<Sentence>>) -> Self {
        self.cautions.extend(sentences.into_iter().map(Into::into));
        self
    }

    #[must_use]
    pub fn next(mut self, step: NextStep) -> Self {
        self.next_steps.push(step);
        self
    }

    #[must_use]
    pub fn details(mut self, sentences: impl IntoIterator<Item = impl Into<Sentence>>) -> Self {
        self.details.extend(sentences.into_iter().map(Into::into));
        self
    }

    pub fn sentences_mut(&mut self) -> impl Iterator<Item = &mut Sentence> {
        let of_steps = self.next_steps.iter_mut().flat_map(NextStep::sentences_mut);
        let lists = [
            &mut self.nodes,
            &mut self.evidence,
            &mut self.cautions,
            &mut self.details,
        ];
        let own = lists.into_iter().flatten().chain(&mut self.consequence);
        let of_copies = self
            .copies
            .iter_mut()
            .flat_map(|copy| [&mut copy.shard, &mut copy.node]);
        own.chain([&mut self.title])
            .chain(of_steps)
            .chain(of_copies)
    }

    /// All its sentences in one paragraph, for the comments of drills and for fields that hold text.
    #[must_use]
    pub fn paragraph(&self) -> Sentence {
        let mut sentences = vec![sentence!("{}.", self.title)];
        sentences.extend(self.evidence.iter().cloned());
        sentences.extend(self.consequence.clone());
        sentences.extend(self.cautions.iter().cloned());
        for step in &self.next_steps {
            sentences.push(step.sentence());
            sentences.extend(step.cautions.iter().cloned());
        }
        sentences.extend(self.details.iter().cloned());
        Sentence::join(sentences, " ")
    }
}

impl NextStep {
    #[must_use]
    pub fn new(action: impl Into<Sentence>) -> Self {
        Self {
            action: action.into(),
            ..Self::default()
        }
    }

    #[must_use]
    pub fn command(mut self, line: impl Into<String>) -> Self {
        self.commands.push(line.into());
        self
    }

    pub fn sentences_mut(&mut self) -> impl Iterator<Item = &mut Sentence> {
        let lists = [&mut self.cautions, &mut self.changes, &mut self.details];
        let of_lists = lists.into_iter().flatten();
        of_lists.chain(&mut self.when).chain([&mut self.action])
    }

    /// The steps to take in their order, and those with a condition at the end, for the case that the others do not fit.
    pub(crate) fn split_way(steps: &[Self]) -> (&[Self], &[Self]) {
        let last = steps.iter().rposition(|step| step.when.is_none());
        steps.split_at(last.map_or(steps.len().min(1), |last| last + 1))
    }

    /// The action with its condition.
    #[must_use]
    pub fn sentence(&self) -> Sentence {
        match &self.when {
            Some(when) => sentence!("If {}: {}.", when, self.action),
            None => sentence!("{}.", self.action),
        }
    }
}

impl Answer {
    /// Diagnostics of one severity keep their order.
    #[must_use]
    pub fn new(
        mut diagnostics: Vec<Diagnostic>,
        otherwise: impl Into<Sentence>,
        basis: impl Into<Sentence>,
    ) -> Self {
        diagnostics.sort_by_key(|diagnostic| diagnostic.severity);
        let worst = diagnostics.first().map(|first| first.severity);
        Self {
            verdict: worst.unwrap_or(Severity::Note).verdict(),
            otherwise: otherwise.into(),
            basis: basis.into(),
            names: RealNames::default(),
            diagnostics,
        }
    }

    #[must_use]
    pub fn with_names(mut self, names: &RealNames) -> Self {
        self.names.clone_from(names);
        self
    }

    /// The worst first.
    #[must_use]
    pub fn diagnostics(&self) -> &[Diagnostic] {
        &self.diagnostics
    }

    /// Leaves the verdict as it is.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(&Diagnostic) -> bool) {
        self.diagnostics.retain(is_kept);
    }

    /// Those of each diagnostic.
    pub(crate) fn steps_mut(&mut self) -> impl Iterator<Item = &mut Vec<NextStep>> {
        self.diagnostics
            .iter_mut()
            .map(|found| &mut found.next_steps)
    }

    /// The worst diagnostic, if it has an impact.
    pub(crate) fn outage(&self) -> Option<(&Sentence, &Diagnostic)> {
        let worst = self.diagnostics.first()?;
        Some((worst.impact.as_ref()?, worst))
    }

    pub fn problems(&self) -> impl Iterator<Item = &Diagnostic> {
        let all = self.diagnostics.iter();
        all.filter(|diagnostic| diagnostic.severity.is_problem())
    }

    pub fn with_severity(&self, severity: Severity) -> impl Iterator<Item = &Diagnostic> {
        let all = self.diagnostics.iter();
        all.filter(move |diagnostic| diagnostic.severity == severity)
    }

    /// The cause of the worst problem. A question is never the headline.
    #[must_use]
    pub fn headline(&self) -> &Sentence {
        let worst = self.problems().next();
        worst.map_or(&self.otherwise, |problem| &problem.title)
    }

    /// Such as `1 problem, 2 open questions`.
    #[must_use]
    pub fn counts(&self) -> String {
        let mut parts = match self.problems().count() {
            0 if self.with_severity(Severity::Warning).next().is_some() => Vec::new(),
            0 if self.verdict == Severity::Note.verdict() => vec!["no problem found".to_owned()],
            0 => vec!["no problem proved".to_owned()],
            count => vec![counted(count as u64, "problem")],
        };
        for (severity, noun) in [
            (Severity::Warning, "warning"),
            (Severity::Question, "open question"),
        ] {
            let count = self.with_severity(severity).count();
            parts.extend((count > 0).then(|| counted(count as u64, noun)));
        }
        parts.join(", ")
    }

    /// The step that answers most questions, and their number. Of equally good steps, it is the first.
    #[must_use]
    pub fn best_inquiry(&self) -> Option<(&NextStep, usize)> {
        let questions = || self.with_severity(Severity::Question);
        let answered = |step| {
            let having = questions().filter(|question| question.next_steps.contains(step));
            (step, having.count())
        };
        questions()
            .flat_map(|question| &question.next_steps)
            .map(answered)
            .min_by_key(|(_, count)| std::cmp::Reverse(*count))
    }
}
