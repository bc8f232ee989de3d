//! The outlines of a text, for PNG.

use skrifa::instance::{LocationRef, Size};
use skrifa::outline::OutlinePen;
use skrifa::{FontRef, MetadataProvider};
use tiny_skia::{Path, PathBuilder};

use super::font::{self, Weight};

/// The text starts at the origin, and y points up. `size` is the height of an em. `None` if nothing is visible.
pub(super) fn outline(text: &str, size: f64, weight: Weight) -> Option<Path> {
    let file = FontRef::new(weight.file()).ok()?;
    let (characters, glyphs) = (file.charmap(), file.outline_glyphs());
    let mut pen = Pen::default();
    for character in text.chars() {
        let glyph = glyphs.get(characters.map(character).unwrap_or_default())?;
        glyph
            .draw((Size::new(size as f32), LocationRef::default()), &mut pen)
            .ok()?;
        pen.left += font::width(character.encode_utf8(&mut [0; 4]), size, weight) as f32;
    }
    pen.path.finish()
}

#[derive(Default)]
struct Pen {
    path: PathBuilder,
    /// Where the present glyph starts.
    left: f32,
}

impl OutlinePen for Pen {
    fn move_to(&mut self, x: f32, y: f32) {
        self.path.move_to(self.left + x, y);
    }

    fn line_to(&mut self, x: f32, y: f32) {
        self.path.line_to(self.left + x, y);
    }

    fn quad_to(&mut self, x1: f32, y1: f32, x: f32, y: f32) {
        self.path.quad_to(self.left + x1, y1, self.left + x, y);
    }

    fn curve_to(&mut self, x1: f32, y1: f32, x2: f32, y2: f32, x: f32, y: f32) {
        let left = self.left;
        self.path
            .cubic_to(left + x1, y1, left + x2, y2, left + x, y);
    }

    fn close(&mut self) {
        self.path.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_of_advances_is_that_of_the_files() {
        let files =
            [Weight::Regular, Weight::Bold].map(|weight| FontRef::new(weight.file()).unwrap());
        let (size, location) = (Size::unscaled(), LocationRef::default());
        let line = |code: u32| {
            let [regular, bold] = files.each_ref().map(|file| {
                assert_eq!(
                    file.metrics(size, location).units_per_em,
                    font::UNITS_PER_EM
                );
                let glyph = file.charmap().map(code).unwrap_or_default();
                file.glyph_metrics(size, location)
                    .advance_width(glyph)
                    .unwrap()
            });
            format!("{code:04x} {regular} {bold}\n")
        };
        let codes = files[0].charmap().mappings().map(|(code, _)| code);
        let table: String = [0].into_iter().chain(codes).map(line).collect();
        assert!(
            font::ADVANCES_FILE == table,
            "fonts/advances.txt must be:\n{table}"
        );
    }

    #[test]
    fn an_outline_stands_on_the_baseline_and_fills_the_width_of_its_text() {
        let bounds = outline("HIH", 100.0, Weight::Bold).unwrap().bounds();
        let width = font::width("HIH", 100.0, Weight::Bold) as f32;
        assert!(
            bounds.top() == 0.0 && (60.0..80.0).contains(&bounds.bottom()),
            "{bounds:?}"
        );
        assert!(
            (width - 10.0..width).contains(&bounds.right()),
            "{bounds:?}"
        );
    }
}
