//! `edit-config`: an operator changes a line of `redis.conf`. A process that runs does not notice it.

use redrill_node::Config;

use super::prelude::*;
use crate::director::stage::Reply;
use crate::log::recorder::Answer;
use crate::scenario::passwords;

pub(super) struct EditConfig {
    pub(super) directive: String,
    pub(super) value: String,
    pub(super) on: Selector,
}

impl Declared for EditConfig {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("edit-config", Type::Setting),
            Key::required("on", Type::Nodes),
        ],
        example: "edit-config = \"appendonly yes\"\non = \"all\"",
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let (directive, value) = values.setting("edit-config")?;
        if passwords::is_directive(&directive) {
            values.reject(Mistake {
                message: "`edit-config` cannot change a password",
                at: &[("edit-config", "run CONFIG SET and CONFIG REWRITE instead")],
            });
        }
        let on = values.selector("on")?;
        Some(Self {
            directive,
            value,
            on,
        })
    }
}

impl Fault for EditConfig {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        for node in stage.hit(self, &self.on)? {
            let mut result = Ok(());
            let mut edit = |config: &mut Config| result = config.set(&self.directive, &self.value);
            stage.world.edit_config(node, &mut edit);
            let answer = Answer {
                failed: result.is_err(),
                text: result.map_or_else(|error| error.to_string(), |()| "OK".to_owned()),
                reply: None,
            };
            let command = format!("edit redis.conf: {} {}", self.directive, self.value);
            stage.record_reply(&Reply {
                node,
                command,
                answer,
            });
        }
        Ending::replies(|_, _| ())
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let (
            nodes,
            Self {
                directive, value, ..
            },
        ) = (wording.of(&self.on), self);
        sentence!("the redis.conf of {} gets {directive} {value}", nodes)
    }

    fn effect(&self) -> Effect {
        Effect::Operates {
            changes_roles: false,
        }
    }
}
