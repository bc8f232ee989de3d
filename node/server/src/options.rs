//! The command line. It has the same form as that of `redis-server`: an optional configuration file,
//! then `--directive value`.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use redrill_node::{Config, ConfigFileError, Warning, WarningKind, quoted};
use redrill_server::BindAddress;

use crate::config_files;

#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) config: Config,
    pub(crate) bind: Vec<BindAddress>,
    pub(crate) state_file: PathBuf,
    pub(crate) config_file: Option<PathBuf>,
    /// Lines for the log about directives that have no effect.
    pub(crate) warnings: Vec<String>,
}

/// The configuration has an error that Redis would reject too.
#[derive(Debug, thiserror::Error)]
#[error("*** FATAL CONFIG FILE ERROR (Redis {version}) ***\n{place}{error}{help}", version = redrill_node::Engine::Redis70.version())]
struct RejectedConfig {
    /// Names the file; empty for the command line.
    place: String,
    error: ConfigFileError,
    /// A further line, or empty.
    help: String,
}

impl RejectedConfig {
    /// `main` is the configuration file and its number of lines. The lines after them are from the
    /// command line.
    fn new(error: ConfigFileError, main: Option<(&Path, usize)>) -> Self {
        let place = match (&error.file, main) {
            (Some(file), _) => format!("In the included file '{file}'\n"),
            (None, Some((file, lines))) if error.line <= lines => {
                format!("In the file '{}'\n", file.display())
            }
            (None, _) => String::new(),
        };
        let help = error.hint.as_ref().map(|hint| format!("\nhelp: {hint}"));
        Self {
            place,
            help: help.unwrap_or_default(),
            error,
        }
    }
}

impl Options {
    /// Parses the command line arguments (without the program name) and the configuration file.
    pub(crate) fn parse(words: impl Iterator<Item = String>) -> anyhow::Result<Self> {
        let mut words = words.peekable();
        let mut text = Vec::new();
        let mut config_file = None;
        if let Some(file) = words.next_if(|word| !word.starts_with("--")) {
            text = fs::read(&file)
                .with_context(|| format!("can't open the configuration file '{file}'"))?;
            config_file = Some(absolute(&file));
        }
        let lines = text.split(|&byte| byte == b'\n').count();
        if !text.is_empty() {
            text.push(b'\n');
        }
        text.extend(to_config_lines(words).into_bytes());
        let main = config_file.as_deref().map(|file| (file, lines));
        let (mut config, warnings) = Config::parse_file_with(&text, config_files::read)
            .map_err(|error| RejectedConfig::new(error, main))?;
        if let Some(error) = warnings.iter().find_map(|warning| unknown(warning, &text)) {
            return Err(RejectedConfig::new(error, main).into());
        }
        let mut warnings: Vec<String> = warnings.iter().map(warning_line).collect();
        enable_cluster(&mut config, &mut warnings);
        if config.daemonize {
            warnings.push(
                "daemonize: redrill-server stays in the foreground; have the shell or a service \
                 manager send it to the background"
                    .to_owned(),
            );
        }
        let bind = config
            .bind
            .iter()
            .map(|word| parse_bind_address(word))
            .collect::<anyhow::Result<_>>()?;
        let dir = absolute(&config.dir);
        if !dir.is_dir() {
            return Err(anyhow!(
                "Can't chdir to '{}': No such file or directory\n\
                 help: create the folder, or choose another one with --dir",
                config.dir
            ));
        }
        config.dir = dir.to_string_lossy().into();
        let state_file = dir.join(&*config.cluster_config_file);
        Ok(Self {
            config,
            bind,
            state_file,
            config_file,
            warnings,
        })
    }
}

/// The text to print for `--version` and `--help`, or `None` if the server must start.
pub(crate) fn info_text(words: &[String]) -> Option<String> {
    let [word] = words else { return None };
    match word.as_str() {
        "-v" | "--version" => Some(format!(
            "Redrill server v={} (speaks as Redis {}) bits={}\n",
            env!("CARGO_PKG_VERSION"),
            redrill_node::Engine::Redis70.version(),
            usize::BITS
        )),
        "-h" | "--help" => Some(
            "Usage: redrill-server [/path/to/redis.conf] [--directive value ...]\n\n\
             Examples:\n\
             \x20      redrill-server --port 7000 --cluster-enabled yes\n\
             \x20      redrill-server /etc/redis/7000.conf --loglevel verbose\n"
                .to_owned(),
        ),
        _ => None,
    }
}

/// Sets `cluster-enabled` to `yes`, because a redrill node only supports cluster mode. Adds a warning
/// if that changes the configuration.
fn enable_cluster(config: &mut Config, warnings: &mut Vec<String>) {
    if config.get("cluster-enabled").as_deref() == Some("no") {
        warnings.push(
            "cluster-enabled is not set to yes: redrill-server is always a cluster node and runs \
             as one"
                .to_owned(),
        );
        // This cannot fail: `yes` is a valid value.
        let _ = config.set("cluster-enabled", "yes");
    }
}

/// The error for a directive that does not exist. `text` is the main file, with the command line.
fn unknown(warning: &Warning, text: &[u8]) -> Option<ConfigFileError> {
    let WarningKind::Unknown { suggestion } = warning.problem else {
        return None;
    };
    let mut lines = text.split(|&byte| byte == b'\n');
    let line = lines
        .nth(warning.line - 1)
        .filter(|_| warning.file.is_none());
    let line = line.map(|line| String::from_utf8_lossy(line.trim_ascii()).into_owned());
    Some(ConfigFileError {
        file: warning.file.clone(),
        line: warning.line,
        text: line.unwrap_or_else(|| warning.directive.clone()),
        problem: "Bad directive or wrong number of arguments".to_owned(),
        hint: suggestion.map(|name| format!("did you mean `{name}`?")),
    })
}

