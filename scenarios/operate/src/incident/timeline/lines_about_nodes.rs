//! Sorts the lines of all logs by the node that they say something about.

use std::collections::BTreeSet;

use redrill_node::{FailCleared, FailoverObstacle};
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::{Ending, Said};

use super::masters_of_replicas::Term;
use super::nodes::{Node, Nodes, Sign, Who};
use crate::incident::read::processes::is_of_start;
use crate::incident::read::{Line, Role, Topic};

/// What a line says about a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Clue {
    /// Another node marked it FAIL. `stops_cluster`: the cluster state changed for that reason, so it had slots.
    Marked {
        stops_cluster: bool,
    },
    /// It had stopped the cluster, and the state of that other node was ok again.
    Covered,
    /// A node voted while it had marked only this one FAIL.
    VotedAgainst,
    Cleared(FailCleared),
    /// It got a vote, so it may be a master now.
    Voted,
    /// It has lost its slots.
    Replaced(Who),

    /// Its replica lost the connection.
    Missed,
    /// It refused each connection of its replica, until this line.
    Refuses {
        until: Sign,
    },
    /// It answered its replica.
    Answers,
    /// Its replica tries to take over although no operator has asked for it, and has marked it FAIL in this line.
    Contested {
        mark: Sign,
    },
    /// Its replica became master. That replica had marked it FAIL in this line.
    Succeeded {
        mark: Option<Sign>,
    },

    /// The last words of its process.
    Ends,
    Starts {
        is_first: bool,
    },
    /// Its cluster state became ok, and it is a master.
    Serves,
    IsMaster,
    IsReplica,
    Promoted,
    /// An operator has made it a master without slots.
    Reset,
}

/// A node updates its cluster state before it waits for the next event, ms.
pub(crate) const AT_ONCE_MS: i64 = 20;

/// A replica tries to connect once per second. A master that starts serves no earlier than after this time, ms.
pub(crate) const WRITABLE_DELAY_MS: i64 = 2000;

/// A replica logs each connection that it loses. If it has not, its master was not back between two refusals that are at most
/// this far apart, ms: that master would have to start, wait, serve and end again while the replica does not try.
const UNINTERRUPTED_MS: i64 = 5000;

/// A replica waits at least 500 ms for an election only if it has marked its master FAIL. A manual failover does not wait.
pub(super) const fn implies_mark(said: Said) -> bool {
    matches!(
        said,
        Said::WillAsk {
            delay_ms: 400..,
            ..
        }
    )
}

/// Whether the node-timeout has passed before this line about a master.
pub(crate) const fn is_mark(said: Said) -> bool {
    matches!(said, Said::MarksFailed(_) | Said::HearsFailed { .. }) || implies_mark(said)
}

/// The clues about each node, in the order of time.
pub(crate) fn collect(nodes: &Nodes, terms: &[Term]) -> Vec<Vec<(Sign, Clue)>> {
    let mut clues = vec![Vec::new(); nodes.all.len()];
    // A search for "Marking node" leaves out the marks that others have sent.
    let shows_messages = (nodes.signs()).any(|it| matches!(it.line.said, Said::HearsFailed { .. }));
    for (who, node) in nodes.logged() {
        clues[who].extend(about_itself(node).map(|(line, clue)| (Sign { who, line }, clue)));
        let has_all_marks = shows_messages || node.lines.iter().any(Line::is_routine);
        about_peers(nodes, who, has_all_marks, |peer, line, clue| {
            clues[peer].push((Sign { who, line }, clue))
        });
    }
    for restart in &nodes.new_ids {
        clues[restart.old].push((restart.sign, Clue::Starts { is_first: false }));
    }
    for term in terms {
        if let Some(master) = term.master {
            about_master(nodes, term, master, &mut clues[master]);
        }
    }
    for (who, clues) in clues.iter_mut().enumerate() {
        clues.retain(|(sign, clue)| !is_at_old_address(nodes, who, *sign, *clue));
        clues.sort_by_key(|(sign, _)| sign.at_ms());
    }
    clues
}

