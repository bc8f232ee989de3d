//! Turns the chosen copies of a real cluster into what must happen to each shard.
//!
//! There is one way. No evidence shows whether a node can start, so we expect that it can, until `--gone` says otherwise.

use redrill_reports::diagnostics::{NextStep, Sentence, sentence};
use redrill_sim::judge::cluster_state::Unfit;

use crate::advice::rules::restore::{Appendonly, Fate, Heir, Outdated, Restore, Restores};
use crate::diagnosis::phrases::ask_with;
use crate::import::facts::copies::choice::{Choice, Kept};
use crate::import::facts::copies::{Holder, Place, Shard, ShardCopy};
use crate::import::facts::disagreements::Mistake;
use crate::import::facts::imported::Imported;
use crate::import::facts::lost_nodes::is_forgotten;
use redrill::advice::change::Work;
use redrill::advice::change::shard_data::DataFile;
use redrill::drill::Condition;
use redrill::layout::Layout;

/// The copy to keep of each shard at stake.
pub(super) struct Chosen<'a> {
    imported: &'a Imported<'a>,
    pub(super) shards: Vec<(&'a Shard, Kept)>,
}

/// A master that runs at another address has no files to look at. Its script counts its keys instead.
fn kept(imported: &Imported<'_>, shard: &Shard) -> Option<Kept> {
    if let Choice::Look(open) = shard.choice()
        && imported.is_displaced(shard.master)
    {
        let master = open.iter().find(|copy| copy.node == shard.master)?;
        return Some(shard.keeping(Some(master)));
    }
    shard.kept()
}

impl<'a> Chosen<'a> {
    /// `None` while a choice is open.
    pub(super) fn of(imported: &'a Imported<'a>) -> Option<Self> {
        let shards = imported.shards_at_stake().iter();
        let shards = shards.map(|shard| Some((shard, kept(imported, shard)?)));
        Some(Self {
            imported,
            shards: shards.collect::<Option<_>>()?,
        })
    }

    pub(super) fn heirs(&self) -> impl Iterator<Item = &ShardCopy> {
        self.shards
            .iter()
            .filter_map(|(_, kept)| kept.copy.as_ref())
    }

    /// The masters that run with an older copy.
    pub(super) fn to_stop(&self) -> impl Iterator<Item = &Shard> {
        let shards = self.shards.iter().map(|(shard, _)| *shard);
        shards.filter(|shard| shard.replaces_running_master())
    }

    /// The stopped heirs, by whether they seem to have moved.
    fn absent(&self, has_moved: bool) -> Vec<&str> {
        let absent = self.heirs().filter(|copy| !copy.runs() && !copy.is_loading);
        let meant = absent.filter(|copy| self.imported.is_displaced(copy.node) == has_moved);
        self.imported.names(meant.map(|copy| copy.node))
    }

    /// Completes "if".
    pub(super) fn condition(&self) -> Option<Sentence> {
        let moved = self.absent(true);
        let names = Sentence::nodes(&moved);
        match moved.len() {
            0 => None,
            1 => Some(sentence!(
                "{} runs at another address, with its files",
                names
            )),
            _ => Some(sentence!(
                "{} run at other addresses, with their files",
                names
            )),
        }
    }

    /// What to do if an heir cannot serve.
    pub(super) fn otherwise(&self) -> Vec<NextStep> {
        let cases = [
            (self.absent(false), "cannot start"),
            (self.absent(true), "came back without its nodes.conf"),
        ];
        let each = cases.into_iter().filter_map(|(nodes, fate)| {
            let subject = match nodes[..] {
                [] => return None,
                [one] if self.imported.is_master(one) => "that master",
                [_] => "that replica",
                _ => "one of these nodes",
            };
            Some(ask_with("--gone", &nodes, sentence!("{subject} {fate}")))
        });
        each.collect()
    }

    /// The cluster as it is when its outdated masters have been stopped.
    pub(super) fn after_stops(&self, layout: &Layout) -> Option<Layout> {
        let masters = self
            .to_stop()
            .map(|shard| self.in_layout(layout, shard.master));
        let masters: Vec<usize> = masters.collect::<Option<_>>()?;
        if masters.is_empty() {
            return Some(layout.clone());
        }
        let stopped = layout.with_nodes(|nodes| {
            for (node, (spec, trouble)) in nodes.iter_mut().enumerate() {
                if masters.contains(&node) {
                    trouble.condition = Some(Condition::Down);
                } else if spec
                    .replica_of
                    .is_some_and(|master| masters.contains(&master))
                {
                    trouble.condition.get_or_insert(Condition::Stuck);
                }
            }
        });
        stopped.ok()
    }

    /// `None` if a lost master runs, whose trouble is the network, or if no list has it. Lone nodes stay as they are.
    pub(super) fn restores(&self, layout: &Layout) -> Option<Restores> {
        let shards = self.shards.iter();
        let shards = shards.map(|(shard, kept)| self.restore(layout, shard, kept));
        let outdated = self.imported.outdated_elsewhere().filter_map(|node| {
            Some(Outdated {
                node: self.in_layout(layout, node)?,
                is_loading: self.imported.loads_its_files(node),
            })
        });
        Some(Restores {
            shards: shards.collect::<Option<_>>()?,
            lacks_votes: self.are_masters_apart() || self.has_forgotten_voter(),
            has_gaps: !self.imported.unowned_slots().is_empty(),
            outdated: outdated.collect(),
        })
    }

