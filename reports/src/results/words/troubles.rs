//! What went wrong although the master of a shard served.

use redrill_sim::trace::PauseKind;

use super::{Names, Said, length, time, was};
use crate::results::facts::{Access, Aside, Hurdle, Stranded, Trouble};

impl Aside {
    pub(crate) fn said(&self, names: &Names) -> Vec<Said> {
        let lasted = time(self.span.length_us());
        let name = |node: &_| names.node(*node);
        vec![match &self.trouble {
            Trouble::Stranded(stranded) => return stranded.said(&lasted, names),
            Trouble::Unprotected { masters } => {
                let least = if masters.len() > 1 { "at least " } else { "" };
                say!(
                    "{} had no replica in sync for {least}{lasted} of the drill, so those writes had no second copy.",
                    names.nodes(masters)
                )
            }
            Trouble::ReplicaDetached { replica, master } => say!(
                "{} could not reach {} for {lasted}, so it received no writes.",
                name(replica),
                name(master)
            ),
            Trouble::ReplicaBlocked(node, pause) => say!(
                "As a replica, {} was marked as FAIL, because it did not answer for {lasted} while it {}.",
                name(node),
                work(*pause)
            ),
            Trouble::ReplicaFlushes(node) => say!(
                "As a replica, {} was marked as FAIL, because it took {lasted} to delete its old data for a full sync (replica-lazy-flush).",
                name(node)
            ),
            Trouble::FailoverTimedOut(node) => say!(
                "CLUSTER FAILOVER on {} timed out after {lasted}. It needs the votes of most masters, and without FORCE also an answer from its own.",
                name(node)
            ),
            Trouble::Supervised {
                node,
                words,
                times,
                is_pending,
                has_ended,
            } => {
                let mut all = vec![supervised(name(node), words)];
                if *times > 1 {
                    // A node in a crash loop is "ready" at each start, unless it has a readiness probe.
                    all.push(say!("That happens {times} times in {lasted}."));
                }
                all.extend(match (is_pending, has_ended) {
                    (_, true) if *times > 1 => None,
                    (false, true) => Some(say!("It is ready again after {lasted}.")),
                    (false, false) => Some(say!("It is not ready again when the run ends.")),
                    (true, true) => Some(say!("That lasts for {lasted}.")),
                    (true, false) => Some(say!("That is still so when the run ends.")),
                });
                return all;
            }
            Trouble::Unfinished { step, why, .. } => {
                say!("Step {step} did not finish: {}.", why.trim_end_matches('.'))
            }
            Trouble::LateProgram(late) => {
                return vec![late.standstill.said(false, names), late.said(names)];
            }
            Trouble::HeldProgram { client, node } => say!(
                "{} sent no data command for {lasted}, after a connect or a ping to {} had failed or hung.",
                names.client(*client),
                name(node)
            ),
        }]
    }
}

impl Stranded {
    fn said(&self, lasted: &str, names: &Names) -> Vec<Said> {
        let clients = names.clients("Client", &self.clients);
        let masters = names.nodes(&self.masters);
        if let Some(cut) = self.cut {
            return vec![say!(
                "{clients} {} cut off from {masters} for {}.",
                was(self.clients.len() as u64),
                length(cut)
            )];
        }
        let verb = match self.access {
            Access::All => "use",
            Access::Writes => "write to",
            Access::Reads => "read from",
        };
        let why = match self.hurdle {
            Hurdle::NoContact => "the network did not let requests or replies pass",
            Hurdle::OldAddress => "the requests went to an old address",
            Hurdle::WrongNode => "the slot map still named another node",
            Hurdle::NoAddress => "no slot map with a usable address arrived",
            Hurdle::NoConnection => "no connection was established",
            Hurdle::Wait => "WAIT found too few replicas",
            Hurdle::NoReply => "the commands timed out",
            Hurdle::Errors => "the replies were errors",
        };
        let mut all = vec![say!(
            "{clients} could not {verb} {masters} for {lasted}: {why}."
        )];
        all.extend(
            self.is_lost
                .then(|| say!("That went on until the run ended.")),
        );
        all
    }
}

/// With the words of the supervisor.
pub(super) fn supervised(node: &str, words: &str) -> Said {
    say!("Node {node} {words}.")
}

const fn work(pause: PauseKind) -> &'static str {
    match pause {
        PauseKind::DebugSleep | PauseKind::Sigstop => "was paused",
        PauseKind::Disk => "waited for its disk",
        PauseKind::Fork => "forked",
        PauseKind::Script => "ran a script",
        PauseKind::Save => "saved its data",
        PauseKind::Loading => "loaded its data",
        PauseKind::Migrate => "waited for the target of a MIGRATE",
    }
}
