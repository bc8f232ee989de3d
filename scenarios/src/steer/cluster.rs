//! The cluster as a script sees it: time, waits and looks. Its steps are in `steps.rs`.

use std::cell::{RefCell, RefMut};
use std::time::Duration;

use redrill_node::key_slot;
use redrill_sim::live::TICK_US;
use redrill_sim::trace::NodeNumber;
use redrill_sim::words::duration_text;

use super::error::{Kind, ScriptError};
use super::script::Steered;
use super::views::{NodeView, number_of};
use super::{Failover, Session};

/// How often a wait tests its condition.
pub(super) const LOOK_EVERY_US: u64 = 10_000;

/// The cluster of a run, as the code of [`Drill::script`](crate::Drill::script) sees it.
///
/// Simulated time passes only during a call. Methods that read the state of the cluster take no time, and change nothing.
///
/// | to | call |
/// | --- | --- |
/// | cause a fault | [`crash`](Self::crash), [`cut`](Self::cut), [`stall`](Self::stall), or any [`step`](Self::step) |
/// | send a command | [`command`](Self::command) |
/// | let time pass | [`advance`](Self::advance), [`wait_for_failover`](Self::wait_for_failover), [`wait_until_healthy`](Self::wait_until_healthy), [`wait_for_program`](Self::wait_for_program), [`wait_until`](Self::wait_until) |
/// | look | [`master_of`](Self::master_of), [`replicas_of`](Self::replicas_of), [`node`](Self::node), [`nodes`](Self::nodes), [`is_healthy`](Self::is_healthy) |
/// | keep the run as a file | [`drill`](Self::drill) |
pub struct SteeredCluster<'a> {
    steered: RefCell<Steered<'a>>,
}

impl<'a> SteeredCluster<'a> {
    pub(super) const fn new(steered: Steered<'a>) -> Self {
        Self {
            steered: RefCell::new(steered),
        }
    }

    pub(super) fn into_inner(self) -> Steered<'a> {
        self.steered.into_inner()
    }

    pub(super) fn steered(&self) -> RefMut<'_, Steered<'a>> {
        self.steered.borrow_mut()
    }

    pub(super) fn session(&self) -> RefMut<'_, Session<'a>> {
        RefMut::map(self.steered(), |steered| &mut steered.session)
    }

    /// Advances in steps of `every_us` until `find` has a result. `None` after `limit_us`.
    #[track_caller]
    pub(super) fn poll<T>(
        &self,
        every_us: u64,
        limit_us: u64,
        mut find: impl FnMut() -> Option<T>,
    ) -> Result<Option<T>, ScriptError> {
        let until_us = self.session().now_us().saturating_add(limit_us);
        loop {
            let now_us = self.session().now_us();
            let found = find();
            if found.is_some() || now_us >= until_us {
                return Ok(found);
            }
            self.steered().advance(every_us.min(until_us - now_us))?;
        }
    }

    /// The error of a wait that has reached its limit.
    #[track_caller]
    pub(super) fn timed_out(&self, what: &str, limit_us: u64) -> ScriptError {
        let problem = self.session().problem();
        let state = problem.unwrap_or_else(|| "the cluster is healthy".to_owned());
        let message = format!(
            "{what} within {}. Now {state}",
            duration_text(limit_us as f64)
        );
        ScriptError::new(Kind::TimedOut, message)
    }
}

/// Time.
impl SteeredCluster<'_> {
    /// The simulated time since the drill began.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1")?;
    /// let crashed_at = cluster.now();
    /// let failover = cluster.wait_for_failover()?;
    /// assert!((failover.promoted_at - crashed_at).as_secs() < 5);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn now(&self) -> Duration {
        Duration::from_micros(self.session().now_us())
    }

    /// Lets simulated time pass, in whole milliseconds.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.advance(std::time::Duration::from_secs(5));
    /// assert_eq!(cluster.now().as_secs(), 5);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the script passes [its time limit](crate::Drill::script).
    #[track_caller]
    #[allow(clippy::panic, reason = "a script fails by panicking")]
    pub fn advance(&self, time: Duration) {
        let advanced = self.steered().advance(whole_ticks_us(time));
        if let Err(error) = advanced {
            panic!("{}", error.message());
        }
    }

    /// Advances until `condition` is true. It is called at once, and then every 10 ms.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.stall("r1")?;
    /// let is_failed = || cluster.node("m1").view_of("r1").is_failed();
    /// cluster.wait_until(std::time::Duration::from_secs(5), is_failed)?;
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If it is still false after `limit`.
    #[track_caller]
    pub fn wait_until(
        &self,
        limit: Duration,
        mut condition: impl FnMut() -> bool,
    ) -> Result<(), ScriptError> {
        let limit_us = whole_ticks_us(limit);
        match self.poll(LOOK_EVERY_US, limit_us, || condition().then_some(()))? {
            Some(()) => Ok(()),
            None => Err(self.timed_out("the condition did not become true", limit_us)),
        }
    }

    /// Advances until a replica has replaced its master, and the other nodes know that and serve clients again. For nodes that
    /// are paused or cut off, it waits one second.
    ///
    /// Each call returns another failover. One that is over already counts too, unless the script has caused a fault or sent
    /// `CLUSTER FAILOVER` since.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1")?;
    /// let failover = cluster.wait_for_failover()?;
    /// assert_eq!([failover.old_master, failover.new_master], ["m1", "r1"]);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If there is none within 60 s, or within the drill's `converge-within` if that is longer.
    #[track_caller]
    pub fn wait_for_failover(&self) -> Result<Failover, ScriptError> {
        let limit_us = self.steered().patience_us();
        match self.poll(LOOK_EVERY_US, limit_us, || self.steered().next_failover())? {
            Some(failover) => Ok(failover),
            None => Err(self.timed_out("no replica replaced its master", limit_us)),
        }
    }

    /// Advances until the cluster [is healthy](Self::is_healthy). A node that a step has told to shut down must have started again.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let crash = cluster.crash("m1")?;
    /// cluster.wait_for_failover()?;
    /// crash.heal()?;
    /// cluster.wait_until_healthy()?;
    /// assert_eq!(cluster.node("m1").master(), Some("r1"));
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// With the reason, after the same time as [`Self::wait_for_failover`].
    #[track_caller]
    pub fn wait_until_healthy(&self) -> Result<(), ScriptError> {
        let limit_us = self.steered().patience_us();
        // This compares the tables of all nodes, so we look less often.
        match self.poll(10 * LOOK_EVERY_US, limit_us, || {
            self.is_healthy().then_some(())
        })? {
            Some(()) => Ok(()),
            None => Err(self.timed_out("the cluster did not become healthy", limit_us)),
        }
    }
}