    fn in_layout(&self, layout: &Layout, node: usize) -> Option<usize> {
        layout.find(self.imported.any_name(node))
    }

    fn restore(&self, layout: &Layout, shard: &Shard, kept: &Kept) -> Option<Restore> {
        let imported = self.imported;
        let is_beyond_us = |copy: &ShardCopy| {
            copy.is_master()
                && (copy.runs() && !shard.has_running_master
                    || imported.nodes[shard.master].is_added)
        };
        let heir = match &kept.copy {
            Some(copy) if is_beyond_us(copy) => return None,
            Some(copy) => Some(self.heir(layout, shard, copy)?),
            None => None,
        };
        let gives_up = heir.as_ref().is_none_or(|heir| !heir.may_have_keys);
        let mut at_risk = kept.at_risk.clone();
        if gives_up {
            at_risk.extend(imported.unplaced());
            let copies = shard.copies.iter();
            let unloaded = copies.filter(|copy| imported.may_have_ignored_file(copy));
            at_risk.extend(unloaded.map(|copy| copy.node));
        }
        if gives_up || kept.copy.as_ref().is_some_and(ShardCopy::has_unseen_files) {
            at_risk.extend(imported.of_foreign_history());
        }
        let is_heir = |node: usize| kept.copy.as_ref().is_some_and(|copy| copy.node == node);
        // One that starts has `Heir::is_exposed` instead.
        at_risk.retain(|node| {
            !(is_heir(*node) && heir.as_ref().is_some_and(|heir| heir.start.is_some()))
        });
        let others = || shard.copies.iter().filter(|copy| !is_heir(copy.node));
        let is_settled = shard.has_running_master && is_heir(shard.master);
        // An empty one may follow a wiped master, whose pings raise its offset.
        let contained = others().filter(|copy| {
            copy.runs()
                && !is_settled
                && !copy.is_master()
                && !copy.is_empty()
                && !kept.at_risk.contains(&copy.node)
        });
        let contained = contained.filter_map(|copy| {
            self.in_layout(layout, copy.node)
                .zip(copy.seen()?.position.clone())
        });
        let stopped = others().filter(|copy| {
            imported.may_start(copy) || copy.is_master() && shard.has_running_master
        });
        let rivals = imported.state.replicas_of(shard.master).filter(|replica| {
            // One that only lacks the FAIL mark of its master can get that during the repair.
            let is_barred = matches!(
                imported.state.members[*replica].unfit(),
                Ok(Some(Unfit::Barred(_)))
            );
            let is_unfit = is_barred || imported.nodes[*replica].is_outside_its_shard();
            !(is_heir(*replica) || imported.nodes[*replica].is_lost || is_unfit || is_settled)
        });
        let copies = shard.copies.iter();
        let empty = copies.filter(|copy| copy.seen().is_some() && copy.is_empty());
        let find = |node: usize| self.in_layout(layout, node);
        let mut rivals: Vec<usize> = rivals.filter_map(find).collect();
        if shard.replaces_running_master() {
            rivals.extend(self.spare_replicas(layout));
        }
        Some(Restore {
            master: find(shard.master)?,
            fate: self.fate(shard),
            listed_ms: imported.known.listed_ms(),
            heir,
            stopped: stopped.filter_map(|copy| find(copy.node)).collect(),
            at_risk: at_risk.into_iter().filter_map(find).collect(),
            loading: others()
                .filter(|copy| copy.is_loading)
                .filter_map(|copy| find(copy.node))
                .collect(),
            empty: empty.filter_map(|copy| find(copy.node)).collect(),
            contained: contained.collect(),
            rivals,
        })
    }

    /// A master that runs without replicas attracts these, and they take over when we stop it. Of each shard, only the one
    /// with the lowest id migrates, so that shard keeps a replica that can take over.
    fn spare_replicas(&self, layout: &Layout) -> Vec<usize> {
        let at_stake = self
            .shards
            .iter()
            .filter_map(|(shard, _)| self.in_layout(layout, shard.master));
        let at_stake: Vec<usize> = at_stake.collect();
        let others = layout
            .masters()
            .into_iter()
            .filter(|master| !at_stake.contains(master));
        let spares = others.filter_map(|master| {
            let replicas = layout.running_replicas_of(master);
            let first = *replicas
                .iter()
                .min_by_key(|node| layout.nodes()[**node].id)?;
            let config = layout.scenario.config_of(first);
            let may_migrate = config.cluster_allow_replica_migration
                && replicas.len() > config.cluster_migration_barrier.max(1) as usize;
            (may_migrate && !config.cluster_replica_no_failover).then_some(first)
        });
        spares.collect()
    }

