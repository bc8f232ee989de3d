//! The event log, its files, and the recorder. It does not depend on the code that writes to it.

#[doc(hidden)]
pub mod attempt;
pub mod contact;
#[doc(hidden)]
pub mod damage;
#[doc(hidden)]
pub mod defect;
pub mod evidence;
pub(crate) mod exam;
pub(crate) mod fault_kind;
#[doc(hidden)]
pub mod hidden_event;
#[doc(hidden)]
pub mod messages;
mod old_names;
#[doc(hidden)]
pub mod output;
#[doc(hidden)]
pub mod reads;
pub mod recorder;
#[doc(hidden)]
pub mod refusals;
#[doc(hidden)]
pub mod server_lines;
pub mod state;
#[doc(hidden)]
pub mod supervised;
pub mod trace;
pub mod trace_io;
