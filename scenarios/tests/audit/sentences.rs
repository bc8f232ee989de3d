//! Reads the sentences of a result. No other file of the audit knows their wording.

use std::ops::RangeInclusive;

use redrill_sim::trace::PauseKind;

use crate::span::Span;

/// "Commands for the shards of m1 and m2 failed for 7.0 s. Step 1: m1 and m2 are killed. r1 and r2 took over."
#[derive(Debug)]
pub(crate) struct Story<'a> {
    /// Empty for the whole cluster.
    pub(crate) shards: Vec<&'a str>,
    /// That of the longest.
    pub(crate) length: Span,
    pub(crate) says_open: bool,
    /// As the file numbers it.
    pub(crate) step: Option<u16>,
    pub(crate) claims: Vec<Claim<'a>>,
}

#[derive(Debug)]
pub(crate) enum Claim<'a> {
    /// Writes, or any commands.
    Failed {
        are_writes: bool,
    },
    NoneFailed,
    ReadsWorked,
    /// The gap of writes, or of reads.
    Gap {
        is_write: bool,
        time: Span,
    },
    TookOver(&'a str),
    NobodyTookOver,
    BackSoon,
    NoReplica,
    /// No names stand for all other shards.
    Spread {
        shards: Vec<&'a str>,
        shortest: Span,
        longest: Span,
    },
    Refused(Vec<&'a str>),
}

const HEADLINES: [&str; 7] = [
    "Commands for ",
    "Writes to ",
    "Reads from ",
    "Some clients could not use ",
    "Clients outside the partition could not use ",
    "No master took writes for ",
    "The old master of ",
];

pub(crate) fn story(text: &str) -> Option<Story<'_>> {
    let first = text
        .split(". ")
        .next()
        .filter(|first| HEADLINES.iter().any(|start| first.starts_with(start)))?;
    Some(Story {
        shards: names(first),
        length: *times(first).last()?,
        says_open: first.contains("was not over") || first.contains("did not end by itself"),
        step: after(text, ". Step ")
            .or(after(text, ". The fault was step "))
            .and_then(|step| step.split(':').next()?.parse().ok()),
        claims: text.split(". ").flat_map(claims).collect(),
    })
}

fn claims(sentence: &str) -> Vec<Claim<'_>> {
    let has = |words: &str| sentence.contains(words);
    let times = times(sentence);
    if sentence.starts_with("Reads failed only")
        || has("the outage itself lasted only")
        || has(" outages in a row")
    {
        vec![Claim::Gap {
            is_write: !has("Reads failed only"),
            time: times[0],
        }]
    } else if sentence.starts_with("Reads still worked") {
        vec![Claim::ReadsWorked]
    } else if HEADLINES.iter().any(|start| sentence.starts_with(start)) {
        let has_failed = has(" failed ") || has("could not use");
        match (has_failed, sentence.starts_with("Reads")) {
            (true, true) => Vec::new(),
            (true, false) => vec![Claim::Failed {
                are_writes: sentence.starts_with("Writes"),
            }],
            (false, _) => vec![Claim::NoneFailed],
        }
    } else if has("back within cluster-node-timeout") {
        vec![Claim::BackSoon, Claim::NobodyTookOver]
    } else if has("No replica took over") {
        vec![Claim::NobodyTookOver]
    } else if let Some((before, _)) = sentence.split_once(" took over") {
        let winners = after(before, ", but ").unwrap_or(before);
        names(winners).into_iter().map(Claim::TookOver).collect()
    } else if has("had no replica") {
        vec![Claim::NoReplica]
    } else if has("The outage spread to") {
        vec![Claim::Spread {
            shards: names(sentence),
            shortest: times[0],
            longest: times[times.len() - 1],
        }]
    } else if has("answered writes with") {
        vec![Claim::Refused(names(sentence))]
    } else {
        Vec::new()
    }
}

/// What an event of a story says about the nodes that it names.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Statement {
    /// It has the words of a step, a supervisor or the ledger.
    Quote,
    Hit,
    Paused(PauseKind),
    Detection,
    MarkedFail,
    Won,
    Replicates,
    Runs,
    Starts,
    StartsAlone,
    WritesLate,
    AnswersClusterDown,
    IsEmpty,
    Detached,
    Lags,
    RejoinDelay,
    ElectionRetry,
    Disconnected,
    SlowVoter,
    Quorum,
    AllServe,
}