    fn fate(&self, shard: &Shard) -> Fate {
        let Imported { nodes, known, .. } = self.imported;
        match shard.of_listed_master() {
            Some(master) if shard.has_running_master => Fate::Restarted {
                is_empty: master.is_empty(),
                appends: self.imported.appends(shard.master),
            },
            Some(master) if master.is_loading => Fate::Loading,
            _ if self.imported.is_displaced(shard.master) => Fate::Displaced {
                by_lone_node: !known.lone.is_empty()
                    || known.told.is_gone(nodes[shard.master].node.id),
            },
            _ if is_forgotten(&nodes[shard.master], nodes, known) => Fate::Forgotten,
            _ => Fate::Down,
        }
    }

    fn are_masters_apart(&self) -> bool {
        self.imported.disagreements.iter().any(|found| {
            let mut subjects = found.subjects.iter();
            matches!(
                found.mistake,
                Mistake::Unreachable | Mistake::StillMarked | Mistake::Unknown
            ) && subjects.any(|node| self.imported.nodes[*node].owns_slots())
        })
    }

    /// Since Redis 7.2, gossip removes a forgotten node again for a minute, although it was met. Its vote is lost then.
    fn has_forgotten_voter(&self) -> bool {
        self.shards.iter().any(|(shard, kept)| {
            self.fate(shard) == Fate::Forgotten
                && kept.copy.as_ref().is_some_and(ShardCopy::is_master)
        })
    }

    /// Whether the start of an heir can cost it a file.
    ///
    /// Its next save overwrites a file that it has not loaded. A replica copies whatever answers at the address of its
    /// master. After the stop of a master, that can also be a replica that we have not seen, and that has won the election.
    /// If some slots have no owner, they may go to another master first, and the heir then deletes their keys.
    pub(super) fn is_exposed(&self, shard: &Shard, heir: &ShardCopy) -> bool {
        let may_resync = heir.node != shard.master
            && matches!(
                self.fate(shard),
                Fate::Restarted { .. } | Fate::Displaced { .. }
            );
        heir.may_have_other_file() || may_resync || !self.imported.unowned_slots().is_empty()
    }

    /// Whether slots without an owner seem to have been of this shard. If another master gets them, an heir that starts
    /// deletes their keys.
    fn borders_on_gap(&self, shard: &Shard) -> bool {
        let own = &self.imported.nodes[shard.master].node.slots;
        let gaps = self.imported.unowned_slots().ranges();
        let mut beside = gaps
            .iter()
            .flat_map(|gap| [gap.first.wrapping_sub(1), gap.last + 1]);
        beside.any(|slot| own.iter().any(|other| other == slot))
    }

    fn heir(&self, layout: &Layout, shard: &Shard, copy: &ShardCopy) -> Option<Heir> {
        let start = match self.imported.file_to_load(copy) {
            _ if copy.runs() => None,
            _ if is_sought(self.imported, copy) => Some(Work::Find),
            Some(file) => Some(Work::StartFrom(file)),
            None => Some(Work::Start),
        };
        // A former master starts as one, and draws a new replication id.
        let keeps_id = copy.runs() || copy.holder == Holder::Other;
        let position = match copy.seen() {
            Some(seen) if keeps_id => seen.position.clone(),
            Some(_) | None => None,
        };
        let keeps_all = start.is_none() || copy.is_empty() || !self.borders_on_gap(shard);
        Some(Heir {
            node: self.in_layout(layout, copy.node)?,
            start,
            is_loading: copy.is_loading,
            is_exposed: self.is_exposed(shard, copy),
            was_master: copy.holder == Holder::FormerMaster,
            is_kept_unseen: shard.named.is_some() && copy.has_unseen_files(),
            may_have_keys: !copy.is_empty(),
            count: self.imported.count(copy).filter(|_| keeps_all),
            position,
            appendonly: appendonly(self.imported, copy),
        })
    }
}

/// Whether its node seems to run at another address, so that the repair looks for it in place of a start.
fn is_sought(imported: &Imported<'_>, copy: &ShardCopy) -> bool {
    copy.place == Place::Files && imported.is_displaced(copy.node)
}

/// A node that runs may have been started for an earlier repair that has stopped.
pub(super) fn appendonly(imported: &Imported<'_>, copy: &ShardCopy) -> Option<Appendonly> {
    let known = imported.known;
    let declared = known.next_start("appendonly").value();
    if copy.runs() {
        let answers = known.answers.get(&imported.nodes.get(copy.node)?.node.id)?;
        let is_off = answers.setting_in_info("appendonly") == Some("no");
        return (is_off && declared == Some("yes")).then_some(Appendonly::MustBeOn);
    }
    if is_sought(imported, copy) || imported.file_to_load(copy)? != DataFile::Snapshot {
        return None;
    }
    match (declared, known.running("appendonly").value()) {
        (Some("no"), _) => None,
        (Some(_), _) | (None, Some("yes")) => Some(Appendonly::MustBeOn),
        // It may have been turned off only with `CONFIG SET`.
        (None, _) => Some(Appendonly::MayBeOn),
    }
}
