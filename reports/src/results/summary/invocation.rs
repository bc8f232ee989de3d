//! The command that repeats a run.

use redrill_sim::scenario::passwords::shown_override;

/// The command line arguments that are necessary to reproduce a failure.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Invocation {
    /// Path of the drill file.
    pub drill: String,
    /// The world, if it was specified.
    pub world: Option<String>,
    /// The overrides in their order: `config.cluster-node-timeout=2000`.
    pub set: Vec<String>,
    /// Other arguments that influence the run, for example `--bug` and its value.
    pub further: Vec<String>,
    /// The name of the test, if the drill has clients that only this test has.
    pub test: Option<String>,
}

/// The environment variable with the only seed that a test runs.
pub const SEED_VARIABLE: &str = "REDRILL_SEED";

/// The key of a drill that names the file with its cluster. The option `--cluster` sets it.
pub const ON_CLUSTER: &str = "on-cluster";

impl Invocation {
    /// The command that repeats one run.
    #[must_use]
    pub fn repeat(&self, seed: u64) -> String {
        if let Some(test) = &self.test {
            let test = command_line(&["cargo".into(), "test".into(), test.clone()]);
            return format!("{SEED_VARIABLE}={seed} {test}");
        }
        self.command(&["--seed".into(), seed.to_string()])
    }

    /// The command that repeats several runs.
    #[must_use]
    pub fn repeat_all(&self, seeds: &[u64]) -> String {
        match seeds {
            _ if self.test.is_some() && seeds.len() > 1 => {
                let test = self.test.clone().into_iter();
                let words: Vec<String> = ["cargo".into(), "test".into()]
                    .into_iter()
                    .chain(test)
                    .collect();
                command_line(&words)
            }
            [] => self.command(&[]),
            [seed] => self.repeat(*seed),
            [first, .., last] => self.command(&[
                "--seeds".into(),
                format!("{first}..{}", last.saturating_add(1)),
            ]),
        }
    }

    /// The options for the overrides.
    #[must_use]
    pub fn overrides(&self) -> Vec<String> {
        let option = |set: &String| {
            // The value is a TOML string. Without escapes, the quotes are all that differs from the path.
            let file = set
                .strip_prefix(ON_CLUSTER)
                .and_then(|it| it.strip_prefix("=\"")?.strip_suffix('"'));
            match file.filter(|it| !it.contains(['\\', '"'])) {
                Some(file) => ["--cluster".to_owned(), file.to_owned()],
                None => ["--set".to_owned(), set.clone()],
            }
        };
        self.set.iter().flat_map(option).collect()
    }

    fn command(&self, seeds: &[String]) -> String {
        let mut words = vec!["redrill".to_owned(), "run".into(), self.drill.clone()];
        words.extend_from_slice(seeds);
        if let Some(world) = &self.world {
            words.extend(["--world".into(), world.clone()]);
        }
        words.extend(self.overrides());
        words.extend_from_slice(&self.further);
        command_line(&words)
    }
}

/// What a command line has in place of the command of a client, which can contain secrets.
const HIDDEN_CLIENT: &str = "--client '...'";

/// Joins words into a command for a POSIX shell. The passwords of a `--set` are hidden.
///
/// Each `--client` comes last, with `'...'` in place of its command. If that was given as `NAME ...`, a comment has the name.
#[must_use]
pub fn command_line(words: &[String]) -> String {
    let mut shown = Vec::new();
    let mut clients = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        if word == "--client"
            && let Some(client) = words.next()
        {
            clients.push(client);
            continue;
        }
        shown.push(quoted(word));
        if word == "--set" {
            shown.extend(words.next().map(|set| quoted(&shown_override(set))));
        }
    }
    shown.extend(clients.iter().map(|_| HIDDEN_CLIENT.to_owned()));
    let names: Vec<String> = clients
        .iter()
        .filter_map(|client| client.strip_suffix(" ..."))
        .map(|name| name.replace(char::is_control, " "))
        .collect();
    if !names.is_empty() {
        shown.push(format!("# {}", names.join(", ")));
    }
    shown.join(" ")
}

/// Adds a seed to a saved [`command_line`]. At its end, the seed could be in the comment.
pub(crate) fn with_seed(command: &str, seed: u64) -> String {
    match command.split_once(HIDDEN_CLIENT) {
        Some((start, end)) => format!("{start}--seed {seed} {HIDDEN_CLIENT}{end}"),
        None => format!("{command} --seed {seed}"),
    }
}

/// Searches up to 0.9 saved a [`command_line`] with the commands of its clients. `None` if it is no command line.
pub(crate) fn without_client_commands(saved: &str) -> Option<String> {
    if saved.contains(HIDDEN_CLIENT) {
        return Some(saved.to_owned());
    }
    Some(command_line(&shlex::split(saved)?))
}

/// Quotes a word for a POSIX shell, if necessary. `shlex` alone would also quote `--set masters=5`.
fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@%".contains(c);
    if !word.is_empty() && word.chars().all(plain) {
        return word.to_owned();
    }
    // Only a zero byte has no quoting, and no argument can have one.
    shlex::try_quote(word).map_or_else(|_| format!("{word:?}"), String::from)
}
