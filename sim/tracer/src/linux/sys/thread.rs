//! A real thread that we trace.
//!
//! Somebody else can kill it at any time. Then its requests fail, and the next [`Thread::wait`] tells us. So most errors are
//! ignored here.

use std::io;

use libc::c_void;
use redrill_process::Ended;

use crate::linux::Errno;

#[cfg(target_env = "musl")]
type Request = libc::c_int;
#[cfg(not(target_env = "musl"))]
type Request = libc::c_uint;

pub(crate) type Registers = libc::user_regs_struct;

/// A `siginfo_t`: the signal, an error, a code, padding, the sender's process id and user id, and further words.
pub(crate) type SignalInfo = [i32; 32];

/// The real id. The first thread has the id of its process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Thread(pub(crate) i32);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stop {
    /// The filter has stopped it before a call.
    Call,
    /// After [`Thread::resume_for_call`]: a call has returned, or has begun if the thread was outside of one.
    Boundary,
    Created(Thread),
    Executed,
    /// It gets this signal if we resume it with that.
    Signal(i32),
    Ended(Ended),
}

impl Thread {
    /// For requests that use none of our memory.
    fn request(self, request: Request, address: u64, data: u64) -> bool {
        // SAFETY: the callers in this file pass numbers, or addresses of the traced process.
        unsafe { libc::ptrace(request, self.0, address, data) == 0 }
    }

    /// # Safety
    /// `T` has the layout that the request reads or writes, and all bytes are valid for it.
    unsafe fn exchange<T>(self, request: Request, address: usize, value: &mut T) {
        // SAFETY: the caller guarantees the layout.
        unsafe { libc::ptrace(request, self.0, address, std::ptr::from_mut(value)) };
    }

    /// Also traces its threads and children, which all die with us.
    pub(crate) fn trace_all(self) -> bool {
        let options = libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACESYSGOOD
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEVFORK
            | libc::PTRACE_O_TRACEEXEC
            | libc::PTRACE_O_EXITKILL;
        self.request(libc::PTRACE_SETOPTIONS, 0, options as u64)
    }

    pub(crate) fn resume(self, signal: i32) {
        self.request(libc::PTRACE_CONT, 0, signal as u64);
    }

    pub(crate) fn resume_for_call(self) {
        self.request(libc::PTRACE_SYSCALL, 0, 0);
    }

    pub(crate) fn wait(self) -> Stop {
        loop {
            if let Some(stop) = self.wait_with(0) {
                return stop;
            }
        }
    }

    pub(crate) fn try_wait(self) -> Option<Stop> {
        self.wait_with(libc::WNOHANG)
    }

    fn wait_with(self, flags: i32) -> Option<Stop> {
        let mut status = 0;
        // SAFETY: the status is valid.
        match unsafe { libc::waitpid(self.0, &mut status, libc::__WALL | flags) } {
            0 => None,
            1.. => Some(self.stop_of(status)),
            _ if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => None,
            _ => Some(Stop::Ended(Ended::Signal(libc::SIGKILL))),
        }
    }

    fn stop_of(self, status: i32) -> Stop {
        match status >> 16 {
            _ if libc::WIFEXITED(status) => Stop::Ended(Ended::Exit(libc::WEXITSTATUS(status))),
            _ if libc::WIFSIGNALED(status) => Stop::Ended(Ended::Signal(libc::WTERMSIG(status))),
            0 if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Stop::Boundary,
            0 => Stop::Signal(libc::WSTOPSIG(status)),
            libc::PTRACE_EVENT_SECCOMP => Stop::Call,
            libc::PTRACE_EVENT_EXEC => Stop::Executed,
            _ => {
                let mut child: u64 = 0;
                // SAFETY: the request writes one word.
                unsafe { self.exchange(libc::PTRACE_GETEVENTMSG, 0, &mut child) };
                match child {
                    0 => Stop::Ended(Ended::Signal(libc::SIGKILL)),
                    _ => Stop::Created(Self(child as i32)),
                }
            }
        }
    }

