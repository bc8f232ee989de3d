//! What a push runs of a comparison that takes too long for it.

/// Each `nth` of a long comparison, or all of it with `LONG_TESTS`, as in `.ci/long`. `PROPTEST_RNG_SEED` chooses the sample.
pub fn sample<T>(all: impl IntoIterator<Item = T>, nth: usize) -> impl Iterator<Item = T> {
    let nth = std::env::var_os("LONG_TESTS").map_or(nth, |_| 1);
    let seed = std::env::var("PROPTEST_RNG_SEED").map_or(1, |it| it.parse().unwrap_or(1));
    all.into_iter().skip(seed % nth).step_by(nth)
}
