//! All that a seed decides.

use redrill_testing::Dice;

use crate::damage::{self, Damage};
use crate::design::{Design, run, step};
use crate::evidence::Evidence;

/// The keys from before the damage have this after their hash tag.
pub(crate) const OLD: &str = "old";
const OLD_KEYS_PER_SHARD: usize = 200;

/// It kills a paused master and starts it again within three seconds.
pub(crate) const SUPERVISOR: &str = "
[supervisor]
grace-period = '100ms'
liveness = { check = 'answer', initial-delay = '1s', period = '200ms', timeout = '200ms', failures = 1 }
";

/// When the operator looks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Moment {
    WithinTimeout,
    AroundElection,
    Settled,
}

#[derive(Debug)]
pub(crate) struct Case {
    pub(crate) seed: u64,
    pub(crate) design: Design,
    pub(crate) damage: Damage,
    pub(crate) moment: Moment,
    pub(crate) looks_at_ms: u64,
    pub(crate) evidence: Evidence,
    /// The operator asks the first member that runs, from this one on.
    pub(crate) witness: usize,
    /// Whether `rehearse` runs even if that is slow: with unknown facts, or for a cluster that is down.
    pub(crate) always_rehearses: bool,
    pub(crate) tunes: bool,
}

impl Case {
    pub(crate) fn draw(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let design = Design::draw(&mut dice);
        let damage = Damage::draw(&mut dice, &design);
        let moment = dice.pick(&[
            Moment::WithinTimeout,
            Moment::AroundElection,
            Moment::Settled,
            Moment::Settled,
        ]);
        let timeout_ms = design.timeout_ms;
        let delay_ms = match moment {
            Moment::WithinTimeout => timeout_ms / 2,
            Moment::AroundElection => timeout_ms * 5 / 4 + dice.below(1000) as u64,
            Moment::Settled => 3 * timeout_ms + 12_000 + dice.below(10_000) as u64,
        };
        let evidence = Evidence::draw(&mut dice);
        Self {
            seed,
            damage,
            moment,
            looks_at_ms: damage.steps(&design).end_ms + delay_ms,
            evidence,
            witness: dice.below(design.node_count),
            always_rehearses: dice.one_in(5) && timeout_ms <= 2000,
            // It takes assumed values for unknown ones, so it can be judged only with all evidence.
            tunes: dice.one_in(2) && evidence == Evidence::All,
            design,
        }
    }

    /// Whether we also ask what happens under [`SUPERVISOR`]. It would start the dead nodes of a damaged cluster.
    pub(crate) fn has_probe(&self) -> bool {
        self.tunes && self.damage == Damage::None
    }

    /// It has no `engine`, because real servers bring their own.
    pub(crate) fn drill(&self) -> String {
        let mut text = format!("duration = '1h'\n{}", self.design.tables());
        for index in 0..self.design.shards.len() {
            let shard = self.design.built(index);
            let write = damage::write_keys(&format!("{}{OLD}", shard.tag), OLD_KEYS_PER_SHARD);
            text += &step(damage::BEGINS_MS - 5000, &run(shard.master, &write));
        }
        text + &self.damage.steps(&self.design).text
    }
}
