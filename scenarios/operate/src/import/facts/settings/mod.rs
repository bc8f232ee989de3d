//! The one place that decides what a real cluster's settings are. Readers only collect them.
//!
//! A node has the settings that run, which `INFO` and `CONFIG GET` show, and those of its next start, which files and
//! arguments declare. Where nothing was observed, we believe that a node runs with what is declared. The reverse does
//! not hold, because `CONFIG SET` changes no file.

mod arguments;
mod disks;
#[cfg(test)]
mod gap_tests;
pub(crate) mod gaps;
mod includes;
pub(crate) mod logins;
mod rewrites;
pub(crate) mod saved;
mod senders;
#[cfg(test)]
mod tests;
pub(crate) mod unusable;

use redrill_node::{Config, Engine, NodeId};
use redrill_sim::scenario::passwords;

use super::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::password_marks::may_be_equal;
use crate::import::read::settings::NodeSettings;
use crate::import::read::source::{Source, SourceKind, most_common};
use gaps::{Cause, Gap};

/// A whole `redis.conf` that lacks one of these declares its default. For the others it declares nothing, because their
/// defaults differ between versions and images, and few of them decide a result.
const DECLARED_BY_OMISSION: [&str; 13] = [
    "cluster-node-timeout",
    "appendonly",
    "appendfsync",
    "save",
    "min-replicas-to-write",
    "min-replicas-max-lag",
    "repl-ping-replica-period",
    "stop-writes-on-bgsave-error",
    "cluster-replica-no-failover",
    "cluster-replica-validity-factor",
    "cluster-require-full-coverage",
    "requirepass",
    "masterauth",
];

const INFO: &str = "INFO";
const CONFIG_GET: &str = "CONFIG GET";

/// What the readers keep besides the settings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inputs {
    files: Vec<includes::GivenFile>,
    /// A later file can close these.
    gaps_of_files: Vec<Gap>,
    gaps: Vec<Gap>,
    /// The settings of each command line that starts a server.
    commands: Vec<NodeSettings>,
    login: Option<logins::Login>,
}

impl Inputs {
    /// One gap of each kind is enough for a warning.
    fn add_gap(&mut self, gap: Gap) {
        if !self.has_gap(&gap.cause) {
            self.gaps.push(gap);
        }
    }

    fn has_gap(&self, cause: &Cause) -> bool {
        self.gaps.iter().any(|gap| gap.cause == *cause)
    }
}

