//! `stall`: pauses processes.

use super::StallKind;
use super::prelude::*;
use crate::director::Command;

const HOW: &[&str] = &["debug-sleep", "sigstop"];

pub(super) struct Stall {
    pub(super) target: Selector,
    pub(super) how: StallKind,
}

impl Declared for Stall {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("stall", Type::Processes),
            Key::optional("how", Type::Word(HOW)),
        ],
        example: r#"stall = "m1""#,
        lasts: Lasts::Required,
        random: &[Random::survivable(
            "stall",
            &[("stall", Draw::Node), ("how", Draw::Word(HOW))],
        )],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            target: values.selector("stall")?,
            how: values.word("how").unwrap_or_default(),
        })
    }
}

impl Fault for Stall {
    fn kind(&self) -> FaultKind {
        FaultKind::Stall(self.how)
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        if self.how == StallKind::Sigstop {
            let nodes = stage.hit_processes(self, &self.target, Stage::runs)?;
            nodes.iter().for_each(|&node| stage.pause(node));
            return Ending::undo_each(nodes, |stage, node| stage.resume(node));
        }
        let nodes = stage.hit_those(self, &self.target, Stage::runs)?;
        let lasts_us = stage.ends_us() - stage.now_us;
        let mut command = Command::new(debug_sleep(lasts_us));
        command.timeout_us += lasts_us;
        for node in nodes {
            stage.send(node, command.clone());
        }
        Ending::replies(|stage, reply| {
            // In the weather, the command simulates a fork or a slow command. No operator sent it.
            if !stage.is_weather() {
                stage.expect_success(reply);
            }
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let stalls = wording.clause(&self.target, "stalls", "stall");
        match (self.how, wording.lasts_us) {
            _ if wording.is_weather => stalls,
            (StallKind::Sigstop, _) => sentence!("{}: SIGSTOP", stalls),
            (StallKind::DebugSleep, None) => sentence!("{}: DEBUG SLEEP", stalls),
            (StallKind::DebugSleep, Some(us)) => sentence!("{}: {}", stalls, debug_sleep(us)),
        }
    }

    fn effect(&self) -> Effect {
        Effect::Pauses(self.target.clone())
    }
}

fn debug_sleep(time_us: u64) -> String {
    format!("DEBUG SLEEP {}", time_us as f64 / 1e6)
}
