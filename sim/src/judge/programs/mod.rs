//! What the attempts of the user's programs show: whether a program works, and what happened to each command.

mod fates;
mod routes;
mod standing;

pub use fates::{Executed, Fate, fates};
pub use routes::Routes;
pub use standing::{Failing, Life, Standing};
