//! The faults. Each is one type in one file, and `faults!` in `scenario/action.rs` lists them.
//!
//! The file says how a drill writes the fault (`Declared`), and what it does (`Fault`). The drill
//! language, `redrill check`, random drills, steps and the weather all get that from the list.

mod block;
mod clock;
mod crash;
mod degrade;
mod delete_pod;
mod drain;
mod edit_config;
mod full_disk;
mod hang_disk;
mod isolate;
pub mod links;
mod load;
mod move_slots;
mod mtu;
mod overload;
mod partition;
mod poll;
mod preload;
mod restart;
mod resync;
mod rolling_update;
mod run;
mod scale_down;
mod session;
mod slow_disk;
mod stall;
pub mod syntax;
mod wait;

use syntax::{Syntax, Values};
pub use wait::Settling;

use crate::director::{Begun, Stage};
pub use crate::log::fault_kind::FaultKind;
use crate::machine::network::Port;
use crate::scenario::deployment::Deployment;
use crate::scenario::words::Wording;
pub use crate::scenario::{CrashKind, NodeChange, RESTART_TAKES_US, StallKind, StepAction};
use crate::scenario::{Selector, faults};
use crate::sentence::Sentence;

/// What the file of a fault needs.
mod prelude {
    pub(super) use super::syntax::{Draw, Key, Lasts, Mistake, Random, Syntax, Type, Values};
    pub(super) use super::{Declared, Effect, Fault, FaultKind};
    pub(super) use crate::director::{Begun, Ending, Stage};
    pub(super) use crate::scenario::Selector;
    pub(super) use crate::scenario::deployment::Deployment;
    pub(super) use crate::scenario::words::Wording;
    pub(super) use crate::sentence::{Sentence, sentence};
}

/// Connects each case of [`StepAction`] with the type in its file.
macro_rules! connect_files {
    ($($file:ident::$name:ident { $($field:ident: $type:ty),* })*) => {
        /// All faults, in the order of `docs/reference/drills.md`.
        pub const FAULTS: &[Listed] = &[$(Listed {
            syntax: $file::$name::SYNTAX,
            read: |values| {
                let $file::$name { $($field),* } = Declared::read(values)?;
                Some(StepAction::$name { $($field),* })
            },
        },)*];

        impl StepAction {
            pub(crate) fn fault(&self) -> Box<dyn Fault> {
                match self.clone() {
                    $(StepAction::$name { $($field),* } => Box::new($file::$name { $($field),* }),)*
                }
            }
        }
    };
}

faults!(connect_files);

/// An entry of [`FAULTS`].
#[derive(Debug)]
pub struct Listed {
    pub syntax: Syntax,
    pub read: fn(&mut Values) -> Option<StepAction>,
}

/// How a drill writes a fault.
trait Declared: Sized {
    const SYNTAX: Syntax;

    /// Builds the fault, and rejects values that do not fit together. Keys that are missing or
    /// invalid have been reported, and have no value.
    fn read(values: &mut Values) -> Option<Self>;
}

/// What a fault does, whether a step or the weather begins it.
pub(crate) trait Fault {
    fn kind(&self) -> FaultKind;

    /// Finds the targets, records the fault, and then changes the world.
    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun;

    /// A sentence for the event log and for `redrill check`. Changing it changes the trace hashes.
    fn words(&self, wording: &Wording<'_>) -> Sentence;

    fn effect(&self) -> Effect {
        Effect::Disturbs
    }

    /// Whether it behaves the same until its end, however long it will last. Only then can a script end it at any time.
    fn can_end_early(&self, _deployment: &Deployment) -> bool {
        true
    }
}

/// What is known about a fault without a run. Sweeps choose their runs by it.
#[derive(Clone, PartialEq, Debug)]
pub enum Effect {
    /// Processes end.
    Ends(Selector),
    /// Processes start, after a shutdown if they run.
    Starts(Selector),
    /// Processes do not answer.
    Pauses(Selector),
    /// An fsync takes this long on average; `None`: until the fault ends.
    DelaysDisk {
        target: Selector,
        fsync_us: Option<f64>,
    },
    /// No traffic between the groups, or none to one port.
    Separates {
        groups: Vec<Vec<Selector>>,
        port: Option<Port>,
    },
    /// Links between two sets of hosts lose up to this share of the segments, and are slower.
    HarmsLinks {
        ends: [Selector; 2],
        loss: f64,
        delay_us: u64,
    },
    /// An operator acts, and may promote a node, move slots or change the configuration.
    Operates { changes_roles: bool },
    /// Nothing is certain.
    Disturbs,
}

impl Effect {
    /// Whether nodes really fail or an operator acts, however short the fault is.
    #[must_use]
    pub const fn is_failure(&self) -> bool {
        matches!(
            self,
            Self::Ends(_) | Self::Starts(_) | Self::Operates { .. }
        )
    }

    /// Whether running nodes are away as long as the fault lasts.
    #[must_use]
    pub const fn is_absence(&self) -> bool {
        matches!(self, Self::Pauses(_) | Self::Separates { .. })
    }
}

impl StepAction {
    #[must_use]
    pub fn effect(&self) -> Effect {
        self.fault().effect()
    }

    /// A sentence such as `the master of slot 0 is killed`. `zones` are those of the cluster.
    #[must_use]
    pub fn words(&self, zones: &[String]) -> String {
        let wording = Wording {
            zones,
            ..Wording::default()
        };
        self.fault().words(&wording).in_drill()
    }
}
