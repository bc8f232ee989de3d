//! How long a master was down at least.
//!
//! No line says when a master stopped: it may have hung before it crashed, and its replica may have noticed it late. So
//! logs prove only a lower bound. We collect the stretches of time that two lines prove, and join those that overlap.

use redrill_sim::server_lines::words::Said;

use super::lines_about_nodes::{Clue, WRITABLE_DELAY_MS};
use super::node_absences::{Absence, End};
use super::nodes::{Nodes, Sign};
use crate::incident::read::processes::is_of_start;
use crate::incident::read::{Role, Topic};

/// A time in which a master was down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Proof {
    pub(crate) from: Sign,
    pub(crate) to: Sign,
    /// It was down for this time before `from`, ms: the node-timeout before a FAIL mark.
    pub(crate) before_ms: i64,
    /// It cannot have served for this time after `to`, ms.
    after_ms: i64,
}

impl Proof {
    pub(crate) const fn start_ms(&self) -> i64 {
        self.from.at_ms() - self.before_ms
    }

    const fn reach_ms(&self) -> i64 {
        self.to.at_ms() + self.after_ms
    }

    pub(crate) const fn length_ms(&self) -> i64 {
        self.to.at_ms() - self.start_ms()
    }
}

/// A line of another log begins a proof only if it is earlier by more than this, ms. Clocks are not more exact.
pub(super) const CLOCKS_MS: i64 = 150;

/// A log that has more lines between the end of a process and the next start is not of that process.
const MOST_LINES: usize = 200;

/// The longest time that the lines prove. It may be 0.
pub(crate) fn longest(absence: &Absence, nodes: &Nodes, timeout_ms: Option<i64>) -> Proof {
    let clock = |sign: Sign| nodes[sign.who].clock;
    let mut stretches = stretches(absence, nodes, timeout_ms);
    stretches.retain(|it| clock(it.from) == clock(it.to) && it.length_ms() >= 0);
    stretches.sort_by_key(|it| (clock(it.from), it.start_ms()));
    let mut joined: Vec<Proof> = Vec::new();
    for next in &stretches {
        match joined.last_mut() {
            Some(last)
                if clock(last.to) == clock(next.from) && next.start_ms() <= last.reach_ms() =>
            {
                let reach_ms = last.reach_ms().max(next.reach_ms());
                last.to = std::cmp::max_by_key(last.to, next.to, Sign::at_ms);
                last.after_ms = reach_ms - last.to.at_ms();
            }
            _ => joined.push(*next),
        }
    }
    let first = absence.first();
    let longest = joined
        .into_iter()
        .max_by_key(|it| (it.length_ms(), -it.start_ms()));
    let mut proof = longest.unwrap_or(between(first, first));
    let is_as_early = |it: &&Proof| {
        it.from.who == proof.to.who && (0..=CLOCKS_MS).contains(&(it.start_ms() - proof.start_ms()))
    };
    if let Some(same_log) = stretches
        .iter()
        .find(is_as_early)
        .filter(|it| it.start_ms() <= proof.to.at_ms())
    {
        (proof.from, proof.before_ms) = (same_log.from, same_log.before_ms);
    }
    proof
}

const fn between(from: Sign, to: Sign) -> Proof {
    Proof {
        from,
        to,
        before_ms: 0,
        after_ms: 0,
    }
}

/// No process ran at the time of the second line.
const fn without_process(from: Sign, to: Sign) -> Proof {
    Proof {
        after_ms: WRITABLE_DELAY_MS,
        ..between(from, to)
    }
}

