//! Opens logs as people have them: in folders, compressed, in UTF-16, or from a pipe.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use flate2::bufread::MultiGzDecoder;
use rustc_hash::FxHashSet;

use redrill::internal::decoded;

/// Where the header of a tar archive has its mark.
const TAR_MARK: std::ops::Range<usize> = 257..262;

const BUFFER: usize = 1 << 18;

/// A file or a pipe. It is read only once, because a pipe cannot be read again.
#[derive(Clone, Debug)]
pub(crate) struct LogFile {
    path: PathBuf,
    /// Whether the user has named only its folder.
    pub(super) is_in_folder: bool,
}

impl LogFile {
    /// The file itself, or all files in a folder and its folders.
    pub(super) fn all(path: &Path) -> io::Result<Vec<Self>> {
        let mut files = Vec::new();
        let mut seen = FxHashSet::default();
        let mut next = vec![(path.to_owned(), false)];
        while let Some((path, is_in_folder)) = next.pop() {
            if !path.is_dir() {
                if !is_in_folder || path.is_file() {
                    files.push(Self { path, is_in_folder });
                }
            } else if seen.insert(path.canonicalize()?) {
                for entry in path.read_dir()? {
                    next.push((entry?.path(), true));
                }
            }
        }
        files.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(files)
    }

    fn is_standard_input(&self) -> bool {
        self.path == Path::new("-")
    }

    /// Its name in messages.
    pub(crate) fn shown(&self) -> String {
        match self.is_standard_input() {
            true => "standard input".to_owned(),
            false => self.path.display().to_string(),
        }
    }

    /// The path that all files of a rotated log share; empty if it says nothing about the node.
    pub(super) fn log(&self) -> String {
        let is_nameless = ["/dev", "/proc"].iter().any(|it| self.path.starts_with(it));
        match is_nameless && !self.path.starts_with("/dev/shm") || self.is_standard_input() {
            true => String::new(),
            false => without_rotation(&self.shown()).to_owned(),
        }
    }

    /// When it was written, in ms since 1970. Dates without a year are not later.
    pub(super) fn written_ms(&self) -> i64 {
        let modified = self.path.metadata().and_then(|it| it.modified());
        let since = (modified.unwrap_or_else(|_| SystemTime::now())).duration_since(UNIX_EPOCH);
        since.map_or(0, |since| since.as_millis() as i64)
    }

    /// Its text in UTF-8. A file with the data of a server has none.
    pub(super) fn open(&self) -> io::Result<Box<dyn Read>> {
        if self.is_standard_input() {
            text_of(io::stdin())
        } else {
            text_of(File::open(&self.path)?)
        }
    }
}

fn text_of(file: impl Read + 'static) -> io::Result<Box<dyn Read>> {
    let mut bytes = unpacked(BufReader::with_capacity(BUFFER, file))?;
    let start = bytes.fill_buf()?;
    if start.get(TAR_MARK) == Some(b"ustar") {
        let why = "it is a tar archive: unpack it, and give redrill the folder";
        return Err(io::Error::new(io::ErrorKind::Unsupported, why));
    }
    if is_data(start) {
        return Ok(Box::new(io::empty()));
    }
    Ok(Box::new(decoded(bytes)))
}

/// Whether it is the start of a snapshot or of an append-only file. These can have gigabytes, and values that look like logs.
fn is_data(start: &[u8]) -> bool {
    let digits_after = |mark: &[u8]| {
        let rest = start.strip_prefix(mark)?;
        let count = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
        (count > 0).then(|| &rest[count..])
    };
    let is_snapshot = digits_after(b"REDIS00").is_some() || digits_after(b"VALKEY0").is_some();
    // `aof-timestamp-enabled` puts a time before the first command.
    is_snapshot
        || digits_after(b"*").is_some_and(|rest| rest.starts_with(b"\r\n$"))
        || digits_after(b"#TS:").is_some()
}

fn unpacked(mut file: impl BufRead + 'static) -> io::Result<Box<dyn BufRead>> {
    let unsupported = |what: &str, command: &str| {
        let why = format!("it is compressed with {what}: use {command} FILE | redrill incident -");
        Err(io::Error::new(io::ErrorKind::Unsupported, why))
    };
    match file.fill_buf()? {
        [0x1f, 0x8b, ..] => Ok(Box::new(BufReader::with_capacity(
            BUFFER,
            MultiGzDecoder::new(file),
        ))),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => unsupported("zstd", "zstd -dc"),
        [0xfd, b'7', b'z', ..] => unsupported("xz", "xz -dc"),
        [b'B', b'Z', b'h', ..] => unsupported("bzip2", "bzip2 -dc"),
        [b'P', b'K', 3, 4, ..] => unsupported("zip", "unzip -p"),
        _ => Ok(Box::new(file)),
    }
}

/// `redis.log` for `redis.log.2.gz`, `redis.log-20261224` and `redis.log.2026-12-24`.
pub(super) fn without_rotation(name: &str) -> &str {
    const LOG: &str = ".log";
    let name = name.strip_suffix(".gz").unwrap_or(name);
    let end = name.rfind(LOG).map_or(name.len(), |at| at + LOG.len());
    let (log, added) = name.split_at(end);
    let is_rotation = |letter: char| letter.is_ascii_digit() || ".-".contains(letter);
    match added.chars().all(is_rotation) {
        true => log,
        false => name,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn text(bytes: Vec<u8>) -> io::Result<String> {
        io::read_to_string(text_of(io::Cursor::new(bytes))?)
    }

    #[test]
    fn compressed_and_utf_16_logs_have_the_same_text() {
        let plain = "first\n\nthird line";
        let marked = format!("\u{feff}{plain}");
        let gzip = |bytes: &[u8]| {
            let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
            gzip.write_all(bytes).unwrap();
            gzip.finish().unwrap()
        };
        let utf_16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [
            gzip(plain.as_bytes()),
            gzip(&utf_16),
            utf_16,
            marked.into_bytes(),
        ] {
            assert_eq!(text(bytes).unwrap(), plain);
        }
    }

    #[test]
    fn an_unknown_compression_is_refused_with_a_way_out() {
        let error = text(vec![0x28, 0xb5, 0x2f, 0xfd, 0])
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("zstd -dc FILE | redrill incident -"),
            "{error}"
        );
    }

    #[test]
    fn the_files_of_a_rotated_log_have_the_same_name() {
        for name in [
            "redis.log",
            "redis.log.1",
            "redis.log.2.gz",
            "redis.log-20261224.gz",
            "redis.log.2026-12-24",
        ] {
            assert_eq!(without_rotation(name), "redis.log", "{name}");
        }
        assert_eq!(without_rotation("redis-7000.txt"), "redis-7000.txt");
        assert_eq!(without_rotation("redis-7000"), "redis-7000");
    }
}
