//! ## nodes-conf-lost
//!
//! A server started without its `nodes.conf`. It got a new node id, and knows no other node and no slot. For the cluster, the
//! old node stays down. The usual reason is a container without a persistent volume, so the data files may be gone too.
//!
//! If the new server has a log of its own, redrill suspects it of being a master that went down shortly before its start.
//! Look for the old files before you create the cluster again.

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Said;

use super::codes;
use super::rule_result::{Depth, Finding};
use crate::incident::read::{Line, Role};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::new_node_ids::{self, NewId};
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::Sign;
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::wording::merged_lines::Statement;

/// A pod that waits for a host or a volume starts within this time after the outage, ms.
const REPLACED_MS: i64 = 900_000;

impl Analysis {
    /// Servers that started as new nodes after a master of this outage was gone, and have not joined. Nothing proves that
    /// they are that master, because they have other logs.
    pub(crate) fn unjoined_servers(&self, episode: &Episode) -> Option<Diagnostic> {
        let gone: Vec<&Down> = (episode.downs.iter())
            .filter(|down| self.stays_away(down))
            .collect();
        let from_ms = gone.iter().map(|down| down.start_ms()).min()?;
        let mut strangers = new_node_ids::strangers(&self.nodes);
        strangers.retain(|sign| {
            (from_ms..=episode.to_ms + REPLACED_MS).contains(&sign.at_ms())
                && self.nodes.new_ids.iter().all(|known| known.sign != *sign)
        });
        let first = strangers.iter().copied().min_by_key(Sign::at_ms)?;
        let old = self.names(gone.iter().map(|down| down.absence.who));
        let title = format!("started without nodes.conf; suspect: it replaces {old}");
        let evidence = format!(
            "At {}, {} got a new node id, and no line shows that it joined the cluster. Such a \
             server does not join by itself.",
            self.time(first),
            self.name(first.who)
        );
        let mut diagnostic = self
            .problem(
                codes::NODES_CONF_LOST,
                strangers.iter().map(|sign| sign.who),
                &title,
            )
            .evidence([self.cited(&evidence, &[first])])
            .cautions(["Keep the old volume: its files may have keys that no other node has."])
            .next(
                NextStep::new(
                    "Give redrill a node of the cluster and the new server, to get a repair",
                )
                .command("redrill incident HOST:PORT NEW_HOST:PORT"),
            );
        let successors = gone.iter().filter_map(|down| down.absence.end?.successor());
        let mut alone = successors
            .filter(|who| self.replicas_of(*who).next().is_none())
            .peekable();
        if alone.peek().is_some() {
            let names = self.names(alone);
            diagnostic =
                diagnostic.consequence(format!("No line shows that {names} has a replica now."));
        }
        Some(diagnostic)
    }

    /// Whether no line shows the old master after its outage.
    fn stays_away(&self, down: &Down) -> bool {
        let absence = &down.absence;
        let node = &self.nodes[absence.who];
        let is_back =
            |line: &Line| matches!(line.said, Said::Clears { id, .. } if Some(id) == node.id);
        !matches!(absence.end, Some(End::Returned(_)))
            && node.last_ms() <= absence.mark().unwrap_or(absence.first()).at_ms()
            && self
                .nodes
                .within(down.start_ms(), i64::MAX, is_back)
                .is_empty()
    }

    /// `None` if there are no `restarts`.
    pub(crate) fn finding_of_new_ids(&self, restarts: &[NewId], is_cause: bool) -> Option<Finding> {
        let first = restarts
            .iter()
            .map(|restart| restart.sign)
            .min_by_key(Sign::at_ms)?;
        let names = self.names(restarts.iter().map(|restart| restart.old));
        let when = if restarts.len() == 1 {
            "At"
        } else {
            "Starting at"
        };
        let mut text = format!(
            "{when} {}, {names} restarted without nodes.conf. Such a server gets a new node id \
             and knows no other node, and its old id stays down.",
            self.time(first)
        );
        if self.is_no_member_left(restarts) {
            text += " That is every node in these logs, and no line shows that one joined a \
                     cluster again. If there are no others, the cluster is gone, and does not \
                     come back by itself.";
        }
        let cause = self
            .problem(
                codes::NODES_CONF_LOST,
                restarts.iter().map(|restart| restart.old),
                "restarted without nodes.conf",
            )
            .cautions([
                "The data files may be gone too. Keep old volumes and backups, and do not create \
                 the cluster again before you have looked for them.",
            ])
            .next(NextStep::new(
                "Keep nodes.conf and the data on a volume that survives a restart",
            ));
        let depth = if is_cause {
            Depth::Blocker
        } else {
            Depth::Trigger
        };
        Some(Finding::evidence(text, [first]).with_cause(depth, cause))
    }

    fn is_no_member_left(&self, restarts: &[NewId]) -> bool {
        let is_in_cluster =
            |line: &Line| line.role == Role::Replica || line.said == Said::State { ok: true };
        restarts.len() > 1
            && self.nodes.logged().all(|(who, node)| {
                let is_old = restarts.iter().any(|restart| restart.old == who);
                let is_new = restarts.iter().any(|restart| restart.sign.who == who);
                is_old || is_new && !node.lines.iter().any(is_in_cluster)
            })
    }

    pub(crate) fn new_ids_during(
        &self,
        episode: &Episode,
        course: &[Statement],
        is_cause: bool,
    ) -> Option<Finding> {
        let mut restarts = self.nodes.new_ids.clone();
        restarts.retain(|restart| {
            let stays_down =
                |down: &Down| down.absence.who == restart.old && down.absence.is_gone();
            episode.downs.iter().any(stays_down)
                || course
                    .iter()
                    .any(|statement| statement.signs.contains(&restart.sign))
        });
        self.finding_of_new_ids(&restarts, is_cause)
    }
}