/// Whether a replica went on being refused although its master had begun to serve. That says nothing about the master.
fn is_at_old_address(nodes: &Nodes, master: Who, sign: Sign, clue: Clue) -> bool {
    let Clue::Refuses { until } = clue else {
        return false;
    };
    let meanwhile = nodes[master].within(sign.at_ms(), until.at_ms().max(sign.at_ms()));
    let serves = |line: &Line| {
        line.said == Said::State { ok: true } && line.at_ms + WRITABLE_DELAY_MS < until.at_ms()
    };
    meanwhile.iter().any(serves)
}

fn about_itself(node: &Node) -> impl Iterator<Item = (Line, Clue)> {
    let mut last = None;
    // Since when it has called itself a master without serving.
    let mut waits_since_ms = None;
    let mut pid = None;
    node.lines.iter().filter_map(move |line| {
        let is_own = pid == Some(line.pid);
        let clue = match line.said {
            Said::Ends(Ending::KilledForMemory) => return is_own.then_some((*line, Clue::Ends)),
            said if is_of_start(said) && said != Said::Boots => {
                waits_since_ms = Some(line.at_ms + WRITABLE_DELAY_MS * 3 / 4);
                let is_first = pid.is_none();
                Some(
                    last.filter(|it| matches!(it, Clue::Starts { .. }))
                        .unwrap_or(Clue::Starts { is_first }),
                )
            }
            _ if line.role == Role::Child => return None,
            Said::Ends(_) => Some(Clue::Ends),
            Said::Wins | Said::TakesOver => Some(Clue::Promoted),
            Said::Remark(Remark::Reset | Remark::Detached) => Some(Clue::Reset),
            Said::State { ok: true } if line.role != Role::Replica => {
                let has_waited = waits_since_ms.take().is_some_and(|ms| ms <= line.at_ms);
                (has_waited && line.role == Role::Master).then_some(Clue::Serves)
            }
            Said::State { ok: false } if line.role == Role::Master => {
                waits_since_ms = Some(line.at_ms);
                Some(Clue::IsMaster)
            }
            // The lines right after a change of role still have the old role.
            said if (said.is_aside() || matches!(said, Said::Replaces(_)))
                && matches!(last, Some(Clue::Promoted | Clue::Reset)) =>
            {
                None
            }
            _ if line.role == Role::Replica => {
                waits_since_ms = None;
                Some(Clue::IsReplica)
            }
            _ => node.is_master_in(line).then_some(Clue::IsMaster),
        };
        if clue.is_some() {
            pid = Some(line.pid);
        }
        let is_news = last != clue || matches!(line.said, Said::Starts);
        last = clue.or(last);
        Some((*line, clue.filter(|_| is_news)?))
    })
}

fn about_peers(
    nodes: &Nodes,
    who: Who,
    has_all_marks: bool,
    mut found: impl FnMut(Who, Line, Clue),
) {
    let node = &nodes[who];
    let mut marked = BTreeSet::new();
    let mut stoppers = Vec::new();
    let mut is_stopped = false;
    let mut has_unread_mark = false;
    for (index, line) in node.lines.iter().enumerate() {
        has_unread_mark |= line.may_hide(Topic::Mark);
        if line.may_hide(Topic::State) {
            stoppers.clear();
            is_stopped = false;
        }
        let replaced = |old: Option<Who>, new| Some((old?, Clue::Replaced(nodes.with_id(new)?)));
        let about = |id, clue| Some((nodes.with_id(id)?, clue));
        let clue = match line.said {
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => {
                let stops_cluster = has_all_marks && stops_cluster(&node.lines, index);
                stoppers.extend(nodes.with_id(id).filter(|_| stops_cluster));
                marked.extend(nodes.with_id(id));
                about(id, Clue::Marked { stops_cluster })
            }
            Said::State { ok } => {
                is_stopped = !ok;
                if ok {
                    stoppers
                        .drain(..)
                        .for_each(|peer| found(peer, *line, Clue::Covered));
                }
                None
            }
            Said::Clears { id, why } => {
                marked.retain(|peer| Some(*peer) != nodes.with_id(id));
                about(id, Clue::Cleared(why))
            }
            Said::Grants { to, .. } => {
                // A master votes only against a master that it has marked, unless an operator asks for the failover.
                if let Some(peer) = marked.first().filter(|it| {
                    has_all_marks
                        && !has_unread_mark
                        && marked.len() == 1
                        && Some(**it) != nodes.with_id(to)
                }) {
                    found(*peer, *line, Clue::VotedAgainst);
                    stoppers.extend(is_stopped.then_some(*peer));
                }
                about(to, Clue::Voted)
            }
            Said::Replaced { old, new, .. }
            | Said::PeerFollows {
                id: old,
                master: new,
            } => replaced(nodes.with_id(old), new),
            Said::Follows(new) if line.role == Role::Master => replaced(Some(who), new),
            _ => None,
        };
        if let Some((peer, clue)) = clue {
            found(peer, *line, clue);
        }
    }
}

