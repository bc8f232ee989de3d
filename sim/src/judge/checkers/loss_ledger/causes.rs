//! Why writes were lost.
//!
//! The data that the audit read have a lineage ([`Keyspaces::lineage`]), and the lost write has another. We look for the
//! first data in the lineage of the audit that lack the write and that clients could write to. They are the cause: Redis
//! Cluster allows some ways to continue with older data, and forbids the others.

use redrill_node::KeyspaceChange;

use super::turning_points::{Crash, TurningPoints};
use super::{LossCause, OldVersions};
use crate::judge::checkers::ClusterModel;
use crate::judge::checkers::keyspaces::{Data, Execution, Keyspace, Keyspaces};
use crate::judge::checkers::operator_commands::Place;
use crate::log::evidence::Evidence;

pub(super) struct Causes<'b, 't> {
    pub(super) cluster: &'b ClusterModel<'t>,
    pub(super) keyspaces: &'b Keyspaces,
    pub(super) turning_points: &'b TurningPoints,
}

pub(super) struct Explanation {
    pub(super) cause: LossCause,
    pub(super) why: String,
    /// Indexes of records.
    pub(super) evidence: Vec<usize>,
    /// Whether the write reached the final data, and nothing in the log has removed its key.
    pub(super) has_vanished: bool,
}

impl Explanation {
    pub(super) fn new(cause: LossCause, why: String, evidence: &[usize]) -> Self {
        Self {
            cause,
            why,
            evidence: evidence.to_vec(),
            has_vanished: false,
        }
    }

    pub(super) fn vanished(why: String, evidence: &[usize]) -> Self {
        Self {
            has_vanished: true,
            ..Self::new(LossCause::Unexplained, why, evidence)
        }
    }
}

impl Causes<'_, '_> {
    /// Why `found` lacks a write in `slot`. `executions` are all times at which a node executed it, also for a key that
    /// moved to another master; there is at least one. Without a slot, it does not matter who owned it.
    pub(super) fn of(
        &self,
        slot: Option<u16>,
        executions: &[Execution],
        found: Option<Data>,
    ) -> Explanation {
        let open = |why: &str| Explanation::new(LossCause::Open, why.to_owned(), &[]);
        let Some(last) = executions.last() else {
            return open("nobody executed it");
        };
        let (Some(found), Some(written)) = (found, last.data()) else {
            return open("the log does not say which data the nodes had");
        };
        let explanation = self.compare(slot, executions, last, written, found);
        if explanation.cause != LossCause::Unexplained {
            return explanation;
        }
        let (commands, header) = (&self.cluster.operator_commands, self.cluster.header());
        let holder = self.keyspaces.get(found.keyspace).map(|it| it.node);
        let mut nodes = holder.into_iter().chain([last.node]);
        let outsider = nodes.find(|it| self.cluster.membership.is_claimant(*it));
        let lineage = self.keyspaces.lineage(found);
        let keyspaces = lineage
            .iter()
            .filter_map(|data| self.keyspaces.get(data.keyspace));
        let mut holders: Vec<_> = keyspaces.map(|keyspace| keyspace.node).collect();
        holders.extend(executions.iter().map(|execution| execution.node));
        if commands.has_written(Place {
            slot,
            nodes: &holders,
            since_us: last.at_us,
        }) {
            // The servers need not be the reason. The log does not say which keys were edited.
            Explanation {
                has_vanished: explanation.has_vanished,
                ..open("a command of an operator may have changed or deleted keys")
            }
        } else if let Some(node) = outsider.filter(|_| !explanation.has_vanished) {
            let name = self.cluster.name(node);
            open(&format!(
                "{name} was outside of the cluster, and an operator has given it slots"
            ))
        } else if OldVersions::are_needed(header) {
            open("event logs of 0.1 and 0.2 do not say which data the nodes had")
        } else if !header.has(Evidence::DataVersions) {
            open("the log does not say which data the nodes had")
        } else {
            explanation
        }
    }

    pub(super) fn compare(
        &self,
        slot: Option<u16>,
        executions: &[Execution],
        last: &Execution,
        written: Data,
        found: Data,
    ) -> Explanation {
        let lineage = self.keyspaces.lineage(found);
        if let Some(kept) = executions.iter().rfind(|it| it.is_in(&lineage)) {
            return self.of_removed(slot, executions, kept, last, &lineage);
        }
        if slot.is_some_and(|slot| !self.turning_points.owned(last.node, slot, usize::MAX)) {
            return match executions {
                [originals @ .., _] if !originals.is_empty() && self.is_mere_copy(slot, last) => {
                    self.of(slot, originals, Some(found))
                }
                _ => self.of_importer(slot, last),
            };
        }
        let branch = self.line_of_service(written);
        let is_on_branch = |data: &Data| branch.iter().any(|it| it.keyspace == data.keyspace);
        if !lineage.iter().any(is_on_branch)
            && let Some(moved) = (self.of_move(slot, executions, last, &lineage))
                .or_else(|| self.of_open_slot(slot?, executions, last, found))
        {
            return moved;
        }
        let served_without = |data: &Data| self.served(data, slot).filter(|_| !is_on_branch(data));
        let later: Vec<&Keyspace> = lineage.iter().rev().filter_map(served_without).collect();
        // A restart only matters if the node once had the write, or had already replaced the data that contain it.
        let matters = |loaded: &Keyspace| {
            self.before(loaded).is_some_and(|before| {
                let line = self.line_of_service(before);
                executions.iter().any(|it| it.is_in(&line))
                    || slot.is_some() && line.iter().any(|it| served_without(it).is_some())
            })
        };
        let loses = |it: &&&Keyspace| it.why != KeyspaceChange::Loaded || matters(it);
        let of_branch = self.of_lost_branch(&branch, &lineage);
        // An operator may have ended the branch before the later data began.
        let is_earlier = |first: &Keyspace| {
            let mut evidence = of_branch.evidence.iter();
            of_branch.cause == LossCause::Forced && evidence.all(|index| *index < first.index)
        };
        match later.iter().find(loses).or(later.last()) {
            Some(first) if !is_earlier(first) => self.of_keyspace(slot, first, executions, last),
            Some(_) | None => of_branch,
        }
    }

