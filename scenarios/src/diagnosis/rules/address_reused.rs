//! ## address-reused
//!
//! A node with another id answers at the address of a master, so the list shows `noaddr`. Either the master has moved, as
//! pods do, or it has restarted without its `nodes.conf`. `CLUSTER MYID` on each running node tells which. The two cases
//! have different [repairs](repairs.md).

use redrill_reports::diagnostics::codes;
use redrill_sim::words::list;

use super::master_down;
use crate::diagnosis::outage::Reason;
use crate::import::facts::imported::Imported;

/// The sentence must not claim that the files are lost.
pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let is_replaced = |node: &usize| imported.is_displaced(*node);
    let mut replaced = imported.state.lost_owners().filter(is_replaced);
    let names = list(&imported.names(replaced.clone()));
    let sentence = format!("Another node answers at the old address of {names} (noaddr)");
    let unless = master_down::exceptions(imported, replaced.next()?);
    Some(Reason::new(codes::ADDRESS_REUSED, sentence, unless).in_drill())
}
