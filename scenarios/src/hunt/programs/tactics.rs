//! The faults that are aimed at a command.
//!
//! A run of a program is a hundred times slower than one of a random drill, so chance cannot be left to find the right fault.
//! The drills go through all tactics in turn, and each tactic through all kinds of command. Only after that do lengths, delays
//! and second faults vary.
//!
//! No tactic kills a program, because that would also end the checks that it keeps in its memory.

use redrill_node::key_slot;
use redrill_sim::scenario::Scenario;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::moments::{Moment, Moments};
use super::targets::{Target, Targets};
use super::{open_slot, table};

/// How long a program must wait, ms. The first one is above the usual timeouts of libraries, and the last above nearly all.
const WAITS_MS: [u64; 4] = [11_000, 1_500, 4_000, 35_000];

/// We let a key expire only if that takes at most this long, ms.
const LONGEST_EXPIRY_MS: u64 = 120_000;

/// A drill goes on for this long after its faults, ms.
const AFTERWARDS_MS: u64 = 3_000;

/// Results and the file of regressions have these names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::hunt) enum Tactic {
    /// The master executes the command, but its reply is late.
    LateReply,
    /// The master replies, and loses power before its replicas have the write.
    LostWrite,
    /// The master is killed before it has the command.
    DeadMaster,
    /// The same, but it never returns, so it sends no `MOVED` that would rescue the program.
    GoneMaster,
    /// It loses power for good, so that connections to it are not even refused.
    GoneHost,
    /// It is killed, and returns with another address.
    NewAddress,
    /// The replicas get the write, but the master loses power before the program has the reply.
    LostReply,
    /// The program is paused after the reply, until its key has expired.
    PausedProgram,
    /// The program stays with a master that the others replace.
    SplitBrain,
    /// The master executes the command only after it was replaced.
    PausedMaster,
    /// The program cannot reach the cluster after the reply, until its key has expired.
    CutProgram,
    ManualFailover,
    MovedSlot,
}

use Tactic::{
    CutProgram, DeadMaster, GoneHost, GoneMaster, LateReply, LostReply, LostWrite, ManualFailover,
    MovedSlot, NewAddress, PausedMaster, PausedProgram, SplitBrain,
};

/// Each comes once. The first ones differ most, because a slow program gets only a few drills.
pub(super) const ROUND: [Tactic; 13] = [
    LateReply,
    LostWrite,
    GoneMaster,
    MovedSlot,
    ManualFailover,
    PausedProgram,
    DeadMaster,
    LostReply,
    NewAddress,
    SplitBrain,
    GoneHost,
    PausedMaster,
    CutProgram,
];

/// Second faults leave the cluster alone, so that it can recover from the first one.
const SECOND: [Tactic; 3] = [LateReply, PausedProgram, CutProgram];

/// What a drill adds.
pub(super) struct Faults {
    pub(super) steps: Vec<Table>,
    pub(super) duration_ms: u64,
    pub(super) tactics: Vec<Tactic>,
    /// The kind of command at which the first one is aimed. It is empty for a mere time.
    pub(super) kind: String,
    /// That of the run which has this command.
    pub(super) seed: u64,
}

/// The faults of the drill with this number.
pub(super) fn steps(number: u64, targets: &Targets<'_>, scenario: &Scenario) -> Faults {
    let round = Vec::from_iter(ROUND.into_iter().filter(|it| it.fits(scenario)));
    let (rounds, index) = (
        number / round.len() as u64,
        (number % round.len() as u64) as usize,
    );
    let tactic = round[index];
    let mut tactics = vec![tactic];
    let target = targets.of_round(rounds, tactic.changes_routes());
    let moments = target.map_or(targets.own, |target| target.run);
    let mut drill = Writer {
        moments,
        scenario,
        dice: Dice(number),
        varies: rounds >= targets.all.len().max(1) as u64,
        steps: Vec::new(),
        until_ms: 0,
        longest_ms: 0,
    };
    let moment = drill.moment(tactic, target);
    drill.add(tactic, &moment);
    if drill.varies && drill.dice.below(3) == 0 {
        let (first, second) = (drill.steps.len(), *drill.dice.one_of(&SECOND));
        let turn = drill.dice.below(u64::MAX);
        let (until_ms, longest_ms) = (
            std::mem::take(&mut drill.until_ms),
            std::mem::take(&mut drill.longest_ms),
        );
        let of_same_run = Targets::new(moments, moments);
        let moment = drill.moment(second, of_same_run.of_round(turn, second.changes_routes()));
        drill.add(second, &moment);
        tactics.push(second);
        // The earlier fault delays the command for which the later one waits.
        drill.until_ms = (until_ms + drill.longest_ms).max(drill.until_ms + longest_ms);
        // After the first fault, the program may not get that far.
        for step in &mut drill.steps[first..] {
            step.insert("optional".into(), true.into());
        }
    }
    let duration_ms = (drill.until_ms + AFTERWARDS_MS).next_multiple_of(1000);
    Faults {
        steps: drill.steps,
        duration_ms: duration_ms.max(moments.duration_ms),
        tactics,
        kind: target
            .map(|target| target.kind.to_string())
            .unwrap_or_default(),
        seed: moments.seed,
    }
}

