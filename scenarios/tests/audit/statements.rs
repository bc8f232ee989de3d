//! Each figure and each name in an event of a story is that of the log. A time without a rule here is a contradiction too.

use redrill_node::Fact;
use redrill_reports::measures::{StoryEvent, StoryEventKind as Kind};
use redrill_sim::trace::{Event, PauseKind, ProcessChange};

use crate::run::Run;
use crate::sentences::{self, Statement};
use crate::span::{ROUNDING_MS, Span, at_most, same};

/// One sentence tells the same about several masters if it comes within this time.
const TOGETHER_MS: f64 = 2000.0;

pub(crate) fn check(run: &Run) {
    for story in run.stories() {
        story
            .events
            .iter()
            .for_each(|event| check_event(run, event));
        let end = story.events.iter().rfind(|event| event.kind == Kind::End);
        let outages = story
            .outages
            .iter()
            .map(|index| &run.result.outages[*index]);
        let is_over = outages.clone().all(|outage| !outage.is_open);
        let last_ms = story.events.last().map_or(0.0, |event| event.at_ms);
        // A promotion says that its winner serves.
        let is_told = outages
            .clone()
            .all(|outage| outage.span().to <= last_ms + 1000.0);
        require!(
            run,
            !is_over || is_told,
            "a story ends before its outage",
            end,
            story.to_string()
        );
    }
}

fn check_event(run: &Run, event: &StoryEvent) {
    let is_quote = sentences::statement(&event.text) == Some(Statement::Quote);
    for sentence in event
        .text
        .split(". ")
        .take(if is_quote { 1 } else { usize::MAX })
    {
        let names = sentences::names(sentence).into_iter();
        let said = Said {
            run,
            event,
            sentence,
            nodes: names.filter_map(|name| run.log.node(name)).collect(),
            times: sentences::times(sentence),
        };
        said.check();
    }
}

struct Said<'r> {
    run: &'r Run,
    event: &'r StoryEvent,
    sentence: &'r str,
    /// In the order of the sentence.
    nodes: Vec<u16>,
    times: Vec<Span>,
}

