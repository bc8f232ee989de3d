//! How a command in a pod reaches its server: the program, the port, and where the password is.

use serde_json::Value;

use super::directives::Directives;
use super::keys::{Found, Key};
use super::object::{Fields, is_name};
use super::pods::{Pod, is_under};

const DEFAULT_PORT: u16 = 6379;

/// The variables for a password, the usual ones first.
const PASSWORDS: [&str; 8] = [
    "REDISCLI_AUTH",
    "VALKEYCLI_AUTH",
    "REDIS_PASSWORD_FILE",
    "VALKEY_PASSWORD_FILE",
    "REDIS_PASSWORD",
    "VALKEY_PASSWORD",
    "REDIS_AUTH",
    "REDIS_PASS",
];

pub(super) fn port(pod: &Pod<'_>, directives: &Directives) -> u16 {
    let variables = ["TLS_PORT_NUMBER", "PORT_NUMBER", "PORT"].map(|it| pod.server_variable(it));
    let given = variables
        .into_iter()
        .chain(["port", "tls-port"].map(|it| directives.get(it)));
    let given = given
        .flatten()
        .filter_map(|it| it.parse().ok())
        .find(|it| *it > 0);
    let listed = pod
        .container
        .list("ports")
        .iter()
        .filter_map(|it| it.number("containerPort"));
    let listed = Vec::from_iter(listed.filter_map(|it| u16::try_from(it).ok()));
    let has_bus_port = |port: &u16| {
        port.checked_add(10_000)
            .is_some_and(|it| listed.contains(&it))
    };
    given
        .or_else(|| listed.iter().copied().find(has_bus_port))
        .or(listed
            .iter()
            .min()
            .copied()
            .filter(|_| !listed.contains(&DEFAULT_PORT)))
        .unwrap_or(DEFAULT_PORT)
}

pub(super) fn keys(pod: &Pod<'_>, directives: &Directives) -> Vec<Key> {
    let program = if pod.is_valkey() {
        "valkey-cli"
    } else {
        "redis-cli"
    };
    let cli = match port(pod, directives) {
        DEFAULT_PORT => program.to_owned(),
        port => format!("{program} -p {port}"),
    };
    let has_tls = directives.get("tls-cluster") == Some("yes")
        || pod.server_variable("TLS_ENABLED") == Some("yes")
        || pod.variable("TLS_MODE") == Some("true");
    let cli = match has_tls {
        true => Found::assumed(
            format!("{cli} --tls"),
            "add --cacert, --cert and --key with the paths in the container",
        ),
        false => Found::read(cli, ""),
    };
    let password = password_from(pod, directives).map(|it| Key::new("password-from", it));
    [Key::new("cli", cli)].into_iter().chain(password).collect()
}

/// Whether the server has a password, and commands in its pod do not know where.
pub(super) fn lacks_password(pod: &Pod<'_>, directives: &Directives) -> bool {
    let may_have_one = directives
        .get("requirepass")
        .is_some_and(|it| !it.is_empty())
        || directives.get("aclfile").is_some()
        || pod.container.has("envFrom");
    may_have_one && password_from(pod, directives).is_none()
}

fn password_from(pod: &Pod<'_>, directives: &Directives) -> Option<Found<String>> {
    let is_set = |it: &&Value| it.has("valueFrom") || !it.text("value").is_empty();
    let variables = || pod.container.list("env").iter().filter(is_set);
    let find = |name: &str| variables().find(|it| it.text("name") == name && is_name(name));
    let required = directives
        .get("requirepass")
        .and_then(|it| it.strip_prefix('$'));
    if let Some(variable) = required.and_then(|it| find(it.trim_matches(['(', ')', '{', '}']))) {
        return Some(Found::read(variable.text("name").to_owned(), ""));
    }
    let variable = PASSWORDS.into_iter().find_map(find)?;
    let name = variable.text("name");
    let path =
        Some(variable.text("value")).filter(|it| name.ends_with("_FILE") && is_mounted(pod, it));
    let from = path.unwrap_or(name);
    (!is_unused(pod, name)).then(|| Found::read(from.to_owned(), ""))
}

/// This shows that a value is a path, and not a password.
fn is_mounted(pod: &Pod<'_>, path: &str) -> bool {
    let mut mounts = pod.container.list("volumeMounts").iter();
    path.strip_prefix('/').is_some_and(is_name)
        && mounts.any(|it| is_under(path, it.text("mountPath")))
}

/// Before 7.0, `redis-cli` fails with a password that the server does not want. A probe that gets `PONG` without it shows
/// that.
fn is_unused(pod: &Pod<'_>, variable: &str) -> bool {
    let is_old = pod
        .version()
        .is_some_and(|it| it.engine().name() == "redis-6.2");
    let probes = ["livenessProbe", "readinessProbe"]
        .map(|it| pod.container[it].texts("exec.command").join(" "));
    is_old
        && !variable.ends_with("CLI_AUTH")
        && probes
            .iter()
            .any(|it| it.contains("PONG") && !it.contains(variable) && !it.contains(" -a"))
}
