//! The node table: every node that this one knows, and who owns each slot.
//!
//! The rules of the protocol read it as plain data: `nodes[index]` is a [`Peer`], `nodes.owner(slot)`
//! its owner. How it is stored is another matter. In a cluster of a thousand nodes, the simulator
//! holds a million peers, and most of its time goes into waiting for their memory. So what gossip
//! reads of each peer is packed into eight bytes (`packed/`), and the table keeps both copies in step:
//! that is why flags, addresses and links of a peer are changed through [`NodeTable`].

mod due;
mod gossip;
mod links;
pub(crate) mod packed;
mod peer;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::memory::prefetch_all;

use crate::identity::{Address, Identity, NodeFlags};
use crate::ids::{LinkId, MYSELF, NodeId, PeerIndex};
use crate::slot::{SLOT_COUNT, Slot, SlotRange, SlotSet};
use crate::time::WallMillis;
use links::Links;
use packed::buckets::Buckets;
use packed::directory::Name;
use packed::rows::Rows;
use packed::schedule::Schedule;

pub(crate) use gossip::Heard;
pub(crate) use links::Held;
pub use links::Link;
pub use packed::directory::Directory;
#[cfg(test)]
pub(crate) use packed::directory::full as full_directory;
pub use packed::section::{Gossip, Section};
pub use packed::state_file::StateFile;
pub use peer::Peer;

/// No owner, in the slot map.
const NOBODY: u16 = u16::MAX;

/// Every node that this one knows (`cluster->nodes`), and who owns each slot.
#[derive(Clone, Debug)]
pub struct NodeTable {
    /// By index; some are vacant.
    peers: Vec<Peer>,
    /// Indices of removed peers, to be used again.
    vacant: Vec<PeerIndex>,
    /// What gossip reads of each peer, by index.
    rows: Rows,
    /// Index by node id.
    buckets: Buckets,
    directory: Arc<Directory>,
    /// Index by name in the directory; [`NOBODY`] if the name is not that of a peer.
    by_name: Vec<u16>,
    /// Whether the directory had no name left for a peer.
    has_nameless: bool,
    /// When the cron must check each peer.
    schedule: Schedule,
    /// Peers without a link, and peers in handshake.
    pub(crate) unconnected: BTreeSet<PeerIndex>,
    /// Peers that have no connection to this node: since when, or when they got the last MEET because of that.
    pub(crate) strangers: BTreeMap<PeerIndex, WallMillis>,
    /// Peers that this node suspects (PFAIL).
    pub(crate) suspects: BTreeSet<PeerIndex>,
    /// Failure reports by the peer they are about. Most peers have none.
    pub(crate) reports: BTreeMap<PeerIndex, Vec<Report>>,
    /// Grows with every change of roles, failures or ownership.
    pub(crate) topology: u64,
    links: Links,
    owners: Box<[u16; SLOT_COUNT]>,
    /// Number of slots that have an owner.
    owned_count: usize,
    /// Slots whose owner no longer claims them (`owner_not_claiming_slot`, from 7.0.13).
    pub(crate) unclaimed_by_owner: SlotSet,
    /// Slots that move away, with their target (`migrating_slots_to`).
    pub(crate) migrating: BTreeMap<Slot, PeerIndex>,
    /// Slots that this node imports, with their source (`importing_slots_from`).
    pub(crate) importing: BTreeMap<Slot, PeerIndex>,
    /// A buffer that keeps its memory between two calls: peers picked at random.
    drawn: Vec<PeerIndex>,
    /// The same: the peers that a received gossip section is about.
    found: Vec<Option<PeerIndex>>,
    /// The same: the peers in the gossip section that is being made, one bit each.
    mentioned: Vec<u64>,
}

/// A failure report (`clusterNodeFailReport`).
#[derive(Clone, Copy, Debug)]
pub struct Report {
    /// The reporting master.
    pub by: PeerIndex,
    /// When it last reported.
    pub at: WallMillis,
}

