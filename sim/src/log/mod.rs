//! The event log, its files, and the recorder. It does not depend on the code that writes to it.

pub mod attempt;
pub mod contact;
pub mod damage;
pub mod defect;
pub mod evidence;
pub(crate) mod exam;
pub(crate) mod fault_kind;
pub mod messages;
mod operation;
pub mod output;
pub mod recorder;
pub mod server_lines;
pub mod state;
mod step_numbers;
pub mod supervised;
pub mod trace;
pub mod trace_io;
