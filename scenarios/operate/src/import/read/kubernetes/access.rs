//! How a command in a pod reaches its server: the program, the port, TLS, the user, and where the password is.
//!
//! The pod's own probe gets through, so its options count first. The settings add what it lacks.

use redrill_node::Address;
use serde_json::Value;

use super::call::Call;
use super::directives::Directives;
use super::keys::{Found, Key};
use super::object::{Fields, is_name};
use super::pods::{PROBES, Pod, is_under};
use super::scripts::Handler;
use super::shell::{Script, variable_in};

/// The variables that `redis-cli` reads by itself.
const OF_CLI: [&str; 2] = ["REDISCLI_AUTH", "VALKEYCLI_AUTH"];

/// Other variables for a password, the usual ones first.
const PASSWORDS: [&str; 6] = [
    "REDIS_PASSWORD_FILE",
    "VALKEY_PASSWORD_FILE",
    "REDIS_PASSWORD",
    "VALKEY_PASSWORD",
    "REDIS_AUTH",
    "REDIS_PASS",
];

/// The options of `redis-cli` for TLS, and the directives with their paths.
const TLS_FILES: [(&str, &[&str]); 4] = [
    ("--cacert", &["tls-ca-cert-file"]),
    ("--cacertdir", &["tls-ca-cert-dir"]),
    ("--cert", &["tls-client-cert-file", "tls-cert-file"]),
    ("--key", &["tls-client-key-file", "tls-key-file"]),
];

fn probes(pod: &Pod<'_>) -> Vec<Handler> {
    PROBES
        .iter()
        .filter_map(|field| Handler::read(pod, &pod.container[field]))
        .collect()
}

/// The call with the most options: a probe that accepts any reply needs no user.
fn present_call(pod: &Pod<'_>) -> Option<Call> {
    let probes = probes(pod);
    let calls = probes.iter().flat_map(Handler::calls);
    calls
        .filter(|call| call.is_local(pod))
        .max_by_key(|call| call.head.len())
}

fn has_tls(pod: &Pod<'_>, directives: &Directives) -> bool {
    present_call(pod).is_some_and(|call| call.option("--tls").is_some())
        || directives.get("tls-cluster") == Some("yes")
        || directives.get("port") == Some("0")
        || pod.server_variable("TLS_ENABLED") == Some("yes")
        || pod.variable("TLS_MODE") == Some("true")
}

pub(super) fn port(pod: &Pod<'_>, directives: &Directives) -> u16 {
    let has_tls = has_tls(pod, directives);
    let call = present_call(pod)
        .filter(|call| call.option("--tls").is_some() == has_tls && call.option("-s").is_none());
    let probed = call.map(|call| pod.expanded(call.option("-p").unwrap_or("6379")));
    let set = directives.get(if has_tls { "tls-port" } else { "port" });
    let variables =
        ["TLS_PORT_NUMBER", "PORT_NUMBER", "PORT"].map(|name| pod.server_variable(name));
    let given = [set, probed.as_deref()]
        .into_iter()
        .chain(variables)
        .flatten();
    let given = given
        .filter_map(|text| text.parse().ok())
        .find(|port| *port > 0);
    given
        .or_else(|| listed_port(pod))
        .unwrap_or(Address::DEFAULT_PORT)
}

fn listed_port(pod: &Pod<'_>) -> Option<u16> {
    let ports = pod.container.list("ports").iter();
    let listed: Vec<u16> = ports
        .filter_map(|port| port.number("containerPort")?.try_into().ok())
        .collect();
    let has_bus_port = |port: &&u16| {
        port.checked_add(Address::BUS_PORT_OFFSET)
            .is_some_and(|bus| listed.contains(&bus))
    };
    let lowest = listed
        .iter()
        .min()
        .filter(|_| !listed.contains(&Address::DEFAULT_PORT));
    listed.iter().find(has_bus_port).or(lowest).copied()
}

pub(super) fn keys(pod: &Pod<'_>, directives: &Directives) -> Vec<Key> {
    let password = password_from(pod, directives).map(|from| Key::plain("password-from", from));
    [Key::new("cli", cli(pod, directives))]
        .into_iter()
        .chain(password)
        .collect()
}

