//! `hang-disk`: disks do not answer. Whatever needs them waits until the fault ends.

use super::prelude::*;

pub(super) struct HangDisk {
    pub(super) target: Selector,
}

impl Declared for HangDisk {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("hang-disk", Type::Nodes)],
        example: r#"hang-disk = "m1""#,
        lasts: Lasts::Optional,
        random: &[Random::harmful("hang disk", &[("hang-disk", Draw::Node)])],
    };

    fn read(values: &mut Values) -> Option<Self> {
        values.selector("hang-disk").map(|target| Self { target })
    }
}

impl Fault for HangDisk {
    fn kind(&self) -> FaultKind {
        FaultKind::SlowDisk
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (nodes, until_us) = (stage.hit(self, &self.target)?, stage.ends_us());
        stage.change_disks(&nodes, |disk| disk.hold_up(until_us));
        Ending::undo(|_| ())
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        sentence!("the disk of {} hangs", wording.subject(&self.target))
    }

    fn can_end_early(&self, _: &Deployment) -> bool {
        false
    }

    fn effect(&self) -> Effect {
        Effect::DelaysDisk {
            target: self.target.clone(),
            fsync_us: None,
        }
    }
}
