//! What must hold between the measures of any run. They come from different queries, so a defect in one shows as a
//! contradiction, and not as a wrong figure that meets a limit.

use super::{Failover, Measures};

impl Measures {
    pub(super) fn assert_consistent(&self) {
        let by_cause: u64 = self.lost_by_cause.values().sum();
        let by_reason: u64 = self.losses.iter().map(|group| group.writes).sum();
        assert_eq!(
            [by_cause, by_reason],
            [self.lost_acked_writes; 2],
            "each lost write has one cause"
        );
        let failed: u64 = self.operations.failed.values().sum();
        assert_eq!(
            self.operations.ok + failed,
            self.operations.total,
            "each operation has one outcome"
        );
        for outage in &self.outages {
            assert!(
                outage.is_open || !outage.is_permanent,
                "a permanent outage has ended: {outage:?}"
            );
        }
        let of_steps: u64 = self.steps.iter().map(|step| step.failovers).sum();
        assert!(
            of_steps <= self.failovers.len() as u64,
            "a failover has several steps"
        );
        self.failovers.iter().for_each(Failover::assert_in_order);
        let mut told = self.stories.iter().flat_map(|story| &story.outages);
        assert!(
            told.all(|outage| *outage < self.outages.len()),
            "a story is about no outage"
        );
    }
}

impl Failover {
    fn assert_in_order(&self) {
        let before = [
            self.first_pfail_ms,
            self.fail_ms,
            self.election_start_ms,
            self.first_vote_ms,
        ];
        assert!(
            before
                .into_iter()
                .flatten()
                .all(|ms| (0.0..=self.won_ms).contains(&ms)),
            "a phase lies outside its failover: {self:?}"
        );
        assert!(
            self.first_write_ms.is_none_or(|ms| ms >= self.won_ms),
            "the first write to a new master comes before its promotion: {self:?}"
        );
    }
}
