//! Adds the commands of clients to a random drill.
//!
//! A drill costs simulated time, and commands cost almost none. So most drills have hundreds, on connections that stay open
//! while roles and slots change. Each session has one data type and few themes, because one theme can block the others: a
//! subscriber can send little else.

use redrill_sim::scenario::commands::{has_one_reply, is_of_client};
use redrill_sim::scenario::passwords;
use toml::Table;

use super::commands::{Command, Commands};
use super::grammar::{self, Cast};
use super::writer::Writer;
use crate::hunt::generate::{BUSY_SLOTS, ms, table};
use crate::hunt::steps;

/// After this many commands, a session takes new keys. Otherwise later writes would cover up what a replica got wrong.
const SERIES: usize = 8;

/// What a publisher sends in a drill.
const MESSAGES: usize = 20;

impl Writer<'_> {
    /// A key of each type, with an expiry where the type has one of its own. Half of these drills need a full copy of them.
    pub(super) fn add_all_types(&mut self, commands: &Commands) {
        let (tag, nodes) = (self.dice.draw(0..BUSY_SLOTS.len()), &self.shape.nodes());
        let mut lines = Vec::new();
        for (key, of_type) in &commands.types {
            let growing = Vec::from_iter(of_type.iter().filter(|it| it.grows));
            let mut expiring = Vec::from_iter(growing.iter().copied().filter(|it| it.takes_time()));
            if expiring.is_empty() && self.dice.chance(0.3) {
                expiring.extend(commands.of_any_type.iter().filter(|it| it.takes_time()));
            }
            for (pool, expires) in [(growing, false), (expiring, true)] {
                let cast = Cast {
                    tag,
                    key,
                    nodes,
                    expires,
                };
                let command = self.dice.pick(&pool);
                lines.extend(command.map(|it| it.line(&cast, &mut self.dice)));
            }
        }
        let master = format!("master-of:slot:{}", BUSY_SLOTS[tag]);
        self.add_session(lines, master, (Table::new(), 50), 100);
        if self.dice.chance(0.5) && !self.shape.replicas().is_empty() {
            let mut step = table([("resync", self.shape.replicas_of(BUSY_SLOTS[tag]).into())]);
            let (fault, later_ms) = self.near_some_fault();
            steps::put_after(&mut step, &fault, later_ms);
            self.steps.push(step);
        }
    }

    /// Some come first, so that faults meet their data. The others go on during a fault.
    pub(super) fn add_sessions(&mut self, commands: &Commands, may_harm: bool) {
        // Sessions with the same type and slot have the same keys, so that one can wake another.
        let types = Vec::from_iter((0..3).filter_map(|_| self.some_type(commands)));
        for _ in 0..self.dice.draw(4..=12) {
            let Some(&data_type) = self.dice.pick(&types) else {
                return;
            };
            let tag = self.dice.draw(0..BUSY_SLOTS.len());
            let on_replica = self.dice.chance(0.25);
            let mut pools = self.pools(commands, &data_type.1);
            if on_replica {
                // A few writes test the redirects.
                (pools.iter_mut().skip(1)).for_each(|pool| pool.retain(|it| !it.writes));
            }
            let admin = may_harm.then_some(commands);
            let mut lines = self.lines(&pools, (&data_type.0, tag), admin);
            let mut on = format!("master-of:slot:{}", BUSY_SLOTS[tag]);
            if on_replica {
                on = self.shape.replicas_of(BUSY_SLOTS[tag]);
                if self.dice.chance(0.8) {
                    lines.insert(0, "READONLY".to_owned());
                }
            }
            // The reply check stops at the first `SUBSCRIBE` or `CLIENT REPLY`, so most sessions leave such commands out.
            if self.dice.chance(0.6) {
                lines.retain(|it| it.lines().all(has_one_reply));
            }
            let lasts_ms = steps::near_ms(self.shape, &mut self.dice).abs() + 20;
            let start = match self.dice.chance(0.25) {
                true => (Table::new(), 50),
                false => {
                    let (fault, later_ms) = self.near_some_fault();
                    (fault, later_ms - self.dice.draw(0..lasts_ms))
                }
            };
            self.add_session(lines, on, start, lasts_ms.unsigned_abs());
        }
    }

    /// Workers, subscribers and publishers are there during all faults. Those of random sessions rarely meet one.
    pub(super) fn add_lasting_clients(&mut self, duration_ms: u64) {
        for (tag, slot) in BUSY_SLOTS.into_iter().enumerate() {
            let cast = Cast {
                tag,
                key: "",
                nodes: &[],
                expires: false,
            };
            let name = cast.prefix() + "lasting";
            let master = format!("master-of:slot:{slot}");
            for (line, times, on) in [
                (format!("BLPOP {name} 0"), 1, master.clone()),
                (format!("SSUBSCRIBE {name}"), 1, master.clone()),
                (
                    format!("SSUBSCRIBE {name}"),
                    1,
                    self.shape.replicas_of(slot),
                ),
                (format!("SPUBLISH {name} news"), MESSAGES, master),
            ] {
                if self.dice.chance(0.7) {
                    let lasts_ms = (times - 1) as u64 * duration_ms / MESSAGES as u64;
                    self.add_session(vec![line; times], on, (Table::new(), 50), lasts_ms.max(1));
                }
            }
        }
    }

    /// A type with many commands has many bugs.
    fn some_type<'c>(&mut self, commands: &'c Commands) -> Option<&'c (String, Vec<Command>)> {
        let types = [(); 2].map(|()| self.dice.pick(&commands.types));
        types.into_iter().flatten().max_by_key(|it| it.1.len())
    }

    /// Each line comes from one of these lists. The first has the commands that can create a key.
    fn pools<'c>(
        &mut self,
        commands: &'c Commands,
        of_type: &'c [Command],
    ) -> Vec<Vec<&'c Command>> {
        let only = |wanted: fn(&&Command) -> bool| Vec::from_iter(of_type.iter().filter(wanted));
        let (growing, writes) = (only(|it| it.grows), only(|it| it.writes));
        let of_any_type = commands.of_any_type.iter().collect();
        let mut pools = vec![growing, writes.clone(), writes, only(|_| true), of_any_type];
        for theme in commands.themes.iter().filter(|_| self.dice.chance(0.2)) {
            pools.extend([theme.iter().collect(), theme.iter().collect()]);
        }
        pools
    }

    /// With `admin`, the session may break promises.
    fn lines(
        &mut self,
        pools: &[Vec<&Command>],
        (name, tag): (&str, usize),
        admin: Option<&Commands>,
    ) -> Vec<String> {
        let (nodes, expires) = (&self.shape.nodes(), self.dice.chance(0.3));
        let lines = (0..self.dice.draw(SERIES..=8 * SERIES)).filter_map(|index| {
            let cast = &Cast {
                tag,
                key: &format!("{name}{}-", index / SERIES),
                nodes,
                expires,
            };
            let dice = &mut self.dice;
            if let Some(commands) = admin.filter(|_| dice.chance(0.03)) {
                let line = commands.pick_admin(dice)?.line(cast, dice);
                return Some(if dice.chance(0.3) {
                    in_transaction(&line)
                } else {
                    line
                });
            }
            let pool = dice.pick(pools).filter(|_| index % SERIES > 0);
            let command = dice.pick(pool.or(pools.first())?)?;
            let line = command.line(cast, dice);
            match is_of_client(&line) {
                true if dice.chance(0.05) => Some(grammar::in_script(&line, cast)),
                true if dice.chance(0.1) => Some(match command.writes {
                    true => with_second_write(&line, cast),
                    false => in_transaction(&line),
                }),
                is_harmless => (is_harmless || admin.is_some()).then_some(line),
            }
        });
        lines.collect()
    }

    fn add_session(
        &mut self,
        mut lines: Vec<String>,
        on: String,
        (fault, later_ms): (Table, i64),
        lasts_ms: u64,
    ) {
        lines.retain(|it| it.lines().all(|it| passwords::in_command(it).is_empty()));
        let mut step = table([("on", on.into()), ("for", ms(lasts_ms))]);
        steps::put_after(&mut step, &fault, later_ms);
        step.insert("session".into(), (lines.join("\n") + "\n").into());
        self.steps.extend((!lines.is_empty()).then_some(step));
    }
}

fn in_transaction(line: &str) -> String {
    format!("MULTI\n{line}\nEXEC")
}

/// A server passes a transaction to its replicas and its append-only file only if it has several writes.
fn with_second_write(line: &str, cast: &Cast<'_>) -> String {
    in_transaction(&format!("{line}\nINCR {}transactions", cast.prefix()))
}
