//! Reads the sentences of a result. No other file of the audit knows their wording.

use std::ops::RangeInclusive;

use crate::span::Span;

/// "Shards m1 and m2 were down for 6.97 s (step 1: ...). r1 and r2 took over."
#[derive(Debug)]
pub(crate) struct Story<'a> {
    /// Empty for the whole cluster.
    pub(crate) shards: Vec<&'a str>,
    pub(crate) length: Span,
    pub(crate) says_at_least: bool,
    pub(crate) says_open: bool,
    /// The index, from 0.
    pub(crate) step: Option<u16>,
    pub(crate) claims: Vec<Claim<'a>>,
}

#[derive(Debug)]
pub(crate) enum Claim<'a> {
    TookOver(&'a str),
    TookOverAfter(Span),
    NobodyTookOver,
    BackAfter(Span),
    NoReplica,
    OthersRefused(Span),
    /// No names stand for all shards that refused.
    OthersWentOn(Vec<&'a str>, Span),
}

pub(crate) fn story(text: &str) -> Option<Story<'_>> {
    let first = text.split(". ").next()?;
    let (subject, rest) = first
        .split_once(" was down ")
        .or(first.split_once(" were down "))?;
    if !["Shard", "The whole cluster"]
        .iter()
        .any(|start| subject.starts_with(start))
    {
        return None;
    }
    Some(Story {
        shards: names(subject),
        length: time(rest)?,
        says_at_least: rest.contains("at least"),
        says_open: rest.contains("until the drill") || rest.contains("did not recover"),
        step: after(rest, "(step ")
            .and_then(|step| step.split(':').next()?.parse::<u16>().ok()?.checked_sub(1)),
        claims: text
            .split(". ")
            .zip(text.split(". ").skip(1))
            .flat_map(|(before, sentence)| claims(before, sentence))
            .collect(),
    })
}

fn claims<'a>(previous: &'a str, sentence: &'a str) -> Vec<Claim<'a>> {
    let mut claims = Vec::new();
    if sentence.contains("Nobody took over") {
        claims.push(Claim::NobodyTookOver);
    } else if let Some((before, rest)) = sentence.split_once(" took over") {
        claims.extend(time(rest).map(Claim::TookOverAfter));
        let words = before.rsplit([' ', ',']);
        let subject = words.take_while(|word| is_name(word) || ["", "and"].contains(word));
        claims.extend(subject.filter(|word| is_name(word)).map(Claim::TookOver));
    }
    claims.extend(after(sentence, "had no replica").map(|_| Claim::NoReplica));
    claims.extend(
        after(sentence, " back after ")
            .and_then(time)
            .map(Claim::BackAfter),
    );
    claims.extend(
        after(sentence, "Meanwhile")
            .and_then(time)
            .map(Claim::OthersRefused),
    );
    claims.extend(
        sentence
            .split_once("hat went on for")
            .and_then(|(who, rest)| {
                let who = if sentence.starts_with("That") {
                    previous
                } else {
                    who
                };
                Some(Claim::OthersWentOn(names(who), time(rest)?))
            }),
    );
    claims
}

/// The first range of "Shard m1 (only slots 0-100)".
pub(crate) fn slots(text: &str) -> Option<RangeInclusive<u16>> {
    let range = after(text, "(only slot")?.split([' ', ',', ')']).nth(1)?;
    let (first, last) = range.split_once('-').unwrap_or((range, range));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// The number of "260 acknowledged writes were lost".
pub(crate) fn lost_writes(text: &str) -> Option<usize> {
    let plural = text.split_once(" acknowledged writes were lost");
    let (before, _) = plural.or(text.split_once(" acknowledged write was lost"))?;
    before.rsplit(' ').next()?.replace(',', "").parse().ok()
}

pub(crate) fn says_no_recovery(text: &str) -> bool {
    text.contains("The cluster does not recover")
}

pub(crate) fn says_no_outage(text: &str) -> bool {
    text.contains("No outage was seen")
}

pub(crate) fn says_no_loss(text: &str) -> bool {
    text.contains("No write was lost")
}

pub(crate) fn names_a_known_bug(text: &str) -> bool {
    text.contains("known bug")
}

pub(crate) fn says_cannot_be_met(warning: &str) -> bool {
    warning.contains("cannot be met")
}

pub(crate) fn says_no_failover_is_possible(warning: &str) -> bool {
    warning.contains("── no failover is possible")
}

/// The 5 of `╭─[mine.toml:5:9]`.
pub(crate) fn line_of_warning(warning: &str) -> Option<usize> {
    after(warning, "╭─[")?.split(':').nth(1)?.parse().ok()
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
    let (clients, rest) = text.split_once(" could not ").unwrap_or_default();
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
        [b'm' | b'r', b'1'..=b'5'] | [b'r', b'1'..=b'5', b'a' | b'b']
    )
}

/// The first duration in a text, as the values in ms that are rounded to it.
pub(crate) fn time(text: &str) -> Option<Span> {
    let words: Vec<&str> = text.split(' ').collect();
    words.windows(2).find_map(|pair| {
        let unit = match pair[1].trim_end_matches(['.', ',', ':', ';']) {
            "s" => 1000.0,
            "ms" => 1.0,
            _ => return None,
        };
        let value: f64 = pair[0].parse().ok()?;
        let error = 0.5 / 10_f64.powi(after(pair[0], ".").map_or(0, str::len) as i32);
        Some(Span::new((value - error) * unit, (value + error) * unit))
    })
}

fn after<'a>(text: &'a str, words: &str) -> Option<&'a str> {
    text.split_once(words).map(|(_, rest)| rest)
}

#[test]
fn a_partial_and_open_outage_is_read() {
    let text = "Shard m1 (only slots 0-100) was down for at least 55.0 s, until the drill undid all \
                faults (step 2: m1 was paused). r1 took over.";
    let open = story(text).unwrap();
    assert_eq!(slots(text), Some(0..=100));
    assert_eq!(open.shards, ["m1"]);
    assert_eq!(open.step, Some(1));
    assert!(open.says_at_least && open.says_open);
    assert!(matches!(open.claims[..], [Claim::TookOver("r1")]));
    assert_eq!(
        lost_writes("1,260 acknowledged writes were lost."),
        Some(1260)
    );
}
