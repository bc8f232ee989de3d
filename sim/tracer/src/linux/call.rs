//! A system call at which a thread has stopped.
//!
//! We can answer it ourselves, let it pass, or leave the thread stopped and try again later. Before that, we can have the
//! thread make other calls for us. That is how we look at its descriptors, without the right to copy them.

use super::calls::futex::Futex;
use super::sys::{Registers, Stop, Thread};
use super::{Errno, NEVER, Pid};
use crate::ProgramId;

/// The length of the instruction `syscall`.
const INSTRUCTION_BYTES: u64 = 2;

/// Results that only the kernel sees. It turns them into `EINTR` or starts the call again.
const ERESTARTSYS: Errno = 512;
const ERESTARTNOHAND: Errno = 514;
const ERESTART_RESTARTBLOCK: Errno = 516;

const PATH_MAX: usize = 4096;

pub(super) struct Call {
    pub(super) thread: Thread,
    pub(super) tid: Pid,
    pub(super) pid: Pid,
    pub(super) program: ProgramId,
    pub(super) number: i64,
    pub(super) arguments: [u64; 6],
    registers: Registers,
    /// Whether the thread is behind a call that it has made for us, and no longer before its own.
    has_returned: bool,
    /// Whether it has not stopped where it should, because it was killed.
    pub(super) is_lost: bool,
    pub(super) began_ns: i64,
    pub(super) has_waited: bool,
    /// When it times out. It is set when the call first waits.
    pub(super) deadline_ns: Option<i64>,
    /// The bytes that it has transferred so far.
    pub(super) done: usize,
    /// Whether what it waits for has happened: a futex was woken, or the child of a `vfork` has left the memory.
    pub(super) is_released: bool,
    pub(super) child: Option<Pid>,
    /// The number of local changes at which Linux last had nothing ready for it.
    pub(super) quiet_at: Option<u64>,
}

pub(super) type Answer = Result<Outcome, Errno>;

pub(super) enum Outcome {
    Returns(i64),
    /// Linux executes it.
    Passes,
    Waits(Wait),
    /// The handler has left the thread as it should continue, or has ended it.
    Done,
}

#[derive(Clone, Copy)]
pub(super) struct Wait {
    pub(super) until_ns: i64,
    pub(super) event: Event,
    pub(super) on_signal: OnSignal,
    /// The numbers of changes when it began: of our objects, and local ones.
    pub(super) seen: (u64, u64),
}

/// What makes it worth trying a call again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Time,
    /// A change of one of our sockets or timers.
    Own,
    /// That, or a possible change of what Linux keeps: pipes, Unix sockets, children.
    Local,
    Futex(Futex),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnSignal {
    Continues,
    /// If the handler has `SA_RESTART`.
    Restarts,
    Fails,
    /// The thread blocks the signals of the set at this address while it waits, instead of its own.
    FailsUnless(u64),
    /// The part that is transferred counts.
    ReturnsDone,
}

pub(super) const fn waits(event: Event, until_ns: i64, on_signal: OnSignal) -> Answer {
    let seen = (0, 0);
    Ok(Outcome::Waits(Wait {
        until_ns,
        event,
        on_signal,
        seen,
    }))
}

pub(super) fn returns(result: impl TryInto<i64>) -> Answer {
    Ok(Outcome::Returns(
        result.try_into().map_err(|_| libc::EOVERFLOW)?,
    ))
}

pub(super) fn set_arguments(registers: &mut Registers, arguments: &[u64]) {
    let Registers {
        rdi,
        rsi,
        rdx,
        r10,
        r8,
        r9,
        ..
    } = registers;
    for (register, argument) in [rdi, rsi, rdx, r10, r8, r9].into_iter().zip(arguments) {
        *register = *argument;
    }
}

pub(super) const fn result_in(registers: &Registers) -> Result<u64, Errno> {
    match registers.rax as i64 {
        -4095..0 => Err(match -(registers.rax as i32) {
            ERESTARTSYS..=ERESTART_RESTARTBLOCK => libc::EINTR,
            error => error,
        }),
        _ => Ok(registers.rax),
    }
}

impl Call {
    pub(super) fn new(
        thread: Thread,
        (tid, pid): (Pid, Pid),
        program: ProgramId,
        now_ns: i64,
    ) -> Self {
        let it = thread.registers();
        Self {
            thread,
            tid,
            pid,
            program,
            number: it.orig_rax as i64,
            arguments: [it.rdi, it.rsi, it.rdx, it.r10, it.r8, it.r9],
            registers: it,
            has_returned: false,
            is_lost: false,
            began_ns: now_ns,
            has_waited: false,
            deadline_ns: None,
            done: 0,
            is_released: false,
            child: None,
            quiet_at: None,
        }
    }

    /// An argument of the type `int`.
    pub(super) const fn int(&self, index: usize) -> i32 {
        self.arguments[index] as i32
    }

    /// Has the thread make a call, which must not block. Further arguments stay those of its own call.
    pub(super) fn make(&mut self, number: i64, arguments: &[u64]) -> Result<u64, Errno> {
        self.enter_again();
        let mut registers = self.registers;
        registers.orig_rax = number as u64;
        set_arguments(&mut registers, arguments);
        self.thread.set_registers(registers);
        self.finish_real()
    }

    pub(super) fn make_own(&mut self) -> Result<u64, Errno> {
        self.make(self.number, &[])
    }

    /// Its own call, with one other argument.
    pub(super) fn make_with(&mut self, index: usize, argument: u64) -> Result<u64, Errno> {
        let mut arguments = self.arguments;
        arguments[index] = argument;
        self.make(self.number, &arguments)
    }

