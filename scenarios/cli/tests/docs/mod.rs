//! Checks that the docs are true. This folder is not part of the package, because the docs are not either.

mod clients;
mod excerpts;
mod invariants;
mod layers;
mod limits;
mod names;
mod pages;
mod rules;
mod tutorials;

use std::path::{Path, PathBuf};

/// The folder of the repository.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}
