//! What rules can ask of an operator, and the steps with which each of these acts is safe.
//!
//! A script that was interrupted repeats its last act from the first step. So a step whose effect a restart of the node
//! undoes is in one act with the step that relies on it.

use redrill_node::{NodeId, SlotRange};
use redrill_reports::diagnostics::{Sentence, sentence};

use super::chore::{Chore, Kind, Role};
use super::pod_act::PodAct;
use super::step::{Action, Fact, Step, Word, config, words, words_with};
use crate::advice::change::shard_data::DataFile;
use crate::drill::written::NewStep;

pub const NO_FAILOVER: &str = "cluster-replica-no-failover";
pub const MIGRATION: &str = "cluster-allow-replica-migration";

#[derive(Clone, PartialEq, Debug)]
pub enum Act {
    Send(Vec<Word>),
    Wait(Fact),
    /// `CONFIG SET`.
    Set {
        setting: Setting,
        kept: Kept,
    },
    /// Sets `masterauth` to this password, which is quoted as in a drill.
    SetPassword {
        password: String,
        kept: Kept,
    },
    /// The same for a replica that its master refuses. Its sync shows that the password is right, before any file has it.
    LogIn {
        password: String,
    },
    /// `CONFIG REWRITE`.
    Rewrite,
    Sleep {
        seconds: u64,
    },
    /// A member of the cluster meets this node.
    Join {
        member: String,
    },
    /// Gives the node another master. If it `is_barred`, it cannot be elected until [`Self::EndMove`].
    BeginMove {
        from: Option<String>,
        to: String,
        is_barred: bool,
    },
    /// Waits for the copy.
    EndMove {
        to: String,
        is_barred: bool,
    },
    /// Swaps roles with a master that runs.
    FailOver {
        master: String,
    },
    /// A step that changes who has the keys of a cluster that is down. The rule that proposes it knows its conditions.
    Repair(Step),
    /// `CLUSTER FORGET`. With an id, another node has taken the name.
    Forget {
        name: String,
        old_id: Option<NodeId>,
    },
    /// Ends the migration of slots to this node.
    Import {
        slots: Vec<SlotRange>,
        from: String,
    },
    Pod(PodAct),
    /// What has no command: each site does it in its own way.
    ByHand(Work),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Setting {
    pub name: &'static str,
    pub value: String,
}

/// How a setting gets to the next start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kept {
    /// It is meant only for now.
    No,
    ByRewrite,
    /// [`Work::Keep`] follows.
    ByHand,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Work {
    /// Starts a process that is down.
    Start,
    /// The same, and it must load this file. A drill starts it with its own settings.
    StartFrom(DataFile),
    /// Work whose result no node shows. Its nodes may be dead.
    Chores {
        chores: Vec<Chore>,
        needs_confirmation: bool,
    },
    /// Stops the master of these slots, until the witness has lost it. A drill has it as down from the start.
    Stop {
        slots: Vec<SlotRange>,
        witness: String,
        is_empty: bool,
        saves: bool,
    },
    /// Finds the new address of a node that runs with all its files.
    Find,
    /// Removes what keeps a replica from its master.
    Reconnect,
    /// Starts an empty node on a new host.
    Add { zone: String },
    /// Gives these nodes a setting that runs for their next start too, as the sentence says.
    Keep {
        nodes: Vec<String>,
        sentence: Sentence,
    },
    /// Restarts a replica with another setting.
    RestartWith(Setting),
}

impl Setting {
    pub fn new(name: &'static str, value: &str) -> Self {
        Self {
            name,
            value: value.to_owned(),
        }
    }

    pub(crate) fn shown_value(&self) -> &str {
        if self.value.is_empty() {
            "\"\""
        } else {
            &self.value
        }
    }

    /// As in a `redis.conf`.
    pub fn line(&self) -> String {
        format!("{} {}", self.name, self.shown_value())
    }

    fn starts_aof(&self) -> bool {
        self.name == "appendonly" && self.value == "yes"
    }

    /// What shows that it is in effect. A server may print a value of several words in another form.
    pub fn facts(&self) -> Vec<Fact> {
        if self.starts_aof() {
            vec![Fact::AofIsOn, Fact::AofIsWritten]
        } else if self.value.is_empty() || self.value.contains(' ') {
            Vec::new()
        } else {
            vec![Fact::Setting {
                name: self.name,
                value: self.value.clone(),
            }]
        }
    }

    fn step(&self, node: &str) -> Step {
        Step::new(node, Action::Send(config(&["SET", self.name, &self.value]))).until(self.facts())
    }
}

impl Act {
    /// A command without quotes and placeholders.
    pub fn run(command: &str) -> Self {
        Self::Send(words(command))
    }

