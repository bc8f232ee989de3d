//! Converts between the time of the run and the clock of a turmoil host.

use std::future::Future;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// Length of a turmoil tick, microseconds. This world has no finer time.
pub(super) const TICK_US: u64 = 1_000;

/// The clock of one turmoil host.
#[derive(Clone, Copy, Debug)]
pub(super) struct HostTime {
    /// The host's clock at the beginning of the run.
    began: Instant,
}

impl HostTime {
    /// Call this in the first tick of the run.
    pub(super) fn at_beginning() -> Self {
        Self {
            began: Instant::now(),
        }
    }

    /// Microseconds since the run began.
    pub(super) fn now_us(self) -> u64 {
        self.began.elapsed().as_micros() as u64
    }

    /// Waits until the first tick that begins at `at_us` or later.
    pub(super) fn until(self, at_us: u64) -> impl Future<Output = ()> + 'static {
        sleep_until(self.instant(at_us.next_multiple_of(TICK_US)))
    }

    /// Waits until the tick that contains `at_us`. Returns at once in that tick.
    pub(super) async fn until_tick_of(self, at_us: u64) {
        let tick_us = at_us - at_us % TICK_US;
        if tick_us > self.now_us() {
            sleep_until(self.instant(tick_us)).await;
        }
    }

    /// Converts a time of the run into a time of the host's clock.
    fn instant(self, at_us: u64) -> Instant {
        self.began + Duration::from_micros(at_us)
    }
}
