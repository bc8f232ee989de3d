//! One step of an operator: conditions before, an action, conditions after, and a time limit.
//!
//! A drill and the lines for a shell are two forms of the same steps. A drill can only wait for a text in a reply, so it
//! lacks some conditions, such as those that count keys. These guard against a cluster that differs from ours: a run has
//! the keys where we assume them, and cannot show that the assumption is wrong.

use redrill_node::{NodeId, SlotRange};
use redrill_sim::scenario::Scenario;

use super::act::Work;
use super::durations::{copy_us, gossip_s, replacement_us};
use super::pod_act::PodAct;
use crate::advice::change::shard_data::Count;
use crate::advice::change::shard_data::Position;
use crate::drill::written::NewStep;

/// The size of a shard is often unknown, and people need time too.
const LEAST_LONG_WAIT_S: u64 = 600;
const LEAST_SHORT_WAIT_S: u64 = 30;

#[derive(Clone, PartialEq, Debug)]
pub struct Step {
    pub node: String,
    pub before: Vec<Check>,
    pub action: Action,
    /// If there are some and they hold already, the step is done.
    pub after: Vec<Check>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Action {
    None,
    /// The reply must be `OK`.
    Send(Vec<Word>),
    /// The same, if a refusal does no harm.
    Try(Vec<Word>),
    Sleep {
        seconds: u64,
    },
    Import {
        slots: Vec<SlotRange>,
        from: String,
    },
    /// Prints its number of keys, and fails if that is far below the one in the table of copies.
    CompareKeys {
        in_table: Option<Count>,
    },
    Pod(PodAct),
    ByHand(Work),
}

/// A word of a command.
#[derive(Clone, PartialEq, Debug)]
pub enum Word {
    Text(String),
    /// `CONFIG`, which a site can rename.
    Config,
    Id(String),
    /// The id that a node had at the start. With `id`, another node has taken its name.
    OldId {
        name: String,
        id: Option<NodeId>,
    },
    /// IP address and ports, as `CLUSTER MEET` takes them.
    Address(String),
    /// Quoted as in a drill. It must be the last word, which `redis-cli -x` reads from its input.
    Password(String),
}

#[derive(Clone, PartialEq, Debug)]
pub struct Check {
    pub node: String,
    pub fact: Fact,
}

/// What can be asked of a node. `script/runtime/conditions.sh` finds it true, false or unanswered.
#[derive(Clone, PartialEq, Debug)]
pub enum Fact {
    Answers,
    /// It may still load its data.
    Runs,
    /// Unlike [`Self::Answers`], this holds for a replica that refuses stale reads too.
    HasLoaded,
    /// A node loads either its append-only file or its snapshot.
    LoadedWith {
        appendonly: bool,
    },
    /// It has the same `appendonly` as this running node.
    LoadedLike(String),
    IsMaster,
    InSync,
    Serves,
    /// It knows no other node, so `CLUSTER MEET` cannot join two clusters.
    IsAlone,
    Knows(String),
    /// It is a replica of this node.
    Follows(String),
    /// It no longer lists the old id of this node.
    Forgot(String),
    /// It does not reach the old id of this node, or has forgotten it.
    LostContact(String),
    /// The same, and no other node has answered at its address.
    SeesDown(String),
    /// It has had no pong from the old id of this node after this Unix time.
    NotHeardSince {
        name: String,
        at_ms: i64,
    },
    Setting {
        name: &'static str,
        value: String,
    },
    AofIsOn,
    /// No rewrite is due, runs or has failed. That is also true without an append-only file.
    AofIsWritten,
    /// It has a key in one of these slots. A replica that never finished its copy has none.
    HasKeys(Vec<SlotRange>),
    /// The same for a master whose replica is about to start.
    HasKeysFor {
        slots: Vec<SlotRange>,
        replica: String,
    },
    /// The same for slots that it does not own yet. Hidden keys count, because they may be in these slots.
    MayHaveKeys(Vec<SlotRange>),
    /// Hidden keys count here too.
    HasNoKeys(Vec<SlotRange>),
    /// The other node has at least 90 % of its keys in these slots. Two replicas of one master differ a little.
    HasNoMoreKeys {
        slots: Vec<SlotRange>,
        than: String,
    },
    /// It still has the copy that redrill saw: this replication id, and at least this offset.
    HasPosition(Position),
    /// The same for a copy that will be overwritten: at most this offset.
    IsNotBeyond(Position),
    /// This node has about as many keys, from the same replication stream. So they are not the last copy.
    CopiedBy(String),
    /// The same without the stream, for a replica that is out of sync.
    KeysAreOn(String),
    /// No other node that it reaches owns this slot. The slot may have no owner at all.
    OwnerIsGone(u16),
    /// It reaches the owner of this slot, or is that.
    OwnerRuns(u16),
    Owns(Vec<SlotRange>),
    /// It lists the old id of `owner` as the owner of this slot. That node is dead, and is not asked.
    SeesOwner {
        slot: u16,
        owner: String,
    },
    /// It has no mark of a migration on these slots.
    HasClosed(Vec<SlotRange>),
    PodIsReady,
}

/// The words of a command without quotes.
pub fn words(command: &str) -> Vec<Word> {
    command.split(' ').map(Word::text).collect()
}

pub fn words_with(command: &str, last: Word) -> Vec<Word> {
    words(command).into_iter().chain([last]).collect()
}

pub fn config(rest: &[&str]) -> Vec<Word> {
    let rest = rest.iter().copied().map(Word::text);
    [Word::Config].into_iter().chain(rest).collect()
}

impl Word {
    pub fn text(text: &str) -> Self {
        Self::Text(text.to_owned())
    }

