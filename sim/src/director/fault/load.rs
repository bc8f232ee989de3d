//! `load`: multiplies the request rate of all clients.

use super::prelude::*;

const FACTOR: Key = Key::required("factor", Type::Number(0.0, 1000.0));

pub(super) struct Load {
    /// 0 stops the clients.
    pub(super) factor: f64,
}

impl Declared for Load {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("load", Type::Table(&[FACTOR]))],
        example: "load = { factor = 2 }",
        lasts: Lasts::Optional,
        random: &[Random::harmful(
            "load",
            &[("factor", Draw::Number(&[0.0, 5.0]))],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        if values.lacks_clients {
            values.reject(Mistake {
                message: "`load` has no effect without clients",
                at: &[("load", "the drill has no clients")],
            });
        }
        values.number("factor").map(|factor| Self { factor })
    }
}

impl Fault for Load {
    fn kind(&self) -> FaultKind {
        FaultKind::Load
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let clients = stage.select(&Selector::Clients).unwrap_or_default();
        stage.record(self, &clients)?;
        stage.multiply_load(Some(self.factor));
        Ending::undo(|stage| stage.multiply_load(None))
    }

    fn words(&self, _: &Wording<'_>) -> Sentence {
        sentence!("load x {}", self.factor)
    }
}
