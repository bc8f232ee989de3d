//! `move-slots`: an operator moves slots with their keys from one master to another.

mod reshard;

use redrill_node::{SlotRange, Word};
use reshard::{Endpoint, Reshard};

use super::prelude::*;
use crate::director::select::Selection;
use crate::log::trace::NodeNumber;

const KEYS: &[Key] = &[
    Key::required("slots", Type::Slots),
    Key::required("from", Type::Node),
    Key::required("to", Type::Node),
];

pub(super) struct MoveSlots {
    pub(super) slots: Vec<SlotRange>,
    pub(super) from: Selector,
    pub(super) to: Selector,
}

impl Declared for MoveSlots {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("move-slots", Type::Table(KEYS))],
        example: r#"move-slots = { slots = "0-99", from = "m1", to = "m2" }"#,
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        let (from, to) = (values.selector("from")?, values.selector("to")?);
        if matches!(from, Selector::Name(_)) && from == to {
            values.reject(Mistake {
                message: "`from` and `to` are the same node",
                at: &[("move-slots", "this has no effect")],
            });
        }
        let slots = values.slots("slots")?;
        Some(Self { slots, from, to })
    }
}

impl Fault for MoveSlots {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let (from, to) = (endpoint(&self.from, stage)?, endpoint(&self.to, stage)?);
        if from.node == to.node {
            return Err("the slots are where they were to go".into());
        }
        let targets = Selection {
            nodes: [from.node, to.node].into(),
            ..Selection::default()
        };
        stage.record(self, &targets)?;
        let mut others = stage.roles().masters();
        others.retain(|node| !targets.nodes.contains(node));
        let mut reshard = Reshard::new(from, to, others, &self.slots);
        reshard.log_in_with(passwords(to.node, stage));
        send_next(&reshard, stage);
        // The many commands are not recorded: the nodes log every slot that changes.
        Ending::replies(move |stage, reply| {
            reshard.answered(&stage.name(reply.node), &reply.command, &reply.answer);
            send_next(&reshard, stage);
        })
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let slots: Vec<String> = self.slots.iter().map(SlotRange::to_string).collect();
        let (from, to) = (wording.of(&self.from), wording.of(&self.to));
        sentence!("slots {} move from {} to {}", slots.join(" and "), from, to)
    }

    fn effect(&self) -> Effect {
        Effect::Operates {
            changes_roles: true,
        }
    }
}

fn endpoint(selector: &Selector, stage: &Stage<'_, '_>) -> Result<Endpoint, Sentence> {
    let nodes = Vec::from_iter(stage.select_nodes(selector)?.nodes);
    let [node] = nodes[..] else {
        let what = stage.describe(selector);
        return Err(sentence!(
            "slots move between two nodes, and {} are several",
            what
        ));
    };
    Ok(Endpoint {
        node,
        id: stage.roles().id(node),
        address: stage.address(node),
    })
}

/// What `MIGRATE` tries: first the password in the configuration of the target, then those that steps may have set.
fn passwords(target: NodeNumber, stage: &Stage<'_, '_>) -> Vec<Option<Word>> {
    let plan = stage.director.plan;
    let configured = plan.nodes[usize::from(target)]
        .config
        .requirepass
        .as_deref();
    let configured = configured.map(|password| Word::copy_from_slice(password.as_bytes()));
    let all = plan.logins.passwords().iter().cloned().map(Some);
    std::iter::once(configured).chain(all).collect()
}

/// Sends the next command, or records the result if there is none.
fn send_next(reshard: &Reshard, stage: &mut Stage<'_, '_>) {
    if let Some((node, command)) = reshard.next() {
        return stage.send(node, command);
    }
    let moved = reshard.moved();
    let slots = if moved == 1 { "slot was" } else { "slots were" };
    match reshard.stopped() {
        Some(why) if moved == 0 => stage.missed(sentence!("no slot was moved: {}", why)),
        Some(why) => stage.missed(sentence!("{moved} {slots} moved, then {}", why)),
        None => stage.remark(format!("{moved} {slots} moved")),
    }
}
