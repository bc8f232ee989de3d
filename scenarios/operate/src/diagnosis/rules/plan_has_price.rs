//! ## plan-has-price
//!
//! Some failures are worse with the plan. For example, a master without a replica loses no write in a partition, because no
//! node replaces it. Decide whether the gain is worth that.

use redrill_reports::diagnostics::{Diagnostic, Severity, codes};
use redrill_reports::rehearsal::Rehearsal;

pub(crate) fn find(rehearsal: &Rehearsal) -> Option<Diagnostic> {
    let price = rehearsal.price();
    (!price.is_empty()).then(|| {
        Diagnostic::new(
            Severity::Warning,
            codes::PLAN_HAS_PRICE,
            "The plan makes some failures worse",
        )
        .cautions(price)
    })
}
