//! Writes changes for a shell: `plan.sh`, the files of repairs, blocks to paste, and `kubectl`. It decides nothing.
//!
//! All three forms have the steps of `lines`, then the data of `cluster`, and then the functions of `runtime`.

mod block;
mod cluster;
pub(crate) mod kubectl;
mod lines;
pub(crate) mod plan;
mod repair;
mod runtime;
pub(crate) mod shell;
