//! What was lost because a replica replaced its master, or because its time as a master was not recognised.

use redrill_node::{EpochChange, FailoverKind, KeyspaceChange};

use super::LossCause;
use super::causes::{Causes, Explanation};
use super::turning_points::{Promotion, Wait};
use crate::judge::checkers::keyspaces::{Data, Execution, Keyspace};

/// The age of a replica's data has a resolution of one second, and the vote needs some time.
const ROUNDING_US: u64 = 2_000_000;

/// A master resumes its writes for this time after a manual failover timed out, while the replica may still win.
const MANUAL_FAILOVER_US: u64 = 10_000_000;

impl Causes<'_, '_> {
    /// A replica without the write replaced its master.
    pub(super) fn of_promotion(
        &self,
        promotion: &Promotion,
        released: &Keyspace,
        executions: &[Execution],
        last: &Execution,
    ) -> Explanation {
        let [winner, master] = [promotion.node, last.node].map(|node| self.cluster.name(node));
        let crash = self.turning_points.crash_after(last.node, last.index);
        let crash = crash.filter(|crash| crash.index <= promotion.index);
        let evidence = [Some(promotion.index), crash.map(|crash| crash.index)];
        let evidence: Vec<usize> = evidence.into_iter().flatten().collect();
        let explain = |(cause, why)| Explanation::new(cause, why, &evidence);
        let uncopied = self.since_last_copy(released);
        let lost = self.lost_by_winner(promotion, &uncopied, executions, crash.is_some());
        if let Some(lost) = lost {
            return explain(lost);
        }
        if uncopied.is_empty() && !promotion.is_forced() && !self.has_same_origin(released, last) {
            let why = format!("{winner} replaced {master} with the data of another shard");
            return explain((LossCause::Unexplained, why));
        }
        // Data that come from the restarted master are recent, however old the writes are that it has lost.
        let copied = released.previous.and_then(|id| self.keyspaces.get(id));
        let is_recent = uncopied.is_empty()
            && crash
                .zip(copied)
                .is_some_and(|(crash, copied)| crash.index < copied.index);
        let why = self
            .beyond_limits(promotion, !uncopied.is_empty(), last)
            .filter(|_| !is_recent);
        let why = why.or_else(|| self.false_confirmation(released, last));
        if let Some(why) = why {
            return explain((LossCause::Unexplained, why));
        }
        explain(self.why_promotion_lost(promotion, last, crash.is_some(), !uncopied.is_empty()))
    }

    /// Why the promoted replica itself had lost the write, if it did. `uncopied` are the data that it had since it last
    /// copied from a master.
    fn lost_by_winner(
        &self,
        promotion: &Promotion,
        uncopied: &[&Keyspace],
        executions: &[Execution],
        master_crashed: bool,
    ) -> Option<(LossCause, String)> {
        let winner = self.cluster.name(promotion.node);
        let is_empty = |it: &&&Keyspace| it.why == KeyspaceChange::Emptied;
        if let Some(emptied) = uncopied.iter().find(is_empty) {
            let why = match self
                .turning_points
                .refused_snapshot(emptied.node, emptied.at_us)
            {
                true => "because the snapshot of its master was too new for it",
                false => "to copy those of its master again",
            };
            let why = format!("{winner} had deleted its data, {why}");
            return Some((LossCause::NotReplicated, why));
        }
        let lost = uncopied.iter().find(|it| self.had_it(it, executions))?;
        let crash = self.turning_points.crash_before(lost.node, lost.index);
        let (cause, how) = self.by_restart(lost, crash);
        Some(if promotion.is_forced() && !master_crashed {
            let why = format!("{winner} came back {how} and replaced its master by force");
            (LossCause::Forced, why)
        } else {
            (cause, format!("{winner} came back {how} and was elected"))
        })
    }

    /// Whether a replica has copied the data of the master that executed a write, or of one before or after it.
    fn has_same_origin(&self, released: &Keyspace, last: &Execution) -> bool {
        let now = self.keyspaces.before(released.node, released.index + 1);
        let lines = [now, last.data()].map(|data| data.map(|data| self.line_of_service(data)));
        let [Some(copied), Some(written)] = lines else {
            return false;
        };
        let mut copied = copied.iter();
        copied.any(|data| written.iter().any(|it| it.keyspace == data.keyspace))
    }

    /// The data that a promoted replica had lost, or loaded from its files, since it last copied from a master.
    fn since_last_copy(&self, released: &Keyspace) -> Vec<&Keyspace> {
        let previous = |of: &&Keyspace| self.keyspaces.get(of.previous?);
        let earlier = std::iter::successors(previous(&released), previous);
        let earlier = earlier.take_while(|it| {
            !matches!(
                it.why,
                KeyspaceChange::Copied | KeyspaceChange::Continued | KeyspaceChange::Released
            )
        });
        earlier
            .filter(|it| it.why != KeyspaceChange::Ended)
            .collect()
    }

