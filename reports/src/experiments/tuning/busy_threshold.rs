//! The `busy-reply-threshold` that goes with a new node-timeout.
//!
//! A master that runs a script is silent until that threshold. If it is replaced meanwhile, the writes of the script are
//! lost (`docs/findings/slow-script.md`). So all advice that sets a node-timeout gets its threshold from here.

use redrill_node::{Config, Engine};

pub const BUSY_THRESHOLD: &str = "busy-reply-threshold";

/// Its name in Redis 6.2.
const OLD_NAME: &str = "lua-time-limit";

const DEFAULT_MS: u64 = 5000;

/// The default node-timeout is so many default thresholds.
const USUAL_FACTOR: u64 = 3;
const LEAST_FACTOR: u64 = 2;

/// Why the threshold changes, and what that costs.
pub const BUSY_REASON: &str = "Without the lower threshold, a slow script can get its master replaced and lose writes. \
                               With it, other clients get BUSY sooner during such a script.";

#[derive(Clone, Copy, Debug)]
pub struct NewTimeout {
    pub new_ms: u64,
    /// Today's, where 0 means never. Like the simulation, we take an unknown one for the default.
    pub threshold_ms: Option<u64>,
}

impl NewTimeout {
    /// `None` if today's threshold can stay.
    #[must_use]
    pub fn busy_threshold_ms(self) -> Option<u64> {
        let threshold_ms = self.threshold_ms.unwrap_or(DEFAULT_MS);
        if (1..=self.new_ms / LEAST_FACTOR).contains(&threshold_ms) {
            return None;
        }
        let exact_ms = (self.new_ms / USUAL_FACTOR).max(1);
        Some(exact_ms - exact_ms % 10_u64.pow(exact_ms.ilog10()))
    }
}

/// Whether it is one of the names of the threshold.
pub(crate) fn is_busy_threshold(name: &str) -> bool {
    Config::directive(name).is_some_and(|directive| directive.name == BUSY_THRESHOLD)
}

/// `engine` is as in saved results. A real server has its patch number there too.
pub(crate) fn set_busy_threshold(engine: &str, threshold_ms: u64) -> String {
    let name = if engine.starts_with(Engine::Redis62.name()) {
        OLD_NAME
    } else {
        BUSY_THRESHOLD
    };
    format!("CONFIG SET {name} {threshold_ms}")
}

/// For a node-timeout that stays.
pub(crate) fn lower_threshold(engine: &str, threshold_ms: u64) -> String {
    format!(
        "But on every node: {}, and the same in its redis.conf. {BUSY_REASON}",
        set_busy_threshold(engine, threshold_ms)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_new_threshold_is_lower_than_the_old_one_and_safe(
            new_ms in 2..100_000_u64,
            threshold_ms in proptest::option::of(1..100_000_u64),
        ) {
            let before_ms = threshold_ms.unwrap_or(DEFAULT_MS);
            let set_ms = NewTimeout { new_ms, threshold_ms }.busy_threshold_ms();
            assert!(set_ms.is_none_or(|set_ms| set_ms < before_ms));
            assert!(set_ms.unwrap_or(before_ms) * 2 <= new_ms);
        }
    }
}
