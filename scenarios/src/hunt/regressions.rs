//! The file of drills that once broke an invariant. Hunts and tests run them first.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use redrill_sim::WorldKind;
use redrill_sim::limits::TEXT_MB;
use serde::Deserialize;

use super::case::Case;
use super::shrink::Shrunk;

/// A drill that once broke an invariant.
#[derive(Clone, PartialEq, Debug)]
pub struct Regression {
    /// The invariant, and what had happened.
    pub found: String,
    pub case: Case,
}

impl Regression {
    /// Runs the drill, and says what it still breaks. A drill that cannot run does not show that the problem is gone.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        let result = self.case.run(WorldKind::Event);
        let not_run = result.inconclusive.filter(|_| result.trace.is_none());
        let not_run = not_run.map(|why| format!("{} (cannot be repeated: {why})", self.found));
        result.alarms.first().map(ToString::to_string).or(not_run)
    }
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{}: {why}", .file.display())]
pub struct RegressionsError {
    pub file: PathBuf,
    pub why: String,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    #[serde(default, rename = "regression")]
    regressions: Vec<WrittenCase>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenCase {
    found: String,
    seed: u64,
    drill: String,
}

const HEAD: &str = "\
# Drills that broke an invariant. `redrill hunt` runs them first, and so can a test:
# redrill::hunt::assert_regressions_pass(\"FILE\"). Keep this file in version control.
";

/// Reads a file of regressions. A file that does not exist has none.
///
/// # Errors
/// [`RegressionsError`] if the file cannot be read.
pub fn read(file: &Path) -> Result<Vec<Regression>, RegressionsError> {
    let error = |why: String| RegressionsError {
        file: file.to_owned(),
        why,
    };
    let text = match crate::read_text_file(file, TEXT_MB) {
        Ok(text) => text,
        Err(missing) if missing.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(unreadable) => return Err(error(unreadable.to_string())),
    };
    let written: Written = toml::from_str(&text).map_err(|invalid| error(invalid.to_string()))?;
    let regressions = written.regressions.into_iter().map(|written| {
        let drill = toml::from_str(&written.drill);
        let drill = drill.map_err(|invalid| error(format!("{}: {invalid}", written.found)))?;
        Ok(Regression {
            found: written.found,
            case: Case {
                drill,
                seed: written.seed,
            },
        })
    });
    regressions.collect()
}

/// Appends a finding to a file of regressions, unless it is already there.
///
/// # Errors
/// [`RegressionsError`] if the file cannot be read or written.
pub fn append(file: &Path, finding: &Shrunk) -> Result<(), RegressionsError> {
    let known = read(file)?;
    if known
        .iter()
        .any(|regression| regression.case == finding.case)
    {
        return Ok(());
    }
    let mut text = if known.is_empty() {
        HEAD.to_owned()
    } else {
        String::new()
    };
    let found = finding.alarm.to_string();
    let _ = write!(
        text,
        "\n[[regression]]\nfound = {}\nseed = {}\ndrill = {}\n",
        toml::Value::from(found),
        finding.case.seed,
        toml::Value::from(finding.case.text())
    );
    // We append UTF-8, so a file in another encoding is converted first.
    let converted = match std::fs::read_to_string(file) {
        Err(other) if other.kind() == std::io::ErrorKind::InvalidData => {
            crate::read_text_file(file, TEXT_MB).and_then(|text| std::fs::write(file, text))
        }
        Ok(_) | Err(_) => Ok(()),
    };
    let open = || {
        let mut options = std::fs::File::options();
        options.create(true).append(true).open(file)
    };
    converted
        .and_then(|()| open()?.write_all(text.as_bytes()))
        .map_err(|unwritable| RegressionsError {
            file: file.to_owned(),
            why: unwritable.to_string(),
        })
}

/// For tests: panics if a drill of the file still breaks an invariant.
///
/// # Panics
/// With the invariants and the drills, or if the file is missing or cannot be read.
#[track_caller]
#[allow(clippy::panic, reason = "a test fails by panicking")]
pub fn assert_regressions_pass(file: impl AsRef<Path>) {
    let file = file.as_ref();
    assert!(
        file.exists(),
        "{} does not exist. Correct the path, or create an empty file if no hunt has found anything yet",
        std::path::absolute(file)
            .as_deref()
            .unwrap_or(file)
            .display()
    );
    let regressions = match read(file) {
        Ok(regressions) => regressions,
        Err(error) => panic!("{error}"),
    };
    let failed = regressions.iter().filter_map(|regression| {
        let problem = regression.problem()?;
        let Case { seed, .. } = regression.case;
        Some(format!(
            "{problem}\nwith seed {seed} and this drill:\n{}",
            regression.case.text()
        ))
    });
    let failed: Vec<String> = failed.collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_passes(text: Option<&str>) {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("regressions.toml");
        if let Some(text) = text {
            std::fs::write(&file, text).unwrap();
        }
        assert_regressions_pass(file);
    }

    #[test]
    fn an_empty_file_passes() {
        assert_passes(Some(""));
    }

    #[test]
    #[should_panic(expected = "regressions.toml does not exist")]
    fn a_missing_file_fails() {
        assert_passes(None);
    }

    #[test]
    #[should_panic(expected = "cannot be repeated")]
    fn a_drill_that_cannot_run_fails() {
        assert_passes(Some(
            "[[regression]]\nfound = 'V1'\nseed = 0\ndrill = 'duration = true'",
        ));
    }
}
