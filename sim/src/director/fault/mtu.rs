//! `mtu`: links drop packets above a size, and no ICMP message tells the sender (an MTU black hole).
//!
//! Connections open and small messages pass. TCP retransmits a larger segment in the same size, so
//! its connection is stuck from then on.

use super::links::{BETWEEN, FROM, Links, TO, read_ends};
use super::prelude::*;
use crate::machine::network::BUS_HEADER_BYTES;

/// IPv4, and TCP with timestamps.
const HEADER_BYTES: u32 = 52;

const BYTES: Key = Key::required("bytes", Type::Number(68.0, 65_535.0));

pub(super) struct Mtu {
    pub(super) ends: [Selector; 2],
    pub(super) both_ways: bool,
    /// The largest IP packet that passes.
    pub(super) bytes: u32,
}

impl Declared for Mtu {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required(
            "mtu",
            Type::Table(&[BETWEEN, FROM, TO, BYTES]),
        )],
        example: r#"mtu = { between = ["zone:a", "zone:b"], bytes = 1400 }"#,
        lasts: Lasts::Optional,
        random: &[Random::harmful(
            "mtu",
            &[
                ("between", Draw::Pair),
                ("bytes", Draw::Number(&[576.0, 1400.0])),
            ],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let (ends, both_ways) = read_ends(values)?;
        Some(Self {
            ends,
            both_ways,
            bytes: values.number("bytes")? as u32,
        })
    }
}

impl Fault for Mtu {
    fn kind(&self) -> FaultKind {
        FaultKind::Degrade
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, most) = (stage.node_count(), self.bytes.saturating_sub(HEADER_BYTES));
        let links = Links::select(self.ends.each_ref(), self.both_ways, stage)?;
        let mut pairs = links.pairs(nodes);
        stage.world.change_network(&mut |network| {
            pairs.retain(|&(from, to)| network.segment_bytes(from, to) > most);
        });
        if pairs.is_empty() {
            return Err("all segments fit: lower `bytes`, or raise `mss` in [network]".into());
        }
        let mut silent = pairs.clone();
        silent.retain(|&(from, to)| most < BUS_HEADER_BYTES && from.max(to) < nodes);
        stage.record_as(self.kind(), self, &links.targets, silent)?;
        let number = stage.number();
        stage.world.change_network(&mut |network| {
            for &link in &pairs {
                network.limit_segments(number, link, most);
            }
        });
        Ending::undo(move |stage| stage.world.change_network(&mut |it| it.restore(number)))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let links = wording.links(self.ends.each_ref(), self.both_ways);
        sentence!("{}: packets above {} bytes are lost", links, self.bytes)
    }

    fn effect(&self) -> Effect {
        Effect::HarmsLinks {
            ends: self.ends.clone(),
            loss: 1.0,
            delay_us: 0,
        }
    }
}
