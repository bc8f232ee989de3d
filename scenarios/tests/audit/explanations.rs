//! Sentences say what the numbers and the log say, and leave out nothing grave.

use crate::result::{Outage, list, text};
use crate::run::Run;
use crate::sentences::{self, Claim, Story};
use crate::span::{NOTABLE_MS, Span, at_most};

/// A result shows only the worst sentences if it has more.
const MOST_SENTENCES: usize = 5;

pub(crate) fn check(run: &Run) {
    let shown: Vec<&str> = list(&run.json["explanations"]).iter().map(text).collect();
    let down = run.result.outages.iter().filter(|outage| outage.is_down());
    for outage in down {
        let story = sentences::story(&outage.explanation);
        let fits = story.is_some_and(|story| is_about(&story, outage));
        require!(
            run,
            fits,
            "an outage lacks its sentence",
            outage,
            outage.explanation
        );
    }
    let own = run
        .result
        .outages
        .iter()
        .map(|outage| outage.explanation.as_str());
    for text in own.chain(shown.iter().copied()) {
        check_sentence(run, text);
    }
    check_omissions(run, &shown);
    for effect in list(run.field("side_effects")) {
        check_failed_clients(run, text(&effect["explanation"]));
    }
}

pub(crate) fn check_sentence(run: &Run, text: &str) {
    if let Some(story) = sentences::story(text) {
        check_story(run, &story, text);
    }
}

fn check_failed_clients(run: &Run, sentence: &str) {
    for (client, master) in sentences::failed_pairs(sentence) {
        let host = run.trace.header.nodes.len() as u16 + client;
        let shard = run.log.shard(master);
        let mut own = run
            .log
            .operations
            .iter()
            .filter(|operation| operation.client == host);
        let fits = run.changes_slots(shard)
            || own.any(|operation| operation.shard == shard && !operation.is_ok());
        require!(run, fits, "a client that never failed is named", sentence);
    }
}

fn check_omissions(run: &Run, shown: &[&str]) {
    let stories: Vec<_> = shown.iter().copied().filter_map(sentences::story).collect();
    for outage in run
        .result
        .outages
        .iter()
        .filter(|outage| outage.is_down() && !outage.follows_another())
    {
        let is_told = stories
            .iter()
            .any(|story| is_about(story, outage) && at_most(outage.lasted_ms, story.length.to));
        require!(
            run,
            is_told || shown.len() >= MOST_SENTENCES,
            "the sentences omit an outage",
            outage
        );
    }
    let lost: usize = shown
        .iter()
        .copied()
        .filter_map(sentences::lost_writes)
        .sum();
    let expected = run.result.lost_acked_writes;
    require!(
        run,
        lost == expected,
        "the sentences omit or miscount lost writes",
        lost,
        expected
    );
    let fits = shown.iter().copied().any(sentences::says_no_recovery) == run.never_recovers();
    require!(
        run,
        fits,
        "the sentences are wrong about the recovery",
        shown
    );
}

fn is_about(story: &Story<'_>, outage: &Outage) -> bool {
    story.shards.is_empty() || story.shards.contains(&outage.shard.as_str())
}

fn check_story(run: &Run, story: &Story<'_>, text: &str) {
    let mut outages: Vec<_> = run
        .result
        .outages
        .iter()
        .filter(|outage| is_about(story, outage))
        .collect();
    // A sentence that sums up several outages need not be the explanation of any.
    if outages.iter().any(|outage| outage.explanation == text) {
        outages.retain(|outage| outage.explanation == text);
        let fits = outages
            .iter()
            .all(|outage| at_most(outage.lasted_ms, story.length.to));
        require!(run, fits, "a sentence has the wrong length", text, outages);
    }
    let fits = outages
        .iter()
        .any(|outage| story.length.contains(outage.lasted_ms));
    require!(run, fits, "a sentence has the wrong length", text, outages);
    let shards = match story.shards.len() {
        0 => run.log.shards.len(),
        count => count,
    };
    require!(
        run,
        outages.len() >= shards,
        "a sentence invents an outage",
        text
    );
    check_claims(run, story, text, &outages);
}

