//! `block`: cuts links in one direction.

use super::links::{Links, PORT, RANDOM_PORT, only};
use super::prelude::*;
use crate::machine::network::Port;

const ENDS: &[Key] = &[
    Key::required("from", Type::Hosts),
    Key::required("to", Type::Hosts),
];

pub(super) struct Block {
    pub(super) from: Selector,
    pub(super) to: Selector,
    /// Cuts only the connections that `from` opens to this port of `to`, in both directions.
    pub(super) port: Option<Port>,
}

impl Declared for Block {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("block", Type::Table(ENDS)), PORT],
        example: r#"block = { from = "m1", to = "r1" }"#,
        lasts: Lasts::Optional,
        random: &[
            Random::harmful("block", &[("from", Draw::PairWith("to"))]),
            Random::harmful("block port", &[("from", Draw::PairWith("to")), RANDOM_PORT]),
        ],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            from: values.selector("from")?,
            to: values.selector("to")?,
            port: values.word("port"),
        })
    }
}

impl Fault for Block {
    fn kind(&self) -> FaultKind {
        match self.port {
            Some(Port::Bus) => FaultKind::BlockBusPort,
            Some(Port::Client) | None => FaultKind::Block,
        }
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        Links::select([&self.from, &self.to], false, stage)?.cut(self, self.port, stage)
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let from = wording.of(&self.from);
        let to = if self.to == Selector::All {
            "any node".into()
        } else {
            wording.of(&self.to)
        };
        match self.port {
            None => sentence!("nothing passes from {} to {}", from, to),
            Some(_) => sentence!("{} cannot connect to {}{}", from, to, only(self.port)),
        }
    }

    fn effect(&self) -> Effect {
        Effect::HarmsLinks {
            ends: [self.from.clone(), self.to.clone()],
            loss: 1.0,
            delay_us: 0,
        }
    }
}
