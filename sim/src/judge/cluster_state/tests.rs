use proptest::prelude::*;
use redrill_node::Config;

use super::*;

const M1: usize = 0;
const M2: usize = 1;
const R1: usize = 3;

/// Three masters with one replica each, and the defaults except for these directives.
fn cluster(directives: &[(&str, &str)]) -> State {
    let mut config = Config::default();
    for (name, value) in directives {
        config.set(name, value).unwrap();
    }
    let running = |name| config.get(name);
    let member = |node: usize| Member {
        process: Ok(Process::Runs),
        link: Ok(Link::Up),
        settings: Settings::read(running),
        storage: Storage::read(Ok(Files::Last), running, running("appendonly")),
        refusals: Ok(Vec::new()),
        ..Member::new(node.checked_sub(3).map_or(Role::Owner, Role::ReplicaOf))
    };
    State {
        members: (0..6).map(member).collect(),
        has_unowned_slots: Ok(false),
    }
}

#[test]
fn a_lost_master_stops_other_shards_only_with_full_coverage() {
    let with = |value| cluster(&[("cluster-require-full-coverage", value)]).without([M1]);
    assert_eq!(with("yes").writes(M2), Ok(Err(Stop::NoCoverage)));
    assert_eq!(with("no").writes(M2), Ok(Ok(())));
}

#[test]
fn a_lag_of_0_turns_min_replicas_off() {
    let with = |lag| {
        cluster(&[
            ("min-replicas-to-write", "1"),
            ("min-replicas-max-lag", lag),
        ])
    };
    assert_eq!(
        with("10").without([R1]).writes(M1),
        Ok(Err(Stop::TooFewReplicas))
    );
    assert_eq!(with("0").without([R1]).writes(M1), Ok(Ok(())));
}

#[test]
fn a_takeover_needs_a_quorum_and_a_replica() {
    let after = |lost: &[usize]| cluster(&[]).without(lost.to_vec()).takeover(M1).unwrap();
    assert_eq!(after(&[M1]), Ok(vec![R1]));
    assert_eq!(after(&[M1, R1]), Err(Obstacle::ReplicasLost));
    assert_eq!(
        after(&[M1, M2]),
        Err(Obstacle::NoQuorum(Quorum::of(3).without(2)))
    );
}

#[test]
fn files_in_a_pod_survive_its_process_only() {
    let mut state = cluster(&[("appendonly", "yes")]);
    state.members[M1].storage.files = Ok(Files::EndWith(Ending::Pod));
    assert_eq!(state.after_restart(M1, Ending::Process), Ok(None));
    assert_eq!(state.after_restart(M1, Ending::Pod), Ok(Some(Loss::Files)));
}

#[test]
fn a_snapshot_can_be_as_old_as_the_longest_save_point() {
    let age = |points| cluster(&[("save", points)]).members[M1].storage.unsaved_s();
    assert_eq!(age("300 100 3600 1 60 10000"), Ok(Some(3600)));
    assert_eq!(age(""), Ok(None));
}

/// Changes one fact of a member, or with `hides` makes it unknown.
fn change(member: &mut Member, fact: u8, hides: bool) {
    fn value<T>(value: T, hides: bool) -> Known<T> {
        if hides { Err(Missing::Info) } else { Ok(value) }
    }
    let for_us = Ok(3_600_000_000);
    match fact {
        0 => member.process = value(Process::Down, hides),
        1 => member.link = value(Link::Never, hides),
        2 => member.link = value(Link::Down { for_us }, hides),
        3 => member.settings.min_replicas = value(1, hides),
        4 => member.settings.max_lag_s = value(0, hides),
        5 => member.settings.validity_factor = value(0, hides),
        6 => member.settings.no_failover = value(true, hides),
        7 => member.settings.needs_full_coverage = value(false, hides),
        8 => member.refusals = value(vec![Refusal::FullMemory], hides),
        _ => member.storage.files = value(Files::EndWith(Ending::Process), hides),
    }
}

fn answers(state: &State) -> [Known<bool>; 4] {
    [
        state.writes(M1).map(|writes| writes.is_ok()),
        state.quorum().map(Quorum::is_met),
        state.without([M1]).takeover(M1).map(|heirs| heirs.is_ok()),
        state
            .after_restart(M1, Ending::Pod)
            .map(|loss| loss.is_none()),
    ]
}

fn facts() -> impl Strategy<Value = Vec<(usize, u8)>> {
    prop::collection::vec((0..4_usize, 0..10_u8), 0..12)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn a_missing_fact_can_make_an_answer_unknown_but_never_wrong(changed in facts(), hidden in facts()) {
        let mut state = cluster(&[("appendonly", "yes")]);
        for (node, fact) in changed {
            change(&mut state.members[node], fact, false);
        }
        let truth = answers(&state);
        for (node, fact) in hidden {
            change(&mut state.members[node], fact, true);
        }
        for (answer, truth) in answers(&state).into_iter().zip(truth) {
            prop_assert!(truth.is_ok() && (answer.is_err() || answer == truth));
        }
    }
}
