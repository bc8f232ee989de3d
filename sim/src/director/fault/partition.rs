//! `partition`: cuts all links between groups. Hosts in no group are not affected.

use super::links::{Links, PORT, only};
use super::prelude::*;
use crate::machine::network::Port;

pub(super) struct Partition {
    pub(super) groups: Vec<Vec<Selector>>,
    /// Only connections to this port; `None`: all traffic.
    pub(super) port: Option<Port>,
}

impl Declared for Partition {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("partition", Type::Groups), PORT],
        example: r#"partition = ["zone:a", "rest"]"#,
        lasts: Lasts::Optional,
        random: &[Random::harmful("partition", &[("partition", Draw::Groups)])],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            groups: values.groups("partition")?,
            port: values.word("port"),
        })
    }
}

impl Fault for Partition {
    fn kind(&self) -> FaultKind {
        FaultKind::Partition
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let mut groups = stage.select_groups(&self.groups);
        groups.retain(|group| !group.is_empty());
        if groups.len() < 2 {
            return Err("fewer than two of its groups have anybody in them".into());
        }
        Links::among(groups, true).cut(self, self.port, stage)
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let groups = self.groups.iter().cloned().map(Selector::Union);
        let groups = Sentence::join(groups.map(|group| wording.of(&group)), " | ");
        let words = sentence!("partition{}: {}", only(self.port), groups);
        match &wording.targets {
            Some((names, _)) => sentence!("{} [{}]", words, names),
            None => words,
        }
    }

    fn effect(&self) -> Effect {
        Effect::Separates {
            groups: self.groups.clone(),
            port: self.port,
        }
    }
}
