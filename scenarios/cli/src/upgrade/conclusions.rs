//! What the simulated upgrades and the rollback mean for the operator.
//!
//! ## upgrade-unsafe
//!
//! The simulated upgrade lost more than 2 s of writes, or nodes did not start or sync, although the replicas came first. See
//! [upgrades](engines.md#upgrades).
//!
//! ## upgrade-order
//!
//! The upgrade is safe only with the replicas first. A replica often cannot load the snapshot of a newer master, and a
//! master that restarts without a failover can lose writes.
//!
//! ## no-rollback
//!
//! The way back to the old version is not safe, usually because it cannot read the newer files. Keep a backup that the old
//! version has written.
//!
//! ## upgrade-adds-bug
//!
//! The new version has [known bugs](../findings/README.md) that the old one lacks. Many need a rare operation or setting.
//! `redrill explain BUG` shows a run with each.

use redrill::internal::upgrade::{Differences, Order, Rollout};
use redrill_node::Bug;
use redrill_reports::diagnostics::{Code, Diagnostic, NextStep, Severity, codes};
use redrill_reports::document::Section;
use redrill_reports::text::{counted, grouped, short_time};
use redrill_sim::checkers::Invariant;
use redrill_sim::scenario::Scenario;
use redrill_sim::words::list;

pub(super) fn of_rollouts(
    [replicas_first, masters_first]: &[Rollout; 2],
    way_back: &Rollout,
) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    if !replicas_first.is_safe() {
        let mut problem = unsafe_way(
            Severity::Problem,
            codes::UPGRADE_UNSAFE,
            "The upgrade",
            replicas_first,
        );
        problem
            .cautions
            .extend((!masters_first.is_safe()).then(|| sentence(masters_first).into()));
        let step = if !replicas_first.not_started.is_empty() && !masters_first.is_safe() {
            format!(
                "Do not upgrade this cluster in place. Choose a version that reads the files of {}, or let a program copy \
                 the keys to a new cluster. redrill has not tried these",
                replicas_first.from
            )
        } else {
            "Before you upgrade, let `redrill rehearse` look for what makes restarts safe"
                .to_owned()
        };
        found.push(problem.next(NextStep::new(step)));
    } else if !masters_first.is_safe() {
        let warning = unsafe_way(
            Severity::Warning,
            codes::UPGRADE_ORDER,
            "Beginning with the masters",
            masters_first,
        );
        found.push(warning.next(NextStep::new(
            "Upgrade each replica, fail over to it, and then upgrade its old master",
        )));
    }
    if !way_back.is_safe() {
        let mut warning = unsafe_way(
            Severity::Warning,
            codes::NO_ROLLBACK,
            "A rollback",
            way_back,
        );
        if !way_back.not_started.is_empty() {
            warning = warning.next(NextStep::new(format!(
                "To be able to go back, keep a backup that {} has written. Another order does not make these files readable",
                way_back.to
            )));
        }
        found.push(warning);
    }
    found
}

fn unsafe_way(severity: Severity, code: Code, way: &str, rollout: &Rollout) -> Diagnostic {
    let title = if !rollout.not_started.is_empty() {
        format!(
            "{way} fails: {} cannot read the files of {}",
            rollout.to, rollout.from
        )
    } else if !rollout.not_synced.is_empty() {
        format!("{way} leaves replicas without data")
    } else if rollout.loses_too_much {
        format!("{way} loses writes")
    } else {
        format!("{way} may lose writes")
    };
    Diagnostic::new(severity, code, title)
        .nodes(rollout.not_started.iter().chain(&rollout.not_synced))
        .cautions([sentence(rollout)])
}

