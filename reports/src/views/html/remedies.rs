//! "What would help" in the lab.

use maud::html;

use crate::experiments::remedies::Remedies;

/// Further prices are folded.
const SHOWN: usize = 2;

/// HTML. Each button has the index of its remedy.
#[must_use]
pub fn remedies(found: &Remedies) -> String {
    let markup = html! {
        @for (index, remedy) in found.remedies.iter().enumerate() {
            div.remedy {
                button type="button" data-remedy=(index) aria-label={ "Try " (remedy.title) } { "Try" }
                b { (remedy.title) }
                p.valid { "It cuts " (found.changes(remedy, &remedy.reduces)) "." }
                @let prices = found.prices(remedy, true);
                p.note { "Price:" @for sentence in prices.iter().take(SHOWN).chain(&remedy.cautions) { " " (sentence) } }
                @if let Some(more @ [_, ..]) = prices.get(SHOWN..) {
                    details.note { summary { (more.len()) " more in other failures" } (more.join(" ")) }
                }
            }
        }
        p.note { (found.headline()) }
    };
    markup.into_string()
}
