//! Random choices that depend only on a seed.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

/// What the choices are for. Each purpose has its own numbers, so a change of one leaves the others as they are.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Faults,
    Abilities,
    Changes,
}

pub(super) struct Dice(TestRunner);

impl Dice {
    pub(super) fn new(seed: u64, purpose: Purpose) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        bytes[8] = purpose as u8;
        let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
        Self(TestRunner::new_with_rng(Config::default(), rng))
    }

    pub(super) fn draw<T: Default + std::fmt::Debug>(
        &mut self,
        strategy: impl Strategy<Value = T>,
    ) -> T {
        // Only a filter could fail, and there is none.
        let tree = strategy.new_tree(&mut self.0);
        tree.map(|tree| tree.current()).unwrap_or_default()
    }

    pub(super) fn chance(&mut self, share: f64) -> bool {
        self.draw(0.0..1.0) < share
    }

    /// `None` if there is nothing to choose from.
    pub(super) fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        items.get(self.draw(0..items.len().max(1)))
    }

    /// One of some words, which are separated by spaces.
    pub(super) fn word(&mut self, words: &str) -> String {
        let words = Vec::from_iter(words.split(' '));
        self.pick(&words).copied().unwrap_or_default().to_owned()
    }
}
