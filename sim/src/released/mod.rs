//! The released types that cannot grow, as views of lists that can.
//!
//! Programs of users match [`StepAction`] and others without `_`, and name every field of our structs. So faults, checks,
//! events and measures each have an open list, which is the only place to add one. A released enum has the cases of
//! release 0.5. A later case is never given the name of an old one: a released field leaves it out, and a hidden part of
//! the same value carries it. One accessor returns both, and our own code uses that.
//!
//! The trade-off: we need no second `Scenario`, `Trace` or `Summary`, and released functions know all cases. But some
//! hidden parts carry more than their frozen names say. Only this folder and its twin in `reports` know which.
//!
//! This folder is no layer: it may use all others, and all may use it.

mod action;
mod any_outcome;
mod check;
mod event;
mod measure;
mod names;
mod scenario;
pub(crate) mod step_numbers;
mod subjects;
mod template;

pub use action::StepAction;
pub use check::{Check, FindingsAnnex};
pub use measure::Measure;
pub(crate) use scenario::ScenarioAnnex;
