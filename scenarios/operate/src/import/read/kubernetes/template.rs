//! The keys of a `[[supervisor]]` that say how its pods are run.

use redrill_sim::scenario::deployment::{Check, Sigterm};

use super::directives::Directives;
use super::keys::{Found, Key};
use super::object::Fields;
use super::placement::Placement;
use super::pods::Pod;
use super::start::Start;
use super::volumes::Files;
use super::{hook, probes};

fn seconds(count: u32) -> String {
    format!("{count}s")
}

/// Always the same keys in the same order, so that two templates can be compared.
pub(super) fn keys(pod: &Pod<'_>, directives: &Directives) -> Vec<Key> {
    let restart = match pod.object.text("spec.restartPolicy") {
        "OnFailure" => "on-failure",
        "Never" => "never",
        _ => "always",
    };
    let mut keys = vec![
        Key::plain("restart", restart),
        Key::plain("grace-period", seconds(pod.grace_seconds())),
        Key::new("pre-stop", hook::read(pod, directives).pre_stop),
        Key::new("sigterm", sigterm(pod, directives)).usually("delivered"),
        Key::new("volume", Files::read(pod, directives).volume()),
    ];
    keys.extend(Placement::read(pod).keys());
    let port = super::access::port(pod, directives);
    keys.extend([
        Key::new(
            "liveness",
            probe(pod, port, "livenessProbe", &Check::Answer),
        ),
        Key::new(
            "readiness",
            probe(pod, port, "readinessProbe", &Check::Ping),
        ),
        Key::new("startup", probe(pod, port, "startupProbe", &Check::Ping)),
    ]);
    keys
}

fn sigterm(pod: &Pod<'_>, directives: &Directives) -> Found<String> {
    match Start::read(pod).sigterm {
        Some(Sigterm::Delivered) => Found::read("delivered".to_owned(), ""),
        Some(Sigterm::Ignored) => {
            Found::read("ignored".to_owned(), "process 1 is a shell without a trap")
        }
        None if directives.running.is_process_1 => Found::read("delivered".to_owned(), ""),
        None => Found::unknown("the server may not be process 1; INFO shows its process_id"),
    }
}

fn probe(pod: &Pod<'_>, port: u16, field: &str, usual: &Check) -> Found<toml::Value> {
    let probe = &pod.container[field];
    if probe.is_null() {
        return Found::read("none".into(), "");
    }
    probes::check(pod, port, probe, usual).map(|check| {
        let mut table = toml::Table::from_iter([("check".to_owned(), check)]);
        // Kubernetes takes 0 for "not set".
        let number = |field| probe.number(field).filter(|it| *it > 0);
        // A revision would inherit a key that it lacks, so we write the defaults too.
        let times = [
            ("initial-delay", "initialDelaySeconds", 0),
            ("period", "periodSeconds", 10),
            ("timeout", "timeoutSeconds", 1),
        ];
        for (key, field, default) in times {
            table.insert(
                key.to_owned(),
                seconds(number(field).unwrap_or(default)).into(),
            );
        }
        table.insert(
            "failures".to_owned(),
            number("failureThreshold").unwrap_or(3).into(),
        );
        table.extend(
            number("successThreshold")
                .filter(|it| *it > 1)
                .map(|it| ("successes".to_owned(), it.into())),
        );
        let grace = number("terminationGracePeriodSeconds");
        table.extend(grace.map(|grace| ("grace-period".to_owned(), seconds(grace).into())));
        table.into()
    })
}
