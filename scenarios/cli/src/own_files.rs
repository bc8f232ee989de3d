//! Which files in a folder of results are ours. redrill replaces and removes no others.
//!
//! A name proves nothing, because `--out .` can meet any `report.html` or `plan.sh`. So each folder gets a hidden one with the
//! hash of each file that we wrote. A file that was edited since then is the user's.
//!
//! Releases up to 0.7 kept no hashes, and their commands must keep working. So in their folders we do replace a file without a
//! hash, but keep a copy of it beside the hashes.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::Xxh3;

pub(crate) const HIDDEN: &str = ".redrill";

const DEFAULT_FOLDERS: [&str; 3] = ["redrill-out", "redrill-hunt", "redrill-verify"];

/// A file that shows that its folder has a result.
struct Sign {
    name: &'static str,
    /// They stand near its start.
    words: &'static str,
    /// The endings of the files that its command wrote. Users also save our JSON themselves, beside their scripts and drills.
    endings: &'static [&'static str],
}

const SIGNS: [Sign; 5] = [
    Sign {
        name: "report.html",
        words: " · redrill</title>",
        endings: &[
            "html", "json", "ndjson", "csv", "svg", "png", "log", "md", "toml", "sh",
        ],
    },
    Sign {
        name: "summary.json",
        words: "\"drill\":",
        endings: &["html", "json", "ndjson", "svg", "png", "log"],
    },
    Sign {
        name: "sweep.json",
        words: "\"drill\":",
        endings: &["html", "json", "ndjson", "csv", "svg", "png"],
    },
    Sign {
        name: "hunt.json",
        words: "\"hunted\"",
        endings: &["html", "json", "ndjson", "svg", "png", "log", "toml"],
    },
    Sign {
        name: "calibration.json",
        words: "\"cell\"",
        endings: &["html", "json", "svg", "png", "md"],
    },
];
const START_BYTES: u64 = 8192;

/// No file is deeper in a folder of results than `seed-1/logs/m1.log`.
const DEPTH: usize = 3;

/// Call it before the file `new` replaces `path`.
pub(crate) fn claim(path: &Path, new: &Path) -> io::Result<()> {
    let mut hashes = hash(new)?;
    if path.is_file() {
        let old = hash(path)?;
        if old != hashes || !hashes_of(path).exists() && is_of_old_release(path) {
            give_up(path, origin_by_hash(path, &old))?;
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

fn give_up(path: &Path, origin: Origin) -> io::Result<()> {
    let why = match origin {
        Origin::Ours => return Ok(()),
        Origin::Changed => CHANGED,
        Origin::Foreign if is_of_old_release(path) => {
            fs::create_dir_all(path.with_file_name(HIDDEN))?;
            fs::copy(path, copy_of(path))?;
            crate::output::message(&format!(
                "note: kept the earlier file as {}",
                copy_of(path).display()
            ));
            return Ok(());
        }
        Origin::Foreign => "redrill has not written the file that is there",
    };
    Err(io::Error::other(format!(
        "{why}. Move it, or choose another --out"
    )))
}

fn is_of_old_release(path: &Path) -> bool {
    let lacks_its_sign = SIGNS
        .iter()
        .any(|sign| path.ends_with(sign.name) && !has_near_start(path, sign.words));
    let ending = path.extension().unwrap_or_default();
    path.ancestors().skip(1).take(DEPTH).any(|folder| {
        let has_sign = |sign: &Sign| {
            let file = folder.join(sign.name);
            let old = if hashes_of(&file).exists() || !file.exists() {
                copy_of(&file)
            } else {
                file
            };
            sign.endings.iter().any(|written| ending == *written)
                && has_near_start(&old, sign.words)
        };
        DEFAULT_FOLDERS.iter().any(|name| folder.ends_with(name))
            || !lacks_its_sign && SIGNS.iter().any(has_sign)
    })
}

fn copy_of(path: &Path) -> PathBuf {
    hidden(path, ".old")
}

fn hashes_of(path: &Path) -> PathBuf {
    hidden(path, ".hash")
}

fn hidden(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    path.with_file_name(HIDDEN).join(name)
}

fn has_near_start(path: &Path, words: &str) -> bool {
    path.is_file() && start(path).is_ok_and(|text| text.contains(words))
}

fn start(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(START_BYTES)
        .read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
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
