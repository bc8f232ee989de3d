//! What a step of a drill does, as data. `director/fault` has the keys, behaviour and words of each action.

use redrill_node::{Config, Engine, SlotRange};
use serde::{Deserialize, Serialize};

use super::hosts::Port;
use super::{Latency, Selector};

/// Passes the list of all faults to a macro: the file in `director/fault`, its type, and the fields of that type.
macro_rules! faults {
    ($user:ident) => { $user! {
        partition::Partition { groups: Vec<Vec<Selector>>, port: Option<Port> }
        isolate::Isolate { targets: Vec<Selector>, port: Option<Port> }
        block::Block { from: Selector, to: Selector, port: Option<Port> }
        degrade::Degrade { from: Selector, to: Selector, both_ways: bool, loss: f64, delay_us: u64, port: Option<Port> }
        mtu::Mtu { ends: [Selector; 2], both_ways: bool, bytes: u32 }
        stall::Stall { target: Selector, how: StallKind }
        overload::Overload { target: Selector, steal: f64 }
        crash::Crash { target: Selector, how: CrashKind, restart_after_us: Option<u64>, change: NodeChange }
        restart::Restart { target: Selector, change: NodeChange }
        clock::Clock { target: Selector, jump_ms: i64 }
        slow_disk::SlowDisk { target: Selector, fsync: Latency }
        full_disk::FullDisk { target: Selector }
        hang_disk::HangDisk { target: Selector }
        resync::Resync { target: Selector }
        run::Run { command: String, on: Selector }
        session::Session { commands: String, on: Selector }
        poll::Poll { command: String, on: Selector, until: String }
        wait::Wait {}
        edit_config::EditConfig { directive: String, value: String, on: Selector }
        preload::Preload { target: Selector }
        move_slots::MoveSlots { slots: Vec<SlotRange>, from: Selector, to: Selector }
        load::Load { factor: f64 }
        delete_pod::DeletePod { target: Selector, is_forced: bool, revision: Option<String> }
        drain::Drain { target: Selector }
        rolling_update::RollingUpdate { target: Selector, revision: Option<String> }
        scale_down::ScaleDown { set: String, replicas: usize }
    } };
}
pub(crate) use faults;

macro_rules! define_actions {
    ($($file:ident::$name:ident { $($field:ident: $type:ty),* })*) => {
        /// What a step of a drill does. The fields are the keys of the action in `docs/reference/drills.md`.
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        pub enum StepAction {
            $($name { $($field: $type),* },)*
        }
    };
}
faults!(define_actions);

impl StepAction {
    /// Whether it is work that comes to an end, and no fault that lasts. [`super::Trigger::Then`] counts from the end of a
    /// task, and from the start of a fault.
    #[must_use]
    pub const fn is_task(&self) -> bool {
        let is_operator = matches!(
            self,
            Self::Restart { .. } | Self::Resync { .. } | Self::Run { .. } | Self::MoveSlots { .. }
        );
        is_operator || self.is_waiting() || self.is_about_pods()
    }

    /// The directives that it sets with `CONFIG SET` or in `redis.conf`, in lower case and with their values.
    #[must_use]
    pub fn settings(&self) -> Vec<(String, String)> {
        if let Self::EditConfig {
            directive, value, ..
        } = self
        {
            return vec![(directive.clone(), value.clone())];
        }
        self.commands()
            .into_iter()
            .flat_map(super::commands::settings)
            .collect()
    }

    /// The lines of a `run` or a `session`.
    pub(crate) fn commands(&self) -> Vec<&str> {
        if let Self::Run { command, .. } = self {
            vec![command]
        } else if let Self::Session { commands, .. } = self {
            super::commands::lines(commands).collect()
        } else {
            Vec::new()
        }
    }

    /// How nodes differ after this step, if it restarts any.
    #[must_use]
    pub const fn change(&self) -> Option<NodeChange> {
        let (Self::Crash { change, .. } | Self::Restart { change, .. }) = self else {
            return None;
        };
        Some(*change)
    }

    /// Whether it only waits, for a time that is unknown before the run.
    #[must_use]
    pub const fn is_waiting(&self) -> bool {
        matches!(
            self,
            Self::Poll { .. } | Self::Wait {} | Self::Preload { .. }
        )
    }

    /// Whether Kubernetes carries it out, in a time that is unknown before the run.
    #[must_use]
    pub const fn is_about_pods(&self) -> bool {
        matches!(
            self,
            Self::DeletePod { .. }
                | Self::Drain { .. }
                | Self::RollingUpdate { .. }
                | Self::ScaleDown { .. }
        )
    }

    /// How long the nodes stall, if this runs `DEBUG SLEEP`.
    #[must_use]
    pub fn sleep_us(&self) -> Option<u64> {
        let Self::Run { command, .. } = self else {
            return None;
        };
        super::commands::sleep_us(command)
    }

    /// How long the fault lasts, if a key of its own says that instead of `for`.
    #[must_use]
    pub const fn lasts_us(&self) -> Option<u64> {
        let Self::Crash {
            restart_after_us, ..
        } = self
        else {
            return None;
        };
        *restart_after_us
    }
}

/// How a process ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrashKind {
    /// `SIGKILL`: connections are reset. Files keep everything that was written.
    #[default]
    Kill,
    /// The host loses power: it answers nothing, and files lose what was not synced.
    PowerOff,
    /// `SHUTDOWN`: the node saves its state, then connections are closed.
    Shutdown,
}

/// How a process is paused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StallKind {
    /// `DEBUG SLEEP`: the event loop blocks inside a command.
    #[default]
    DebugSleep,
    /// `SIGSTOP` and `SIGCONT`: the process stops wherever it is, in practice while it polls.
    Sigstop,
}

/// How long a node is down if an operator restarts it.
pub const RESTART_TAKES_US: u64 = 1_000_000;

/// How a node differs from before when its process starts again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeChange {
    /// The server version that it runs from now on.
    pub engine: Option<Engine>,
    /// It has another IP address, as a pod that was scheduled again.
    pub new_address: bool,
    /// The new address is the last one that this node gave up. Index into [`super::Cluster::nodes`].
    pub address_of: Option<u16>,
    /// All its files are gone, `nodes.conf` too. So it is a new node with a new id.
    pub empty_disk: bool,
    /// It does not start when the drill undoes its faults. Only a `restart` starts it.
    pub is_gone: bool,
}

impl NodeChange {
    pub(crate) fn apply(self, config: &mut Config) {
        if let Some(engine) = self.engine {
            config.set_engine(engine);
        }
    }
}
