//! Checks that the docs are true. This folder is not part of the package, because the docs are not either.

mod invariants;
mod layers;
mod limits;
mod names;
mod pages;
mod rules;
