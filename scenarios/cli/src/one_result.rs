//! A folder has one result. Otherwise the `repair.sh` of one drill could lie beside the PASS of another.
//!
//! So a command [begins](begin) its result before it writes the first file. That removes the [unchanged](own_files) files of
//! earlier results, except for those that something still needs. Journals, progress files and the files of users have no
//! hash, and always stay.
//!
//! A subfolder can be a part of the result, such as `seed-3`, or have the result of another command. Parts get a mark.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use redrill_reports::text::{TERMINAL_WIDTH, wrapped};

use crate::own_files::{self, Origin};
use crate::{cluster, output};

static FILES: Mutex<Files> = Mutex::new(Files {
    results: Vec::new(),
    inputs: Vec::new(),
    written: BTreeSet::new(),
    kept: BTreeMap::new(),
});

/// What this command has done with files.
struct Files {
    /// The folders in which it has begun a result.
    results: Vec<PathBuf>,
    /// Canonical paths of files and folders.
    inputs: Vec<PathBuf>,
    written: BTreeSet<PathBuf>,
    /// Files of earlier results that the user must know about.
    kept: BTreeMap<PathBuf, WhyKept>,
}

#[derive(Debug, thiserror::Error)]
enum WhyKept {
    #[error("{}", own_files::CHANGED)]
    Changed,
    #[error("it was started, and has not finished")]
    Unfinished,
    #[error("it cannot be removed: {0}")]
    Failed(#[from] io::Error),
}

fn files() -> MutexGuard<'static, Files> {
    FILES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Protects a file or a folder that this command reads. Call it before [`begin`].
pub(crate) fn add_input(path: &Path) {
    files().inputs.extend(path.canonicalize());
}

/// Protects the files that the command line names, and those that its drills name.
pub(crate) fn add_inputs_of(arguments: &clap::ArgMatches) {
    let values = arguments
        .ids()
        .filter_map(|id| arguments.get_raw(id.as_str()))
        .flatten();
    for value in values {
        let file = Path::new(value);
        if !file.is_file() {
            // An override is a line of a drill.
            add_named_files(&value.to_string_lossy(), Path::new("--set"));
            continue;
        }
        add_input(file);
        if cluster::is_toml(file)
            && let Ok(text) = redrill::internal::read_text(file)
        {
            add_named_files(&text, file);
        }
    }
}

fn add_named_files(drill: &str, file: &Path) {
    for named in redrill::internal::named_files(drill) {
        add_input(&file.with_file_name(named));
    }
}

/// Removes the earlier results of a folder. What this command has written stays, so a second call does no harm.
pub(crate) fn begin(folder: &Path) {
    let mut files = files();
    if files.result_with(folder).is_none() {
        files.results.push(folder.to_owned());
        // It has a mark only if it was a part of another result.
        let _ = fs::remove_file(mark_of(folder));
    }
    files.clear(folder);
}

/// Call it before a file of a result is written.
pub(crate) fn mark_folders_of(file: &Path) -> io::Result<()> {
    let files = files();
    let Some(result) = files.result_with(file) else {
        return Ok(());
    };
    for part in file
        .ancestors()
        .skip(1)
        .take_while(|folder| *folder != result)
    {
        fs::create_dir_all(part.join(own_files::HIDDEN))?;
        fs::write(mark_of(part), "")?;
    }
    Ok(())
}

pub(crate) fn add_written(file: &Path) {
    files().written.insert(file.to_owned());
}

/// Whether a result may name this file. One that only exists can be that of an earlier result.
pub(crate) fn has_written(file: &Path) -> bool {
    files().written.contains(file)
}

pub(crate) fn is_input(file: &Path) -> bool {
    files().is_input(file)
}

/// Removes a file that this command has written, but that is no part of its result.
pub(crate) fn take_back(file: &Path) {
    let mut files = files();
    if files.written.remove(file)
        && let Err(why) = remove(file)
    {
        files.kept.insert(file.to_owned(), why);
    }
}

/// Only the end of the command shows which of them it has not replaced.
pub(crate) fn name_kept_files() {
    let kept = std::mem::take(&mut files().kept);
    for (file, why) in kept.iter().filter(|(file, _)| !has_written(file)) {
        let note = format!(
            "note: {} is from an earlier result. It stays, because {why}.",
            file.display()
        );
        output::message(&wrapped(&note, TERMINAL_WIDTH));
    }
}

impl Files {
    fn result_with(&self, path: &Path) -> Option<&Path> {
        let mut results = self.results.iter().map(PathBuf::as_path);
        results.find(|result| path.starts_with(result))
    }

    /// It follows no link. If the folder is unusable, the first write reports it.
    fn clear(&mut self, folder: &Path) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            let Ok(kind) = entry.file_type() else {
                continue;
            };
            if kind.is_dir() && mark_of(&path).exists() {
                self.clear(&path);
                remove_if_empty(&path);
            } else if kind.is_file()
                && !self.needs(&path)
                && let Err(why) = remove(&path)
            {
                self.kept.insert(path, why);
            }
        }
    }

    fn needs(&self, file: &Path) -> bool {
        self.written.contains(file) || is_imported_cluster(file) || self.is_input(file)
    }

    /// No command reads the scripts in a folder, and `incident logs --out logs` must not keep its old ones.
    fn is_input(&self, file: &Path) -> bool {
        let is_script = file.extension().is_some_and(|ending| ending == "sh");
        file.canonicalize().is_ok_and(|file| {
            let mut inputs = self.inputs.iter();
            inputs.any(|input| file == *input || !is_script && file.starts_with(input))
        })
    }
}

/// The name of such a file follows from its keys. A sweep needs it to continue, and other results name it in their commands.
fn is_imported_cluster(file: &Path) -> bool {
    let stem = file.file_stem().and_then(|stem| stem.to_str());
    let digest = stem.and_then(|stem| stem.strip_prefix("cluster-"));
    cluster::is_toml(file) && digest.is_some_and(|digest| u32::from_str_radix(digest, 16).is_ok())
}

fn remove(file: &Path) -> Result<(), WhyKept> {
    match own_files::origin(file)? {
        Origin::Foreign => Ok(()),
        Origin::Changed => Err(WhyKept::Changed),
        Origin::Ours if is_unfinished_script(file) => Err(WhyKept::Unfinished),
        Origin::Ours => Ok(own_files::remove(file)?),
    }
}

/// An operator who has stopped for a step by hand needs the script to go on. At its end, a repair removes its progress file,
/// and a plan writes `finished` into it.
fn is_unfinished_script(script: &Path) -> bool {
    let progress = fs::read_to_string(script.with_added_extension("progress"));
    progress.is_ok_and(|text| text.lines().all(|line| line != "finished"))
}

fn remove_if_empty(part: &Path) {
    let hidden = part.join(own_files::HIDDEN);
    let has_one_entry = |folder: &Path| fs::read_dir(folder).is_ok_and(|all| all.count() == 1);
    if has_one_entry(part) && has_one_entry(&hidden) {
        // If that fails, only an empty folder stays.
        let _ = fs::remove_file(mark_of(part))
            .and_then(|()| fs::remove_dir(hidden))
            .and_then(|()| fs::remove_dir(part));
    }
}

fn mark_of(folder: &Path) -> PathBuf {
    folder.join(own_files::HIDDEN).join("part")
}
