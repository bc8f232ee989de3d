//! Chooses the copy that contains all others, or says why there is none.

use super::order::{Contains, contains};
use super::{Content, Shard, ShardCopy};

/// A master sends its replicas a `PING` of this size every ten seconds.
const PING_BYTES: u64 = 14;

#[derive(Clone, Debug)]
pub(crate) enum Choice {
    Keep(Box<Kept>),
    /// The copies of these nodes could decide.
    Look(Vec<ShardCopy>),
    /// Each of the two may have writes that the other lacks.
    Diverged([usize; 2]),
    /// The hints disagree about these two.
    Disputed([usize; 2]),
    /// All that can be seen does not say which is newer.
    Unordered,
}

#[derive(Clone, Debug)]
pub(crate) struct Kept {
    /// `None` if no node of the shard can start.
    pub(crate) copy: Option<ShardCopy>,
    /// The nodes whose copies may have writes that this one lacks.
    pub(crate) at_risk: Vec<usize>,
}

impl Choice {
    /// `None` while it is open.
    pub(crate) fn kept(&self) -> Option<&Kept> {
        match self {
            Self::Keep(kept) => Some(kept),
            Self::Look(_) | Self::Diverged(_) | Self::Disputed(_) | Self::Unordered => None,
        }
    }
}

impl Shard {
    pub(crate) fn choice(&self) -> Choice {
        let usable = || self.copies.iter().filter(|copy| copy.can_serve());
        if let Some(named) = usable().find(|copy| Some(copy.node) == self.named) {
            return self.keep(Some(named));
        }
        let has_all = |own: &&ShardCopy| {
            let mut answers = usable().map(|other| contains(own, other));
            answers.all(|answer| matches!(answer, Contains::Proved | Contains::Likely))
        };
        // Of equal copies, one in memory serves at once, and that of the master needs no failover.
        let best = usable().filter(has_all).min_by_key(|copy| {
            let at_risk = self.keeping(Some(copy)).at_risk.len();
            let is_ready = copy.runs() && at_risk == 0;
            (at_risk, !is_ready, !copy.is_master(), !copy.runs())
        });
        match best {
            _ if self.has_running_master => self.beside_running_master(best),
            None if usable().next().is_some() => self.obstacle(),
            Some(_) | None => self.keep(best),
        }
    }

    /// To stop a master is an outage. So it keeps its slots unless we have seen a better copy.
    fn beside_running_master(&self, best: Option<&ShardCopy>) -> Choice {
        let master = &self.copies[0];
        if let Some(best) = best.filter(|best| best.is_master() || shows_more(best, master)) {
            return self.keep(Some(best));
        }
        match self.obstacle() {
            look @ Choice::Look(_) => look,
            Choice::Keep(_) | Choice::Diverged(_) | Choice::Disputed(_) | Choice::Unordered => {
                self.keep(Some(master))
            }
        }
    }

    pub(crate) fn replaces_running_master(&self) -> bool {
        let heir = self.kept().and_then(|kept| kept.copy);
        self.has_running_master && heir.is_some_and(|copy| !copy.is_master())
    }

    pub(crate) fn is_proved_to_contain_master(&self, copy: &ShardCopy) -> bool {
        let master = self.of_listed_master();
        master.is_some_and(|master| contains(copy, master) == Contains::Proved)
    }

    /// `None` while the choice is open.
    pub(crate) fn kept(&self) -> Option<Kept> {
        self.choice().kept().cloned()
    }

    /// Also if all its nodes are gone.
    pub(crate) fn has_no_key(&self) -> bool {
        let mut copies = self.copies.iter();
        copies.all(|copy| copy.is_empty() || copy.content == Content::Gone)
    }

    fn keep(&self, copy: Option<&ShardCopy>) -> Choice {
        Choice::Keep(Box::new(self.keeping(copy)))
    }

    pub(crate) fn keeping(&self, kept: Option<&ShardCopy>) -> Kept {
        let is_safe = |other: &ShardCopy| {
            // It can take writes until it is stopped, and may have a file that it has not loaded.
            let is_replaced = self.has_running_master
                && other.is_master()
                && kept.is_some_and(|kept| !kept.is_master());
            let is_contained = kept.is_some_and(|kept| contains(kept, other) == Contains::Proved);
            other.content == Content::Gone || is_contained && !is_replaced
        };
        let at_risk = self.copies.iter().filter(|other| !is_safe(other));
        Kept {
            copy: kept.cloned(),
            at_risk: at_risk.map(|copy| copy.node).collect(),
        }
    }

    fn obstacle(&self) -> Choice {
        let copies = || self.copies.iter();
        let is_open = |copy: &&ShardCopy| {
            // Only a time compares it with an append-only file, also if a sibling has the same offset.
            let needs_files = copy.seen().is_some_and(|seen| seen.needs_files) && !copy.is_empty();
            let is_contained = copies()
                .any(|other| other.node != copy.node && contains(other, copy) == Contains::Proved);
            needs_files || copy.content == Content::NotSeen && !is_contained
        };
        let open: Vec<ShardCopy> = copies().filter(is_open).cloned().collect();
        if !open.is_empty() {
            return Choice::Look(open);
        }
        let pair_that_is = |answer| {
            let mut pairs = copies().flat_map(|own| copies().map(move |other| (own, other)));
            let (own, other) = pairs.find(|(own, other)| contains(own, other) == answer)?;
            Some([own.node, other.node])
        };
        let diverged = pair_that_is(Contains::Diverged).map(Choice::Diverged);
        diverged
            .or_else(|| pair_that_is(Contains::Disputed).map(Choice::Disputed))
            .unwrap_or(Choice::Unordered)
    }
}

/// For a copy that contains the other. In an idle shard, the offset grows without any write, and a full sync gives a file a
/// new time.
fn shows_more(own: &ShardCopy, other: &ShardCopy) -> bool {
    let Some((ours, theirs)) = own.seen().zip(other.seen()) else {
        return false;
    };
    match (
        ours.position.as_ref().zip(theirs.position.as_ref()),
        ours.keys,
    ) {
        (Some((own, other)), _) => {
            ours.keys != theirs.keys || own.offset.abs_diff(other.offset) % PING_BYTES != 0
        }
        (None, Some(keys)) => theirs.keys.is_some_and(|theirs| keys > theirs),
        // Its time is that of a command.
        (None, None) => true,
    }
}
