//! Released functions whose paths are in an earlier folder than the work that they do.

pub(crate) mod import;
