//! What a program can learn about its host: one core, and nothing that differs between runs.

use crate::linux::Tracer;
use crate::linux::call::{Answer, Call, Outcome, returns};

/// The most that one call of `getrandom` gives.
pub(super) const MOST_RANDOM_BYTES: usize = 32 << 20;

const PR_SET_SYSCALL_USER_DISPATCH: i32 = 59;

impl Tracer {
    pub(super) fn describe_machine(&mut self, call: &mut Call) -> Answer {
        let [first, second, third, ..] = call.arguments;
        match call.number {
            libc::SYS_getrandom => {
                let bytes = self.random_bytes(call.program, MOST_RANDOM_BYTES.min(second as usize));
                call.put(first, &bytes)?;
                returns(bytes.len())
            }
            libc::SYS_sched_getaffinity if second < 8 => Err(libc::EINVAL),
            libc::SYS_sched_getaffinity => call.put_words(third, &[1]).and(returns(8)),
            libc::SYS_getcpu => call
                .put_int(first, 0)
                .and(call.put_int(second, 0))
                .and(returns(0)),
            _ => {
                call.make_own()?;
                // Uptime, three loads, all memory, free, shared, buffers, all swap, free swap, processes.
                let memory = call.words::<5>(first)?[4] as i64;
                let uptime = (self.clock.now_ns() + self.clock.offset_ns(false)) / 1_000_000_000;
                call.put_words(
                    first,
                    &[uptime, 0, 0, 0, memory, memory / 2, 0, 0, 0, 0, 100],
                )?;
                returns(0)
            }
        }
    }

    pub(super) fn prctl(&mut self, call: &Call) -> Answer {
        match call.int(0) {
            // We could not read its memory any more.
            libc::PR_SET_DUMPABLE | libc::PR_SET_PTRACER => returns(0),
            libc::PR_SET_SECCOMP | libc::PR_SET_TSC | PR_SET_SYSCALL_USER_DISPATCH => self
                .refuse_call(
                    call,
                    format!("use the `prctl` {}", call.int(0)),
                    libc::EINVAL,
                ),
            _ => Ok(Outcome::Passes),
        }
    }
}