    /// What no promotion may do, if this one did it.
    fn beyond_limits(
        &self,
        promotion: &Promotion,
        lacks_copy: bool,
        last: &Execution,
    ) -> Option<String> {
        let limit_us = self.cluster.oldest_data_us()?;
        let is_checked =
            promotion.how == FailoverKind::Automatic && !self.turning_points.ages_are_unknown;
        let winner = self.cluster.name(promotion.node);
        if !is_checked || last.at_us > promotion.at_us {
            return None;
        }
        if lacks_copy {
            return Some(format!(
                "{winner} was elected before it had copied the data of its master"
            ));
        }
        // The replica counts from the end of its connection, which may have been silent for up to `repl-timeout`.
        let since_us = last.at_us.max(promotion.lost_master_us.unwrap_or(0));
        let limit_us = limit_us + self.cluster.node_timeout_us() + ROUNDING_US;
        let limit_s = limit_us / 1_000_000;
        (promotion.at_us - since_us.min(promotion.at_us) > limit_us).then(|| {
            format!("{winner} was promoted although its data was more than {limit_s} s old")
        })
    }

    /// The answers to `WAIT` that include a write.
    fn waits_for(&self, write: &Execution) -> impl Iterator<Item = &Wait> {
        let waits = &self.turning_points.waits;
        let later = &waits[waits.partition_point(|it| it.index < write.index)..];
        later.iter().filter(move |it| {
            (it.node, it.keyspace) == (write.node, write.keyspace) && it.offset >= write.offset
        })
    }

    /// The bound of A5: if `WAIT` has counted all replicas, the promoted one must have the write.
    fn false_confirmation(&self, released: &Keyspace, last: &Execution) -> Option<String> {
        let before = self.keyspaces.get(released.previous?)?;
        let replicas = self.cluster.followers.since(last.node, last.at_us);
        let counts_all =
            |it: &Wait| usize::from(it.replicas) >= replicas.len() && it.index > before.index;
        let was_counted = last.offset > 0
            && replicas.contains(&released.node)
            && self.waits_for(last).any(counts_all);
        was_counted.then(|| {
            let winner = self.cluster.name(released.node);
            format!("WAIT had counted all replicas, but {winner} was promoted without the write")
        })
    }

    /// Why the promoted replica did not have the write.
    fn why_promotion_lost(
        &self,
        promotion: &Promotion,
        last: &Execution,
        master_crashed: bool,
        lacks_copy: bool,
    ) -> (LossCause, String) {
        let [winner, master] = [promotion.node, last.node].map(|node| self.cluster.name(node));
        if self.waits_for(last).next().is_some() && !promotion.is_forced() {
            let why = format!("WAIT was satisfied, but not by {winner}, which was promoted");
            return (LossCause::WaitedElsewhere, why);
        }
        if master_crashed {
            let why = if lacks_copy {
                format!(
                    "{winner} had restarted and not finished its sync when it replaced {master}"
                )
            } else {
                format!("not replicated to {winner} before {master} crashed")
            };
            return (LossCause::NotReplicated, why);
        }
        if promotion.is_forced() {
            let why = format!("{winner} replaced {master} by force");
            // A takeover needs no votes, but it must not win over a master that had the same config epoch before.
            // If it lost, a second one may have won with the same data.
            let own = self.turning_points.promotions.iter();
            let own = own.filter(|it| it.node == promotion.node && it.is_forced());
            let epoch = own.map(|it| it.epoch).fold(promotion.epoch, u64::max);
            let mut claims = self.turning_points.claims.iter();
            let had_epoch = claims.any(|claim| {
                claim.node == last.node && claim.epoch >= epoch && claim.index < promotion.index
            });
            return match had_epoch {
                true => {
                    let why = format!("{why}, without a higher config epoch");
                    (LossCause::Unexplained, why)
                }
                false => (LossCause::Forced, why),
            };
        }
        let why = if last.at_us >= promotion.at_us {
            format!("{master} had not noticed that {winner} had replaced it")
        } else if promotion.how == FailoverKind::Automatic {
            format!("{master} could not replicate to {winner}, which was elected")
        } else if self.has_resumed(last) {
            format!(
                "{master} accepted writes again after its manual failover had timed out or it had restarted"
            )
        } else if promotion.master != Some(last.node) {
            // From Valkey 8.1 on, a master may vote for two replicas of a shard within a short time.
            format!("{master} and {winner} were elected in place of the same master")
        } else {
            let why = format!(
                "{winner} replaced {master} in a manual failover, which should wait for every write"
            );
            return (LossCause::Unexplained, why);
        };
        (LossCause::Superseded, why)
    }

