//! ## no-append-only-file
//!
//! A master that restarts before its replica takes over stays the master. It has only its last snapshot, or nothing, and
//! its replicas copy that.
//!
//! Turn `appendonly` on with `CONFIG SET`, wait until the file is written, and only then change `redis.conf`. A node that
//! starts with `appendonly yes` and without that file is empty. For a cache that may lose its keys, rehearse with only a
//! limit on `outage`.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Turn appendonly on with CONFIG SET. Do not edit redis.conf first: a node that starts without its append-only file is empty",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::NO_APPEND_ONLY_FILE,
        sentence!("appendonly is off on {}", blamed.names()),
    )
}