/// The first that fits counts.
const STATEMENTS: [(&str, Statement); 48] = [
    ("Step ", Statement::Quote),
    ("A random fault", Statement::Quote),
    ("Before the drill", Statement::Quote),
    (" the command `", Statement::Quote),
    (" acknowledges `", Statement::Quote),
    (" probe", Statement::Quote),
    (" exits with an error", Statement::Quote),
    (" were lost", Statement::Quote),
    (" can only say that", Statement::Quote),
    ("should not lose", Statement::Quote),
    ("(DEBUG SLEEP", Statement::Hit),
    (" killed", Statement::Hit),
    (" power", Statement::Hit),
    (" shuts down", Statement::Hit),
    (" shut down", Statement::Hit),
    (" frozen", Statement::Hit),
    (" out of disk space", Statement::Hit),
    (" loads its data", Statement::Paused(PauseKind::Loading)),
    (
        " while it saves its data",
        Statement::Paused(PauseKind::Save),
    ),
    ("The script blocks", Statement::Paused(PauseKind::Script)),
    ("A fork blocks", Statement::Paused(PauseKind::Fork)),
    ("the disk blocks", Statement::Paused(PauseKind::Disk)),
    ("A MIGRATE blocks", Statement::Paused(PauseKind::Migrate)),
    (" is paused for", Statement::Paused(PauseKind::Sigstop)),
    (" to notice and agree", Statement::Detection),
    ("The other masters mark", Statement::MarkedFail),
    ("The other masters begin to mark", Statement::MarkedFail),
    (" acknowledges writes for another", Statement::WritesLate),
    (" wins the election", Statement::Won),
    (" have won their elections", Statement::Won),
    (" takes over in ", Statement::Won),
    (" takes over by ", Statement::Won),
    (" becomes a replica of", Statement::Replicates),
    (", and still own", Statement::Runs),
    (" starts, but cannot reach", Statement::StartsAlone),
    (" answers CLUSTERDOWN", Statement::AnswersClusterDown),
    (" answer CLUSTERDOWN", Statement::AnswersClusterDown),
    (" starts again", Statement::Starts),
    (" no keys", Statement::IsEmpty),
    (" has received no write for", Statement::Detached),
    (" behind", Statement::Lags),
    (" has waited", Statement::RejoinDelay),
    (" between two elections", Statement::ElectionRetry),
    (" for the next one", Statement::ElectionRetry),
    (" been disconnected for", Statement::Disconnected),
    (" whose cluster-node-timeout is", Statement::SlowVoter),
    (" needs ", Statement::Quorum),
    ("All shards serve again", Statement::AllServe),
];

pub(crate) fn statement(sentence: &str) -> Option<Statement> {
    let (_, statement) = STATEMENTS
        .iter()
        .find(|(words, _)| sentence.contains(words))?;
    Some(*statement)
}

/// The 2 and the 3 of "needs 2 of the 3 masters".
pub(crate) fn quorum(sentence: &str) -> Option<[usize; 2]> {
    let (needed, rest) = after(sentence, " needs ")?.split_once(" of the ")?;
    Some([needed.parse().ok()?, rest.split(' ').next()?.parse().ok()?])
}

/// The 30 of "DEBUG SLEEP 30", in ms.
pub(crate) fn sleep_ms(sentence: &str) -> Option<f64> {
    Some(
        1000.0
            * after(sentence, "(DEBUG SLEEP ")?
                .split(')')
                .next()?
                .parse::<f64>()
                .ok()?,
    )
}

/// The text after "To do", in one line.
pub(crate) fn to_do(markdown: &str) -> Option<&str> {
    after(markdown, "**To do:** ")?.lines().next()
}

