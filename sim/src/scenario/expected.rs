//! What a drill expects of its runs: its limits, the clients that they apply to, and what it allows.

use std::collections::BTreeSet;
use std::fmt;

use redrill_node::UnknownServer;
use serde::{Deserialize, Serialize};

use super::caveat::{Caveat, CaveatKind};
use super::subject::{Clients, Subject};
use super::{Measure, Origin, Scenario};

/// What must happen because of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepExpectation {
    Failover,
    NoFailover,
    /// Both are fine, and so is an outage that no failover ends.
    Any,
}

impl StepExpectation {
    /// What follows "expects".
    pub const fn words(self) -> &'static str {
        match self {
            Self::Failover => "a failover",
            Self::NoFailover => "no failover",
            Self::Any => "a failover or none",
        }
    }
}

/// Everything that a drill expects of its runs.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Expected {
    /// The steps that have an `expect`.
    pub steps: Vec<ExpectedStep>,
    /// The limits of `[expect]`.
    pub limits: Vec<Expectation>,
    #[serde(default)]
    pub allowed: Allowed,
    /// Those that the drill shows before it runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<Caveat>,
    #[serde(default)]
    pub assumed: Assumed,
    /// The programs that a fault must hit in some seed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub must_be_hit: Vec<String>,
    /// See [`Scenario::unknown_servers`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_servers: Vec<UnknownServer>,
}

/// What a drill does not say about the servers, so that the simulation assumes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is about another setting"
)]
pub struct Assumed {
    pub persistence: bool,
    pub engine: bool,
    pub node_timeout: bool,
    /// Whether the drill has the nodes of a real cluster. A made-up one is not about somebody's settings.
    pub is_real: bool,
}

/// The `expect` of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ExpectedStep {
    /// Index of the step.
    pub step: u16,
    /// Its line in the drill file.
    pub line: usize,
    pub expect: StepExpectation,
}

/// A limit for a statistic of a measure, over all seeds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Expectation {
    pub measure: Measure,
    #[serde(default, skip_serializing_if = "Subject::is_whole_run")]
    pub subject: Subject,
    #[serde(default)]
    pub author: Author,
    pub statistic: Statistic,
    pub comparison: Comparison,
    /// In ms if the measure is a time.
    pub bound: f64,
    /// As written in the drill, followed by the words of its subject.
    pub text: String,
    /// Its line in the drill file.
    pub line: usize,
}

/// Who has written a limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Author {
    /// No command may change or drop it.
    #[default]
    User,
    /// It describes a drill of the library with its own cluster and clients.
    Library,
}

/// What a drill allows although it would fail a run by default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct Allowed {
    /// `loss = "any"`.
    pub any_loss: bool,
    /// `accept`.
    pub caveats: BTreeSet<CaveatKind>,
}

impl Expected {
    /// Whether a caveat of this kind keeps a run from passing.
    #[must_use]
    pub fn is_weakened_by(&self, kind: CaveatKind) -> bool {
        let has_limit = self.limits.iter().any(Expectation::is_of_user);
        !self.allowed.caveats.contains(&kind) && (has_limit || !kind.needs_limit())
    }
}

impl Expectation {
    #[must_use]
    pub fn is_of_user(&self) -> bool {
        self.author == Author::User
    }

    /// Whether a higher value can miss it, and a lower one cannot.
    #[must_use]
    pub fn is_upper(&self) -> bool {
        match self.comparison {
            Comparison::Less | Comparison::LessOrEqual => true,
            Comparison::Equal => self.bound == 0.0,
            Comparison::GreaterOrEqual | Comparison::Greater => false,
        }
    }

    /// Its value in `[expect]`, such as `max < 6s`.
    #[must_use]
    pub fn written(&self) -> &str {
        let text = self.text.trim_start_matches(self.measure.name());
        text.strip_suffix(&self.subject.suffix())
            .unwrap_or(text)
            .trim()
    }

    fn could_name_client(&self) -> bool {
        self.measure.is_of_client() && self.subject.clients.is_none()
    }

    /// The limit that follows from this one for a run with programs, in which the other clients could hide them.
    pub(crate) fn for_each_program(&self) -> Option<Self> {
        let can_hide =
            self.could_name_client() && self.is_upper() && self.measure.can_hide_a_client();
        (self.is_of_user() && can_hide).then(|| self.about(Clients::EachProgram))
    }

    fn about(&self, clients: Clients) -> Self {
        let mut limit = self.clone();
        limit.text += &clients.suffix();
        limit.subject.clients = Some(clients);
        limit
    }
}

