//! Adds the commands of a server to the steps of a random drill. Those of clients are in `sessions`.

use std::ops::RangeInclusive;

use proptest::strategy::Strategy;
use redrill_node::SlotRange;
use redrill_sim::scenario::commands::{is_harmless, is_of_client};
use toml::Table;

use super::Abilities;
use super::commands::Commands;
use super::grammar::Cast;
use crate::hunt::dice::{Dice, Purpose};
use crate::hunt::generate::{BUSY_SLOTS, Shape, ms, table};
use crate::hunt::{faults, steps};

/// They disturb replication and its child processes, and the grammar would rarely lead to them.
const NUISANCES: [&str; 4] = [
    "CLIENT KILL TYPE replica",
    "CLIENT KILL TYPE master",
    "BGSAVE",
    "BGREWRITEAOF",
];

/// They lead to states that other commands should meet, but they may break promises.
const UPHEAVALS: [&str; 4] = [
    "CLIENT PAUSE 2000 WRITE",
    "CLIENT PAUSE 2000 WRITE",
    "CLIENT PAUSE 500 ALL",
    "FLUSHALL",
];

impl Abilities {
    /// Each kind of command is in some of the drills only, because one kind can hide what another would show.
    pub(in crate::hunt) fn add_commands(&self, drill: &mut Table, shape: &Shape, seed: u64) {
        let faults = steps::of(drill);
        let mut writer = Writer {
            dice: Dice::new(seed, Purpose::Abilities),
            steps: faults.clone(),
            faults,
            shape,
        };
        let kind_of_admin = writer.dice.draw(0..100);
        let may_harm = (35..60).contains(&kind_of_admin);
        if writer.dice.chance(0.5) {
            writer.add_all_types(&self.commands);
        }
        if writer.dice.chance(0.85) {
            writer.add_sessions(&self.commands, may_harm);
        }
        if writer.dice.chance(0.1) {
            writer.add_hindered_join();
        }
        match kind_of_admin {
            0..35 => writer.add_harmless(&self.commands),
            _ if may_harm => {
                writer.add_any(self);
                // The cluster need not recover, and we would wait for minutes.
                drill.remove("exam");
                drill.insert(
                    "converge-within".into(),
                    ms(3 * shape.node_timeout_ms + 2000),
                );
            }
            _ => {}
        }
        let end_ms = steps::milliseconds(drill, "duration").unwrap_or(0);
        if writer.dice.chance(0.5) {
            writer.add_lasting_clients(end_ms);
        }
        let is_in_time = |it: &Table| steps::milliseconds(it, "at").is_none_or(|ms| ms < end_ms);
        let own = writer.faults.len();
        let added = writer.steps.split_off(own);
        writer.steps.extend(added.into_iter().filter(is_in_time));
        steps::replace(drill, writer.steps);
    }
}

pub(super) struct Writer<'a> {
    pub(super) dice: Dice,
    pub(super) shape: &'a Shape,
    faults: Vec<Table>,
    pub(super) steps: Vec<Table>,
}

/// Where administrative commands go: near a fault, and to its shard. That is where a command meets a state that its author did not
/// think of. All are about one slot and few nodes, so that one can continue what another has begun.
struct Aim {
    fault: Table,
    /// Index into [`BUSY_SLOTS`].
    tag: usize,
    /// The first master of that slot.
    owner: Option<String>,
    nodes: Vec<String>,
}

