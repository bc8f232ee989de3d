//! Keeps the passwords of the command line out of messages and files.
//!
//! Only a few arguments can use a password. All others get their value with stars in its place, so no code that prints
//! a file name or a bad value can show it.

use std::ffi::OsString;
use std::path::Path;

use clap::ArgMatches;
use clap::error::{Error, ErrorKind};
use redrill_sim::scenario::passwords::{HIDDEN, shown_override};

const STARS: &str = "***";

/// The options that take a password.
const WITH_PASSWORD: [&str; 2] = ["-a", "--pass"];

/// Parses the command line. Neither an error nor a value in the wrong place has a password.
pub(crate) fn parse(command: impl Fn() -> clap::Command) -> Result<ArgMatches, Error> {
    let words: Vec<OsString> = std::env::args_os().collect();
    let matches = match command().try_get_matches_from(&words) {
        Ok(matches) => matches,
        Err(help) if !help.use_stderr() => return Err(help),
        Err(_) => return Err(error_without_passwords(command(), &words)),
    };
    let needed = values_with_use(&matches);
    let cleaned = words.iter().map(|word| {
        let text = word.to_string_lossy();
        let (option, value) = split_option(&text);
        let is_needed = |used: &String| value == used || text.strip_prefix("-a") == Some(used);
        match without_login(value).filter(|_| !needed.iter().any(is_needed)) {
            Some(hidden) => format!("{option}{hidden}").into(),
            None => word.clone(),
        }
    });
    command().try_get_matches_from(cleaned)
}

/// The command line as a report repeats it.
pub(crate) fn shown_words() -> Vec<String> {
    let words: Vec<OsString> = std::env::args_os().collect();
    shown(&words, |option| WITH_PASSWORD.contains(&option))
}

/// Hides the command of each `--client`. If it lacks its quotes, it goes on until the next option.
fn without_clients(words: &[OsString]) -> Vec<String> {
    let mut kept = Vec::new();
    let mut words = words.iter().map(|word| word.to_string_lossy()).peekable();
    while let Some(word) = words.next() {
        let has_command =
            word.starts_with("--client=") || word == "--client" && words.next().is_some();
        if has_command {
            kept.extend(["--client", "..."].map(str::to_owned));
            while words.next_if(|next| !next.starts_with('-')).is_some() {
                kept.push("...".to_owned());
            }
        } else {
            kept.push(word.into_owned());
        }
    }
    kept
}

/// A wrong command line may have a password after an option that redrill lacks, or that takes no value.
fn error_without_passwords(mut command: clap::Command, words: &[OsString]) -> Error {
    let may_take_one = |option: &str| {
        let is_long = option.starts_with("--");
        option == "-a" || is_long && (option.contains("pass") || option.ends_with("auth"))
    };
    match command.try_get_matches_from_mut(shown(words, may_take_one)) {
        Err(error) if error.use_stderr() => error,
        Ok(_) | Err(_) => command.error(
            ErrorKind::InvalidValue,
            "a password or a command has a wrong form: write --pass=PASSWORD or --client='COMMAND'",
        ),
    }
}

fn shown(words: &[OsString], takes_password: impl Fn(&str) -> bool) -> Vec<String> {
    let mut shown: Vec<String> = Vec::new();
    for word in without_clients(words) {
        let (option, value) = split_option(&word);
        let is_password = takes_password(option.trim_end_matches('='))
            || shown.last().is_some_and(|last| takes_password(last));
        shown.push(if is_password {
            format!("{option}{HIDDEN}")
        } else if word.starts_with("-a") && word != "-a" {
            format!("-a{HIDDEN}")
        } else {
            let value = shown_override(value);
            format!("{option}{}", without_login(&value).unwrap_or(value))
        });
    }
    shown
}

/// Splits `--option=value` after its `=`. Other words are only a value.
fn split_option(word: &str) -> (&str, &str) {
    let equals = word.find('=').filter(|_| word.starts_with("--"));
    word.split_at(equals.map_or(0, |index| index + 1))
}

/// The values that must keep their password. The code that reads them never prints it.
fn values_with_use(matches: &ArgMatches) -> Vec<String> {
    let Some((_, matches)) = matches.subcommand() else {
        return Vec::new();
    };
    let values = |id: &str| -> Vec<String> {
        let raw = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        raw.map(|value| value.to_string_lossy().into_owned())
            .collect()
    };
    let mut needed = ["pass", "client"].map(values).concat();
    needed.extend(
        ["source", "cluster"]
            .map(values)
            .concat()
            .into_iter()
            .filter(|source| crate::cluster::is_address(Path::new(source))),
    );
    let sets_password = |change: &String| {
        let shown = shown_override(change);
        shown != *change && without_login(&shown).is_none()
    };
    needed.extend(values("set").into_iter().filter(sets_password));
    // A new folder can have a name such as `12:30@prod`.
    needed.extend(
        values("out")
            .into_iter()
            .filter(|path| !path.contains("://")),
    );
    needed
}

/// The text with stars for the login of a URL or of `USER:PASSWORD@HOST`. `None` if it has none.
fn without_login(text: &str) -> Option<String> {
    if Path::new(text).exists() {
        return None;
    }
    if let Some(option) = text.to_ascii_lowercase().find("password=") {
        let before = &text[..option];
        let before = without_login(before).unwrap_or_else(|| before.to_owned());
        return Some(format!("{before}password={STARS}"));
    }
    let is_port = |word: &str| word.parse::<u16>().is_ok();
    let Some((scheme, rest)) = text.split_once("://") else {
        let (login, host) = text.rsplit_once('@')?;
        let address = host.split('/').next()?;
        let has_port = address
            .rsplit_once(':')
            .is_some_and(|(_, port)| is_port(port));
        // `CLUSTER NODES` has the bus port after an `@`.
        let has_user = !is_port(host) && login.split('/').next()?.contains(':');
        let is_login = (has_port || has_user) && !text.contains(' ');
        return is_login.then(|| format!("{STARS}@{host}"));
    };
    // A password can contain any character, so the login ends at the last `@`.
    if let Some((_, host)) = rest.rsplit_once('@') {
        return Some(format!("{scheme}://{STARS}@{host}"));
    }
    let (_, after_colon) = rest.rsplit_once(':')?;
    let lacks_host = !is_port(after_colon.split(['/', '?', ' ']).next()?);
    lacks_host.then(|| format!("{scheme}://{STARS}"))
}
