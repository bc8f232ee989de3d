//! ## failover-without-crash
//!
//! A master was replaced, and later the same process logged that. The other nodes replace a master that does not answer for
//! the node-timeout, whatever the reason is. Its own log gives a suspect:
//!
//! - Its process, if it logged nothing during the failover, and then everything at once. Examples are a slow command, a fork,
//!   an fsync, swapping, a CPU limit and a paused virtual machine.
//! - Its network, if it logged cluster state fail while it was out of contact. So it ran, and reached no majority.
//! - Neither, if the silence was short or lines are missing.
//!
//! redrill names a fork if the master logged its start and its end, and a command if you give the reply to `SLOWLOG GET`, or
//! the address of a node. It must have lasted for the node-timeout, and until the master was missed. Only the name and the key
//! of a command are shown. `SLOWLOG` has UTC; if a command fits only in another time zone, the result names that zone.
//!
//! Otherwise these commands decide it. The first two forget everything in a restart:
//!
//! - `SLOWLOG GET` on the old master shows a slow command, with its time and its client.
//! - `LATENCY LATEST` also shows forks and fsyncs, but only if `latency-monitor-threshold` was set before.
//! - A pause of an idle process from outside appears in neither. `redrill record` measures the pauses and the round trips of
//!   the host, so it shows the next one. Only the metrics of a container show its own CPU limit.

// Both a paused master and one that is cut off log that they were replaced when they are back. The difference is in the
// time before: a master that runs without a network notices that after the node-timeout, and logs cluster state fail. A
// paused one logs nothing, and then everything at once. A slow process or a partial cut can imitate the other kind, so
// the result is only a suspect.

use redrill_node::Config;
use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::{Refusal, Said};
use redrill_sim::succession::{LONGEST_REJOIN_US, rejoin_delay_us};

