//! Futexes, on which all locks of threads wait.

use std::fs;

use crate::linux::call::{Answer, Call, Event, OnSignal, returns, waits};
use crate::linux::{Errno, NEVER, Pid, Tracer};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::linux) struct Futex {
    place: Place,
    bits: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Private(Pid, u64),
    /// The inode of shared memory, and the offset in it.
    Shared(u64, u64),
}

impl Tracer {
    pub(super) fn futex(&mut self, call: &mut Call) -> Answer {
        let [address, _, _, second_count, second_address, third] = call.arguments;
        let (command, count) = (call.int(1) & libc::FUTEX_CMD_MASK, call.int(2));
        let has_bits = matches!(command, libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET);
        let bits = if has_bits { third as u32 } else { u32::MAX };
        match command {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => self.wait_on_futex(call, bits),
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
                returns(self.wake(place(call, address), bits, count))
            }
            libc::FUTEX_CMP_REQUEUE if call.int_at(address)? != third as i32 => Err(libc::EAGAIN),
            // We wake those that should only move. Waiters must expect that.
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => returns(self.wake(
                place(call, address),
                bits,
                count.saturating_add(second_count as i32),
            )),
            libc::FUTEX_WAKE_OP => {
                let wakes_second = operate(call, second_address, third as u32)?;
                let second_count = if wakes_second { second_count as i32 } else { 0 };
                let first = self.wake(place(call, address), bits, count);
                returns(first + self.wake(place(call, second_address), bits, second_count))
            }
            // The C library asks in this way whether there is inheritance of priority.
            libc::FUTEX_UNLOCK_PI => Err(libc::ENOSYS),
            _ => self.refuse_call(
                call,
                format!("use the `futex` command {command}"),
                libc::ENOSYS,
            ),
        }
    }

    fn wait_on_futex(&mut self, call: &mut Call, bits: u32) -> Answer {
        if call.is_released {
            return returns(0);
        }
        if call.int_at(call.arguments[0])? != call.int(2) && !call.has_waited {
            return Err(libc::EAGAIN);
        }
        let mut timeout_ns = call.time_ns(call.arguments[3], 1)?;
        if call.int(1) & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET {
            let offset_ns = self
                .clock
                .offset_ns(call.int(1) & libc::FUTEX_CLOCK_REALTIME != 0);
            timeout_ns = timeout_ns.map(|it| it - offset_ns - call.began_ns);
        }
        let (until_ns, place) = (
            call.deadline_after(timeout_ns),
            place(call, call.arguments[0]),
        );
        if until_ns <= self.clock.now_ns() {
            return Err(libc::ETIMEDOUT);
        }
        self.note_work(call);
        let on_signal = if until_ns == NEVER {
            OnSignal::Restarts
        } else {
            OnSignal::Fails
        };
        waits(Event::Futex(Futex { place, bits }), until_ns, on_signal)
    }

    /// Wakes those that have waited longest, and returns their number.
    pub(super) fn wake(&mut self, place: Place, bits: u32, most: i32) -> usize {
        let waiters = self.tasks.values_mut().filter_map(|task| {
            let Event::Futex(futex) = task.wait?.event else {
                return None;
            };
            let call = task.call.as_mut().filter(|it| !it.is_released)?;
            (futex.place == place && futex.bits & bits != 0).then_some((call, &mut task.is_woken))
        });
        let mut waiters = Vec::from_iter(waiters);
        waiters.sort_by_key(|it| it.0.began_ns);
        waiters.truncate(most.max(0) as usize);
        for (call, is_woken) in &mut waiters {
            (call.is_released, **is_woken) = (true, true);
        }
        waiters.len()
    }
}

fn place(call: &Call, address: u64) -> Place {
    let may_be_shared = call.int(1) & libc::FUTEX_PRIVATE_FLAG == 0;
    let shared = may_be_shared.then(|| shared_place(call, address)).flatten();
    shared.unwrap_or(Place::Private(call.pid, address))
}

fn shared_place(call: &Call, address: u64) -> Option<Place> {
    let maps = fs::read(format!("/proc/{}/maps", call.thread.0)).ok()?;
    String::from_utf8_lossy(&maps).lines().find_map(|line| {
        let mut fields = line.split([' ', '-']);
        let hex = |text: &str| u64::from_str_radix(text, 16).ok();
        let range = hex(fields.next()?)?..hex(fields.next()?)?;
        let mut fields = range.contains(&address).then(|| line.split(' ').skip(1))?;
        let offset = fields
            .next()?
            .ends_with('s')
            .then(|| hex(fields.next()?))??;
        Some(Place::Shared(
            fields.nth(1)?.parse().ok()?,
            offset + address - range.start,
        ))
    })
}

/// Changes a word as `FUTEX_WAKE_OP` says, and returns the result of its comparison.
fn operate(call: &Call, address: u64, code: u32) -> Result<bool, Errno> {
    let (old, compared) = (call.int_at(address)?, (code << 20) as i32 >> 20);
    let operand = match (code << 8) as i32 >> 20 {
        shift if code >> 31 != 0 => 1 << (shift & 31),
        operand => operand,
    };
    let results = [
        operand,
        old.wrapping_add(operand),
        old | operand,
        old & !operand,
        old ^ operand,
    ];
    call.put_int(
        address,
        *results.get(code as usize >> 28 & 7).ok_or(libc::ENOSYS)?,
    )?;
    let order = old.cmp(&compared);
    let truths = [
        order.is_eq(),
        order.is_ne(),
        order.is_lt(),
        order.is_le(),
        order.is_gt(),
        order.is_ge(),
    ];
    truths
        .get(code as usize >> 24 & 15)
        .copied()
        .ok_or(libc::ENOSYS)
}