/// Looks.
impl SteeredCluster<'_> {
    /// The name of the master of a key. If several nodes claim its slot, it is the one with the highest config epoch. A master that
    /// is down counts until it is replaced.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let old = cluster.master_of("orders");
    /// cluster.crash(&old)?;
    /// cluster.wait_for_failover()?;
    /// assert_ne!(cluster.master_of("orders"), old);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If no node claims the slot.
    #[must_use]
    #[track_caller]
    #[allow(clippy::panic, reason = "a script fails by panicking")]
    pub fn master_of(&self, key: impl AsRef<str>) -> String {
        let key = key.as_ref();
        let (session, slot) = (self.session(), key_slot(key.as_bytes()));
        let Some(owner) = session.controls.roles().owner(slot) else {
            panic!("no node claims slot {slot}, which has the key {key:?}");
        };
        session.name(owner).to_owned()
    }

    /// The names of the running nodes that replicate a node.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.replicas_of("m1"), ["r1"]);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    #[must_use]
    #[track_caller]
    pub fn replicas_of(&self, name: impl AsRef<str>) -> Vec<String> {
        let name = name.as_ref();
        let session = self.session();
        let id = session.controls.roles().id(number_of(&session.names, name));
        let replicates = |node: &NodeNumber| {
            let master = session
                .controls
                .status(*node, |status| status.myself().master);
            master.flatten() == Some(id)
        };
        let replicas = (0..session.names.len() as NodeNumber).filter(replicates);
        replicas.map(|node| session.name(node).to_owned()).collect()
    }

    /// What a node believes now. This also works for a node that is paused or cut off.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.node("m1").is_master());
    /// assert!(!cluster.node("m1").view_of("m2").is_suspected());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    #[must_use]
    #[track_caller]
    pub fn node(&self, name: impl AsRef<str>) -> NodeView {
        let mut session = self.session();
        let number = number_of(&session.names, name.as_ref());
        NodeView::of(&mut session, number)
    }

    /// The views of all nodes, in the order of the drill.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.nodes().iter().filter(|node| node.is_master()).count(), 3);
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeView> {
        let mut session = self.session();
        let numbers = 0..session.names.len() as NodeNumber;
        numbers
            .map(|number| NodeView::of(&mut session, number))
            .collect()
    }

    /// Whether all nodes run, reach each other and agree, and all replicas are in sync. In the first 100 ms after a step it is
    /// false, because the step may not have shown its effect yet.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert!(cluster.is_healthy());
    /// cluster.crash("r1")?;
    /// assert!(!cluster.is_healthy());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        self.session().problem().is_none()
    }

    /// The seed of the run. Draw the random decisions of a script from it, so that they repeat.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let replicas = ["r1", "r2", "r3"];
    /// cluster.crash(replicas[cluster.seed() as usize % 3])?;
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.steered().seed
    }

    /// The text of a drill file with all steps so far. With the same seed, it gives the same events as this run would if the
    /// script returned now. Passwords are replaced by `password-1` and so on.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1")?;
    /// cluster.wait_for_failover()?;
    /// let text = cluster.drill();
    /// assert!(text.contains("crash = \"m1\""));
    /// redrill::Drill::parse(&text)?.seed(cluster.seed()).run()?.assert_valid();
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn drill(&self) -> String {
        self.steered().ending().text_to_save()
    }
}

fn whole_ticks_us(time: Duration) -> u64 {
    let ticks = time.as_nanos().div_ceil(u128::from(TICK_US) * 1000);
    u64::try_from(ticks).map_or(u64::MAX, |ticks| ticks.saturating_mul(TICK_US))
}
