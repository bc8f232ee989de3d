//! The file of drills that once broke an invariant. Hunts and tests run them first.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use redrill_sim::WorldKind;
use redrill_sim::limits::TEXT_MB;
use serde::Deserialize;
use toml::Value;

use super::case::Case;
use super::identity::{Identity, name_of};
use super::programs::Tactic;
use super::shrink::Shrunk;
use super::{Alarm, Excuse, Hunt, Known, Real, Tolerated};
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
    /// See [`Alarm::id`]. A `*` at its end matches any text.
    pub(super) alarm: Option<String>,
    /// The kind of fault with which a program failed.
    pub(super) fault: Option<Tactic>,
    /// Why the user does not want this alarm to fail a hunt.
    pub(super) accepted: Option<String>,
}

/// What the drill of a regression does today.
#[derive(Clone, Debug, Default)]
pub struct Repeated {
    /// A sentence, if the drill could not run.
    obstacle: Option<String>,
    pub failure: Option<FailedRegression>,
    pub tolerated: Vec<Tolerated>,
}

/// A run of a regression's drill that has raised an alarm.
#[derive(Clone, PartialEq, Debug)]
pub struct FailedRegression {
    pub case: Case,
    pub alarm: Alarm,
    /// Whether no entry of the file is about this alarm.
    pub is_new: bool,
}

impl Repeated {
    /// What it still breaks. A drill that cannot run does not show that the problem is gone.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        match &self.failure {
            Some(FailedRegression { alarm, .. }) => {
                Some(format!("{alarm} (alarm = {:?})", alarm.id))
            }
            None => self.obstacle.clone(),
        }
    }
}

impl Regression {
    pub(super) fn of(finding: &Shrunk) -> Self {
        Self {
            found: finding.alarm.to_string(),
            case: finding.case.clone(),
            server: None,
            programs: Vec::new(),
            alarm: Some(finding.alarm.id.clone()),
            fault: None,
            accepted: None,
        }
    }