impl NodeTable {
    /// A table that knows only the node itself. `hash_seed` decides how ids share buckets, and so
    /// which peers are picked at random less often, as in Redis's hash table.
    pub(crate) fn new(
        myself: Peer,
        hash_seed: u64,
        directory: &Arc<Directory>,
        now: WallMillis,
    ) -> Self {
        let mut buckets = Buckets::new(hash_seed);
        buckets.insert(myself.id, MYSELF);
        let mut table = Self {
            peers: vec![myself],
            vacant: Vec::new(),
            rows: Rows::new(now),
            buckets,
            directory: Arc::clone(directory),
            by_name: Vec::new(),
            has_nameless: false,
            schedule: Schedule::default(),
            unconnected: BTreeSet::new(),
            strangers: BTreeMap::new(),
            suspects: BTreeSet::new(),
            reports: BTreeMap::new(),
            topology: 0,
            links: Links::default(),
            owners: Box::new([NOBODY; SLOT_COUNT]),
            owned_count: 0,
            unclaimed_by_owner: SlotSet::new(),
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
            drawn: Vec::new(),
            found: Vec::new(),
            mentioned: Vec::new(),
        };
        table.update_row(MYSELF);
        table.enter_in_directory(MYSELF);
        table
    }

    // -- Finding peers -------------------------------------------------------------------------

    /// The node itself.
    #[must_use]
    pub fn myself(&self) -> &Peer {
        &self[MYSELF]
    }

    pub(crate) fn myself_mut(&mut self) -> &mut Peer {
        &mut self[MYSELF]
    }

    /// The master of a peer's shard: the peer itself, or the one that it replicates. None for a
    /// replica whose master is unknown.
    pub(crate) fn shard_of(&self, index: PeerIndex) -> Option<PeerIndex> {
        let peer = &self[index];
        if peer.is_master() {
            Some(index)
        } else {
            peer.replica_of
        }
    }

    /// The peer whose slots and config epoch a node announces: a replica announces those of its
    /// master.
    pub(crate) fn announced_by<'a>(&'a self, peer: &'a Peer) -> &'a Peer {
        match peer.replica_of {
            Some(master) if peer.is_replica() => &self[master],
            Some(_) | None => peer,
        }
    }

    /// The master of this node's shard: the node itself, or the one it replicates.
    #[must_use]
    pub fn my_shard(&self) -> PeerIndex {
        self.myself().replica_of.unwrap_or(MYSELF)
    }

    /// The peer at `index`, unless it was removed.
    #[must_use]
    pub fn get(&self, index: PeerIndex) -> Option<&Peer> {
        let peer = self.peers.get(usize::from(index.0))?;
        (!peer.is_vacant()).then_some(peer)
    }

    /// The peer with this id.
    #[must_use]
    pub fn find(&self, id: NodeId) -> Option<PeerIndex> {
        self.buckets.find(id, |index| self.is(index, id))
    }

    /// Whether the peer at `index` has this id.
    pub(crate) fn is(&self, index: PeerIndex, id: NodeId) -> bool {
        self.get(index).is_some_and(|peer| peer.id == id)
    }

    /// Every known node, the node itself first.
    pub fn peers(&self) -> impl Iterator<Item = (PeerIndex, &Peer)> {
        let peers = (0..).map(PeerIndex).zip(&self.peers);
        peers.filter(|(_, peer)| !peer.is_vacant())
    }

    /// Every index, that of the node itself first; some may be vacant. Borrows nothing, so that the
    /// caller can change the table on the way.
    pub(crate) fn indices(&self) -> impl ExactSizeIterator<Item = PeerIndex> + use<> {
        (0..self.peers.len() as u16).map(PeerIndex)
    }

    /// Number of known nodes, including the node itself and those in handshake.
    #[must_use]
    pub fn node_count(&self) -> usize {
        self.buckets.count()
    }

    /// Picks peers at random, not always different ones (`dictGetRandomKey`). `random` returns 32
    /// random bits.
    pub(crate) fn pick_at_random<const N: usize>(
        &mut self,
        random: impl FnMut() -> u32,
    ) -> [PeerIndex; N] {
        let mut drawn = std::mem::take(&mut self.drawn);
        self.draw(N, random, &mut drawn);
        let picked = std::array::from_fn(|nth| drawn[nth]);
        self.drawn = drawn;
        picked
    }

    /// The same into a buffer, and loads the rows of the picked peers.
    fn draw(&self, count: usize, random: impl FnMut() -> u32, drawn: &mut Vec<PeerIndex>) {
        self.buckets.draw(count, random, drawn);
        for &index in drawn.iter() {
            self.rows.prefetch(index);
        }
    }

    // -- Changing peers ------------------------------------------------------------------------