    pub fn old_id(name: &str) -> Self {
        Self::OldId {
            name: name.to_owned(),
            id: None,
        }
    }

    /// The node whose present id or address it is.
    pub fn node(&self) -> Option<&str> {
        match self {
            Self::Id(name) | Self::Address(name) => Some(name),
            Self::Text(_) | Self::Config | Self::OldId { .. } | Self::Password(_) => None,
        }
    }

    pub fn in_drill(&self) -> String {
        match self {
            Self::Text(text) if text.is_empty() || text.contains(' ') => format!("\"{text}\""),
            Self::Text(text) | Self::Password(text) => text.clone(),
            Self::Config => "CONFIG".to_owned(),
            Self::OldId { id: Some(id), .. } => id.to_string(),
            Self::Id(name) | Self::OldId { name, id: None } => format!("{{id:{name}}}"),
            Self::Address(name) => format!("{{address:{name}}}"),
        }
    }
}

fn drill_command(command: &[Word]) -> String {
    let words: Vec<_> = command.iter().map(Word::in_drill).collect();
    words.join(" ")
}

impl Fact {
    pub fn on(self, node: &str) -> Check {
        Check {
            node: node.to_owned(),
            fact: self,
        }
    }

    /// How a drill waits for it. Empty for the facts that no text in a reply shows.
    fn polls(&self, node: &str) -> Vec<NewStep> {
        let poll = |command: &str, until: &str| {
            NewStep::new("poll", command)
                .set("on", node)
                .set("until", until)
        };
        let id = |name: &String| Word::Id(name.clone()).in_drill();
        vec![match self {
            Self::Answers => poll("PING", "PONG"),
            // `async_loading` ends with the same word.
            Self::HasLoaded => poll("INFO persistence", "\nloading:0"),
            Self::IsMaster => poll("INFO replication", "role:master"),
            Self::InSync => poll("INFO replication", "master_link_status:up"),
            Self::Serves => poll("CLUSTER INFO", "cluster_state:ok"),
            Self::IsAlone => poll("CLUSTER INFO", "cluster_known_nodes:1"),
            Self::Knows(other) => poll("CLUSTER NODES", &id(other)),
            Self::Follows(master) => poll(&format!("CLUSTER REPLICAS {}", id(master)), "myself"),
            Self::Setting { name, value } => poll(&format!("CONFIG GET {name}"), value),
            Self::AofIsOn => poll("INFO persistence", "aof_enabled:1"),
            Self::AofIsWritten => {
                let lines = [
                    "aof_rewrite_scheduled:0",
                    "aof_rewrite_in_progress:0",
                    "aof_last_bgrewrite_status:ok",
                ];
                return lines.map(|line| poll("INFO persistence", line)).into();
            }
            Self::Runs
            | Self::Forgot(_)
            | Self::LostContact(_)
            | Self::SeesDown(_)
            | Self::NotHeardSince { .. }
            | Self::HasKeys(_)
            | Self::HasKeysFor { .. }
            | Self::MayHaveKeys(_)
            | Self::HasNoKeys(_)
            | Self::HasNoMoreKeys { .. }
            | Self::HasPosition(_)
            | Self::IsNotBeyond(_)
            | Self::LoadedWith { .. }
            | Self::LoadedLike(_)
            | Self::OwnerRuns(_)
            | Self::Owns(_)
            | Self::CopiedBy(_)
            | Self::KeysAreOn(_)
            | Self::OwnerIsGone(_)
            | Self::SeesOwner { .. }
            | Self::HasClosed(_)
            | Self::PodIsReady => return Vec::new(),
        }]
    }

