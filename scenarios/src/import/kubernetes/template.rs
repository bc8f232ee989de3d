//! The keys of a `[[supervisor]]` that say how its pods are run.

use redrill_sim::scenario::deployment::{Check, PreStop};
use serde_json::Value;

use super::directives::Directives;
use super::keys::{Found, Key};
use super::object::{Fields, selects};
use super::pods::Pod;
use super::{scripts, volumes};

const BY_HOST: &str = "kubernetes.io/hostname";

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
    let grace = pod
        .object
        .number("spec.terminationGracePeriodSeconds")
        .unwrap_or(30);
    let pre_stop = scripts::pre_stop(pod).map(|it| match it {
        PreStop::None | PreStop::Sleep(0) => "none".to_owned(),
        PreStop::Failover => "failover".to_owned(),
        PreStop::Sleep(us) => format!("{}s", us / 1_000_000),
    });
    vec![
        Key::plain("restart", restart),
        Key::plain("grace-period", seconds(grace)),
        Key::new("pre-stop", pre_stop),
        Key::new("volume", volumes::volume(pod, directives)),
        Key::new("spread", spread(pod)),
        Key::new("liveness", probe(pod, "livenessProbe", Check::Answer)),
        Key::new("readiness", probe(pod, "readinessProbe", Check::Ping)),
        Key::new("startup", probe(pod, "startupProbe", Check::Ping)),
    ]
}

fn probe(pod: &Pod<'_>, field: &str, usual: Check) -> Found<toml::Value> {
    let probe = &pod.container[field];
    if probe.is_null() {
        return Found::read("none".into(), "");
    }
    scripts::checks(pod, probe, usual).map(|checks| {
        let check: toml::Value = match &Vec::from_iter(checks.iter().map(Check::word))[..] {
            [] => return "none".into(),
            [one] => (*one).into(),
            several => several.to_vec().into(),
        };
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
        table.into()
    })
}

/// Rules about the pods of other applications do not count.
fn spread(pod: &Pod<'_>) -> Found<&'static str> {
    let anti = pod.object.at("spec.affinity.podAntiAffinity");
    let is_own = |rule: &&Value| selects(&rule["labelSelector"], pod.labels());
    let required = anti
        .list("requiredDuringSchedulingIgnoredDuringExecution")
        .iter()
        .filter(is_own);
    let preferred = anti
        .list("preferredDuringSchedulingIgnoredDuringExecution")
        .iter();
    let even = (preferred.map(|it| &it["podAffinityTerm"]))
        .chain(pod.object.list("spec.topologySpreadConstraints"));
    let (required, even) = (
        Vec::from_iter(required),
        Vec::from_iter(even.filter(is_own)),
    );
    let is_by_host = |rules: &[&Value]| rules.iter().any(|it| it.text("topologyKey") == BY_HOST);
    if is_by_host(&required) {
        Found::read("apart", "")
    } else if !required.is_empty() {
        Found::assumed(
            "apart",
            "the real rule keeps pods apart by zone or another label",
        )
    } else if is_by_host(&even) {
        Found::read("even", "")
    } else if !even.is_empty() {
        Found::assumed(
            "none",
            "the real rule spreads pods over zones or another label, not over hosts",
        )
    } else {
        Found::read("none", "")
    }
}
