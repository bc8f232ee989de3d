//! `crash`: ends processes. They start again when the fault ends.

use super::prelude::*;
use super::restart::{ADDRESS, ENGINE};
use super::{CrashKind, NodeChange};

pub(super) struct Crash {
    pub(super) target: Selector,
    pub(super) how: CrashKind,
    /// Another way to say how long the fault lasts.
    pub(super) restart_after_us: Option<u64>,
    pub(super) change: NodeChange,
}

impl Declared for Crash {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("crash", Type::Processes),
            Key::optional("how", Type::Word(&["kill", "power-off", "shutdown"])),
            Key::optional("disk", Type::Word(&["lose-unsynced", "keep", "empty"])),
            Key::optional("restart-after", Type::Length),
            Key::optional("returns", Type::Word(&["never"])),
            ADDRESS,
            ENGINE,
        ],
        example: r#"crash = "m1""#,
        lasts: Lasts::Optional,
        random: &[
            Random::survivable("kill", &[("crash", Draw::Node)]),
            Random::survivable("kill some", &[("crash", Draw::SomeMasters)]),
            Random::survivable(
                "lose power",
                &[("crash", Draw::Node), ("how", Draw::Word(&["power-off"]))],
            ),
        ],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let disk = values.text("disk");
        let how = match (values.word("how"), disk.as_deref()) {
            (None | Some(CrashKind::PowerOff), Some("lose-unsynced")) => CrashKind::PowerOff,
            (Some(how), Some("lose-unsynced"))
            | (Some(how @ CrashKind::PowerOff), Some("keep")) => {
                values.reject(Mistake {
                    message: "`how` and `disk` contradict each other",
                    at: &[
                        (
                            "disk",
                            "unsynced data is lost by `power-off`, and only by it",
                        ),
                        ("how", "how the process ends"),
                    ],
                });
                how
            }
            (how, _) => how.unwrap_or_default(),
        };
        if values.has("restart-after") && values.has("for") {
            values.reject(Mistake {
                message: "`restart-after` and `for` have the same meaning",
                at: &[("restart-after", "remove this"), ("for", "or this")],
            });
        }
        if values.has("returns") && (values.has("restart-after") || values.has("for")) {
            values.reject(Mistake {
                message: "a node that never returns has no time for its restart",
                at: &[("returns", "remove this, or the time")],
            });
        }
        Some(Self {
            target: values.selector("crash")?,
            how,
            restart_after_us: values.time_us("restart-after").map(i64::unsigned_abs),
            change: NodeChange::read(values),
        })
    }
}

impl Fault for Crash {
    fn kind(&self) -> FaultKind {
        FaultKind::Crash(self.how)
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        stage.lasts_us = self.restart_after_us.or(stage.lasts_us);
        let mut nodes = stage.hit_processes(self, &self.target, Stage::can_stop)?;
        for &node in &nodes {
            stage.change_at_start(node, self.change);
            stage.stop(node, self.how);
        }
        if self.how == CrashKind::PowerOff {
            stage.cut_power(&stage.select_processes(&self.target)?.nodes, &self.target);
        } else if stage.lasts_us.is_none() && !self.change.is_gone {
            nodes.retain(|&node| !stage.leave_to_supervisor(node));
        }
        let is_gone = self.change.is_gone;
        Ending::undo(move |stage| {
            if !is_gone {
                stage.restore_power();
            }
            nodes.into_iter().for_each(|node| stage.restart(node));
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let end = match self.how {
            CrashKind::Kill => wording.clause(&self.target, "is killed", "are killed"),
            CrashKind::PowerOff => wording.clause(&self.target, "loses power", "lose power"),
            CrashKind::Shutdown => wording.clause(&self.target, "shuts down", "shut down"),
        };
        let returns = wording.verb(&self.target, "returns", "return");
        let itself = wording.verb(&self.target, "itself", "themselves");
        match self.change.in_words().as_str() {
            _ if self.change.is_gone => sentence!("{}, and never {returns} by {itself}", end),
            "" => end,
            changes => sentence!("{}, and {returns}{changes}", end),
        }
    }

    /// A supervisor starts the process, unless the step says how long it stays down.
    fn can_end_early(&self, deployment: &Deployment) -> bool {
        let is_ours = self.how == CrashKind::PowerOff || deployment.supervisors.is_empty();
        is_ours && !self.change.is_gone
    }

    fn effect(&self) -> Effect {
        Effect::Ends(self.target.clone())
    }
}
