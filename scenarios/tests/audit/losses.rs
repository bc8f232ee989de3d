//! The measure `loss` and its default follow from the acknowledgements of the writes that the final data lack.

use serde::Deserialize;

use crate::log::Operation;
use crate::result::{list, number};
use crate::run::Run;
use crate::sentences;
use crate::span::{at_most, greatest, same};

const DEFAULT_MS: f64 = 2000.0;

/// A master that acknowledges nothing for so long may have slept, which begins another loss.
const PAUSE_MS: f64 = 400.0;

#[derive(Deserialize, Debug)]
struct ShardLoss {
    shard: String,
    extent: String,
    span_ms: f64,
    writes: usize,
}

impl ShardLoss {
    fn is_whole(&self) -> bool {
        self.extent != "some-writes"
    }
}

pub(crate) fn check(run: &Run) {
    let losses = list(run.field("shard_losses")).iter();
    let losses: Vec<ShardLoss> = losses
        .map(|loss| ShardLoss::deserialize(loss).unwrap())
        .collect();
    let counted: usize = losses.iter().map(|loss| loss.writes).sum();
    let lost = run.result.lost_acked_writes;
    let fits = counted == lost || counted < lost && run.is_lower_bound("loss");
    require!(
        run,
        fits,
        "the losses of the shards do not add up",
        losses,
        lost
    );
    for &shard in run
        .log
        .shards
        .iter()
        .filter(|shard| !run.changes_slots(**shard))
    {
        let own: Vec<&ShardLoss> = losses
            .iter()
            .filter(|loss| run.log.shard(&loss.shard) == shard)
            .collect();
        let mut writes: Vec<&Operation> = run
            .log
            .operations_of(shard, true)
            .filter(|write| write.is_ok())
            .collect();
        writes.sort_by(|one, other| one.span.to.total_cmp(&other.span.to));
        check_nothing_is_invented(run, &own, &writes);
        let has_one_event =
            run.log.only_fault(f64::INFINITY).is_some() && run.log.wins_of(shard).count() <= 1;
        if has_one_event && counted == lost {
            check_nothing_is_omitted(run, &own, &writes);
        }
    }
    check_statistic(run, &losses);
    check_default(run, &losses);
}

fn check_nothing_is_invented(run: &Run, losses: &[&ShardLoss], writes: &[&Operation]) {
    let doubtful = writes.iter().filter(|write| write.is_kept != Some(true));
    let times: Vec<f64> = doubtful.map(|write| write.span.to).collect();
    let widest_ms = times
        .last()
        .zip(times.first())
        .map_or(0.0, |(last, first)| last - first);
    for loss in losses {
        let fits = at_most(loss.span_ms, widest_ms) && (loss.writes > 1 || loss.span_ms == 0.0);
        require!(
            run,
            fits,
            "a loss is longer than its writes",
            loss,
            widest_ms
        );
        let has_oldest = writes
            .first()
            .is_some_and(|write| write.is_kept == Some(true));
        require!(
            run,
            !loss.is_whole() || loss.writes == 0 || !has_oldest,
            "a lost shard has its oldest write",
            loss
        );
    }
}

/// One event has lost all that one node has acknowledged without a pause.
fn check_nothing_is_omitted(run: &Run, losses: &[&ShardLoss], writes: &[&Operation]) {
    let mut missing: Vec<&&Operation> = writes
        .iter()
        .filter(|write| write.is_kept == Some(false))
        .collect();
    missing.sort_by_key(|write| write.node);
    let series = missing
        .chunk_by(|one, next| one.node == next.node && next.span.to - one.span.to < PAUSE_MS);
    let longest_ms =
        greatest(series.map(|series| series[series.len() - 1].span.to - series[0].span.to));
    let reported_ms = greatest(losses.iter().map(|loss| loss.span_ms));
    require!(
        run,
        at_most(longest_ms, reported_ms),
        "a loss is shorter than its writes",
        losses,
        longest_ms
    );
}

fn check_statistic(run: &Run, losses: &[ShardLoss]) {
    let reported_ms = number(&run.json["quantiles"]["loss_ms"]["max"]);
    let longest_ms = greatest(losses.iter().map(|loss| loss.span_ms));
    if losses.iter().any(ShardLoss::is_whole) {
        require!(
            run,
            reported_ms >= 1e18,
            "a lost shard is not the worst loss",
            reported_ms
        );
        return;
    }
    require!(
        run,
        same(reported_ms, longest_ms),
        "the worst loss does not count",
        reported_ms,
        losses
    );
    let answer = run
        .outcome
        .to_string()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let fits = sentences::loss(&answer).map_or(longest_ms == 0.0, |time| time.contains(longest_ms));
    require!(run, fits, "the answer has another loss", answer, longest_ms);
}

pub(crate) fn allows_any(run: &Run) -> bool {
    run.case.limits.iter().any(|limit| limit == "loss = 'any'")
}

fn check_default(run: &Run, losses: &[ShardLoss]) {
    let has_limit = |measure: &str| {
        run.case
            .limits
            .iter()
            .any(|limit| limit.starts_with(&format!("{measure} =")))
    };
    let exceeds = |loss: &ShardLoss| {
        let is_counted = has_limit("lost-acked-writes") && loss.extent != "old-data";
        !has_limit("loss") && !is_counted && (loss.is_whole() || loss.span_ms > DEFAULT_MS)
    };
    let fits = losses.iter().any(exceeds) != run.field("unexpected_loss").is_null();
    require!(run, fits, "the default for losses is misjudged", losses);
}
