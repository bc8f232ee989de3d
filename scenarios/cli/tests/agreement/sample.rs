//! The clusters that every test run has. Each is described, so that a change of the draws cannot replace it unnoticed.

use crate::case::{Case, Moment};
use crate::damage::{Damage, Length};
use crate::design::Build;
use crate::evidence::Evidence;
use crate::marks::Question;

const MIN_REPLICAS: (&str, &str) = ("min-replicas-to-write", "1");
const APPEND_ONLY: (&str, &str) = ("appendonly", "yes");

pub(crate) struct Example {
    pub(crate) what: &'static str,
    /// This command must answer this question, and not with "unknown".
    pub(crate) command: &'static str,
    pub(crate) question: Question,
    pub(crate) seed: u64,
    damage: Damage,
    evidence: Evidence,
    settings: &'static [(&'static str, &'static str)],
    fits: fn(&Case) -> bool,
}

/// A refused rehearsal, a replica that has just been cut off, an open slot with an unknown version, a drill that
/// begins with a replaced master, a replica that is out of sync beside a master without any, and one that is cut off with a
/// validity factor of 0.
pub(crate) const ONCE_WRONG: [u64; 6] = [
    930_014,
    930_076,
    700_788,
    208_230_587,
    208_230_982,
    208_230_017,
];

pub(crate) const EXAMPLES: [Example; 13] = [
    Example {
        what: "a master has no slots",
        seed: 930_159,
        command: "incident",
        question: Question::Page,
        damage: Damage::LinkDown(Length::BeyondValidity),
        evidence: Evidence::All,
        settings: &[
            MIN_REPLICAS,
            ("cluster-replica-no-failover", "yes"),
            ("save", "3600 1"),
        ],
        fits: |case| case.design.build == Build::MasterWithoutSlots,
    },
    Example {
        what: "a healthy cluster has the default settings",
        seed: 57,
        command: "rehearse",
        question: Question::Restart,
        damage: Damage::None,
        evidence: Evidence::All,
        settings: &[],
        fits: |case| is_plain(case) && case.tunes,
    },
    Example {
        what: "a master has never had a replica, and another has two",
        seed: 1250,
        command: "rehearse --expect",
        question: Question::Kill,
        damage: Damage::None,
        evidence: Evidence::All,
        settings: &[APPEND_ONLY],
        fits: |case| case.design.build == Build::Lopsided && !case.design.loses_files,
    },
    Example {
        what: "a master has restarted empty, and clients write",
        seed: 11,
        command: "incident",
        question: Question::Emptied,
        damage: Damage::RestartedMaster,
        evidence: Evidence::ListsAndInfo,
        settings: &[],
        fits: is_plain,
    },
    Example {
        what: "--cluster check warns of an open slot",
        seed: 2005,
        command: "incident",
        question: Question::OpenSlot,
        damage: Damage::OpenSlot,
        evidence: Evidence::ClusterCheck,
        settings: &[],
        fits: is_plain,
    },
    Example {
        what: "min-replicas-to-write stops writes, because the only replica has no link",
        seed: 1717,
        command: "incident",
        question: Question::Writes,
        damage: Damage::LinkDown(Length::BeyondValidity),
        evidence: Evidence::ListsInfoAndConf,
        settings: &[MIN_REPLICAS],
        fits: is_plain,
    },
    Example {
        what: "min-replicas-max-lag 0 turns that off",
        seed: 11_538,
        command: "incident",
        question: Question::Writes,
        damage: Damage::DeadReplica,
        evidence: Evidence::All,
        settings: &[MIN_REPLICAS, ("min-replicas-max-lag", "0")],
        fits: is_plain,
    },
    Example {
        what: "a master has just died, and the data of its replica are too old",
        seed: 3420,
        command: "incident",
        question: Question::Waiting,
        damage: Damage::DeadMasterAfterLinkDown(Length::BeyondValidity),
        evidence: Evidence::All,
        settings: &[],
        fits: |case| is_plain(case) && case.moment == Moment::WithinTimeout,
    },
    Example {
        what: "the list of a replica has an old `fail?` for its master",
        seed: 112_374,
        command: "rehearse",
        question: Question::Promotion,
        damage: Damage::ReplicaApartFromMaster,
        evidence: Evidence::OneListAndConf,
        settings: &[APPEND_ONLY],
        fits: |case| {
            is_plain(case)
                && case.always_rehearses
                && case.witness == case.design.built(0).replicas[0]
        },
    },
    Example {
        what: "a master is cut off, and has been replaced",
        seed: 236,
        command: "incident",
        question: Question::Writes,
        damage: Damage::CutOffMaster,
        evidence: Evidence::All,
        settings: &[],
        fits: |case| is_plain(case) && case.moment == Moment::Settled,
    },
    Example {
        what: "the memory of a master is full",
        seed: 2367,
        command: "check DRILL",
        question: Question::SameVerdict,
        damage: Damage::FullMemory,
        evidence: Evidence::All,
        settings: &[("maxmemory", "8mb")],
        fits: is_plain,
    },
    Example {
        what: "two of three masters are dead",
        seed: 191,
        command: "incident",
        question: Question::Quorum,
        damage: Damage::TwoDeadMasters,
        evidence: Evidence::All,
        settings: &[],
        fits: is_plain,
    },
    Example {
        what: "a probe restarts a node that loses its files",
        seed: 8736,
        command: "tune",
        question: Question::Probe,
        damage: Damage::None,
        evidence: Evidence::All,
        settings: &[APPEND_ONLY],
        fits: |case| {
            case.design.build == Build::Formed && case.design.loses_files && case.has_probe()
        },
    },
];

fn is_plain(case: &Case) -> bool {
    case.design.build != Build::Lopsided && !case.design.loses_files
}

impl Example {
    fn is_drawn_by(&self, seed: u64) -> bool {
        let case = Case::draw(seed);
        let design = &case.design;
        let in_shards = design.node_count - usize::from(design.build == Build::MasterWithoutSlots);
        let is_small = design.shards.len() == 3 && in_shards == 6 && design.timeout_ms <= 2000;
        is_small
            && case.damage == self.damage
            && case.evidence == self.evidence
            && design.settings == self.settings
            && (self.fits)(&case)
    }
}

#[test]
fn each_seed_of_the_sample_draws_its_cluster() {
    let mut advice = String::new();
    for example in EXAMPLES
        .iter()
        .filter(|example| !example.is_drawn_by(example.seed))
    {
        let seed = (0..2_000_000).find(|seed| example.is_drawn_by(*seed));
        advice += &format!("\n{}: {seed:?}", example.what);
    }
    assert!(
        advice.is_empty(),
        "these examples need another seed:{advice}"
    );
}
