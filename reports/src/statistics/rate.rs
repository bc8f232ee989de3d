//! Rates of rare events.

use serde::Serialize;
use statrs::distribution::{ContinuousCDF, Gamma};

/// A rate with its 95 % interval.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Rate {
    /// Number of events divided by the exposure.
    pub estimate: f64,
    pub low: f64,
    pub high: f64,
}

/// The rate of `events` with Garwood's exact 95 % interval for a Poisson process. The rate is per
/// unit of the exposure, for example per day. The number of events is a fraction if only a part of
/// them is independent. `None` without exposure.
#[must_use]
pub fn poisson_rate(events: f64, exposure: f64) -> Option<Rate> {
    if !(exposure > 0.0 && exposure.is_finite()) {
        return None;
    }
    // The gamma quantile is half of the chi-square quantile with twice as many degrees of freedom.
    let at = |shape: f64, share: f64| Some(Gamma::new(shape, 1.0).ok()?.inverse_cdf(share));
    let low = if events > 0.0 {
        at(events, 0.025)?
    } else {
        0.0
    };
    Some(Rate {
        estimate: events / exposure,
        low: low / exposure,
        high: at(events + 1.0, 0.975)? / exposure,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_interval(events: f64, low: f64, high: f64) {
        let rate = poisson_rate(events, 1.0).expect("there is exposure");
        assert!((rate.low - low).abs() < 5e-4, "{rate:?}");
        assert!((rate.high - high).abs() < 5e-4, "{rate:?}");
    }

    #[test]
    fn intervals_match_published_tables() {
        assert_interval(0.0, 0.0, 3.6889);
        assert_interval(1.0, 0.0253, 5.5716);
        assert_interval(10.0, 4.7954, 18.3904);
        assert_interval(100.0, 81.3640, 121.6268);
        assert_interval(160.0, 136.1685, 186.8023);
    }

    #[test]
    fn rates_scale_with_the_exposure() {
        let day = poisson_rate(4.0, 2.0).expect("exposure");
        let week = poisson_rate(4.0, 14.0).expect("exposure");
        assert!((day.estimate - 2.0).abs() < 1e-12);
        assert!((day.high / week.high - 7.0).abs() < 1e-9);
    }

    #[test]
    fn without_exposure_there_is_no_rate() {
        for exposure in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert_eq!(poisson_rate(1.0, exposure), None);
        }
    }
}
