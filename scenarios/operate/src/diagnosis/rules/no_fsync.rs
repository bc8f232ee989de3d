//! ## no-fsync
//!
//! With `appendfsync no`, Linux decides when writes reach the disk, which takes up to 30 s. They are lost if the host loses
//! power and no replica takes over.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Set appendfsync to everysec",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::NO_FSYNC,
        sentence!("appendfsync is no on {}", blamed.names()),
    )
}
