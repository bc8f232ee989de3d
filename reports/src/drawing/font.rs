//! The embedded font. Text has the same width on every machine.

use std::sync::LazyLock;

use ab_glyph::{Font as _, FontRef, GlyphId, ScaleFont as _};

/// The name of the font in SVG files.
pub(crate) const FAMILY: &str = "Inter";

const REGULAR_FILE: &[u8] = include_bytes!("../../fonts/Inter-Regular.otf");
const BOLD_FILE: &[u8] = include_bytes!("../../fonts/Inter-SemiBold.otf");

static REGULAR: LazyLock<Option<Font>> = LazyLock::new(|| Font::parse(REGULAR_FILE));
static BOLD: LazyLock<Option<Font>> = LazyLock::new(|| Font::parse(BOLD_FILE));

struct Font {
    file: FontRef<'static>,
    /// The glyph and the unscaled advance of each ASCII character. A layout measures thousands of texts, and a look-up in the
    /// file searches and parses its tables.
    ascii: Vec<(GlyphId, f32)>,
}

impl Font {
    fn parse(bytes: &'static [u8]) -> Option<Self> {
        let (file, ascii) = (FontRef::try_from_slice(bytes).ok()?, Vec::new());
        let mut font = Self { file, ascii };
        font.ascii = ('\0'..='\x7f').map(|it| font.glyph(it)).collect();
        Some(font)
    }

    fn glyph(&self, character: char) -> (GlyphId, f32) {
        let known = self.ascii.get(character as usize);
        known.copied().unwrap_or_else(|| {
            let id = self.file.glyph_id(character);
            (id, self.file.h_advance_unscaled(id))
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Weight {
    Regular,
    Bold,
}

impl Weight {
    /// The parsed font; `None` only if the embedded file is damaged.
    fn font(self) -> Option<&'static Font> {
        match self {
            Self::Regular => REGULAR.as_ref(),
            Self::Bold => BOLD.as_ref(),
        }
    }

    pub(crate) const fn file(self) -> &'static [u8] {
        match self {
            Self::Regular => REGULAR_FILE,
            Self::Bold => BOLD_FILE,
        }
    }
}

/// The width of a text in pixels. `size` is the height of an em in pixels.
pub(crate) fn width(text: &str, size: f64, weight: Weight) -> f64 {
    let Some(font) = weight.font() else {
        return 0.0;
    };
    let factor = (font.file.as_scaled(scale(&font.file, size))).h_scale_factor();
    let mut width = 0.0;
    let mut before = None;
    for character in text.chars() {
        let (glyph, advance) = font.glyph(character);
        if let Some(before) = before {
            width += factor * font.file.kern_unscaled(before, glyph);
        }
        width += factor * advance;
        before = Some(glyph);
    }
    f64::from(width)
}

/// Shortens a text to at most `most` pixels. A shortened text ends with an ellipsis.
pub(crate) fn fitted(text: &str, size: f64, weight: Weight, most: f64) -> String {
    if width(text, size, weight) <= most {
        return text.to_owned();
    }
    let mut kept = text.to_owned();
    while kept.pop().is_some() {
        let shorter = format!("{}…", kept.trim_end());
        if width(&shorter, size, weight) <= most {
            return shorter;
        }
    }
    String::new()
}

/// Shortens a name to at most `most` pixels. Names of a cluster often have the same start and
/// differ at their end, so the middle is replaced by an ellipsis.
pub(crate) fn fitted_name(name: &str, size: f64, weight: Weight, most: f64) -> String {
    if width(name, size, weight) <= most {
        return name.to_owned();
    }
    let characters: Vec<char> = name.chars().collect();
    for kept in (2..characters.len()).rev() {
        let start = characters[..kept / 2].iter().collect::<String>();
        let end = &characters[characters.len() - kept.div_ceil(2)..];
        let shorter = format!("{start}…{}", end.iter().collect::<String>());
        if width(&shorter, size, weight) <= most {
            return shorter;
        }
    }
    String::new()
}

/// Rasterizes a text. Calls `dot` for each pixel with its coverage from 0 to 1. `x` is the left
/// edge.
pub(crate) fn draw(
    text: &str,
    size: f64,
    weight: Weight,
    (x, baseline): (f64, f64),
    mut dot: impl FnMut(i32, i32, f64),
) {
    let Some(Font { file: font, .. }) = weight.font() else {
        return;
    };
    let scale = scale(font, size);
    let scaled = font.as_scaled(scale);
    let mut pen = x as f32;
    let mut before = None;
    for character in text.chars() {
        let id = scaled.glyph_id(character);
        if let Some(before) = before {
            pen += scaled.kern(before, id);
        }
        let position = ab_glyph::point(pen, baseline as f32);
        if let Some(outline) = font.outline_glyph(id.with_scale_and_position(scale, position)) {
            let bounds = outline.px_bounds();
            outline.draw(|x, y, coverage| {
                let x = x as i32 + bounds.min.x as i32;
                let y = y as i32 + bounds.min.y as i32;
                dot(x, y, f64::from(coverage.clamp(0.0, 1.0)));
            });
        }
        pen += scaled.h_advance(id);
        before = Some(id);
    }
}

/// `ab_glyph` scales by the height of the font, but our sizes are those of an em.
fn scale(font: &FontRef<'static>, size: f64) -> f32 {
    let em = font.units_per_em().unwrap_or(2048.0);
    size as f32 * font.height_unscaled() / em
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_weights_contain_all_special_characters_of_the_reports() {
        for weight in [Weight::Regular, Weight::Bold] {
            let font = weight.font().unwrap();
            for sign in "Az09 –—…·×≥≤±→←µ".chars() {
                assert_ne!(font.glyph(sign).0, GlyphId(0), "no {sign}");
            }
        }
    }

    #[test]
    fn a_text_is_as_wide_as_its_glyphs_in_the_file() {
        let file = &Weight::Bold.font().unwrap().file;
        let scaled = file.as_scaled(scale(file, 12.0));
        let advances = "Wi 9→"
            .chars()
            .map(|it| scaled.h_advance(file.glyph_id(it)));
        assert_eq!(
            width("Wi 9→", 12.0, Weight::Bold),
            f64::from(advances.sum::<f32>())
        );
    }

    #[test]
    fn a_shortened_text_fits_the_requested_width() {
        let text = "Failover auth granted to r2 for epoch 7";
        let full = width(text, 12.0, Weight::Regular);
        assert_eq!(fitted(text, 12.0, Weight::Regular, full), text);
        let cut = fitted(text, 12.0, Weight::Regular, 90.0);
        assert!(cut.ends_with('…') && cut.len() > 10);
        assert!(width(&cut, 12.0, Weight::Regular) <= 90.0);
        assert_eq!(fitted(text, 12.0, Weight::Regular, 1.0), "");
        let name = fitted_name("cache-production-17", 12.0, Weight::Bold, 90.0);
        assert!(name.starts_with("cach") && name.ends_with("-17"), "{name}");
        assert!(width(&name, 12.0, Weight::Bold) <= 90.0);
    }
}
