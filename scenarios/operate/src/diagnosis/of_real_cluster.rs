//! Asks all rules about a real cluster. Nothing is simulated, and nothing is added afterwards.

use redrill_reports::diagnostics::{Diagnostic, RealNames, Severity, codes};
use redrill_reports::rehearsal::PlacedNode;

use super::cluster::Cluster;
use super::join::join;
use super::of_failures::{conflicts, unprotected};
use super::phrases::ask_for_plan;
use super::replies::{Replies, pairs};
use super::rules::low_node_timeout::low_node_timeout;
use super::rules::unknown_fact::{self, Checked};
use super::rules::{
    all_stopped, cluster_down, cluster_state_fail, incomplete_list, master_hangs,
    master_restarted_empty, memory_full, min_replicas, missing_masterauth, node_busy, node_down,
    node_loading, node_not_joined, node_silent, nodes_disagree, older_than_replica, open_slots,
    pod_setup, replica_has_more_keys, replica_not_in_sync, replica_without_master,
    restart_changes_setting, save_fails, slots_without_owner, sources_disagree, unknown_login,
    unknown_server, unread_input, writes_paused,
};
use super::{damaged_nodes, outage};
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::former_masters;
use crate::import::facts::imported::Imported;
use crate::import::facts::names::real_names;
use crate::import::facts::real_cluster::RealCluster;

#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// Why the cluster is down, without the repairs.
    pub outage: Option<Diagnostic>,
    /// What only the input shows, and the drill does not have.
    pub warnings: Vec<Diagnostic>,
    /// What is wrong with the nodes and their settings. A check or a rehearsal of the drill finds that too.
    pub troubles: Vec<Diagnostic>,
    /// The masters that no replica could replace.
    pub unprotected: Vec<Diagnostic>,
    /// That a `nodes.conf` shows too little to call the cluster up.
    pub only_files: Option<Diagnostic>,
    pub checked: Checked,
    /// Whether it is down for a reason that its drill cannot have, so that results of the drill would mislead.
    pub is_unlike_its_drill: bool,
    /// Whether the list may be that of a part of the cluster.
    pub is_partial: bool,
    pub nodes: Vec<PlacedNode>,
    /// The scripts of repairs have them already. All else has the names of the drill.
    pub real_names: RealNames,
    /// The outage in a few sentences.
    pub(crate) summary: Option<String>,
    pub(crate) is_drill_down: bool,
    /// If a master of the drill refuses writes that the real one may still take.
    refusal_soon: Option<Diagnostic>,
}

impl Diagnosis {
    pub(crate) fn of(imported: &Imported<'_>) -> Self {
        let settings = ChosenSettings::new(imported);
        let cluster = Cluster::of_import(&settings);
        let reasons = outage::reasons(imported, &cluster);
        let is_partial = imported.known.is_partial();
        let damage = damaged_nodes::diagnostics(&cluster).into_iter();
        let damage = damage.map(|(kind, found)| {
            let steps = if kind == damaged_nodes::Kind::Down {
                node_down::steps(imported)
            } else {
                vec![ask_for_plan(kind.rule().remedy)]
            };
            steps.into_iter().fold(found, Diagnostic::next)
        });
        let conflicts = conflicts(&cluster)
            .into_iter()
            .map(|found| found.next(ask_for_plan(restart_changes_setting::REMEDY)));
        let if_whole = |found: Vec<Diagnostic>| if is_partial { Vec::new() } else { found };
        let signs = of_replies(&Replies {
            known: imported.known,
            imported: Some(imported),
        });
        let checked = unknown_fact::checked(imported, !signs.is_empty());
        let mut warnings = warnings(&settings, signs);
        let refusal_soon = min_replicas::soon(&cluster).filter(|_| !is_partial);
        warnings.extend(refusal_soon.clone());
        if reasons.is_empty() {
            warnings.extend(older_than_replica::find(imported));
            let ask = imported
                .known
                .ask_all("The list does not show why. Let redrill ask all nodes");
            warnings.extend(unexplained_outage(imported.known).map(|found| found.next(ask)));
        }
        let is_unlike_its_drill = reasons.iter().any(|reason| !reason.is_in_drill)
            || warnings
                .iter()
                .any(|found| found.severity == Severity::Down);
        let mut outage = outage::diagnostic(imported, &reasons);
        // The other warnings are about the one node that gave the list.
        if let Some(all_alone) = node_not_joined::all_alone(imported) {
            outage = Some(all_alone);
            warnings.clear();
        }
        let only_files = if outage.is_none() && !is_partial {
            all_stopped::doubt(imported)
        } else {
            None
        };
        Self {
            only_files,
            outage,
            warnings,
            troubles: if_whole(damage.chain(conflicts).collect()),
            unprotected: if_whole(unprotected(&cluster)),
            checked,
            is_unlike_its_drill,
            is_partial,
            nodes: imported.placed(),
            real_names: real_names(&imported.nodes, imported.known),
            refusal_soon: refusal_soon.filter(|_| reasons.is_empty()),
            summary: outage::paragraph(&reasons),
            is_drill_down: reasons.iter().any(|reason| reason.is_in_drill),
        }
    }

