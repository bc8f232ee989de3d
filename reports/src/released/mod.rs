//! The released results, as views of results about any measure or check. `sim/src/released` explains the idea.
//!
//! A struct that names a measure has a type parameter: `Goal` is the released view of `Goal<AnyMeasure>`. The only hidden
//! part of all results is in the measures of a run. So the runs of a summary or a sweep also carry its later limits.

mod annex;
mod comparison;
mod json;
mod limits;

pub use annex::Annex;
pub use comparison::render;
pub use limits::{all_of_run, evaluate};
