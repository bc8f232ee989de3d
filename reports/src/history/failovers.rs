//! Failovers: each promotion with its cause and its phases.

use redrill_node::FailoverKind;
use redrill_sim::trace::{FaultTargets, NodeNumber};

use super::elections::Promotion;
use super::{Absence, Fault, History, Span};

#[derive(Debug)]
pub(crate) struct Failover {
    pub(crate) promotion: Promotion,
    /// When the master went out, or the operator asked. Without such a cause, the first suspicion.
    pub(crate) origin_us: u64,
    pub(crate) has_cause: bool,
    pub(crate) fault: Option<Fault>,
    /// The absence that led to an automatic failover. It can have ended before the promotion.
    pub(crate) absence: Option<Absence>,
    /// Whether the master had not failed.
    pub(crate) is_false: bool,
}

impl Failover {
    pub(crate) const fn span(&self) -> Span {
        Span::new(self.origin_us, self.promotion.at_us)
    }
}

impl History<'_> {
    pub(super) fn find_failovers(&self) -> Vec<Failover> {
        let promotions = self.elections.promotions.iter();
        promotions
            .map(|promotion| self.failover(promotion))
            .collect()
    }

    fn failover(&self, promotion: &Promotion) -> Failover {
        let mut failover = Failover {
            promotion: promotion.clone(),
            origin_us: promotion.at_us,
            has_cause: false,
            fault: None,
            absence: None,
            is_false: promotion.how == FailoverKind::Automatic,
        };
        let requests = self.elections.manual.until(promotion.node, promotion.at_us);
        match (promotion.how, promotion.master, requests.last()) {
            (FailoverKind::Automatic, Some(master), _) => self.add_cause(&mut failover, master),
            (FailoverKind::Automatic, None, _) | (_, _, None) => {}
            (_, _, Some((asked_us, fault))) => {
                failover.origin_us = *asked_us;
                failover.has_cause = true;
                failover.fault = *fault;
            }
        }
        failover
    }

    fn add_cause(&self, failover: &mut Failover, master: NodeNumber) {
        let won_us = failover.promotion.at_us;
        let marks = self.elections.fail_marks.until(master, won_us);
        let mark = marks.iter().rfind(|(_, is_first)| *is_first);
        let failed_us = mark.map_or(won_us, |(at_us, _)| *at_us);
        // A failure report is valid for two node-timeouts.
        let since_us = failed_us.saturating_sub(2 * self.nodes.timeout_us(failed_us));
        let recent = Span::new(since_us, won_us);
        let mut absences = self.nodes.absences(master).iter().filter(|absence| {
            let is_gone = absence.is_displaced && !absence.slots.is_empty();
            let goes_on = is_gone && !self.was_replaced(absence, won_us);
            absence.span.from_us <= won_us && (absence.span.to_us >= since_us || goes_on)
        });
        let failure = absences
            .clone()
            .rfind(|absence| self.nodes.is_failure(absence, won_us));
        failover.is_false = failure.is_none();
        let short = || absences.rfind(|absence| absence.span.from_us <= failed_us);
        if let Some(absence) = failure.or_else(short) {
            // Valkey also elects a replica of a master that has lost its slots to a successor.
            // No client waits for this election, so its time does not count from the master's failure.
            if failover.promotion.slots.is_empty() && self.was_replaced(absence, won_us) {
                return;
            }
            failover.origin_us = absence.span.from_us;
            failover.has_cause = true;
            failover.fault = absence.fault;
            failover.absence = Some(absence.clone());
        } else {
            // Nothing took the master out. But bad links or a moved clock can make it look so.
            failover.origin_us = self
                .elections
                .suspicions
                .first_us(master, recent)
                .unwrap_or(failed_us);
            let hits = self
                .nodes
                .faults
                .sources
                .values()
                .filter(|(fault, active)| {
                    let is_hit = |hit: &FaultTargets| hit.nodes.contains(&master);
                    active.overlaps(recent.until(failed_us))
                        && fault.targets(self.trace).is_some_and(is_hit)
                });
            let last = hits.max_by_key(|(fault, _)| {
                (
                    fault.kind.affects_links(),
                    fault.step().is_some(),
                    fault.began_us,
                )
            });
            failover.fault = last.map(|(fault, _)| *fault);
        }
    }

    /// The faults because of which other replicas were absent at a promotion.
    pub(crate) fn faults_of_rivals(&self, failover: &Failover) -> impl Iterator<Item = Fault> {
        let replicas = failover
            .absence
            .iter()
            .flat_map(|absence| &absence.replicas);
        replicas.filter_map(|replica| {
            self.nodes
                .absence_at(*replica, failover.promotion.at_us)?
                .fault
        })
    }

    /// Whether a replica replaced the node between the start of its absence and this time.
    pub(crate) fn was_replaced(&self, absence: &Absence, before_us: u64) -> bool {
        let span = Span::new(absence.span.from_us, before_us.saturating_sub(1));
        self.elections
            .promotions
            .iter()
            .any(|won| won.replaces(absence.node, span))
    }

    /// The first PFAIL, FAIL, request for votes and vote of a failover.
    pub(crate) fn milestones_us(&self, failover: &Failover) -> [Option<u64>; 4] {
        let Some(master) = failover.promotion.master else {
            return [None; 4];
        };
        let log = &self.elections;
        [
            log.suspicions.first_us(master, failover.span()),
            log.fail_marks.first_us(master, failover.span()),
            log.challenges.first_us(master, failover.span()),
            log.votes.first_us(failover.promotion.node, failover.span()),
        ]
    }

    /// When the last unaffected node reported `cluster_state:ok` again. `None` if none had left
    /// that state, or if one had not returned to it when the drill ended.
    pub(crate) fn state_ok_us(&self, failover: &Failover) -> Option<u64> {
        let span = failover.span();
        let afterwards = Span::new(span.to_us, self.times.horizon_us(span.to_us));
        let states = &self.elections.states;
        let mut last_us = None;
        for (node, _) in self.model.nodes() {
            let is_affected = Some(node) == failover.promotion.master
                || !self.nodes.absences_during(node, span).is_empty();
            let ok_us = match states.until(node, span.to_us).last() {
                Some(&(at_us, true)) if !is_affected && at_us >= span.from_us => at_us,
                Some((_, false)) if !is_affected => {
                    states
                        .during(node, afterwards)
                        .iter()
                        .find(|(_, is_ok)| *is_ok)?
                        .0
                }
                Some(_) | None => continue,
            };
            last_us = last_us.max(Some(ok_us));
        }
        last_us
    }
}