    pub(crate) fn add(&mut self, peer: Peer) -> PeerIndex {
        if self.buckets.is_full() {
            let peers = (0..).map(PeerIndex).zip(&self.peers);
            let known = peers.filter(|(_, known)| !known.is_vacant());
            self.buckets
                .double(known.map(|(index, known)| (known.id, index)));
        }
        let (id, created) = (peer.id, peer.created);
        let index = match self.vacant.pop() {
            Some(index) => {
                self.peers[usize::from(index.0)] = peer;
                index
            }
            None => {
                self.peers.push(peer);
                PeerIndex(self.peers.len() as u16 - 1)
            }
        };
        self.update_row(index);
        self.buckets.insert(id, index);
        self.strangers.insert(index, created);
        if !self[index].in_handshake() {
            self.enter_in_directory(index);
        }
        self.topology += 1;
        self.track(index);
        index
    }

    /// Adds a peer to the sets and the schedule that the cron works from, as its state demands.
    pub(crate) fn track(&mut self, index: PeerIndex) {
        let peer = &self[index];
        let is_suspect = peer.is_timed_out();
        let is_unconnected = !peer.is_linked() || peer.in_handshake();
        if is_suspect {
            self.suspects.insert(index);
        }
        if is_unconnected && index != MYSELF {
            self.unconnected.insert(index);
        }
        self.reschedule(index);
    }

    /// Removes a peer. The caller has removed everything that refers to it.
    pub(crate) fn remove(&mut self, index: PeerIndex) -> Option<Peer> {
        self.get(index)?;
        self.drop_name(index);
        self.schedule.remove(index);
        self.rows.vacate(index);
        let entry = &mut self.peers[usize::from(index.0)];
        let peer = std::mem::replace(entry, Peer::vacant());
        self.vacant.push(index);
        self.unconnected.remove(&index);
        self.suspects.remove(&index);
        self.strangers.remove(&index);
        self.reports.remove(&index);
        self.topology += 1;
        self.buckets.remove(peer.id, index);
        Some(peer)
    }

    /// Gives a peer another id: the one it had was made up for its handshake, or was given up.
    pub(crate) fn rename(&mut self, index: PeerIndex, id: NodeId) {
        let Identity { id: old, address } = **self[index].identity();
        self.buckets.remove(old, index);
        self.buckets.insert(id, index);
        self.set_identity(index, Identity { id, address });
        self.enter_in_directory(index);
    }

    /// Changes where a peer is reached.
    pub(crate) fn set_address(&mut self, index: PeerIndex, address: Address) {
        let id = self[index].id;
        self.set_identity(index, Identity { id, address });
        if !self[index].in_handshake() {
            self.enter_in_directory(index);
        }
    }

    /// Records since when a ping waits for its pong, or that none does. Times before 1970, and its
    /// first millisecond, count as none.
    pub(crate) fn set_ping_sent(&mut self, index: PeerIndex, sent: Option<WallMillis>) {
        self[index].set_ping_sent(sent);
        self.update_row(index);
    }

    /// When the last pong of a peer arrived, by this node's own pings or by gossip; 0 if none did.
    #[must_use]
    pub fn pong_received(&self, index: PeerIndex) -> WallMillis {
        self.rows.pong(index)
    }

    /// Records when the last pong of a peer arrived. Times before 1970 count as 0.
    pub(crate) fn set_pong_received(&mut self, index: PeerIndex, received: WallMillis) {
        self.rows.set_pong(index, received);
    }

    /// Takes over the time of a pong that another node received. It counts if it is newer, and only
    /// while no ping of this node waits for a pong.
    pub(crate) fn merge_pong(&mut self, index: PeerIndex, received: WallMillis) {
        self.rows.merge_pong(index, received);
    }

    /// Records the connection that this node opened to a peer, or that it is gone.
    pub(crate) fn set_link(&mut self, index: PeerIndex, link: Option<LinkId>) {
        self[index].set_link(link);
        self.update_row(index);
    }

    /// Adds flags to a peer.
    pub(crate) fn add_flags(&mut self, index: PeerIndex, flags: NodeFlags) {
        self.set_flags(index, self[index].flags | flags);
    }

    /// Removes flags from a peer.
    pub(crate) fn remove_flags(&mut self, index: PeerIndex, flags: NodeFlags) {
        self.set_flags(index, self[index].flags.difference(flags));
    }

