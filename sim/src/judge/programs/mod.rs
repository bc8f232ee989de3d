//! What the attempts of the user's programs show: whether a program works, and what happened to each command.
//!
//! On the wire we cannot see what a program intends, so we compare it with itself. One run without faults, the `baseline`,
//! shows its `habit` for each kind of `work`. In a run with faults, each kind then has `gaps`, and a rate at the end
//! (`recovery`). The `comparison` writes both into the event log, so that a saved log is judged without the baseline.
//! `standing` has what a run shows by itself.

mod baseline;
mod comparison;
mod fates;
mod first_fault;
mod gaps;
mod habit;
mod own_ends;
mod patterns;
mod recovery;
mod repeats;
mod rhythm;
mod routes;
mod standing;
mod work;

pub use baseline::Baseline;
pub(crate) use comparison::{Progress, compare};
pub use fates::{Executed, Fate, fates};
pub use first_fault::begins_fault;
pub(crate) use own_ends::OwnEnds;
pub use own_ends::{cut_short, own_end_us};
pub use patterns::{Pattern, Patterns};
pub use repeats::{Doubt, Harm, Repeat, repeats};
pub use rhythm::exceeds;
pub use routes::{HeldUp, Routes};
pub use standing::{Failing, Life, Standing};
pub use work::Sent;
