//! `report.html` of a sweep: the advice, the charts and the tables in a single file that works
//! offline.

use maud::{DOCTYPE, Html, html};

use crate::document::Document;
use crate::drawing::font_faces;
use crate::drawing::theme::Theme;
use crate::experiments::sweep::Sweep;
use crate::experiments::sweep::table::{Role, Title, answer, answer_section, parameters, sections};
use crate::views::charts::{Chart, ReferencePoint, charts, narrow_charts};

/// The page cannot load anything, whatever the names in a drill contain.
pub(super) const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; font-src data:; \
                      base-uri 'none'; form-action 'none'";

/// Creates the report as an HTML document. `command` reproduces the sweep.
#[must_use]
pub fn sweep_report(
    sweep: &Sweep,
    references: &[ReferencePoint],
    input_warnings: &[String],
    command: &str,
) -> String {
    let data = &sweep.data;
    let [advice, details] = advice_and_details(sweep);
    let variants = [
        ("light wide", charts(sweep, references, Theme::LIGHT)),
        ("dark wide", charts(sweep, references, Theme::DARK)),
        (
            "light narrow",
            narrow_charts(sweep, references, Theme::LIGHT),
        ),
        ("dark narrow", narrow_charts(sweep, references, Theme::DARK)),
    ];
    let lead = answer(sweep);
    let title = format!("{} (sweep)", data.drill);
    let styles = format!("{CHARTS}{}", font_faces());
    html! {
        (DOCTYPE)
        html lang="en" {
            (super::head(&title, POLICY, &styles))
            body {
                a.skip href="#charts" { "To the charts" }
                (super::header::plain(&data.drill, data.question.as_deref()))
                main {
                    (headline(sweep, lead.is_alarm))
                    (super::about_input(input_warnings))
                    @if !variants[0].1.is_empty() { (figure(&variants, 0)) }
                    div.lead { (Document::new([answer_section(sweep, &lead, true)]).html()) }
                    p.facts { (parameters(sweep)) }
                    div.command { code { (command) } }
                    (advice.html())
                    section aria-labelledby="charts" {
                        h2 #charts { "Charts" }
                        @for number in 1..variants[0].1.len() {
                            (figure(&variants, number))
                        }
                    }
                    (details.html())
                }
                footer {
                    "Created by redrill " (env!("CARGO_PKG_VERSION"))
                    ". The results of every run are in sweep.json and runs.csv in the same folder."
                }
            }
        }
    }
    .into_string()
}

/// The sections before the charts, and those after them.
fn advice_and_details(sweep: &Sweep) -> [Document; 2] {
    let mut sections = sections(sweep);
    sections.sort_by_key(|(role, _)| *role);
    let [mut advice, mut details] = [Document::default(), Document::default()];
    for (role, mut section) in sections {
        if role == Role::Notes {
            section.title = "Notes".into();
        }
        match role {
            Role::Advice | Role::Context | Role::Notes => advice.sections.push(section),
            Role::Detail => details.sections.push(section),
        }
    }
    [advice, details]
}

fn headline(sweep: &Sweep, is_alarm: bool) -> Html {
    let Title { verdict, words } = Title::of(sweep);
    let class = if is_alarm { "invalid" } else { "" };
    let basis =
        html! { "This is a simulation. The reasons, costs and assumptions are below the chart." };
    super::lead::headline(verdict, class, &words, &basis)
}

/// Shows each chart in the colour scheme of the reader's system, and in the variant for the width of
/// the page. Printed charts are always light and wide.
pub(super) const CHARTS: &str = "
figure.sweep { margin: 0 0 22px; border: 1px solid var(--rule); border-radius: 10px; overflow-x: auto; max-width: 1010px; }
figure.sweep svg { display: block; width: 100%; height: auto; }
figure.sweep .dark, figure.sweep .narrow { display: none; }
@media screen and (prefers-color-scheme: dark) {
  figure.sweep .dark.wide { display: block; }
  figure.sweep .light { display: none; }
}
@media screen and (max-width: 700px) {
  figure.sweep { max-width: 560px; }
  figure.sweep .wide.wide { display: none; }
  figure.sweep .light.narrow { display: block; }
}
@media screen and (max-width: 700px) and (prefers-color-scheme: dark) {
  figure.sweep .dark.narrow { display: block; }
  figure.sweep .light.narrow { display: none; }
}
.command code { white-space: pre-wrap; overflow-wrap: anywhere; }
main table { width: auto; }
main th, main td { padding-right: 26px; }
.answer + figure.sweep { margin-top: 10px; }
@media screen and (max-width: 700px) { main th, main td { padding-right: 8px; } main th.number { white-space: normal; } }
@media print { figure.sweep { break-inside: avoid; border: none; } }
";