    pub const fn until_in_sync() -> Self {
        Self::Wait(Fact::InSync)
    }

    pub const fn until_master() -> Self {
        Self::Wait(Fact::IsMaster)
    }

    pub const fn until_serving() -> Self {
        Self::Wait(Fact::Serves)
    }

    pub fn take_over_from(master: &str) -> Self {
        Self::FailOver {
            master: master.to_owned(),
        }
    }

    /// Makes a replica connect to the present address of the master that it has.
    pub fn replicate_again(master: &str) -> [Self; 2] {
        [
            Self::Wait(Fact::Follows(master.to_owned())),
            Self::Send(words_with("CLUSTER REPLICATE", Word::Id(master.to_owned()))),
        ]
    }

    pub fn chores(&self) -> &[Chore] {
        if let Self::ByHand(Work::Chores { chores, .. }) = self {
            chores
        } else {
            &[]
        }
    }

    /// The setting that it changes for good.
    pub const fn setting(&self) -> Option<&Setting> {
        if let Self::Set {
            setting,
            kept: Kept::ByRewrite | Kept::ByHand,
        }
        | Self::ByHand(Work::RestartWith(setting)) = self
        {
            Some(setting)
        } else {
            None
        }
    }

    pub fn steps(&self, node: &str) -> Vec<Step> {
        let step = |action| Step::new(node, action);
        match self {
            Self::Send(command) => vec![step(Action::Send(command.clone()))],
            Self::Wait(fact) => vec![step(Action::None).until([fact.clone()])],
            Self::Set { setting, kept } => with_rewrite(setting.step(node), *kept),
            Self::SetPassword { password, kept } => {
                with_rewrite(set_password(node, password), *kept)
            }
            Self::LogIn { password } => vec![set_password(node, password).until([Fact::InSync])],
            Self::Rewrite => vec![step(Action::Send(config(&["REWRITE"])))],
            Self::Sleep { seconds } => vec![step(Action::Sleep { seconds: *seconds })],
            Self::Join { member } => vec![join(node, member)],
            Self::BeginMove {
                from,
                to,
                is_barred,
            } => begin_move(node, from.as_deref(), to, *is_barred),
            Self::EndMove { to, is_barred } => end_move(node, to, *is_barred),
            Self::FailOver { master } => fail_over(node, master),
            Self::Repair(step) => vec![step.clone()],
            Self::Forget { name, old_id } => {
                let id = Word::OldId {
                    name: name.clone(),
                    id: *old_id,
                };
                vec![
                    step(Action::Try(words_with("CLUSTER FORGET", id)))
                        .until([Fact::Forgot(name.clone())]),
                ]
            }
            Self::Import { slots, from } => vec![super::open_slots::step(node, slots, from)],
            Self::Pod(act) => act.steps(node),
            Self::ByHand(work) => vec![work.step(node)],
        }
    }
}

fn set_password(node: &str, password: &str) -> Step {
    let mut command = config(&["SET", "masterauth"]);
    command.push(Word::Password(password.to_owned()));
    Step::new(node, Action::Send(command))
}

fn with_rewrite(set: Step, kept: Kept) -> Vec<Step> {
    if kept != Kept::ByRewrite {
        return vec![set];
    }
    let mut rewrite = Step::new(&set.node, Action::Send(config(&["REWRITE"])));
    // A node that has restarted meanwhile would write its old value.
    rewrite.before.extend(set.after.first().cloned());
    vec![set, rewrite]
}

fn join(node: &str, member: &str) -> Step {
    Step {
        node: member.to_owned(),
        before: vec![Fact::IsAlone.on(node)],
        action: Action::Send(words_with("CLUSTER MEET", Word::Address(node.to_owned()))),
        after: vec![Fact::Knows(member.to_owned()).on(node)],
    }
}

/// Until its copy ends, the node has the keys of another shard or none, and would still win an election. The old master
/// must have its keys: otherwise the node may have the last copy of that shard.
fn begin_move(node: &str, from: Option<&str>, to: &str, is_barred: bool) -> Vec<Step> {
    let bar = is_barred.then(|| Setting::new(NO_FAILOVER, "yes"));
    let replicate = Action::Send(words_with("CLUSTER REPLICATE", Word::Id(to.to_owned())));
    let replicate = Step::new(node, replicate)
        .only_if(bar.iter().flat_map(Setting::facts))
        .only_if(from.map(|master| Fact::CopiedBy(master.to_owned())))
        .until([Fact::Follows(to.to_owned())]);
    let bar = bar.map(|setting| setting.step(node));
    let mut steps: Vec<_> = bar.into_iter().chain([replicate]).collect();
    for step in &mut steps {
        let masters = from.into_iter().chain([to]);
        step.before
            .splice(..0, masters.map(|master| Fact::IsMaster.on(master)));
    }
    steps
}

/// The wait is a step of its own, because a node that has restarted is no longer barred.
fn end_move(node: &str, master: &str, is_barred: bool) -> Vec<Step> {
    let wait =
        Step::new(node, Action::None).until([Fact::Follows(master.to_owned()), Fact::InSync]);
    let release = is_barred.then(|| Setting::new(NO_FAILOVER, "no").step(node));
    [wait].into_iter().chain(release).collect()
}

/// A replica that has not copied the data yet would win the failover too, and the shard would be empty.
fn fail_over(node: &str, master: &str) -> Vec<Step> {
    let mut ask = Step::new(node, Action::Send(words("CLUSTER FAILOVER")))
        .only_if([Fact::Follows(master.to_owned()), Fact::InSync])
        .until([Fact::IsMaster]);
    ask.before.push(Fact::CopiedBy(node.to_owned()).on(master));
    vec![
        ask,
        Step::new(master, Action::None).until([Fact::Follows(node.to_owned()), Fact::InSync]),
    ]
}

impl Work {
    /// The file that a start must load.
    pub const fn file(&self) -> Option<DataFile> {
        if let Self::StartFrom(file) = self {
            Some(*file)
        } else {
            None
        }
    }

