//! Runs a case until its operator acts. The seed repeats, so each way out begins with the same broken cluster.

use redrill_sim::scenario::{StepAction, Trigger};

use crate::case::Case;
use crate::cluster::{Cluster, steer};
use crate::evidence::{Added, Collected, Evidence, collect};
use crate::keys;
use crate::writes::Writes;

/// No person reads a list of nodes and types a command in less time.
pub(crate) const REACTION_MS: u64 = 2000;

pub(crate) struct Broken {
    /// A list from before the first fault.
    pub(crate) healthy: Option<Collected>,
    /// `None` if no node answers.
    pub(crate) collected: Option<Collected>,
    pub(crate) past: Past,
}

/// Questions take simulated time, so a repetition must ask them too. It need not read the replies.
#[derive(Clone)]
pub(crate) struct Past {
    at_start: Vec<(usize, String)>,
    for_evidence: Vec<(usize, String)>,
    pub(crate) looked_ms: u64,
    acted_us: u64,
    pub(crate) writes: Writes,
}

/// `None` if the cluster does not form.
pub(crate) fn with_broken<T>(
    case: &Case,
    work: impl FnOnce(&mut Cluster<'_>, &Broken) -> T,
) -> Option<T> {
    steer(&case.scenario, case.at.seed, |cluster| {
        let healthy = collect(cluster, Evidence::OneList, case, &Added::default());
        let first = keys::write(cluster);
        let at_start = std::mem::take(&mut cluster.asked);
        let_it_break(cluster, case);
        let looked_ms = cluster.now_ms();
        let collected = collect(cluster, case.at.evidence, case, &Added::default());
        let writes = Writes::of(cluster, &first);
        hesitate(cluster, case);
        let past = Past {
            at_start,
            for_evidence: std::mem::take(&mut cluster.asked),
            looked_ms,
            acted_us: cluster.now_us(),
            writes,
        };
        work(
            cluster,
            &Broken {
                healthy,
                collected,
                past,
            },
        )
    })
}

impl Case {
    /// Removes two contradictions that only a run shows.
    ///
    /// Each way out must meet the same faults, and a step that still waits for a line of the log would hit only some. And a
    /// node that the drill is about to start can start: otherwise the operator would tell redrill a lie.
    pub(crate) fn consistent(&self) -> Self {
        let mut case = self.clone();
        let mut triggers = self.scenario.steps.iter().map(|step| &step.trigger);
        let waits_for_log = triggers.any(|trigger| matches!(trigger, Trigger::After { .. }));
        if !waits_for_log && !self.at.can_start.contains(&false) {
            return case;
        }
        with_broken(self, |cluster, _| {
            for (number, step) in (0..).zip(&mut case.scenario.steps) {
                if let Trigger::After { nth, .. } = &mut step.trigger
                    && cluster.is_planned(number)
                {
                    *nth = u32::MAX;
                }
            }
            let mut gone: Vec<usize> = cluster.nodes().collect();
            gone.retain(|node| cluster.address(*node).is_none() && !self.at.can_start[*node]);
            if !gone.is_empty() {
                cluster.sleep(self.at.patience_ms);
            }
            for node in gone {
                case.at.can_start[node] = cluster.address(node).is_some();
            }
        });
        case
    }
}

impl Past {
    pub(crate) fn repeat<T>(&self, case: &Case, work: impl FnOnce(&mut Cluster<'_>) -> T) -> T {
        let result = steer(&case.scenario, case.at.seed, |cluster| {
            ask_again(cluster, &self.at_start);
            let_it_break(cluster, case);
            ask_again(cluster, &self.for_evidence);
            hesitate(cluster, case);
            assert_eq!(cluster.now_us(), self.acted_us, "the seed does not repeat");
            work(cluster)
        });
        result.unwrap()
    }
}

fn ask_again(cluster: &mut Cluster<'_>, questions: &[(usize, String)]) {
    for (node, command) in questions {
        let _ = cluster.ask(*node, command);
    }
}

fn let_it_break(cluster: &mut Cluster<'_>, case: &Case) {
    while cluster.now_ms() < case.at.looks_at_ms {
        cluster.sleep(100);
    }
    cluster.act(StepAction::Load { factor: 0.0 });
}

fn hesitate(cluster: &mut Cluster<'_>, case: &Case) {
    if case.at.hesitates {
        cluster.comes_up(case.at.patience_ms);
    }
}