/// All variants of a chart, with their CSS classes.
pub(super) fn figure(variants: &[(&str, Vec<Chart>)], number: usize) -> Html {
    html! {
        figure.sweep {
            @for (class, charts) in variants {
                @if let Some(chart) = charts.get(number) {
                    // Writing SVG to memory cannot fail.
                    div class=(class) { (Html::from_already_escaped(chart.svg_without_fonts().unwrap_or_default())) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use scraper::{Html, Selector};

    use super::*;
    use crate::views::charts::tests::{over_two_axes, references, trade_off_of};

    const COMMAND: &str = "redrill sweep drill.toml --set config.cluster-node-timeout=1000,3000";

    fn texts(document: &Html, selector: &str) -> Vec<String> {
        let selector = Selector::parse(selector).expect("it is one");
        let elements = document.select(&selector);
        elements.map(|it| it.text().collect()).collect()
    }

    #[test]
    fn the_report_of_a_sweep_loads_nothing() {
        let mut sweep = trade_off_of(20);
        sweep.data.drill = "</title><script>alert(1)</script>".into();
        sweep.data.axes[0].values[0].text = "<img src=http://x>".into();
        let page = sweep_report(&sweep, &references(), &[], COMMAND);
        let document = Html::parse_document(&page);
        for element in document.select(&Selector::parse("*").expect("it is one")) {
            let name = element.value().name();
            let forbidden = ["script", "link", "iframe", "object", "img", "image", "base"];
            assert!(!forbidden.contains(&name), "{name}");
            for (name, value) in element.value().attrs() {
                assert!(
                    !["src", "srcset", "action", "data"].contains(&name),
                    "{value}"
                );
                assert!(!name.ends_with("href") || value.starts_with('#'), "{value}");
            }
        }
        assert!(!page.contains("url(http") && page.contains("default-src 'none'"));
    }

    #[test]
    fn advice_and_notes_come_before_charts_and_tables() {
        let page = sweep_report(&trade_off_of(40), &references(), &[], COMMAND);
        let document = Html::parse_document(&page);
        let first = texts(&document, ".answer:first-child .headline");
        assert!(first[0].len() < 80, "{first:?}");
        assert_eq!(texts(&document, ".answer + figure + .lead").len(), 1);
        let titles = texts(&document, "h2");
        assert_eq!(titles[..4], ["Advice", "Objectives", "Notes", "Charts"]);
        assert!(titles.contains(&"Write gap".to_owned()), "{titles:?}");
        assert_eq!(texts(&document, ".command code"), [COMMAND]);
        let words = texts(&document, "section p").join(" ");
        assert!(
            words.contains("unfinished: not over when the run ended"),
            "{words}"
        );
        assert!(texts(&document, "p.facts")[0].contains("3 configurations x 40 seeds"));
    }

    #[test]
    fn the_page_of_a_sweep_without_objectives_says_what_it_rests_on() {
        let mut data = trade_off_of(12).data;
        data.goals.clear();
        let page = sweep_report(&Sweep::new(data), &[], &[], COMMAND);
        let lead = texts(&Html::parse_document(&page), ".lead").concat();
        assert!(lead.contains("This is a simulation"), "{lead}");
    }

    #[test]
    fn every_chart_exists_in_light_and_dark_for_wide_and_narrow_pages() {
        for sweep in [trade_off_of(12), over_two_axes()] {
            let page = sweep_report(&sweep, &[], &[], COMMAND);
            let document = Html::parse_document(&page);
            let count = charts(&sweep, &[], Theme::LIGHT).len();
            for variant in ["light.wide", "dark.wide", "light.narrow", "dark.narrow"] {
                let selector = format!("figure .{variant} svg");
                assert_eq!(texts(&document, &selector).len(), count, "{variant}");
            }
            let headings = texts(&document, "th[scope=col]");
            assert!(headings.iter().any(|it| it == "cluster-node-timeout"));
        }
    }
}
