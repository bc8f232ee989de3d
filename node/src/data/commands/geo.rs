//! `GEO*`.

pub(super) const COMMANDS: &[super::spec::Spec] = &[];