fn stretches(absence: &Absence, nodes: &Nodes, timeout_ms: Option<i64>) -> Vec<Proof> {
    let mut all = Vec::new();
    let is_before_return = |sign: Sign| {
        absence
            .back()
            .is_none_or(|back| sign.at_ms() <= back.at_ms())
    };
    for (sign, clue) in &absence.clues {
        match *clue {
            Clue::Refuses { until } => all.push(without_process(*sign, until)),
            Clue::Ends => all.push(without_process(*sign, *sign)),
            Clue::Contested { mark } if is_before_return(*sign) => all.push(between(mark, *sign)),
            Clue::Succeeded { mark } if is_before_return(*sign) => {
                all.push(between(mark.unwrap_or(*sign), *sign))
            }
            _ => {}
        }
    }
    if let Some(mark) = absence.mark() {
        // This is a lower bound, so an unknown timeout adds nothing to it.
        let silent_ms = timeout_ms.unwrap_or(0);
        // The reports behind the mark can be from its time as a replica.
        let mut silent = nodes[absence.who]
            .within(mark.at_ms() - silent_ms, mark.at_ms())
            .iter();
        let promotion = silent.rfind(|line| line.said == Said::Wins);
        let before_ms = promotion.map_or(silent_ms, |line| mark.at_ms() - line.at_ms);
        all.push(Proof {
            before_ms,
            ..between(mark, mark)
        });
    }
    match absence.end {
        Some(End::Succeeded(won)) => {
            // Its log would have another mark if the master had been back in between.
            let has_watched = |mark: &Sign| nodes[mark.who].last_ms() >= won.at_ms() - CLOCKS_MS;
            let marks = absence
                .clues
                .iter()
                .filter(|it| matches!(it.1, Clue::Marked { .. }));
            let marks = marks
                .map(|it| it.0)
                .filter(|it| has_watched(it) && is_before_return(won));
            all.extend(marks.map(|mark| between(mark, won)));
            all.extend(until_start(absence, nodes));
            for proof in all.iter_mut().filter(|it| it.to.at_ms() > won.at_ms()) {
                *proof = between(proof.from, won);
            }
        }
        Some(End::Returned(back)) => {
            all.extend(until_start(absence, nodes));
            // After two node-timeouts, a node clears its mark as soon as the master answers. So it did if the master has
            // just started, by whatever clock.
            let start = absence.find(|it| matches!(it, Clue::Starts { .. }));
            let is_new = start.is_some_and(|it| back.at_ms() - it.at_ms() <= WRITABLE_DELAY_MS);
            let is_old =
                |mark: &Sign| timeout_ms.is_some_and(|ms| back.at_ms() - mark.at_ms() > 3 * ms);
            let mark = absence.mark_of(back.who).filter(|it| is_new || is_old(it));
            all.extend(
                mark.map(|mark| between(mark, back))
                    .filter(|_| is_before_return(back)),
            );
        }
        // Another node may have served its slots long before it started again.
        Some(End::Replaced { .. }) | None => {
            let covered = absence.find(|it| it == Clue::Covered);
            all.retain(|it| covered.is_none_or(|covered| it.from.at_ms() <= covered.at_ms()));
            let promotion_ms = earliest_promotions_ms(absence, nodes).min();
            all.retain(|proof| promotion_ms.is_none_or(|ms| proof.to.at_ms() <= ms));
        }
    }
    all
}

/// The line of a promotion may be cut or left out. If a refused replica goes on as a master, this is its last line as a replica.
fn earliest_promotions_ms(absence: &Absence, nodes: &Nodes) -> impl Iterator<Item = i64> {
    absence.clues.iter().filter_map(|(_, clue)| {
        let Clue::Refuses { until } = clue else {
            return None;
        };
        let replica = &nodes[until.who];
        let later = replica.within(until.at_ms(), i64::MAX);
        let as_master =
            (later.iter().take(MOST_LINES)).position(|line| replica.is_master_in(line))?;
        let last = later[..as_master]
            .iter()
            .rfind(|line| line.role == Role::Replica);
        Some(last.map_or(until.at_ms(), |line| line.at_ms))
    })
}

/// A process that has ended does not serve until the next one has started and has waited for the cluster.
fn until_start(absence: &Absence, nodes: &Nodes) -> Vec<Proof> {
    let who = absence.who;
    let next_start = |after: Sign| {
        let lines = nodes[who]
            .within(after.at_ms() - CLOCKS_MS, i64::MAX)
            .iter();
        let start = lines.take(MOST_LINES).find(|it| is_of_start(it.said))?;
        Some(Sign { who, line: *start })
    };
    let start = absence.find(|it| matches!(it, Clue::Starts { .. }));
    // If its log begins with this start, an earlier one may be missing.
    let has_watched = |dead: &Sign| nodes[absence.who].first_ms() <= dead.at_ms();
    let dead = absence
        .clues
        .iter()
        .filter(|it| matches!(it.1, Clue::Ends | Clue::Refuses { .. }));
    let dead = dead.map(|it| it.0).filter(has_watched);
    let mut all: Vec<Proof> = dead
        .filter_map(|dead| Some(without_process(dead, next_start(dead)?)))
        .collect();
    // A cut line may have said that it served earlier.
    let is_first_time = |serves: &Sign| {
        let before = nodes[who].within(absence.first().at_ms(), serves.at_ms());
        !before.iter().any(|line| line.may_hide(Topic::State))
    };
    let serves = absence.find(|it| it == Clue::Serves).filter(is_first_time);
    all.extend(
        start.map(|start| serves.map_or(without_process(start, start), |it| between(start, it))),
    );
    // While a mark lasted, it was not back.
    for (cleared, _) in absence
        .clues
        .iter()
        .filter(|it| matches!(it.1, Clue::Cleared(_)))
    {
        let mark = absence.mark_of(cleared.who);
        all.extend(
            mark.zip(start)
                .map(|(mark, start)| without_process(mark, start)),
        );
    }
    all
}
