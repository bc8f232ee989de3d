//! Warns about a first step after which the layout alone allows no failover.
//!
//! Only the roles at the start are known without a run, so later steps get no warning. What a cluster does about a
//! failure, such as moving a replica, is for a run to show.

use std::collections::BTreeSet;

use redrill_sim::fault::Effect;
use redrill_sim::judge::cluster_state::{self, Quorum, State};
use redrill_sim::rng::{Purpose, Streams};
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::{Scenario, Selector, Step, StepExpectation, Trigger};
use redrill_sim::select::Roles;
use redrill_sim::words::list;

use super::diagnostic::Draft;
use super::source::Span;
use super::units::duration_text;

/// Why no replica can replace a master.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Obstacle {
    /// Index of the step.
    pub(super) step: usize,
    sentence: String,
    /// The rule of the protocol that prevents the failover.
    rule: String,
    label: &'static str,
}

impl Obstacle {
    pub(super) fn warning(&self, span: Span) -> Draft {
        let help = format!(
            "{}. If the drill is meant to show this, write expect = \"no-failover\"",
            self.rule
        );
        Draft::warning(Bearing::Judged, &self.sentence, span, self.label).help(help)
    }
}

/// States that the loss of some masters leaves no majority.
pub fn no_majority_text(voters: usize, lost: usize) -> String {
    match (voters, lost) {
        (1, _) => "with 1 master, nobody is left to vote for a replica".to_owned(),
        (_, 1) => format!("with {voters} masters, losing one leaves no majority"),
        _ => format!("with {voters} masters, losing {lost} leaves no majority"),
    }
}

/// Whether the layout allows any automatic failover.
pub(super) fn allows_failovers(scenario: &Scenario) -> bool {
    let voters = scenario.cluster.masters().count();
    Quorum::of(voters).allows_failovers()
        && scenario
            .cluster
            .nodes
            .iter()
            .any(|it| it.replica_of.is_some())
}

/// The obstacle to the failover after the first step, unless the drill expects none.
pub(super) fn obstacle(scenario: &Scenario) -> Option<Obstacle> {
    let (index, step) = first_step(scenario)?;
    let timeout_us = scenario.config.node_timeout_us();
    let brief_us = step.length_us().filter(|it| *it < timeout_us);
    let (sentence, rule) = match (step.expectation, brief_us) {
        (Some(StepExpectation::NoFailover | StepExpectation::Any), _) | (None, Some(_)) => {
            return None;
        }
        (Some(StepExpectation::Failover), Some(lasts_us)) => {
            // A node that loads its data, or meets a further fault, can stay away for longer.
            let loads_data =
                scenario.cold_bytes > 0 && matches!(step.action.effect(), Effect::Ends(_));
            let is_alone =
                first_failure(scenario).is_none_or(|failure| failure.alone_us == lasts_us);
            victims(scenario, step)
                .first()
                .filter(|_| is_alone && !loads_data)?;
            let [lasts, timeout] = [lasts_us, timeout_us].map(|it| duration_text(it as f64));
            let sentence = format!(
                "the fault ends after {lasts}, before the cluster-node-timeout of {timeout} has passed"
            );
            (sentence, "no node is suspected before that".to_owned())
        }
        (_, None) => {
            let state = State::at_start(scenario);
            let each = victims(scenario, step)
                .into_iter()
                .map(|lost| of_lost(scenario, &state.without(lost)));
            each.collect::<Option<Vec<_>>>()?.into_iter().next()?
        }
    };
    // A master that is back can still be marked FAIL, and TCP may need longer to recover than the fault lasted.
    let label = match (step.length_us(), brief_us) {
        (None, _) => "no failover is possible",
        (Some(_), None) => "no failover is possible while it lasts",
        (Some(_), Some(_)) => "too short to count as a failure",
    };
    Some(Obstacle {
        label,
        step: index,
        sentence,
        rule,
    })
}

/// The first step takes a master away.
pub(super) struct FirstFailure {
    /// For how long nothing else happens, and the master stays away.
    pub(super) alone_us: u64,
    /// Whether its process ends or pauses. A master that is only cut off serves for a while.
    pub(super) stops_writes: bool,
}