    /// What a script must look up to check it.
    fn word(&self) -> Option<Word> {
        match self {
            Self::Knows(name) | Self::Follows(name) => Some(Word::Id(name.clone())),
            Self::SeesOwner { owner: name, .. }
            | Self::NotHeardSince { name, .. }
            | Self::Forgot(name)
            | Self::LostContact(name)
            | Self::SeesDown(name) => Some(Word::old_id(name)),
            Self::Setting { .. } => Some(Word::Config),
            Self::Answers
            | Self::Runs
            | Self::HasLoaded
            | Self::IsMaster
            | Self::InSync
            | Self::Serves
            | Self::IsAlone
            | Self::AofIsOn
            | Self::AofIsWritten
            | Self::HasKeys(_)
            | Self::HasKeysFor { .. }
            | Self::MayHaveKeys(_)
            | Self::HasNoKeys(_)
            | Self::HasNoMoreKeys { .. }
            | Self::HasPosition(_)
            | Self::IsNotBeyond(_)
            | Self::LoadedWith { .. }
            | Self::LoadedLike(_)
            | Self::OwnerRuns(_)
            | Self::Owns(_)
            | Self::CopiedBy(_)
            | Self::KeysAreOn(_)
            | Self::OwnerIsGone(_)
            | Self::HasClosed(_)
            | Self::PodIsReady => None,
        }
    }

    /// The other node that it is compared with.
    pub fn holder(&self) -> Option<&str> {
        if let Self::CopiedBy(holder)
        | Self::KeysAreOn(holder)
        | Self::LoadedLike(holder)
        | Self::HasNoMoreKeys { than: holder, .. } = self
        {
            Some(holder)
        } else {
            None
        }
    }

    /// Whether a wait for it grows with the data.
    const fn is_slow(&self) -> bool {
        matches!(
            self,
            Self::HasLoaded | Self::InSync | Self::AofIsWritten | Self::PodIsReady
        )
    }
}

impl Check {
    /// Its own node, and the one that it is compared with.
    pub fn asked(&self) -> impl Iterator<Item = &str> {
        [self.node.as_str()].into_iter().chain(self.fact.holder())
    }

    fn polls(&self) -> Vec<NewStep> {
        self.fact.polls(&self.node)
    }
}

impl Action {
    pub const fn changes_cluster(&self) -> bool {
        match self {
            Self::None
            | Self::Sleep { .. }
            | Self::CompareKeys { .. }
            | Self::ByHand(Work::Find | Work::Chores { .. }) => false,
            Self::Send(_) | Self::Try(_) | Self::Import { .. } | Self::Pod(_) | Self::ByHand(_) => {
                true
            }
        }
    }

    /// Empty if it sends none.
    pub fn command(&self) -> &[Word] {
        match self {
            Self::Send(command) | Self::Try(command) => command,
            Self::None
            | Self::Sleep { .. }
            | Self::Import { .. }
            | Self::CompareKeys { .. }
            | Self::Pod(_)
            | Self::ByHand(_) => &[],
        }
    }

    fn in_drill(&self, node: &str) -> Vec<NewStep> {
        let run = |command| NewStep::new("run", drill_command(command)).set("on", node);
        match self {
            Self::None | Self::Sleep { .. } | Self::CompareKeys { .. } => Vec::new(),
            Self::Send(command) => vec![run(command)],
            Self::Try(command) => vec![run(command).set("optional", true)],
            Self::Import { slots, from } => {
                let slots: Vec<_> = slots.iter().map(ToString::to_string).collect();
                let mut keys = toml::Table::new();
                keys.insert("slots".to_owned(), slots.into());
                keys.insert("from".to_owned(), from.as_str().into());
                keys.insert("to".to_owned(), node.into());
                vec![NewStep::new("move-slots", keys)]
            }
            Self::Pod(act) => act.step(node).into_iter().collect(),
            Self::ByHand(work) => work.in_drill(node),
        }
    }
}

impl Step {
    pub fn new(node: &str, action: Action) -> Self {
        Self {
            node: node.to_owned(),
            before: Vec::new(),
            action,
            after: Vec::new(),
        }
    }

