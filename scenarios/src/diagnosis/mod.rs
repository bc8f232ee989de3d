//! What is wrong with a cluster.

pub(crate) mod conflicts;
pub(crate) mod damage;
pub(crate) mod health;
pub(crate) mod join;
pub(crate) mod missing_keys;
pub(crate) mod outage;
pub(crate) mod problems;
pub(crate) mod signs;
#[cfg(test)]
mod tests;
pub(crate) mod troubles;
