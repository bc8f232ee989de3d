//! What the steps of a run did, and what that changed for the nodes. It is the story of a run without an outage or a loss.

use super::{Log, Moment, arranged, replicas};
use crate::history::Span;

const MOST_STEPS: usize = 3;
const MOST_FAILOVERS: usize = 3;

impl Log<'_> {
    /// Empty if a few lines cannot tell them all.
    pub(crate) fn steps(&self) -> Vec<Moment> {
        let history = self.history;
        let drill = Span::new(history.times.formed_us, history.times.healed_us());
        let faults = history
            .nodes
            .faults
            .sources
            .values()
            .map(|(fault, _)| fault);
        let steps: Vec<_> = faults
            .filter(|fault| fault.step().is_some() && drill.contains(fault.began_us))
            .collect();
        if steps.len() > MOST_STEPS || history.failovers.len() > MOST_FAILOVERS {
            return Vec::new();
        }
        let mut moments = Vec::new();
        for fault in steps {
            let began = self.fault(fault.record);
            moments.extend(began.as_ref().and_then(|began| self.restart(began)));
            moments.extend(began);
            moments.extend(self.end_of_fault(fault.record));
        }
        for won in history
            .failovers
            .iter()
            .map(|failover| &failover.promotion)
            .filter(|won| drill.contains(won.at_us))
        {
            moments.extend(self.promotion(won.node, won.at_us));
        }
        let nodes = 0..history.trace.header.nodes.len() as u16;
        let syncs = nodes.filter_map(|replica| replicas::outrun_backlog(self, replica, drill));
        moments.extend(syncs.take(replicas::MOST_TOLD).flatten());
        arranged(moments)
    }
}
