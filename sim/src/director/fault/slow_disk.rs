//! `slow-disk`: sets how long each fsync takes.

use super::prelude::*;
use crate::scenario::Latency;
use crate::scenario::words::latency_text;

const KEYS: &[Key] = &[
    Key::required("node", Type::Nodes),
    Key::required("fsync", Type::Latency),
];

pub(super) struct SlowDisk {
    pub(super) target: Selector,
    pub(super) fsync: Latency,
}

impl Declared for SlowDisk {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("slow-disk", Type::Table(KEYS))],
        example: r#"slow-disk = { node = "m1", fsync = "200ms" }"#,
        lasts: Lasts::Optional,
        random: &[Random::harmful(
            "slow disk",
            &[
                ("node", Draw::Node),
                ("fsync", Draw::Word(&["20ms", "200ms", "1s"])),
            ],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            target: values.selector("node")?,
            fsync: values.latency("fsync")?,
        })
    }
}

impl Fault for SlowDisk {
    fn kind(&self) -> FaultKind {
        FaultKind::SlowDisk
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, number) = (stage.hit(self, &self.target)?, stage.number());
        stage.change_disks(&nodes, |disk| disk.set_slow(number, Some(self.fsync)));
        Ending::undo(move |stage| stage.change_disks(&nodes, |disk| disk.set_slow(number, None)))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let (subject, time) = (wording.subject(&self.target), latency_text(self.fsync));
        sentence!("the disk of {} becomes slow: fsync takes {time}", subject)
    }

    fn effect(&self) -> Effect {
        Effect::DelaysDisk {
            target: self.target.clone(),
            fsync_us: Some(self.fsync.mean_us()),
        }
    }
}