    /// Replaces some flags of a peer by others.
    pub(crate) fn replace_flags(&mut self, index: PeerIndex, old: NodeFlags, new: NodeFlags) {
        self.set_flags(index, self[index].flags.difference(old) | new);
    }

    pub(crate) fn set_flags(&mut self, index: PeerIndex, flags: NodeFlags) {
        self[index].set_flags(flags);
        self.update_row(index);
    }

    /// Copies what gossip reads of a peer to its row.
    fn update_row(&mut self, index: PeerIndex) {
        if let Some(peer) = self.peers.get(usize::from(index.0)) {
            self.rows.update(index, peer);
        }
    }

    // -- The directory of identities -----------------------------------------------------------

    pub(crate) const fn directory(&self) -> &Arc<Directory> {
        &self.directory
    }

    /// Gives a peer an identity that has no name in the directory yet.
    fn set_identity(&mut self, index: PeerIndex, identity: Identity) {
        self.drop_name(index);
        self[index].set_identity(Name::NONE, Arc::new(identity));
        self.update_row(index);
    }

    /// Looks up the name of a peer's identity. Peers in handshake have none: their ids are made up,
    /// and no gossip mentions them.
    fn enter_in_directory(&mut self, index: PeerIndex) {
        let (name, shared) = self.directory.enter(self[index].identity());
        self[index].set_identity(name, shared);
        self.update_row(index);
        self.has_nameless |= name == Name::NONE;
        if name != Name::NONE {
            let names = self.by_name.len().max(name.number() + 1);
            self.by_name.resize(names, NOBODY);
            self.by_name[name.number()] = index.0;
        }
    }

    fn drop_name(&mut self, index: PeerIndex) {
        let name = self[index].name();
        if let Some(entry) = self.by_name.get_mut(name.number()) {
            *entry = NOBODY;
        }
    }

    // -- Slots ---------------------------------------------------------------------------------

    /// The owner of a slot.
    #[must_use]
    pub fn owner(&self, slot: Slot) -> Option<PeerIndex> {
        let owner = self.owners[usize::from(slot)];
        (owner != NOBODY).then_some(PeerIndex(owner))
    }

    /// The slots that have an owner, as ranges with the same owner in ascending order.
    pub fn owned_ranges(&self) -> impl Iterator<Item = (SlotRange, PeerIndex)> {
        let mut rest = &self.owners[..];
        let runs = std::iter::from_fn(move || {
            let first = SLOT_COUNT - rest.len();
            let owner = *rest.first()?;
            rest = &rest[run_length(rest, owner)..];
            let range = SlotRange {
                first: first as Slot,
                last: (SLOT_COUNT - rest.len() - 1) as Slot,
            };
            Some((range, owner))
        });
        runs.filter(|(_, owner)| *owner != NOBODY)
            .map(|(range, owner)| (range, PeerIndex(owner)))
    }

    /// Whether every slot has an owner.
    pub(crate) const fn is_covered(&self) -> bool {
        self.owned_count == SLOT_COUNT
    }

    /// Where a slot is moving to, if it is (`migrating_slots_to`).
    #[must_use]
    #[inline]
    pub fn migrating_to(&self, slot: Slot) -> Option<PeerIndex> {
        self.migrating.get(&slot).copied()
    }

    /// Where a slot is coming from, if it is being imported (`importing_slots_from`).
    #[must_use]
    #[inline]
    pub fn importing_from(&self, slot: Slot) -> Option<PeerIndex> {
        self.importing.get(&slot).copied()
    }

    /// Whether `CLUSTER SETSLOT` has begun to move a slot to this node.
    #[must_use]
    pub fn is_importing_any(&self) -> bool {
        !self.importing.is_empty()
    }

    /// Whether `CLUSTER SETSLOT` has begun to move a slot away from this node.
    #[must_use]
    pub fn is_migrating_any(&self) -> bool {
        !self.migrating.is_empty()
    }

    /// Whether a slot may be claimed without a higher epoch (`isSlotUnclaimed`).
    #[must_use]
    pub fn is_unclaimed(&self, slot: Slot) -> bool {
        self.owner(slot).is_none() || self.unclaimed_by_owner.contains(slot)
    }

