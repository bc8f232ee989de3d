//! How a user runs the present test or program again.

use std::path::{Path, PathBuf};

use redrill_reports::summary::{SEED_VARIABLE, command_line};

use crate::real_time::reason;
use crate::run::RunDrillError;

/// The words of a command that starts this code again.
#[derive(Clone, Debug)]
pub(super) struct Rerun(Vec<String>);

impl Rerun {
    /// `None` unless cargo has built this program as a test.
    pub(super) fn of_test() -> Option<Self> {
        let program = std::env::current_exe().ok()?;
        let mut words = vec!["cargo".to_owned(), "test".to_owned()];
        words.extend(package());
        if program.file_stem()? == "rust_out" {
            words.push("--doc".to_owned());
            return Some(Self(words));
        }
        words.extend(build_options(profile_folder(&program)?));
        words.extend(
            test_file(&program)
                .into_iter()
                .flat_map(|name| ["--test".to_owned(), name]),
        );
        let mut filter = Vec::new();
        if std::env::args_os().any(|word| word == "--ignored" || word == "--include-ignored") {
            filter.push("--include-ignored".to_owned());
        }
        filter.extend(
            test_name()
                .into_iter()
                .flat_map(|name| ["--exact".to_owned(), name]),
        );
        if !filter.is_empty() {
            words.push("--".to_owned());
            words.append(&mut filter);
        }
        Some(Self(words))
    }

    /// The command line of this process.
    pub(super) fn of_program() -> Self {
        let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
        Self(words.collect())
    }

    /// The name of its test, if it runs a single one.
    pub(super) fn test(&self) -> Option<&str> {
        let mut words = self.0.iter().skip_while(|word| *word != "--exact");
        words.nth(1).map(String::as_str)
    }

    /// `None`: with all seeds.
    pub(super) fn command(&self, seed: Option<u64>) -> String {
        let way = std::env::var(reason::VARIABLE).map(|way| format!("{}={way} ", reason::VARIABLE));
        let command = way.unwrap_or_default() + &command_line(&self.0);
        match seed {
            Some(seed) => format!("{SEED_VARIABLE}={seed} {command}"),
            None => command,
        }
    }
}

/// The seed that the user wants to repeat, from the environment.
pub(super) fn selected_seed() -> Result<Option<u64>, RunDrillError> {
    let Ok(text) = std::env::var(SEED_VARIABLE) else {
        return Ok(None);
    };
    let seed = text.trim().parse();
    seed.map(Some).map_err(|_| RunDrillError::BadSeed(text))
}

/// The test harness runs each test on a thread with its name. Threads that a test starts have other names, or none.
pub(super) fn test_name() -> Option<String> {
    let thread = std::thread::current();
    let name = thread.name().filter(|name| *name != "main")?;
    let is_of_path = |letter: char| letter.is_alphanumeric() || "_:#".contains(letter);
    name.chars().all(is_of_path).then(|| name.to_owned())
}

/// Cargo's target folder, if this program is in one.
pub(super) fn target_folder() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    let is_tagged = |folder: &&Path| folder.join("CACHEDIR.TAG").is_file();
    let of_test = || profile_folder(&program)?.parent();
    let of_program = || program.ancestors().take(5).find(is_tagged);
    Some(of_test().or_else(of_program)?.to_owned())
}

/// `target/debug`, if this program is a test. That is in `deps`, and since Cargo 1.100 in `build/PACKAGE/HASH/out`.
fn profile_folder(program: &Path) -> Option<&Path> {
    let above = |levels: usize, name: &str| {
        let folder = program.ancestors().nth(levels)?;
        folder.ends_with(name).then_some(folder.parent()?)
    };
    above(1, "deps").or_else(|| above(1, "out").and(above(4, "build")))
}

/// `--target` and `--profile`, from the folder `target/[TRIPLE/]PROFILE`. Only the target folder itself has the file that we look for.
fn build_options(profile: &Path) -> Vec<String> {
    let name = |folder: &Path| Some(folder.file_name()?.to_string_lossy().into_owned());
    let is_target = |folder: &Path| folder.join(".rustc_info.json").is_file();
    let triple = profile
        .parent()
        .filter(|folder| !is_target(folder) && folder.parent().is_some_and(is_target));
    let mut words: Vec<String> = triple
        .and_then(name)
        .into_iter()
        .flat_map(|triple| ["--target".to_owned(), triple])
        .collect();
    match name(profile).as_deref() {
        None | Some("debug") => {}
        Some("release") => words.push("--release".to_owned()),
        Some(other) => words.extend(["--profile".to_owned(), other.to_owned()]),
    }
    words
}

fn package_folder() -> Option<PathBuf> {
    std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from)
}

/// The option that selects the package, if it is a member of a workspace. Only the root has a lock file.
fn package() -> Vec<String> {
    let is_member = package_folder().is_some_and(|folder| !folder.join("Cargo.lock").exists());
    match std::env::var("CARGO_PKG_NAME") {
        Ok(name) if is_member => vec!["-p".to_owned(), name],
        Ok(_) | Err(_) => Vec::new(),
    }
}

/// The name of the integration test that this program was built from.
fn test_file(program: &Path) -> Option<String> {
    let (name, _hash) = program.file_stem()?.to_str()?.rsplit_once('-')?;
    // The unit tests of a package can have the same name as one of its integration tests.
    let package = std::env::var("CARGO_PKG_NAME").ok()?.replace('-', "_");
    let tests = package_folder()?.join("tests");
    let exists = |name: &String| {
        tests.join(format!("{name}.rs")).is_file() || tests.join(name).join("main.rs").is_file()
    };
    let spellings = [name.to_owned(), name.replace('_', "-")];
    spellings
        .into_iter()
        .find(exists)
        .filter(|_| name != package)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_keeps_the_profile_and_the_target() {
        let target = tempfile::tempdir().unwrap();
        std::fs::write(target.path().join(".rustc_info.json"), "").unwrap();
        for (folder, options) in [
            ("debug", ""),
            ("release", "--release"),
            ("ci", "--profile ci"),
            (
                "x86_64-unknown-linux-musl/ci",
                "--target x86_64-unknown-linux-musl --profile ci",
            ),
        ] {
            assert_eq!(
                build_options(&target.path().join(folder)).join(" "),
                options
            );
        }
    }

    #[test]
    fn a_test_is_known_in_both_layouts_of_cargo() {
        for (program, is_test) in [
            ("deps/failover-01", true),
            ("build/shop/01/out/failover-01", true),
            ("shop", false),
            ("examples/shop", false),
        ] {
            let profile = Path::new("/shop/target/debug");
            let program = profile.join(program);
            assert_eq!(profile_folder(&program), is_test.then_some(profile));
        }
    }
}
