//! Which master a replica had. Most of its lines name only an address, or no master at all.
//!
//! We cut its log into terms in which it had one master, and collect for each term whatever names that master.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use redrill_sim::server_lines::words::{History, Id, Said, Text};
use rustc_hash::FxHashMap;

use super::clock_offsets::zones_ms;
use super::lines_about_nodes::{WRITABLE_DELAY_MS, implies_mark};
use super::node_ids_of_logs::identify_if_unambiguous;
use super::nodes::{Node, Nodes, Sign, Who};
use crate::incident::read::processes::is_of_start;
use crate::incident::read::{Input, Line, Role, Topic};

/// A part of the log of a replica in which it had one master.
#[derive(Clone, Debug, Default)]
pub(crate) struct Term {
    pub(crate) replica: Who,
    /// The indices of its lines.
    pub(crate) lines: Range<usize>,
    /// `None`: the logs do not show it.
    pub(crate) master: Option<Who>,
    pub(crate) address: Option<Text>,
    /// The index of the line in which the replica became a master.
    pub(crate) promotion: Option<usize>,
    id: Option<Id>,
    /// A history that the master wrote.
    history: Option<History>,
    /// Its last request to continue a history, unless the master has accepted it.
    request: Option<Line>,
    /// Whether the replica may still have the data of an earlier master.
    is_fresh: bool,
    /// Whether the replica has closed the link itself, which it does to follow another address.
    has_left: bool,
    /// The nodes that it had marked FAIL at its promotion.
    marked: Vec<Id>,
}

/// A replica schedules its election in the first cron after it has marked its master FAIL, ms.
const CRON_MS: i64 = 250;

/// The lines about a promotion follow each other within this time, ms.
const PROMOTION_MS: i64 = 1000;

/// Elections within this time, ms, may be about the same master.
const RIVALS_MS: i64 = 60_000;

/// A master logs its answer to `PSYNC` within this time, ms.
const ANSWER_MS: i64 = 1000;

/// The terms of all replicas. They do not have their [`Term::master`] yet.
pub(super) fn terms(nodes: &Nodes) -> Vec<Term> {
    let of_log = |(who, node): (Who, &Node)| {
        let mut cutter = Cutter::default();
        cutter.term.replica = who;
        for index in 0..node.lines.len() {
            cutter.attempt(&node.lines[index], index);
            if node.has_only_warnings {
                cutter.warning(&node.lines[index], index);
            }
            cutter.line(&node.lines, index);
        }
        cutter.cut(node.lines.len(), false);
        cutter.done
    };
    nodes.logged().flat_map(of_log).collect()
}

#[derive(Default)]
struct Cutter {
    done: Vec<Term>,
    term: Term,
    /// When it marked the nodes that are still FAIL.
    marks: BTreeMap<Id, i64>,
    /// Whether it has scheduled an election since it last reached its master.
    is_candidate: bool,
    /// Until when an operator's request explains an election.
    asked_until_ms: Option<i64>,
    /// The last line about a new address of a node.
    moved: Option<Line>,
    /// When its master last refused a connection, if that may still go on.
    refused_ms: Option<i64>,
    /// Whether it has not synced since its start. Its replication id can then be a random one.
    has_restarted: bool,
    /// The time of the last cut line that may have been a FAIL mark.
    unread_mark_ms: Option<i64>,
}

impl Cutter {
    fn cut(&mut self, index: usize, is_fresh: bool) {
        let next = Term {
            replica: self.term.replica,
            lines: index..index,
            is_fresh,
            ..Term::default()
        };
        self.term.lines.end = index;
        self.done.push(std::mem::replace(&mut self.term, next));
        self.is_candidate = false;
    }

    /// A replica tries to connect each second. If its refusals just stop, a filter has removed what ended them, and that
    /// can be another master.
    fn attempt(&mut self, line: &Line, index: usize) {
        let has_stopped = |ms: &mut i64| line.at_ms - *ms > WRITABLE_DELAY_MS;
        let is_named = self.term.address.is_some() || self.term.id.is_some();
        if self.refused_ms.take_if(has_stopped).is_some() && !is_named {
            self.cut(index, false);
        }
        if line.said == (Said::CannotConnect { is_refused: true }) {
            self.refused_ms = Some(line.at_ms);
        }
    }

    /// Warnings do not say that a replica has reached its master again, or has got another one. So each failure of a master
    /// is a term of its own.
    fn warning(&mut self, line: &Line, index: usize) {
        match line.said {
            Said::LinkLost if line.role == Role::Replica && self.term.promotion.is_none() => {
                self.cut(index, false)
            }
            said if implies_mark(said) && self.refused_ms.is_none() => self.cut(index, false),
            _ => {}
        }
    }