impl Said<'_> {
    fn check(&self) {
        let (fits, kind) = match sentences::statement(self.sentence) {
            Some(statement) => (
                self.is_true(statement),
                &*format!("untrue in a story: {statement:?}").leak(),
            ),
            None => (self.times.is_empty(), "a figure of a story has no check"),
        };
        require!(self.run, fits, kind, self.event.at_ms, self.sentence);
    }

    fn is_true(&self, statement: Statement) -> bool {
        let (run, log, at) = (self.run, &self.run.log, self.event.at_ms);
        let state = log.state(at + ROUNDING_MS);
        let each = |holds: &dyn Fn(u16) -> bool| self.nodes.iter().all(|node| holds(*node));
        let timeouts = run.case.timeouts_ms();
        match statement {
            Statement::Quote => self.has_number_of_its_step(),
            Statement::Hit => self.is_hit(),
            Statement::Paused(pause) => {
                let kinds = if pause == PauseKind::Sigstop { vec![pause, PauseKind::DebugSleep] } else { vec![pause] };
                kinds.into_iter().filter_map(|pause| self.pause(pause)).any(|span| match self.times[..] {
                    [time] => time.contains(span.length()),
                    _ => at_most(log.drill().to, span.to),
                })
            }
            Statement::Detection => self.is_marked(self.nodes[0], at) && self.has_waited(),
            Statement::MarkedFail => self.nodes.iter().any(|node| self.is_marked(*node, at)) && each(&|node| self.is_marked(node, at + TOGETHER_MS)),
            Statement::Starts => each(&|node| self.changes(node).any(|(when, change)| same(when, at) && change == ProcessChange::Started)),
            Statement::WritesLate => {
                let mut writes = log.operations.iter().filter(|each| each.is_write && each.is_ok() && each.is_kept != Some(true) && each.node == Some(self.nodes[0]));
                writes.any(|write| self.times[0].contains(write.span.to - at)) || self.times[0].to < 2.0
            }
            Statement::Won => each(&|node| log.wins.iter().any(|win| win.new == node && at_most(win.at, at))) && log.wins.iter().any(|win| same(win.at, at) && self.nodes.contains(&win.new)),
            Statement::Replicates => run.facts_of(self.nodes[0]).any(|(when, fact)| {
                same(when, at) && matches!(fact, Fact::Role { replica_of: Some(id), .. } if log.node_with(*id) == self.nodes[1])
            }),
            Statement::Runs => each(&|node| {
                let stops = log.times(|state| state.stopped.contains(&node));
                stops.iter().any(|stop| at_most(stop.to, at)) && !state.replica_of.contains_key(&node)
            }),
            Statement::StartsAlone => self.changes(self.nodes[0]).any(|(when, change)| same(when, at) && change == ProcessChange::Started) && state.is_disturbed(self.nodes[1]),
            Statement::AnswersClusterDown => each(&|node| self.is_down(node)),
            Statement::IsEmpty => each(&|node| {
                let mut earlier = run.facts_of(node).filter(|(when, _)| at_most(*when, at));
                matches!(earlier.rfind(|(_, fact)| matches!(fact, Fact::Keyspace { .. })), Some((_, Fact::Keyspace { version: 0, .. })))
            }),
            Statement::Detached => {
                let replica = self.nodes[0];
                let cuts = log.times(|state| state.replica_of.get(&replica).is_some_and(|master| !state.reaches(replica, *master)));
                cuts.iter().any(|cut| cut.contains(at) && self.times[0].contains(at - cut.from))
            }
            Statement::Lags => self.words_of_fault().and_then(|words| sentences::time(&words.replace('+', ""))).is_some_and(|delay| delay.touches(self.times[0])),
            Statement::RejoinDelay => [timeouts.start(), timeouts.end()].iter().any(|ms| self.times[0].contains(ms.min(5000.0))),
            Statement::ElectionRetry => self.times[0].touches(Span::new((4.0 * timeouts.start()).max(4000.0), (4.0 * timeouts.end()).max(4000.0))) || run.case.has("cluster-node-timeout = "),
            Statement::Disconnected => self.was_disconnected(),
            Statement::SlowVoter => run.case.to_string().split("cluster-node-timeout").skip(1).any(|rest| {
                let digits = rest.split(|letter: char| !letter.is_ascii_digit()).find(|word| !word.is_empty());
                digits.is_some_and(|ms| self.times[0].contains(ms.parse().unwrap()))
            }),
            Statement::Quorum => sentences::quorum(self.sentence).is_none_or(|[needed, voters]| needed == voters / 2 + 1 && voters <= run.trace.header.nodes.len()),
            Statement::AllServe => run.result.outages.iter().all(|outage| !(at_most(outage.from_ms, at) && at + ROUNDING_MS < outage.span().to)),
        }
    }

    fn words_of_fault(&self) -> Option<String> {
        match &self.run.trace.records[self.event.line - 2].event {
            Event::FaultBegan { targets, .. } => Some(targets.words.in_drill()),
            _ => None,
        }
    }

    fn has_number_of_its_step(&self) -> bool {
        let (Event::FaultBegan { step, .. } | Event::FaultEnded { step }) =
            self.run.trace.records[self.event.line - 2].event
        else {
            return true;
        };
        let number = self
            .sentence
            .strip_prefix("Step ")
            .and_then(|rest| rest.split([':', ' ']).next()?.parse::<usize>().ok());
        number.is_none_or(|number| {
            if self.run.has_other_step_numbers() {
                number <= self.run.case.to_string().matches("[[step]]").count()
            } else {
                number == usize::from(step) + 1
            }
        })
    }

    fn is_hit(&self) -> bool {
        let mut faults = self
            .run
            .log
            .faults
            .iter()
            .filter(|fault| same(fault.at, self.event.at_ms));
        let is_all = |hit: &[u16]| {
            hit.len() == self.nodes.len()
                || hit.len() > 4
                || hit.len() == self.run.trace.header.nodes.len()
        };
        let has_length = sentences::sleep_ms(self.sentence).is_none_or(|ms| {
            self.nodes.is_empty()
                || self
                    .pauses(PauseKind::DebugSleep)
                    .iter()
                    .any(|span| (span.length() - ms).abs() < 1.0)
        });
        has_length
            && faults.any(|fault| {
                is_all(&fault.nodes) && self.nodes.iter().all(|node| fault.nodes.contains(node))
            })
    }

    fn changes(&self, wanted: u16) -> impl Iterator<Item = (f64, ProcessChange)> {
        self.run
            .trace
            .records
            .iter()
            .filter_map(move |record| match record.event {
                Event::Process { node, change } if node == wanted => {
                    Some((self.run.ms(record.at_us), change))
                }
                _ => None,
            })
    }

    /// Of the first node. One that follows another at once continues it.
    fn pauses(&self, wanted: PauseKind) -> Vec<Span> {
        let mut all: Vec<Span> = Vec::new();
        for (at, change) in self.changes(self.nodes[0]) {
            match (all.last_mut(), change == ProcessChange::Stalled(wanted)) {
                (Some(last), true) if last.to >= at => last.to = f64::INFINITY,
                (_, true) => all.push(Span::new(at, f64::INFINITY)),
                (Some(last), false) => last.to = last.to.min(at),
                (None, false) => {}
            }
        }
        all
    }

    /// The whole one that begins with the event.
    fn pause(&self, wanted: PauseKind) -> Option<Span> {
        self.pauses(wanted)
            .into_iter()
            .find(|span| same(span.from, self.event.at_ms))
    }

    /// By its last word about that. Of several nodes, by one a moment before or after. A node that starts is down until it says otherwise.
    fn is_down(&self, node: u16) -> bool {
        let at = self.event.at_ms;
        let states = self
            .run
            .facts_of(node)
            .filter_map(|(when, fact)| match fact {
                Fact::ClusterState { ok, .. } => Some((when, *ok)),
                Fact::Started { .. } => Some((when, false)),
                _ => None,
            });
        let states: Vec<(f64, bool)> = states.collect();
        let last = states.iter().rfind(|(when, _)| at_most(*when, at));
        last.is_some_and(|(_, ok)| !ok)
            || self.nodes.len() > 1
                && states
                    .iter()
                    .any(|(when, ok)| !ok && (when - at).abs() <= TOGETHER_MS)
    }

    fn is_marked(&self, master: u16, by_ms: f64) -> bool {
        let is_mark = |fact: &Fact| matches!(fact, Fact::MarkedFailing { node, .. } if self.run.log.node_with(*node) == master);
        (0..self.run.trace.header.nodes.len() as u16).any(|observer| {
            self.run
                .facts_of(observer)
                .any(|(at, fact)| at_most(at, by_ms) && is_mark(fact))
        })
    }

    /// Both times together lead back to a change of a process or of the network.
    fn has_waited(&self) -> bool {
        let [timeout, rest] = self.times[..] else {
            return false;
        };
        let (timeouts, timeout_ms) = (
            self.run.case.timeouts_ms(),
            timeout.from.midpoint(timeout.to),
        );
        let start = Span::new(
            self.event.at_ms - timeout_ms - rest.to,
            self.event.at_ms - timeout_ms - rest.from,
        );
        (timeouts.contains(&timeout_ms) || self.run.case.has("cluster-node-timeout = "))
            && self.run.log.has_change_in(start)
    }

    /// Since the replica lost its link or its contact, and no longer than until the event.
    fn was_disconnected(&self) -> bool {
        let replica = self.nodes[0];
        let lost = self
            .run
            .facts_of(replica)
            .filter(|(_, fact)| matches!(fact, Fact::MasterLinkLost))
            .map(|(at, _)| at);
        let cuts = self.run.log.times(|state| state.is_disturbed(replica));
        let mut starts = lost.chain(cuts.iter().map(|cut| cut.from));
        starts.any(|from| at_most(from + self.times[0].from, self.event.at_ms))
    }
}

#[test]
fn a_wrong_figure_or_name_in_a_story_is_a_contradiction() {
    let drill = "config.cluster-node-timeout = 1000\nconfig.save = '3600 1'\ndata.size = '1GB'\nduration = '9s'\n\
                 step = [{ at = '1s', crash = 'm1', restart-after = '100ms' }]";
    for (right, wrong) in [
        ("loads its data for 4", "loads its data for 2"),
        ("1 s of cluster-node-timeout", "2 s of cluster-node-timeout"),
        ("r1 wins", "r2 wins"),
        ("replica of r1", "replica of r2"),
        ("m1 is killed", "m2 is killed"),
        ("All shards serve again", "That took 3 s"),
    ] {
        let run = Run::new(&crate::case::Case::written(drill));
        let events = &run.stories()[0].events;
        let mut event = events
            .iter()
            .find(|event| event.text.contains(right))
            .unwrap_or_else(|| panic!("{right}: {}", run.outcome))
            .clone();
        event.text = event.text.replace(right, wrong);
        check_event(&run, &event);
        assert_eq!(run.into_contradictions().len(), 1, "{wrong}");
    }
}
