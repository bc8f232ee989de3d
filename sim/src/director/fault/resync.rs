//! `resync`: replicas lose their replication history, so they copy all data again.

use super::prelude::*;
use crate::director::Command;

pub(super) struct Resync {
    pub(super) target: Selector,
}

impl Declared for Resync {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("resync", Type::Nodes)],
        example: r#"resync = "r1""#,
        lasts: Lasts::Never,
        random: &[Random::survivable("resync", &[("resync", Draw::Replica)])],
    };

    fn read(values: &mut Values) -> Option<Self> {
        values.selector("resync").map(|target| Self { target })
    }
}

impl Fault for Resync {
    fn kind(&self) -> FaultKind {
        FaultKind::Resync
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        for node in stage.hit_those(self, &self.target, Stage::runs)? {
            stage.send(node, Command::new("DEBUG RESYNC".to_owned()));
        }
        Ending::replies(|stage, reply| stage.expect_success(reply))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        wording.clause(&self.target, "copies", "copy") + " all data again"
    }
}
