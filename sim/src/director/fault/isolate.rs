//! `cut`: cuts all links between some hosts and all others. Links among them stay up.

use super::links::{Links, PORT, RANDOM_PORT, only};
use super::prelude::*;
use crate::director::select::Selection;
use crate::machine::network::Port;

pub(super) struct Isolate {
    pub(super) targets: Vec<Selector>,
    /// Only connections to this port; `None`: all traffic.
    pub(super) port: Option<Port>,
}

impl Declared for Isolate {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("cut", Type::Hosts), PORT],
        example: r#"cut = "m1""#,
        lasts: Lasts::Optional,
        random: &[
            Random::survivable("cut", &[("cut", Draw::Node)]),
            Random::harmful("cut zone", &[("cut", Draw::Zone)]),
            Random::harmful("cut port", &[("cut", Draw::Node), RANDOM_PORT]),
        ],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let target = values.selector("cut")?;
        let targets = if let Selector::Union(parts) = target {
            parts
        } else {
            vec![target]
        };
        let port = values.word("port");
        Some(Self { targets, port })
    }
}

impl Fault for Isolate {
    fn kind(&self) -> FaultKind {
        FaultKind::Partition
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let mut inside = Selection::default();
        for target in &self.targets {
            inside.add(stage.select(target)?);
        }
        Links::around(inside, stage).cut(self, self.port, stage)
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let subject = wording.subject(&Selector::Union(self.targets.clone()));
        sentence!("cut off from all others{}: {}", only(self.port), subject)
    }

    fn effect(&self) -> Effect {
        Effect::Separates {
            groups: vec![self.targets.clone(), vec![Selector::Rest]],
            port: self.port,
        }
    }
}
