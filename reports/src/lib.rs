//! Reports about a redrill run or sweep. Each one is a pure function of the event log.

pub mod advice;
mod bad_results;
#[doc(hidden)]
pub mod calibration;
#[doc(hidden)]
pub mod charts;
mod drawing;
#[doc(hidden)]
pub mod escape;
pub mod expectations;
#[doc(hidden)]
pub mod html;
#[doc(hidden)]
pub mod junit;
#[doc(hidden)]
pub mod lead;
pub mod measures;
#[doc(hidden)]
pub mod model;
pub mod parts;
#[doc(hidden)]
pub mod perfetto;
#[doc(hidden)]
pub mod rehearsal;
#[cfg(test)]
mod sample;
pub mod saved;
pub mod statistics;
pub mod summary;
pub mod sweep;
#[doc(hidden)]
pub mod table;
#[doc(hidden)]
pub mod terminal;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod theme;
#[doc(hidden)]
pub mod timeline;

#[cfg(test)]
mod damaged_logs;
