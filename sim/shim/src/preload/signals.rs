//! Signals. The simulator keeps them until a task has the turn, and the task then raises them itself.

use core::ptr::null;
use core::sync::atomic::Ordering::Relaxed;

use super::system::{self, kernel};
use super::threads;
use super::turn::shared;
use crate::{Call, NO_DEADLINE, SIGCANCEL};

const SIG_IGN: usize = 1;
const SA_RESTART: i32 = 0x1000_0000;

/// `sigset_t`. Bit 0 is signal 1.
pub(super) type Set = [u64; 16];

/// `struct sigaction`.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub(super) struct Action {
    pub(super) handler: usize,
    pub(super) mask: Set,
    pub(super) flags: i32,
    pub(super) restorer: usize,
}

/// What signals do to the call that they have interrupted, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    /// They are blocked or ignored.
    Unnoticed,
    /// Their handlers have `SA_RESTART`.
    Restart,
    Interrupt,
}

impl Effect {
    fn of(signal: i32) -> Self {
        let (mut action, mut blocked) = (Action::default(), 0_u64);
        // SAFETY: both calls only write to our variables, and the kernel's set has 8 bytes.
        unsafe {
            system::__sigaction(signal, null(), &raw mut action);
            kernel(system::SIGPROCMASK, [0, 0, &raw mut blocked as i64, 8]);
        }
        if action.handler <= SIG_IGN || blocked & bit(signal) != 0 {
            Self::Unnoticed
        } else if action.flags & SA_RESTART != 0 {
            Self::Restart
        } else {
            Self::Interrupt
        }
    }

    /// After a handler, Linux restarts no call that has a timeout.
    pub(super) fn restarts(self, call: Call, numbers: &[i64]) -> bool {
        match (self, call) {
            (Self::Unnoticed, _) => true,
            (Self::Restart, Call::Accept | Call::Connect | Call::WaitChild) => true,
            (Self::Restart, Call::Read | Call::Peek | Call::Write) => {
                numbers.get(3) == Some(&NO_DEADLINE)
            }
            _ => false,
        }
    }
}

pub(super) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Raises the signals of the task that has just got the turn. If it has none, `EINTR` comes from `SIGCONT`.
pub(super) fn deliver() -> Effect {
    let pending = shared().signals.swap(0, Relaxed);
    if pending == 0 {
        return Effect::Interrupt;
    }
    let mut effect = Effect::Unnoticed;
    for signal in (1..=64).filter(|it| pending & bit(*it) != 0) {
        if signal == SIGCANCEL as i32 {
            threads::cancel_self();
        } else {
            effect = effect.max(Effect::of(signal));
            system::raise(signal);
        }
    }
    effect
}