    /// The keyspace of these data, if clients could write to this slot in it, or to any.
    fn served(&self, data: &Data, slot: Option<u16>) -> Option<&Keyspace> {
        let keyspace = self.keyspaces.get(data.keyspace)?;
        let owned = |slot| self.turning_points.owned(keyspace.node, slot, keyspace.end);
        let is_served = keyspace.is_served && slot.is_none_or(owned);
        is_served.then_some(keyspace)
    }

    /// These data and all before, also those that were lost when a process ended.
    pub(super) fn line_of_service(&self, data: Data) -> Vec<Data> {
        let mut line = self.keyspaces.lineage(data);
        while let Some(first) = line
            .last()
            .and_then(|data| self.keyspaces.get(data.keyspace))
            && let Some(before) = self.before(first)
        {
            line.extend(self.keyspaces.lineage(before));
        }
        line
    }

    /// Clients could write to these data, although they lacked the write.
    fn of_keyspace(
        &self,
        slot: Option<u16>,
        keyspace: &Keyspace,
        executions: &[Execution],
        last: &Execution,
    ) -> Explanation {
        let name = self.cluster.name(keyspace.node);
        let mut promotions = self.turning_points.promotions.iter();
        let promotion =
            promotions.rfind(|it| it.node == keyspace.node && it.index <= keyspace.index);
        match keyspace.why {
            KeyspaceChange::Released => match promotion {
                Some(promotion) if promotion.at_us == keyspace.at_us => {
                    self.of_promotion(promotion, keyspace, executions, last)
                }
                _ => {
                    let why = format!("an operator made {name} a master with other data");
                    Explanation::new(LossCause::Open, why, &[keyspace.index])
                }
            },
            KeyspaceChange::Loaded => self.of_restart(slot, keyspace, executions),
            KeyspaceChange::Copied
            | KeyspaceChange::Continued
            | KeyspaceChange::Emptied
            | KeyspaceChange::Ended => {
                let why = format!("{name} deleted its data when it became a master");
                Explanation::new(LossCause::Unexplained, why, &[keyspace.index])
            }
        }
    }

    /// What a node had before these data.
    pub(super) fn before(&self, keyspace: &Keyspace) -> Option<Data> {
        self.keyspaces.before(keyspace.node, keyspace.index)
    }

    /// Whether a node had the write before these data.
    pub(super) fn had_it(&self, keyspace: &Keyspace, executions: &[Execution]) -> bool {
        let lineage = self
            .before(keyspace)
            .map(|data| self.keyspaces.lineage(data));
        lineage.is_some_and(|lineage| executions.iter().any(|it| it.is_in(&lineage)))
    }

    /// A master restarted without the write.
    fn of_restart(
        &self,
        slot: Option<u16>,
        loaded: &Keyspace,
        executions: &[Execution],
    ) -> Explanation {
        let name = self.cluster.name(loaded.node);
        if !self.had_it(loaded, executions) {
            // It lacked the write before, so this restart is not the reason.
            return match self.before(loaded) {
                Some(before) => self.of(slot, executions, Some(before)),
                None => {
                    let why = format!("{name} started with data that never contained it");
                    Explanation::new(LossCause::Unexplained, why, &[loaded.index])
                }
            };
        }
        let crash = self.turning_points.crash_before(loaded.node, loaded.index);
        let (cause, how) = self.by_restart(loaded, crash);
        let why = format!("{name} came back {how} and was still the master");
        let evidence = [crash.map_or(loaded.index, |crash| crash.index)];
        Explanation::new(cause, why, &evidence)
    }

    /// What a node lost because its process ended: everything that was not on its disk.
    pub(super) fn by_restart(
        &self,
        loaded: &Keyspace,
        crash: Option<&Crash>,
    ) -> (LossCause, &'static str) {
        let is_persistent = crash.is_some_and(|crash| crash.is_persistent);
        let syncs_all = self.cluster.config("appendfsync") == Some("always");
        let may_lose = !is_persistent
            || !syncs_all
            || self
                .cluster
                .operator_commands
                .has_configured(loaded.node, &["append", "no-append", "aof-"]);
        let cause = match may_lose {
            true => LossCause::NotPersisted,
            false => LossCause::Unexplained,
        };
        let how = match (is_persistent, loaded.version) {
            (true, _) => "without its last writes",
            (false, 0) => "without its data",
            (false, _) => "with an older RDB file",
        };
        (cause, how)
    }
}