    /// Whether a manual failover timed out on this master shortly before the write, or the master restarted and has
    /// forgotten it. Then the master had accepted writes again.
    fn has_resumed(&self, last: &Execution) -> bool {
        let crashes = self.turning_points.crashes.iter();
        let crashes = crashes.map(|crash| (crash.node, crash.at_us));
        let mut ends = (self.turning_points.timed_out.iter().copied()).chain(crashes);
        ends.any(|(node, at_us)| {
            node == last.node && at_us <= last.at_us && last.at_us - at_us <= MANUAL_FAILOVER_US
        })
    }

    /// The write belongs to data that were given up: another master kept the slots.
    pub(super) fn of_lost_branch(&self, branch: &[Data], lineage: &[Data]) -> Explanation {
        let is_kept = |data: &&Data| lineage.iter().any(|it| it.keyspace == data.keyspace);
        let mut left = branch.iter().rev().filter(|data| !is_kept(data));
        let left = left.find_map(|data| {
            let keyspace = self.keyspaces.get(data.keyspace)?;
            let mut promotions = self.turning_points.promotions.iter();
            promotions.find(|it| it.node == keyspace.node && it.at_us == keyspace.at_us)
        });
        let Some(promotion) = left else {
            let why = "its data were given up without a promotion".into();
            return Explanation::new(LossCause::Unexplained, why, &[]);
        };
        let name = self.cluster.name(promotion.node);
        let (cause, why, index) = if promotion.is_forced() {
            let why = format!("{name} was promoted by force, but another master kept the slots");
            (LossCause::Forced, why, promotion.index)
        } else if self.are_strangers(promotion) {
            let why = "an operator made the old and the new master forget each other".into();
            (LossCause::Open, why, promotion.index)
        } else if let Some(later) = self.forced_after(promotion) {
            let winner = self.cluster.name(later.node);
            let why = format!("{winner} replaced {name} by force");
            (LossCause::Forced, why, later.index)
        } else if let Some((master, how, index)) = self.outvoted(promotion) {
            let why =
                format!("{name} was promoted, but {how} had given {master} a newer config epoch");
            (LossCause::Forced, why, index)
        } else if self.is_still_split(promotion) {
            let why = format!(
                "the cluster was still down, and the master before {name} answered the final read"
            );
            (LossCause::Open, why, promotion.index)
        } else {
            let why = format!("{name} was promoted, but the master before it kept the slots");
            (LossCause::Unexplained, why, promotion.index)
        };
        Explanation::new(cause, why, &[index])
    }

    /// Whether the promoted node still claims its slots at the end, and the old master takes no writes. That one can
    /// answer reads (`cluster-allow-reads-when-down`) without having kept anything.
    fn is_still_split(&self, promotion: &Promotion) -> bool {
        let successor = self.cluster.node(promotion.node);
        let old = promotion
            .master
            .and_then(|master| self.cluster.node(master));
        successor.is_some_and(|now| now.view.votes(promotion.node))
            && old.is_some_and(|now| !now.state_ok)
    }

    /// The failover by force that ended the time of a promoted node as master.
    fn forced_after(&self, promotion: &Promotion) -> Option<&Promotion> {
        let mut later = self.turning_points.promotions.iter();
        later.find(|later| {
            later.index > promotion.index
                && later.master == Some(promotion.node)
                && later.is_forced()
        })
    }

    /// Why the master that a replica had replaced could keep its slots, if an operator gave it a newer config epoch.
    /// An import must not do that after the master was replaced. Before that, no server can prevent it.
    fn outvoted(&self, promotion: &Promotion) -> Option<(String, &'static str, usize)> {
        let claim = self.turning_points.claims.iter().find(|claim| {
            let is_late = claim.at_us > promotion.at_us;
            let wins = match claim.why == EpochChange::Import {
                true => claim.epoch > promotion.epoch && !is_late,
                // A replaced master that gets the epoch of its successor can win the collision.
                false => claim.epoch + u64::from(is_late) > promotion.epoch,
            };
            Some(claim.node) == promotion.master && wins
        })?;
        let how = match claim.why == EpochChange::Import {
            true => "an import",
            false => "an operator",
        };
        Some((self.cluster.name(claim.node), how, claim.index))
    }

    /// Whether an operator made the replaced master or its successor forget the other. Then the old one cannot learn
    /// that it lost its slots.
    fn are_strangers(&self, promotion: &Promotion) -> bool {
        let forgot = |master| {
            self.cluster.may_ignore(master, promotion.node)
                || self.cluster.may_ignore(promotion.node, master)
        };
        promotion.master.is_some_and(forgot)
    }
}
