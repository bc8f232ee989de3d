//! Reads text files: UTF-8, or UTF-16 with a byte order mark, which PowerShell writes with `>`.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use redrill_sim::limits::Limit;

const MEGABYTE: u64 = 1_000_000;

/// Reads a text file, see [`decode_text`]. `most` is the limit for its size.
///
/// # Errors
/// If the file cannot be read, is too large, or is not text.
pub fn read_text_file(path: &Path, most: Limit) -> io::Result<String> {
    decode_text(&read_file(path, most)?)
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

/// The stream in UTF-8, without its byte order mark. A stream without a mark is passed on as it is.
pub fn decoded<R: Read>(stream: R) -> impl Read + use<R> {
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(stream)
}

/// Refuses a [`decoded`] text in which a reader would find no words or no lines. Its start is enough.
pub fn check_text(text: &[u8]) -> io::Result<()> {
    if let [1..=0x7f, 0, ..] | [0, 1..=0x7f, ..] = text {
        return Err(not_text(
            "it has zero bytes, like UTF-16 without a byte order mark: save it as UTF-8",
        ));
    }
    // A terminal draws a line again after a CR, and a cell of a table can contain LF. So we go by what most lines end with.
    let pairs = || text.trim_ascii_end().array_windows();
    let with_cr = pairs().filter(|pair| matches!(pair, [b'\r', next] if !b"\r\n".contains(next)));
    let with_lf = pairs().filter(|pair| matches!(pair, [_, b'\n']));
    if with_cr.count() > 2 * with_lf.count() {
        return Err(not_text(
            "its lines end with CR alone: save it with LF or CRLF",
        ));
    }
    Ok(())
}

/// The text of a file.
pub fn decode_text(bytes: &[u8]) -> io::Result<String> {
    String::from_utf8(checked(bytes)?).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.split(|byte| *byte == b'\n').count();
        not_text(&format!("line {line} is not valid UTF-8"))
    })
}

/// The text of a file whose comments may have any encoding. Bytes that are not UTF-8 become `�`.
pub fn decode_text_lossy(bytes: &[u8]) -> io::Result<String> {
    checked(bytes).map(String::from_utf8_lossy_owned)
}

fn checked(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut text = Vec::with_capacity(bytes.len());
    decoded(bytes).read_to_end(&mut text)?;
    check_text(&text)?;
    Ok(text)
}

fn not_text(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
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

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn utf_8_and_both_kinds_of_utf_16_give_the_same_text() {
        for text in [
            "name = \"größer 🦀\"\r\n",
            "a\r\r\nb\r\r\n",
            "\r$ \r$ a\r\r\nb",
            "a\r",
            "a",
            "",
        ] {
            let marked = format!("\u{feff}{text}");
            for bytes in [
                text.into(),
                utf_16(&marked, u16::to_le_bytes),
                utf_16(&marked, u16::to_be_bytes),
                marked.into_bytes(),
            ] {
                assert_eq!(decode_text(&bytes).unwrap(), text, "{bytes:?}");
            }
        }
    }

    #[test]
    fn other_text_is_refused_with_the_cause() {
        for (bytes, cause) in [
            (
                utf_16("a = 1", u16::to_le_bytes),
                "without a byte order mark",
            ),
            (
                utf_16("a = 1", u16::to_be_bytes),
                "without a byte order mark",
            ),
            (b"a\rb\r".into(), "CR alone"),
            (b"one\ntwo \xe9\n".into(), "line 2 is not valid UTF-8"),
        ] {
            let error = decode_text(&bytes).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
