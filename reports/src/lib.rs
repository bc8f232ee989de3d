//! Reports about a redrill run or sweep. Each one is a pure function of the event log.

pub mod diagnostics;
mod drawing;
mod experiments;
mod history;
mod results;
pub mod statistics;
pub mod text;
mod views;

// Short paths for other crates. This crate itself names the folder.
pub use drawing::{model, theme};
pub use experiments::{brief, tuning};
pub use experiments::{calibration, parts, rehearsal, remedies, saved, search, sweep};
pub use results::{advice, expectations, lead, measures, summary};
pub use text::{escape, junit, table};
pub use views::{charts, html, perfetto, terminal, timeline};

#[cfg(test)]
mod damaged_logs;
#[cfg(test)]
mod sample;
