//! "What would help" in the lab.

use maud::html;

use crate::experiments::remedies::Remedies;

/// Further prices that lose no data are folded.
const SHOWN: usize = 1;

/// HTML. Each button has the index of its remedy.
#[must_use]
pub fn remedies(found: &Remedies) -> String {
    let markup = html! {
        @for (index, remedy) in found.remedies.iter().enumerate() {
            div.remedy {
                button type="button" data-remedy=(index) aria-label={ "Try " (remedy.title) } { "Try" }
                b { (remedy.title) }
                p.valid { (remedy.how) " It cuts " (found.changes(remedy, &remedy.reduces)) "." }
                @let [losses, prices] = found.prices(remedy);
                p.note { "Cost:" @for sentence in losses.iter().chain(prices.iter().take(SHOWN)).chain(&remedy.cautions) { " " (sentence) } }
                @if let Some(more @ [_, ..]) = prices.get(SHOWN..) {
                    details.note { summary { (more.len()) " more in other failures" } (more.join(" ")) }
                }
            }
        }
        @for why in &found.not_advised { p { "Not advised: " (why) } }
        p.note { (found.headline()) }
    };
    markup.into_string()
}
