//! The embedded font. Text has the same width on every machine.

use std::sync::LazyLock;

use rustc_hash::FxHashMap;

/// The name of the font in SVG files.
pub(crate) const FAMILY: &str = "Inter";

const REGULAR_FILE: &[u8] = include_bytes!("../../fonts/Inter-Regular.otf");
const BOLD_FILE: &[u8] = include_bytes!("../../fonts/Inter-SemiBold.otf");

/// Each line has a character in hexadecimal, and its advance in both files. With this table, only PNG needs a font parser, which
/// is slow to compile. A test in `glyphs.rs` compares it with the files.
pub(super) const ADVANCES_FILE: &str = include_str!("../../fonts/advances.txt");

pub(super) const UNITS_PER_EM: u16 = 2816;

/// The table has the width of all characters that the font lacks under this key.
const MISSING: char = '\0';

/// By [`Weight`].
static ADVANCES: LazyLock<FxHashMap<char, [u16; 2]>> = LazyLock::new(|| {
    let entry = |line: &str| {
        let mut words = line.split(' ');
        let character = char::from_u32(u32::from_str_radix(words.next()?, 16).ok()?)?;
        let mut advance = || words.next()?.parse().ok();
        Some((character, [advance()?, advance()?]))
    };
    ADVANCES_FILE.lines().filter_map(entry).collect()
});

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Weight {
    Regular,
    Bold,
}

impl Weight {
    pub(crate) const fn file(self) -> &'static [u8] {
        match self {
            Self::Regular => REGULAR_FILE,
            Self::Bold => BOLD_FILE,
        }
    }
}

/// The width of a text in pixels. `size` is the height of an em in pixels.
pub(crate) fn width(text: &str, size: f64, weight: Weight) -> f64 {
    let units: u64 = text
        .chars()
        .map(|character| u64::from(advance(character, weight)))
        .sum();
    units as f64 * size / f64::from(UNITS_PER_EM)
}

fn advance(character: char, weight: Weight) -> u16 {
    ADVANCES
        .get(&character)
        .unwrap_or_else(|| &ADVANCES[&MISSING])[weight as usize]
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_weights_contain_all_special_characters_of_the_reports() {
        for sign in "Az09 –—…·×≥≤±→←µ".chars() {
            assert!(ADVANCES.contains_key(&sign), "no {sign}");
        }
    }

    #[test]
    fn a_text_is_as_wide_as_its_glyphs_also_if_the_font_lacks_one() {
        let em = f64::from(UNITS_PER_EM);
        let units = ADVANCES[&'W'][1] + ADVANCES[&MISSING][1];
        assert_eq!(width("W漢", em, Weight::Bold), f64::from(units));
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
