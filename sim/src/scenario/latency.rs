//! Quantiles and means of the distributions of times.

use super::Latency;

/// The time that a given share of all draws does not exceed.
pub(crate) fn quantile_us(latency: Latency, share: f64) -> f64 {
    match latency {
        Latency::Constant { value_us } => value_us,
        Latency::Uniform { low_us, high_us } => low_us + (high_us - low_us) * share,
        Latency::Normal {
            mean_us,
            deviation_us,
        } => (mean_us + deviation_us * normal_quantile(share)).max(mean_us / 10.0),
        Latency::Lognormal { p50_us, p99_us } => {
            let deviation = (p99_us / p50_us).ln() / normal_quantile(0.99);
            p50_us * (deviation * normal_quantile(share)).exp()
        }
        Latency::Exponential { mean_us } => -mean_us * (1.0 - share).ln(),
        Latency::Pareto { p50_us, p99_us } => {
            let power = (p99_us / p50_us).ln() / 50.0_f64.ln();
            p50_us * (2.0 * (1.0 - share)).powf(-power)
        }
    }
}

impl Latency {
    /// The mean, microseconds. It is infinite for a Pareto distribution with a very heavy tail.
    #[must_use]
    pub fn mean_us(self) -> f64 {
        match self {
            Self::Constant { value_us } => value_us,
            Self::Uniform { low_us, high_us } => f64::midpoint(low_us, high_us),
            Self::Normal { mean_us, .. } | Self::Exponential { mean_us } => mean_us,
            Self::Lognormal { p50_us, p99_us } => {
                let deviation = (p99_us / p50_us).ln() / normal_quantile(0.99);
                p50_us * (deviation * deviation / 2.0).exp()
            }
            Self::Pareto { p50_us, p99_us } => {
                let power = (p99_us / p50_us).ln() / 50.0_f64.ln();
                if power >= 1.0 {
                    f64::INFINITY
                } else {
                    p50_us / 2.0_f64.powf(power) / (1.0 - power)
                }
            }
        }
    }
}

/// Quantile of the standard normal distribution (P. J. Acklam's approximation, relative error below
/// 1.2e-9).
fn normal_quantile(share: f64) -> f64 {
    const CENTRE_NUMERATOR: [f64; 6] = [
        -3.969_683_028_665_376e1,
        2.209_460_984_245_205e2,
        -2.759_285_104_469_687e2,
        1.383_577_518_672_69e2,
        -3.066_479_806_614_716e1,
        2.506_628_277_459_239,
    ];
    const CENTRE_DENOMINATOR: [f64; 6] = [
        -5.447_609_879_822_406e1,
        1.615_858_368_580_409e2,
        -1.556_989_798_598_866e2,
        6.680_131_188_771_972e1,
        -1.328_068_155_288_572e1,
        1.0,
    ];
    const TAIL_NUMERATOR: [f64; 6] = [
        -7.784_894_002_430_293e-3,
        -3.223_964_580_411_365e-1,
        -2.400_758_277_161_838,
        -2.549_732_539_343_734,
        4.374_664_141_464_968,
        2.938_163_982_698_783,
    ];
    const TAIL_DENOMINATOR: [f64; 5] = [
        7.784_695_709_041_462e-3,
        3.224_671_290_700_398e-1,
        2.445_134_137_142_996,
        3.754_408_661_907_416,
        1.0,
    ];
    const TAIL: f64 = 0.024_25;
    let tail = |share: f64| {
        let distance = (-2.0 * share.ln()).sqrt();
        polynomial(&TAIL_NUMERATOR, distance) / polynomial(&TAIL_DENOMINATOR, distance)
    };
    if share < TAIL {
        tail(share)
    } else if share > 1.0 - TAIL {
        -tail(1.0 - share)
    } else {
        let offset = share - 0.5;
        let square = offset * offset;
        offset * polynomial(&CENTRE_NUMERATOR, square) / polynomial(&CENTRE_DENOMINATOR, square)
    }
}

/// Evaluates a polynomial. The coefficient of the highest power comes first.
fn polynomial(coefficients: &[f64], at: f64) -> f64 {
    coefficients
        .iter()
        .fold(0.0, |sum, coefficient| sum * at + coefficient)
}
