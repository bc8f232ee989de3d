//! Charts of a finished sweep, search or tuning, as SVG and PNG.
//!
//! Series differ by colour and also by dash pattern, marker or text. Labels never overlap: if there
//! is no free position for a label, it is omitted.

mod colour_scale;
mod differences;
mod distributions;
mod frame;
mod heat_map;
mod line;
mod pareto;
mod reference;
mod search;
#[cfg(test)]
pub(crate) mod tests;
mod trade_off;
mod tuning;
mod words;
mod year;

use redrill_sim::scenario::Measure;

use crate::drawing::sheet::Sheet;
use crate::drawing::theme::Theme;
use crate::drawing::{DrawError, sheet_png, sheet_svg};
use crate::experiments::search::Breaks;
use crate::experiments::sweep::Sweep;
use crate::experiments::tuning::Tuning;

use frame::Look;
use heat_map::HeatMapStatistic;

/// A value that was measured on real servers, to be drawn next to the simulated ones.
#[derive(Clone, PartialEq, Debug)]
pub struct ReferencePoint {
    /// The experiment and the measure. Points with the same label belong to one series.
    pub label: String,
    /// Position on the axis of the trade-off curve, for example a node-timeout in ms.
    pub x: f64,
    pub measure: Measure,
    pub median: f64,
    /// Lower end of the median's 95 % interval.
    pub low: f64,
    /// Upper end of the median's 95 % interval.
    pub high: f64,
}

/// A finished chart.
#[derive(Debug)]
pub struct Chart {
    /// File name without extension.
    pub name: String,
    /// Description for screen readers.
    pub title: String,
    sheet: Sheet,
}

impl Chart {
    /// Writes the chart as a self-contained SVG document.
    ///
    /// # Errors
    /// [`DrawError`] if the document cannot be written.
    pub fn svg(&self) -> Result<String, DrawError> {
        sheet_svg(&self.sheet, &self.title, true)
    }

    /// Writes the chart without the embedded font, for pages that provide it.
    pub(crate) fn svg_without_fonts(&self) -> Result<String, DrawError> {
        sheet_svg(&self.sheet, &self.title, false)
    }

    #[cfg(test)]
    pub(crate) const fn sheet(&self) -> &Sheet {
        &self.sheet
    }

    /// Paints the chart as a PNG file.
    ///
    /// # Errors
    /// [`DrawError`] if the picture is too large or cannot be encoded.
    pub fn png(&self) -> Result<Vec<u8>, DrawError> {
        sheet_png(&self.sheet, 2)
    }
}

/// A result that has one chart.
#[derive(Clone, Copy, Debug)]
pub enum Charted<'a> {
    Search(&'a Breaks),
    Tuning(&'a Tuning),
}

impl Charted<'_> {
    #[must_use]
    pub fn chart(self, theme: Theme) -> Chart {
        self.draw(Look::wide(theme))
    }

    /// For a page, with their CSS classes.
    pub(crate) fn variants(self) -> [(&'static str, Chart); 4] {
        let looks = [
            ("light wide", Look::wide(Theme::LIGHT)),
            ("dark wide", Look::wide(Theme::DARK)),
            ("light narrow", Look::narrow(Theme::LIGHT)),
            ("dark narrow", Look::narrow(Theme::DARK)),
        ];
        looks.map(|(class, look)| (class, self.draw(look)))
    }

    fn draw(self, look: Look) -> Chart {
        let (name, title, sheet) = match self {
            Self::Search(found) => (
                "search",
                "The share of runs that fail",
                search::draw(found, look),
            ),
            Self::Tuning(tuned) => (
                "tuning",
                "What each node-timeout tolerates and costs",
                tuning::draw(tuned, look),
            ),
        };
        Chart {
            name: name.to_owned(),
            title: title.to_owned(),
            sheet,
        }
    }
}

/// Draws every chart for which the sweep has data.
#[must_use]
pub fn charts(sweep: &Sweep, references: &[ReferencePoint], theme: Theme) -> Vec<Chart> {
    charts_of(sweep, references, Look::wide(theme))
}

/// Like [`charts`], for pages that are about 400 px wide.
pub(crate) fn narrow_charts(
    sweep: &Sweep,
    references: &[ReferencePoint],
    theme: Theme,
) -> Vec<Chart> {
    charts_of(sweep, references, Look::narrow(theme))
}

fn charts_of(sweep: &Sweep, references: &[ReferencePoint], look: Look) -> Vec<Chart> {
    let chart = |name: &str, title: &str, sheet: Sheet| Chart {
        name: name.to_owned(),
        title: format!("{title}: {}", sweep.data.drill),
        sheet,
    };
    let trade_off = trade_off::draw(sweep, references, look);
    let pareto = pareto::draw(sweep, look);
    let distributions = distributions::draw(sweep, look);
    let differences = differences::draw(sweep, look);
    let year = year::draw(sweep, look);
    let mut charts: Vec<Chart> = Vec::new();
    charts.extend(year.map(|sheet| chart("year", "A year with each setting", sheet)));
    charts.push(chart("trade-off", "The trade-off curve", trade_off));
    if !sweep.is_about_a_year() {
        charts.reverse();
    }
    charts.extend(pareto.map(|sheet| chart("pareto", "Pareto front", sheet)));
    for (name, shown) in HEAT_MAPS {
        let sheet = heat_map::draw(sweep, shown, look);
        let title = format!("Heat map of {}", shown.words());
        charts.extend(sheet.map(|sheet| chart(name, &title, sheet)));
    }
    let title = "Where a failover's time goes";
    charts.extend(distributions.map(|sheet| chart("phases", title, sheet)));
    let title = "Differences seed by seed";
    charts.extend(differences.map(|sheet| chart("differences", title, sheet)));
    charts
}

/// The heat maps of a sweep over two axes, with their file names.
const HEAT_MAPS: [(&str, HeatMapStatistic); 3] = [
    ("heat-failovers", HeatMapStatistic::Failovers),
    ("heat-false-failovers", HeatMapStatistic::FalseFailovers),
    ("heat-write-gap", HeatMapStatistic::WriteGap),
];
