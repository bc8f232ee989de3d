//! What was lost although the node had it, or because a key and its slot moved.

use super::LossCause;
use super::causes::{Causes, Explanation};
use super::migrations::{Method, Migration};
use crate::judge::checkers::keyspaces::{Data, Execution};
use crate::judge::checkers::operator_commands::Place;
use crate::log::trace::NodeNumber;

impl Causes<'_, '_> {
    /// The node had the write, and something removed it later.
    pub(super) fn of_removed(
        &self,
        slot: Option<u16>,
        executions: &[Execution],
        kept: &Execution,
        last: &Execution,
        lineage: &[Data],
    ) -> Explanation {
        let holders = lineage
            .iter()
            .filter_map(|data| self.keyspaces.get(data.keyspace));
        let holders: Vec<NodeNumber> = holders.map(|keyspace| keyspace.node).collect();
        let mut deletions = self.turning_points.deletions.iter();
        let deleted = deletions.find(|deletion| {
            deletion.index > kept.index
                && holders.contains(&deletion.node)
                && slot.is_none_or(|slot| deletion.concerns(slot))
        });
        if let Some(deletion) = deleted {
            let name = self.cluster.name(deletion.node);
            let (cause, why) = if deletion.by_operator {
                (
                    LossCause::Deleted,
                    format!("a command deleted all keys of {name}"),
                )
            } else {
                let why = format!("{name} deleted the keys of slots that it no longer owned");
                (LossCause::Open, why)
            };
            return Explanation::new(cause, why, &[deletion.index]);
        }
        let before = &executions[..executions.partition_point(|it| it.index < kept.index)];
        let failed = |slot| {
            self.turning_points
                .import_failed(&holders, slot, kept.index)
        };
        if !before.is_empty() && slot.is_some_and(failed) {
            return self.of_failed_import(slot, before, kept, lineage);
        }
        if last.index > kept.index && !holders.contains(&last.node) {
            return self.of_importer(slot, last);
        }
        let journey =
            &executions[executions.partition_point(|earlier| earlier.index <= kept.index)..];
        if journey.iter().any(|later| !holders.contains(&later.node)) {
            // The key has moved away and back. These data have its departure, and lack its return.
            return self.of(slot, journey, lineage.first().copied());
        }
        let why = "the node that serves the key at the end had executed the write".to_owned();
        Explanation::vanished(why, &[])
    }

    /// The copy of a key was deleted because its atomic migration failed. So only the executions before count.
    fn of_failed_import(
        &self,
        slot: Option<u16>,
        before: &[Execution],
        copy: &Execution,
        lineage: &[Data],
    ) -> Explanation {
        let explanation = self.of(slot, before, lineage.first().copied());
        match self.turning_points.crash_after(copy.node, copy.index) {
            Some(crash) if explanation.cause == LossCause::Unexplained => {
                let target = self.cluster.name(copy.node);
                let why = format!(
                    "{target} crashed before its replicas knew that it had imported the slot"
                );
                Explanation::new(LossCause::NotReplicated, why, &[crash.index])
            }
            Some(_) | None => explanation,
        }
    }

    /// The migration in which an importer has executed a write.
    fn migration_of(&self, slot: Option<u16>, execution: &Execution) -> Option<&Migration> {
        let mut migrations = self.turning_points.migrations.of(slot?).iter();
        migrations.rfind(|migration| {
            migration.target == execution.node && migration.opened <= execution.index
        })
    }

    /// The source of an atomic migration keeps its keys until the handover.
    pub(super) fn is_mere_copy(&self, slot: Option<u16>, execution: &Execution) -> bool {
        self.migration_of(slot, execution).is_some_and(|migration| {
            migration.method == Method::Atomic && migration.handover.is_none()
        })
    }

    /// The key moved to another master, which did not get the slot.
    pub(super) fn of_importer(&self, slot: Option<u16>, last: &Execution) -> Explanation {
        let now = self.keyspaces.before(last.node, usize::MAX);
        match (last.data(), now) {
            (Some(written), Some(now)) if !last.is_in(&self.keyspaces.lineage(now)) => {
                self.compare(None, std::slice::from_ref(last), last, written, now)
            }
            _ => self
                .of_lost_source(slot, last)
                .unwrap_or_else(|| self.of_stranded_key(last)),
        }
    }

    /// The owner of an open slot failed or was replaced, and its successor does not send clients to the keys that had moved.
    fn of_lost_source(&self, slot: Option<u16>, last: &Execution) -> Option<Explanation> {
        let points = self.turning_points;
        let source = points
            .owner_before(slot?, last.index)
            .filter(|it| *it != last.node)?;
        let replaced = (points.promotions.iter())
            .find(|it| it.master == Some(source) && it.index > last.index);
        // The key may have been in flight when the source crashed.
        let opened = self
            .migration_of(slot, last)
            .map(|migration| migration.opened);
        let crash = points.crash_after(source, opened.unwrap_or(last.index));
        let index = crash.map(|it| it.index).or(replaced.map(|it| it.index))?;
        let [source, importer] = [source, last.node].map(|node| self.cluster.name(node));
        let why = format!(
            "{source} failed or was replaced while it moved the slot; the keys are still on {importer}"
        );
        Some(Explanation::new(LossCause::NotReplicated, why, &[index]))
    }