    /// Adds conditions before, on its own node.
    pub fn only_if(mut self, facts: impl IntoIterator<Item = Fact>) -> Self {
        self.before
            .extend(facts.into_iter().map(|fact| fact.on(&self.node)));
        self
    }

    /// Adds conditions after, on its own node.
    pub fn until(mut self, facts: impl IntoIterator<Item = Fact>) -> Self {
        self.after
            .extend(facts.into_iter().map(|fact| fact.on(&self.node)));
        self
    }

    pub fn checks(&self) -> impl Iterator<Item = &Check> {
        self.before.iter().chain(&self.after)
    }

    /// The words of its action and its conditions.
    pub fn words(&self) -> Vec<Word> {
        let asked = self.checks().filter_map(|check| check.fact.word());
        self.action.command().iter().cloned().chain(asked).collect()
    }

    /// Its own node, unless only its files matter, and then the others that it asks or names.
    pub fn nodes(&self) -> indexmap::IndexSet<String> {
        let asked = self.checks().map(|check| check.node.clone());
        let words = self.words();
        let named = words.iter().filter_map(Word::node).map(str::to_owned);
        let holders = self.checks().filter_map(|check| check.fact.holder());
        let is_asked = !matches!(self.action, Action::ByHand(Work::Chores { .. }));
        is_asked
            .then(|| self.node.clone())
            .into_iter()
            .chain(named)
            .chain(asked)
            .chain(holders.map(str::to_owned))
            .collect()
    }

    /// The longest time that it needs in a simulation in which nothing goes wrong.
    pub fn longest_us(&self, scenario: &Scenario) -> u64 {
        const SECOND_US: u64 = 1_000_000;
        let action_us = match &self.action {
            Action::None | Action::CompareKeys { .. } => 0,
            Action::Send(_) | Action::Try(_) => SECOND_US,
            Action::Sleep { seconds } => seconds * SECOND_US,
            Action::Import { slots, .. } => slots
                .iter()
                .map(|range| range.count() as u64 * 100_000)
                .sum(),
            Action::ByHand(_) => copy_us(scenario),
            Action::Pod(act) => act.pods(scenario) * replacement_us(scenario),
        };
        let wait_us = |check: &Check| {
            if check.fact.is_slow() {
                copy_us(scenario)
            } else {
                SECOND_US
            }
        };
        action_us + self.checks().map(wait_us).sum::<u64>()
    }

    /// The time limit on a real cluster, for its action and for each of its two waits.
    pub fn limit_s(&self, scenario: &Scenario) -> u64 {
        let is_slow = matches!(
            self.action,
            Action::Import { .. } | Action::Pod(_) | Action::ByHand(_)
        ) || self.after.iter().any(|check| {
            check.fact.is_slow() || matches!(check.fact, Fact::Answers | Fact::Serves)
        });
        if is_slow {
            LEAST_LONG_WAIT_S.max(2 * self.longest_us(scenario).div_ceil(1_000_000))
        } else {
            short_limit_s(scenario)
        }
    }
}

/// For a wait of a runbook. All runs have ended it within the drill.
pub fn drill_limit_s(scenario: &Scenario) -> u64 {
    LEAST_LONG_WAIT_S.max(scenario.duration_us.div_ceil(1_000_000))
}

/// For what needs only gossip. A failed election is repeated after four node-timeouts.
pub fn short_limit_s(scenario: &Scenario) -> u64 {
    LEAST_SHORT_WAIT_S + 4 * gossip_s(scenario)
}

/// The steps of a drill, each after the one before is done.
pub fn in_drill(steps: &[Step]) -> Vec<NewStep> {
    let mut written = Vec::new();
    let mut sleep_s = 0;
    for step in steps {
        if let Action::Sleep { seconds } = step.action {
            sleep_s += seconds;
        }
        let before = step.before.iter().flat_map(Check::polls);
        let after = step.after.iter().flat_map(Check::polls);
        for next in before.chain(step.action.in_drill(&step.node)).chain(after) {
            written.push(next.set("then", format!("{}s", std::mem::take(&mut sleep_s))));
        }
    }
    written
}
