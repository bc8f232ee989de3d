//! A strategic merge patch from one template of a StatefulSet to another.
//!
//! The YAML is a quoted argument and not a here-document: the terminal indents commands, and a pasted here-document with
//! an indented last line never ends.

use redrill_node::Address;
use redrill_sim::scenario::deployment::{Names, PreStop, Probe, Spread, Supervisor, Template};

use super::{object, quoted, requirements, words};
use redrill::drill::pod_scripts;

type Lines = Vec<String>;

const BY_HOST: &str = "topologyKey: kubernetes.io/hostname";

/// Has only what differs. A patch cannot change the volume, and the other keys of a template are not those of a pod.
pub(crate) fn patch(set: &Supervisor, old: &Template, new: &Template) -> String {
    patch_with_update(set, old, new, None)
}

/// With `Some(true)`, the patch replaces no pod, because it also sets `OnDelete`. `Some(false)` sets `RollingUpdate`.
pub(crate) fn patch_with_update(
    set: &Supervisor,
    old: &Template,
    new: &Template,
    on_delete: Option<bool>,
) -> String {
    let update = match on_delete {
        Some(true) => Some("{type: OnDelete, rollingUpdate: null}".to_owned()),
        Some(false) if set.partition > 0 => Some(format!(
            "{{type: RollingUpdate, rollingUpdate: {{partition: {}}}}}",
            set.partition
        )),
        Some(false) => Some("{type: RollingUpdate}".to_owned()),
        None => None,
    };
    let pod = [
        seconds(
            "terminationGracePeriodSeconds",
            Some(old.grace_us),
            new.grace_us,
        ),
        spread(set, old.spread, new.spread),
        under("containers", container(&set.names, old, new)),
    ];
    let spec = [
        Vec::from_iter(update.map(|it| format!("updateStrategy: {it}"))),
        seconds("minReadySeconds", Some(old.min_ready_us), new.min_ready_us),
        under("template", under("spec", pod.concat())),
    ];
    let yaml = match under("spec", spec.concat()).join("\n") {
        nothing if nothing.is_empty() => "{}".to_owned(),
        yaml => format!("\n{yaml}"),
    };
    let command = words(set, &["patch", &object(set), "--patch"]);
    format!("{} {}", command.join(" "), quoted(&yaml))
}

fn lines(text: &str) -> Lines {
    text.lines().map(str::to_owned).collect()
}

/// A key with its content, or nothing if there is none. A list needs no indentation.
fn under(key: &str, content: Lines) -> Lines {
    let Some(first) = content.first() else {
        return content;
    };
    let indent = if first.starts_with('-') { "" } else { "  " };
    let content = content.iter().map(|it| format!("{indent}{it}"));
    [format!("{key}:")].into_iter().chain(content).collect()
}

fn item(first: &str, rest: &[String]) -> Lines {
    let rest = rest.iter().map(|it| format!("  {it}"));
    [format!("- {first}")].into_iter().chain(rest).collect()
}

/// In quotes unless YAML takes it for a text anyway.
fn text(value: &str) -> String {
    let is_word = value.starts_with(|it: char| it.is_ascii_lowercase())
        && (value.chars()).all(|it| it.is_ascii_alphanumeric() || "-_./".contains(it))
        && !["y", "n", "yes", "no", "on", "off", "true", "false", "null"].contains(&value);
    match is_word {
        true => value.to_owned(),
        false => serde_json::Value::from(value).to_string(),
    }
}

fn number(key: &str, old: Option<u64>, new: u64) -> Lines {
    Vec::from_iter((old != Some(new)).then(|| format!("{key}: {new}")))
}

fn whole_seconds(us: u64) -> u64 {
    us.div_ceil(1_000_000)
}

fn seconds(key: &str, old_us: Option<u64>, new_us: u64) -> Lines {
    number(key, old_us.map(whole_seconds), whole_seconds(new_us))
}

