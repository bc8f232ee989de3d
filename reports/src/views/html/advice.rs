//! Advice on a page.

use maud::Html;

use crate::document::Document;
use crate::results::advice::Advice;

/// The commands that ended a dead end, if some did.
pub(super) fn repair(repair: Option<&Advice>) -> Html {
    Document::new(repair.map(|repair| repair.section(None, true))).html()
}
