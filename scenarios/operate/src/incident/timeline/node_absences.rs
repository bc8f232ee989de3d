//! Finds when each node was down, and which node served its slots afterwards.

use std::collections::BTreeSet;

use redrill_node::FailCleared;
use redrill_sim::server_lines::words::Said;

use super::lines_about_nodes::Clue;
use super::nodes::{Node, Nodes, Sign, Who};
use super::outage_lengths::CLOCKS_MS;
use crate::incident::read::Role;

/// A time in which a node did not run, did not answer, or was marked FAIL.
#[derive(Clone, Debug)]
pub(crate) struct Absence {
    pub(crate) who: Who,
    /// What is known about it. The first one shows that the node was away.
    pub(crate) clues: Vec<(Sign, Clue)>,
    pub(crate) rank: Rank,
    /// `None`: the logs do not show it.
    pub(crate) end: Option<End>,
}

/// What the logs prove about the role of the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Rank {
    /// It may have been a replica.
    Unknown,
    Master,
    MasterWithSlots,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum End {
    /// The writer of this line became master.
    Succeeded(Sign),
    /// It had lost its slots by the time of this line.
    Replaced { by: Option<Who>, sign: Sign },
    /// It was back by the time of this line, in its old role.
    Returned(Sign),
}

/// What is known about the role of a node at some time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Standing {
    #[default]
    Unknown,
    Master,
    /// It has lost its slots, but may not know it.
    Deposed,
    Replica,
}

/// Lines of different nodes about one event are within this time, ms.
const TOGETHER_MS: i64 = 3000;

impl End {
    pub(crate) const fn sign(self) -> Sign {
        match self {
            Self::Succeeded(sign) | Self::Replaced { sign, .. } | Self::Returned(sign) => sign,
        }
    }

    pub(crate) const fn successor(self) -> Option<Who> {
        match self {
            Self::Succeeded(sign) => Some(sign.who),
            Self::Replaced { by, .. } => by,
            Self::Returned(_) => None,
        }
    }
}

impl Absence {
    pub(crate) fn first(&self) -> Sign {
        self.clues[0].0
    }

    /// The first line that gives such a clue.
    pub(crate) fn find(&self, is_wanted: impl Fn(Clue) -> bool) -> Option<Sign> {
        self.clues.iter().find(|it| is_wanted(it.1)).map(|it| it.0)
    }

    pub(crate) fn mark(&self) -> Option<Sign> {
        self.find(|it| matches!(it, Clue::Marked { .. }))
    }

    pub(crate) fn mark_of(&self, marker: Who) -> Option<Sign> {
        let mut marks = self
            .clues
            .iter()
            .filter(|it| matches!(it.1, Clue::Marked { .. }));
        marks.find(|it| it.0.who == marker).map(|it| it.0)
    }

    /// The first line that shows that it ran and answered again, even if it was replaced later.
    pub(crate) fn back(&self) -> Option<Sign> {
        self.find(|it| matches!(it, Clue::Answers | Clue::Serves))
    }

    /// The first line that shows that its process had ended, unless it was marked FAIL before.
    pub(crate) fn process_end(&self) -> Option<Sign> {
        let ended = self.find(|it| matches!(it, Clue::Ends | Clue::Refuses { .. }));
        ended.filter(|it| self.mark().is_none_or(|mark| it.at_ms() < mark.at_ms()))
    }

    /// Whether a line shows that its slots had a master again.
    pub(crate) fn is_covered(&self) -> bool {
        self.find(|it| it == Clue::Covered).is_some()
    }

    /// Whether its server came back as another node, and no line shows that its slots got a master.
    pub(crate) fn is_gone(&self) -> bool {
        let mut clues = self.clues.iter();
        let has_new_id =
            clues.any(|(sign, clue)| matches!(clue, Clue::Starts { .. }) && sign.who != self.who);
        has_new_id && self.end.is_none() && !self.is_covered()
    }

    /// Whether its process had ended.
    pub(crate) fn has_ended(&self) -> bool {
        self.find(|it| matches!(it, Clue::Ends | Clue::Starts { .. } | Clue::Refuses { .. }))
            .is_some()
    }

    /// The time of the last line that belongs to the outage. The node itself may be away for much longer.
    pub(crate) fn over_ms(&self) -> i64 {
        let covered = self.find(|it| it == Clue::Covered);
        let still_away = self.clues.iter().map(|(sign, clue)| match clue {
            Clue::Refuses { until } => until.at_ms(),
            Clue::Contested { .. } | Clue::Answers | Clue::Serves => sign.at_ms(),
            _ => self.first().at_ms(),
        });
        let end = match self.end {
            Some(End::Succeeded(sign) | End::Returned(sign)) => Some(sign),
            _ => covered,
        };
        let last_ms = end.map_or_else(|| still_away.max().unwrap_or(0), |it| it.at_ms());
        last_ms.max(self.mark().unwrap_or(self.first()).at_ms())
    }
}

