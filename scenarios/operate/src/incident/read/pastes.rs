//! Splits a paste that has the logs of several servers one after another, with prose between them.
//!
//! Process ids usually tell the servers apart, but in containers all have the same one. Prose alone is no reason to split,
//! because people also comment in the middle of one log.

use std::collections::BTreeSet;

use super::line_prefixes::Precision;
use super::processes::is_of_start;
use super::{Line, NO_TEXT, Stream};

/// Other text between two log lines.
#[derive(Clone, Copy, Debug)]
pub(super) struct Break {
    /// Of its first line.
    pub(super) number: u32,
    /// Whether it ends with a heading such as `Log of the replica:`.
    pub(super) names_server: bool,
}

/// Servers in different containers often share a process id below this.
pub(crate) const CONTAINER_PIDS: u32 = 1000;

/// A file with more breaks was not written by a person.
const MOST_BREAKS: usize = 200;

pub(super) fn names_server(line: &str) -> bool {
    const MOST_WORDS: usize = 7;
    const SERVERS: [&str; 8] = [
        "master", "primary", "replica", "slave", "node", "pod", "kubectl", "docker",
    ];
    let words = line.split_whitespace().count();
    let has = |wanted: &str| {
        line.split(|letter: char| !letter.is_alphabetic())
            .any(|word| word.eq_ignore_ascii_case(wanted))
    };
    let is_heading =
        words <= MOST_WORDS && (has("log") || has("logs")) || words <= 3 && line.ends_with(':');
    is_heading && SERVERS.into_iter().any(has) && !has("same")
}

/// The lines of `stream` are still in the order of their file. `breaks` has those of each file.
pub(super) fn split(stream: Stream, breaks: &[Vec<Break>]) -> Vec<Stream> {
    let file = stream.lines[0].file;
    let breaks = &breaks[usize::from(file)];
    if stream.has_label
        || !(1..=MOST_BREAKS).contains(&breaks.len())
        || stream.lines.iter().any(|line| line.file != file)
    {
        return vec![stream];
    }
    let breaks_before = |line: &Line| breaks.partition_point(|gap| gap.number < line.number);
    let mut starts = vec![0];
    let (mut start, mut end) = (0, 0);
    for next in stream
        .lines
        .chunk_by(|one, other| breaks_before(one) == breaks_before(other))
    {
        let has_heading = breaks[..breaks_before(&next[0])]
            .last()
            .is_some_and(|gap| gap.names_server);
        if is_another_log(&stream.lines[start..end], next, has_heading) {
            start = end;
            starts.push(start);
        }
        end += next.len();
    }
    if starts.len() == 1 {
        return vec![stream];
    }
    starts.push(end);
    let part = |(number, range): (usize, &[usize])| Stream {
        name: format!("{}/part-{number}", stream.name),
        lines: stream.lines[range[0]..range[1]].to_vec(),
        ..stream
    };
    (1..).zip(starts.windows(2)).map(part).collect()
}

fn is_another_log(before: &[Line], next: &[Line], has_heading: bool) -> bool {
    let (Some([first, last]), Some([next_first, next_last])) = (ends(before), ends(next)) else {
        return false;
    };
    let is_newest_first = first.at_ms > last.at_ms || next_first.at_ms > next_last.at_ms;
    let goes_back = next_first.at_ms < last.at_ms && !is_newest_first;
    let is_announced = has_heading && !is_of_start(next_first.said);
    next_first.pid < CONTAINER_PIDS && (goes_back || is_announced) && !is_quoted_again(before, next)
}

/// The first and the last line whose times can be compared.
fn ends(lines: &[Line]) -> Option<[&Line; 2]> {
    let has_zone = |line: &&Line| line.precision != Precision::NoZone;
    Some([lines.iter().find(has_zone)?, lines.iter().rfind(has_zone)?])
}

/// People quote the important lines, and also paste the whole log.
fn is_quoted_again(one: &[Line], other: &[Line]) -> bool {
    let [one, other] = [one, other].map(|lines| {
        let with_text = lines.iter().filter(|line| line.text != NO_TEXT);
        with_text
            .map(|line| (line.at_ms, line.text, line.role as u8))
            .collect::<BTreeSet<_>>()
    });
    !one.is_disjoint(&other) && (one.is_subset(&other) || other.is_subset(&one))
}
