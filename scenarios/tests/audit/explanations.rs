//! Sentences say what the numbers and the log say, and leave out nothing grave.

use redrill_node::Fact;

use crate::result::{Outage, list, text};
use crate::run::Run;
use crate::sentences::{self, Claim, Story};
use crate::span::{NOTABLE_MS, Span, at_most, greatest};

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
    let fits = sentences::cut(sentence).is_none_or(|time| {
        sentences::failed_pairs(sentence)
            .into_iter()
            .any(|(client, master)| {
                let [host, master] = [
                    run.trace.header.nodes.len() as u16 + client,
                    run.log.node(master).unwrap(),
                ];
                let cuts = run.log.times(|state| !state.reaches(host, master));
                cuts.iter().any(|cut| time.contains(cut.length()))
            })
    });
    require!(
        run,
        fits,
        "clients were not cut off for this time",
        sentence
    );
}

fn check_omissions(run: &Run, shown: &[&str]) {
    let stories: Vec<_> = shown.iter().copied().filter_map(sentences::story).collect();
    for outage in run
        .result
        .outages
        .iter()
        .filter(|outage| outage.is_down() && !outage.follows_another())
    {
        let is_told = stories.iter().any(|story| {
            is_about(story, outage) && at_most(least_felt_ms(run, outage), story.length.to)
        });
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

/// Clients feel nothing while the old master still takes all their writes. So it may count from the last success before the
/// first failure.
fn least_felt_ms(run: &Run, outage: &Outage) -> f64 {
    let span = outage.span();
    let writes = || {
        run.log
            .operations_of(run.log.shard(&outage.shard), true)
            .filter(|write| span.covers(write.span))
    };
    if !writes().any(|write| write.is_ok()) {
        return outage.lasted_ms;
    }
    let failed = writes()
        .filter(|write| !write.is_ok())
        .map(|write| write.span.to);
    span.to - failed.fold(span.to, f64::min)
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
            .all(|outage| at_most(least_felt_ms(run, outage), story.length.to));
        require!(run, fits, "a sentence has the wrong length", text, outages);
    }
    let fits = outages.iter().any(|outage| {
        story
            .length
            .touches(Span::new(least_felt_ms(run, outage), outage.lasted_ms))
    });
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
    let is_open = story.says_open;
    let fits = outages.iter().any(|outage| outage.is_open == is_open);
    require!(
        run,
        fits,
        "a sentence is wrong about the end of an outage",
        text
    );
    if let Some(number) = story.step.filter(|_| !run.has_other_step_numbers()) {
        let fits = outages.iter().any(|outage| outage.step == Some(number - 1));
        require!(run, fits, "a sentence names the wrong step", text);
    }
    for claim in &story.claims {
        let fits = outages
            .iter()
            .any(|outage| outage.is_of_moved_slots() || is_true(run, claim, outage));
        require!(run, fits, kind(claim), text, outages);
    }
    let says_spread = story
        .claims
        .iter()
        .any(|claim| matches!(claim, Claim::Spread { .. }));
    let is_alone = |outage: &&Outage| {
        followers(run, outage).all(|other| at_most(other.lasted_ms, 2.0 * NOTABLE_MS))
    };
    let fits = says_spread || outages.iter().any(is_alone);
    require!(
        run,
        fits,
        "a sentence hides that other shards were down too",
        text
    );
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
        Claim::Failed { .. } => "untrue: commands failed",
        Claim::NoneFailed => "untrue: no command failed",
        Claim::ReadsWorked => "untrue: reads worked",
        Claim::Gap { .. } => "untrue: clients had a gap of this length",
        Claim::NobodyTookOver => "untrue: nobody took over",
        Claim::BackSoon => "untrue: the master was back within the node-timeout",
        Claim::NoReplica => "untrue: the master had no replica",
        Claim::Spread { .. } => "untrue: other shards refused clients for this time",
        Claim::Refused(_) => "untrue: a master answered with an error",
    }
}

