//! What a node believes at one moment.

use std::ops::RangeInclusive;
use std::sync::Arc;

use litemap::LiteMap;
use redrill_node::{NodeFlags, NodeId, SlotSet};
use redrill_sim::director::status::{Info, Peer};
use redrill_sim::select::Roles;
use redrill_sim::trace::NodeNumber;

use super::Session;

/// A node as it saw itself and its peers when [`SteeredCluster::node`](crate::SteeredCluster::node) was called.
///
/// A node that does not run believes nothing: it has no role and no slots, and knows no peer.
#[derive(Clone, Debug)]
pub struct NodeView {
    number: NodeNumber,
    runs: bool,
    is_paused: bool,
    info: Option<Info>,
    /// Its `CLUSTER NODES`.
    table: LiteMap<NodeId, Line>,
    names: Arc<[String]>,
    roles: Roles,
}

#[derive(Clone, Debug)]
struct Line {
    flags: NodeFlags,
    master: Option<NodeId>,
    config_epoch: u64,
    slots: Arc<SlotSet>,
}

/// What one node believes about another one: a line of its `CLUSTER NODES`.
#[derive(Clone, Debug)]
pub struct PeerView {
    /// `None` if the node does not know the peer.
    line: Option<Line>,
    master: Option<String>,
}

impl Line {
    fn of(peer: Peer<'_>) -> Self {
        Self {
            flags: peer.flags,
            master: peer.master,
            config_epoch: peer.config_epoch,
            slots: Arc::clone(peer.slots),
        }
    }
}

/// The number of a node. A wrong name is a mistake in the test, as a failed assertion is.
#[track_caller]
#[allow(clippy::panic, reason = "a script fails by panicking")]
pub(super) fn number_of(names: &[String], name: &str) -> NodeNumber {
    let Some(index) = names.iter().position(|known| known == name) else {
        let known = redrill_sim::words::list(&names[..names.len().min(12)]);
        panic!("the cluster has no node {name:?}. Its nodes have names such as {known}");
    };
    index as NodeNumber
}

impl NodeView {
    pub(super) fn of(session: &mut Session<'_>, number: NodeNumber) -> Self {
        let seen = session.controls.status(number, |status| {
            let lines = status.peers().map(|peer| (peer.id, Line::of(peer)));
            (status.info(), lines.collect())
        });
        let (info, table) = seen.unzip();
        Self {
            number,
            runs: session.controls.address(number).is_some(),
            is_paused: session.happenings().paused.contains(&number),
            info,
            table: table.unwrap_or_default(),
            names: Arc::clone(&session.names),
            roles: session.controls.roles(),
        }
    }

    /// Its name in the drill.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.nodes()[0].name(), "m1");
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn name(&self) -> &str {
        &self.names[usize::from(self.number)]
    }

