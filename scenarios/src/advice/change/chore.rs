//! The work around a repair that only a person can do, and its words. A result and its script say the same sentence.

use redrill_reports::diagnostics::{Sentence, sentence};

use super::act::Setting;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Chore {
    pub(crate) kind: Kind,
    pub(crate) nodes: Vec<String>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Kind {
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
    /// `None` if we do not know which of its files has the copy.
    Start {
        appendonly: Option<bool>,
    },
    /// Ends a hold.
    Release,
    /// For a master that the others have forgotten. It would still believe that it owns its slots.
    NeverStart,
    /// Restores a setting whose change has ended the outage. `when` completes "When".
    SetBack {
        setting: Setting,
        when: &'static str,
    },
    /// For a node that runs with this value, if we cannot give it that of its next start.
    MatchAppendonly(bool),
}

impl Chore {
    /// Whether each second counts, because a node could start or be copied meanwhile.
    pub(crate) const fn is_urgent(&self) -> bool {
        matches!(self.kind, Kind::Hold | Kind::Kill | Kind::StopStranger)
    }

    /// `None` without nodes.
    pub(crate) fn of(
        kind: Kind,
        nodes: impl IntoIterator<Item = impl Into<String>>,
    ) -> Option<Self> {
        let nodes: Vec<String> = nodes.into_iter().map(Into::into).collect();
        (!nodes.is_empty()).then_some(Self { kind, nodes })
    }

    /// Addresses look alike, so it says the roles too.
    fn subject(&self, is_master: &dyn Fn(&str) -> bool) -> Sentence {
        let (masters, replicas): (Vec<&String>, Vec<&String>) =
            self.nodes.iter().partition(|node| is_master(node));
        let groups = [("master", masters), ("replica", replicas)].into_iter();
        Sentence::list(groups.filter_map(|(role, nodes)| match nodes.len() {
            0 => None,
            1 => Some(sentence!("the {role} {}", Sentence::nodes(nodes))),
            _ => Some(sentence!("the {role}s {}", Sentence::nodes(nodes))),
        }))
    }

    /// Without its last full stop.
    pub(crate) fn sentence(&self, is_master: &dyn Fn(&str) -> bool) -> Sentence {
        let (who, names) = (self.subject(is_master), Sentence::nodes(&self.nodes));
        let is_one = self.nodes.len() == 1;
        let its = if is_one { "its" } else { "their" };
        match &self.kind {
            Kind::Hold => sentence!(
                "Keep {} stopped, and disable {its} automatic restart. A start can overwrite the newest copy",
                who
            ),
            Kind::Kill => sentence!(
                "Kill {} (kill -9) before the data are loaded, and disable {its} automatic restart",
                who
            ),
            Kind::StopStranger => sentence!(
                "Stop the node at the old address of {} until the script ends, with SHUTDOWN SAVE if it has keys. A replica \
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
                sentence!("Save the data of {}, which the next step overwrites", who)
            }
            Kind::SaveFiles => sentence!(
                "Copy the files of {} to a safe place: they may have writes that no other copy has",
                names
            ),
            Kind::Start { appendonly: None } => sentence!("Start {} with {its} files", who),
            Kind::Start {
                appendonly: Some(true),
            } => sentence!(
                "Start {} with appendonly yes, to load {its} append-only file",
                who
            ),
            Kind::Start {
                appendonly: Some(false),
            } => sentence!("Start {} with appendonly no, to load {its} snapshot", who),
            Kind::Release if is_one => {
                sentence!("Now {} may start. It resyncs from its master", names)
            }
            Kind::Release => sentence!("Now {} may start. They resync from their master", names),
            Kind::NeverStart => sentence!(
                "Never start {} with {its} old nodes.conf again: the other nodes have forgotten that id",
                names
            ),
            Kind::SetBack { setting, when } => {
                sentence!("When {when}, restore {} on {}", setting.line(), names)
            }
            Kind::MatchAppendonly(false) => sentence!(
                "If the next start of {} has appendonly yes, turn that on now. Otherwise that start ignores the snapshot",
                names
            ),
            Kind::MatchAppendonly(true) => sentence!(
                "Put appendonly yes into the redis.conf of {}. Otherwise a restart ignores the append-only file",
                names
            ),
        }
    }
}