/// Whether the cluster state becomes fail right after this mark, and after no other one.
fn stops_cluster(lines: &[Line], index: usize) -> bool {
    let is_near = |other: &&Line| {
        (other.at_ms - lines[index].at_ms).abs() <= AT_ONCE_MS || other.lacks_time()
    };
    let names_failed = |line: &Line| {
        matches!(line.said, Said::MarksFailed(_) | Said::HearsFailed { .. })
            || line.may_hide(Topic::Mark)
    };
    let is_alone = !lines[..index]
        .iter()
        .rev()
        .take_while(is_near)
        .any(names_failed);
    let mut after = lines[index + 1..].iter().take_while(is_near);
    let next = after
        .find(|it| names_failed(it) || matches!(it.said, Said::State { .. } | Said::Suspects(_)));
    is_alone && next.is_some_and(|it| it.said == Said::State { ok: false })
}

fn about_master(nodes: &Nodes, term: &Term, master: Who, clues: &mut Vec<(Sign, Clue)>) {
    let (who, lines) = (term.replica, &nodes[term.replica].lines);
    let is_master = |id| nodes.with_id(id) == Some(master);
    let (mut mark, mut lost) = (None, None::<Sign>);
    let is_quiet = nodes[who].has_only_warnings;
    let gap_ms = match lines.get(term.lines.start) {
        Some(first) if is_quiet && first.said == Said::LinkLost => UNINTERRUPTED_MS,
        _ => WRITABLE_DELAY_MS,
    };
    // The index in `clues` of the refusals that have not ended.
    let mut refusals: Option<usize> = None;
    for line in &lines[term.lines.start..term.promotion.unwrap_or(term.lines.end)] {
        let sign = Sign { who, line: *line };
        let is_recent = |before: &Sign| line.at_ms - before.at_ms() <= WRITABLE_DELAY_MS;
        match line.said {
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } if is_master(id) => {
                mark = Some(sign)
            }
            Said::Clears { id, .. } if is_master(id) => mark = None,
            _ if line.may_hide(Topic::Mark) => mark = None,
            said if is_quiet && mark.is_none() && implies_mark(said) => {
                mark = Some(sign);
                let stops_cluster = false;
                clues.extend(
                    [
                        Clue::Marked { stops_cluster },
                        Clue::Contested { mark: sign },
                    ]
                    .map(|it| (sign, it)),
                );
            }
            Said::WillAsk { .. }
            | Said::AsksForVotes { .. }
            | Said::Cannot(FailoverObstacle::DataAge | FailoverObstacle::Expired) => {
                clues.extend(mark.map(|mark| (sign, Clue::Contested { mark })))
            }
            Said::LinkLost => {
                (lost, refusals) = (Some(sign), None);
                clues.push((sign, Clue::Missed));
            }
            Said::CannotConnect { is_refused: true } => {
                match refusals.map(|index| &mut clues[index].1) {
                    Some(Clue::Refuses { until }) if line.at_ms - until.at_ms() <= gap_ms => {
                        *until = sign
                    }
                    _ => {
                        refusals = Some(clues.len());
                        clues.push((
                            lost.take().filter(is_recent).unwrap_or(sign),
                            Clue::Refuses { until: sign },
                        ));
                    }
                }
            }
            Said::Answered | Said::Continues { .. } | Said::Copies { .. } | Said::InSync { .. } => {
                (lost, refusals) = (None, None);
                clues.push((sign, Clue::Answers));
            }
            _ => {}
        }
    }
    let sign = |line: &Line| Sign { who, line: *line };
    if let Some(won) = term.promotion {
        clues.push((sign(&lines[won]), Clue::Succeeded { mark }));
    } else if let Some(line) = lines.get(term.lines.end)
        && let Said::Follows(id) = line.said
        && let Some(new) = nodes.with_id(id).filter(|new| *new != master)
    {
        clues.push((sign(line), Clue::Replaced(new)));
    }
}