    /// A key moved to another master, which still has it, but did not get its slot.
    fn of_stranded_key(&self, last: &Execution) -> Explanation {
        let importer = self.cluster.name(last.node);
        let mut promotions = self
            .turning_points
            .promotions
            .iter()
            .filter(|it| it.is_forced());
        let forced = promotions.find(|it| it.master == Some(last.node) && it.index > last.index);
        let crash = self.turning_points.crash_after(last.node, last.index);
        let (cause, how, index) = match (forced, crash) {
            (Some(promotion), _) => (LossCause::Forced, "was replaced by force", promotion.index),
            (None, Some(crash)) => (LossCause::NotReplicated, "crashed", crash.index),
            (None, None) => {
                let why = format!("the key moved to {importer}, which did not get the slot");
                return Explanation::new(LossCause::Unexplained, why, &[last.index]);
            }
        };
        let why = format!("{importer} {how} before it got the slot of the keys that moved to it");
        Explanation::new(cause, why, &[index])
    }

    /// The final read went to the importer of a slot that is still open, but its owner had lost the write before.
    pub(super) fn of_open_slot(
        &self,
        slot: u16,
        executions: &[Execution],
        last: &Execution,
        found: Data,
    ) -> Option<Explanation> {
        let holder = self.keyspaces.get(found.keyspace)?.node;
        if self.turning_points.owned(holder, slot, usize::MAX) {
            return None;
        }
        let owner = self.turning_points.owner_before(slot, usize::MAX)?;
        self.if_lost_by(owner, usize::MAX, slot, executions, last)
    }

    /// Why a node lacked a write before the record with this index, if it did.
    fn if_lost_by(
        &self,
        node: NodeNumber,
        index: usize,
        slot: u16,
        executions: &[Execution],
        last: &Execution,
    ) -> Option<Explanation> {
        let data = self.keyspaces.before(node, index)?;
        let has_it = last.is_in(&self.keyspaces.lineage(data));
        (!has_it).then(|| self.of(Some(slot), executions, Some(data)))
    }

    /// The slot belongs to another shard now.
    pub(super) fn of_move(
        &self,
        slot: Option<u16>,
        executions: &[Execution],
        last: &Execution,
        lineage: &[Data],
    ) -> Option<Explanation> {
        let now = lineage.first()?;
        let moved = self.turning_points.last_move(slot?);
        let moved = moved.filter(|moved| moved.index < now.until)?;
        let owner = self.cluster.name(moved.to);
        let holders = lineage
            .iter()
            .filter_map(|data| self.keyspaces.get(data.keyspace));
        if last.node == moved.to || !holders.into_iter().any(|it| it.node == moved.to) {
            return None;
        }
        if let Some(merged) = self.of_merge(slot?, last, moved.index) {
            return Some(merged);
        }
        if last.index > moved.index {
            let master = self.cluster.name(last.node);
            let why = format!("{master} had not noticed that {owner} owned the slot");
            return Some(Explanation::new(LossCause::Superseded, why, &[moved.index]));
        }
        // The replicas of the new owner may have begun to import the slot after it.
        let mut migrations = self.turning_points.migrations.of(slot?).iter();
        let migration = migrations.rfind(|migration| migration.target == moved.to);
        // The old owner may have lost the write before. A former master that has just restarted only looks like that owner.
        let old = self.turning_points.owner_before(slot?, moved.index)?;
        let lost_by = |node| self.if_lost_by(node, moved.index, slot?, executions, last);
        if let Some(lost) = lost_by(old) {
            let giver = migration.and_then(|migration| migration.handover?.from);
            let giver =
                giver.filter(|giver| lost.cause == LossCause::Unexplained && *giver != moved.to);
            return giver.and_then(lost_by).or(Some(lost));
        }
        let began_elsewhere = migration.is_some_and(|migration| {
            migration.method == Method::KeyByKey && migration.source != Some(old)
        });
        if began_elsewhere && self.turning_points.has_dropped_keys(old, moved.index) {
            let old = self.cluster.name(old);
            let why = format!(
                "a reshard went on after {old} had replaced its source, and left the keys of {old} behind"
            );
            return Some(Explanation::new(LossCause::Open, why, &[moved.index]));
        }
        // A replaced master can keep the slot in its own table, and take it back from its successor.
        let source = migration.and_then(|migration| migration.source);
        let of_source = source.filter(|_| began_elsewhere).and_then(lost_by);
        if let Some(forced) = of_source.filter(|lost| lost.cause == LossCause::Forced) {
            return Some(forced);
        }
        let place = Place {
            slot,
            nodes: &[last.node, old, moved.to],
            since_us: last.at_us,
        };
        Some(if self.cluster.operator_commands.has_assigned(place) {
            let why = "an operator moved slots without their keys".into();
            Explanation::new(LossCause::Open, why, &[moved.index])
        } else {
            let why = format!("the slot moved to {owner} without this key");
            Explanation::vanished(why, &[moved.index])
        })
    }
}
