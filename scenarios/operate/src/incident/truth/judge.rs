//! Compares the conclusions from damaged logs with the truth. All sentences are made from these conclusions.

use std::fmt;
use std::path::Path;

use redrill_sim::server_lines::words::Said;

use super::damage::Given;
use super::troubles::Trouble;
use super::world::{Promotion, State, World};
use crate::incident::read::processes::is_of_start;
use crate::incident::rules::failover_without_crash::{Silence, Suspect};
use crate::incident::rules::quorum_lost::NoQuorum;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Reason;
use crate::incident::timeline::lines_about_nodes::{Clue, is_mark};
use crate::incident::timeline::node_absences::{End, Rank};
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{APART_MS, Down, Episode};
use crate::incident::{IncidentError, Incidents, Knowledge, nodes};

/// How far a time may be from the truth, ms: a message takes time, and a server acts in its next cron.
const SLACK_MS: i64 = 300;

#[derive(Default)]
pub(super) struct Tally {
    incidents: usize,
    statements: usize,
    pub(super) wrong: Vec<String>,
    /// The incidents in which a master that did not serve was replaced. The others count in how many of them the longest such
    /// outage was found, its successor, and its length within a tenth or half a second.
    pub(super) failovers: usize,
    pub(super) shards: usize,
    pub(super) successors: usize,
    pub(super) durations: usize,
    /// The incidents in which the logs have a won election as a warning.
    pub(super) with_warned_elections: usize,
    /// The lengths that include a time in which a master executed writes, although it was marked FAIL.
    served_while_marked: usize,
    /// Of the masters that were replaced although they lived.
    pub(super) suspects: Vec<Option<Suspect>>,
}

impl fmt::Display for Tally {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [shards, successors, durations] = [self.shards, self.successors, self.durations]
            .map(|it| 100 * it / self.failovers.max(1));
        let Self {
            incidents,
            statements,
            failovers,
            served_while_marked,
            ..
        } = self;
        let wrong = self.wrong.len();
        write!(
            out,
            "{incidents:9} {statements:10} {wrong:5} {failovers:10} {shards:4}% {successors:8}% {durations:7}% {served_while_marked:18}"
        )?;
        for wanted in [Some(Suspect::Process), Some(Suspect::Network), None] {
            write!(
                out,
                " {:7}",
                self.suspects
                    .iter()
                    .filter(|suspect| **suspect == wanted)
                    .count()
            )?;
        }
        Ok(())
    }
}

impl Tally {
    pub(super) fn judge(&mut self, world: &World, given: &Given) {
        let folder = tempfile::tempdir().unwrap();
        let main = main_failover(world);
        self.incidents += 1;
        self.failovers += usize::from(main.is_some());
        let mut lines = given.logs.iter().flat_map(|it| &it.lines);
        self.with_warned_elections +=
            usize::from(lines.any(|it| it.1.contains("# Failover election won")));
        let before = self.wrong.len();
        match read(world, given, folder.path()) {
            Ok(incidents) => {
                let analysis = &incidents.analysis;
                let mut judge = Judge {
                    world,
                    given,
                    analysis,
                    tally: self,
                };
                judge.everything();
                main.inspect(|main| judge.count_found(*main));
                // No words may fail for any conclusion.
                let incident = incidents.worst().map_or_else(
                    || incidents.overview(),
                    |index| analysis.explain(Some(index)),
                );
                let first = &incident.explanations[0];
                if given.is_complete
                    && Trouble::of_seed(world.seed).is_some_and(|trouble| {
                        !trouble.is_named_in(first)
                            || incident.diagnostics[0].code != trouble.code()
                    })
                {
                    self.wrong
                        .push(format!("{}: the cause is missing: {first}", given.name));
                }
            }
            Err(IncidentError::NoServer) => {}
            Err(error) => self.wrong.push(format!("{}: {error}", given.name)),
        }
        if let Some(kept) = super::folder().filter(|_| self.wrong.len() > before) {
            let _ = read(world, given, &kept.join(&given.name));
        }
    }
}