/// What one source says about a setting. Of a password it is only the mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Claim<'a> {
    pub(crate) value: &'a str,
    pub(crate) source: &'a str,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fact<'a> {
    Observed(Claim<'a>),
    Declared(Claim<'a>),
    /// The nodes are seen to run with other settings than the declared ones, or a [`Gap`] could change it.
    Doubtful(Claim<'a>),
    /// One node is seen to run with the first value, and the second is declared. The others can have either.
    Sampled([Claim<'a>; 2]),
    Conflict([Claim<'a>; 2]),
    Unknown,
}

impl<'a> Fact<'a> {
    /// Its value, if that is certain.
    pub(crate) const fn value(self) -> Option<&'a str> {
        match self {
            Self::Observed(claim) | Self::Declared(claim) => Some(claim.value),
            Self::Doubtful(_) | Self::Sampled(_) | Self::Conflict(_) | Self::Unknown => None,
        }
    }

    pub(crate) fn claims(&self) -> &[Claim<'a>] {
        match self {
            Self::Observed(claim) | Self::Declared(claim) | Self::Doubtful(claim) => {
                std::slice::from_ref(claim)
            }
            Self::Sampled(claims) | Self::Conflict(claims) => claims,
            Self::Unknown => &[],
        }
    }

    pub(crate) fn or(self, other: impl FnOnce() -> Self) -> Self {
        if self == Self::Unknown { other() } else { self }
    }

    /// Joins claims of equal rank.
    fn of(
        name: &str,
        mut claims: impl Iterator<Item = Claim<'a>>,
        agreed: fn(Claim<'a>) -> Self,
    ) -> Self {
        let Some(first) = claims.next() else {
            return Self::Unknown;
        };
        match claims.find(|claim| !is_same(name, claim.value, first.value)) {
            Some(other) => Self::Conflict([first, other]),
            None => agreed(first),
        }
    }
}

/// Whether two values mean the same, as `1mb` and `1048576` do.
pub(crate) fn is_same(name: &str, one: &str, other: &str) -> bool {
    if passwords::is_directive(name) {
        return may_be_equal(one, other);
    }
    let read = |value: &str| {
        let directive = Config::directive(name)?;
        let engine = Engine::ALL
            .iter()
            .find(|engine| directive.is_known_to(**engine))?;
        let mut config = Config::of_engine(*engine);
        config.set(name, value).ok()?;
        config.setting(name)
    };
    one == other || read(one).is_some_and(|setting| Some(setting) == read(other))
}

impl Source {
    fn stated(&self, name: &str) -> Option<Claim<'_>> {
        Some(Claim {
            value: self.settings.stated(name)?,
            source: &self.name,
        })
    }

    fn stated_or_omitted(&self, name: &str) -> Option<Claim<'_>> {
        let has_default = self.settings.is_complete
            && DECLARED_BY_OMISSION.contains(&name)
            && !self.settings.unknown_values.contains_key(name);
        let default = Config::directive(name).filter(|_| has_default);
        self.stated(name).or(default.map(|directive| Claim {
            value: directive.default,
            source: &self.name,
        }))
    }
}

impl NodeAnswers {
    /// What this node runs with.
    pub(crate) fn observed(&self, name: &str) -> Fact<'_> {
        let asked = self.settings.stated(name).map(|value| Claim {
            value,
            source: CONFIG_GET,
        });
        Fact::of(
            name,
            asked.into_iter().chain(self.claim_of_info(name)),
            Fact::Observed,
        )
    }

    fn claim_of_info(&self, name: &str) -> Option<Claim<'_>> {
        Some(Claim {
            value: self.setting_in_info(name)?,
            source: INFO,
        })
    }
}

impl RealCluster {
    /// All that nodes have said about themselves.
    pub(crate) fn all_answers(&self) -> impl Iterator<Item = &NodeAnswers> {
        self.answers.values().chain(&self.answers_of_unknown_nodes)
    }

    pub(crate) fn sources_of(&self, kind: SourceKind) -> impl Iterator<Item = &Source> {
        self.sources
            .iter()
            .filter(move |source| source.kind == kind)
    }

    /// What a node runs with, unless it has said something else.
    pub(crate) fn running(&self, name: &str) -> Fact<'_> {
        match (self.observed(name), self.next_start(name)) {
            (Fact::Unknown, Fact::Declared(claim)) if self.differs_from_declared() => {
                Fact::Doubtful(claim)
            }
            (Fact::Unknown, declared) => declared,
            (Fact::Observed(seen), _)
                if self.inputs.has_gap(&Cause::OtherCluster) || self.is_refuted(name, seen) =>
            {
                Fact::Doubtful(seen)
            }
            (Fact::Observed(seen), Fact::Declared(declared))
                if self.has_one_witness(name) && !is_same(name, seen.value, declared.value) =>
            {
                Fact::Sampled([seen, declared])
            }
            (observed, _) => observed,
        }
    }

    /// Whether a node that has not told its value is seen to have another one.
    fn is_refuted(&self, name: &str, usual: Claim<'_>) -> bool {
        let differs = |answers: &NodeAnswers| {
            answers.counts_good_replicas() && answers.settings.stated(name).is_none()
        };
        name == "min-replicas-to-write" && usual.value == "0" && self.all_answers().any(differs)
    }

    /// Whether only one node has shown this important setting. A reply without a sender speaks for all nodes, unless its
    /// `run_id` makes it that of one process.
    fn has_one_witness(&self, name: &str) -> bool {
        let witnesses = self
            .all_answers()
            .filter(|answers| self.observed_by(answers, name) != Fact::Unknown);
        let mut without_sender = self.answers_of_unknown_nodes.iter();
        DECLARED_BY_OMISSION.contains(&name)
            && witnesses.count() == 1
            && without_sender.all(|answers| answers.field("run_id").is_some())
    }

    /// The file or the single reply that we take for all nodes, because none has told its own settings.
    pub(crate) fn unconfirmed_source(&self) -> Option<&str> {
        let replies = self.sources_of(SourceKind::ConfigGet).count();
        let claim = *self.running("cluster-node-timeout").claims().first()?;
        (self.nodes_with_settings() == 0 && replies <= 1).then_some(claim.source)
    }

    /// How many nodes have answered `CONFIG GET`.
    pub(crate) fn nodes_with_settings(&self) -> usize {
        self.answers
            .values()
            .filter(|answers| !answers.settings.values.is_empty())
            .count()
    }

    fn observed_by<'a>(&self, answers: &'a NodeAnswers, name: &str) -> Fact<'a> {
        if self.is_masked(answers, name) {
            Fact::Unknown
        } else {
            answers.observed(name)
        }
    }

    /// With `min-replicas-max-lag 0`, `INFO` looks as if `min-replicas-to-write` were 0.
    fn is_masked(&self, answers: &NodeAnswers, name: &str) -> bool {
        let has_no_lag =
            |source: &Source| source.settings.stated("min-replicas-max-lag") == Some("0");
        name == "min-replicas-to-write"
            && answers.settings.stated(name).is_none()
            && self.sources.iter().any(has_no_lag)
    }

    /// What this node has said itself.
    pub(crate) fn observed_on(&self, node: NodeId, name: &str) -> Fact<'_> {
        self.answers
            .get(&node)
            .map_or(Fact::Unknown, |answers| self.observed_by(answers, name))
    }

    /// What most nodes, or the replies without a sender, say that they run with.
    pub(super) fn observed(&self, name: &str) -> Fact<'_> {
        let of_nodes = Vec::from_iter(
            self.answers
                .values()
                .filter_map(|answers| self.observed_by(answers, name).claims().first().copied()),
        );
        let saved = self
            .sources_of(SourceKind::ConfigGet)
            .filter_map(|source| source.stated(name));
        let unplaced = self
            .answers_of_unknown_nodes
            .iter()
            .filter(|answers| !self.is_masked(answers, name))
            .filter_map(|answers| answers.claim_of_info(name));
        // If all nodes have answered, a reply without a sender can be from the one that differs.
        let have_all_answered = of_nodes.len() >= self.addresses().count();
        let is_new = |claim: &Claim<'_>| {
            !have_all_answered
                || !of_nodes
                    .iter()
                    .any(|own| is_same(name, own.value, claim.value))
        };
        let usual = most_common(of_nodes.iter().copied());
        Fact::of(
            name,
            usual
                .into_iter()
                .chain(saved.chain(unplaced).filter(is_new)),
            Fact::Observed,
        )
    }

    /// What a node has when it starts again.
    pub(crate) fn next_start(&self, name: &str) -> Fact<'_> {
        let declared = self.declared(name);
        if let Fact::Declared(claim) = declared
            && self.is_hidden(name)
        {
            return Fact::Doubtful(claim);
        }
        declared
    }

    /// Whether a part of the input that we have not understood could change a setting of the next start.
    fn is_hidden(&self, name: &str) -> bool {
        let mut arguments = self.sources_of(SourceKind::Arguments);
        let is_argument = arguments.any(|source| source.stated(name).is_some());
        self.gaps().iter().any(|gap| gap.hides(name, is_argument))
    }

    /// What the parts that we have understood say about the next start.
    pub(crate) fn declared(&self, name: &str) -> Fact<'_> {
        let arguments = || self.sources_of(SourceKind::Arguments);
        let files = self
            .sources_of(SourceKind::ConfigMap)
            .chain(self.sources_of(SourceKind::File));
        Fact::of(
            name,
            arguments().filter_map(|source| source.stated(name)),
            Fact::Declared,
        )
        .or(|| {
            Fact::of(
                name,
                files.filter_map(|source| source.stated_or_omitted(name)),
                Fact::Declared,
            )
        })
        .or(|| {
            Fact::of(
                name,
                arguments().filter_map(|source| source.stated_or_omitted(name)),
                Fact::Declared,
            )
        })
    }

    /// Whether some node is seen to run with another important setting than the declared one.
    fn differs_from_declared(&self) -> bool {
        let needs_replicas = self.all_answers().any(NodeAnswers::counts_good_replicas);
        let is_contradicted = |name: &str| {
            let declared = self.next_start(name).value();
            let differs = |claim: &Claim<'_>| {
                declared.is_some_and(|value| !is_same(name, value, claim.value))
            };
            let of_nodes = self
                .answers
                .values()
                .map(|answers| self.observed_by(answers, name));
            of_nodes
                .chain([self.observed(name)])
                .any(|fact| fact.claims().iter().any(differs))
        };
        DECLARED_BY_OMISSION.into_iter().any(is_contradicted)
            || needs_replicas && self.next_start("min-replicas-to-write").value() == Some("0")
    }

    /// Why the nodes seem to run in containers, about which we know nothing else.
    pub(crate) fn sign_of_containers(&self) -> Option<&'static str> {
        let mut hostnames = self
            .nodes
            .iter()
            .filter_map(|node| node.hostname.as_deref());
        if self.in_pods.is_some() {
            None
        } else if hostnames.any(|name| name.split('.').any(|label| label == "svc")) {
            Some("the host names are those of pods")
        } else {
            let is_first_process = |answers: &NodeAnswers| answers.field("process_id") == Some("1");
            self.all_answers()
                .any(is_first_process)
                .then_some("INFO has process_id:1, as in a container")
        }
    }
}
