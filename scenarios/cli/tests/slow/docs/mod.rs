//! Runs what the docs show. This folder is not part of the package, because the docs are not either.

mod clients;
mod excerpts;
mod tutorials;