use super::codes;
use super::rule_result::{Depth, Finding};
use super::stall_causes::{INSTEAD_OF_SAVE, tuning_step};
use crate::incident::read::processes::is_of_start;
use crate::incident::read::{CONTAINER_PIDS, Hint, Line, Role, Topic};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::clock_offsets::MESSAGE_MS;
use crate::incident::timeline::lines_about_nodes::is_mark;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::{Node, Sign};
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::timeline::stalls::{LEAST_MS, SECOND_MS, Stall};
use crate::incident::wording::names_and_times::{at_least, length};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Silence {
    /// The old master logs that it was replaced.
    pub(crate) back: Sign,
    /// The first of the lines that it wrote at once then.
    pub(crate) woke: Sign,
    /// Its last line before those.
    pub(crate) before: Option<Sign>,
    /// Its cluster state became fail, and was not ok again before `back`.
    pub(crate) stop: Option<Sign>,
    /// The first FAIL mark, if its time can be compared with the others.
    pub(crate) mark: Option<Sign>,
    /// Whether a line shows that it was out of contact. Otherwise an operator may have replaced it.
    pub(crate) is_proved: bool,
    /// `None`: the logs fit both.
    pub(crate) suspect: Option<Suspect>,
    /// By this line, it had been silent for the node-timeout.
    pub(crate) timed_out: Option<Sign>,
    /// It was silent at least for this time after that, ms.
    pub(crate) beyond_timeout_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Suspect {
    Process,
    Network,
}

/// A command that leaves a line in the log of the master. Unlike a [`Stall`], it has no known length.
struct Blocker {
    title: &'static str,
    reason: &'static str,
    remedy: &'static str,
}

const SLOW_SCRIPT: Blocker = Blocker {
    title: "a slow script blocked it",
    reason: " It had just reported a slow script.",
    remedy: "Find the script by the name in that line, and make it shorter",
};

const SAVE: Blocker = Blocker {
    title: "suspect: it saved its data in the foreground",
    reason: " Its main process had just finished a snapshot, as after SAVE or FLUSHALL.",
    remedy: INSTEAD_OF_SAVE,
};

/// A process that wakes up handles what has arrived within this time, ms.
const BURST_MS: i64 = 500;

/// Lines within this time, ms, are from a few turns of the event loop.
const AT_ONCE_MS: i64 = 20;

/// A master that runs learns of its successor, or notices that it is alone, within about this time of the failover, ms.
const NOTICES_MS: i64 = 1000;

/// After a pause, a node has new links within this time, ms.
const RECONNECTS_MS: i64 = 5000;

/// Without a FAIL mark, a start so shortly before may be the reason for the failover, ms.
const RESTART_MS: i64 = 60_000;

/// A master without a known id that is back later than this, ms, is not counted to an outage.
const RETURNS_MS: i64 = 300_000;

fn is_replaced(line: &Line) -> bool {
    matches!(line.said, Said::Follows(_)) && line.role == Role::Master
}

/// Its own replica has asked for its vote. In a manual failover, it would have granted it.
fn refuses_successor(line: &Line, back: Sign) -> bool {
    matches!(line.said, Said::Refuses { to, why: Refusal::MasterIsUp, .. } if back.line.said == Said::Follows(to))
}

pub(super) const SLOWLOG: &str = "redis-cli -h HOST -p PORT SLOWLOG GET";

const LATENCY: &str = "redis-cli -h HOST -p PORT LATENCY LATEST";

const RECORD: &str = "redrill record --peer OTHER-HOST:PORT";

const UNPROVED: &str = " It may have been silent for the node-timeout. CLUSTER FAILOVER TAKEOVER and the move of its last \
                        slot look the same in its log, but cause no FAIL mark in the logs of other nodes.";

impl Analysis {
    pub(crate) fn silences_of(&self, episode: &Episode) -> Vec<Silence> {
        let mut all: Vec<Silence> = episode
            .longest_downs()
            .into_iter()
            .filter_map(|down| self.silence_of(down))
            .collect();
        let others = self.silences_near(episode).into_iter();
        all.extend(others.filter(|silence| self.belongs_to(silence, episode)));
        all
    }

    /// That of another master soon after. Its own log can be the only sign of it, and then it makes no episode.
    pub(crate) fn silence_beside(&self, episode: &Episode) -> Option<Silence> {
        self.silences_near(episode).into_iter().find(|silence| {
            let has_forked = silence
                .before
                .is_some_and(|before| before.line.hint == Some(Hint::Forks));
            let mut downs = episode.downs.iter();
            (silence.is_proved || has_forked)
                && !self.belongs_to(silence, episode)
                && downs.all(|down| down.absence.who != silence.back.who)
        })
    }

    fn silences_near(&self, episode: &Episode) -> Vec<Silence> {
        let next = self
            .episodes
            .iter()
            .find(|next| next.from_ms > episode.from_ms && !next.downs.is_empty());
        let to_ms = next
            .map_or(i64::MAX, |next| next.from_ms)
            .min(episode.to_ms + RETURNS_MS);
        self.silences_within(episode.from_ms, to_ms)
    }

    /// A log that lacks its start has no node id, so no line says that it is that of a master that was down.
    fn belongs_to(&self, silence: &Silence, episode: &Episode) -> bool {
        let who = silence.back.who;
        let lacks_log = |down: &Down| {
            self.nodes[down.absence.who].lines.is_empty() && !down.absence.has_ended()
        };
        let may_be_down = self.nodes[who].id.is_none()
            && episode.downs.iter().any(lacks_log)
            && silence
                .before
                .is_none_or(|before| before.at_ms() <= episode.to_ms);
        let has_stopped = silence.is_proved
            && episode
                .stops
                .iter()
                .any(|stop| Some(stop.from) == silence.stop);
        (may_be_down || has_stopped) && episode.downs.iter().all(|down| down.absence.who != who)
    }

    /// Those that the log of the old master shows by itself.
    pub(crate) fn silences_within(&self, from_ms: i64, to_ms: i64) -> Vec<Silence> {
        let replaced = self.nodes.within(from_ms, to_ms, is_replaced);
        replaced
            .into_iter()
            .filter_map(|back| self.silence(back, None))
            .collect()
    }

    pub(super) fn silence_of(&self, down: &Down) -> Option<Silence> {
        let (absence, who) = (&down.absence, down.absence.who);
        let was_replaced = matches!(absence.end?, End::Succeeded(_) | End::Replaced { .. });
        let mark = absence
            .mark()
            .filter(|_| was_replaced && !absence.has_ended())?;
        let mut later = self.nodes[who].within(mark.at_ms(), i64::MAX).iter();
        let line = *later
            .find(|line| is_replaced(line) || line.role == Role::Replica)
            .filter(|line| is_replaced(line))?;
        self.silence(Sign { who, line }, Some(down))
    }

    fn silence(&self, back: Sign, down: Option<&Down>) -> Option<Silence> {
        let sign = |line: &Line| Sign {
            line: *line,
            ..back
        };
        let is_comparable = |other: &Sign| self.agrees_on_return(*other, back);
        let term = self.lines_as_master(back);
        let (burst, earlier) =
            term.split_at(term.partition_point(|line| back.at_ms() - line.at_ms <= BURST_MS));
        let last_state = term
            .iter()
            .find(|line| matches!(line.said, Said::State { .. }));
        let mut silence = Silence {
            back,
            woke: burst.last().map_or(back, sign),
            before: earlier.first().map(sign),
            stop: last_state
                .filter(|line| line.said == Said::State { ok: false })
                .map(sign),
            mark: down
                .and_then(|down| down.absence.mark())
                .filter(is_comparable),
            is_proved: false,
            suspect: None,
            timed_out: None,
            beyond_timeout_ms: 0,
        };
        let was_alone = silence.stop.is_some_and(|stop| self.is_alone_at(stop));
        silence.is_proved =
            down.is_some() || was_alone || burst.iter().any(|line| refuses_successor(line, back));
        let mut recent = term
            .iter()
            .take_while(|line| back.at_ms() - line.at_ms <= RECONNECTS_MS);
        let was_asked = recent.any(|line| match line.said {
            Said::Grants { to, .. } => back.line.said == Said::Follows(to) && down.is_none(),
            said => matches!(said, Said::ManualAskedBy(_) | Said::ClosesSlot(_)),
        });
        // A master that wakes from a pause can mark its healthy successor FAIL, and take its slots back at once.
        let just_now = self.nodes[back.who].within(back.at_ms() - RECONNECTS_MS, back.at_ms());
        let is_new = just_now.iter().any(|line| line.said == Said::Wins);
        if was_asked || is_new || !self.has_survived(&silence, &term) {
            return None;
        }
        Some(self.with_suspect_and_length(silence, burst, down))
    }

    fn with_suspect_and_length(
        &self,
        mut silence: Silence,
        burst: &[Line],
        down: Option<&Down>,
    ) -> Silence {
        let is_comparable = |other: &Sign| self.agrees_on_return(*other, silence.back);
        let won = down.and_then(|down| match down.absence.end? {
            End::Succeeded(won) if down.absence.back().is_none() => Some(won).filter(is_comparable),
            _ => None,
        });
        silence.suspect = self
            .suspect(&silence, burst, won)
            .filter(|_| silence.is_proved);
        let woke_ms = silence.woke.at_ms();
        // A master that is back before the promotion learns of it at once. Its FAIL mark outlasts its silence.
        let is_late = won.is_some_and(|won| woke_ms - won.at_ms() > BURST_MS);
        let (from, to_ms) = match silence.suspect {
            Some(Suspect::Process) => (silence.mark, Some(woke_ms)),
            Some(Suspect::Network) if is_late => (silence.mark.or(silence.stop), Some(woke_ms)),
            // Its cluster state was still fail, which outlasts the cut too.
            Some(Suspect::Network) => (
                silence.mark.or(silence.stop),
                Some(woke_ms - self.longest_rejoin_ms()),
            ),
            None => (silence.mark, is_late.then_some(woke_ms)),
        };
        if let Some((from, to_ms)) = from.zip(to_ms) {
            silence.timed_out = Some(from);
            silence.beyond_timeout_ms = (to_ms - from.at_ms()).max(0);
        }
        silence
    }

    fn longest_rejoin_ms(&self) -> i64 {
        let timeout_us = self
            .timeout
            .ms()
            .map(|ms| ms.cast_unsigned().saturating_mul(1000));
        (timeout_us.map_or(LONGEST_REJOIN_US, rejoin_delay_us) / 1000).cast_signed()
    }

    /// Whether the time of `other` can be compared with that of `back`. A paused node shares few events with other logs,
    /// but they clear its FAIL mark when it is back.
    fn agrees_on_return(&self, other: Sign, back: Sign) -> bool {
        let (node, clock) = (&self.nodes[back.who], self.nodes[other.who].clock);
        let clears =
            |line: &Line| matches!(line.said, Said::Clears { id, .. } if Some(id) == node.id);
        node.clock == clock
            || self
                .nodes
                .within(back.at_ms() - MESSAGE_MS, back.at_ms() + MESSAGE_MS, clears)
                .iter()
                .any(|sign| self.nodes[sign.who].clock == clock)
    }

    /// The lines of this process before `back`, since it started or became master. The last one comes first.
    fn lines_as_master(&self, back: Sign) -> Vec<Line> {
        let lines = self.nodes[back.who]
            .within(i64::MIN, back.at_ms())
            .iter()
            .rev();
        lines
            .skip_while(|line| **line != back.line)
            .skip(1)
            .take_while(|line| !is_of_start(line.said) && line.role != Role::Replica)
            .filter(|line| line.role == Role::Master && line.pid == back.line.pid)
            .copied()
            .collect()
    }

    /// Whether the failure of no other node explains this cluster state.
    fn is_alone_at(&self, stop: Sign) -> bool {
        let before = self.nodes[stop.who].within(stop.at_ms() - BURST_MS, stop.at_ms());
        !before
            .iter()
            .any(|line| is_mark(line.said) || line.is_cut())
    }

    /// Whether its process may not have run for a node-timeout at this time.
    fn is_too_young(&self, node: &Node, at_ms: i64) -> bool {
        let mut earlier = node.within(i64::MIN, at_ms).iter().rev();
        let Some(start) = earlier.find(|line| is_of_start(line.said)) else {
            return false;
        };
        // Most logs that begin with a start are of a new cluster, which nobody has reported yet.
        let is_restart = earlier.any(|line| matches!(line.said, Said::State { .. }));
        let assumed_ms = if is_restart {
            RESTART_MS
        } else {
            RECONNECTS_MS
        };
        at_ms - start.at_ms < self.timeout.ms().unwrap_or(assumed_ms)
    }

    /// The same process id does not prove it in a container, and a filter may have removed the lines of a start.
    fn has_survived(&self, silence: &Silence, term: &[Line]) -> bool {
        let (node, back) = (&self.nodes[silence.back.who], silence.back);
        let since_ms = silence
            .mark
            .map_or(silence.stop.unwrap_or(back).at_ms(), |mark| mark.at_ms());
        let has_served = term.iter().any(|line| {
            line.said == Said::State { ok: true } && line.at_ms < since_ms - NOTICES_MS
        });
        // Without a mark or a stop, we do not know when it began to be silent.
        // After a restart, old reports can bring a FAIL mark, although the new process has always answered.
        let from_ms = if has_served
            && silence.mark.or(silence.stop).is_some()
            && !self.is_too_young(node, since_ms)
        {
            since_ms
        } else {
            since_ms - RESTART_MS
        };
        let lines = node.within(from_ms, back.at_ms()).iter();
        let mut meanwhile = lines.take_while(|line| **line != back.line);
        // A new history of replication shows a start whose lines are cut off.
        if meanwhile.any(|line| {
            is_of_start(line.said)
                || line.is_cut()
                || matches!(line.said, Said::Ends(_) | Said::Writes(_))
        }) {
            return false;
        }
        // The state of a new process is fail from the start. It can have a replica again, but loses it only after its vote.
        let mut on_waking = term
            .iter()
            .rev()
            .skip_while(|line| line.at_ms < silence.woke.at_ms())
            .take_while(|line| !refuses_successor(line, back));
        let remembers = silence
            .stop
            .is_some_and(|stop| stop.at_ms() >= silence.woke.at_ms())
            || on_waking.any(|line| matches!(line.said, Said::ReplicaLost(_)));
        let would_show_start = back.line.pid >= CONTAINER_PIDS
            || node
                .lines
                .iter()
                .any(|line| is_of_start(line.said) || line.hint == Some(Hint::Forks));
        // The lines of its return do not show that this process ran before.
        let ran_before =
            silence.before.is_some() && term.last().is_some_and(|first| first.at_ms <= since_ms);
        remembers || would_show_start && ran_before
    }

    fn suspect(&self, silence: &Silence, burst: &[Line], won: Option<Sign>) -> Option<Suspect> {
        let woke_ms = silence.woke.at_ms();
        let replaced_ms = silence
            .mark
            .map(|mark| won.map_or(mark.at_ms() + NOTICES_MS, |won| won.at_ms()));
        if let Some(stop) = silence.stop.filter(|stop| stop.at_ms() < woke_ms) {
            let ran = woke_ms - stop.at_ms() >= RECONNECTS_MS
                || replaced_ms.is_some_and(|ms| stop.at_ms() <= ms);
            // A state that was fail long before the mark has another reason.
            let is_related = silence.mark.is_none_or(|mark| {
                mark.at_ms() - stop.at_ms() <= self.timeout.ms().unwrap_or(RECONNECTS_MS * 2)
            });
            return (ran && is_related && self.is_alone_at(stop)).then_some(Suspect::Network);
        }
        let would_show_stop = self.would_show_stop(silence.back);
        let before_ms = silence.before?.at_ms();
        let is_late = match silence.mark.zip(replaced_ms) {
            Some((mark, replaced_ms)) => {
                before_ms < mark.at_ms() && woke_ms - replaced_ms >= NOTICES_MS
            }
            None => {
                // It reads the request for its vote after the promotion has closed the replication link.
                let mut before_request = burst
                    .iter()
                    .skip_while(|line| !refuses_successor(line, silence.back));
                let reads_late =
                    before_request.any(|line| matches!(line.said, Said::ReplicaLost(_)));
                // A cut that heals just after the master has noticed it gives the same lines, but not at once.
                let stops_on_waking = (silence.stop)
                    .is_some_and(|stop| silence.back.at_ms() - stop.at_ms() <= AT_ONCE_MS);
                woke_ms - before_ms >= self.timeout.ms().unwrap_or(NOTICES_MS)
                    && (reads_late || stops_on_waking)
            }
        };
        (would_show_stop && is_late).then_some(Suspect::Process)
    }

    /// Whether its log would show it if its cluster state had become fail before `back`.
    fn would_show_stop(&self, back: Sign) -> bool {
        let is_state = |line: &Line| matches!(line.said, Said::State { .. });
        let node = &self.nodes[back.who];
        let earlier = node.within(i64::MIN, back.at_ms() - BURST_MS).iter();
        let mut since_last_state = earlier.rev().take_while(|line| !is_state(line));
        let mut all = node.lines.iter();
        all.any(|line| is_state(line) || line.said == Said::SaveDone)
            && !since_last_state.any(|line| line.may_hide(Topic::State))
    }

    /// A master that has noticed its isolation was not blocked, and a short stall does not explain a long silence.
    pub(crate) fn stall_in(&self, silence: &Silence) -> Option<Stall<'_>> {
        if silence.suspect == Some(Suspect::Network) {
            return None;
        }
        let missed_ms = silence.mark.unwrap_or(silence.woke).at_ms();
        let silent_ms = self.timeout.ms().unwrap_or(LEAST_MS) + silence.beyond_timeout_ms;
        self.stall_at(silence.back.who, missed_ms)
            .filter(|stall| stall.took_ms + SECOND_MS >= silent_ms)
    }

    pub(crate) fn finding_of_silence(&self, silence: &Silence) -> Finding {
        let who = silence.back.who;
        let (mut cause, reason, signs) = match self.stall_in(silence) {
            Some(stall) => {
                let cause = self.cause_of_stall(codes::FAILOVER_WITHOUT_CRASH, who, &stall);
                let (reason, signs) = self.stall_evidence(who, &stall);
                (cause, format!(" {reason}"), signs)
            }
            None => self.by_own_log(silence),
        };
        let mut downs = self.episodes.iter().flat_map(|episode| &episode.downs);
        if !downs.any(|down| down.absence.who == who) {
            cause
                .cautions
                .push(self.unreplicated(who, "its successor").into());
        }
        let sentence = format!(
            "{} did not die: at {}, the same process found that it was replaced.{reason}",
            self.name(who),
            self.time(silence.back)
        );
        Finding::evidence(sentence, signs.into_iter().chain([silence.back]))
            .with_cause(Depth::Trigger, cause)
    }

    /// The cause, the sentences that show it, and their line.
    fn by_own_log(&self, silence: &Silence) -> (Diagnostic, String, Vec<Sign>) {
        let (who, timeout_ms) = (silence.back.who, self.timeout.ms());
        let long = at_least(
            silence.beyond_timeout_ms + timeout_ms.unwrap_or(0),
            timeout_ms.is_none(),
        );
        let blocker = self.blocker(silence);
        let suspect = match (blocker, silence.suspect) {
            (Some((blocker, _)), _) => blocker.title,
            (None, Some(Suspect::Process)) => "suspect: its process stalled",
            (None, Some(Suspect::Network)) => "suspect: its network",
            (None, None) => "the logs cannot tell a stall from a network fault",
        };
        let words = if silence.is_proved || blocker.is_some() {
            format!("was silent{long}; {suspect}")
        } else {
            "was replaced although its process lived".to_owned()
        };
        let mut cause = self.problem(codes::FAILOVER_WITHOUT_CRASH, [who], &words);
        cause.next_steps = match blocker {
            Some((blocker, _)) => vec![NextStep::new(blocker.remedy)],
            None => deciding_steps(self.name(who), silence.suspect),
        };
        if silence.is_proved {
            cause.next_steps.push(tuning_for_silence(
                silence,
                self.first_sign_ms(silence),
                timeout_ms,
            ));
        }
        let (reason, sign) = match blocker {
            Some((blocker, sign)) => (blocker.reason.to_owned(), Some(sign)),
            None => self.reason_for_suspect(silence),
        };
        (cause, reason, Vec::from_iter(sign))
    }

    /// Without a quorum, the FAIL mark comes long after the nodes have stopped.
    fn first_sign_ms(&self, silence: &Silence) -> Option<i64> {
        let mark_ms = silence.mark?.at_ms();
        let mut episodes = self.episodes.iter();
        let own = episodes.find(|episode| (episode.from_ms..=episode.to_ms).contains(&mark_ms));
        let stops = own.into_iter().flat_map(|episode| &episode.stops);
        let during = stops.filter(|stop| {
            stop.to
                .is_none_or(|to| to.at_ms() >= mark_ms - RECONNECTS_MS)
        });
        let since_ms = silence.before.map_or(i64::MIN, |before| before.at_ms());
        let starts_ms = during.map(|stop| stop.from.at_ms());
        Some(
            starts_ms
                .filter(|ms| *ms > since_ms)
                .fold(mark_ms, i64::min),
        )
    }

    fn reason_for_suspect(&self, silence: &Silence) -> (String, Option<Sign>) {
        let earlier = |sign: Sign| length(silence.woke.at_ms() - sign.at_ms());
        match (silence.suspect, silence.before, silence.stop) {
            (Some(Suspect::Process), Some(before), _) => (
                format!(
                    " It had logged nothing for {}. A master that runs without a network logs cluster state fail in that time.",
                    earlier(before)
                ),
                Some(before),
            ),
            (Some(Suspect::Network), _, Some(stop)) => (
                format!(
                    " It ran while it was out of contact: it logged cluster state fail {} earlier.",
                    earlier(stop)
                ),
                Some(stop),
            ),
            _ if !silence.is_proved => (UNPROVED.to_owned(), None),
            _ => (String::new(), None),
        }
    }

    /// After such a line, a server reads the cluster bus again, and so finds at once that it was replaced.
    fn blocker(&self, silence: &Silence) -> Option<(&'static Blocker, Sign)> {
        let Silence { back, woke, .. } = *silence;
        let mut burst = self.nodes[back.who]
            .within(woke.at_ms(), back.at_ms())
            .iter();
        burst.find_map(|line| {
            let blocker = if self
                .input
                .text(line)
                .to_lowercase()
                .contains("slow script detected")
            {
                &SLOW_SCRIPT
            } else if line.said == Said::Saved
                && *line == woke.line
                && silence.suspect != Some(Suspect::Network)
            {
                &SAVE
            } else {
                return None;
            };
            Some((
                blocker,
                Sign {
                    line: *line,
                    ..back
                },
            ))
        })
    }
}