    pub(crate) fn registers(self) -> Registers {
        // SAFETY: the struct has only numbers, and it is the one of this request.
        unsafe {
            let mut registers: Registers = std::mem::zeroed();
            self.exchange(libc::PTRACE_GETREGS, 0, &mut registers);
            registers
        }
    }

    pub(crate) fn set_registers(self, mut registers: Registers) {
        // SAFETY: the struct is the one of this request.
        unsafe { self.exchange(libc::PTRACE_SETREGS, 0, &mut registers) };
    }

    /// Runs `work` while the thread blocks all signals.
    pub(crate) fn without_signals<T>(self, work: impl FnOnce() -> T) -> T {
        let (mut mask, mut all) = (0u64, u64::MAX);
        // SAFETY: a mask has these eight bytes.
        unsafe {
            self.exchange(libc::PTRACE_GETSIGMASK as Request, 8, &mut mask);
            self.exchange(libc::PTRACE_SETSIGMASK as Request, 8, &mut all);
        }
        let result = work();
        // SAFETY: as above.
        unsafe { self.exchange(libc::PTRACE_SETSIGMASK as Request, 8, &mut mask) };
        result
    }

    /// Changes what the handler will learn about the signal at which the thread has stopped.
    pub(crate) fn edit_signal(self, edit: impl FnOnce(&mut SignalInfo)) {
        let mut info: SignalInfo = [0; 32];
        // SAFETY: a `siginfo_t` has 128 bytes.
        unsafe {
            self.exchange(libc::PTRACE_GETSIGINFO, 0, &mut info);
            edit(&mut info);
            self.exchange(libc::PTRACE_SETSIGINFO, 0, &mut info);
        }
    }

    /// Sends a signal to this process, or to one of its threads.
    pub(crate) fn signal(self, thread: Option<Self>, signal: i32, info: Option<&SignalInfo>) {
        let (pid, info) = (self.0, info.map(|it| it.as_ptr()));
        // SAFETY: the calls only read the 128 bytes of `info`.
        unsafe {
            match (thread, info) {
                _ if pid <= 0 => 0,
                (None, None) => libc::syscall(libc::SYS_kill, pid, signal),
                (Some(it), None) => libc::syscall(libc::SYS_tgkill, pid, it.0, signal),
                (None, Some(info)) => libc::syscall(libc::SYS_rt_sigqueueinfo, pid, signal, info),
                (Some(it), Some(info)) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, pid, it.0, signal, info)
                }
            };
        }
    }

    /// The real id of its process group.
    pub(crate) fn group(self) -> Self {
        // SAFETY: it uses no memory.
        Self(unsafe { libc::getpgid(self.0) })
    }

    pub(crate) fn read(self, address: u64, bytes: &mut [u8]) -> Result<(), Errno> {
        let (ours, theirs) = vectors(bytes.as_mut_ptr(), address, bytes.len());
        // SAFETY: our vector is the slice.
        let count = unsafe { libc::process_vm_readv(self.0, &ours, 1, &theirs, 1, 0) };
        whole(count, bytes.len())
    }

    pub(crate) fn write(self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        let (ours, theirs) = vectors(bytes.as_ptr().cast_mut(), address, bytes.len());
        // SAFETY: our vector is the slice, which is only read.
        let count = unsafe { libc::process_vm_writev(self.0, &ours, 1, &theirs, 1, 0) };
        whole(count, bytes.len())
    }

    /// Writes whole words into memory that the process itself cannot change.
    pub(crate) fn write_code(self, address: u64, code: &[u8]) -> bool {
        let words = code.as_chunks::<8>().0.iter();
        (words.zip((address..).step_by(8)))
            .all(|(word, at)| self.request(libc::PTRACE_POKETEXT, at, u64::from_ne_bytes(*word)))
    }
}

fn vectors(ours: *mut u8, theirs: u64, iov_len: usize) -> (libc::iovec, libc::iovec) {
    let vector = |iov_base: *mut c_void| libc::iovec { iov_base, iov_len };
    (vector(ours.cast()), vector(theirs as *mut c_void))
}

fn whole(count: isize, wanted: usize) -> Result<(), Errno> {
    match count == wanted as isize {
        true => Ok(()),
        false => Err(libc::EFAULT),
    }
}
