//! The command of a client.
//!
//! Any of its words can be a secret, and no rule can tell which. So only the process gets them. Messages and files get the
//! name of the program, or a hash.

use std::path::Path;

use redrill_sim::scenario::servers::Launch;
use redrill_sim::{ServerError, find_client};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Bytes. A larger file in the command of a program is data.
const LARGEST_PROGRAM: u64 = 1 << 30;

const OF_SHELL: [&str; 9] = ["|", "||", "&", "&&", ";", "<", ">", ">>", "2>&1"];

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ClientCommand {
    pub(super) launch: Launch,
    /// The file name of its program.
    pub(super) name: String,
    words: Vec<String>,
    hash_of_text: u64,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum BadCommand {
    #[error("no shell runs the command of a client. Put it into sh -c '...'")]
    NeedsShell,
    #[error(
        "the command of a client is empty, or its quotes do not match. Write it as in --client 'python service.py'"
    )]
    NoWords,
    #[error(
        "redrill does not repeat the command of a client, because it can contain secrets. Write it in place of '...'"
    )]
    Placeholder,
    #[error(
        "the command of client {number} names no program that exists. Install it, or give its path"
    )]
    NoProgram { number: usize },
    #[error(
        "a client's command needs Linux on x86-64. `redrill serve` runs the cluster on real ports, for any program"
    )]
    Unsupported,
}

impl ClientCommand {
    /// `number` is its place among the clients, from 1.
    pub(super) fn parse(command: &str, number: usize) -> Result<Self, BadCommand> {
        let mut words = shlex::split(command).unwrap_or_default();
        if words.iter().any(|word| OF_SHELL.contains(&word.as_str())) {
            return Err(BadCommand::NeedsShell);
        }
        if words == ["..."] {
            return Err(BadCommand::Placeholder);
        }
        if words.first().is_some_and(|word| is_assignment(word)) {
            words.insert(0, "env".to_owned());
        }
        let (program, arguments) = words.split_first().ok_or(BadCommand::NoWords)?;
        // Without a program, `env` prints all variables.
        if Path::new(program).ends_with("env") && arguments.iter().all(|word| is_assignment(word)) {
            return Err(BadCommand::NoProgram { number });
        }
        // The words of the error would repeat `program`.
        let launch = find_client(program, arguments).map_err(|error| {
            if matches!(error, ServerError::ClientNotSimulated { .. }) {
                BadCommand::Unsupported
            } else {
                BadCommand::NoProgram { number }
            }
        })?;
        Ok(Self {
            name: name_of(&launch, arguments),
            launch,
            words,
            hash_of_text: xxh3_64(command.as_bytes()),
        })
    }

    /// The files that its command names.
    pub(super) fn files(&self) -> impl Iterator<Item = &Path> {
        let paths = self.words.iter().map(Path::new);
        paths.filter(|path| path.is_file())
    }

    /// Of its command, and of the files that it names.
    pub(super) fn hash(&self) -> String {
        let is_small =
            |path: &&Path| std::fs::metadata(path).is_ok_and(|file| file.len() <= LARGEST_PROGRAM);
        let contents = self.files().filter(is_small).flat_map(std::fs::read);
        let hash = contents.fold(self.hash_of_text, |hash, content| {
            xxh3_64_with_seed(&content, hash)
        });
        format!("{hash:016x}")
    }
}

/// Such as `HOME=/srv`, but not `./a=b`.
fn is_assignment(word: &str) -> bool {
    word.split_once('=')
        .is_some_and(|(name, _)| !name.contains('/'))
}

/// A word counts only if there is a program of that name: the one after `env X=a` may be the rest of a value.
fn name_of(launch: &Launch, arguments: &[String]) -> String {
    let behind_env = arguments
        .iter()
        .find(|word| !is_assignment(word))
        .filter(|_| launch.program.ends_with("env"))
        .and_then(|word| find_client(word, &[]).ok());
    let program = &behind_env.as_ref().unwrap_or(launch).program;
    let name = program.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}
