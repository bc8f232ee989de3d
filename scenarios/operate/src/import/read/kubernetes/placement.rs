//! The rules by which the scheduler keeps the pods of a set apart. Rules about other applications do not count.

use serde_json::Value;

use super::hosts::ZONE_LABELS;
use super::keys::{Found, Key};
use super::object::{Fields, selects};
use super::pods::Pod;

pub(super) struct Placement<'a> {
    /// A required anti-affinity.
    apart: Vec<&'a Value>,
    /// `DoNotSchedule`.
    hard: Vec<&'a Value>,
    preferred: Vec<&'a Value>,
    has_host_port: bool,
    /// Whether a required rule also counts the pods of another set. The simulation counts only those of one.
    spans_sets: bool,
}

fn is_by_host(rule: &&Value) -> bool {
    rule.text("topologyKey") == "kubernetes.io/hostname"
}

fn is_by_zone(rule: &&Value) -> bool {
    ZONE_LABELS.contains(&rule.text("topologyKey"))
}

fn skew(rule: &Value) -> u32 {
    rule.number("maxSkew").unwrap_or(1).max(1)
}

fn hard_spread(rules: &[&Value]) -> &'static str {
    match (rules.iter().any(is_by_host), rules.iter().any(is_by_zone)) {
        (true, true) => "both",
        (true, false) => "hosts",
        (false, true) => "zones",
        (false, false) => "none",
    }
}

impl<'a> Placement<'a> {
    pub(super) fn read(pod: &Pod<'a>) -> Self {
        let is_own = |rule: &&Value| selects(&rule["labelSelector"], pod.labels());
        let anti = pod.object.at("spec.affinity.podAntiAffinity");
        let required = anti.list("requiredDuringSchedulingIgnoredDuringExecution");
        let constraints = pod.object.list("spec.topologySpreadConstraints");
        // With `Honor`, a host that is cordoned or lost does not count, so no pod waits for it.
        let is_hard = |rule: &&Value| {
            rule.text("whenUnsatisfiable") != "ScheduleAnyway"
                && rule.text("nodeTaintsPolicy") != "Honor"
        };
        let (hard, mut preferred): (Vec<_>, Vec<_>) =
            constraints.iter().filter(is_own).partition(is_hard);
        let weighted = anti.list("preferredDuringSchedulingIgnoredDuringExecution");
        preferred.extend(
            weighted
                .iter()
                .map(|term| &term["podAffinityTerm"])
                .filter(is_own),
        );
        let is_other_set = |set: &&Value| {
            set.is("StatefulSet") && set.is_in(pod.namespace) && Some(set.name()) != pod.owner
        };
        let spans_sets = pod.objects.iter().filter(is_other_set).any(|set| {
            let mut rules = required.iter().chain(hard.iter().copied());
            rules.any(|rule| {
                selects(
                    &rule["labelSelector"],
                    set.at("spec.template.metadata.labels"),
                )
            })
        });
        let mut ports = pod.container.list("ports").iter();
        Self {
            apart: required.iter().filter(is_own).collect(),
            hard,
            preferred,
            has_host_port: ports.any(|port| port.number("hostPort") > Some(0)),
            spans_sets,
        }
    }

    pub(super) fn keys(&self) -> [Key; 3] {
        let spread = if !self.apart.is_empty() || self.has_host_port {
            "apart"
        } else if self.hard.iter().chain(&self.preferred).any(is_by_host) {
            "even"
        } else {
            "none"
        };
        // At most one pod in each zone is a skew of 1.
        let one_per_zone = self.apart.iter().copied().filter(is_by_zone);
        let mut rules: Vec<_> = self.hard.iter().copied().chain(one_per_zone).collect();
        let max_skew = rules.iter().copied().map(skew).min().unwrap_or(1);
        let at_most = hard_spread(&rules);
        rules.retain(|rule| skew(rule) == max_skew && !rule.has("matchLabelKeys"));
        [
            Key::plain("spread", spread),
            Key::new(
                "hard-spread",
                Found::one_of([at_most, hard_spread(&rules)], "DoNotSchedule"),
            )
            .usually("none"),
            Key::plain("max-skew", max_skew).usually(1),
        ]
    }

    pub(super) fn is_simulated(&self) -> bool {
        let mut required = self.apart.iter().chain(&self.hard);
        // A skew of 1 lets a second pod into a zone once each zone has one. An anti-affinity does not.
        !self.spans_sets
            && !self.apart.iter().any(is_by_zone)
            && required
                .all(|rule| (is_by_host(rule) || is_by_zone(rule)) && !rule.has("minDomains"))
    }
}
