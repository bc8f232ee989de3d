//! Which files in a folder of results are ours. redrill replaces and removes no others.
//!
//! A name proves nothing, because `--out .` can meet any `report.html` or `plan.sh`. So each folder gets a hidden one with the
//! hash of each file that we wrote. A file that was edited since then is the user's.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::Xxh3;

pub(crate) const HIDDEN: &str = ".redrill";

/// Call it before the file `new` replaces `path`.
pub(crate) fn claim(path: &Path, new: &Path) -> io::Result<()> {
    let mut hashes = hash(new)?;
    if path.is_file() {
        let old = hash(path)?;
        if old != hashes {
            give_up(origin_by_hash(path, &old))?;
            // We may be interrupted before the new file is in place.
            hashes += &old;
        }
    }
    fs::create_dir_all(path.with_file_name(HIDDEN))?;
    fs::write(hashes_of(path), hashes)
}

/// What its hash says about a file.
pub(crate) enum Origin {
    Ours,
    Changed,
    /// It has no hash.
    Foreign,
}

pub(crate) const CHANGED: &str = "it was changed after redrill wrote it";

pub(crate) fn origin(path: &Path) -> io::Result<Origin> {
    // The files of users can be large or unreadable.
    if fs::read_to_string(hashes_of(path)).is_err() {
        return Ok(Origin::Foreign);
    }
    Ok(origin_by_hash(path, &hash(path)?))
}

fn origin_by_hash(path: &Path, hash: &str) -> Origin {
    match fs::read_to_string(hashes_of(path)) {
        Ok(ours) if ours.contains(hash) => Origin::Ours,
        Ok(_) => Origin::Changed,
        Err(_) => Origin::Foreign,
    }
}

/// Removes a file and its hash.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path)?;
    fs::remove_file(hashes_of(path))
}

fn give_up(origin: Origin) -> io::Result<()> {
    let why = match origin {
        Origin::Ours => return Ok(()),
        Origin::Changed => CHANGED,
        Origin::Foreign => "redrill has not written the file that is there",
    };
    Err(io::Error::other(format!(
        "{why}. Move it, or choose another --out"
    )))
}

fn hashes_of(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default();
    path.with_file_name(HIDDEN)
        .join(name)
        .with_added_extension("hash")
}

/// As a line.
fn hash(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut hasher = Xxh3::new();
    let mut buffer = [0; 1 << 14];
    while let length @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..length]);
    }
    Ok(format!("{:032x}\n", hasher.digest128()))
}