pub(super) fn first_failure(scenario: &Scenario) -> Option<FirstFailure> {
    let (index, step) = first_step(scenario)?;
    let Trigger::At { at_us, jitter_us } = step.trigger else {
        return None;
    };
    let mut next_us = scenario.duration_us;
    for (_, other) in scenario
        .steps
        .iter()
        .enumerate()
        .filter(|(other, _)| *other != index)
    {
        let Trigger::At { at_us, .. } = other.trigger else {
            return None;
        };
        next_us = next_us.min(at_us);
    }
    let has_master = |lost: &BTreeSet<usize>| {
        scenario
            .cluster
            .masters()
            .any(|master| lost.contains(&master))
    };
    let victims = victims(scenario, step);
    (!step.while_forming && !victims.is_empty() && victims.iter().all(has_master)).then(|| {
        FirstFailure {
            alone_us: next_us
                .saturating_sub(at_us + jitter_us)
                .min(step.length_us().unwrap_or(u64::MAX)),
            stops_writes: !matches!(step.action.effect(), Effect::Separates { .. }),
        }
    })
}

/// The step that meets the cluster as the drill describes it. An operator or a restart may change the rest of the story,
/// and the weather may have changed the roles before.
fn first_step(scenario: &Scenario) -> Option<(usize, &Step)> {
    let at_us = |step: &Step| match step.trigger {
        Trigger::At { at_us, .. } => Some(at_us),
        Trigger::After { .. } | Trigger::Then { .. } | Trigger::Before | Trigger::Repair { .. } => {
            None
        }
    };
    let steps = || scenario.steps.iter().enumerate();
    let timed = steps().filter_map(|(index, step)| Some((at_us(step)?, index, step)));
    let (_, index, step) = timed.min_by_key(|it| (it.0, it.1))?;
    let is_helped = scenario
        .actions()
        .any(|it| it.is_task() && !it.is_waiting())
        || !scenario.deployment.supervisors.is_empty();
    let is_damaged = steps().any(|it| it.1.trigger == Trigger::Before && !it.1.action.is_waiting());
    (!is_helped && !is_damaged && scenario.weather.is_calm()).then_some((index, step))
}

/// The sets of nodes that a step can take away: one, or one for each node that chance can pick.
fn victims(scenario: &Scenario, step: &Step) -> Vec<BTreeSet<usize>> {
    let selector = match step.action.effect() {
        Effect::Ends(target) | Effect::Pauses(target) => target,
        Effect::Separates {
            mut groups,
            port: None,
        } if groups.last() == Some(&vec![Selector::Rest]) && groups.len() == 2 => {
            Selector::Union(groups.swap_remove(0))
        }
        Effect::Separates { .. }
        | Effect::Starts(_)
        | Effect::DelaysDisk { .. }
        | Effect::HarmsLinks { .. }
        | Effect::Operates { .. }
        | Effect::Disturbs => return Vec::new(),
    };
    let ids = Vec::from_iter((0..scenario.cluster.nodes.len()).map(id));
    let roles = Roles::initial(scenario, &ids);
    let nodes = |selector: &Selector| {
        let found = selector.resolve(
            scenario,
            &roles,
            &mut Streams::new(0).stream(Purpose::StepTarget, 0),
        );
        BTreeSet::from_iter(found.nodes.into_iter().map(usize::from))
    };
    if let Selector::One(among) = &selector
        && !among.is_random(false)
    {
        return nodes(among).into_iter().map(|it| [it].into()).collect();
    }
    Vec::from_iter((!selector.is_random(false)).then(|| nodes(&selector)))
}

/// Any id will do, if each node has another one.
fn id(node: usize) -> redrill_node::NodeId {
    let mut id = [0; 20];
    id[..8].copy_from_slice(&(node as u64).to_be_bytes());
    redrill_node::NodeId(id)
}

