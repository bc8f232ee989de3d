//! Runs a case until its operator acts. The seed repeats, so each way out begins with the same broken cluster.

use redrill::sim::scenario::StepAction;

use crate::case::Case;
use crate::cluster::{Cluster, steer};
use crate::evidence::{Collected, Evidence, collect};
use crate::keys;
use crate::writes::Writes;

pub(crate) struct Broken {
    /// A list from before the first fault.
    pub(crate) healthy: Option<Collected>,
    pub(crate) collected: Collected,
    pub(crate) looked_ms: u64,
    pub(crate) writes: Writes,
}

/// `None` if the cluster does not form, or no node of it answers in the end.
pub(crate) fn with_broken<T>(
    case: &Case,
    work: impl FnOnce(&mut Cluster<'_>, &Broken) -> T,
) -> Option<T> {
    let result = steer(&case.scenario, case.seed, |cluster| {
        let healthy = collect(cluster, Evidence::OneList, case, &[]);
        let first = keys::write(cluster);
        while cluster.now_ms() < case.looks_at_ms {
            cluster.sleep(100);
        }
        cluster.act(StepAction::Load { factor: 0.0 });
        let broken = Broken {
            healthy,
            looked_ms: cluster.now_ms(),
            collected: collect(cluster, case.evidence, case, &[])?,
            writes: Writes::of(cluster, &first),
        };
        if case.hesitates {
            cluster.comes_up(case.patience_ms);
        }
        Some(work(cluster, &broken))
    });
    result.flatten()
}