    /// What a check of the drill would find too, as far as that needs no run.
    pub fn problems(&self) -> impl Iterator<Item = Diagnostic> {
        self.troubles.iter().chain(&self.unprotected).cloned()
    }

    /// For the commands that find out whether an unknown password matters: by a run, or by a replica without data.
    pub fn warnings_without_login(&self) -> impl Iterator<Item = Diagnostic> {
        self.warnings.iter().cloned().map(|mut warning| {
            if warning.code == codes::UNKNOWN_LOGIN {
                warning.severity = Severity::Note;
            }
            warning
        })
    }

    /// An outage that only the drill has yet becomes a threat, and keeps its repair.
    #[must_use]
    pub fn true_now(&self, mut of_drill: Vec<Diagnostic>) -> Vec<Diagnostic> {
        for found in &mut of_drill {
            if let (Severity::Down, Some(soon)) = (found.severity, &self.refusal_soon) {
                *found = Diagnostic {
                    next_steps: found.next_steps.clone(),
                    ..soon.clone()
                };
            }
        }
        of_drill
    }

    /// Joins it with what a rehearsal of its drill has found. `outage` is its own, with the repairs.
    #[must_use]
    pub fn with_rehearsed(
        &self,
        found: Vec<Diagnostic>,
        outage: Option<Diagnostic>,
    ) -> Vec<Diagnostic> {
        let mut found = self.true_now(found);
        if let Some(outage) = outage {
            cluster_down::add_outage(&mut found, outage);
        }
        found.extend(self.warnings_without_login());
        join(found)
    }
}

fn warnings(settings: &ChosenSettings<'_>, signs: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let (imported, known) = (settings.imported, settings.imported.known);
    let mut all = Vec::new();
    all.extend(missing_masterauth::in_settings(imported));
    all.extend(unknown_server::find(settings));
    all.extend(node_silent::find(imported));
    all.extend(replica_not_in_sync::without_link(imported));
    all.extend(replica_not_in_sync::loops(imported));
    all.extend(replica_without_master::find(imported));
    all.extend(open_slots::find(imported));
    all.extend(nodes_disagree::find(imported));
    all.extend(node_not_joined::find(imported));
    all.extend(node_not_joined::lone(imported));
    all.extend(node_not_joined::strangers(known));
    all.extend(sources_disagree::of_lists(known));
    all.extend(incomplete_list::find(known));
    all.extend(slots_without_owner::in_list(known));
    all.extend(
        former_masters::find(known)
            .iter()
            .filter_map(node_down::assumed_shard),
    );
    all.extend(missing_masterauth::replicas_without_login(settings));
    all.extend(unknown_login::find(known));
    all.extend(unread_input::of_settings(settings));
    for pair in pairs(imported) {
        all.extend(
            replica_has_more_keys::find(&pair)
                .or_else(|| master_restarted_empty::find(imported, &pair)),
        );
    }
    // A master can have several replicas.
    all.dedup();
    all.extend(master_hangs::find(imported));
    all.extend(signs);
    all.extend(unread_input::unanswered(imported));
    all.extend(unread_input::of_addresses(known));
    all.extend(missing_masterauth::suspected(imported));
    all.extend(pod_setup::find(known));
    let timeout = settings.get("cluster-node-timeout");
    all.extend(timeout.and_then(low_node_timeout));
    all
}

fn unexplained_outage(known: &RealCluster) -> Option<Diagnostic> {
    cluster_state_fail::find(known.cluster_info).or_else(|| slots_without_owner::in_check(known))
}

fn of_replies(replies: &Replies<'_>) -> Vec<Diagnostic> {
    let all = [
        save_fails::find(replies),
        memory_full::find(replies),
        node_loading::find(replies),
        writes_paused::find(replies),
        replica_not_in_sync::unnamed_without_link(replies.unnamed()),
        node_busy::find(replies),
        min_replicas::unnamed(replies),
    ];
    all.into_iter().flatten().collect()
}

impl RealCluster {
    /// What `INFO` and `CLUSTER INFO` show without a list of nodes.
    #[must_use]
    pub fn examine_replies(&self) -> Vec<Diagnostic> {
        let ask = self.ask_all("Let redrill ask all nodes, or give it the output of CLUSTER NODES");
        let state = unexplained_outage(self).map(|down| down.next(ask));
        state
            .into_iter()
            .chain(of_replies(&Replies {
                known: self,
                imported: None,
            }))
            .collect()
    }
}
