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

const HIDDEN: &str = ".redrill";

const DEFAULT_FOLDERS: [&str; 3] = ["redrill-out", "redrill-hunt", "redrill-verify"];

/// Each folder of results has one of these files, with these words near its start.
const SIGNS: [(&str, &str); 5] = [
    ("report.html", " · redrill</title>"),
    ("summary.json", "\"drill\":"),
    ("sweep.json", "\"drill\":"),
    ("hunt.json", "\"hunted\""),
    ("calibration.json", "\"cell\""),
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
            give_up(path, &old)?;
            // We may be interrupted before the new file is in place.
            hashes += &old;
        }
    }
    fs::create_dir_all(path.with_file_name(HIDDEN))?;
    fs::write(hashes_of(path), hashes)
}

/// Removes a file that an earlier result has left, if it is ours.
pub(crate) fn remove(path: &Path) {
    if path.is_file() && hash(path).and_then(|old| give_up(path, &old)).is_ok() {
        let _ = fs::remove_file(path).and_then(|()| fs::remove_file(hashes_of(path)));
    }
}

fn give_up(path: &Path, hash: &str) -> io::Result<()> {
    let why = match fs::read_to_string(hashes_of(path)) {
        Ok(ours) if ours.contains(hash) => return Ok(()),
        Ok(_) => "it was changed after redrill wrote it",
        Err(_) if is_of_old_release(path) => {
            fs::create_dir_all(path.with_file_name(HIDDEN))?;
            fs::copy(path, copy_of(path))?;
            crate::output::message(&format!(
                "note: kept the earlier file as {}",
                copy_of(path).display()
            ));
            return Ok(());
        }
        Err(_) => "redrill has not written the file that is there",
    };
    Err(io::Error::other(format!(
        "{why}. Move it, or choose another --out"
    )))
}

fn is_of_old_release(path: &Path) -> bool {
    // Users also save our JSON themselves, beside a report of their own.
    let lacks_its_sign = SIGNS
        .iter()
        .any(|(name, words)| path.ends_with(name) && !has_near_start(path, words));
    path.ancestors().skip(1).take(DEPTH).any(|folder| {
        let has_sign = |(name, words): &(&str, &str)| {
            let file = folder.join(name);
            let old = if hashes_of(&file).exists() {
                copy_of(&file)
            } else {
                file
            };
            has_near_start(&old, words)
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
