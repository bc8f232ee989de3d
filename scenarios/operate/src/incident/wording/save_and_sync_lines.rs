//! Words for what follows from several lines about saves, forks and syncs.

use redrill_reports::text::counted;
use redrill_sim::server_lines::words::Said;

use super::names_and_times::length;
use super::single_lines::Deed;
use super::single_lines::Weight::{Dire, Grave, Leading};
use crate::incident::read::{Hint, Role};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::saves_and_syncs::{Notable, What};

impl Analysis {
    pub(super) fn notable_deed(&self, notable: &Notable) -> Deed {
        let Notable { sign, other, what } = *notable;
        let apart = other.map(|other| length((other.at_ms() - sign.at_ms()).abs()));
        let until = |what: &str| match &apart {
            Some(apart) => format!("until {what} worked again, {apart} later"),
            None => format!(
                "until {what} works again. The logs do not show that, and end {} later",
                length(self.span_ms().1 - sign.at_ms())
            ),
        };
        let apart = apart.as_deref().unwrap_or_default();
        let words = match what {
            What::EmptyCopy => format!(
                "replaced all its data with a copy of 0 keys from {}",
                self.master_in_words(sign)
            ),
            What::WinsWithoutData { is_copying: true } => {
                "won with replication offset 0, before its full copy had finished. So it took over without the data of its \
                 master, except for what it had before that copy"
                    .to_owned()
            }
            What::WinsWithoutData { .. } => {
                "won with replication offset 0, so it may have taken over without the data of its master".to_owned()
            }
            What::WinsAfterMigration => format!(
                "won {apart} after it had migrated from another shard, and no line shows a sync in between. Copy the files of the \
                 old master before you start it: they may have the only copy of its keys"
            ),
            What::Silence => format!(
                "had finished a background save, but noticed that only {apart} later. It checks ten times per second, so it or \
                 its child process did not run for up to that time"
            ),
            What::SilenceAfterFork => format!(
                "started a child process{}. Its next line came {apart} later{}",
                self.quote(sign),
                self.copy_on_write(sign).unwrap_or_default()
            ),
            What::SaveFails => format!("failed in a background save{}{}", self.quote(sign), self.misconf(sign, &until("a save"))),
            What::AofFails => format!(
                "could not write its append-only file{}. A master then refuses writes (MISCONF) {}",
                self.quote(sign),
                until("that")
            ),
            What::MasterMoved => format!(
                "got a new address for {}, and could not connect to it there. No later line shows that it did",
                self.master_in_words(other.unwrap_or(sign))
            ),
            What::Copies(count) => format!("began {} within {apart}", counted(count as u64, "full resync")),
        };
        let weight = match what {
            What::Copies(_) => Leading,
            _ if what.discards_data() => Dire,
            _ => Grave,
        };
        Deed {
            words,
            gist: gist(what).to_owned(),
            weight,
        }
    }

    /// What the child of this fork said about its memory.
    fn copy_on_write(&self, fork: Sign) -> Option<String> {
        let later = self.nodes[fork.who].within(fork.at_ms() + 1, i64::MAX);
        let line = *later
            .iter()
            .find(|line| matches!(line.hint, Some(Hint::Forks | Hint::CopyOnWrite)))?;
        (line.hint == Some(Hint::CopyOnWrite) && !self.hides)
            .then(|| format!(". The child wrote{}", self.quote(Sign { line, ..fork })))
    }

    /// What a failed save means for clients.
    fn misconf(&self, sign: Sign, until: &str) -> String {
        let (stops, points) = (
            self.settings.get("stop-writes-on-bgsave-error"),
            self.settings.get("save"),
        );
        let signal = match sign.line.said {
            Said::SaveFailed {
                signal: Some(signal),
            } if self.hides => format!(" (signal {signal})"),
            _ => String::new(),
        };
        if sign.line.role == Role::Replica
            || stops == Some("no")
            || points.is_some_and(|it| it.trim_matches('"').is_empty())
        {
            return signal;
        }
        format!(
            "{signal}. With save points and stop-writes-on-bgsave-error, as by default, it refuses writes (MISCONF) {until}"
        )
    }
}

const fn gist(what: What) -> &'static str {
    match what {
        What::EmptyCopy => "replaced all data with a copy of 0 keys",
        What::WinsWithoutData { .. } => "took over with replication offset 0",
        What::WinsAfterMigration => "took over a shard that it had not copied",
        What::Silence => "noticed the end of a save late; suspect: its process stalled",
        What::SilenceAfterFork => "logged nothing for a long time after a fork",
        What::SaveFails => "failed in a background save",
        What::AofFails => "could not write its append-only file",
        What::MasterMoved => "could not reach its master at a new address",
        What::Copies(_) => "began one full resync after another",
    }
}