fn read(world: &World, given: &Given, folder: &Path) -> Result<Incidents, IncidentError> {
    std::fs::create_dir_all(folder).unwrap();
    let mut paths = Vec::new();
    for log in &given.logs {
        let lines: Vec<&str> = log.lines.iter().map(|it| it.1.as_str()).collect();
        paths.push(folder.join(format!("{}.log", world.header.nodes[log.node].name)));
        std::fs::write(paths.last().unwrap(), lines.join("\n")).unwrap();
    }
    let mut known = Knowledge {
        nodes: given.list.as_ref().map(|list| nodes(list, "list").unwrap()),
        ..Knowledge::default()
    };
    if given.has_config {
        known
            .add_settings(&format!(
                "cluster-node-timeout {}",
                world.header.node_timeout_ms
            ))
            .unwrap();
    }
    Incidents::read(&paths, &known)
}

/// The promotion that ended the longest outage, and the length of that outage.
fn main_failover(world: &World) -> Option<(Promotion, i64)> {
    let with_length = |promotion: &Promotion| {
        let spans = world.spans(promotion.old, |it| it.leads && !it.serves);
        Some((
            *promotion,
            promotion.at_ms - spans.iter().find(|it| it.1 == promotion.at_ms)?.0.max(0),
        ))
    };
    world
        .promotions
        .iter()
        .filter_map(with_length)
        .filter(|it| it.1 >= 1000)
        .max_by_key(|it| it.1)
}

struct Judge<'a> {
    world: &'a World,
    given: &'a Given,
    analysis: &'a Analysis,
    tally: &'a mut Tally,
}

