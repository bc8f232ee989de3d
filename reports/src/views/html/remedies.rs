//! "What would help" in the lab.

use maud::html;

use super::document::with_code;
use crate::experiments::remedies::{Place, Remedies};

/// HTML. Each button has the index of its remedy.
#[must_use]
pub fn remedies(found: &Remedies) -> String {
    let markup = html! {
        @for (index, remedy) in found.remedies.iter().enumerate() {
            div.remedy {
                button type="button" data-remedy=(index) aria-label={ "Try " (remedy.title) } { "Try" }
                b { (remedy.title) }
                p.valid { (remedy.how) " On average, it cuts " (found.changes(remedy, &remedy.reduces, Place::BesideRun)) "." }
                @let [prices, more] = found.prices(remedy, Place::BesideRun);
                p.note { "Cost:" @for sentence in prices.iter().chain(&remedy.cautions) { " " (with_code(sentence)) } }
                @if !more.is_empty() {
                    details.note { summary { (more.len()) " more in other failures" } (more.join(" ")) }
                }
            }
        }
        @for why in &found.not_advised { p { "Not advised: " (why) } }
        @if let Some(words) = found.not_confirmed() { p { (words) } }
        p.note {
            @if found.remedies.is_empty() { (found.headline()) }
            @else { "These are averages of " (found.seeds.end - found.seeds.start) " other seeds." }
        }
    };
    markup.into_string()
}
