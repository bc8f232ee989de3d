//! `fill-disk`: disks have no space left.

use super::prelude::*;

pub(super) struct FullDisk {
    pub(super) target: Selector,
}

impl Declared for FullDisk {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("fill-disk", Type::Nodes)],
        example: r#"fill-disk = "m1""#,
        lasts: Lasts::Optional,
        random: &[Random::harmful("fill disk", &[("fill-disk", Draw::Node)])],
    };

    fn read(values: &mut Values) -> Option<Self> {
        values.selector("fill-disk").map(|target| Self { target })
    }
}

impl Fault for FullDisk {
    fn kind(&self) -> FaultKind {
        FaultKind::FullDisk
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, number) = (stage.hit(self, &self.target)?, stage.number());
        stage.change_disks(&nodes, |disk| disk.set_full(number, true));
        Ending::undo(move |stage| stage.change_disks(&nodes, |disk| disk.set_full(number, false)))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        sentence!("the disk of {} is full", wording.subject(&self.target))
    }
}
