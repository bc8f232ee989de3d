//! Prepares a process after `exec`, before its first instruction.

use std::os::unix::ffi::OsStrExt;

use super::call::{result_in, set_arguments};
use super::calls::memory::are_addresses_random;
use super::sys::vdso::{self, CLOCK_PAGE};
use super::sys::{Registers, Stop, Thread};
use super::{Errno, Tracer, filter};
use crate::ProgramId;

pub(super) const CLOCK_FILE: &str = "clock";

const PAGE: u64 = 4096;

/// Memory of each process for the arguments of calls that it makes for us. A stack of Go has no room for them.
pub(super) const SCRATCH: u64 = CLOCK_PAGE + PAGE;
pub(super) const SCRATCH_BYTES: usize = 1 << 20;

/// The code segment of a 64-bit process.
const LONG_MODE: u64 = 0x33;

/// The instruction `syscall`, in a word.
const SYSCALL: [u8; 8] = [0x0f, 0x05, 0, 0, 0, 0, 0, 0];

/// A thread whose first instruction we have replaced by a system call.
struct Borrowed(Thread, Registers);

impl Tracer {
    /// Children inherit the filter, so only the first process of a program gets it.
    pub(super) fn load(
        &mut self,
        thread: Thread,
        program: ProgramId,
        is_first: bool,
    ) -> Result<(), Errno> {
        let (registers, mut first_word) = (thread.registers(), [0; 8]);
        if registers.cs != LONG_MODE {
            self.refuse(program, "run a 32-bit program".to_owned());
            return Err(libc::ENOEXEC);
        }
        thread.read(registers.rip, &mut first_word)?;
        thread.write_code(registers.rip, &SYSCALL);
        let borrowed = Borrowed(thread, registers);
        thread.without_signals(|| {
            borrowed.map_pages(self.host.folder.join(CLOCK_FILE).as_os_str().as_bytes())?;
            if is_first {
                borrowed.install_filter()
            } else {
                Ok(())
            }
        })?;
        thread.write_code(registers.rip, &first_word);
        thread.set_registers(registers);
        for (key, value) in auxiliary_vector(thread, registers.rsp)? {
            match key {
                // The seed of stack protectors and of some hash maps.
                libc::AT_RANDOM => thread.write(value, &self.random_bytes(program, 16))?,
                libc::AT_SYSINFO_EHDR if !thread.write_code(value, &vdso::image()) => {
                    return Err(libc::EFAULT);
                }
                _ => {}
            }
        }
        Ok(())
    }
}

impl Borrowed {
    fn make(&self, number: i64, arguments: &[u64]) -> Result<u64, Errno> {
        let Self(thread, mut registers) = *self;
        (registers.rax, registers.orig_rax) = (number as u64, u64::MAX);
        set_arguments(&mut registers, arguments);
        thread.set_registers(registers);
        let mut boundaries = 0;
        while boundaries < 2 {
            thread.resume_for_call();
            match thread.wait() {
                Stop::Boundary => boundaries += 1,
                Stop::Call => {}
                _ => return Err(libc::ESRCH),
            }
        }
        result_in(&thread.registers())
    }

    /// A process of another user cannot open the clock. With a page of zeros, the vDSO always makes the system call.
    fn map_pages(&self, clock: &[u8]) -> Result<(), Errno> {
        let access = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let private = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
        let size = PAGE + SCRATCH_BYTES as u64;
        self.make(
            libc::SYS_mmap,
            &[CLOCK_PAGE, size, access, private, u64::MAX, 0],
        )?;
        self.0.write(SCRATCH, clock)?;
        if let Ok(fd) = self.make(libc::SYS_open, &[SCRATCH, libc::O_RDWR as u64]) {
            let shared = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
            self.make(libc::SYS_mmap, &[CLOCK_PAGE, PAGE, access, shared, fd, 0])?;
            self.make(libc::SYS_close, &[fd])?;
        }
        Ok(())
    }

    fn install_filter(&self) -> Result<(), Errno> {
        let rules = filter::rules(are_addresses_random(self.0));
        let words = [rules.len() as u64, SCRATCH + 16].into_iter().chain(rules);
        (self.0).write(SCRATCH, &Vec::from_iter(words.flat_map(u64::to_ne_bytes)))?;
        let arguments = [
            libc::PR_SET_SECCOMP as u64,
            libc::SECCOMP_MODE_FILTER.into(),
            SCRATCH,
        ];
        self.make(libc::SYS_prctl, &arguments).map(drop)
    }
}

/// It is on the stack, behind the number of arguments and two lists that end with 0.
fn auxiliary_vector(thread: Thread, stack: u64) -> Result<Vec<(u64, u64)>, Errno> {
    let (mut at, mut entries) = (stack, Vec::new());
    let mut next = || {
        let mut word = [0; 8];
        at += 8;
        thread
            .read(at, &mut word)
            .map(|()| u64::from_ne_bytes(word))
    };
    for _list in 0..2 {
        while next()? != 0 {}
    }
    while let key @ 1.. = next()? {
        entries.push((key, next()?));
    }
    Ok(entries)
}
