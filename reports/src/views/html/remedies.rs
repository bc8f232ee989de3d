//! "What would help" in the lab.

use maud::html;

use crate::experiments::remedies::Remedies;

/// HTML. Each button has the index of its remedy.
#[must_use]
pub fn remedies(found: &Remedies) -> String {
    let markup = html! {
        @for (index, remedy) in found.remedies.iter().enumerate() {
            div.remedy {
                button type="button" data-remedy=(index) aria-label={ "Try " (remedy.title) } { "Try" }
                b { (remedy.title) }
                p.valid { (remedy.how) " It cuts " (found.changes(remedy, &remedy.reduces)) "." }
                @let [prices, more] = found.prices(remedy);
                p.note { "Cost:" @for sentence in prices.iter().chain(&remedy.cautions) { " " (sentence) } }
                @if !more.is_empty() {
                    details.note { summary { (more.len()) " more in other failures" } (more.join(" ")) }
                }
            }
        }
        @for why in &found.not_advised { p { "Not advised: " (why) } }
        p.note { (found.headline()) }
    };
    markup.into_string()
}
