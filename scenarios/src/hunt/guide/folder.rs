//! The folder of `--corpus`: a drill file for each kept drill, whose first comments say what it has shown.
//!
//! Names have the number and a digest of the drill. So hunts on several machines can fill one folder, and a user can add
//! drills without any comment.

use std::fmt::Write as _;
use std::io;
use std::path::Path;

use xxhash_rust::xxh3::xxh3_64;

use super::Kept;
use super::sights::{Cue, Sights};

/// Then an id, and for a cue its node, its count and its text.
const SIGHT: &str = "# new: ";

pub(super) fn read(folder: &Path) -> Result<Vec<Kept>, String> {
    let error = |path: &Path, why: &dyn ToString| {
        format!(
            "cannot use {} for the corpus: {}",
            path.display(),
            why.to_string()
        )
    };
    std::fs::create_dir_all(folder).map_err(|why| error(folder, &why))?;
    let entries = std::fs::read_dir(folder)
        .and_then(|all| all.map(|it| Ok(it?.path())).collect::<io::Result<Vec<_>>>());
    let mut files = entries.map_err(|why| error(folder, &why))?;
    // Editors and macOS leave hidden files.
    files.retain(|it| {
        it.extension().is_some_and(|it| it == "toml")
            && it
                .file_name()
                .is_some_and(|it| !it.to_string_lossy().starts_with('.'))
    });
    files.sort();
    let each = files.iter().map(|file| {
        let text = crate::drill::DrillFile::find(file)
            .map_err(|why| error(file, &why))?
            .text;
        let why =
            |why: toml::de::Error| error(file, &format!("{}. Repair or remove it", why.message()));
        let drill: toml::Table = toml::from_str(&text).map_err(why)?;
        if !drill.contains_key("step") {
            return Err(error(file, &"it has no step. Repair or remove it"));
        }
        Ok(Kept {
            drill,
            sights: Sights(text.lines().filter_map(sight).collect()),
        })
    });
    each.collect()
}

fn sight(line: &str) -> Option<(u64, Option<Cue>)> {
    let mut words = line.strip_prefix(SIGHT)?.splitn(4, ' ');
    let id = u64::from_str_radix(words.next()?, 16).ok()?;
    let mut cue = || {
        let (node, nth) = (words.next()?.to_owned(), words.next()?.parse().ok()?);
        Some(Cue {
            node,
            nth,
            text: words.next()?.to_owned(),
        })
    };
    Some((id, cue()))
}

/// The file gets its name when it is whole, because another hunt may read the folder.
pub(super) fn write(folder: &Path, number: usize, kept: &Kept) -> Result<(), String> {
    let mut text = String::new();
    for (id, cue) in &kept.sights.0 {
        let cue = cue
            .as_ref()
            .map(|it| format!(" {} {} {}", it.node, it.nth, it.text));
        let _ = writeln!(text, "{SIGHT}{id:016x}{}", cue.unwrap_or_default());
    }
    let _ = write!(text, "\n{}", kept.drill);
    let file = folder.join(format!(
        "{number:06}-{:08x}.toml",
        xxh3_64(text.as_bytes()) as u32
    ));
    let draft = file.with_extension(std::process::id().to_string());
    let written = std::fs::write(&draft, text).and_then(|()| std::fs::rename(&draft, &file));
    written.map_err(|why| format!("cannot write {}: {why}", file.display()))
}