    /// Runs the drill on built-in nodes, and says what it still breaks.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        self.clone().repeat(&[], None, None).problem()
    }

    /// Runs the drill, with `real` on real servers. `others` may accept its alarms too, and `old` is the baseline.
    pub fn repeat(&mut self, others: &[Self], real: Option<&Real>, old: Option<&Real>) -> Repeated {
        let mut repeated = Repeated::default();
        if let Some(server) = self.server.as_ref().filter(|_| real.is_none()) {
            repeated.obstacle = Some(format!(
                "{} (found in {server}: use assert_regressions_pass_on)",
                self.found
            ));
            return repeated;
        }
        let first = self.case.clone();
        for case in first.with_next_seeds(0..real.map_or(1, |_| REAL_SEEDS)) {
            let mut result =
                real.map_or_else(|| case.run(WorldKind::Event), |real| real.run(&case));
            if let Some(why) = result.inconclusive.filter(|_| result.trace.is_none()) {
                repeated.obstacle = Some(format!("{} (cannot be repeated: {why})", self.found));
                return repeated;
            }
            // Real servers keep their known bugs, so only the invariant that was found counts.
            result
                .alarms
                .retain(|alarm| real.is_none() || self.has_kind_of(alarm));
            for alarm in result.alarms {
                let known = real.and_then(|_| Known::behind_real(&case, &alarm));
                let known = known.map(|known| Excuse::Known(known.name.to_owned()));
                let Some(why) = known.or_else(|| self.tolerate(&alarm, others, old)) else {
                    let mut entries = std::iter::once(&*self).chain(others);
                    repeated.failure = Some(FailedRegression {
                        is_new: !entries.any(|entry| entry.names(&alarm)),
                        case,
                        alarm,
                    });
                    return repeated;
                };
                Tolerated {
                    alarm,
                    why,
                    seeds: Vec::new(),
                }
                .add_to(&mut repeated.tolerated);
            }
            // Further seeds only make sure that a problem is gone.
            if repeated
                .tolerated
                .iter()
                .any(|tolerated| self.names(&tolerated.alarm))
            {
                break;
            }
        }
        repeated
    }

    fn tolerate(&mut self, alarm: &Alarm, others: &[Self], old: Option<&Real>) -> Option<Excuse> {
        self.learn(alarm);
        let mut all = std::iter::once(&*self).chain(others);
        all.find_map(|regression| regression.excuse_for(alarm))
            .or_else(|| {
                let old = old?;
                let mut cases = self.case.with_next_seeds(0..REAL_SEEDS);
                cases
                    .any(|case| old.again(&case, alarm).is_some())
                    .then_some(Excuse::Baseline)
            })
    }

    /// Up to 0.4, the file had the letter of an invariant.
    fn has_kind_of(&self, alarm: &Alarm) -> bool {
        let kind = self.found.split(':').next();
        self.names(alarm)
            || kind == Some(alarm.kind.code())
            || kind == Some(&alarm.kind.to_string())
    }

    /// An entry without `alarm` is about the first one that its drill raises.
    pub(super) fn learn(&mut self, alarm: &Alarm) {
        self.alarm.get_or_insert_with(|| alarm.id.clone());
    }

    pub(super) fn names(&self, alarm: &Alarm) -> bool {
        let Some(wanted) = &self.alarm else {
            return false;
        };
        let fits = |id: &String| match wanted.strip_suffix('*') {
            Some(start) => id.starts_with(start),
            None => id == wanted,
        };
        let old_id = alarm.identity.as_ref().and_then(Identity::old_id);
        fits(&alarm.id) || old_id.as_ref().is_some_and(fits)
    }

    /// `None` unless the user has accepted this alarm here.
    pub(super) fn excuse_for(&self, alarm: &Alarm) -> Option<Excuse> {
        self.accepted
            .clone()
            .filter(|_| self.names(alarm))
            .map(Excuse::Accepted)
    }

    /// Appends it to a file, unless it is already there.
    pub(super) fn append_to(&self, file: &Path) -> Result<(), RegressionsError> {
        let known = read(file)?;
        let is_same = |other: &Self| {
            other.case == self.case
                && other.server.is_some() == self.server.is_some()
                && other.fault == self.fault
                && (other.alarm.is_none() || other.alarm == self.alarm)
        };
        if known.iter().any(is_same) {
            return Ok(());
        }
        let head = if known.is_empty() { HEAD } else { "" };
        append_text(file, &format!("{head}\n{}", self.text()))
    }

    fn text(&self) -> String {
        let keys = [
            ("found", Some(self.found.clone().into())),
            ("alarm", self.alarm.clone().map(Value::from)),
            ("fault", self.fault.map(|fault| name_of(&fault).into())),
            ("server", self.server.clone().map(Value::from)),
            (
                "programs",
                (!self.programs.is_empty()).then(|| self.programs.clone().into()),
            ),
        ];
        let lines = keys
            .into_iter()
            .filter_map(|(key, value)| Some(format!("{key} = {}\n", value?)));
        format!(
            "[[regression]]\n{}seed = {}\ndrill = {}\n",
            lines.collect::<String>(),
            self.case.seed,
            Value::from(self.case.text())
        )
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
    alarm: Option<String>,
    fault: Option<Tactic>,
    accepted: Option<String>,
    server: Option<String>,
    #[serde(default)]
    programs: Vec<String>,
    seed: u64,
    drill: String,
}

const HEAD: &str = "\
# Drills that broke an invariant or a program. `redrill hunt` runs them first, and so can a test:
# redrill::hunt::assert_regressions_pass(\"FILE\"). Keep this file in version control.
# An entry with accepted = \"REASON\" is listed, but does not fail.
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
            alarm: written.alarm,
            fault: written.fault,
            accepted: written.accepted,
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
    let regression = Regression {
        server: server.map(str::to_owned),
        ..Regression::of(finding)
    };
    regression.append_to(file)
}

fn append_text(file: &Path, text: &str) -> Result<(), RegressionsError> {
    // We append UTF-8, so a file in another encoding is converted first.
    let converted = match std::fs::read_to_string(file) {
        Err(other) if other.kind() == std::io::ErrorKind::InvalidData => {
            crate::drill::text_file::read_text_file(file, TEXT_MB)
                .and_then(|text| std::fs::write(file, text))
        }
        Ok(_) | Err(_) => Ok(()),
    };
    let open = || {
        file.parent().map_or(Ok(()), std::fs::create_dir_all)?;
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
    assert_no_problem(file.as_ref(), None);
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
    assert_no_problem(file.as_ref(), hunt.real());
}

#[track_caller]
#[allow(clippy::panic, reason = "a test fails by panicking")]
fn assert_no_problem(file: &Path, real: Option<&Real>) {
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
        let mut others = regressions.clone();
        others.retain(|other| other.server.is_some() == regression.server.is_some());
        let real = real.filter(|_| regression.server.is_some());
        let problem = regression.clone().repeat(&others, real, None).problem()?;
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