fn is_true(run: &Run, claim: &Claim<'_>, outage: &Outage) -> bool {
    let log = &run.log;
    let shard = log.shard(&outage.shard);
    let span = outage.span();
    let mut wins = log.wins_of(shard).filter(|win| at_most(span.from, win.at));
    let has_moved = run.changes_slots(shard);
    let sent = |is_write| {
        log.operations_of(shard, is_write)
            .filter(move |each| each.span.touches(span))
    };
    match claim {
        Claim::TookOver(name) => wins.any(|win| log.name(win.new) == *name),
        Claim::Failed { are_writes } => {
            has_moved
                || sent(true)
                    .chain(sent(*are_writes))
                    .any(|each| !each.is_ok())
        }
        Claim::NoneFailed => {
            has_moved
                || sent(true)
                    .chain(sent(false))
                    .all(|each| each.is_ok() || !span.covers(each.span))
        }
        Claim::ReadsWorked => {
            has_moved
                || sent(false).any(|read| read.is_ok())
                    && sent(false).all(|read| read.is_ok() || !span.covers(read.span))
        }
        Claim::Gap { is_write, time } => outage
            .gaps
            .get(*is_write)
            .is_some_and(|gap| time.contains(gap.value)),
        Claim::Refused(masters) => masters.iter().all(|name| {
            log.node(name)
                .is_some_and(|node| has_refused(run, node, span))
        }),
        Claim::NobodyTookOver => {
            // A late election belongs to this outage if nothing else can have caused it.
            let is_last = run
                .outages_of(shard)
                .all(|other| other.from_ms <= span.from);
            let has_late_win =
                wins.any(|win| log.drill().contains(win.at) && log.only_fault(win.at).is_some());
            !(outage.failed_over || is_last && has_late_win)
        }
        Claim::BackSoon => {
            let stops = log.times(|state| state.has_no_running_master(shard));
            let stop = stops.iter().find(|stop| stop.contains(span.from));
            stop.is_none_or(|stop| {
                log.only_fault(span.to).is_none() || stop.length() < *run.case.timeouts_ms().end()
            })
        }
        Claim::NoReplica => {
            let alone = log.times(|state| {
                state
                    .masters(shard)
                    .any(|master| !state.replica_of.values().any(|of| *of == master))
            });
            alone.iter().any(|time| time.touches(span))
        }
        Claim::Spread {
            shards,
            shortest,
            longest,
        } => {
            let own = followers(run, outage)
                .filter(|other| shards.is_empty() || shards.contains(&other.shard.as_str()));
            let own: Vec<&Outage> = own.collect();
            let fits = |own: &[&Outage]| {
                longest.contains(greatest(own.iter().map(|other| other.lasted_ms)))
                    && own.iter().any(|other| shortest.contains(other.lasted_ms))
                    && shards
                        .iter()
                        .all(|shard| own.iter().any(|other| other.shard == *shard))
            };
            // One that began a few µs earlier can belong to another outage.
            let later: Vec<&Outage> = own
                .iter()
                .copied()
                .filter(|other| other.from_ms >= outage.from_ms)
                .collect();
            fits(&own) || fits(&later) || shards.len() >= 4
        }
    }
}

/// Whether a node has reported a reason to refuse writes by the end of a span.
fn has_refused(run: &Run, node: u16, span: Span) -> bool {
    run.facts_of(node).any(|(at, fact)| {
        at <= span.to
            && matches!(
                fact,
                Fact::Service { .. }
                    | Fact::DiskFailed { .. }
                    | Fact::GoodReplicas { enough: false, .. }
            )
    })
}

/// The outages of healthy shards that began during this one. One that never ends has its own story.
fn followers<'r>(run: &'r Run, outage: &Outage) -> impl Iterator<Item = &'r Outage> {
    let (span, is_open, is_first) = (outage.span(), outage.is_open, !outage.follows_another());
    run.result.outages.iter().filter(move |other| {
        is_first
            && other.follows_another()
            && span.contains(other.from_ms)
            && other.from_ms < span.to
            && (is_open || !other.is_permanent)
    })
}
