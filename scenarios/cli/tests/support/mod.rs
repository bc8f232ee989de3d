//! Runs the `redrill` binary as a user does.

pub(crate) mod installed;
pub(crate) mod served;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Exit code and output of a command.
pub(crate) struct Done {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Done {
    /// The last paragraph.
    pub(crate) fn verdict(&self) -> &str {
        self.out.rsplit("\n\n").next().unwrap()
    }
}

/// Runs `redrill` in a folder, without colours. `REDRILL` can name a faster build for long runs.
pub(crate) fn redrill(folder: &Path, arguments: &[&str]) -> Done {
    let program =
        std::env::var_os("REDRILL").unwrap_or_else(|| env!("CARGO_BIN_EXE_redrill").into());
    let output = Command::new(program)
        .args(arguments)
        .current_dir(folder)
        .env("NO_COLOR", "1")
        .output()
        .unwrap();
    Done {
        code: output.status.code().unwrap(),
        out: String::from_utf8(output.stdout).unwrap(),
        err: String::from_utf8(output.stderr).unwrap(),
    }
}

/// The folder of the repository.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The text of a file, or of all files below a folder.
pub(crate) fn files(path: &Path) -> String {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.map(|it| files(&it.unwrap().path())).collect(),
        Err(_) => String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned(),
    }
}

/// All files below a folder, also the hidden ones, in the order of their paths.
pub(crate) fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in folder.read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(files_below(&path));
        } else {
            files.push(path);
        }
    }
    files.sort();
    files
}

/// Starts a command, and kills it when it has printed a message with these words. Returns that line.
pub(crate) fn kill_at_message(folder: &Path, arguments: &[&str], words: &str) -> String {
    let mut child = Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args(arguments)
        .current_dir(folder)
        // A killed command leaves its temporary folders.
        .env("TMPDIR", folder)
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let line = lines.find_map(|line| line.ok().filter(|line| line.contains(words)));
    child.kill().unwrap();
    child.wait().unwrap();
    line.expect(words)
}

/// Without the breaks and indents of a terminal.
pub(crate) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The same as [`redrill`], with the scripts of its repairs after its messages.
pub(crate) fn redrill_with_scripts(folder: &Path, arguments: &[&str]) -> Done {
    let mut done = redrill(folder, arguments);
    let path = |number| folder.join(format!("redrill-out/repair/repair-{number}.sh"));
    done.err
        .extend((1..).map_while(|number| std::fs::read_to_string(path(number)).ok()));
    done
}

#[track_caller]
pub(crate) fn assert_passes_shellcheck(script: &str) {
    installed::needs!(Shellcheck);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, script).unwrap();
    let done = std::process::Command::new("shellcheck")
        .arg(file.path())
        .output()
        .unwrap();
    assert!(
        done.status.success(),
        "{}",
        String::from_utf8_lossy(&done.stdout)
    );
}
