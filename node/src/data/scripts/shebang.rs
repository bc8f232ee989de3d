//! The first line of a script or a library, such as `#!lua flags=no-writes`.

use crate::formats::resp::split_args;
use crate::lua::{ScriptFlags, check_name};

/// The words of the first line, and the rest with its line break, so that line numbers stay right.
fn split(source: &[u8]) -> Option<(Vec<String>, &[u8])> {
    let (line, body) = source.split_at(memchr::memchr(b'\n', source)?);
    let words = split_args(line).unwrap_or_default().into_iter();
    Some((
        words
            .map(|word| String::from_utf8_lossy(&word).into_owned())
            .collect(),
        body,
    ))
}

/// The flags, if there is a shebang, and the code (`evalExtractShebangFlags`).
pub(crate) fn of_script(source: &[u8]) -> Result<(Option<ScriptFlags>, &[u8]), String> {
    if !source.starts_with(b"#!") {
        return Ok((None, source));
    }
    let (words, body) = split(source).ok_or("Invalid script shebang")?;
    let (engine, options) = words
        .split_first()
        .ok_or("Invalid engine in script shebang")?;
    if engine != "#!lua" {
        return Err(format!("Unexpected engine in script shebang: {engine}"));
    }
    let mut flags = ScriptFlags::empty();
    for option in options {
        let names = (option.strip_prefix("flags="))
            .ok_or_else(|| format!("Unknown lua shebang option: {option}"))?;
        for name in names.split(',').filter(|_| !names.is_empty()) {
            flags |= ScriptFlags::named(name)
                .ok_or_else(|| format!("Unexpected flag in script shebang: {name}"))?;
        }
    }
    Ok((Some(flags), body))
}

/// The name and the code (`functionExtractLibMetaData`).
pub(super) fn of_library(source: &[u8]) -> Result<(String, &[u8]), String> {
    const INVALID: &str = "Invalid library metadata";
    if !source.starts_with(b"#!") {
        return Err("Missing library metadata".into());
    }
    let (words, body) = split(source).ok_or(INVALID)?;
    let (engine, options) = words.split_first().ok_or(INVALID)?;
    let mut name = None;
    for option in options {
        let named = option
            .split_once('=')
            .filter(|(key, _)| key.eq_ignore_ascii_case("name"));
        let (_, value) = named.ok_or_else(|| format!("Invalid metadata value given: {option}"))?;
        if name.replace(value).is_some() {
            return Err("Invalid metadata value, name argument was given multiple times".into());
        }
    }
    let name = name.ok_or("Library name was not given")?;
    check_name(name)?;
    if !engine.eq_ignore_ascii_case("#!lua") {
        return Err(format!("Engine '{}' not found", &engine[2..]));
    }
    Ok((name.to_owned(), body))
}
