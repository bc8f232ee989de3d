//! Draws pictures as SVG and PNG.
//!
//! A chart first lays out its shapes and texts on a [`Sheet`]. That step is pure arithmetic, so
//! tests can check it for overlapping labels. The sheet is then written as SVG or painted as
//! pixels. The font is embedded, so that pictures look the same on every machine.

#[cfg(test)]
pub(crate) mod checks;
pub(crate) mod font;
#[cfg(feature = "command")]
mod glyphs;
mod hatch;
pub(crate) mod labels;
pub mod model;
#[cfg(feature = "command")]
mod pixels;
#[cfg(feature = "command")]
pub(crate) mod plot;
#[cfg(feature = "command")]
pub(crate) mod scale;
pub(crate) mod sheet;
mod svg;
pub mod theme;

use std::fmt::Write as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use sheet::Sheet;

/// A picture could not be created.
#[derive(Debug, thiserror::Error)]
pub enum DrawError {
    /// Writing the SVG document failed.
    #[error("cannot write the picture as SVG")]
    Svg(#[from] std::io::Error),
    /// The picture is empty or too large to be painted.
    #[error("cannot paint a picture of {width} x {height} pixels")]
    Size {
        /// Width in layout pixels.
        width: f64,
        /// Height in layout pixels.
        height: f64,
    },
    /// The PNG encoder failed.
    #[cfg(feature = "command")]
    #[error("cannot encode the picture as PNG")]
    Encoding(#[from] png::EncodingError),
}

/// Writes a sheet as an SVG document; see [`svg::write`].
pub(crate) fn sheet_svg(sheet: &Sheet, title: &str, embed_font: bool) -> Result<String, DrawError> {
    Ok(svg::write(sheet, title, embed_font)?)
}

/// Paints a sheet as a PNG file with `density` pixels per layout pixel.
#[cfg(feature = "command")]
pub(crate) fn sheet_png(sheet: &Sheet, density: u32) -> Result<Vec<u8>, DrawError> {
    let density = f64::from(density.max(1));
    let pixmap = pixels::paint(sheet, density).ok_or(DrawError::Size {
        width: sheet.width,
        height: sheet.y,
    })?;
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, pixmap.width(), pixmap.height());
    // The background is opaque, so premultiplied pixels are plain ones.
    encoder.set_color(png::ColorType::Rgba);
    encoder.set_depth(png::BitDepth::Eight);
    // The defaults make a timeline a third smaller, but take seven times as long, which is a large part of a short run.
    encoder.set_deflate_compression(png::DeflateCompression::Level(1));
    encoder.set_filter(png::Filter::Up);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(pixmap.data())?;
    writer.finish()?;
    Ok(file)
}

/// CSS that embeds the font.
pub(crate) fn font_faces() -> String {
    let shipped = [
        (font::Weight::Regular, "normal"),
        (font::Weight::Bold, "bold"),
    ];
    let mut style = String::new();
    for (weight, name) in shipped {
        let _ = write!(
            style,
            "@font-face{{font-family:\"{}\";font-weight:{name};\
             src:url(data:font/otf;base64,{})}}",
            font::FAMILY,
            BASE64_STANDARD.encode(weight.file()),
        );
    }
    style
}
