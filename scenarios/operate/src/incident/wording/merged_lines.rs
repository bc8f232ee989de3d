//! Turns lines into statements. What several nodes say at once, or one node again and again, is one statement.

use litemap::LiteMap;
use redrill_sim::server_lines::words::Said;
use rustc_hash::FxHashMap;

use super::single_lines::{Deed, Weight};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::saves_and_syncs::{Notable, What};

/// What one or more nodes did.
#[derive(Clone, Debug)]
pub(crate) struct Statement {
    pub(crate) deed: Deed,
    /// The first line of each node that did it.
    pub(crate) signs: Vec<Sign>,
    /// The last line, if one node did it several times or a second line belongs to it.
    pub(crate) last: Option<Sign>,
    count: usize,
    /// `None` if a single line says it.
    pub(crate) concluded: Option<What>,
}

/// Nodes that say the same within this time, ms, say it about the same event.
const TOGETHER_MS: i64 = 300;

/// A node that says the same within this time, ms, repeats itself.
const REPEATED_MS: i64 = 60_000;

impl Statement {
    pub(crate) fn new(sign: Sign, deed: Deed) -> Self {
        Self {
            deed,
            signs: vec![sign],
            last: None,
            count: 1,
            concluded: None,
        }
    }

    /// Counts a later line that says the same.
    pub(crate) fn add(&mut self, sign: Sign) {
        if self.signs.iter().all(|it| it.who != sign.who) {
            self.signs.push(sign);
        }
        (self.last, self.count) = (Some(sign), self.count + 1);
    }

    pub(crate) fn at_ms(&self) -> i64 {
        self.signs[0].at_ms()
    }

    pub(crate) fn said(&self) -> Said {
        self.signs[0].line.said
    }

    pub(crate) fn nodes(&self) -> Vec<Who> {
        self.signs.iter().map(|sign| sign.who).collect()
    }

    /// What follows from several lines is true only from the last one on.
    pub(crate) fn is_before(&self, at_ms: i64) -> bool {
        self.at_ms() < at_ms && !(self.concluded.is_some() && self.last_ms() >= at_ms)
    }

    /// Whether a sentence about new node ids or about these obstacles says the same.
    pub(crate) fn is_covered_by(&self, obstacles: &[Obstacle]) -> bool {
        let sign = self.signs[0];
        matches!(sign.line.said, Said::Is { .. })
            || obstacles.iter().any(|obstacle| obstacle.sign == sign)
    }

    fn last_ms(&self) -> i64 {
        self.last.unwrap_or(self.signs[0]).at_ms()
    }

    /// Takes a line that says the same, if it belongs here.
    fn takes(&mut self, sign: Sign) -> bool {
        let is_alone = self.signs.len() == 1 && self.signs[0].who == sign.who;
        let is_new = self.count == 1 && self.signs.iter().all(|it| it.who != sign.who);
        if !repeats(sign.line.said) && is_new && sign.at_ms() - self.at_ms() <= TOGETHER_MS {
            self.signs.push(sign);
        } else if repeats(sign.line.said)
            && is_alone
            && sign.at_ms() - self.last_ms() <= REPEATED_MS
        {
            self.add(sign);
        } else {
            return false;
        }
        true
    }
}

/// Whether a node may write this again and again. Otherwise several nodes may write it at once.
const fn repeats(said: Said) -> bool {
    matches!(
        said,
        Said::CannotConnect { .. }
            | Said::CannotAuthenticate
            | Said::Cannot(_)
            | Said::CannotSave
            | Said::DiskIsSlow
            | Said::ManualAskedBy(_)
            | Said::ManualTimedOut
            | Said::BacklogTooSmall
            | Said::ReplicaTooFarBehind
            | Said::CopyFailed
            | Said::OpensSlot { .. }
            | Said::ClosesSlot(_)
            | Said::Ends(_)
            | Said::Remark(_)
    )
}

impl Analysis {
    /// The statements of a time, in the order of time. `least` is the lowest weight that is wanted at a time.
    pub(crate) fn statements(
        &self,
        from_ms: i64,
        to_ms: i64,
        least: impl Fn(i64) -> Option<Weight>,
    ) -> Vec<Statement> {
        let mut all: Vec<Statement> = Vec::new();
        let mut latest: FxHashMap<(String, Option<Who>), usize> = FxHashMap::default();
        let mut last_state: LiteMap<Who, usize> = LiteMap::new();
        let is_wanted =
            |sign: Sign, deed: &Deed| least(sign.at_ms()).is_some_and(|least| deed.weight >= least);
        for sign in self.nodes.within(from_ms, to_ms, |line| {
            least(line.at_ms).is_some() && has_deed(line.said)
        }) {
            let Some(deed) = self.deed(sign).filter(|deed| is_wanted(sign, deed)) else {
                continue;
            };
            // A reshard moves thousands of slots, which is one statement.
            let words = match sign.line.said {
                _ if is_of_slot(sign) => "slots".to_owned(),
                Said::Remark(remark) => format!("{remark:?}"),
                _ => deed.words.clone(),
            };
            let index = latest
                .entry((words, repeats(sign.line.said).then_some(sign.who)))
                .or_insert(all.len());
            // The state of a node can change twice in a millisecond, and the order says what it is now.
            let is_state = matches!(sign.line.said, Said::State { .. });
            let keeps_order = !is_state || last_state.get(&sign.who) <= Some(&*index);
            if !(keeps_order && all.get_mut(*index).is_some_and(|it| it.takes(sign))) {
                *index = all.len();
                all.push(Statement::new(sign, deed));
            }
            if is_state {
                last_state.insert(sign.who, *index);
            }
        }
        let concluded = |it: &Notable| Statement {
            last: it.other,
            concluded: Some(it.what),
            ..Statement::new(it.sign, self.notable_deed(it))
        };
        let is_within = |it: &&Notable| {
            it.sign.at_ms() <= to_ms
                && it.other.unwrap_or(it.sign).at_ms().max(it.sign.at_ms()) >= from_ms
        };
        let notables = self.notables.iter().filter(is_within).map(concluded);
        all.extend(notables.filter(|it| {
            it.signs
                .iter()
                .chain(&it.last)
                .any(|sign| is_wanted(*sign, &it.deed))
        }));
        all.sort_by_key(Statement::at_ms);
        all
    }

    pub(crate) fn timed(&self, statement: &Statement) -> String {
        format!(
            "At {}, {}.",
            self.time(statement.signs[0]),
            self.sentence(statement)
        )
    }

    pub(crate) fn sentence(&self, statement: &Statement) -> String {
        let names = self.names(statement.signs.iter().map(|it| it.who));
        let words = &statement.deed.words;
        match statement.last.filter(|_| statement.count > 1) {
            None => format!("{names} {words}"),
            Some(last) => match self
                .deed(last)
                .filter(|it| is_of_slot(last) && it.words != *words)
            {
                Some(deed) => format!(
                    "{names} {words}, and in the last of {} such steps, at {}, {}",
                    statement.count,
                    self.time(last),
                    deed.words
                ),
                None => format!(
                    "{names} {words} ({} times, until {})",
                    statement.count,
                    self.time(last)
                ),
            },
        }
    }
}

/// Saves the work for the lines of which a long log has most.
const fn has_deed(said: Said) -> bool {
    !matches!(
        said,
        Said::Other | Said::Connects(_) | Said::Saved | Said::SaveDone
    )
}

const fn is_of_slot(sign: Sign) -> bool {
    matches!(sign.line.said, Said::OpensSlot { .. } | Said::ClosesSlot(_))
}
