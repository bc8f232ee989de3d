//! What a push runs of a comparison that takes too long for it.

/// The size of a long comparison: `long` with `LONG_TESTS`, as in `.ci/long`.
pub fn short_or_long<T>(short: T, long: T) -> T {
    std::env::var_os("LONG_TESTS").map_or(short, |_| long)
}

/// Each `nth` of a long comparison, or all of it with `LONG_TESTS`. `PROPTEST_RNG_SEED` chooses the sample.
pub fn sample<T>(all: impl IntoIterator<Item = T>, nth: usize) -> impl Iterator<Item = T> {
    let nth = short_or_long(nth, 1);
    let seed = std::env::var("PROPTEST_RNG_SEED").map_or(1, |it| it.parse().unwrap_or(1));
    all.into_iter().skip(seed % nth).step_by(nth)
}
