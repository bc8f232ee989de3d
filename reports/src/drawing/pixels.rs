//! Paints a sheet as pixels.

use tiny_skia::{FillRule, LineJoin, Paint, Path, PathBuilder, Pixmap, Stroke, Transform};

use super::glyphs;
use super::hatch;
use super::sheet::{Item, Label, Rect, Sheet};
use crate::drawing::theme::Colour;

/// Paints the sheet with `density` pixels per layout pixel. `None` if it is empty or too large.
pub(super) fn paint(sheet: &Sheet, density: f64) -> Option<Pixmap> {
    let size = |length: f64| (length * density).round() as u32;
    let mut pixmap = Pixmap::new(size(sheet.width), size(sheet.y))?;
    pixmap.fill(tiny_skia::Color::WHITE);
    let mut canvas = Canvas { pixmap, density };
    for item in &sheet.items {
        canvas.item(item);
    }
    Some(canvas.pixmap)
}

struct Canvas {
    pixmap: Pixmap,
    density: f64,
}

impl Canvas {
    fn item(&mut self, item: &Item) {
        match item {
            Item::Fill(area, colour, alpha) => self.rect(*area, *colour, *alpha),
            Item::Outline(area, colour, width) => {
                let Rect {
                    left,
                    top,
                    right,
                    bottom,
                } = *area;
                for (from, to) in [
                    ((left, top), (right, top)),
                    ((left, bottom), (right, bottom)),
                    ((left, top), (left, bottom)),
                    ((right, top), (right, bottom)),
                ] {
                    self.line(from, to, *colour, *width);
                }
            }
            Item::Line(from, to, colour, width) => self.line(*from, *to, *colour, *width),
            Item::Dashes(x, (top, bottom), colour, width) => {
                let mut y = *top;
                while y < *bottom {
                    self.line((*x, y), (*x, (y + 4.0).min(*bottom)), *colour, *width);
                    y += 7.0;
                }
            }
            Item::Path(points, colour, width) => self.stroke(points, *colour, *width),
            Item::Polygon(corners, colour, alpha) => {
                self.fill(path(corners, true), *colour, *alpha);
            }
            Item::Disc((x, y), radius, colour) => {
                let circle = PathBuilder::from_circle(*x as f32, *y as f32, *radius as f32);
                self.fill(circle, *colour, 1.0);
            }
            Item::Hatch(area, pattern, colour) => {
                let (lines, width) = hatch::lines(*area, *pattern);
                for [from, to] in lines {
                    self.line(from, to, *colour, width);
                }
            }
            Item::Text(label) => self.text(label),
        }
    }

    /// Fills a rectangle. Its edges are rounded to whole pixels, so that they are sharp.
    fn rect(&mut self, area: Rect, colour: Colour, alpha: f64) {
        let device = |length: f64| (length * self.density).round() as f32;
        let rect = tiny_skia::Rect::from_ltrb(
            device(area.left),
            device(area.top),
            device(area.right),
            device(area.bottom),
        );
        if let Some(rect) = rect {
            let paint = paint_of(colour, alpha);
            self.pixmap
                .fill_rect(rect, &paint, Transform::identity(), None);
        }
    }

    /// Draws a line. Horizontal and vertical ones are rectangles, because these have sharp edges.
    fn line(&mut self, from: (f64, f64), to: (f64, f64), colour: Colour, width: f64) {
        let half = width / 2.0;
        let area = Rect::between(from, to);
        if area.bottom - area.top < 1e-6 {
            self.rect(area.grown(0.0, half), colour, 1.0);
        } else if area.right - area.left < 1e-6 {
            self.rect(area.grown(half, 0.0), colour, 1.0);
        } else {
            self.stroke(&[from, to], colour, width);
        }
    }

    fn stroke(&mut self, points: &[(f64, f64)], colour: Colour, width: f64) {
        let stroke = Stroke {
            width: width as f32,
            line_join: LineJoin::Round,
            ..Stroke::default()
        };
        if let Some(path) = path(points, false) {
            let (paint, scale) = (paint_of(colour, 1.0), self.scale());
            self.pixmap.stroke_path(&path, &paint, &stroke, scale, None);
        }
    }

    fn fill(&mut self, path: Option<Path>, colour: Colour, alpha: f64) {
        if let Some(path) = path {
            let (paint, scale) = (paint_of(colour, alpha), self.scale());
            self.pixmap
                .fill_path(&path, &paint, FillRule::Winding, scale, None);
        }
    }

    fn text(&mut self, label: &Label) {
        let style = label.style;
        let Some(outline) = glyphs::outline(&label.text, style.size, style.weight) else {
            return;
        };
        let place = Transform::from_translate(label.bounds().left as f32, label.at.1 as f32);
        self.fill(
            outline.transform(place.pre_scale(1.0, -1.0)),
            style.colour,
            1.0,
        );
    }

    fn scale(&self) -> Transform {
        Transform::from_scale(self.density as f32, self.density as f32)
    }
}

fn paint_of(colour: Colour, alpha: f64) -> Paint<'static> {
    let mut paint = Paint::default();
    paint.set_color_rgba8(colour.0, colour.1, colour.2, (alpha * 255.0).round() as u8);
    paint
}

fn path(points: &[(f64, f64)], closed: bool) -> Option<Path> {
    let mut path = PathBuilder::new();
    for (index, (x, y)) in points.iter().enumerate() {
        match index {
            0 => path.move_to(*x as f32, *y as f32),
            _ => path.line_to(*x as f32, *y as f32),
        }
    }
    if closed {
        path.close();
    }
    path.finish()
}
