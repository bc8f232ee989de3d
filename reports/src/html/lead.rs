//! The beginning that all pages share.

use maud::{Markup, html};

use crate::lead::Lead;

pub(super) fn lead(lead: &Lead) -> Markup {
    html! {
        section.lead aria-label="The answer" {
            p.headline.invalid[lead.is_alarm] { (lead.headline) }
            dl {
                div { dt { "Writes stop" } dd { (lead.writes_stopped) } }
                div { dt { "Data lost" } dd { (lead.data_lost) } }
                div { dt { "What to do" } dd { (lead.to_do) } }
            }
            p.note { (lead.basis) }
        }
    }
}
