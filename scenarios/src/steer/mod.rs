//! Steers a run: advance it, look at it, add a step.
//!
//! A [`Session`] does that for a script and for `redrill serve`. It carries each step out, and also writes it into a
//! [`Transcript`], which is an ordinary drill. [`SteeredCluster`] is the session as a script sees it.
//!
//! 1. **Read.** `reader` parses each step with the drill language.
//! 2. **Add.** The session gives the step to the director, and writes it into the transcript with its time. A `heal` becomes the
//!    step's `for`.
//! 3. **Judge.** When the script returns, `script` parses the transcript as a drill. That drill gives the log its header, and the
//!    run its limits.

mod cluster;
mod error;
mod happenings;
mod programs;
mod reader;
mod reply;
pub(crate) mod script;
mod session;
mod steps;
mod transcript;
mod views;

pub use cluster::SteeredCluster;
pub use error::ScriptError;
pub use happenings::Failover;
pub use reader::LiveStep;
pub(crate) use reader::StepReader;
pub use reply::Reply;
pub use session::Session;
pub use steps::StartedStep;
pub use transcript::Transcript;
pub use views::{NodeView, PeerView};
