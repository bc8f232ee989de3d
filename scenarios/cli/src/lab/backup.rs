//! A copy of the unsaved text. We write it after each edit, because a closed terminal leaves no time for that.

use std::io::Write;
use std::path::{Path, PathBuf};

use crate::files;

const FOLDER: &str = "redrill-out";

pub(super) struct Backup {
    /// Its name is random, so it is no file of the user or of another lab.
    path: PathBuf,
    /// The text in the file, if there is one.
    written: Result<Option<String>, String>,
}

impl Backup {
    pub(super) fn new() -> Result<Self, String> {
        let name = format!("lab-unsaved-{:.8}.toml", crate::serve::token::secret()?);
        Ok(Self {
            path: Path::new(FOLDER).join(name),
            written: Ok(None),
        })
    }

    /// `None` if all is saved.
    pub(super) fn keep(&mut self, text: Option<&str>) {
        if self
            .written
            .as_ref()
            .is_ok_and(|written| written.as_deref() == text)
        {
            return;
        }
        self.written = match text {
            Some(text) => self
                .write(text)
                .map(|()| Some(text.to_owned()))
                .map_err(|error| files::cannot_write(&self.path, &error)),
            None => {
                // A copy that stays does no harm.
                let _ = std::fs::remove_file(&self.path);
                Ok(None)
            }
        };
    }

    /// Only its owner can read a temporary file, and a drill can have passwords.
    fn write(&self, text: &str) -> std::io::Result<()> {
        std::fs::create_dir_all(FOLDER)?;
        let mut file = tempfile::NamedTempFile::new_in(FOLDER)?;
        file.write_all(text.as_bytes())?;
        file.persist(&self.path)?;
        Ok(())
    }

    pub(super) fn words(&self) -> Option<String> {
        match &self.written {
            Ok(text) => text
                .as_ref()
                .map(|_| format!("Your last edits are in {}", self.path.display())),
            Err(why) => Some(format!("Your last edits have no copy: {why}")),
        }
    }
}
