//! `kubectl` commands for people, for nodes that are pods. A command can have several lines.
//!
//! A password never leaves its container: the commands name only the variable or the file that has it.

mod patch;
mod work;

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_sim::scenario::deployment::Supervisor;

use super::shell::{COLUMNS, folded, quoted};
use redrill::drill::pod_scripts;

pub(crate) use patch::{patch, patch_with_update};

/// `kubectl` with the namespace, and these words.
fn words(set: &Supervisor, words: &[&str]) -> Vec<String> {
    let namespace = set.names.namespace.iter().flat_map(|it| ["-n", it]);
    let all = ["kubectl"].into_iter().chain(namespace);
    all.chain(words.iter().copied()).map(quoted).collect()
}

fn command(set: &Supervisor, rest: &[&str]) -> String {
    folded(words(set, rest), COLUMNS).join("\n")
}

fn object(set: &Supervisor) -> String {
    format!("statefulset/{}", set.name)
}

/// Waits for the end of a rolling update. `kubectl` refuses it for a set with `OnDelete`.
pub(crate) fn rollout_status(set: &Supervisor, limit_s: u64) -> String {
    command(
        set,
        &[
            "rollout",
            "status",
            &object(set),
            &format!("--timeout={limit_s}s"),
        ],
    )
}

/// The start of a command for the server in a pod, in one line.
pub(crate) fn cli(set: &Supervisor, pod: &str) -> String {
    cli_words(set, &["exec"], quoted(pod)).join(" ")
}

pub(crate) fn copy_data(set: &Supervisor, pod: &str) -> String {
    let (source, target) = (format!("{pod}:DATA_FOLDER"), format!("SAFE_FOLDER/{pod}"));
    let mut all = words(set, &["cp", &source, &target]);
    all.extend(container(set));
    all.join(" ")
}

fn container(set: &Supervisor) -> Option<String> {
    Some(format!("-c {}", quoted(set.names.container.as_ref()?)))
}

pub(crate) fn rollout_restart(set: &Supervisor) -> String {
    command(set, &["rollout", "restart", &object(set)])
}

pub(crate) fn delete_pod(set: &Supervisor, pod: &str, force: bool) -> String {
    delete_pods(set, &[pod.to_owned()], force)
}

/// It returns when the old pods are gone. With `force`, it waits for nothing.
pub(crate) fn delete_pods(set: &Supervisor, pods: &[String], force: bool) -> String {
    let mut rest = vec!["delete", "pod"];
    rest.extend(pods.iter().map(String::as_str));
    rest.extend(
        ["--force", "--grace-period=0"]
            .into_iter()
            .filter(|_| force),
    );
    command(set, &rest)
}

/// The arguments with which `kubectl wait` finds a pod.
pub(crate) fn pod_arguments(set: &Supervisor, pod: &str) -> impl Iterator<Item = String> {
    words(set, &[&format!("pod/{pod}")]).into_iter().skip(1)
}

/// The arguments with which `kubectl get` finds a set.
pub(crate) fn set_arguments(set: &Supervisor) -> String {
    words(set, &[&object(set)])[1..].join(" ")
}

/// `host` is a word for the shell. Without the options, `kubectl` refuses nearly every host.
pub(crate) fn drain(host: &str) -> String {
    format!("kubectl drain {host} --ignore-daemonsets --delete-emptydir-data")
}

/// `host` is a word for the shell.
pub(crate) fn uncordon(host: &str) -> String {
    format!("kubectl uncordon {host}")
}

pub(crate) fn scale(set: &Supervisor, replicas: usize) -> String {
    command(
        set,
        &["scale", &object(set), &format!("--replicas={replicas}")],
    )
}

/// Creates one budget for all pods of these sets. Note that a pod with two budgets can never be evicted.
pub(crate) fn budget(name: &str, sets: &[&Supervisor], max_unavailable: usize) -> String {
    let selector = format!("--selector={}", selector(sets));
    let most = format!("--max-unavailable={max_unavailable}");
    let create = |set: &&Supervisor| command(set, &["create", "pdb", name, &most, &selector]);
    sets.first().map(create).unwrap_or_default()
}

/// Changes a budget that exists, in the namespace of `set`.
pub(crate) fn change_budget(name: &str, set: &Supervisor, max_unavailable: usize) -> String {
    let patch = format!("spec: {{minAvailable: null, maxUnavailable: {max_unavailable}}}");
    command(
        set,
        &["patch", "pdb", name, "--type=merge", "--patch", &patch],
    )
}

/// The labels that select the pods of a set. Without any in the drill, we list the pods.
fn labels(set: &Supervisor) -> BTreeMap<&str, &str> {
    let pairs = set.names.labels.iter().flat_map(|it| it.split(','));
    let pairs = pairs.filter_map(|it| it.split_once('='));
    pairs
        .map(|(key, value)| (key.trim(), value.trim()))
        .collect()
}