    /// If no condition follows, only the person can say that the work is done.
    fn step(&self, node: &str) -> Step {
        let step = Step::new(node, Action::ByHand(self.clone()));
        match self {
            Self::Start | Self::StartFrom(_) | Self::Find => step.until([Fact::Runs]),
            Self::Add { .. } => step.until([Fact::Answers]),
            Self::Reconnect => step.until([Fact::InSync]),
            Self::Keep { .. } | Self::Chores { .. } => step,
            Self::Stop {
                slots,
                witness,
                is_empty,
                ..
            } => Step {
                after: Vec::from_iter(
                    slots
                        .first()
                        .map(|range| Fact::OwnerIsGone(range.first).on(witness)),
                ),
                ..step.only_if(is_empty.then(|| Fact::HasNoKeys(slots.clone())))
            },
            Self::RestartWith(setting) => step
                .only_if([Fact::InSync])
                .until(setting.starts_aof().then_some(Fact::AofIsOn)),
        }
    }

    pub fn in_drill(&self, node: &str) -> Vec<NewStep> {
        let restart = NewStep::new("restart", node);
        match self {
            Self::Start | Self::StartFrom(_) => vec![restart],
            Self::Find => vec![restart.set("address", "new")],
            Self::Reconnect => vec![NewStep::new("resync", node)],
            Self::Add { .. } | Self::Chores { .. } | Self::Stop { .. } => Vec::new(),
            // A simulated node has all settings of its next start in a file.
            Self::Keep { nodes, .. } => {
                vec![NewStep::new("run", "CONFIG REWRITE").set("on", nodes.clone())]
            }
            Self::RestartWith(setting) => vec![
                NewStep::new("edit-config", setting.line()).set("on", node),
                restart,
            ],
        }
    }

    /// `None` for chores, which have a sentence each.
    pub fn sentence(&self, name: &str, port: u16) -> Option<Sentence> {
        let node = Sentence::node(name);
        let as_chore = |kind, role| Some(Chore::of(kind, [name])?.sentence(&|_| role) + ".");
        Some(match self {
            Self::Start => as_chore(Kind::Start(None), None)?,
            Self::StartFrom(file) => as_chore(Kind::Start(Some(*file)), None)?,
            Self::Find => sentence!("Find the address at which {} runs now.", node),
            Self::Reconnect => sentence!(
                "Find in the log of {} why it does not sync, and remove the cause.",
                node
            ),
            Self::Add { zone } => sentence!(
                "Start {} on a new host in zone {zone}, on port {port}: without data, and with the settings that the others have now.",
                node
            ),
            Self::Keep { sentence, .. } => sentence.clone(),
            Self::Stop { saves, .. } => {
                as_chore(Kind::StopMaster { saves: *saves }, Some(Role::Master))?
            }
            Self::Chores { .. } => return None,
            Self::RestartWith(setting) => sentence!(
                "Restart {}, and no other node, with {} in its configuration.",
                node,
                setting.line()
            ),
        })
    }
}
