//! ## missing-masterauth
//!
//! The nodes want a password, but a replica has none to log in to its master. The cluster bus needs no password, so the
//! cluster looks healthy although the replica has no data. Set `masterauth` on the masters too: each becomes a replica
//! after a failover.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};

use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule, with_condition};
use crate::diagnosis::phrases::{some_of, warning, with_commas};
use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::Imported;
use redrill::drill::Condition;

pub(crate) const RULE: DamageRule = DamageRule {
    code: codes::MISSING_MASTERAUTH,
    find: damage,
    of_several: "cannot sync, because they lack masterauth",
    remedy: "Set masterauth on all nodes",
};

fn damage<'a>(cluster: &Cluster<'a>) -> Vec<Damage<'a>> {
    let fact = "has no data, because requirepass is set without masterauth";
    let mut found = with_condition(cluster, &[(Condition::NoMasterauth, fact)]);
    let nodes = cluster.without_password.clone();
    if !nodes.is_empty() {
        let sentence = sentence!(
            "After a failover, {} cannot sync again: masterauth is missing or wrong there",
            Sentence::nodes(&nodes)
        );
        found.push(Damage { nodes, sentence });
    }
    found
}

pub(crate) fn in_settings(imported: &Imported<'_>) -> Option<Diagnostic> {
    let nodes = imported.nodes.iter();
    let refused = nodes.filter(|named| named.condition == Some(Condition::NoMasterauth));
    let names: Vec<_> = refused.map(|named| named.name.as_str()).collect();
    let evidence = sentence!(
        "So these replicas cannot log in to their masters, and have no data: {}.",
        with_commas(&names)
    );
    let mut missing = warning(
        codes::MISSING_MASTERAUTH,
        "requirepass is set, and masterauth is not",
    )
    .nodes(names)
    .evidence([evidence]);
    if imported.known.asked.is_none() {
        missing = missing.consequence(
            "If the servers get masterauth elsewhere, give the output of INFO to --config.",
        );
    }
    (!missing.nodes.is_empty()).then_some(missing)
}

pub(crate) fn replicas_without_login(settings: &ChosenSettings<'_>) -> Option<Diagnostic> {
    let replicas = settings
        .imported
        .nodes
        .iter()
        .filter(|named| named.master.is_some() && named.condition.is_none());
    let names: Vec<_> = replicas
        .filter(|named| settings.is_locked_out(named))
        .map(|named| named.name.as_str())
        .collect();
    let title = sentence!(
        "These replicas lack the right masterauth: {}",
        with_commas(&names)
    );
    (!names.is_empty()).then(|| {
        warning(codes::MISSING_MASTERAUTH, title)
            .nodes(names)
            .consequence(
                "They cannot sync again once their connection ends, which \
                     the drill does not simulate.",
            )
            .next(NextStep::new("Set masterauth on all nodes"))
    })
}

/// redrill never asks a server for its passwords, so it can only suspect this.
pub(crate) fn suspected(imported: &Imported<'_>) -> Option<Diagnostic> {
    let lacking = imported.names_if(|named| named.condition == Some(Condition::Empty))?;
    let title = sentence!(
        "Suspect: the right masterauth is missing on {}",
        some_of(&lacking)
    );
    let diagnostic = warning(codes::MISSING_MASTERAUTH, title)
        .nodes(lacking)
        .next(NextStep::new(
            "Compare CONFIG GET masterauth there with the password of the masters",
        ));
    (!imported.known.possible_login_failures().is_empty()).then_some(diagnostic)
}
