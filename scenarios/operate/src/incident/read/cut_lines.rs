//! Lines that an editor, a pager or a person has cut, and node ids that they have shortened.
//!
//! The start of a line can read like another line: `Cluster state changed: o` is not ok, and an election without its
//! offset seems to have offset 0. A cut line also breaks the rule that a log has all lines of a kind or none. So it stays
//! in the log as a gap, and no conclusion may reach across a gap that could contradict it.

use memchr::memmem::find;
use redrill_node::{FailCleared, NodeId};
use redrill_sim::server_lines::phrases::Known;
use redrill_sim::server_lines::words::Said;

/// What a cut line may have been about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Topic {
    /// A FAIL mark was set or cleared.
    Mark,
    /// The cluster state.
    State,
    /// The writer's id, role or master, or its link to that master.
    Role,
    /// A step of an election, or of a sync.
    Step,
    Anything,
}

/// The starts of the lines that conclusions rest on.
const STARTS: [(&str, Topic); 33] = [
    ("FAIL message received from ", Topic::Mark),
    ("Marking node ", Topic::Mark),
    ("Clear FAIL state for node ", Topic::Mark),
    ("Cluster state changed: ", Topic::State),
    (
        "Configuration change detected. Reconfiguring myself as a replica of ",
        Topic::Role,
    ),
    (
        "I'm a sub-replica! Reconfiguring myself as a replica of ",
        Topic::Role,
    ),
    ("Migrating to orphaned ", Topic::Role),
    ("Connecting to MASTER ", Topic::Role),
    ("Connecting to PRIMARY ", Topic::Role),
    ("Reconnecting to MASTER ", Topic::Role),
    ("Reconnecting to PRIMARY ", Topic::Role),
    ("Master replied to PING", Topic::Role),
    ("Primary replied to PING", Topic::Role),
    ("Failover election won", Topic::Role),
    ("Taking over the ", Topic::Role),
    ("No cluster configuration found, I'm ", Topic::Role),
    ("Node hard reset, now I'm ", Topic::Role),
    ("Node configuration loaded, I'm ", Topic::Step),
    ("Connection with master lost", Topic::Step),
    ("Connection with primary lost", Topic::Step),
    ("Error condition on socket for SYNC: ", Topic::Step),
    ("Start of election delayed for ", Topic::Step),
    ("Starting a failover election for epoch ", Topic::Step),
    ("Failover auth granted to ", Topic::Step),
    ("Failover auth denied to ", Topic::Step),
    ("Currently unable to failover: ", Topic::Step),
    ("Manual failover requested by ", Topic::Step),
    ("Manual failover user request accepted", Topic::Step),
    ("Forced failover user request accepted", Topic::Step),
    ("Address updated for node ", Topic::Step),
    ("Trying a partial resynchronization ", Topic::Step),
    ("DB loaded from disk", Topic::Step),
    ("DB loaded from append only file", Topic::Step),
];

/// What editors and pagers put where they have cut.
const CUT_MARKS: [&str; 4] = ["...", "…", "$", ">"];

/// The length of a node id, in hexadecimal digits.
const ID_LENGTH: usize = 40;

/// Fewer digits can be a word, or the start of two ids.
const SHORTEST_ID: usize = 8;

/// `None` if the line is whole, or does not matter. `said` is what it seems to say.
pub(super) fn topic(text: &[u8], said: Option<Said>) -> Option<Topic> {
    if said.is_some_and(|said| is_complete(text, said)) {
        return None;
    }
    let unmarked = CUT_MARKS
        .iter()
        .find_map(|mark| text.strip_suffix(mark.as_bytes()));
    let text = unmarked.unwrap_or(text);
    let mut topics = STARTS
        .iter()
        .filter(|(start, _)| {
            start
                .bytes()
                .zip(text)
                .all(|(expected, found)| expected == *found)
        })
        .map(|(_, topic)| *topic);
    let first = topics.next()?;
    Some(if topics.all(|topic| topic == first) {
        first
    } else {
        Topic::Anything
    })
}

/// Whether the text has all the words that `said` depends on.
fn is_complete(text: &[u8], said: Said) -> bool {
    let has = |words: &str| find(text, words.as_bytes()).is_some();
    let has_cut_mark = || CUT_MARKS.iter().any(|mark| text.ends_with(mark.as_bytes()));
    match said {
        Said::State { ok: false } => has(": f"),
        Said::Clears {
            why: FailCleared::ReplicaReachable,
            ..
        } => has("replica is") || has("slave is"),
        Said::WillAsk { .. } | Said::Continues { .. } => has(")"),
        Said::Connects(_) | Said::Moved { .. } => has_port(text) && !has_cut_mark(),
        Said::AsksForVotes { .. } | Said::Grants { .. } => !has_cut_mark(),
        _ => true,
    }
}

/// A port below 1000 is more likely the start of a port.
fn has_port(text: &[u8]) -> bool {
    text.windows(5)
        .any(|part| part[0] == b':' && part[1..].iter().all(u8::is_ascii_digit))
}

/// What a line says after its shortened ids are completed; `None` if more than that is missing.
pub(super) fn read_with_whole_ids(text: &str, known: &mut Known) -> Option<Said> {
    let words: Option<Vec<String>> = text
        .split(' ')
        .map(|word| with_whole_id(word, known))
        .collect();
    let completed = words?.join(" ");
    let said = known.read(completed.as_bytes())?;
    is_complete(completed.as_bytes(), said).then_some(said)
}

/// An id that no line has in full is known by its first digits, and ends in zeros. `None` if several ids fit.
fn with_whole_id(word: &str, known: &Known) -> Option<String> {
    let length = word.bytes().take_while(u8::is_ascii_hexdigit).count();
    if !(SHORTEST_ID..ID_LENGTH).contains(&length) {
        return Some(word.to_owned());
    }
    let padded = format!("{:0<ID_LENGTH$}", &word[..SHORTEST_ID]);
    let start = NodeId::from_hex(padded.as_bytes()).ok()?;
    let mut fitting = known
        .ids
        .iter()
        .filter(|id| id.0.starts_with(&start.0[..SHORTEST_ID / 2]));
    let id = fitting.next().unwrap_or(&start);
    fitting
        .next()
        .is_none()
        .then(|| format!("{id}{}", &word[length..]))
}