/// The absences of a node, from the clues about it.
pub(crate) fn find(nodes: &Nodes, who: Who, clues: &[(Sign, Clue)]) -> Vec<Absence> {
    let mut finder = Finder {
        who,
        ..Finder::default()
    };
    for (sign, clue) in clues {
        finder.clue(*sign, *clue);
    }
    finder.close(None);
    // A master that returns without slots can follow any other one.
    for absence in &mut finder.done {
        let from_ms = absence.first().at_ms();
        if let Some(End::Replaced { by, sign }) = &mut absence.end {
            by.take_if(|new| match &nodes[*new] {
                new if new.clock == nodes[sign.who].clock => {
                    was_master_throughout(new, from_ms, sign.at_ms())
                }
                new => is_master_in_whole_log(new),
            });
        }
    }
    finder.done
}

fn was_master_throughout(node: &Node, from_ms: i64, to_ms: i64) -> bool {
    let mut since = node.within(i64::MIN, to_ms).iter().rev();
    let last_sign = since
        .find(|line| line.role == Role::Replica || line.at_ms < from_ms && node.is_master_in(line));
    last_sign.is_some_and(|line| line.role == Role::Master)
}

fn is_master_in_whole_log(node: &Node) -> bool {
    node.lines.iter().all(|line| line.role != Role::Replica)
        && node.lines.iter().any(|line| node.is_master_in(line))
}

#[derive(Default)]
struct Finder {
    who: Who,
    done: Vec<Absence>,
    open: Option<Absence>,
    standing: Standing,
    /// The nodes that have marked it FAIL since the last absence began.
    markers: BTreeSet<Who>,
    /// The last time that a replica lost its connection, if it has not reached it since.
    missed: Option<Sign>,
    /// When it was first seen again in the open absence.
    back_ms: Option<i64>,
    /// When it last began to refuse a replica.
    refused_ms: Option<i64>,
}

impl Finder {
    fn clue(&mut self, sign: Sign, clue: Clue) {
        let may_be_master = matches!(self.standing, Standing::Unknown | Standing::Master);
        if matches!(clue, Clue::Refuses { .. }) {
            self.refused_ms = Some(sign.at_ms());
        }
        match clue {
            Clue::Marked { stops_cluster } => self.marked(sign, stops_cluster),
            Clue::Refuses { .. } | Clue::Ends | Clue::Starts { .. } => {
                if self.back_ms.is_some() {
                    self.close(None);
                }
                if may_be_master
                    || self.standing == Standing::Replica && sign.who == self.who
                    || self.open.is_some()
                {
                    self.add(sign, clue);
                }
            }
            Clue::Missed => self.missed = self.missed.or(Some(sign)),
            Clue::VotedAgainst => self.note(sign, clue, Rank::Unknown),
            Clue::Covered if !self.markers.contains(&sign.who) => {}
            Clue::Covered | Clue::Contested { .. } => self.note(sign, clue, Rank::MasterWithSlots),
            Clue::Serves if self.has_just_refused(sign) => self.standing = Standing::Master,
            Clue::Answers | Clue::Serves => self.answers(sign, clue),
            Clue::Cleared(why) => self.cleared(sign, why),
            Clue::Replaced(by) => self.replaced(sign, by),
            Clue::Succeeded { mark } => self.succeeded(sign, mark),
            Clue::Promoted => {
                self.close(None);
                self.standing = Standing::Master;
            }
            Clue::Reset => self.standing = Standing::Deposed,
            Clue::Voted if !may_be_master => self.standing = Standing::Unknown,
            Clue::IsMaster if self.standing != Standing::Deposed => {
                self.standing = Standing::Master
            }
            Clue::IsReplica => {
                if self.open.as_ref().is_some_and(|it| it.mark().is_none()) {
                    self.close(None);
                }
                self.standing = Standing::Replica;
            }
            Clue::Voted | Clue::IsMaster => {}
        }
    }

    /// Adds a clue that shows that the node is away.
    fn add(&mut self, sign: Sign, clue: Clue) {
        if self.open.is_none() {
            self.markers.clear();
        }
        let is_master = self.standing == Standing::Master;
        let open = self.open.get_or_insert_with(|| Absence {
            who: self.who,
            clues: Vec::new(),
            rank: if is_master {
                Rank::Master
            } else {
                Rank::Unknown
            },
            end: None,
        });
        open.clues.push((sign, clue));
        open.clues
            .extend(self.missed.take().map(|sign| (sign, Clue::Missed)));
    }

    /// Adds a clue that matters only while the node is away.
    fn note(&mut self, sign: Sign, clue: Clue, rank: Rank) {
        if let Some(open) = &mut self.open {
            open.clues.push((sign, clue));
            open.rank = open.rank.max(rank);
        }
    }

    fn close(&mut self, end: Option<End>) {
        self.back_ms = None;
        if let Some(open) = self.open.take() {
            let served = open.find(|it| it == Clue::Serves).map(End::Returned);
            self.done.push(Absence {
                end: end.or(served),
                ..open
            });
        }
    }