    /// Gives slots to `owner`, or to nobody, and takes them from the peers that had them.
    pub(crate) fn set_owner_of(&mut self, slots: &SlotSet, owner: Option<PeerIndex>) {
        let number = owner.map_or(NOBODY, |owner| owner.0);
        let mut losers: Vec<u16> = Vec::new();
        for slot in slots.iter() {
            let old = std::mem::replace(&mut self.owners[usize::from(slot)], number);
            if old != NOBODY {
                self.owned_count -= 1;
                if losers.last() != Some(&old) && !losers.contains(&old) {
                    losers.push(old);
                }
            }
        }
        for loser in losers {
            Arc::make_mut(&mut self[PeerIndex(loser)].slots).remove_all(slots);
        }
        if let Some(owner) = owner {
            self.owned_count += slots.len();
            Arc::make_mut(&mut self[owner].slots).insert_all(slots);
        }
    }

    /// Gives slots to `owner`. If nobody owned any of them, the bitmap is shared instead of copied.
    pub(crate) fn set_owner_of_all(&mut self, slots: &Arc<SlotSet>, owner: PeerIndex) {
        let is_free = |owners: &[u16]| owners.iter().all(|&owner| owner == NOBODY);
        let ranges = slots.ranges();
        let untouched = self[owner].slots.is_empty()
            && ranges
                .iter()
                .all(|range| is_free(&self.owners[indices(*range)]));
        if !untouched {
            self.set_owner_of(slots, Some(owner));
            return;
        }
        for range in ranges {
            self.owners[indices(range)].fill(owner.0);
        }
        self.owned_count += slots.len();
        self[owner].slots = Arc::clone(slots);
    }

    // -- Bus connections -----------------------------------------------------------------------

    /// A bus connection.
    #[must_use]
    pub fn link(&self, link: LinkId) -> Option<Link> {
        self.links.get(link)
    }

    /// Number of bus connections.
    #[must_use]
    pub const fn link_count(&self) -> usize {
        self.links.len()
    }

    /// What a message needs to know of its bus connection.
    #[inline]
    pub(crate) fn held_link(&self, link: LinkId) -> Option<&Held> {
        self.links.held(link)
    }

    pub(crate) fn link_mut(&mut self, link: LinkId) -> Option<&mut Held> {
        self.links.get_mut(link)
    }

    pub(crate) fn add_link(&mut self, link: Link) {
        self.links.insert(link);
    }

    pub(crate) fn remove_link(&mut self, link: LinkId) -> Option<Link> {
        self.links.remove(link)
    }

    // -- Hints, which change nothing but time --------------------------------------------------

    /// Loads the tables that every ping reads. A small cluster's stay in the cache anyway.
    pub(crate) fn prefetch_tables(&self) {
        const STAY_CACHED: usize = 200;
        if self.peers.len() > STAY_CACHED {
            self.buckets.prefetch();
            prefetch_all(&self.by_name);
        }
    }

    pub(crate) fn prefetch_link(&self, link: LinkId) {
        self.links.prefetch(link);
    }

    pub(crate) fn prefetch_peer(&self, index: PeerIndex) {
        if let Some(peer) = self.peers.get(usize::from(index.0)) {
            peer.prefetch();
        }
    }
}

/// How many slots at the start have this owner. Comparing whole blocks is much faster than one slot at a time.
fn run_length(owners: &[u16], owner: u16) -> usize {
    const BLOCK: usize = 32;
    let (blocks, _) = owners.as_chunks::<BLOCK>();
    let same = [owner; BLOCK];
    let whole = blocks.iter().take_while(|it| **it == same).count() * BLOCK;
    let rest = owners[whole..].iter().take_while(|one| **one == owner);
    whole + rest.count()
}

/// The indices of a range in an array of all slots.
fn indices(range: SlotRange) -> std::ops::RangeInclusive<usize> {
    range.first.into()..=range.last.into()
}

impl std::ops::Index<PeerIndex> for NodeTable {
    type Output = Peer;

    fn index(&self, index: PeerIndex) -> &Peer {
        let peer = &self.peers[usize::from(index.0)];
        debug_assert!(!peer.is_vacant(), "peer {} was removed", index.0);
        peer
    }
}

impl std::ops::IndexMut<PeerIndex> for NodeTable {
    fn index_mut(&mut self, index: PeerIndex) -> &mut Peer {
        let peer = &mut self.peers[usize::from(index.0)];
        debug_assert!(!peer.is_vacant(), "peer {} was removed", index.0);
        peer
    }
}