fn check_claims(run: &Run, story: &Story<'_>, text: &str, outages: &[&Outage]) {
    let is_open = story.says_open || story.says_at_least;
    let fits = outages.iter().any(|outage| outage.is_open == is_open);
    require!(
        run,
        fits,
        "a sentence is wrong about the end of an outage",
        text
    );
    require!(
        run,
        story.says_at_least == is_open,
        "a sentence gives a lower bound as exact",
        text
    );
    if let Some(step) = story.step {
        let fits = outages.iter().any(|outage| outage.step == Some(step));
        require!(run, fits, "a sentence names the wrong step", text);
    }
    for claim in &story.claims {
        let fits = outages
            .iter()
            .any(|outage| outage.is_of_moved_slots() || is_true(run, claim, outage));
        require!(run, fits, kind(claim), text, outages);
    }
    let has = |is_it: fn(&Claim<'_>) -> bool| story.claims.iter().any(is_it);
    if has(|claim| matches!(claim, Claim::OthersRefused(_))) {
        let ends_in_time =
            |outage: &&Outage| overruns(run, outage).all(|(_, ms)| at_most(ms, NOTABLE_MS));
        let fits = has(|claim| matches!(claim, Claim::OthersWentOn(..)))
            || outages.iter().any(ends_in_time);
        require!(
            run,
            fits,
            "a sentence hides that others were down for longer",
            text
        );
    }
    if outages
        .iter()
        .all(|outage| outage.failed_over && outage.successor.is_some())
    {
        let fits = story
            .claims
            .iter()
            .any(|claim| matches!(claim, Claim::TookOver(_)));
        // Long lists of names end with "and 1 more".
        require!(
            run,
            fits || outages.len() > 4,
            "a sentence omits who took over",
            text
        );
    }
}

fn kind(claim: &Claim<'_>) -> &'static str {
    match claim {
        Claim::TookOver(_) => "untrue: a replica took over",
        Claim::TookOverAfter(_) => "untrue: a replica took over after this time",
        Claim::NobodyTookOver => "untrue: nobody took over",
        Claim::BackAfter(_) => "untrue: the master was back after this time",
        Claim::NoReplica => "untrue: the master had no replica",
        Claim::OthersRefused(_) => "untrue: other shards refused clients for this time",
        Claim::OthersWentOn(..) => "untrue: other shards refused clients for this time afterwards",
    }
}

fn is_true(run: &Run, claim: &Claim<'_>, outage: &Outage) -> bool {
    let log = &run.log;
    let shard = log.shard(&outage.shard);
    let span = outage.span();
    let mut wins = log.wins_of(shard).filter(|win| at_most(span.from, win.at));
    match claim {
        Claim::TookOver(name) => wins.any(|win| log.name(win.new) == *name),
        Claim::TookOverAfter(time) => wins.any(|win| time.contains(win.at - span.from)),
        Claim::NobodyTookOver => {
            // A late election belongs to this outage if nothing else can have caused it.
            let is_last = run
                .outages_of(shard)
                .all(|other| other.from_ms <= span.from);
            let has_late_win =
                wins.any(|win| log.drill().contains(win.at) && log.only_fault(win.at).is_some());
            !(outage.failed_over || is_last && has_late_win)
        }
        Claim::BackAfter(time) => {
            let stops = log.times(|state| state.has_no_running_master(shard));
            let stop = stops.iter().find(|stop| stop.contains(span.from));
            let stop = stop.filter(|_| log.only_fault(span.to).is_some());
            let away_ms = log.longest(span, |state| {
                run.changes_slots(shard) || state.masters(shard).any(|it| state.is_disturbed(it))
            });
            stop.is_none_or(|stop| at_most(stop.length(), time.to)) && at_most(time.from, away_ms)
        }
        Claim::NoReplica => {
            let alone = log.times(|state| {
                state
                    .masters(shard)
                    .any(|master| !state.replica_of.values().any(|of| *of == master))
            });
            alone.iter().any(|time| time.touches(span))
        }
        Claim::OthersRefused(time) => others_refused(run, outage, *time),
        Claim::OthersWentOn(shards, time) => others_went_on(run, outage, shards, *time),
    }
}

/// The shard of each outage that followed from this one, and how much later it ended.
fn overruns<'r>(run: &'r Run, outage: &Outage) -> impl Iterator<Item = (&'r str, f64)> {
    let span = outage.span();
    let others = run.result.outages.iter();
    others
        .filter(move |other| other.follows_another() && span.contains(other.from_ms))
        .map(move |other| (other.shard.as_str(), other.span().to - span.to))
}

fn others_went_on(run: &Run, outage: &Outage, named: &[&str], time: Span) -> bool {
    let went_on = |shard: &str| {
        overruns(run, outage).any(|(other, ms)| other == shard && at_most(NOTABLE_MS, ms))
    };
    let is_true_of_each = match named {
        [] => overruns(run, outage).all(|(shard, _)| went_on(shard)),
        _ => named.iter().all(|shard| went_on(shard)),
    };
    is_true_of_each && overruns(run, outage).any(|(_, ms)| time.contains(ms))
}

/// Another shard may refuse during only a part of its outage, or in several outages.
fn others_refused(run: &Run, outage: &Outage, time: Span) -> bool {
    let own = run.log.shard(&outage.shard);
    run.log
        .shards
        .iter()
        .filter(|shard| **shard != own || run.changes_slots(own))
        .any(|shard| {
            let during = run
                .outages_of(*shard)
                .filter(|other| other.span().overlaps(outage.span()));
            let listed_ms: f64 = during.map(|other| other.lasted_ms).sum();
            // The longest refusal can be too short to be listed itself.
            listed_ms > 0.0 && at_most(time.from, listed_ms.max(NOTABLE_MS))
        })
}
