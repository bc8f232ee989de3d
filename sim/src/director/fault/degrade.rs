//! `degrade`: adds loss and latency to the links between two sets of hosts.

use super::links::{BETWEEN, FROM, Links, PORT, TO, only, read_ends};
use super::prelude::*;
use crate::machine::network::{Degradation, Port};
use crate::scenario::words::degradation_text;

const LOSS: Key = Key::optional("loss", Type::Fraction);
const DELAY: Key = Key::optional("delay", Type::Jump);

pub(super) struct Degrade {
    pub(super) from: Selector,
    pub(super) to: Selector,
    pub(super) both_ways: bool,
    /// Share of segments lost, 0 to 1. TCP retransmits each of them.
    pub(super) loss: f64,
    /// Added one-way latency.
    pub(super) delay_us: u64,
    /// Only the connections to this port, and without `both_ways` only those that `from` opens.
    pub(super) port: Option<Port>,
}

impl Declared for Degrade {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("degrade", Type::Table(&[BETWEEN, FROM, TO, LOSS, DELAY])),
            PORT,
        ],
        example: r#"degrade = { between = ["zone:a", "zone:b"], loss = 0.05, delay = "+40ms" }"#,
        lasts: Lasts::Optional,
        random: &[
            Random::harmful(
                "degrade",
                &[
                    ("between", Draw::Pair),
                    ("loss", Draw::Number(&[0.01, 0.1, 0.4])),
                    ("delay", Draw::Milliseconds(0..300)),
                ],
            ),
            Random::harmful(
                "delay bus port",
                &[
                    ("from", Draw::PairWith("to")),
                    ("delay", Draw::Timeouts(&[0.1..1.5])),
                    ("port", Draw::Word(&["bus"])),
                ],
            ),
        ],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let loss = values.number("loss").unwrap_or(0.0);
        let delay_us = values.time_us("delay").unwrap_or(0);
        if delay_us < 0 {
            values.reject(Mistake {
                message: "the delay cannot be negative",
                at: &[("delay", "expected more than zero")],
            });
        }
        if loss == 0.0 && delay_us == 0 && !values.is_invalid("loss") && !values.is_invalid("delay")
        {
            values.reject(Mistake {
                message: "this `degrade` has no effect",
                at: &[("degrade", "missing `loss` or `delay`")],
            });
        }
        let ([from, to], both_ways) = read_ends(values)?;
        Some(Self {
            from,
            to,
            both_ways,
            loss,
            delay_us: delay_us.unsigned_abs(),
            port: values.word("port"),
        })
    }
}

impl Fault for Degrade {
    fn kind(&self) -> FaultKind {
        FaultKind::Degrade
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let by = Degradation {
            loss: self.loss,
            delay_us: self.delay_us,
        };
        let links = Links::select([&self.from, &self.to], self.both_ways, stage)?;
        links.degrade(self, by, self.port, stage)
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let links = wording.links([&self.from, &self.to], self.both_ways);
        let harm = degradation_text(self.loss, self.delay_us);
        sentence!("{}{}: {harm}", links, only(self.port))
    }

    fn effect(&self) -> Effect {
        Effect::HarmsLinks {
            ends: [self.from.clone(), self.to.clone()],
            loss: self.loss,
            delay_us: self.delay_us,
        }
    }
}
