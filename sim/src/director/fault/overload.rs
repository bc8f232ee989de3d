//! `overload`: something else on the host takes a share of the processor time.

use super::prelude::*;
use crate::scenario::words::number_text;

const KEYS: &[Key] = &[
    Key::required("node", Type::Nodes),
    Key::required("steal", Type::Fraction),
];

pub(super) struct Overload {
    pub(super) target: Selector,
    /// The share that is taken away.
    pub(super) steal: f64,
}

impl Declared for Overload {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("overload", Type::Table(KEYS))],
        example: r#"overload = { node = "m1", steal = "90%" }"#,
        lasts: Lasts::Optional,
        random: &[Random::harmful(
            "overload",
            &[
                ("node", Draw::Node),
                ("steal", Draw::Number(&[0.5, 0.9, 0.99])),
            ],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let steal = values.number("steal")?;
        if !(0.01..=0.99).contains(&steal) {
            values.reject(Mistake {
                message: "`steal` is out of range",
                at: &[("steal", "expected 1% to 99%; `stall` takes all the time")],
            });
        }
        let target = values.selector("node")?;
        Some(Self { target, steal })
    }
}

impl Fault for Overload {
    fn kind(&self) -> FaultKind {
        FaultKind::Overload
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, number) = (stage.hit(self, &self.target)?, stage.number());
        for &node in &nodes {
            stage.world.take_processor(node, number, Some(self.steal));
        }
        Ending::undo_each(nodes, move |stage, node| {
            stage.world.take_processor(node, number, None);
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let loses = wording.clause(&self.target, "loses", "lose");
        let percent = number_text(self.steal * 100.0);
        sentence!("{} {percent} % of the processor time", loses)
    }
}
