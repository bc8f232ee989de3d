//! The work around a repair that only a person can do, and its words. A result and its script say the same sentence.

use redrill_reports::diagnostics::{NextStep, Sentence, sentence};

use super::act::Setting;
use crate::advice::change::shard_data::DataFile;

/// Each node has its own folder, on its own host.
pub const COPY: &str = "cp -a DATA_FOLDER NEW_FOLDER   # for each node, on its host";

const ENABLE_RESTARTS: &str = "Enable each automatic restart that you have disabled";

#[derive(Clone, PartialEq, Debug)]
pub struct Chore {
    pub kind: Kind,
    pub nodes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Kind {
    /// Keeps stopped nodes from starting by themselves.
    Hold,
    /// Ends a node that is loading its files.
    Kill,
    /// Ends the node that has the address of a master now.
    StopStranger,
    /// Ends a master that runs. Without `saves`, its files stay as they are.
    StopMaster {
        saves: bool,
    },
    SaveMemory,
    SaveFiles,
    /// `None` if its files do not matter, because it has no key or will copy its master.
    Start(Option<DataFile>),
    /// Before a start whose `redis.conf` has a lower limit than this one, in bytes.
    KeepMaxmemory(u64),
    /// Before a start whose `appendonly` is only that of other nodes.
    ConfirmAppendonly,
    /// Ends a hold.
    Release,
    /// For a repair that starts the only nodes which an earlier answer has held.
    EnableRestarts,
    /// For a master that the others have forgotten. It would still believe that it owns its slots.
    NeverStart,
    /// Restores a setting whose change has ended the outage. `when` completes "When".
    SetBack {
        setting: Setting,
        when: &'static str,
    },
    /// For a replica that may not stand for election. Nothing shows whether an earlier step or its owner has barred it.
    LiftBar,
    /// For a node that has loaded its snapshot, if we cannot give it the `appendonly` of its next start.
    MatchAppendonly,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Master,
    Replica,
}

impl Role {
    /// `None` for a node without a shard.
    pub const fn of(has_slots: bool, has_master: bool) -> Option<Self> {
        match (has_slots, has_master) {
            (_, true) => Some(Self::Replica),
            (true, false) => Some(Self::Master),
            (false, false) => None,
        }
    }
}

impl Chore {
    /// Whether each second counts, because a node could start or be copied meanwhile.
    pub const fn is_urgent(&self) -> bool {
        matches!(self.kind, Kind::Hold | Kind::Kill | Kind::StopStranger)
    }

    /// `None` without nodes.
    pub fn of(kind: Kind, nodes: impl IntoIterator<Item = impl Into<String>>) -> Option<Self> {
        let nodes: Vec<String> = nodes.into_iter().map(Into::into).collect();
        (!nodes.is_empty()).then_some(Self { kind, nodes })
    }

    /// The node joins the last chore, if that is of this kind.
    pub fn add(chores: &mut Vec<Self>, kind: Kind, node: &str) {
        match chores.last_mut().filter(|last| last.kind == kind) {
            Some(last) => last.nodes.push(node.to_owned()),
            None => chores.extend(Self::of(kind, [node])),
        }
    }

    /// Addresses look alike, so it says the roles too.
    fn subject(&self, role_of: &dyn Fn(&str) -> Option<Role>) -> Sentence {
        let groups = [Some(Role::Master), Some(Role::Replica), None].map(|role| {
            let nodes = Vec::from_iter(self.nodes.iter().filter(|node| role_of(node) == role));
            let article = match (role, nodes.len()) {
                (_, 0) => return None,
                (Some(Role::Master), 1) => "the master ",
                (Some(Role::Master), _) => "the masters ",
                (Some(Role::Replica), 1) => "the replica ",
                (Some(Role::Replica), _) => "the replicas ",
                (None, _) => "",
            };
            Some(sentence!("{article}{}", Sentence::nodes(nodes)))
        });
        Sentence::list(groups.into_iter().flatten())
    }