/// Kubernetes gives it to each pod of a StatefulSet.
const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";

/// For each label, the values that select the pods of these sets.
fn requirements(sets: &[&Supervisor]) -> LiteMap<String, BTreeSet<String>> {
    let all = Vec::from_iter(sets.iter().map(|it| labels(it)));
    let have_same_keys = all.windows(2).all(|it| it[0].keys().eq(it[1].keys()));
    let mut values: LiteMap<String, BTreeSet<String>> = LiteMap::new();
    for (key, value) in all.into_iter().flatten().filter(|_| have_same_keys) {
        values.entry(key.into()).or_default().insert(value.into());
    }
    if values.is_empty() {
        let pods = |set: &&Supervisor| {
            Vec::from_iter((0..set.nodes.len()).map(|it| format!("{}-{it}", set.name)))
        };
        values.insert(POD_NAME.into(), sets.iter().flat_map(pods).collect());
    }
    values
}

fn selector(sets: &[&Supervisor]) -> String {
    let each =
        requirements(sets)
            .into_iter()
            .map(|(key, values)| match &Vec::from_iter(values)[..] {
                [value] => format!("{key}={value}"),
                values => format!("{key} in ({})", values.join(",")),
            });
    Vec::from_iter(each).join(",")
}

/// A word for the shell with a field of a pod, such as `.status.podIP`, at the time of the command.
pub(crate) fn field_of_pod(set: &Supervisor, pod: &str, field: &str) -> String {
    let get = words(
        set,
        &["get", "pod", pod, "-o", &format!("jsonpath={{{field}}}")],
    );
    format!("\"$({})\"", get.join(" "))
}

/// Runs `redis-cli` in `$pod`, with the arguments of a function. `verb` is `exec` with its options.
fn exec(set: &Supervisor, verb: &[&str]) -> String {
    let mut all = cli_words(set, verb, "\"$pod\"".to_owned());
    all.push("\"$@\"".to_owned());
    folded(all, COLUMNS - 2).join("\n")
}

/// `pod` is a word for the shell.
fn cli_words(set: &Supervisor, verb: &[&str], pod: String) -> Vec<String> {
    let mut all = words(set, verb);
    all.push(pod);
    all.extend(container(set));
    all.push("--".to_owned());
    let cli = pod_scripts::cli(&set.names);
    match pod_scripts::password(&set.names) {
        Some(password) => {
            let script = quoted(&format!("{password} {cli} \"$@\""));
            all.extend(["sh -c".to_owned(), script, "sh".to_owned()]);
        }
        None => all.push(cli),
    }
    all
}

/// Defines `NAME POD ARGUMENTS...` as a short form of [`exec`].
pub(crate) fn exec_function(name: &str, set: &Supervisor) -> String {
    function(name, set, &["exec"])
}

/// The same, but it passes its input on. Called by itself in a terminal, it would swallow the lines pasted after it.
pub(crate) fn piped_function(name: &str, set: &Supervisor) -> String {
    function(name, set, &["exec", "-i"])
}

fn function(name: &str, set: &Supervisor, verb: &[&str]) -> String {
    let body = exec(set, verb).replace('\n', "\n  ");
    format!("{name}() {{\n  pod=$1; shift\n  {body}\n}}")
}

/// Defines `NAME POD SIGNAL`. The server is usually process 1 of its container, and Linux drops `KILL` and `STOP` for
/// that process if they come from inside. So the signal comes from a pod that sees the processes of the host.
pub(crate) fn signal_function(name: &str, set: &Supervisor) -> String {
    let get = words(set, &["get", "pod"]).join(" ");
    let container = (set.names.container.as_ref())
        .map_or_else(|| "0".to_owned(), |it| format!("?(@.name=={it:?})"));
    let id = quoted(&format!(
        "jsonpath={{.status.containerStatuses[{container}].containerID}}"
    ));
    format!(
        r#"{name}() {{
  host=$({get} "$1" -o 'jsonpath={{.spec.nodeName}}')
  id=$({get} "$1" -o \
    {id})
  id=${{id#*//}}
  kubectl debug "node/${{host:?}}" --profile=general --image=busybox \
    --attach -- sh -c '
    for pid in $(pidof redis-server valkey-server); do
      if grep -q "$1" "/proc/$pid/cgroup"; then kill "-$2" "$pid"; fi
    done' sh "${{id:?}}" "$2"
}}"#
    )
}

/// Runs a line for the shell in the network of a pod, with the right to change it. The reader chooses the image.
pub(crate) fn in_network_of(set: &Supervisor, pod: &str, line: &str) -> String {
    let debug = words(set, &["debug", pod, "--profile=netadmin", "--attach"]).join(" ");
    format!("{debug} \\\n  --image=\"${{IMAGE:?}}\" -- {line}")
}