/// The sentence and the rule. A majority that is cut off is no obstacle: it is the others who are lost.
fn of_lost(scenario: &Scenario, state: &State) -> Option<(String, String)> {
    let is_cut = scenario
        .steps
        .iter()
        .any(|step| matches!(step.action.effect(), Effect::Separates { .. }));
    let lost = Quorum::among(state.owners(), |master| state.members[master].is_lost());
    if is_cut && lost.is_met() && lost.voters > 1 {
        return None;
    }
    let (master, obstacle) = state
        .lost_owners()
        .find_map(|master| Some((master, state.takeover(master).ok()?.err()?)))?;
    let name_of = |node: usize| &scenario.cluster.nodes[node].name;
    let replicas: Vec<_> = state.replicas_of(master).map(name_of).collect();
    let name = name_of(master);
    let sentence = match (obstacle, &replicas[..]) {
        (cluster_state::Obstacle::NoQuorum(_) | cluster_state::Obstacle::VotesRefused, _) => {
            let rule = "a failover needs the votes of more than half of the masters with slots";
            return Some((
                no_majority_text(lost.voters, lost.reachable),
                rule.to_owned(),
            ));
        }
        (cluster_state::Obstacle::NoReplica, _) => {
            format!("{name} has no replica that could replace it")
        }
        (cluster_state::Obstacle::ReplicasLost, [only]) => {
            format!("{name} is lost together with its only replica {only}")
        }
        (cluster_state::Obstacle::ReplicasLost, all) => format!(
            "{name} is lost together with all its replicas ({})",
            list(all)
        ),
        // In a healthy cluster, nothing else bars a replica.
        (cluster_state::Obstacle::ReplicasUnfit(unfit), _) => format!(
            "{} cannot replace {name}: cluster-replica-no-failover forbids it",
            name_of(unfit.first()?.0)
        ),
    };
    Some((
        sentence,
        "only a replica of a master can take its place".to_owned(),
    ))
}

#[cfg(test)]
mod tests {
    /// The warning about a drill with this `[cluster]` and these steps, each as its time and its keys.
    fn found(cluster: &str, steps: &[&str]) -> Option<String> {
        let steps = steps.iter().filter_map(|it| it.split_once(' '));
        let steps = steps
            .map(|(at, keys)| format!("[[step]]\nat = '{at}'\n{}\n", keys.replace("; ", "\n")));
        let text = format!("[cluster]\n{cluster}\n{}", String::from_iter(steps));
        let drill = crate::drill::parse("drill.toml", "drill", &text, &[]).unwrap();
        super::obstacle(&drill.scenario).map(|it| it.sentence)
    }

    #[test]
    fn too_few_masters_cannot_elect() {
        let two = Some("with 2 masters, losing one leaves no majority".to_owned());
        for step in [
            "crash = 'm1'",
            "crash = 'one:masters'",
            "cut = 'm2'",
            "stall = 'm2'; for = '20s'",
        ] {
            assert_eq!(
                found("masters = 2", &[&format!("10s {step}")]),
                two,
                "{step}"
            );
        }
        let three = found("masters = 5", &["10s crash = 'm1,m2,m3'"]);
        assert_eq!(
            three.unwrap(),
            "with 5 masters, losing 3 leaves no majority"
        );
        assert_eq!(found("masters = 5", &["10s crash = 'm1,m2'"]), None);
        assert_eq!(found("masters = 5", &["10s cut = 'm1,m2,m3,r4,r5'"]), None);
    }

    #[test]
    fn somebody_must_be_left_to_replace_a_master() {
        let together = found("masters = 5", &["10s crash = 'm1,m2,r2'"]);
        assert_eq!(
            together.unwrap(),
            "m2 is lost together with its only replica r2"
        );
        let alone = found("replicas-per-master = 0", &["10s crash = 'm3'"]);
        assert_eq!(alone.unwrap(), "m3 has no replica that could replace it");
        let forbidden = found(
            "[config.r1]\ncluster-replica-no-failover = 'yes'",
            &["10s crash = 'm1'"],
        );
        assert_eq!(
            forbidden.unwrap(),
            "r1 cannot replace m1: cluster-replica-no-failover forbids it"
        );
    }

    #[test]
    fn a_short_fault_matters_only_if_a_failover_is_expected() {
        assert_eq!(
            found("masters = 2", &["10s crash = 'm1'; restart-after = '2s'"]),
            None
        );
        let short = found(
            "",
            &["10s crash = 'm1'; restart-after = '2s'; expect = 'failover'"],
        );
        assert!(short.unwrap().starts_with("the fault ends after 2 s"));
    }

    #[test]
    fn nothing_is_said_about_what_depends_on_the_course_of_a_run() {
        assert_eq!(
            found("masters = 2", &["10s crash = 'm1'; expect = 'no-failover'"]),
            None
        );
        assert_eq!(found("", &["10s crash = 'r1'", "60s crash = 'm1'"]), None);
        assert_eq!(
            found(
                "masters = 2",
                &[
                    "10s crash = 'm1'",
                    "20s run = 'CLUSTER FAILOVER TAKEOVER'; on = 'r1'"
                ]
            ),
            None
        );
        assert_eq!(found("masters = 2", &["10s crash = 'one'"]), None);
    }
}