impl Judge<'_> {
    fn true_ms(&self, sign: Sign) -> i64 {
        self.given.logs[usize::from(sign.line.file)].lines[sign.line.number as usize - 1].0
    }

    fn by_id(&self, who: Who) -> Option<usize> {
        let id = self
            .analysis
            .input
            .known
            .ids
            .get_index(self.analysis.nodes[who].id?.into())?;
        // Of a shortened id, only the start is known.
        let mut real = self.world.ids.iter();
        real.find(|(whole, _)| whole.0[..4] == id.0[..4])
            .map(|(_, node)| *node)
    }

    fn real(&self, who: Who) -> Option<usize> {
        if let Some(sign) = self.analysis.nodes[who].master_in {
            let (replica, at_ms) = (self.real(sign.who)?, self.true_ms(sign));
            let is_master = |node: &usize| {
                self.world
                    .was(replica, at_ms, at_ms, |it| it.master == Some(*node))
            };
            return (0..self.world.logs.len()).find(is_master);
        }
        let first = self.analysis.nodes[who].lines.first();
        first
            .map(|it| self.given.logs[usize::from(it.file)].node)
            .or(self.by_id(who))
    }

    fn check(&mut self, is_true: bool, sign: Sign, what: impl FnOnce(&Analysis) -> String) {
        self.tally.statements += 1;
        if !is_true {
            let place = self.analysis.place(&sign.line);
            self.tally.wrong.push(format!(
                "{} {place}: {}",
                self.given.name,
                what(self.analysis)
            ));
        }
    }

    fn everything(&mut self) {
        let analysis = self.analysis;
        self.tally.wrong.extend(
            analysis
                .mixed()
                .map(|mixed| format!("{}: {}", self.given.name, mixed.paragraph().in_drill())),
        );
        for (who, node) in analysis.nodes.logged() {
            let sign = Sign {
                who,
                line: node.lines[0],
            };
            self.check(
                self.by_id(who).is_none_or(|it| Some(it) == self.real(who)),
                sign,
                |_| "the id of this log".into(),
            );
            let left_ms = |who: Who| {
                let node = &analysis.nodes[who];
                self.given.logs[usize::from(node.lines[0].file)].ahead_ms - node.ahead_ms
            };
            let is_right = (left_ms(who) - left_ms(node.clock)).abs() <= SLACK_MS;
            self.check(is_right, sign, |_| {
                format!("its clock is {} ms ahead", node.ahead_ms)
            });
        }
        analysis.nodes.signs().for_each(|sign| self.roles(sign));
        self.obstacles();
        self.new_ids();
        let of_outages = analysis
            .episodes
            .iter()
            .flat_map(|episode| analysis.silences_of(episode));
        for silence in of_outages.chain(analysis.silences_within(i64::MIN, i64::MAX)) {
            self.silence(&silence);
        }
        for episode in &analysis.episodes {
            episode.downs.iter().for_each(|down| self.down(down));
            self.quorum(episode);
            for (from, to) in episode
                .stops
                .iter()
                .filter_map(|it| Some((it.from, it.to?)))
            {
                let (from_ms, to_ms) = (self.true_ms(from) + SLACK_MS, self.true_ms(to) - SLACK_MS);
                let was_ok = from_ms < to_ms
                    && self
                        .world
                        .was(self.real(from.who).unwrap(), from_ms, to_ms, |it| {
                            it.state_ok
                        });
                self.check(!was_ok, from, |_| "the length of this cluster state".into());
            }
        }
    }

    /// A node that could not take over was a replica of that master, and stayed one for a moment.
    fn obstacles(&mut self) {
        let analysis = self.analysis;
        for down in analysis.episodes.iter().flat_map(|episode| &episode.downs) {
            let Some(obstacle) = analysis.obstacle_of(down) else {
                continue;
            };
            let (Some(replica), Some(master)) =
                (self.real(obstacle.replica), self.real(down.absence.who))
            else {
                continue;
            };
            let at_ms = self.true_ms(obstacle.sign) + 50;
            let is_true = self
                .world
                .was(replica, at_ms, at_ms, |state| state.master == Some(master));
            let has_asked_earlier = |own: Sign| {
                let meanwhile = at_ms..self.true_ms(own);
                let mut lines = self.world.logs[replica].iter();
                lines.any(|it| meanwhile.contains(&it.0) && it.1.contains("Starting a failover"))
            };
            let is_true = is_true
                && !matches!(obstacle.reason, Reason::LateMark(own) if has_asked_earlier(own));
            self.check(is_true, obstacle.sign, |analysis| {
                format!("obstacle: {}", analysis.down(down))
            });
        }
    }

    /// The master lived from before its failover until it was back, had the suspected fault, and was away that long.
    fn silence(&mut self, silence: &Silence) {
        let (world, back) = (self.world, silence.back);
        let (node, back_ms) = (self.real(back.who).unwrap(), self.true_ms(back));
        let promotion = world
            .promotions
            .iter()
            .rfind(|promotion| promotion.old == node && promotion.at_ms <= back_ms);
        let replaced_ms = promotion.map_or(back_ms, |promotion| promotion.at_ms);
        // The fault comes before the FAIL mark, and can be over before the election.
        let marks = world.spans(node, |state| state.is_marked);
        let mark = marks.iter().find(|it| (it.0..=it.1).contains(&replaced_ms));
        let from_ms = mark.map_or(replaced_ms, |it| it.0) - world.header.node_timeout_ms;
        let has_fault = |state: State| match silence.suspect {
            Some(Suspect::Process) => state.is_paused,
            Some(Suspect::Network) => state.has_bad_link,
            None => true,
        };
        let least_ms = world.header.node_timeout_ms + silence.beyond_timeout_ms;
        // After a cut, the others hear from it only when TCP tries again.
        let was_cut = world.was(node, from_ms - least_ms, back_ms, |state| {
            state.has_bad_link
        });
        let away = world.spans(node, |state| {
            state.is_paused || state.has_bad_link || was_cut && state.is_marked
        });
        // The reports behind a mark count for two node-timeouts. A longer silence must go on after the mark.
        let reported_ms = match silence.beyond_timeout_ms {
            0 => from_ms - world.header.node_timeout_ms,
            _ => from_ms,
        };
        let is_long = away.iter().any(|(start_ms, end_ms)| {
            *start_ms <= back_ms
                && *end_ms >= reported_ms
                && end_ms - start_ms + SLACK_MS >= least_ms
        });
        for (what, is_true) in [
            (
                "it lived",
                !world.was(node, from_ms, back_ms, |state| state.is_dead),
            ),
            ("the suspect", world.was(node, from_ms, back_ms, has_fault)),
            (
                "the stall",
                self.analysis.stall_in(silence).is_none()
                    || world.was(node, from_ms, back_ms, |state| state.is_paused),
            ),
            ("the length", is_long || !silence.is_proved),
        ] {
            self.check(is_true, back, |_| {
                format!(
                    "{what}: {:?} for {least_ms} ms until {back_ms}, away {away:?}",
                    silence.suspect
                )
            });
        }
        self.tally.suspects.push(silence.suspect);
    }

    fn new_ids(&mut self) {
        for restart in &self.analysis.nodes.new_ids {
            let node = self.real(restart.old);
            let ids = self
                .world
                .ids
                .values()
                .filter(|owner| Some(**owner) == node)
                .count();
            let is_true = ids > 1 && self.by_id(restart.sign.who) == node;
            self.check(is_true, restart.sign, |_| "a restart with a new id".into());
        }
    }

    /// If there is no quorum for certain, at most half of the masters with slots serve.
    fn quorum(&mut self, episode: &Episode) {
        let quorum = self
            .analysis
            .no_quorum(episode.from_ms, episode.to_ms + APART_MS);
        let Some(NoQuorum {
            finding,
            masters_down: Some(sign),
        }) = quorum.filter(|it| it.finding.sentence.starts_with("There was no quorum"))
        else {
            return;
        };
        let at_ms = self.true_ms(sign);
        let count = |is_wanted: &dyn Fn(State) -> bool| {
            let nodes = 0..self.world.logs.len();
            nodes
                .filter(|it| self.world.was(*it, at_ms, at_ms, is_wanted))
                .count()
        };
        let (all, serving) = (
            count(&|it| it.leads && it.has_slots),
            count(&|it| it.leads && it.has_slots && it.serves),
        );
        self.check(2 * serving <= all, sign, |_| finding.sentence);
    }

    /// The course names the master of a replica, and says that a master was replaced.
    fn roles(&mut self, sign: Sign) {
        let (node, at_ms) = (self.real(sign.who).unwrap(), self.true_ms(sign));
        let was = |is_wanted: &dyn Fn(State) -> bool| {
            self.world
                .was(node, at_ms - SLACK_MS, at_ms + SLACK_MS, is_wanted)
        };
        let is_true = match sign.line.said {
            Said::LinkLost
            | Said::CannotConnect { .. }
            | Said::InSync { .. }
            | Said::CopyFailed => {
                let Some(master) = self
                    .analysis
                    .term(sign.who, sign.at_ms())
                    .and_then(|it| it.master)
                    .filter(|who| self.analysis.nodes[*who].master_in.is_none())
                    .and_then(|who| self.real(who))
                else {
                    return;
                };
                was(&|it| it.master == Some(master))
            }
            Said::Follows(_) if self.analysis.nodes[sign.who].is_master_in(&sign.line) => {
                was(&|it| it.master.is_none())
            }
            _ => return,
        };
        self.check(is_true, sign, |analysis| {
            format!("{:?}", analysis.deed(sign))
        });
    }

    /// The longest time in which a master was in such a state, if it fits the start of a proof.
    fn longest_ms(&self, down: &Down, is_down: impl Fn(State) -> bool) -> Option<i64> {
        let node = self.real(down.absence.who)?;
        let mut from_ms = self.true_ms(down.proof.from);
        // A start alone says that it was down when its last process ended. It may have been replaced since then.
        if down.proof.length_ms() == 0 && is_of_start(down.proof.from.line.said) {
            let deaths = self.world.spans(node, |state| state.is_dead);
            let last = deaths.iter().find(|it| (it.1 - from_ms).abs() <= SLACK_MS);
            from_ms = last.map_or(from_ms, |it| it.0);
        }
        // A node may hear of a failure when it is over.
        let may_be_late = is_mark(down.proof.from.line.said);
        let spans = self.world.spans(node, is_down);
        let fitting = spans
            .iter()
            .filter(|it| it.0 <= from_ms + SLACK_MS && (may_be_late || it.1 >= from_ms - SLACK_MS));
        fitting.map(|it| it.1 - it.0.max(0)).max()
    }

    fn down(&mut self, down: &Down) {
        let (absence, from) = (&down.absence, down.proof.from);
        let Some(node) = self.real(absence.who) else {
            return;
        };
        let timeout_ms = if self.analysis.lacks_timeout(down) {
            self.world.header.node_timeout_ms
        } else {
            0
        };
        let is_enough = |ms: Option<i64>| {
            ms.is_some_and(|ms| ms + SLACK_MS >= down.proof.length_ms() + timeout_ms)
        };
        let true_ms = self.longest_ms(down, |it| it.leads && (!it.serves || it.is_marked));
        let is_strict = is_enough(self.longest_ms(down, |it| it.leads && !it.serves));
        self.tally.served_while_marked += usize::from(is_enough(true_ms) && !is_strict);
        self.check(is_enough(true_ms), from, |it| {
            format!("length {true_ms:?}: {}", it.down(down))
        });
        let had_slots = self
            .world
            .was(node, 0, self.true_ms(from) + SLACK_MS, |it| it.has_slots);
        self.check(
            had_slots || absence.rank != Rank::MasterWithSlots,
            from,
            |it| format!("slots: {}", it.down(down)),
        );
        if let Some(end) = absence.end {
            self.check(self.has_ended(down, end), end.sign(), |it| {
                format!("end: {}", it.down(down))
            });
        }
        if let Some(back) = absence.find(|it| it == Clue::Serves) {
            let at_ms = self.true_ms(back);
            let is_back = self
                .world
                .was(node, at_ms, at_ms + SLACK_MS, |it| it.master.is_none());
            self.check(is_back, back, |it| format!("back: {}", it.down(down)));
        }
    }

    fn has_ended(&self, down: &Down, end: End) -> bool {
        let (node, at_ms) = (
            self.real(down.absence.who).unwrap(),
            self.true_ms(end.sign()),
        );
        let promotions = || {
            self.world
                .promotions
                .iter()
                .filter(|it| it.at_ms <= at_ms + SLACK_MS)
        };
        let is_successor = |it: &Promotion| {
            end.successor()
                .and_then(|who| self.real(who))
                .is_none_or(|new| new == it.new)
        };
        match end {
            End::Succeeded(_) => promotions()
                .any(|it| it.old == node && is_successor(it) && it.at_ms >= at_ms - SLACK_MS),
            End::Replaced { .. } => promotions().any(|it| it.old == node && is_successor(it)),
            End::Returned(_) => self
                .world
                .was(node, at_ms - SLACK_MS, at_ms + SLACK_MS, |it| {
                    it.master.is_none()
                }),
        }
    }

    fn count_found(&mut self, (main, length_ms): (Promotion, i64)) {
        let during = main.at_ms - length_ms - SLACK_MS..=main.at_ms + SLACK_MS;
        let downs = self.analysis.episodes.iter().flat_map(|it| &it.downs);
        let is_main = |it: &&Down| {
            self.real(it.absence.who) == Some(main.old)
                && during.contains(&self.true_ms(it.proof.from))
        };
        let downs: Vec<&Down> = downs.filter(is_main).collect();
        let has_successor = downs.iter().any(|it| {
            it.absence
                .end
                .and_then(End::successor)
                .and_then(|who| self.real(who))
                == Some(main.new)
        });
        let is_near = downs
            .iter()
            .any(|it| (length_ms - it.proof.length_ms()).abs() <= 500.max(length_ms / 10));
        self.tally.shards += usize::from(!downs.is_empty());
        self.tally.successors += usize::from(has_successor);
        self.tally.durations += usize::from(is_near);
    }
}
