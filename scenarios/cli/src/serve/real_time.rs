//! Leads a run whose clients are outside of the simulation.

use std::sync::Arc;

use redrill::internal::gateway::{Gateway, Tunnels};
use redrill::internal::{Clock, Leader, Session};
use redrill_sim::program::Program;
use redrill_sim::trace::Phase;
use tokio::sync::watch;

use super::conductor::Steering;

/// Why the clients have failed, if the user says so at the end.
pub(super) type Failure = watch::Sender<Option<String>>;

/// The simulated client that proxies the connections of all real clients.
pub(super) fn program(failure: Failure) -> (Tunnels, Program) {
    let (tunnels, gateway) = Gateway::new();
    let gateway = Arc::new(gateway);
    let program = Program::new(move |cluster| {
        let (gateway, failure) = (Arc::clone(&gateway), failure.subscribe());
        Box::pin(async move {
            gateway.carry_until(|| cluster.is_over()).await;
            failure.borrow().clone().map_or(Ok(()), Err)
        })
    });
    (tunnels, program)
}

#[derive(Debug)]
pub(super) struct RealTime {
    pub(super) steering: Steering,
    pub(super) clock: Clock,
}

impl Leader for RealTime {
    fn tick(&mut self, session: &mut Session<'_>) {
        // Only the drill itself keeps in step with the clock. The other phases run as fast as possible.
        if session.controls.phase() == Phase::Disturb {
            self.clock.wait_for(session.controls.now_us());
        }
        self.steering.tick(session);
    }

    fn epoch_ms(&mut self, drawn_ms: i64) -> i64 {
        self.clock.epoch_ms(drawn_ms)
    }
}
