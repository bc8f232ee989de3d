//! The step of an imported drill: it kills a master, and expects what the state says.

use std::fmt::Write;

use redrill_node::Config;
use redrill_sim::judge::cluster_state::{Quorum, Role};

use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::Imported;
use redrill::drill::obstacles::no_majority_text;

/// The first master with a replica that can replace it, or else the first node.
pub(super) fn victim(imported: &Imported<'_>) -> usize {
    imported
        .state
        .owners()
        .find(|master| has_heir(imported, *master))
        .unwrap_or(0)
}

pub(super) fn write(config: &ChosenSettings<'_>, text: &mut String, victim: usize) {
    let imported = config.imported;
    text.push_str("\n[[step]]\nat = \"10s\"\njitter = \"1s\"\n");
    let _ = writeln!(text, "crash = \"{}\"", imported.nodes[victim].name);
    if imported.known.in_pods.is_some() {
        text.push_str(
            "how = \"power-off\"   # after a kill, the kubelet would restart it at once\n",
        );
    }
    text.push_str("restart-after = \"60s\"\n");
    if let Some(obstacle) = obstacle(imported, victim) {
        // Only the owner of the cluster can say that this is intended.
        let _ = writeln!(
            text,
            "# No failover follows: {obstacle}. To allow that, add\n# expect = \"no-failover\""
        );
        return;
    }
    let timeout = config
        .get("cluster-node-timeout")
        .and_then(|it| it.parse().ok());
    // A drill without the key runs with the default.
    let timeout_ms = timeout.unwrap_or(Config::default().cluster_node_timeout_ms as f64);
    let limit_s = (1.5 * timeout_ms / 1000.0 + 5.0).ceil();
    let _ = writeln!(
        text,
        "expect = \"failover\"\n\n\
             [expect]\n\
             failover-time = \"max < {limit_s}s\"   # 1 to 1.5 node-timeouts, then up to 3 s for the election\n\
             false-failovers = \"count == 0\""
    );
}

fn obstacle(imported: &Imported<'_>, victim: usize) -> Option<String> {
    let state = &imported.state;
    let voters = Quorum::of(state.owners().count());
    if state.members[victim].role != Role::Owner {
        Some(format!("{} has no slots", imported.nodes[victim].name))
    } else if !has_heir(imported, victim) {
        Some("no master has a replica that could replace it".to_owned())
    } else {
        (!voters.allows_failovers()).then(|| no_majority_text(voters.voters, 1))
    }
}

/// The drill can keep a damaged replica from an election that the real one might win.
fn has_heir(imported: &Imported<'_>, master: usize) -> bool {
    let mut candidates = imported.state.candidates(master).into_iter();
    candidates.any(|replica| imported.nodes[replica].condition.is_none())
}