fn container(names: &Names, old: &Template, new: &Template) -> Lines {
    let hook = match new.pre_stop {
        same if same == old.pre_stop => Vec::new(),
        PreStop::None => lines("preStop: null"),
        PreStop::Failover => pre_stop(&pod_scripts::failover(names)),
        PreStop::Sleep(us) => pre_stop(&format!("sleep {}", whole_seconds(us))),
    };
    let probes = [
        ("startupProbe", &old.startup, &new.startup),
        ("livenessProbe", &old.liveness, &new.liveness),
        ("readinessProbe", &old.readiness, &new.readiness),
    ];
    let mut keys = under("lifecycle", hook);
    for (key, old, new) in probes {
        keys.extend(match new {
            Some(new) => under(key, probe(names, old.as_ref(), new)),
            None => Vec::from_iter(old.as_ref().map(|_| format!("{key}: null"))),
        });
    }
    // With a wrong name, the patch adds a container without an image, which the API server refuses.
    let name = text(names.container.as_deref().unwrap_or("redis"));
    match keys.is_empty() {
        true => keys,
        false => item(&format!("name: {name}"), &keys),
    }
}

fn exec(script: &str) -> Lines {
    let command = [lines("- sh\n- -c"), item("|", &lines(script))];
    under("exec", under("command", command.concat()))
}

/// The API server refuses two handlers, and a drill does not say which one the pod has now.
fn pre_stop(script: &str) -> Lines {
    under(
        "preStop",
        [lines("httpGet: null\nsleep: null"), exec(script)].concat(),
    )
}

/// With the same checks, the probe keeps its own script.
fn probe(names: &Names, old: Option<&Probe>, new: &Probe) -> Lines {
    let (other, handler) = match pod_scripts::probe(names, &new.checks) {
        Some(script) => ("tcpSocket", exec(&script)),
        None => (
            "exec",
            lines(&format!("tcpSocket: {{port: {}}}", port(names))),
        ),
    };
    let handler = match old {
        Some(old) if old.checks == new.checks => Vec::new(),
        Some(_) => [
            lines(&format!("{other}: null\nhttpGet: null\ngrpc: null")),
            handler,
        ]
        .concat(),
        None => handler,
    };
    let before = |value: fn(&Probe) -> u64| old.map(value);
    [
        handler,
        seconds(
            "initialDelaySeconds",
            before(|it| it.initial_delay_us).or(Some(0)),
            new.initial_delay_us,
        ),
        seconds("periodSeconds", before(|it| it.period_us), new.period_us),
        seconds("timeoutSeconds", before(|it| it.timeout_us), new.timeout_us),
        number(
            "failureThreshold",
            before(|it| it.failures.into()),
            new.failures.into(),
        ),
        number(
            "successThreshold",
            before(|it| it.successes.into()).or(Some(1)),
            new.successes.into(),
        ),
    ]
    .concat()
}

fn port(names: &Names) -> u16 {
    let words = names.cli.iter().flat_map(|it| it.split_whitespace());
    let given = words.skip_while(|it| *it != "-p").nth(1);
    given
        .and_then(|it| it.parse().ok())
        .unwrap_or(Address::DEFAULT_PORT)
}

fn spread(set: &Supervisor, old: Spread, new: Spread) -> Lines {
    if old == new {
        return Vec::new();
    }
    let each = requirements(&[set]).into_iter().flat_map(|(key, values)| {
        let values = Vec::from_iter(values.iter().map(|it| text(it))).join(", ");
        item(
            &format!("key: {}", text(&key)),
            &lines(&format!("operator: In\nvalues: [{values}]")),
        )
    });
    let selector = under("labelSelector", under("matchExpressions", each.collect()));
    let constraint = |keys: &[String]| under("topologySpreadConstraints", item(BY_HOST, keys));
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let anti_affinity = match (old, new) {
        (_, Spread::Apart) => under(required, item(BY_HOST, &selector)),
        (Spread::Apart, _) => vec![format!("{required}: null")],
        (_, Spread::None) => lines("preferredDuringSchedulingIgnoredDuringExecution: null"),
        (_, Spread::Even) => Vec::new(),
    };
    let constraints = match new {
        // `DoNotSchedule` would leave pods without a host while one host is lost or drained.
        Spread::Even => constraint(
            &[
                lines("maxSkew: 1\nwhenUnsatisfiable: ScheduleAnyway"),
                selector,
            ]
            .concat(),
        ),
        Spread::None => lines("topologySpreadConstraints: null"),
        Spread::Apart => Vec::new(),
    };
    [
        under("affinity", under("podAntiAffinity", anti_affinity)),
        constraints,
    ]
    .concat()
}
