//! Writes a sheet as an SVG document.

use std::io;

use quick_xml::Writer;
use quick_xml::events::{BytesText, Event};

use super::font::{self, Weight};
use super::hatch;
use super::sheet::{Anchor, Item, Label, Rect, Sheet};
use crate::drawing::theme::Colour;

type Xml = Writer<Vec<u8>>;

/// Writes the document. Screen readers announce its `title`. Without `embed_font`, the page around
/// the picture must provide the font.
pub(super) fn write(sheet: &Sheet, title: &str, embed_font: bool) -> io::Result<String> {
    let (width, height) = (sheet.width.round(), sheet.y.round());
    let mut xml = Writer::new(Vec::new());
    xml.create_element("svg")
        .with_attribute(("xmlns", "http://www.w3.org/2000/svg"))
        .with_attribute(("width", number(width).as_str()))
        .with_attribute(("height", number(height).as_str()))
        .with_attribute(("viewBox", format!("0 0 {width} {height}").as_str()))
        .with_attribute(("role", "img"))
        .with_attribute((
            "font-family",
            format!("{}, sans-serif", font::FAMILY).as_str(),
        ))
        .write_inner_content(|xml| {
            xml.create_element("title")
                .write_text_content(text(title))?;
            if embed_font {
                let faces = super::font_faces();
                xml.create_element("style")
                    .write_text_content(BytesText::from_escaped(faces))?;
            }
            for each in &sheet.items {
                xml.get_mut().push(b'\n');
                item(xml, each)?;
            }
            Ok(())
        })?;
    String::from_utf8(xml.into_inner()).map_err(io::Error::other)
}

fn item(xml: &mut Xml, item: &Item) -> io::Result<()> {
    match item {
        Item::Fill(area, colour, alpha) => element(
            xml,
            "rect",
            &[
                ("x", number(area.left)),
                ("y", number(area.top)),
                ("width", number(area.right - area.left)),
                ("height", number(area.bottom - area.top)),
                ("fill", colour.to_hex()),
                ("fill-opacity", number(*alpha)),
            ],
        ),
        Item::Outline(area, colour, width) => outline(xml, *area, *colour, *width),
        Item::Line(from, to, colour, width) => polyline(xml, &[*from, *to], *colour, *width, ""),
        Item::Dashes(x, (top, bottom), colour, width) => {
            let ends = [(*x, *top), (*x, *bottom)];
            polyline(xml, &ends, *colour, *width, "4 3")
        }
        Item::Path(points, colour, width) => polyline(xml, points, *colour, *width, ""),
        Item::Polygon(corners, colour, alpha) => element(
            xml,
            "polygon",
            &[
                ("points", coordinates(corners)),
                ("fill", colour.to_hex()),
                ("fill-opacity", number(*alpha)),
            ],
        ),
        Item::Disc((x, y), radius, colour) => element(
            xml,
            "circle",
            &[
                ("cx", number(*x)),
                ("cy", number(*y)),
                ("r", number(*radius)),
                ("fill", colour.to_hex()),
            ],
        ),
        Item::Hatch(area, pattern, colour) => {
            let (lines, width) = hatch::lines(*area, *pattern);
            let lines = lines.iter().map(|[from, to]| {
                let [from, to] = [from, to].map(|(x, y)| format!("{} {}", number(*x), number(*y)));
                format!("M{from}L{to}")
            });
            let attributes = [
                ("d", lines.collect()),
                ("stroke", colour.to_hex()),
                ("stroke-width", number(width)),
            ];
            element(xml, "path", &attributes)
        }
        Item::Text(label) => write_label(xml, label),
    }
}

fn outline(xml: &mut Xml, area: Rect, colour: Colour, width: f64) -> io::Result<()> {
    let attributes = [
        ("x", number(area.left)),
        ("y", number(area.top)),
        ("width", number(area.right - area.left)),
        ("height", number(area.bottom - area.top)),
        ("fill", "none".to_owned()),
        ("stroke", colour.to_hex()),
        ("stroke-width", number(width)),
    ];
    element(xml, "rect", &attributes)
}

/// `dashes` has the form of `stroke-dasharray`; it is empty for a solid line.
fn polyline(
    xml: &mut Xml,
    points: &[(f64, f64)],
    colour: Colour,
    width: f64,
    dashes: &str,
) -> io::Result<()> {
    let attributes = [
        ("points", coordinates(points)),
        ("fill", "none".to_owned()),
        ("stroke", colour.to_hex()),
        ("stroke-width", number(width)),
        ("stroke-dasharray", dashes.to_owned()),
    ];
    element(xml, "polyline", &attributes)
}

fn write_label(xml: &mut Xml, label: &Label) -> io::Result<()> {
    let style = label.style;
    let anchor = match style.anchor {
        Anchor::Left => "",
        Anchor::Middle => "middle",
        Anchor::Right => "end",
    };
    let weight = match style.weight {
        Weight::Regular => "",
        Weight::Bold => "bold",
    };
    let attributes = [
        ("x", number(label.at.0)),
        ("y", number(label.at.1)),
        ("font-size", number(style.size)),
        ("font-weight", weight.to_owned()),
        ("text-anchor", anchor.to_owned()),
        ("fill", style.colour.to_hex()),
    ];
    xml.create_element("text")
        .with_attributes(present(&attributes))
        .write_inner_content(|xml| {
            xml.write_event(Event::Text(text(&label.text)))?;
            if let Some(tooltip) = &label.tooltip {
                xml.create_element("title")
                    .write_text_content(text(tooltip))?;
            }
            Ok(())
        })?;
    Ok(())
}

fn element(xml: &mut Xml, name: &str, attributes: &[(&str, String)]) -> io::Result<()> {
    xml.create_element(name)
        .with_attributes(present(attributes))
        .write_empty()?;
    Ok(())
}

/// Omits attributes that are empty or have the default value.
fn present<'a>(attributes: &'a [(&str, String)]) -> impl Iterator<Item = (&'a str, &'a str)> {
    let attributes = attributes
        .iter()
        .map(|(name, value)| (*name, value.as_str()));
    attributes.filter(|(name, value)| !value.is_empty() && (*name, *value) != ("fill-opacity", "1"))
}

/// XML has no escapes for control characters, U+FFFE and U+FFFF, so they are removed.
fn text(text: &str) -> BytesText<'static> {
    let is_forbidden =
        |letter: char| letter.is_control() || matches!(letter, '\u{fffe}' | '\u{ffff}');
    let printable = text.replace(is_forbidden, "");
    BytesText::new(&printable).into_owned()
}

fn coordinates(points: &[(f64, f64)]) -> String {
    let points = points
        .iter()
        .map(|(x, y)| format!("{},{}", number(*x), number(*y)));
    points.collect::<Vec<_>>().join(" ")
}

/// A number with at most two decimals: a hundredth of a pixel cannot be seen.
fn number(value: f64) -> String {
    let text = format!("{value:.2}");
    let text = text.trim_end_matches('0').trim_end_matches('.');
    match text {
        "-0" => "0".to_owned(),
        text => text.to_owned(),
    }
}