    /// As a step that needs no script.
    pub fn step(&self, role_of: &dyn Fn(&str) -> Option<Role>) -> NextStep {
        let step = NextStep::new(self.sentence(role_of));
        if matches!(self.kind, Kind::SaveFiles | Kind::SaveMemory) {
            step.command(COPY)
        } else {
            step
        }
    }

    /// Without its last full stop.
    pub fn sentence(&self, role_of: &dyn Fn(&str) -> Option<Role>) -> Sentence {
        let (who, names) = (self.subject(role_of), Sentence::nodes(&self.nodes));
        let is_one = self.nodes.len() == 1;
        let its = if is_one { "its" } else { "their" };
        match &self.kind {
            Kind::Hold => sentence!(
                "Keep {} stopped, and disable {its} automatic restart for now. A start can overwrite the newest copy",
                who
            ),
            Kind::Kill => sentence!(
                "Kill {} (kill -9) before the data are loaded, and disable {its} automatic restart",
                who
            ),
            Kind::StopStranger => sentence!(
                "Stop the node at the old address of {} until the repair is done, with SHUTDOWN SAVE if it has keys. A replica \
                 copies whatever answers there",
                names
            ),
            Kind::StopMaster { saves: true } => sentence!(
                "Disable the automatic restart of {}, and stop it with SHUTDOWN SAVE",
                who
            ),
            Kind::StopMaster { saves: false } => sentence!(
                "Disable the automatic restart of {}, and stop it with SHUTDOWN NOSAVE",
                who
            ),
            Kind::SaveMemory => {
                sentence!(
                    "Save the data of {}, which the next step overwrites: send SAVE, and copy the folder",
                    who
                )
            }
            Kind::SaveFiles => save_files(names),
            Kind::Start(None) => sentence!("Start {} with {its} files", who),
            Kind::Start(Some(DataFile::AppendOnly)) => sentence!(
                "Start {} with appendonly yes in redis.conf, to load {its} append-only file",
                who
            ),
            Kind::Start(Some(DataFile::Snapshot)) => {
                sentence!("Start {} with appendonly no, to load {its} snapshot", who)
            }
            Kind::Start(Some(DataFile::LastWritten)) => sentence!(
                "Start {} with {its} files, once redis.conf has the appendonly that the nodes last ran with (aof_enabled in \
                 INFO, before any restart). The other value loads an old file",
                who
            ),
            Kind::KeepMaxmemory(bytes) => sentence!(
                "Put maxmemory {bytes} into the redis.conf of {}, as the nodes run with. With its lower limit, a start can \
                 evict keys",
                names
            ),
            Kind::ConfirmAppendonly => sentence!(
                "Make sure that {} ran with the same appendonly as the running nodes. Otherwise ask again without --keep",
                names
            ),
            Kind::Release if is_one => sentence!(
                "Now {} may start. It resyncs from its master. {ENABLE_RESTARTS}",
                names
            ),
            Kind::Release => sentence!(
                "Now {} may start. They resync from their master. {ENABLE_RESTARTS}",
                names
            ),
            Kind::EnableRestarts => ENABLE_RESTARTS.into(),
            Kind::NeverStart => sentence!(
                "Never start {} with {its} old nodes.conf again: the other nodes have forgotten that id",
                names
            ),
            Kind::SetBack { setting, when } => {
                sentence!("When {when}, restore {} on {}", setting.line(), names)
            }
            Kind::LiftBar => sentence!(
                "If you or a stopped script have barred {} from elections for this repair, end that",
                names
            ),
            Kind::MatchAppendonly => sentence!(
                "If the next start of {} has appendonly yes, turn that on now. Otherwise that start ignores the snapshot",
                names
            ),
        }
    }
}

pub fn save_files(nodes: Sentence) -> Sentence {
    sentence!(
        "Copy the files of {} to a safe place: they may have writes that no other copy has",
        nodes
    )
}
