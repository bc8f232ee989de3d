//! Generates drills.
//!
//! The parts are drawn independently, and many exclude each other. Instead of repeating those rules here, we drop each
//! part that would make the drill invalid. `vocabulary` checks that no key is always dropped.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::{collection, option};
use redrill_node::Engine;

use crate::actions::{
    MASTER_FAULTS, OPERATOR_STEPS, OTHER_FAULTS, OTHER_WEATHER, POD_STEPS, PREPARATIONS, TRIGGERS,
    WEATHER,
};
use crate::case::{Case, Step, When};
use crate::relations;
use crate::run::try_parse;
use crate::settings::{
    CLIENTS, COMMON, LIMITS, NODE_KEYS, RARE, SUPERVISED, SUPERVISORS, each_value,
};

const RATES: &[&str] = &[
    "every = '9s'",
    "rate = '6/min'",
    "every = 'exponential(12s)'",
];

fn actions() -> impl Strategy<Value = (&'static str, When)> {
    let of_steps = || {
        prop_oneof![
            8 => select(MASTER_FAULTS),
            8 => select(OTHER_FAULTS),
            5 => select(OPERATOR_STEPS),
            1 => select(POD_STEPS),
        ]
    };
    let tables: Vec<_> = WEATHER
        .iter()
        .map(|(table, _)| table)
        .chain(OTHER_WEATHER)
        .copied()
        .collect();
    let rates = || select(RATES).prop_map(|rate| When::Weather(rate.to_owned()));
    let triggers = prop_oneof![6 => Just("at = $AT"), 1 => select(TRIGGERS)];
    prop_oneof![
        6 => (of_steps(), triggers.prop_map(|trigger| When::Step(trigger.to_owned()))),
        1 => (of_steps(), rates()),
        1 => (select(tables), rates()),
    ]
}

prop_compose! {
    fn steps()(
        (action, when) in actions(),
        pauses_ms in prop_oneof![4 => Just(Vec::new()), 1 => collection::vec(200..3000_u32, 1..4)],
        expect in option::weighted(0.3, select(&["failover", "no-failover", "any"][..])),
        shard in select(&[1, 1, 1, 2, 3][..]),
        length_ms in option::weighted(0.85, (3..60_u32).prop_map(|tenths| tenths * 100)),
        delay_ms in (0..60_u32).prop_map(|tenths| tenths * 100),
    ) -> Step {
        Step { action, when, shard, delay_ms, length_ms, pauses_ms, expect }
    }
}

prop_compose! {
    fn settings()(
        common in subsequence(each_value(COMMON), 0..=3),
        rare in subsequence(each_value(RARE), 0..=2),
        clients in option::weighted(0.6, select(CLIENTS)),
        engine in option::weighted(0.8, select(Engine::ALL).prop_map(Engine::name)),
    ) -> Vec<String> {
        let clients = clients.map(|clients| format!("workload.clients = {clients}"));
        let engine = engine.map(|engine| format!("engine = '{engine}'"));
        engine.into_iter().chain(clients).chain(common).chain(rare).collect()
    }
}

prop_compose! {
    fn shapes(seed: u64, server: Option<String>)(
        relation in relations::relations(),
        masters in option::weighted(0.6, 3..=5_u32),
        replicas in option::weighted(0.5, select(&[1, 2, 2, 0][..])),
        zones in option::weighted(0.7, 1..=3_usize),
        node_keys in option::weighted(0.1, select(each_value(NODE_KEYS))),
        timeout_ms in option::weighted(0.88, select(&[1000, 2000, 600, 2000, 5000][..])),
        tail_ms in option::weighted(0.85, prop_oneof![3 => 7000..12_000_u32, 1 => 50..4000_u32]),
    ) -> Case {
        let server = server.clone();
        Case { seed, server, masters, replicas, zones, node_keys, timeout_ms, tail_ms, relation, ..Case::default() }
    }
}

prop_compose! {
    pub(crate) fn cases(seed: u64, server: Option<String>)(
        mut case in shapes(seed, server),
        mut settings in settings(),
        supervisor in option::weighted(0.12, select(SUPERVISORS)),
        supervised in subsequence(each_value(SUPERVISED), 0..=5),
        preparation in option::weighted(0.1, select(PREPARATIONS)),
        limits in subsequence(each_value(LIMITS), 0..=3),
        steps in collection::vec(steps(), 1..=3),
    ) -> Case {
        let node_keys = case.node_keys.take();
        case.try_to(|case| case.node_keys = node_keys);
        let needs_pods = steps.iter().any(|step| POD_STEPS.contains(&step.action));
        if let Some(supervisor) = needs_pods.then_some(SUPERVISORS[0]).or(supervisor) {
            settings.push("cluster.hosts = { w1 = 'a', w2 = 'a', w3 = 'a' }".to_owned());
            settings.push(supervisor.to_owned());
            settings.extend(supervised);
        }
        for setting in settings {
            case.try_to(|case| case.settings.push(setting));
        }
        for step in steps {
            let plain = Step { action: MASTER_FAULTS[0], when: When::Step("at = $AT".to_owned()), ..step.clone() };
            if !case.try_to(|case| case.steps.push(step)) {
                case.steps.push(plain);
            }
        }
        case.try_to(|case| case.preparation = preparation);
        for limit in limits {
            case.try_to(|case| case.limits.push(limit));
        }
        case
    }
}

impl Case {
    /// Makes a change if the drill stays valid.
    pub(crate) fn try_to(&mut self, change: impl FnOnce(&mut Self)) -> bool {
        let mut changed = self.clone();
        change(&mut changed);
        let text = changed.to_string();
        let is_valid = text == self.to_string() || try_parse(&changed, &text).is_ok();
        if is_valid {
            *self = changed;
        }
        is_valid
    }
}