pub(super) fn time(ms: u64) -> Value {
    match ms % 1000 {
        0 => format!("{}s", ms / 1000).into(),
        _ => format!("{ms}ms").into(),
    }
}

impl Tactic {
    /// Whether it changes where a program must connect. Such a fault goes to subscriptions first.
    const fn changes_routes(self) -> bool {
        matches!(
            self,
            DeadMaster | GoneMaster | GoneHost | NewAddress | ManualFailover | MovedSlot
        )
    }

    pub(super) fn fits(self, scenario: &Scenario) -> bool {
        let nodes = || scenario.cluster.nodes.iter();
        match self {
            LostWrite | LostReply | SplitBrain | ManualFailover => {
                nodes().any(|it| it.replica_of.is_some())
            }
            // A failover needs a replica, and the votes of a majority of the masters.
            GoneMaster | GoneHost | NewAddress => {
                ManualFailover.fits(scenario)
                    && nodes().filter(|node| !node.slots.is_empty()).count() > 2
            }
            MovedSlot => nodes().filter(|it| !it.slots.is_empty()).count() > 1,
            LateReply | DeadMaster | PausedProgram | PausedMaster | CutProgram => true,
        }
    }
}

/// The random numbers of one drill.
struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = xxh3_64_with_seed(b"dice", self.0);
        self.0 % bound.max(1)
    }

    fn one_of<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.below(all.len() as u64) as usize]
    }
}

struct Writer<'a> {
    moments: &'a Moments,
    scenario: &'a Scenario,
    dice: Dice,
    /// Whether the tactic has been tried on every kind of command.
    varies: bool,
    steps: Vec<Table>,
    /// When the faults are over, and programs that end by themselves have caught up.
    until_ms: u64,
    /// The length of the longest fault.
    longest_ms: u64,
}

