//! The timeline of a run as an SVG or PNG picture.

mod axis;
mod legend;
mod nodes;
mod programs;
mod slots_and_clients;
mod top;

use redrill_sim::trace::Trace;

pub use crate::drawing::DrawError;
use crate::drawing::model::{Model, Span};
use crate::drawing::sheet::Sheet;
use crate::drawing::sheet_svg;
use crate::drawing::theme::PAPER;
use axis::Axis;
pub(crate) use slots_and_clients::client_zone_words;
pub(crate) use top::facts;

/// What to draw, and how large.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Options {
    /// The part of the run to draw. `None` selects 2 s before the first fault to 2 s after the
    /// recovery.
    pub window: Option<Span>,
    /// Whether to add a small overview of the whole run above the timeline.
    pub overview: bool,
    /// Width in layout pixels, at least 640. The height depends on the number of nodes.
    pub width_px: u32,
    /// Pixels of a PNG per layout pixel, at least 1.
    pub density: u32,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            window: None,
            overview: true,
            width_px: 1400,
            density: 2,
        }
    }
}

/// Draws the timeline as a self-contained SVG document.
///
/// # Errors
/// [`DrawError`] if the document cannot be written.
pub fn svg(trace: &Trace, options: &Options) -> Result<String, DrawError> {
    svg_of(&Model::of(trace), options)
}

/// Like [`svg`], for a model that exists already.
///
/// # Errors
/// See [`svg`].
pub fn svg_of(model: &Model, options: &Options) -> Result<String, DrawError> {
    document(model, options, true)
}

/// Like [`svg_of`], without the embedded font: for pages that provide it.
pub(crate) fn svg_without_fonts(model: &Model, options: &Options) -> Result<String, DrawError> {
    document(model, options, false)
}

fn document(model: &Model, options: &Options, fonts: bool) -> Result<String, DrawError> {
    let title = format!(
        "Timeline of the drill {}, seed {}",
        model.header.drill, model.header.seed
    );
    sheet_svg(&lay_out(model, options), &title, fonts)
}

/// Draws the timeline as a PNG file.
///
/// # Errors
/// [`DrawError`] if the picture is too large or cannot be encoded.
#[cfg(feature = "command")]
pub fn png(trace: &Trace, options: &Options) -> Result<Vec<u8>, DrawError> {
    crate::drawing::sheet_png(&lay_out(&Model::of(trace), options), options.density)
}

/// If there are more failovers, the others are only counted.
pub(crate) const MAX_FAILOVERS: usize = 8;

/// Space for names to the left of the plot, and the margin of the picture.
const LEFT: f64 = 148.0;
const MARGIN: f64 = 24.0;

/// Lays out the whole picture.
fn lay_out(model: &Model, options: &Options) -> Sheet {
    let mut sheet = Sheet::new(f64::from(options.width_px.max(640)));
    let window = options.window.unwrap_or(model.window);
    let axis = Axis::new(model, window, LEFT, sheet.width - MARGIN);
    sheet.y = 14.0;
    top::title(&mut sheet, model);
    if options.overview && window != model.run {
        top::overview(&mut sheet, model, window);
    }
    let plot_top = sheet.y;
    top::faults(&mut sheet, model, &axis);
    top::weather(&mut sheet, model, &axis);
    top::failovers(&mut sheet, model, &axis);
    axis.labels(&mut sheet);
    nodes::zones(&mut sheet, model, &axis);
    programs::lanes(&mut sheet, model, &axis);
    slots_and_clients::slots(&mut sheet, model, &axis);
    slots_and_clients::clients(&mut sheet, model, &axis);
    let plot_bottom = sheet.y;
    legend::draw(&mut sheet, model);
    sheet.y += 12.0;

    // The background depends on the height, which is known only now.
    let mut under = Sheet::new(sheet.width);
    nodes::background(&mut under, model, plot_top, plot_bottom, &axis);
    sheet.items.splice(..0, under.items);
    sheet.on_paper(PAPER)
}

#[cfg(test)]
mod tests;