    fn marked(&mut self, sign: Sign, stops_cluster: bool) {
        // A node marks another one again only after it has cleared the mark, even if that line is missing.
        let is_again = self.markers.contains(&sign.who);
        if is_again
            || self
                .back_ms
                .is_some_and(|ms| sign.at_ms() > ms + TOGETHER_MS)
        {
            self.close(None);
        }
        // A node that was paused or cut off hears of a failure when it is long over.
        let is_over = |last: &Absence| last.end.is_some() && last.mark().is_some();
        let is_echo = self.open.is_none() && !is_again && self.done.last().is_some_and(is_over);
        let is_recent = |last: &Absence| {
            last.end
                .is_some_and(|end| sign.at_ms() - end.sign().at_ms() <= TOGETHER_MS)
        };
        let has_no_slots = matches!(self.standing, Standing::Deposed | Standing::Replica);
        if !is_echo || !has_no_slots && !self.done.last().is_some_and(is_recent) {
            self.add(sign, Clue::Marked { stops_cluster });
        }
        self.markers.insert(sign.who);
        if let Some(open) = self.open.as_mut().filter(|_| stops_cluster) {
            open.rank = Rank::MasterWithSlots;
        }
    }

    /// A process cannot start and serve that soon. So it served first, and only the clocks of two logs say otherwise.
    fn has_just_refused(&self, sign: Sign) -> bool {
        self.refused_ms
            .is_some_and(|ms| sign.at_ms() - ms <= CLOCKS_MS)
    }

    fn answers(&mut self, sign: Sign, clue: Clue) {
        let serves = clue == Clue::Serves && self.standing != Standing::Deposed;
        self.missed = None;
        if serves {
            self.standing = Standing::Master;
        }
        if self.open.is_some() && (serves || self.back_ms.is_none()) {
            self.back_ms.get_or_insert(sign.at_ms());
            self.note(
                sign,
                clue,
                if serves { Rank::Master } else { Rank::Unknown },
            );
        }
        // As long as it is marked FAIL, a replica can still replace it.
        if serves && self.open.as_ref().is_some_and(|it| it.mark().is_none()) {
            self.close(None);
        }
    }

    fn cleared(&mut self, sign: Sign, why: FailCleared) {
        let Some(open) = self.open.as_mut().filter(|it| it.mark().is_some()) else {
            return;
        };
        open.clues.push((sign, Clue::Cleared(why)));
        if why == FailCleared::MasterWithoutSlots
            && open.find(|it| it == Clue::VotedAgainst).is_some()
        {
            open.rank = Rank::MasterWithSlots;
        }
        let (end, standing) = match (why, open.rank) {
            (FailCleared::NobodyServesItsSlots, _) => {
                open.rank = Rank::MasterWithSlots;
                (End::Returned(sign), Standing::Master)
            }
            (_, Rank::MasterWithSlots) => (End::Replaced { by: None, sign }, Standing::Deposed),
            (_, _) => {
                open.rank = Rank::Unknown;
                (End::Returned(sign), Standing::Replica)
            }
        };
        self.close(Some(end));
        self.standing = standing;
    }

    fn replaced(&mut self, sign: Sign, new: Who) {
        let by = Some(new);
        // That node has known it as a master since it marked it.
        if matches!(sign.line.said, Said::Replaced { .. })
            && self.markers.contains(&sign.who)
            && self.standing == Standing::Unknown
        {
            self.note(sign, Clue::Replaced(new), Rank::Master);
        }
        if self.open.as_ref().is_some_and(|it| it.rank > Rank::Unknown) {
            self.close(Some(End::Replaced { by, sign }));
        } else if let Some(Some(End::Replaced {
            by: known @ None,
            sign: before,
        })) = self.done.last_mut().map(|it| &mut it.end)
            && sign.at_ms() - before.at_ms() <= TOGETHER_MS
        {
            (*known, *before) = (by, sign);
        }
        if self.standing != Standing::Replica {
            self.standing = Standing::Deposed;
        }
    }

    fn succeeded(&mut self, sign: Sign, mark: Option<Sign>) {
        // By another clock, the news of the promotion can be earlier than the promotion.
        let has_mark = |last: &mut Absence| {
            let is_news = matches!(last.end, Some(End::Replaced { by, .. }) if by.is_none_or(|by| by == sign.who));
            is_news && last.clues.iter().any(|it| Some(it.0) == mark)
        };
        if self.open.is_none() {
            self.open = self.done.pop_if(has_mark);
        }
        if let Some(mark) = mark.filter(|_| self.open.is_none()) {
            self.add(
                mark,
                Clue::Marked {
                    stops_cluster: false,
                },
            );
        }
        let rank = if sign.line.said == Said::Wins {
            Rank::MasterWithSlots
        } else {
            Rank::Master
        };
        self.note(sign, Clue::Succeeded { mark }, rank);
        self.close(Some(End::Succeeded(sign)));
        (self.standing, self.missed) = (Standing::Deposed, None);
    }
}