impl Writer<'_> {
    fn add(&mut self, tactic: Tactic, moment: &Moment) {
        let (program, place) = (Value::from(moment.program.as_str()), &moment.place);
        let [master, replicas] =
            ["master", "replica"].map(|it| Value::from(format!("{it}-of:{place}")));
        let node = moment.node.clone().map_or(master.clone(), Value::from);
        let block = |from: &Value, to: &Value| {
            (
                "block",
                table([("from", from.clone()), ("to", to.clone())]).into(),
            )
        };
        let (wait_ms, replied_ms) = (self.wait_ms(), moment.took_ms + 1);
        let expiry_ms = moment.expires_ms.filter(|it| *it <= LONGEST_EXPIRY_MS);
        let expired_ms = expiry_ms.map_or(wait_ms, |it| it + 2_000);
        let failover_ms = self.failover_ms();
        let later_ms = self.later_ms(expiry_ms);
        let mut step = |delay_ms, action, lasts| self.step(moment, delay_ms, action, lasts);
        match tactic {
            LateReply => step(0, table([block(&node, &program)]), Some(("for", wait_ms))),
            LostWrite | LostReply => {
                let to = if tactic == LostWrite {
                    &replicas
                } else {
                    &program
                };
                let delay_ms = replied_ms.next_multiple_of(10) + 10;
                step(
                    0,
                    table([block(&master, to)]),
                    Some(("for", delay_ms.next_multiple_of(1000))),
                );
                let crash = table([("crash", master.clone()), ("how", "power-off".into())]);
                step(delay_ms, crash, Some(("restart-after", failover_ms)));
            }
            DeadMaster | GoneMaster | GoneHost | NewAddress => {
                self.crash(tactic, moment, node, later_ms);
            }
            PausedMaster => {
                let stall = table([("stall", master), ("how", "sigstop".into())]);
                step(later_ms, stall, Some(("for", failover_ms.max(wait_ms))));
            }
            PausedProgram => step(
                replied_ms + later_ms,
                table([("stall", program)]),
                Some(("for", expired_ms)),
            ),
            CutProgram => step(
                replied_ms + later_ms,
                table([("cut", program)]),
                Some(("for", expired_ms)),
            ),
            SplitBrain => {
                let groups = vec![Value::from(vec![master, program]), "rest".into()];
                step(
                    0,
                    table([("partition", groups.into())]),
                    Some(("for", failover_ms)),
                );
            }
            ManualFailover => {
                let on = format!("one:replica-of:{place}").into();
                step(
                    later_ms,
                    table([("run", "CLUSTER FAILOVER".into()), ("on", on)]),
                    None,
                );
            }
            MovedSlot => self.move_slot(moment, master),
        }
    }

    fn move_slot(&mut self, moment: &Moment, from: Value) {
        let other_slot = self.slot_of_other_master(moment.slot);
        let mut moment = moment.clone();
        if let Some(opening) = open_slot::steps(&moment, other_slot, self.scenario) {
            self.steps.extend(opening);
            // With `TRYAGAIN`, the open slot can keep the program from ever sending the command.
            moment.after = None;
        }
        let moved = table([
            ("slots", moment.slot.to_string().into()),
            ("from", from),
            ("to", format!("master-of:slot:{other_slot}").into()),
        ]);
        self.step(&moment, 0, table([("move-slots", moved.into())]), None);
    }

    const fn failover_ms(&self) -> u64 {
        2 * self.scenario.config.cluster_node_timeout_ms.unsigned_abs() + 3_000
    }

    fn crash(&mut self, tactic: Tactic, moment: &Moment, node: Value, delay_ms: u64) {
        let mut crash = table([("crash", node)]);
        if tactic == GoneHost {
            crash.insert("how".into(), "power-off".into());
        } else if tactic == NewAddress {
            crash.insert("address".into(), "new".into());
        }
        if matches!(tactic, GoneMaster | GoneHost) {
            crash.insert("returns".into(), "never".into());
            self.step(moment, delay_ms, crash, None);
            self.last_for(moment, delay_ms, self.failover_ms());
        } else {
            self.step(
                moment,
                delay_ms,
                crash,
                Some(("restart-after", self.failover_ms())),
            );
        }
    }

    /// `lasts` is the key for the length of the fault, and that length in ms.
    fn step(&mut self, moment: &Moment, delay_ms: u64, action: Table, lasts: Option<(&str, u64)>) {
        let mut step = Table::new();
        if let Some(after) = &moment.after {
            step.insert("after".into(), after.0.as_str().into());
            let nth = Some(self.moments.nth(after) as i64).filter(|it| *it > 1);
            step.extend(nth.map(|it| ("nth".to_owned(), it.into())));
            step.extend((delay_ms > 0).then(|| ("delay".to_owned(), time(delay_ms))));
        } else {
            step.insert("at".into(), time(moment.at_ms + delay_ms));
        }
        step.extend(action);
        step.extend(lasts.map(|(key, ms)| (key.to_owned(), time(ms))));
        self.steps.push(step);
        self.last_for(moment, delay_ms, lasts.map_or(0, |(_, ms)| ms));
    }

    /// Makes the drill long enough for a fault.
    fn last_for(&mut self, moment: &Moment, delay_ms: u64, lasts_ms: u64) {
        let from_ms = (moment.at_ms + delay_ms).max(self.moments.last_end_ms().unwrap_or(0));
        self.until_ms = self.until_ms.max(from_ms + lasts_ms);
        self.longest_ms = self.longest_ms.max(lasts_ms);
    }

    /// At first an early command, which makes a short run.
    fn moment(&mut self, tactic: Tactic, target: Option<Target<'_>>) -> Moment {
        let Some(Target { commands: all, .. }) = target else {
            return self.any_time();
        };
        let duration_ms = self.moments.duration_ms;
        let early = all.partition_point(|it| self.varies || it.at_ms <= duration_ms / 10);
        // A route that changes under a working program shows more than one that never worked.
        let first = usize::from(tactic.changes_routes() && !self.varies && all.len() > 1);
        self.dice.one_of(&all[first..early.max(first + 1)]).clone()
    }

    /// For programs whose keys we cannot see, as with TLS.
    fn any_time(&mut self) -> Moment {
        let clients = self.scenario.workload.clients.iter();
        let programs = Vec::from_iter(clients.filter(|it| it.is_program));
        let slot = key_slot(&self.dice.below(u64::MAX).to_le_bytes());
        let have_ended = self.moments.ends_ms.len() >= programs.len();
        let end_ms = self.moments.last_end_ms().filter(|_| have_ended);
        Moment {
            program: self.dice.one_of(&programs).name.clone(),
            after: None,
            at_ms: self
                .dice
                .below(end_ms.unwrap_or(self.moments.duration_ms / 2)),
            took_ms: 0,
            slot,
            place: format!("slot:{slot}"),
            expires_ms: None,
            node: None,
        }
    }

    fn wait_ms(&mut self) -> u64 {
        let drawn = *self.dice.one_of(&WAITS_MS);
        if self.varies { drawn } else { WAITS_MS[0] }
    }

    /// 0, or a time at which the key has not expired yet.
    fn later_ms(&mut self, expiry_ms: Option<u64>) -> u64 {
        let drawn = self.dice.below(expiry_ms.unwrap_or(1000));
        drawn * self.dice.below(2) * u64::from(self.varies)
    }

    fn slot_of_other_master(&self, slot: u16) -> u16 {
        let nodes = self.scenario.cluster.nodes.iter();
        let mut others = nodes.filter(|it| !it.slots.iter().any(|it| it.contains(slot)));
        others
            .find_map(|it| it.slots.first())
            .map_or(0, |it| it.first)
    }
}
