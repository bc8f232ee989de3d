//! The ways to restore the lost shards of a real cluster. No evidence shows whether a node can start, so each way has a
//! condition: first the masters that we have not seen are needed, then they are not, and then no node is.

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::judge::cluster_state::Role;

use crate::advice::change::Work;
use crate::advice::rules::restore::{Heir, Restore, Restores};
use crate::import::facts::copies::choice::{Choice, Kept};
use crate::import::facts::copies::{Content, Holder, Place, Shard, ShardCopy};
use crate::import::facts::disagreements::Mistake;
use crate::import::facts::imported::Imported;
use crate::layout::Layout;

pub(super) struct Alternative {
    /// Completes "if".
    pub(super) when: Option<Sentence>,
    pub(super) restores: Restores,
}

struct Search<'a> {
    imported: &'a Imported<'a>,
    layout: &'a Layout,
    /// The nodes that are assumed not to start.
    unable: Vec<usize>,
}

pub(super) fn find(imported: &Imported<'_>, layout: &Layout) -> Vec<Alternative> {
    let mut search = Search {
        imported,
        layout,
        unable: Vec::new(),
    };
    let seen = imported.lost_shards();
    let mut all = Vec::new();
    loop {
        let shards = seen.iter().map(|shard| shard.without(&search.unable));
        let shards: Vec<Shard> = shards.collect();
        let decided = search.alternative(&shards);
        all.extend(decided.or_else(|| search.alternative(&search.with_moved_masters(&shards))));
        let mut next: Vec<usize> = shards.iter().flat_map(needed).collect();
        let is_master = |node: &usize| shards.iter().any(|shard| shard.master == *node);
        if next.iter().any(is_master) {
            next.retain(is_master);
        }
        if next.is_empty() {
            return all;
        }
        search.unable.extend(next);
    }
}

/// The nodes that are down and unseen, and on which the choice depends.
fn needed(shard: &Shard) -> Vec<usize> {
    let copies = match shard.choice() {
        Choice::Keep(kept) if shard.named.is_none() => Vec::from_iter(kept.copy),
        Choice::Look(copies) => copies,
        Choice::Keep(_) | Choice::Diverged(_) | Choice::Unordered => Vec::new(),
    };
    let unseen = copies.iter().filter(|copy| is_unseen_and_down(copy));
    unseen.map(|copy| copy.node).collect()
}

fn is_unseen_and_down(copy: &ShardCopy) -> bool {
    copy.content == Content::NotSeen && !copy.runs() && !copy.is_loading
}