    fn line(&mut self, lines: &[Line], index: usize) {
        let line = &lines[index];
        let is_over = |won: usize| {
            line.at_ms - lines[won].at_ms > PROMOTION_MS || matches!(line.said, Said::Connects(_))
        };
        if self.term.promotion.is_some_and(is_over) {
            self.cut(index, true);
        }
        if line.may_hide(Topic::Role) {
            // The gap may have the time of the line before it, so it belongs to the term of that line.
            self.cut(index + 1, true);
        }
        if line.may_hide(Topic::Mark) {
            self.unread_mark_ms = Some(line.at_ms);
        }
        if line.may_hide(Topic::Step) && !self.marks.is_empty() {
            self.is_candidate = true;
        }
        match line.said {
            said if is_of_start(said) => self.has_restarted = true,
            Said::Follows(id) | Said::Migrates(id) => {
                self.cut(index, true);
                self.term.id = Some(id);
            }
            Said::Connects(address) => {
                let had_master = self.term.history.is_some() || self.term.has_left;
                let is_other = self.term.address.map_or(had_master, |it| it != address);
                if is_other {
                    self.cut(index, true);
                }
                self.term.address = Some(address);
                let moved = self.moved.and_then(|it| moved_to(&it, line));
                self.term.id = self.term.id.or(moved);
            }
            // It has no master for that moment, so the line has the role of one. A new id has begun the next term already.
            said if line.role == Role::Master && (said == Said::LinkLost || line.is_cut()) => {
                self.term.has_left = self.term.id.is_none()
            }
            Said::Copies { history, .. } => self.term.history = Some(history),
            // Later in a term, a new history is that of a successor, which the old master passes on.
            Said::Adopts(history) if self.term.is_fresh && self.term.id.is_some() => {
                self.term.history = Some(history)
            }
            Said::Continues { .. } => self.term.request = Some(*line),
            Said::InSync { full } => {
                self.term.request.take_if(|_| !full);
                self.term.is_fresh = false;
                self.is_candidate = false;
                self.has_restarted = false;
            }
            Said::Renames { .. } if self.has_restarted && self.term.history.is_some() => {}
            Said::Renames { from, .. } if !self.term.is_fresh => self.term.history = Some(from),
            Said::Moved { .. } => self.moved = Some(*line),
            Said::Replaces(id) => self.term.id = Some(id),
            Said::MarksFailed(id) | Said::HearsFailed { id, .. } => {
                self.marks.insert(id, line.at_ms);
            }
            Said::Clears { id, .. } => {
                self.marks.remove(&id);
            }
            Said::Manual(_) => self.asked_until_ms = Some(line.at_ms + 5000),
            Said::WillAsk { .. } => self.schedules(line.at_ms),
            Said::Wins | Said::TakesOver if self.term.promotion.is_none() => {
                self.term.promotion = Some(index);
                self.term.marked = std::mem::take(&mut self.marks).into_keys().collect();
            }
            _ => {}
        }
    }

    /// Only the FAIL mark of its own master makes a replica schedule an election.
    fn schedules(&mut self, at_ms: i64) {
        let is_asked = self
            .asked_until_ms
            .is_some_and(|until_ms| at_ms <= until_ms);
        let has_unread_mark = self.unread_mark_ms.is_some_and(|ms| at_ms - ms <= CRON_MS);
        if std::mem::replace(&mut self.is_candidate, true) || is_asked || has_unread_mark {
            return;
        }
        let mut recent = self.marks.iter().filter(|(_, ms)| at_ms - **ms <= CRON_MS);
        if let (Some((id, _)), None) = (recent.next(), recent.next()) {
            self.term.id.get_or_insert(*id);
        }
    }
}

/// The node whose new address a replica learns in the first line, if it connects to that address in the second.
pub(super) fn moved_to(news: &Line, connects: &Line) -> Option<Id> {
    let Said::Moved { id, address } = news.said else {
        return None;
    };
    // Old servers connect in their next cron of replication.
    (connects.said == Said::Connects(address) && connects.at_ms - news.at_ms <= 1500).then_some(id)
}

/// The log of the master that wrote each history.
pub(super) fn writers(nodes: &Nodes) -> BTreeMap<History, Who> {
    let mut writers = BTreeMap::new();
    for (who, node) in nodes.logged() {
        let mut is_demoted = false;
        for line in &node.lines {
            match line.said {
                Said::Writes(history) | Said::Renames { to: history, .. } => {
                    writers.insert(history, who);
                }
                Said::Follows(_) if line.role == Role::Master => {
                    is_demoted = node.is_master_in(line)
                }
                // A master that becomes a replica asks to continue its own history.
                Said::Continues { history, .. } if is_demoted => {
                    writers.entry(history).or_insert(who);
                    is_demoted = false;
                }
                Said::InSync { .. } | Said::Copies { .. } | Said::Starts => is_demoted = false,
                _ if line.is_cut() => is_demoted = false,
                _ => {}
            }
        }
    }
    writers
}