fn warning_line(warning: &Warning) -> String {
    let Warning {
        file,
        line,
        directive,
        problem,
    } = warning;
    match file {
        Some(file) => format!("{file}, line {line}, {directive}: {problem}"),
        None => format!("line {line}, {directive}: {problem}"),
    }
}

fn absolute(path: &str) -> PathBuf {
    let path = Path::new(path);
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Converts command line arguments to lines of a configuration file.
fn to_config_lines(words: impl Iterator<Item = String>) -> String {
    let mut lines = String::new();
    for word in words {
        match word.strip_prefix("--") {
            Some(name) => {
                if !lines.is_empty() {
                    lines.push('\n');
                }
                lines.push_str(name);
            }
            None => {
                lines.push(' ');
                lines.push_str(&quoted(word));
            }
        }
    }
    lines
}

/// Parses an address of the `bind` directive. `*` means all IPv4 addresses and `::*` all IPv6
/// addresses. A leading `-` means that the host may not have the address.
fn parse_bind_address(word: &str) -> anyhow::Result<BindAddress> {
    let (optional, text) = match word.strip_prefix('-') {
        Some(text) => (true, text),
        None => (false, word),
    };
    let ip = match text {
        "*" => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        "::*" => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
        text => text
            .parse()
            .map_err(|_| anyhow!("bind {text}: only IP addresses can be bound to"))?,
    };
    Ok(BindAddress { ip, optional })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(words: &[&str]) -> anyhow::Result<Options> {
        Options::parse(words.iter().map(|&word| word.to_owned()))
    }

    #[test]
    fn directives_are_parsed_like_those_of_redis_server() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path().to_str().unwrap();
        let options = parse(&[
            "--port",
            "7000",
            "--cluster-enabled",
            "yes",
            "--cluster-node-timeout",
            "5000",
            "--bind",
            "127.0.0.1",
            "-::1",
            "--dir",
            dir,
            "--cluster-config-file",
            "nodes 7000.conf",
        ])
        .unwrap();
        assert_eq!(options.config.port, 7000);
        assert_eq!(options.config.bus_port, 17000);
        assert_eq!(options.config.cluster_node_timeout_ms, 5000);
        let ips: Vec<_> = options
            .bind
            .iter()
            .map(|bind| (bind.ip.to_string(), bind.optional))
            .collect();
        assert_eq!(
            ips,
            [("127.0.0.1".to_owned(), false), ("::1".to_owned(), true)]
        );
        assert_eq!(options.state_file, directory.path().join("nodes 7000.conf"));
    }

    #[test]
    fn the_command_line_overrides_the_configuration_file() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("redis.conf");
        fs::write(&file, "port 7000\ncluster-enabled yes\nhz 50").unwrap();
        let options = parse(&[file.to_str().unwrap(), "--port", "7001"]).unwrap();
        assert_eq!((options.config.port, options.config.hz), (7001, 50));
    }

    #[test]
    fn a_server_that_is_no_cluster_node_becomes_one() {
        let options = parse(&["--port", "7000", "--cluster-config-file", "nodes-7000.conf"]);
        let options = options.unwrap();
        assert_eq!(options.config.get("cluster-enabled").unwrap(), "yes");
        assert_eq!(
            options.warnings,
            [
                "cluster-enabled is not set to yes: redrill-server is always a cluster node and \
                 runs as one"
            ]
        );
    }

    #[test]
    fn a_directive_that_does_not_exist_is_an_error_with_its_line() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("redis.conf");
        fs::write(&file, "port 7000\nappendonyl yes\n").unwrap();
        let error = parse(&[file.to_str().unwrap()]).unwrap_err();
        let text = error.to_string();
        assert!(text.contains("at line 2\n>>> 'appendonyl yes'"), "{text}");
        assert!(text.ends_with("help: did you mean `appendonly`?"), "{text}");
        let text = parse(&["--no-such-thing", "1"]).unwrap_err().to_string();
        assert!(text.contains(">>> 'no-such-thing"), "{text}");
    }

    #[test]
    fn a_server_without_tls_names_the_line_that_asks_for_it() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("tls.conf");
        fs::write(&file, "port 0\ntls-port 7000\ntls-cluster yes").unwrap();
        let name = file.to_str().unwrap();
        let error = parse(&[name]).unwrap_err();
        let text = error.to_string();
        assert!(text.contains(&format!("In the file '{name}'")), "{text}");
        assert!(text.contains("at line 2\n>>> 'tls-port 7000'"), "{text}");
        assert!(text.contains("set `port`"), "{text}");
        let overridden = parse(&[
            name,
            "--port",
            "7001",
            "--tls-port",
            "0",
            "--tls-cluster",
            "no",
        ]);
        assert_eq!(overridden.unwrap().config.port, 7001);
        let on_command_line = parse(&["--port", "0"]).unwrap_err().to_string();
        assert!(
            !on_command_line.contains("In the file"),
            "{on_command_line}"
        );
    }

    #[test]
    fn error_messages_name_the_wrong_value() {
        let message = |words: &[&str]| format!("{:?}", parse(words).unwrap_err());
        assert!(message(&["--port", "70000"]).contains("65535"));
        assert!(message(&["/no/such/redis.conf"]).contains("/no/such/redis.conf"));
        assert!(message(&["--bind", "nowhere"]).contains("only IP addresses"));
        assert!(message(&["--dir", "/no/such/folder"]).contains("/no/such/folder"));
        let renamed = message(&["--rename-command", "nonsense", "x"]);
        assert!(renamed.contains("No such command"), "{renamed}");
    }
}
