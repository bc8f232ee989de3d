//! Reads text files as people save them. PowerShell writes UTF-16 with `>`, and so do some editors.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use redrill_sim::limits::Limit;

const MEGABYTE: u64 = 1_000_000;

/// The file is not text.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line} is not valid UTF-8")]
pub struct NotText {
    /// Counted from 1.
    pub line: usize,
}

/// Reads a text file, see [`decode_text`]. `most` is the limit for its size.
///
/// # Errors
/// If the file cannot be read, is too large, or is not text.
pub fn read_text_file(path: &Path, most: Limit) -> io::Result<String> {
    decode_text(read_file(path, most)?)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Reads a file. `most` is the limit for its size.
///
/// # Errors
/// If the file cannot be read, or is too large.
pub fn read_file(path: &Path, most: Limit) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    check_size(file.metadata()?.len(), most)?;
    read_stream(file, most)
}

/// Reads a stream, whose size is not known before.
///
/// # Errors
/// If the stream cannot be read, or is too large.
pub fn read_stream(stream: impl Read, most: Limit) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut start = stream.take(most.most * MEGABYTE + 1);
    start.read_to_end(&mut bytes)?;
    check_size(bytes.len() as u64, most)?;
    Ok(bytes)
}

/// # Errors
/// If this is larger than redrill supports.
pub fn check_size(bytes: u64, most: Limit) -> io::Result<()> {
    let fits = most.check(bytes.div_ceil(MEGABYTE));
    fits.map_err(|error| io::Error::new(io::ErrorKind::FileTooLarge, error))
}

/// Decodes UTF-8 or UTF-16. The text has no byte order mark.
///
/// # Errors
/// [`NotText`] if the bytes are something else.
pub fn decode_text(bytes: Vec<u8>) -> Result<String, NotText> {
    let utf_16 = |unit: fn([u8; 2]) -> u16, start: usize| {
        let (units, _) = bytes[start..].as_chunks();
        let units: Vec<u16> = units.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    match bytes[..] {
        [0xff, 0xfe, ..] => return Ok(utf_16(u16::from_le_bytes, 2)),
        [0xfe, 0xff, ..] => return Ok(utf_16(u16::from_be_bytes, 2)),
        // Without a mark: a text that we can read begins with an ASCII character.
        [1..=0x7f, 0, ..] => return Ok(utf_16(u16::from_le_bytes, 0)),
        [0, 1..=0x7f, ..] => return Ok(utf_16(u16::from_be_bytes, 0)),
        _ => {}
    }
    let mut text = String::from_utf8(bytes).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
        NotText { line }
    })?;
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    if text.contains('\r') && !text.contains('\n') {
        // Excel for Mac offers such files.
        text = text.replace('\r', "\n");
    }
    Ok(text)
}

/// Makes a text usable as a part of a file name.
#[must_use]
pub fn file_name(text: &str) -> String {
    const LONGEST: usize = 80;
    let fits = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
    let words = text
        .split(|letter: char| !fits(letter))
        .filter(|word| !word.is_empty());
    let name: String = words
        .collect::<Vec<_>>()
        .join("-")
        .chars()
        .take(LONGEST)
        .collect();
    match name.trim_start_matches(['.', '-']) {
        "" => "drill".to_owned(),
        name => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_becomes_a_file_name() {
        for (text, name) in [
            ("kill-master", "kill-master"),
            ("Kill m1 (prod/eu)", "Kill-m1-prod-eu"),
            ("../../etc", "etc"),
            ("größer", "größer"),
            ("???", "drill"),
        ] {
            assert_eq!(file_name(text), name);
        }
    }

    #[test]
    fn utf_8_and_both_kinds_of_utf_16_give_the_same_text() {
        let text = "name = \"größer 🦀\"\r\n";
        let marked = format!("\u{feff}{text}");
        let utf_16 =
            |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        let files: [Vec<u8>; 6] = [
            text.into(),
            marked.clone().into(),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
            utf_16(text, u16::to_le_bytes),
            utf_16(text, u16::to_be_bytes),
        ];
        for bytes in files {
            assert_eq!(decode_text(bytes).as_deref(), Ok(text));
        }
        assert_eq!(decode_text(b"a\rb\r".into()).as_deref(), Ok("a\nb\n"));
        let latin_1 = b"one\ntwo \xe9\n".to_vec();
        assert_eq!(decode_text(latin_1), Err(NotText { line: 2 }));
    }
}