/// What happened while the nodes got another version.
fn sentence(rollout: &Rollout) -> String {
    let order = match rollout.order {
        Order::ReplicasFirst => "Replicas first",
        Order::MastersFirst => "Masters first",
    };
    if rollout.is_safe() && rollout.lost_acked_writes > 0 {
        return format!(
            "{order}: safe. The restarts and the kill of a master afterwards lose up to {}, as a normal failover can. That \
             kill stops a shard for up to {}.",
            counted(rollout.lost_acked_writes, "write"),
            short_time(rollout.coverage_gap_ms)
        );
    }
    if rollout.is_safe() {
        return format!(
            "{order}: safe. No write is lost in the restarts, or when a master is killed afterwards. That kill stops a shard \
             for up to {}.",
            short_time(rollout.coverage_gap_ms)
        );
    }
    let mut all = vec![format!("{order}: not safe.")];
    if rollout.lost_acked_writes > 0 {
        let lost = grouped(rollout.lost_acked_writes);
        let why = rollout.why_lost.as_ref().map(|why| format!(": {why}"));
        all.push(format!(
            "{lost} acknowledged writes were lost{}.",
            why.unwrap_or_default()
        ));
    }
    if !rollout.not_started.is_empty() {
        all.push(format!("{} did not start.", list(&rollout.not_started)));
    }
    if !rollout.not_synced.is_empty() {
        let whose = if rollout.not_synced.len() == 1 {
            "its"
        } else {
            "their"
        };
        all.push(format!(
            "{} could not load the snapshot of {whose} master.",
            list(&rollout.not_synced)
        ));
    }
    if rollout.lost_is_lower_bound {
        all.push("Some acknowledged writes could not be checked, and may be lost.".to_owned());
    }
    all.join(" ")
}

pub(super) fn safe_ways(rollouts: &[Rollout], way_back: &Rollout) -> Vec<Section> {
    let section = |title, ways: &[Rollout]| {
        Section::of_sentences(title, ways.iter().filter(|way| way.is_safe()).map(sentence))
    };
    vec![
        section("The upgrade", rollouts),
        section("Rollback", std::slice::from_ref(way_back)),
    ]
}

pub(super) fn of_servers(scenario: &Scenario, differences: &Differences) -> Vec<Diagnostic> {
    let unknown = scenario.unknown_servers.iter().map(|server| {
        Diagnostic::new(
            Severity::Warning,
            codes::UNKNOWN_SERVER,
            "Your servers may fail over differently",
        )
        .consequence(server.to_string())
    });
    let bugs = &differences.new_bugs;
    let title = format!(
        "The upgrade adds {}",
        counted(bugs.len() as u64, "known bug")
    );
    let added = (!bugs.is_empty()).then(|| {
        Diagnostic::new(Severity::Warning, codes::UPGRADE_ADDS_BUG, title)
            .evidence([format!("{}.", bugs.join(", "))])
            .details(described(bugs))
            .cautions(risk_to_data(bugs))
            .next(NextStep::new(
                "See whether they concern you: `redrill explain BUG`",
            ))
    });
    unknown.chain(added).collect()
}

fn risk_to_data(bugs: &[&str]) -> Option<String> {
    let risks_data = |name: &&str| {
        let broken = Bug::from_name(name)
            .into_iter()
            .flat_map(|bug| bug.breaks().split(", "));
        broken
            .filter_map(Invariant::from_name)
            .any(|invariant| [Invariant::D, Invariant::S, Invariant::W].contains(&invariant))
    };
    let names: Vec<_> = bugs.iter().copied().filter(risks_data).collect();
    (!names.is_empty()).then(|| format!("These can lose or hide keys: {}.", names.join(", ")))
}

/// With `details`, each bug has its sentence.
pub(super) fn fixes(differences: &Differences, details: bool) -> Section {
    let fixed = &differences.fixed_bugs;
    let mut sentences = Vec::new();
    if !fixed.is_empty() {
        sentences.push(format!(
            "Known bugs that the upgrade fixes: {}. `redrill explain BUG` shows one.",
            fixed.join(", ")
        ));
    }
    sentences.extend(described(fixed).filter(|_| details));
    let rules = differences.new_rules.len() + differences.old_rules.len();
    sentences.push(format!(
        "{rules} rules of the cluster protocol differ: see docs/reference/engines.md."
    ));
    Section::of_sentences("", sentences)
}

fn described(names: &[&str]) -> impl Iterator<Item = String> {
    let bugs = names.iter().filter_map(|name| Bug::from_name(name));
    bugs.map(|bug| format!("{}: {}", bug.name(), bug.words()))
}