/// If a term names its master by id and by history, that says whose log has written the history.
pub(super) fn identify(nodes: &mut Nodes, terms: &[Term], writers: &BTreeMap<History, Who>) {
    let pairs = terms
        .iter()
        .filter_map(|term| Some((*writers.get(&term.history?)?, term.id?)));
    identify_if_unambiguous(nodes, &pairs.collect());
}

/// Gives the terms their masters.
pub(super) fn resolve(
    terms: &mut [Term],
    nodes: &Nodes,
    input: &Input,
    writers: &BTreeMap<History, Who>,
) {
    let mut at_address: FxHashMap<&str, BTreeSet<Who>> = FxHashMap::default();
    // Valkey writes the address behind each id.
    for (id, name) in &input.known.names {
        at_address
            .entry(name)
            .or_default()
            .extend(nodes.with_id(*id));
    }
    let address = |term: &Term| Some(&**input.known.texts.get_index(term.address?.into())?);
    let refusals = refusals(nodes);
    for term in terms.iter_mut() {
        let by_history = || {
            writers
                .get(&term.history?)
                .copied()
                .filter(|who| *who != term.replica)
        };
        let by_id = term.id.and_then(|id| nodes.with_id(id));
        term.master = by_id
            .or_else(by_history)
            .or_else(|| refuser(term, &refusals).filter(|_| term.id.is_none()));
        if let Some(address) = address(term) {
            at_address.entry(address).or_default().extend(term.master);
        }
    }
    let successions = successions(nodes);
    for term in terms.iter_mut() {
        let there = address(term).and_then(|address| at_address.get(address));
        let marked: Vec<Who> = term
            .marked
            .iter()
            .filter_map(|id| nodes.with_id(*id))
            .collect();
        term.master = (term.master)
            .or_else(|| only(there?.iter().copied()))
            .or_else(|| {
                only(
                    marked
                        .iter()
                        .copied()
                        .filter(|old| successions.contains(&(*old, term.replica))),
                )
            });
    }
}

/// The lines in which a master refuses to continue a history.
fn refusals(nodes: &Nodes) -> BTreeMap<History, Vec<Sign>> {
    let mut refusals: BTreeMap<History, Vec<Sign>> = BTreeMap::new();
    for sign in nodes.signs() {
        if let Said::AskedFor(history) = sign.line.said {
            refusals.entry(history).or_default().push(sign);
        }
    }
    refusals
}

/// The master that has refused the request of this term at that moment. With a second channel for the full sync, as in
/// Redis 8, the replica does not log the history that it gets instead.
fn refuser(term: &Term, refusals: &BTreeMap<History, Vec<Sign>>) -> Option<Who> {
    let request = term.request?;
    let Said::Continues { history, .. } = request.said else {
        return None;
    };
    let is_answer = |sign: &&Sign| zones_ms(sign.at_ms() - request.at_ms, ANSWER_MS).is_some();
    let answers = refusals.get(&history)?.iter().filter(is_answer);
    let masters: BTreeSet<Who> = answers.map(|sign| sign.who).collect();
    only(masters.into_iter()).filter(|who| *who != term.replica)
}

/// Up to Redis 7.0, elections are warnings, and FAIL marks are not. Such a log proves that a master was down, without its name.
pub(super) fn add_nameless(terms: &mut [Term], nodes: &mut Nodes) {
    for term in terms.iter_mut().filter(|it| it.master.is_none()) {
        let (who, node) = (term.replica, &nodes[term.replica]);
        let mut lines = node.lines[term.lines.clone()].iter();
        let Some(&line) = lines.find(|it| node.has_only_warnings && implies_mark(it.said)) else {
            continue;
        };
        // The winner may be a replica of the same master, which must not count twice.
        let wins = || {
            nodes.within(line.at_ms - RIVALS_MS, line.at_ms + RIVALS_MS, |it| {
                it.said == Said::Wins
            })
        };
        if term.promotion.is_some() || wins().is_empty() {
            term.master = Some(nodes.add_master_in(Sign { who, line }));
        }
    }
}

/// The pairs of an old master and a node that it followed afterwards.
fn successions(nodes: &Nodes) -> BTreeSet<(Who, Who)> {
    let pairs = nodes.signs().filter_map(|sign| match sign.line.said {
        Said::Replaced { old, new, .. } => Some((nodes.with_id(old)?, nodes.with_id(new)?)),
        Said::Follows(new) if sign.line.role == Role::Master => {
            Some((sign.who, nodes.with_id(new)?))
        }
        _ => None,
    });
    pairs.collect()
}

fn only(mut all: impl Iterator<Item = Who>) -> Option<Who> {
    all.next().filter(|_| all.next().is_none())
}