fn deciding_steps(name: &str, suspect: Option<Suspect>) -> Vec<NextStep> {
    let record = |when: &str| NextStep {
        when: Some(when.into()),
        ..NextStep::new("record the pauses and round trips of its host until it happens again")
            .command(RECORD)
    };
    if suspect == Some(Suspect::Network) {
        let action =
            format!("Check the firewall and the network of {name}, also for the cluster bus port");
        return vec![NextStep::new(action), record("that shows nothing")];
    }
    let action = format!(
        "Before {name} restarts, ask it for a slow command, fork or fsync at that time. LATENCY needs \
         latency-monitor-threshold"
    );
    vec![
        NextStep::new(action).command(SLOWLOG).command(LATENCY),
        record("both show nothing"),
    ]
}

/// With the lower bound of the pause, `tune` would clear the timeout that has just failed. So it gets a generous estimate.
fn tuning_for_silence(
    silence: &Silence,
    first_sign_ms: Option<i64>,
    timeout_ms: Option<i64>,
) -> NextStep {
    let default_ms = (Config::default().node_timeout_us() / 1000).cast_signed();
    let woke_ms = silence.woke.at_ms();
    let first_sign_ms = first_sign_ms.or(silence.timed_out.map(|sign| sign.at_ms()));
    let marked_ms = first_sign_ms.map_or(0, |ms| woke_ms - ms);
    // A ping is due each half timeout, and the timeout counts from it.
    let mut pause_ms = marked_ms.max(0) + timeout_ms.unwrap_or(default_ms) * 3 / 2;
    if silence.suspect == Some(Suspect::Process)
        && let Some(before) = silence.before
    {
        pause_ms = pause_ms.min(woke_ms - before.at_ms());
    }
    let which = match timeout_ms {
        Some(_) => "for it. This time is an estimate from the logs",
        None => "for it. This time assumes the default node-timeout; --config gives yours",
    };
    tuning_step(which, pause_ms)
}
