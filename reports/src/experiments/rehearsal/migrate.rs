//! Gives an older rehearsal today's names. It keeps its version, because a comparison must know what that could not see.

use super::{CAREFUL_RESTART, PLAIN_RESTART, Rehearsal};

/// Before version 3, the only rolling restart had failovers, and the name of the plain one.
pub(super) fn rehearsal(mut saved: Rehearsal) -> Rehearsal {
    for failure in &mut saved.failures {
        if saved.schema_version < 3 && failure.name == PLAIN_RESTART {
            failure.name = CAREFUL_RESTART.into();
        }
    }
    saved
}