    /// Whether it has a process, which may be paused.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("r1")?;
    /// assert!(!cluster.node("r1").is_running());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn is_running(&self) -> bool {
        self.runs
    }

    /// Whether its process is stopped or blocked, for example by a stall or while it loads its data.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.stall("r1")?;
    /// assert!(cluster.node("r1").is_paused());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn is_paused(&self) -> bool {
        self.runs && self.is_paused
    }

    /// Whether it believes that it is a master. One that is cut off still does after its failover.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.cut("m1")?;
    /// cluster.wait_for_failover()?;
    /// assert!(cluster.node("r1").is_master() && cluster.node("m1").is_master());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_master(&self) -> bool {
        self.myself().is_master()
    }

    /// Whether it believes that it is a replica.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.node("r1").is_replica());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_replica(&self) -> bool {
        self.myself().is_replica()
    }

    /// The name of its master, if it is a replica.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.node("r1").master(), Some("m1"));
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn master(&self) -> Option<&str> {
        self.master_in(self.line_of(self.number)?)
    }

    /// The slots that it claims.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.node("m1").slots(), [0..=5460]);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn slots(&self) -> Vec<RangeInclusive<u16>> {
        self.myself().slots()
    }

    /// Whether it is a replica with `master_link_status:up`. In a partition, that stays so until `repl-timeout`.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.node("r1").is_in_sync());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_in_sync(&self) -> bool {
        self.info.is_some_and(|info| info.in_sync)
    }

    /// Whether it has `cluster_state:ok`. Otherwise it answers clients with `CLUSTERDOWN`, or not at all.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.cut("m1")?;
    /// cluster.advance(std::time::Duration::from_secs(3));
    /// assert!(!cluster.node("m1").is_cluster_ok());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_cluster_ok(&self) -> bool {
        self.info.is_some_and(|info| info.state_ok)
    }

    /// What it believes about a node, which may be itself.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.node("m2").view_of("r1").master(), Some("m1"));
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    #[must_use]
    #[track_caller]
    pub fn view_of(&self, name: impl AsRef<str>) -> PeerView {
        self.peer(number_of(&self.names, name.as_ref()))
    }

    fn myself(&self) -> PeerView {
        self.peer(self.number)
    }

    fn peer(&self, node: NodeNumber) -> PeerView {
        let line = self.line_of(node);
        PeerView {
            master: line
                .and_then(|line| self.master_in(line))
                .map(str::to_owned),
            line: line.cloned(),
        }
    }

    fn line_of(&self, node: NodeNumber) -> Option<&Line> {
        self.table.get(&self.roles.id(node))
    }

    fn master_in(&self, line: &Line) -> Option<&str> {
        let master = self.roles.find(line.master?)?;
        Some(&self.names[usize::from(master)])
    }
}

impl PeerView {
    /// False after `CLUSTER FORGET`, and if the peer has a new id. An unknown peer has no role, no slots and no marks.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.command("m2", "CLUSTER FORGET {id:r1}")?;
    /// assert!(!cluster.node("m2").view_of("r1").is_known());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn is_known(&self) -> bool {
        self.line.is_some()
    }

    /// Whether the node has marked the peer as PFAIL or FAIL.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.step("block = { from = 'r1', to = 'm2' }")?;
    /// cluster.advance(std::time::Duration::from_secs(3));
    /// let r1 = cluster.node("m2").view_of("r1");
    /// assert!(r1.is_suspected() && !r1.is_failed());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_suspected(&self) -> bool {
        self.has(NodeFlags::PFAIL | NodeFlags::FAIL)
    }

    /// Whether the node has marked the peer as FAIL, which needs the reports of a majority of the masters.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1")?;
    /// cluster.wait_for_failover()?;
    /// assert!(cluster.node("m2").view_of("m1").is_failed());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_failed(&self) -> bool {
        self.has(NodeFlags::FAIL)
    }

    /// Whether the node lists the peer as a master.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.node("r2").view_of("m1").is_master());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_master(&self) -> bool {
        self.has(NodeFlags::MASTER)
    }

    /// Whether the node lists the peer as a replica.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.node("m2").view_of("r1").is_replica());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_replica(&self) -> bool {
        self.has(NodeFlags::REPLICA)
    }

    /// The name of the peer's master.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.node("m2").view_of("m1").master(), None);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn master(&self) -> Option<&str> {
        self.master.as_deref()
    }

    /// The slots for which the node redirects clients to the peer.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.node("m2").view_of("m1").slots(), [0..=5460]);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn slots(&self) -> Vec<RangeInclusive<u16>> {
        let ranges = self.line.iter().flat_map(|line| line.slots.ranges());
        ranges.map(|range| range.first..=range.last).collect()
    }

    /// The config epoch of the peer, or of its master. Of two claims to a slot, the one with the higher epoch wins.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1")?;
    /// cluster.wait_for_failover()?;
    /// let m2 = cluster.node("m2");
    /// assert!(m2.view_of("r1").config_epoch() > m2.view_of("m1").config_epoch());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn config_epoch(&self) -> Option<u64> {
        self.line.as_ref().map(|line| line.config_epoch)
    }

    fn has(&self, any_of: NodeFlags) -> bool {
        let line = self.line.as_ref();
        line.is_some_and(|line| line.flags.intersects(any_of))
    }
}
