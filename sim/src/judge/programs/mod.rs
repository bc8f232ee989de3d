//! What the attempts of the user's programs show: whether a program works, and what happened to each command.

mod comparison;
mod fates;
mod first_fault;
mod own_ends;
mod patterns;
mod repeats;
mod rhythm;
mod routes;
mod series;
mod silences;
mod standing;
mod starts;

pub(crate) use comparison::{compare, has_error, needs_comparison};
pub use fates::{Executed, Fate, fates};
pub use first_fault::begins_fault;
pub use own_ends::{OwnEnds, cut_short, own_end_us};
pub use patterns::{Pattern, Patterns};
pub use repeats::{Doubt, Harm, Repeat, repeats};
pub use rhythm::exceeds;
pub use routes::{HeldUp, Routes};
pub use series::{Failing, Keys, Kind, Sent, Stop, Symptom};
pub use silences::unusual_pauses;
pub use standing::{Life, Standing};