/// The first range of "m1's shard (only slots 0-100)".
pub(crate) fn slots(text: &str) -> Option<RangeInclusive<u16>> {
    let range = after(text, "(only slot")?.split([' ', ',', ')']).nth(1)?;
    let (first, last) = range.split_once('-').unwrap_or((range, range));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// The number of "260 writes were acknowledged and then lost", or of "lost 7.3 s of acknowledged writes (260)".
pub(crate) fn lost_writes(text: &str) -> Option<usize> {
    if let Some(rest) = after(text, " of acknowledged writes (") {
        return rest.split(')').next()?.replace(',', "").parse().ok();
    }
    let plural = text.split_once(" writes were acknowledged and then lost");
    let (before, _) = plural.or(text.split_once(" write was acknowledged and then lost"))?;
    before.rsplit(' ').next()?.replace(',', "").parse().ok()
}

/// The time of "m1's shard lost 7.3 s of acknowledged writes".
pub(crate) fn loss(text: &str) -> Option<Span> {
    let (before, _) = text.split_once(" of acknowledged writes")?;
    time(before.rsplit(" lost ").next()?)
}

pub(crate) fn says_no_recovery(text: &str) -> bool {
    text.contains("The cluster does not recover")
}

pub(crate) fn says_no_outage(text: &str) -> bool {
    text.contains("No command failed") && !text.contains("paused for")
}

pub(crate) fn says_no_loss(text: &str) -> bool {
    text.contains("Nothing was lost")
}

pub(crate) fn names_a_known_bug(text: &str) -> bool {
    text.contains("known bug")
}

pub(crate) fn says_cannot_be_met(warning: &str) -> bool {
    warning.contains("cannot be met")
}

pub(crate) fn says_no_failover_is_possible(warning: &str) -> bool {
    warning.contains("^ no failover is possible")
}

/// The 5 of `--> mine.toml:5:9`.
pub(crate) fn line_of_warning(warning: &str) -> Option<usize> {
    after(warning, "--> ")?.split(':').nth(1)?.parse().ok()
}

/// The 3 of "in 3 of 20 runs".
pub(crate) fn share(answer: &str) -> Option<usize> {
    after(answer, ", in ")?.split(' ').next()?.parse().ok()
}

/// The least, the greatest and the typical time of "lasted 6.61 to 9.03 s, typically 8.46 s".
pub(crate) fn spread(answer: &str) -> Option<[Span; 3]> {
    let times = after(answer, "lasted ")?.split(", but").next()?;
    let Some((least, rest)) = times.split_once(" to ") else {
        return Some([time(times)?; 3]);
    };
    let least = time(least).or_else(|| time(&format!("{least} {}", rest.split(' ').nth(1)?)))?;
    Some([least, time(rest)?, time(after(rest, "typically")?)?])
}

/// The time of "but clients could not write for 9.75 s".
pub(crate) fn worst_gap(answer: &str) -> Option<Span> {
    time(after(answer, "could not write for")?)
}

/// The parts of "Seed 7: r1 replaced m1."
pub(crate) fn of_seed(text: &str) -> Option<(u64, &str)> {
    let (seed, rest) = text.strip_prefix("Seed ")?.split_once(": ")?;
    Some((seed.parse().ok()?, rest))
}

/// Each client (from 0) with each master of "c1 and c2 could not use m1 for 2 s".
pub(crate) fn failed_pairs(text: &str) -> Vec<(u16, &str)> {
    let (clients, rest) = text
        .split_once(" could not ")
        .or(text.split_once(" cut off from "))
        .unwrap_or_default();
    let clients = clients
        .split([' ', ','])
        .filter_map(|word| word.strip_prefix('c')?.parse::<u16>().ok());
    clients
        .flat_map(|client| {
            names(rest)
                .into_iter()
                .map(move |master| (client - 1, master))
        })
        .collect()
}

/// The time of "Client c1 was cut off from m2 for 30 s".
pub(crate) fn cut(text: &str) -> Option<Span> {
    time(after(text, " cut off from ")?)
}

/// The rest of the line with this question.
pub(crate) fn answer<'a>(document: &'a str, question: &str) -> &'a str {
    after(document, question)
        .unwrap()
        .lines()
        .next()
        .unwrap()
        .trim()
}

/// The names of nodes in a text.
pub(crate) fn names(text: &str) -> Vec<&str> {
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| is_name(word))
        .collect()
}

pub(crate) fn is_name(word: &str) -> bool {
    matches!(
        word.as_bytes(),
        [b'm' | b'r' | b's', b'1'..=b'5'] | [b'r', b'1'..=b'5', b'a' | b'b']
    )
}

/// The first duration in a text, as the values in ms that are rounded to it.
pub(crate) fn time(text: &str) -> Option<Span> {
    durations(text, false).next()
}

/// All of them. In "6.5 to 8.8 s", both have the unit.
pub(crate) fn times(text: &str) -> Vec<Span> {
    durations(text, true).collect()
}

fn durations(text: &str, has_ranges: bool) -> impl Iterator<Item = Span> {
    let words: Vec<&str> = text.split(' ').collect();
    (0..words.len()).filter_map(move |index| {
        let is_range = has_ranges && words.get(index + 1) == Some(&"to");
        let unit = match words
            .get(index + if is_range { 3 } else { 1 })?
            .trim_end_matches(['.', ',', ':', ';'])
        {
            "s" => 1000.0,
            "ms" => 1.0,
            _ => return None,
        };
        let value: f64 = words[index].parse().ok()?;
        let error = 0.5 / 10_f64.powi(after(words[index], ".").map_or(0, str::len) as i32);
        // No time is rounded to 0.
        let least = if value * unit == 1.0 {
            0.0
        } else {
            value - error
        };
        Some(Span::new(least * unit, (value + error) * unit))
    })
}

fn after<'a>(text: &'a str, words: &str) -> Option<&'a str> {
    text.split_once(words).map(|(_, rest)| rest)
}

#[test]
fn a_partial_and_open_outage_is_read() {
    let text = "Commands for m1's shard (only slots 0-100) failed for 54 to 55 s, and that was not over when the \
                drill ended. Step 2: m1 is killed. r1 took over.";
    let open = story(text).unwrap();
    assert_eq!(slots(text), Some(0..=100));
    assert_eq!(open.shards, ["m1"]);
    assert_eq!(open.step, Some(2));
    assert!(open.says_open && open.length.contains(55_400.0) && !open.length.contains(54_400.0));
    assert!(matches!(
        open.claims[..],
        [Claim::Failed { are_writes: false }, Claim::TookOver("r1")]
    ));
    assert_eq!(
        lost_writes("1,260 writes were acknowledged and then lost."),
        Some(1260)
    );
}