impl Writer<'_> {
    /// A replica leaves and joins again, while it can only call other nodes, or only be called.
    fn add_hindered_join(&mut self) {
        let (replicas, masters) = (self.shape.replicas(), self.shape.masters());
        let Some((new, old)) = self.dice.pick(&replicas).zip(self.dice.pick(&masters)) else {
            return;
        };
        let (fault, later_ms) = self.near_some_fault();
        let [ends, (from, to)] =
            [(new.as_str(), old.as_str()), (new, "all")].map(|(one, other)| {
                if self.dice.chance(0.5) {
                    (one, other)
                } else {
                    (other, one)
                }
            });
        let link = table([("from", from.into()), ("to", to.into())]);
        let lasts = self.dice.draw(faults::lasts(self.shape).prop_map(Some));
        let mut block = table([("block", link.into()), ("port", "bus".into())]);
        block.extend(lasts.map(|it| ("for".to_owned(), it)));
        steps::put_after(&mut block, &fault, later_ms);
        self.steps.push(block);
        let reset = format!("CLUSTER RESET {}", self.dice.word("SOFT HARD"));
        self.add(reset, new.clone(), &(fault.clone(), later_ms));
        let meets_ms = later_ms + 10 + steps::near_ms(self.shape, &mut self.dice).abs();
        self.add(
            format!("CLUSTER MEET {{address:{}}}", ends.1),
            ends.0.to_owned(),
            &(fault, meets_ms),
        );
    }

    fn add_harmless(&mut self, commands: &Commands) {
        let aim = self.aim();
        self.add_admin(&aim, 1..=6, |dice, cast| match dice.chance(0.25) {
            true => dice.pick(&NUISANCES).map(|it| (*it).to_owned()),
            false => {
                let mut lines =
                    (0..20).filter_map(|_| Some(commands.pick_admin(dice)?.line(cast, dice)));
                lines.find(|it| is_harmless(it) && !is_of_client(it))
            }
        });
    }

    fn add_any(&mut self, abilities: &Abilities) {
        let aim = self.aim();
        if self.dice.chance(0.5) {
            self.add_careless_reshard(&aim);
        }
        self.add_admin(&aim, 2..=20, |dice, cast| match dice.draw(0..100) {
            0..12 => abilities.settings.change(dice),
            12..24 => dice.pick(&UPHEAVALS).map(|it| (*it).to_owned()),
            _ => Some(abilities.commands.pick_admin(dice)?.line(cast, dice)),
        });
    }

    /// An operator moves a slot by hand, forgets its keys, and leaves out some of the other commands.
    fn add_careless_reshard(&mut self, aim: &Aim) {
        let mut others = self.shape.masters();
        others.retain(|it| Some(it) != aim.owner.as_ref());
        let Some((from, to)) = aim.owner.as_ref().zip(self.dice.pick(&others)) else {
            return;
        };
        let set = |state: &str, id: &str| {
            format!(
                "CLUSTER SETSLOT {} {state} {{id:{id}}}",
                BUSY_SLOTS[aim.tag]
            )
        };
        let commands = [
            (set("IMPORTING", from), to, 0.8),
            (set("MIGRATING", to), from, 0.6),
            (UPHEAVALS[0].to_owned(), from, 0.2),
            (set("NODE", to), to, 0.6),
            (set("NODE", to), from, 0.3),
        ];
        let mut later_ms = self.near(&aim.fault);
        for (line, on, share) in commands {
            if self.dice.chance(share) {
                self.add(line, on.clone(), &(aim.fault.clone(), later_ms));
                later_ms += steps::near_ms(self.shape, &mut self.dice).abs() / 2;
            }
        }
    }

    fn aim(&mut self) -> Aim {
        let fault = self.some_fault();
        let mut nodes = steps::neighbors(&fault, self.shape);
        nodes.truncate(3);
        let tag = self.dice.draw(0..BUSY_SLOTS.len());
        let has_slot = |it: &&(String, SlotRange)| {
            (it.1.first..=it.1.last).contains(&(BUSY_SLOTS[tag] as u16))
        };
        let owner = self.shape.slots.iter().find(has_slot);
        let owner = owner.map(|it| it.0.clone());
        nodes.extend(owner.clone());
        nodes.extend(self.dice.pick(&self.shape.nodes()).cloned());
        Aim {
            fault,
            tag,
            owner,
            nodes,
        }
    }

    fn add_admin(
        &mut self,
        aim: &Aim,
        count: RangeInclusive<usize>,
        line: impl Fn(&mut Dice, &Cast<'_>) -> Option<String>,
    ) {
        let cast = Cast {
            tag: aim.tag,
            key: "string",
            nodes: &aim.nodes,
            expires: false,
        };
        for _ in 0..self.dice.draw(count) {
            let time = (aim.fault.clone(), self.near(&aim.fault));
            if let Some((line, on)) = line(&mut self.dice, &cast).zip(self.dice.pick(&aim.nodes)) {
                self.add(line, on.clone(), &time);
            }
        }
    }

    fn some_fault(&mut self) -> Table {
        self.dice.pick(&self.faults).cloned().unwrap_or_default()
    }

    /// A fault, and how much later, ms.
    pub(super) fn near_some_fault(&mut self) -> (Table, i64) {
        let fault = self.some_fault();
        let later_ms = self.near(&fault);
        (fault, later_ms)
    }

    /// Near the start of a fault, or near its end, when a node has just returned. Milliseconds after the start.
    fn near(&mut self, fault: &Table) -> i64 {
        let end_ms = steps::length_ms(fault) as i64 * i64::from(self.dice.chance(0.35));
        end_ms + steps::near_ms(self.shape, &mut self.dice)
    }

    fn add(&mut self, line: String, on: String, (fault, later_ms): &(Table, i64)) {
        let mut step = table([("run", line.into()), ("on", on.into())]);
        steps::put_after(&mut step, fault, *later_ms);
        self.steps.push(step);
    }
}
