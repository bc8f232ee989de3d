//! The failovers are the elections won, and each belongs to the step that led to it.

use redrill_sim::trace::FaultKind;

use crate::log::{Fault, Win};
use crate::result::{Failover, Step};
use crate::run::Run;
use crate::span::{Span, at_most, same};

pub(crate) fn check(run: &Run) {
    let Run { log, result, .. } = run;
    let kind = "the failovers are not the elections won";
    require!(
        run,
        result.failovers.len() == log.wins.len(),
        kind,
        log.wins
    );
    for (failover, win) in result.failovers.iter().zip(&log.wins) {
        let is_same = failover.node == log.name(win.old)
            && failover.promoted == log.name(win.new)
            && failover.epoch == win.epoch
            && failover.how == win.how;
        require!(run, is_same, kind, failover, win);
        check_times(run, failover, win);
        check_cause(run, failover, win);
        check_false(run, failover, win);
    }
    let count = result
        .failovers
        .iter()
        .filter(|failover| failover.is_false)
        .count();
    require!(
        run,
        *run.field("false_failovers") == count,
        "false failovers are miscounted"
    );
    for fault in log.faults.iter().filter(|fault| fault.step.is_some()) {
        let count = result
            .steps
            .iter()
            .filter(|step| Some(step.step) == fault.step)
            .count();
        require!(run, count == 1, "a step is not listed once", fault);
    }
    for step in &result.steps {
        check_step(run, step);
    }
}

/// Whether the promotion came only after the drill had undone the faults of an open outage.
pub(crate) fn follows_healing(run: &Run, win: &Win) -> bool {
    let mut outages = win
        .shard
        .into_iter()
        .flat_map(|shard| run.outages_of(shard));
    win.at > run.log.drill().to && outages.any(|outage| outage.is_open && outage.is_down())
}

fn check_times(run: &Run, failover: &Failover, win: &Win) {
    let fits = failover
        .fault_at_ms
        .is_none_or(|at| same(at + failover.won_ms, win.at));
    require!(run, fits, "a failover has the wrong time", failover, win.at);
    let stages = [
        failover.first_pfail_ms,
        failover.fail_ms,
        failover.election_start_ms,
        failover.first_vote_ms,
        Some(failover.won_ms),
    ];
    // After several faults, the first event of each stage can belong to another attempt.
    let fits = stages
        .iter()
        .flatten()
        .all(|at| (0.0..=failover.won_ms).contains(at))
        && (run.log.only_fault(win.at).is_none() || stages.iter().flatten().is_sorted());
    require!(
        run,
        fits,
        "the stages of a failover are out of order",
        stages
    );
}

fn check_cause(run: &Run, failover: &Failover, win: &Win) {
    if let Some(step) = failover.step {
        let has_begun = run.log.began(step).is_some_and(|at| at <= win.at);
        require!(
            run,
            has_begun,
            "a failover is blamed on a later step",
            failover
        );
        require!(
            run,
            !follows_healing(run, win),
            "a failover after the end has a step",
            failover
        );
    }
    if win.at > run.log.drill().to {
        return;
    }
    if let Some(fault) = run.log.only_fault(win.at) {
        require!(
            run,
            failover.step == fault.step,
            "a failover lacks its step",
            failover,
            fault
        );
        if matches!(fault.kind, FaultKind::Stall(_)) && fault.nodes == [win.old] {
            // `DEBUG SLEEP` must first reach the node.
            let stops = run.log.times(|state| state.stopped.contains(&win.old));
            let stop = stops.iter().find(|stop| stop.to > fault.at).unwrap();
            let start = Span::new(fault.at.min(stop.from), stop.from);
            let fits = failover.fault_at_ms.is_some_and(|at| start.contains(at));
            require!(
                run,
                fits,
                "a failover does not count from its fault",
                failover
            );
        }
    }
    check_outage(run, failover, win);
}

fn check_outage(run: &Run, failover: &Failover, win: &Win) {
    // If the shard went down again before the promotion, that outage can have the failover.
    let outages = win
        .shard
        .into_iter()
        .flat_map(|shard| run.outages_of(shard));
    let last = outages
        .filter(|outage| outage.is_down() && !outage.is_of_moved_slots() && outage.from_ms < win.at)
        .last();
    if let Some(outage) = last
        && failover
            .fault_at_ms
            .is_some_and(|at| same(at, outage.from_ms))
    {
        require!(
            run,
            outage.failed_over,
            "an outage omits its late failover",
            outage,
            failover
        );
    }
}

fn check_false(run: &Run, failover: &Failover, win: &Win) {
    let before = Span::new(f64::NEG_INFINITY, win.at);
    let timeouts = run.case.timeouts_ms();
    if win.how != "automatic" {
        require!(
            run,
            !failover.is_false,
            "a requested failover is called false",
            failover
        );
    } else if failover.is_false {
        // Only the time before the FAIL counts, and a second fault can bring that forward.
        let stopped_ms = run.log.longest(before, |state| {
            state.stopped.contains(&win.old) || state.is_isolated(win.old)
        });
        let fits = run.log.only_fault(win.at).is_none_or(Fault::is_pause)
            || at_most(stopped_ms, *timeouts.end());
        require!(run, fits, "a justified failover is called false", failover);
    } else {
        let disturbed_ms = run.log.longest(before, |state| state.is_disturbed(win.old));
        // Some engines replace a master at once when it returns without its identity.
        let fits = at_most(*timeouts.start(), disturbed_ms)
            || run.log.state(win.at).displaced.contains(&win.old);
        let mut earlier = run.log.faults.iter().filter(|fault| fault.at <= win.at);
        let fits = fits && (run.case.has("exam") || !earlier.all(Fault::is_pause));
        require!(
            run,
            fits,
            "a false failover is called justified",
            failover,
            disturbed_ms
        );
    }
}

fn check_step(run: &Run, step: &Step) {
    let fits = run
        .log
        .began(step.step)
        .is_some_and(|at| same(at, step.began_ms));
    require!(run, fits, "a step has the wrong start", step);
    let failovers = run.result.failovers.iter();
    let caused: Vec<_> = failovers
        .filter(|failover| failover.step == Some(step.step))
        .collect();
    require!(
        run,
        caused.len() == step.failovers,
        "a step miscounts its failovers",
        step
    );
    for name in &step.not_replaced {
        let is_replaced = caused.iter().any(|failover| failover.node == *name);
        require!(
            run,
            !is_replaced,
            "a master is both replaced and not replaced",
            step
        );
        let node = run.log.node(name).unwrap();
        let since = Span::new(step.began_ms, f64::INFINITY);
        let is_hit = run.log.longest(since, |state| state.is_disturbed(node)) > 0.0;
        require!(
            run,
            is_hit,
            "not_replaced has a master that never failed",
            step
        );
    }
    for outage in &run.result.outages {
        let is_lost = outage.is_down() && outage.reason == "master-lost";
        let has_election = run
            .log
            .wins_of(run.log.shard(&outage.shard))
            .next()
            .is_some();
        if outage.step == Some(step.step) && is_lost && !has_election && !outage.is_of_moved_slots()
        {
            let fits = step.not_replaced.contains(&outage.shard);
            require!(run, fits, "not_replaced omits a master", step, outage);
        }
    }
}
