//! Reports about a redrill run or sweep. Each one is a pure function of the event log.

// Much of the rest serves the command too.
#![cfg_attr(not(feature = "command"), allow(dead_code, unused_imports))]

pub mod diagnostics;
pub mod document;
mod drawing;
#[cfg(feature = "experiments")]
mod experiments;
mod history;
mod results;
pub mod statistics;
pub mod text;
mod views;

// Short paths for other crates. This crate itself names the folder.
pub use drawing::{model, theme};
#[cfg(feature = "experiments")]
pub use experiments::{brief, tuning};
#[cfg(feature = "experiments")]
pub use experiments::{calibration, parts, rehearsal, remedies, saved, search, sweep};
pub use results::{advice, expectations, goal, lead, measures, summary};
pub use text::{escape, junit, table};
#[cfg(feature = "command")]
pub use views::{charts, perfetto, terminal};
pub use views::{html, timeline};

#[cfg(test)]
mod damaged_logs;
#[cfg(test)]
mod sample;
