//! `clock`: moves the wall clock of hosts, and moves it back in the end.

use super::prelude::*;

const KEYS: &[Key] = &[
    Key::required("node", Type::Nodes),
    Key::required("jump", Type::Jump),
];

pub(super) struct Clock {
    pub(super) target: Selector,
    pub(super) jump_ms: i64,
}

impl Declared for Clock {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("clock", Type::Table(KEYS))],
        example: r#"clock = { node = "r1", jump = "-3s" }"#,
        lasts: Lasts::Optional,
        random: &[Random::harmful(
            "clock",
            &[
                ("node", Draw::Node),
                ("jump", Draw::Timeouts(&[-5.0..-0.1, 0.1..5.0])),
            ],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let jump_ms = values.time_us("jump")? / 1000;
        if jump_ms == 0 {
            values.reject(Mistake {
                message: "this clock jump has no effect",
                at: &[("jump", "expected at least 1ms")],
            });
        }
        let target = values.selector("node")?;
        Some(Self { target, jump_ms })
    }
}

impl Fault for Clock {
    fn kind(&self) -> FaultKind {
        FaultKind::Clock
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, jump_ms) = (stage.hit(self, &self.target)?, self.jump_ms);
        for &node in &nodes {
            stage.world.jump_clock(node, jump_ms);
        }
        Ending::undo_each(nodes, move |stage, node| {
            stage.world.jump_clock(node, -jump_ms);
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let subject = wording.subject(&self.target);
        sentence!(
            "the wall clock of {} jumps by {:+} ms",
            subject,
            self.jump_ms
        )
    }
}
