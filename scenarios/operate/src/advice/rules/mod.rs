//! Rules that propose changes to a damaged cluster, or to its pods. They run nothing, so they may be simple and wrong.

pub(crate) mod dead_ends;
pub(crate) mod disagreements;
pub(crate) mod membership;
pub(crate) mod pods;
pub(crate) mod promotions;
pub(crate) mod restore;
mod returned_slots;
pub(crate) mod returns;
pub(crate) mod unowned_slots;
