//! From elements to registers, and from registers to a number of elements.
//!
//! Real replicas repeat `PFADD`, so hash and estimator have to be exactly those of upstream.

const INDEX_BITS: usize = 14;
pub(super) const REGISTERS: usize = 1 << INDEX_BITS;

/// The bits of a hash that do not choose the register.
const RANK_BITS: usize = 64 - INDEX_BITS;

const SEED: u64 = 0xadc8_3b19;

/// The register of an element, and the position of the first set bit in the rest of its hash.
pub(super) fn register_of(element: &[u8]) -> (usize, u8) {
    let hash = murmur_64a(element);
    let rank = (hash >> INDEX_BITS | 1 << RANK_BITS).trailing_zeros() + 1;
    (hash as usize % REGISTERS, rank as u8)
}

/// Austin Appleby's MurmurHash64A.
fn murmur_64a(bytes: &[u8]) -> u64 {
    let multiply = |value: u64| value.wrapping_mul(0xc6a4_a793_5bd1_e995);
    let fold = |value: u64| value ^ value >> 47;
    let mut hash = SEED ^ multiply(bytes.len() as u64);
    for chunk in bytes.chunks(8) {
        let word = chunk
            .iter()
            .rfold(0, |word, &byte| word << 8 | u64::from(byte));
        let mixed = if chunk.len() == 8 {
            multiply(fold(multiply(word)))
        } else {
            word
        };
        hash = multiply(hash ^ mixed);
    }
    fold(multiply(fold(hash)))
}

/// Otmar Ertl's improved estimator (`hllCount`). `sigma` corrects for empty registers, `tau` for full ones.
pub(super) fn cardinality(registers: &[u8]) -> i64 {
    const ALPHA: f64 = std::f64::consts::LOG2_E / 2.0;
    let all = REGISTERS as f64;
    let mut counts = [0.0; 64];
    for &rank in registers {
        counts[usize::from(rank)] += 1.0;
    }
    let full = all * tau((all - counts[RANK_BITS + 1]) / all);
    let sum = counts[1..=RANK_BITS]
        .iter()
        .rfold(full, |sum, count| (sum + count) / 2.0);
    (ALPHA * all * all / (sum + all * sigma(counts[0] / all))).round() as i64
}

fn sigma(share: f64) -> f64 {
    series(share, (share * share, 1.0), |(power, weight)| {
        (power * weight, (power * power, weight * 2.0))
    })
}

fn tau(share: f64) -> f64 {
    let sum = series(1.0 - share, (share.sqrt(), 0.5), |(root, weight)| {
        (-(1.0 - root).powi(2) * weight, (root.sqrt(), weight / 2.0))
    });
    sum / 3.0
}

/// Adds terms until the sum stays the same. `step` returns a term and the state for the next one.
fn series<S>(mut sum: f64, mut state: S, step: impl Fn(S) -> (f64, S)) -> f64 {
    loop {
        let (term, next) = step(state);
        if sum + term == sum {
            return sum;
        }
        (sum, state) = (sum + term, next);
    }
}