fn cli(pod: &Pod<'_>, directives: &Directives) -> Found<String> {
    let call = present_call(pod);
    let of_image = if pod.is_valkey() {
        "valkey-cli"
    } else {
        "redis-cli"
    };
    let mut words = vec![
        call.as_ref()
            .map_or(of_image, |call| call.program)
            .to_owned(),
    ];
    let port = port(pod, directives);
    words.extend((port != Address::DEFAULT_PORT).then(|| format!("-p {port}")));
    let has = |name: &str| {
        call.as_ref()
            .is_some_and(|call| call.option(name).is_some())
    };
    let option = |name: &str, value: &str| {
        is_name(value.trim_start_matches(['/', '.'])).then(|| format!("{name} {value}"))
    };
    let probed = |name: &str| option(name, &pod.expanded(call.as_ref()?.option(name)?));
    let mut lacking = None;
    if has_tls(pod, directives) {
        let files = TLS_FILES
            .iter()
            .filter(|(name, _)| has(name) || !has("--tls"));
        let files = files.map(|(name, settings)| {
            probed(name).or_else(|| {
                settings
                    .iter()
                    .find_map(|setting| option(name, directives.get(setting)?))
            })
        });
        let files: Vec<_> = files.collect();
        let lacks_path = if has("--tls") {
            files.contains(&None)
        } else {
            files.iter().all(Option::is_none)
        };
        lacking =
            lacks_path.then_some("add --cacert, --cert and --key with the paths in the container");
        words.push("--tls".to_owned());
        words.extend(files.into_iter().flatten().chain(probed("--sni")));
        words.extend(has("--insecure").then(|| "--insecure".to_owned()));
    }
    words.extend(probed("--user"));
    if has("--user") && probed("--user").is_none() {
        lacking = Some("add --user with the name that the probe uses");
    }
    match lacking {
        Some(why) => Found::assumed(words.join(" "), why),
        None => Found::read(words.join(" "), ""),
    }
}

/// For a server that has a password or may have one, if commands in its pod do not know where it is.
pub(super) fn password_note(pod: &Pod<'_>, directives: &Directives) -> Option<String> {
    let is_sent = probes(pod).iter().any(|probe| !passwords(probe).is_empty());
    let condition = match directives.has_password() {
        _ if password_from(pod, directives).is_some() => return None,
        Some(true) => "The servers have a password:",
        _ if is_sent || directives.has_users() => "If the servers have a password,",
        None if pod.container.has("envFrom") => "If the servers have a password,",
        Some(false) | None => return None,
    };
    Some(format!(
        "{condition} set password-from to the variable or the file that has it in the container. Otherwise commands, new probes and a new hook fail."
    ))
}

/// Whether a hook has the port, TLS and a password, as far as the server is known to need them.
pub(super) fn can_log_in(pod: &Pod<'_>, directives: &Directives, hook: &Handler) -> bool {
    let has_password = !passwords(hook).is_empty() || OF_CLI.iter().any(|name| is_set(pod, name));
    let port = port(pod, directives).to_string();
    let connects = |call: Call| {
        call.option("--tls").is_some() == has_tls(pod, directives)
            && call.option("-p").unwrap_or("6379") == port
    };
    hook.calls().any(connects) && (has_password || directives.has_password() != Some(true))
}

/// The words that a script uses as a password.
fn passwords(handler: &Handler) -> Vec<String> {
    let assignments = handler
        .script
        .all()
        .flat_map(|command| &command.assignments);
    let assigned = assignments
        .filter_map(|word| word.split_once('='))
        .filter(|(name, _)| OF_CLI.contains(name));
    let given = handler.calls().filter_map(|call| {
        call.option("-a")
            .or(call.option("--pass"))
            .map(str::to_owned)
    });
    given
        .chain(assigned.map(|(_, value)| value.to_owned()))
        .collect()
}

fn is_set(pod: &Pod<'_>, name: &str) -> bool {
    let is_it = |variable: &Value| {
        variable.text("name") == name
            && (variable.has("valueFrom") || !variable.text("value").is_empty())
    };
    pod.container.list("env").iter().any(is_it)
}

/// The variable or the file that a word reads. `None` if the word can be the password itself.
fn source_of(pod: &Pod<'_>, word: &str) -> Option<String> {
    if let Some(name) = variable_in(word) {
        let is_imported = pod.container.has("envFrom")
            && ["_PASSWORD", "_PASS", "_AUTH"]
                .iter()
                .any(|ending| name.ends_with(ending));
        return (is_set(pod, name) || is_imported).then(|| name.to_owned());
    }
    let script = Script::in_word(word).filter(|script| script.commands.len() == 1)?;
    let ["cat", path] = script.commands[0].texts()[..] else {
        return None;
    };
    Some(pod.expanded(path)).filter(|path| is_mounted(pod, path))
}

fn password_from(pod: &Pod<'_>, directives: &Directives) -> Option<String> {
    let sent: Vec<_> = probes(pod).iter().flat_map(passwords).collect();
    let mut words = sent
        .iter()
        .map(String::as_str)
        .chain(directives.written("requirepass"));
    if let Some(source) = words.find_map(|word| source_of(pod, word)) {
        return Some(source);
    }
    if directives.has_password() == Some(false) && !directives.has_users() {
        return None;
    }
    let name = OF_CLI
        .into_iter()
        .chain(PASSWORDS)
        .find(|name| is_set(pod, name))?;
    let path = pod
        .variable(name)
        .filter(|path| name.ends_with("_FILE") && is_mounted(pod, path));
    (!is_unused(pod, name)).then(|| path.unwrap_or(name).to_owned())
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