impl Search<'_> {
    /// A master that runs at another address has no files to look at. Its script counts its keys instead.
    fn with_moved_masters(&self, shards: &[Shard]) -> Vec<Shard> {
        let mut shards = shards.to_vec();
        for shard in &mut shards {
            if self.imported.is_displaced(shard.master) && needed(shard).contains(&shard.master) {
                shard.named = Some(shard.master);
            }
        }
        shards
    }

    /// `None` unless each shard has a copy to keep.
    fn alternative(&self, shards: &[Shard]) -> Option<Alternative> {
        let (mut restores, mut able) = (Vec::new(), Vec::new());
        for shard in shards {
            let kept = shard.kept()?;
            let is_open = |copy: &&ShardCopy| {
                is_unseen_and_down(copy)
                    && (shard.named.is_none() || self.imported.is_displaced(copy.node))
            };
            able.extend(kept.copy.iter().filter(is_open).map(|copy| copy.node));
            restores.push(self.restore(shard, &kept)?);
        }
        let clauses = self.clauses(&able);
        Some(Alternative {
            when: (!clauses.is_empty()).then(|| Sentence::join(clauses, ", and ")),
            restores: Restores {
                shards: restores,
                lacks_votes: self.are_masters_apart(),
            },
        })
    }

    fn in_layout(&self, node: usize) -> Option<usize> {
        self.layout.find(self.imported.any_name(node))
    }

    /// `None` for a master that runs, whose trouble is the network, and for one that no list has. Lone nodes stay as they are.
    fn restore(&self, shard: &Shard, kept: &Kept) -> Option<Restore> {
        let heir = match &kept.copy {
            Some(copy)
                if copy.is_master()
                    && (copy.runs() || self.imported.nodes[shard.master].is_added) =>
            {
                return None;
            }
            Some(copy) => Some(self.heir(copy)?),
            None => None,
        };
        let gives_up = heir.as_ref().is_none_or(|heir| !heir.may_have_keys);
        let unplaced = self.unplaced().filter(|_| gives_up);
        let at_risk = kept.at_risk.iter().copied().chain(unplaced);
        let heir_node = kept.copy.as_ref().map(|copy| copy.node);
        let siblings = shard.copies.iter().filter(|copy| {
            let is_replica = !copy.is_master() && self.imported.lone(copy.node).is_none();
            is_replica && copy.runs() && Some(copy.node) != heir_node
        });
        let may_stand = |copy: &&ShardCopy| {
            !matches!(self.imported.state.members[copy.node].unfit(), Ok(Some(_)))
        };
        // An empty one may follow a wiped master, whose pings raise its offset.
        let contained = siblings
            .clone()
            .filter(|copy| !kept.at_risk.contains(&copy.node) && !copy.is_empty());
        let contained = contained
            .filter_map(|copy| self.in_layout(copy.node).zip(copy.seen()?.position.clone()));
        Some(Restore {
            master: self.in_layout(shard.master)?,
            is_master_loading: shard.of_listed_master().is_some_and(|copy| copy.is_loading),
            is_master_displaced: self.imported.is_displaced(shard.master),
            heir,
            at_risk: at_risk.filter_map(|node| self.in_layout(node)).collect(),
            contained: contained.collect(),
            rivals: siblings
                .filter(may_stand)
                .filter_map(|copy| self.in_layout(copy.node))
                .collect(),
        })
    }

    /// The dead nodes whose shard no list shows. Each may have a copy of any.
    fn unplaced(&self) -> impl Iterator<Item = usize> {
        let Imported {
            nodes,
            state,
            known,
            ..
        } = self.imported;
        (0..nodes.len()).filter(|node| {
            let named = &nodes[*node];
            let lacks_shard = named.lacks_shard || state.members[*node].role == Role::Idle;
            named.is_lost && lacks_shard && !known.told.is_gone(named.node.id)
        })
    }

    fn are_masters_apart(&self) -> bool {
        self.imported.disagreements.iter().any(|found| {
            let mut subjects = found.subjects.iter();
            matches!(found.mistake, Mistake::Unreachable | Mistake::Unknown)
                && subjects.any(|node| self.imported.nodes[*node].owns_slots())
        })
    }

    fn heir(&self, copy: &ShardCopy) -> Option<Heir> {
        let start = match copy.place {
            Place::Memory | Place::LoadedFiles => None,
            Place::Files if self.imported.is_displaced(copy.node) => Some(Work::Find),
            Place::Files => Some(Work::Start),
            Place::Snapshot => Some(Work::StartFrom { appendonly: false }),
            Place::AppendOnlyFile => Some(Work::StartFrom { appendonly: true }),
        };
        let position = copy.seen().and_then(|seen| seen.position.clone());
        // A former master starts as one, and draws a new replication id.
        let keeps_id = copy.runs() || copy.holder == Holder::Other;
        Some(Heir {
            node: self.in_layout(copy.node)?,
            start,
            is_loading: copy.is_loading,
            may_have_keys: !copy.is_empty(),
            position: position.filter(|_| keeps_id),
        })
    }

    fn clauses(&self, able: &[usize]) -> Vec<Sentence> {
        let names = |nodes: &[usize], has_moved| {
            let nodes = nodes
                .iter()
                .filter(|node| self.imported.is_displaced(**node) == has_moved);
            self.imported.names(nodes.copied())
        };
        let wiped = match &names(&self.unable, true)[..] {
            [] => None,
            [one] => Some(sentence!(
                "{} came back without its nodes.conf",
                Sentence::node(one)
            )),
            all => Some(sentence!(
                "{} came back without their nodes.conf",
                Sentence::nodes(all)
            )),
        };
        let dead = match &names(&self.unable, false)[..] {
            [] => None,
            [one] => Some(sentence!("{} cannot be started", Sentence::node(one))),
            [one, other] => Some(sentence!(
                "neither {} nor {} can be started",
                Sentence::node(one),
                Sentence::node(other)
            )),
            all => Some(sentence!("none of {} can be started", Sentence::nodes(all))),
        };
        let moved = match &names(able, true)[..] {
            [] => None,
            [one] => Some(sentence!(
                "{} runs at another address, with its files",
                Sentence::node(one)
            )),
            all => Some(sentence!(
                "{} run at other addresses, with their files",
                Sentence::nodes(all)
            )),
        };
        let startable = Some(names(able, false)).filter(|all| !all.is_empty());
        let startable = startable.map(|all| sentence!("{} can be started", Sentence::nodes(&all)));
        [wiped, dead, moved, startable]
            .into_iter()
            .flatten()
            .collect()
    }
}
