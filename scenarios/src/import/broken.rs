//! The steps that lead to the state of a cluster that is broken now, and what an operator must do there.

use std::fmt::Write;

use super::diagnosis::has_new_id;
use super::{Imported, NamedNode};

/// When the operator acts, s. The cluster has tried to recover by itself until then.
const REPAIR_S: u32 = 60;

impl Imported<'_> {
    /// The masters whose loss the cluster does not survive. Empty if it is healthy, or if it is broken in a way that no step
    /// leads to.
    pub(super) fn lost_masters(&self) -> Vec<&NamedNode> {
        let lost = self
            .nodes
            .iter()
            .filter(|named| named.owns_slots() && named.is_lost);
        lost.filter(|_| !self.problems.is_empty()).collect()
    }

    /// Writes the steps.
    pub(super) fn write_broken_state(&self, text: &mut String, lost: &[&NamedNode]) {
        let (new, down): (Vec<&NamedNode>, Vec<&NamedNode>) =
            lost.iter().partition(|named| has_new_id(named));
        let mut crash = |nodes: &[&NamedNode], what: &str, how: &str| {
            if !nodes.is_empty() {
                let names: Vec<String> = nodes
                    .iter()
                    .map(|named| format!("\"{}\"", named.name))
                    .collect();
                let _ = writeln!(
                    text,
                    "\n# {what}\n[[step]]\nat = \"10s\"\ncrash = [{}]\n{how}expect = \"no-failover\"",
                    names.join(", ")
                );
            }
        };
        crash(&down, "These masters do not run.", "");
        crash(
            &new,
            "These masters came back without their nodes.conf, so they are new nodes.",
            "disk = \"empty\"\nrestart-after = \"1s\"\n",
        );
        let heirs = (lost.iter()).filter_map(|master| Some((*master, self.heir(master)?)));
        let mut run = |at_s: u32, command: &str, on: &NamedNode| {
            let on = &on.name;
            let _ = writeln!(
                text,
                "\n[[step]]\nat = \"{at_s}s\"\nrun = \"{command}\"\non = \"{on}\""
            );
        };
        // All at once: after one takeover, an election could make the next replica a master, which refuses the command.
        for (_, heir) in heirs.clone() {
            run(REPAIR_S, "CLUSTER FAILOVER TAKEOVER", heir);
        }
        for (master, heir) in heirs.filter(|(master, _)| has_new_id(master)) {
            let heir = &heir.name;
            run(
                REPAIR_S + 5,
                &format!("CLUSTER MEET {{address:{heir}}}"),
                master,
            );
            run(
                REPAIR_S + 10,
                &format!("CLUSTER REPLICATE {{id:{heir}}}"),
                master,
            );
        }
    }

    /// A replica that runs, and can take over if an operator tells it.
    fn heir(&self, master: &NamedNode) -> Option<&NamedNode> {
        self.nodes
            .iter()
            .find(|named| named.master.as_ref() == Some(&master.name) && !named.is_lost)
    }
}
