//! ## address-reused
//!
//! A node with another id answers at the address of a master, so the list shows `noaddr`. Either the master has moved, as
//! pods do, or it has restarted without its `nodes.conf`. `CLUSTER MYID` on each running node tells which. The two cases
//! have different [repairs](repairs.md).

use redrill_reports::diagnostics::{Sentence, codes, sentence};

use super::master_down;
use crate::diagnosis::outage::Reason;
use crate::import::facts::imported::Imported;

/// The sentence must not claim that the files are lost.
pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let is_replaced = |node: &usize| imported.is_displaced(*node);
    let mut replaced = imported.state.lost_owners().filter(is_replaced);
    let names = Sentence::nodes(imported.names(replaced.clone()));
    let sentence = sentence!(
        "Another node answers at the old address of {} (noaddr)",
        names
    );
    let unless = master_down::exceptions(imported, replaced.next()?);
    Some(Reason::new(codes::ADDRESS_REUSED, sentence, unless).in_drill())
}