    /// Lets the call that the thread is in return.
    pub(super) fn finish_real(&mut self) -> Result<u64, Errno> {
        if !self.is_lost {
            self.thread.resume_for_call();
            self.is_lost = self.thread.wait() != Stop::Boundary;
        }
        self.has_returned = true;
        match self.is_lost {
            true => Err(libc::ESRCH),
            false => result_in(&self.thread.registers()),
        }
    }

    /// Brings the thread back to the stop before its own call.
    pub(super) fn enter_again(&mut self) {
        if std::mem::take(&mut self.has_returned) && !self.is_lost {
            let (mut registers, thread) = (self.registers, self.thread);
            registers.rip -= INSTRUCTION_BYTES;
            (registers.rax, registers.orig_rax) = (registers.orig_rax, u64::MAX);
            thread.set_registers(registers);
            self.is_lost = thread.without_signals(|| {
                thread.resume(0);
                thread.wait() != Stop::Call
            });
        }
    }

    /// Linux skips a call with the number -1.
    pub(super) fn answer(&self, result: i64) {
        let mut registers = self.registers;
        (registers.rax, registers.orig_rax) = (result as u64, u64::MAX);
        self.thread.set_registers(registers);
    }

    /// Ends the call as Linux does for a signal. Linux then runs the handler, and knows whether to start the call again.
    pub(super) fn interrupt(&mut self, on_signal: OnSignal) {
        let error = match on_signal {
            OnSignal::ReturnsDone => return self.answer(self.done as i64),
            OnSignal::Restarts => ERESTARTSYS,
            _ => ERESTARTNOHAND,
        };
        let _ = match on_signal {
            // It returns at once, and restores the mask after the handler.
            OnSignal::FailsUnless(mask) => self.make(libc::SYS_rt_sigsuspend, &[mask, 8]),
            _ => self.make(libc::SYS_getpid, &[]),
        };
        let mut registers = self.registers;
        registers.rax = -i64::from(error) as u64;
        self.thread.set_registers(registers);
    }

    /// The deadline of a call that has this timeout.
    pub(super) fn deadline_after(&mut self, timeout_ns: Option<i64>) -> i64 {
        let deadline_ns = timeout_ns.map_or(NEVER, |it| self.began_ns.saturating_add(it));
        *self.deadline_ns.get_or_insert(deadline_ns)
    }
}

/// The memory of the thread.
impl Call {
    pub(super) fn bytes(&self, address: u64, count: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; count];
        self.thread.read(address, &mut bytes).map(|()| bytes)
    }

    pub(super) fn words<const N: usize>(&self, address: u64) -> Result<[u64; N], Errno> {
        let mut words = [[0; 8]; N];
        self.thread.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    pub(super) fn int_at(&self, address: u64) -> Result<i32, Errno> {
        let mut bytes = [0; 4];
        self.thread.read(address, &mut bytes)?;
        Ok(i32::from_ne_bytes(bytes))
    }

    pub(super) fn path(&self, mut address: u64) -> Result<Vec<u8>, Errno> {
        let mut path = Vec::new();
        while path.len() < PATH_MAX {
            // A piece never crosses into a page that may not exist.
            let piece = self.bytes(address, 256 - address as usize % 256)?;
            path.extend(piece.iter().take_while(|it| **it != 0));
            if piece.contains(&0) {
                return Ok(path);
            }
            address += piece.len() as u64;
        }
        Err(libc::ENAMETOOLONG)
    }

    /// A `timespec` if the unit is 1, a `timeval` if it is 1,000. `None` for the address 0.
    pub(super) fn time_ns(&self, address: u64, unit_ns: i64) -> Result<Option<i64>, Errno> {
        if address == 0 {
            return Ok(None);
        }
        let [seconds, fraction] = self.words(address)?.map(|it| it as i64);
        if seconds < 0 || !(0..=1_000_000_000 / unit_ns).contains(&fraction) {
            return Err(libc::EINVAL);
        }
        let whole_ns = seconds.saturating_mul(1_000_000_000);
        Ok(Some(whole_ns.saturating_add(fraction * unit_ns)))
    }

    /// The address 0 means that the program does not want to know.
    pub(super) fn put(&self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        match address {
            0 => Ok(()),
            _ => self.thread.write(address, bytes),
        }
    }

    pub(super) fn put_int(&self, address: u64, value: i32) -> Result<(), Errno> {
        self.put(address, &value.to_ne_bytes())
    }

    pub(super) fn put_words(&self, address: u64, words: &[i64]) -> Result<(), Errno> {
        let bytes = Vec::from_iter(words.iter().flat_map(|it| it.to_ne_bytes()));
        self.put(address, &bytes)
    }

    pub(super) fn put_time(&self, address: u64, ns: i64, unit_ns: i64) -> Result<(), Errno> {
        self.put_words(address, &[ns / 1_000_000_000, ns % 1_000_000_000 / unit_ns])
    }

    /// Writes as much as the length at `length_at` allows, and then the whole length there.
    pub(super) fn put_sized(
        &self,
        (address, length_at): (u64, u64),
        bytes: &[u8],
    ) -> Result<(), Errno> {
        if address == 0 {
            return Ok(());
        }
        let room = usize::try_from(self.int_at(length_at)?).map_err(|_| libc::EINVAL)?;
        self.put(address, &bytes[..room.min(bytes.len())])?;
        self.put_int(length_at, bytes.len() as i32)
    }
}
