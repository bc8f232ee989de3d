//! The file of drills that once broke an invariant. Hunts and tests run them first.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use redrill_sim::WorldKind;
use redrill_sim::limits::TEXT_MB;
use serde::Deserialize;

use super::case::{Case, CaseResult};
use super::shrink::Shrunk;
use super::{Hunt, Known, Real};
use crate::run::servers::RealServers;

/// Another build of a real server takes another path with the same seed, so its drill runs with this many.
const REAL_SEEDS: u64 = 8;

/// A drill that once broke an invariant.
#[derive(Clone, PartialEq, Debug)]
pub struct Regression {
    /// The invariant, and what had happened.
    pub found: String,
    pub case: Case,
    /// The real server in which it was found; `None` for the built-in nodes.
    pub server: Option<String>,
    /// The names of the user's programs, if one of them failed. Their commands never come from a file.
    pub programs: Vec<String>,
}

impl Regression {
    /// Runs the drill, and says what it still breaks. A drill that cannot run does not show that the problem is gone.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        match &self.server {
            None => self.problem_in(self.case.run(WorldKind::Event)),
            Some(server) => Some(format!(
                "{} (found in {server}: use assert_regressions_pass_on)",
                self.found
            )),
        }
    }

    /// The same on real servers. They keep their known bugs, so only the alarm that was found counts, and only if none of
    /// those is its cause.
    #[must_use]
    pub fn problem_on(&self, real: &Real) -> Option<String> {
        self.case.with_next_seeds(0..REAL_SEEDS).find_map(|case| {
            let mut result = real.run(&case);
            result.alarms.retain(|alarm| {
                // Up to 0.4, the file had the letter of an invariant.
                let kind = self.found.split(':').next();
                (kind == Some(alarm.kind.code()) || kind == Some(&alarm.kind.to_string()))
                    && Known::behind_real(&case, alarm).is_none()
            });
            self.problem_in(result)
        })
    }

    fn problem_in(&self, result: CaseResult) -> Option<String> {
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
    server: Option<String>,
    #[serde(default)]
    programs: Vec<String>,
    seed: u64,
    drill: String,
}

const HEAD: &str = "\
# Drills that broke an invariant or a program. `redrill hunt` runs them first, and so can a test:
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
    let text = match crate::drill::text_file::read_text_file(file, TEXT_MB) {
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
            server: written.server,
            programs: written.programs,
            case: Case {
                drill,
                seed: written.seed,
            },
        })
    });
    regressions.collect()
}

/// Appends a finding to a file of regressions, unless it is already there. `server` is the real one that has it.
///
/// # Errors
/// [`RegressionsError`] if the file cannot be read or written.
pub fn append(file: &Path, finding: &Shrunk, server: Option<&str>) -> Result<(), RegressionsError> {
    append_for(file, finding, server, &[])
}

pub(super) fn append_for(
    file: &Path,
    finding: &Shrunk,
    server: Option<&str>,
    programs: &[String],
) -> Result<(), RegressionsError> {
    let known = read(file)?;
    if known.iter().any(|regression| {
        regression.case == finding.case && regression.server.is_some() == server.is_some()
    }) {
        return Ok(());
    }
    let mut text = if known.is_empty() {
        HEAD.to_owned()
    } else {
        String::new()
    };
    let found = finding.alarm.to_string();
    let server = server.map(|name| format!("server = {}\n", toml::Value::from(name)));
    let programs = (!programs.is_empty())
        .then(|| format!("programs = {}\n", toml::Value::from(programs.to_vec())));
    let _ = write!(
        text,
        "\n[[regression]]\nfound = {}\n{}{}seed = {}\ndrill = {}\n",
        toml::Value::from(found),
        server.unwrap_or_default(),
        programs.unwrap_or_default(),
        finding.case.seed,
        toml::Value::from(finding.case.text())
    );
    // We append UTF-8, so a file in another encoding is converted first.
    let converted = match std::fs::read_to_string(file) {
        Err(other) if other.kind() == std::io::ErrorKind::InvalidData => {
            crate::drill::text_file::read_text_file(file, TEXT_MB)
                .and_then(|text| std::fs::write(file, text))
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
pub fn assert_regressions_pass(file: impl AsRef<Path>) {
    assert_no_problem(file.as_ref(), Regression::problem);
}

/// The same for a file with drills that `redrill hunt --server` has found. These run on `server`: a path, or a name in
/// `PATH`.
///
/// # Panics
/// As [`assert_regressions_pass`], and if the server cannot be simulated.
#[track_caller]
#[allow(clippy::panic, reason = "a test fails by panicking")]
pub fn assert_regressions_pass_on(file: impl AsRef<Path>, server: impl AsRef<Path>) {
    let servers = RealServers::default().server(server);
    let hunt = match servers.and_then(|servers| Hunt::new(&[]).on(servers)) {
        Ok(hunt) => hunt,
        Err(error) => panic!("{error}"),
    };
    assert_no_problem(file.as_ref(), |regression| {
        match hunt.real().filter(|_| regression.server.is_some()) {
            Some(real) => regression.problem_on(real),
            None => regression.problem(),
        }
    });
}

#[track_caller]
#[allow(clippy::panic, reason = "a test fails by panicking")]
fn assert_no_problem(file: &Path, problem: impl Fn(&Regression) -> Option<String>) {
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
    let own = regressions.iter().filter(|it| it.programs.is_empty());
    assert!(
        regressions.is_empty() || own.clone().next().is_some(),
        "all drills of {} need your clients. Run them with Drill::hunt",
        file.display()
    );
    let failed = own.filter_map(|regression| {
        let problem = problem(regression)?;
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
