//! Brings what the user wants into the simulation, and its state out.

use std::sync::mpsc;

use redrill::internal::{LiveStep, Session};
use redrill_sim::trace::Phase;
use tokio::sync::{oneshot, watch};

use super::status::Status;

/// Reading the state of all nodes takes too long to do it in every tick.
const UPDATE_EVERY_US: u64 = 20_000;

/// What the user asks for.
#[derive(Debug)]
pub(super) enum Wish {
    /// The sender gets the number of steps until this change, when the status shows its effect.
    Change(Change, oneshot::Sender<usize>),
    End,
}

#[derive(Debug)]
pub(super) enum Change {
    Run(Box<LiveStep>),
    /// End the faults of the steps with these indexes.
    Undo(Vec<u16>),
}

#[derive(Debug)]
pub(super) struct Steering {
    wishes: mpsc::Receiver<Wish>,
    /// The requests whose changes happen in this tick, and their answers.
    waiting: Vec<(oneshot::Sender<usize>, usize)>,
    updated_us: u64,
    status: watch::Sender<Status>,
}

impl Steering {
    pub(super) const fn new(wishes: mpsc::Receiver<Wish>, status: watch::Sender<Status>) -> Self {
        Self {
            wishes,
            waiting: Vec::new(),
            updated_us: 0,
            status,
        }
    }

    pub(super) fn tick(&mut self, session: &mut Session<'_>) {
        let (now_us, phase) = (session.controls.now_us(), session.controls.phase());
        let is_due = phase == Phase::Disturb && now_us >= self.updated_us + UPDATE_EVERY_US;
        if is_due || !self.waiting.is_empty() || self.status.borrow().is_outdated(&session.controls)
        {
            self.status.send_modify(|status| status.update(session));
            self.updated_us = now_us;
        }
        for (request, steps) in self.waiting.drain(..) {
            let _ = request.send(steps);
        }
        // In the first tick of the drill, the director has had its turn. So a step would begin only after our answer.
        while phase == Phase::Disturb
            && session.now_us() > 0
            && let Ok(wish) = self.wishes.try_recv()
        {
            self.carry_out(wish, session);
        }
    }

    fn carry_out(&mut self, wish: Wish, session: &mut Session<'_>) {
        let Wish::Change(change, done) = wish else {
            return session.end_drill();
        };
        match change {
            Change::Run(step) => {
                session.add(*step);
            }
            Change::Undo(steps) => steps.into_iter().for_each(|step| session.end_step(step)),
        }
        let transcript = session.transcript();
        (self.status).send_modify(|status| status.history.transcript.clone_from(transcript));
        self.waiting.push((done, transcript.steps.len()));
    }
}
