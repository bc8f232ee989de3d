//! Writes changes for a shell: `plan.sh`, blocks to paste, the files of repairs, and `kubectl`. It decides nothing.

mod guards;
pub(crate) mod kubectl;
pub(crate) mod plan;
pub(crate) mod shell;
