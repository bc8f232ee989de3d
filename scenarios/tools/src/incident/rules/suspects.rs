//! Answers "why a failover, when nothing died?": the length of a silence, its suspect, and the command that decides.

use redrill_reports::diagnostics::NextStep;

use super::codes;
use super::failover_without_crash::{Silence, Suspect};
use super::finding::{Depth, Finding};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::wording::single_lines::{at_least, length};

pub(crate) const SLOWLOG: &str = "redis-cli -h HOST -p PORT SLOWLOG GET";
const LATENCY: &str = "redis-cli -h HOST -p PORT LATENCY LATEST";
const RECORD: &str = "redrill record --peer OTHER-HOST:PORT";

const UNPROVED: &str = " It may have been silent for the node-timeout. CLUSTER FAILOVER TAKEOVER and the move of its last \
                        slot look the same in its log, but cause no FAIL mark in the logs of other nodes.";

impl Analysis {
    pub(crate) fn finding_of_silence(&self, silence: &Silence) -> Finding {
        let (who, timeout_ms) = (silence.back.who, self.timeout.ms());
        let long = at_least(
            silence.beyond_timeout_ms + timeout_ms.unwrap_or(0),
            timeout_ms.is_none(),
        );
        let script = self.slow_script(silence);
        let suspect = match silence.suspect {
            _ if script.is_some() => "a slow script blocked it",
            Some(Suspect::Process) => "suspect: its process stalled",
            Some(Suspect::Network) => "suspect: its network",
            None => "the logs cannot tell a stall from a network fault",
        };
        let words = if silence.is_proved || script.is_some() {
            format!("was silent{long}; {suspect}")
        } else {
            "was replaced although its process lived".to_owned()
        };
        let mut cause = self.problem(codes::FAILOVER_WITHOUT_CRASH, [who], &words);
        cause.next_steps = match script {
            Some(_) => vec![NextStep::new(
                "Find the script by the name in that line, and make it shorter",
            )],
            None => deciding_steps(self.name(who), silence.suspect),
        };
        let mut downs = self.episodes.iter().flat_map(|episode| &episode.downs);
        if !downs.any(|down| down.absence.who == who) {
            cause.cautions.push(self.unreplicated(who, "its successor"));
        }
        let (reason, sign) = match script {
            Some(_) => (" It had just reported a slow script.".to_owned(), script),
            None => self.reason_for_suspect(silence),
        };
        let sentence = format!(
            "{} did not die: at {}, the same process found that it was replaced.{reason}",
            self.name(who),
            self.time(silence.back)
        );
        Finding::evidence(sentence, sign.into_iter().chain([silence.back]))
            .with_cause(Depth::Trigger, cause)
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

    /// From this line on, a server reads the cluster bus again, and so finds at once that it was replaced.
    fn slow_script(&self, silence: &Silence) -> Option<Sign> {
        let Silence { back, woke, .. } = *silence;
        let mut burst = self.nodes[back.who]
            .within(woke.at_ms(), back.at_ms())
            .iter();
        let line = *burst.find(|line| {
            self.input
                .text(line)
                .to_lowercase()
                .contains("slow script detected")
        })?;
        Some(Sign { line, ..back })
    }
}

fn deciding_steps(name: &str, suspect: Option<Suspect>) -> Vec<NextStep> {
    let record = |when: &str| NextStep {
        when: Some(when.to_owned()),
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