impl Scenario {
    /// The limits that judge a run. Beside programs, one that names no client depends on its author: that of the user also
    /// holds for each program, and that of the library only for the drill's own clients.
    #[must_use]
    pub fn limits(&self) -> Vec<Expectation> {
        let clients = &self.workload.clients;
        let has_programs = clients.iter().any(|client| client.is_program);
        let has_own = clients.iter().any(|client| !client.is_program);
        // `serve` judges one client as the whole run, and does not know when that has work.
        let is_served_alone = matches!(&clients[..], [client] if !client.must_work);
        if !has_programs || is_served_alone {
            return self.expectations.clone();
        }
        let mut limits = Vec::new();
        for limit in &self.expectations {
            if !limit.is_of_user() && has_own && limit.could_name_client() {
                limits.push(limit.about(Clients::OfDrill));
            } else {
                let of_programs = limit.for_each_program();
                limits.extend((has_own || of_programs.is_none()).then(|| limit.clone()));
                limits.extend(of_programs);
            }
        }
        limits
    }

    /// What the drill expects of its runs.
    #[must_use]
    pub fn expected(&self) -> Expected {
        let steps = (0..).zip(&self.steps).filter_map(|(index, step)| {
            Some(ExpectedStep {
                step: index,
                line: step.line,
                expect: step.expectation?,
            })
        });
        Expected {
            steps: steps.collect(),
            limits: self.limits(),
            allowed: self.allowed.clone(),
            caveats: self.caveats.clone(),
            assumed: self.assumed(),
            must_be_hit: self.must_be_hit(),
            unknown_servers: self.unknown_servers.clone(),
        }
    }

    fn must_be_hit(&self) -> Vec<String> {
        let mut faults = self.steps.iter().filter(|step| !step.action.is_waiting());
        if self.weather.is_calm() && faults.all(|step| step.optional) {
            return Vec::new();
        }
        let programs = self.workload.clients.iter().filter(|client| {
            client.must_work && client.program.origin != Origin::Task && !client.program.is_optional
        });
        programs.map(|client| client.name.clone()).collect()
    }

    /// A test of Rust code is about that code, unless its drill has chosen further clients.
    pub fn limit_only_programs(&mut self) {
        let mut clients = self.workload.clients.iter();
        if self.has_workload && clients.any(|client| !client.is_program) {
            return;
        }
        for limit in &mut self.expectations {
            if limit.is_of_user() && limit.could_name_client() {
                *limit = limit.about(Clients::EachProgram);
            }
        }
    }

    #[must_use]
    pub fn assumed(&self) -> Assumed {
        let is_set = |name: &str| self.config_text.contains_key(name);
        let nodes = &self.cluster.nodes;
        let mut own = nodes.iter().filter_map(|node| node.config.as_ref());
        let says_what_is_saved = is_set("appendonly")
            || is_set("save")
            || own.any(|config| config.appendonly || !config.save.is_empty());
        Assumed {
            persistence: !says_what_is_saved,
            engine: self.assumes_engine,
            node_timeout: !is_set("cluster-node-timeout"),
            is_real: nodes.iter().any(|node| node.id.is_some()),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Statistic {
    Min,
    Mean,
    Median,
    /// 0 to 100.
    Percentile(f64),
    Max,
    /// The number of failovers, or the sum over all runs.
    Count,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Comparison {
    /// `<`
    #[serde(rename = "<")]
    Less,
    /// `<=`
    #[serde(rename = "<=")]
    LessOrEqual,
    /// `==`
    #[serde(rename = "==")]
    Equal,
    /// `>=`
    #[serde(rename = ">=")]
    GreaterOrEqual,
    /// `>`
    #[serde(rename = ">")]
    Greater,
}

impl fmt::Display for Statistic {
    /// For messages: `p99`, `max`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Min => f.write_str("min"),
            Self::Mean => f.write_str("mean"),
            Self::Median => f.write_str("median"),
            Self::Percentile(percent) => write!(f, "p{percent}"),
            Self::Max => f.write_str("max"),
            Self::Count => f.write_str("count"),
        }
    }
}

impl Comparison {
    #[must_use]
    pub fn holds(self, measured: f64, bound: f64) -> bool {
        match self {
            Self::Less => measured < bound,
            Self::LessOrEqual => measured <= bound,
            // Both are counts, or were written by hand, so they are exactly equal or not at all.
            Self::Equal => measured.total_cmp(&bound).is_eq(),
            Self::GreaterOrEqual => measured >= bound,
            Self::Greater => measured > bound,
        }
    }

    #[must_use]
    pub const fn symbol(self) -> &'static str {
        match self {
            Self::Less => "<",
            Self::LessOrEqual => "<=",
            Self::Equal => "==",
            Self::GreaterOrEqual => ">=",
            Self::Greater => ">",
        }
    }
}
