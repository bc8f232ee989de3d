//! Starts the first process of a program. It stops after `exec`, before its first instruction.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use libc::c_long;

use super::Thread;

/// The same on all machines whose hard limit allows it.
const OPEN_FILES: u64 = 65_536;

/// We have a descriptor for each socket of a program.
pub(crate) fn raise_limit_of_files() {
    set_limit(libc::RLIMIT_NOFILE as i32, |it| it.rlim_cur.max(OPEN_FILES));
}

fn set_limit(resource: i32, wanted: fn(&libc::rlimit) -> u64) {
    let (rlim_cur, rlim_max) = (0, 0);
    let mut limit = libc::rlimit { rlim_cur, rlim_max };
    // SAFETY: the limit is valid.
    unsafe {
        if libc::getrlimit(resource as _, &mut limit) == 0 {
            limit.rlim_cur = wanted(&limit).min(limit.rlim_max);
            libc::setrlimit(resource as _, &limit);
        }
    }
}

pub(crate) fn spawn(mut command: Command) -> io::Result<Thread> {
    // SAFETY: `prepare` only makes system calls.
    let child = unsafe { command.pre_exec(prepare) }.spawn()?;
    Ok(Thread(child.id() as i32))
}

/// It runs between `fork` and `exec` of a process with threads, so it must not allocate or lock.
fn prepare() -> io::Result<()> {
    set_limit(libc::RLIMIT_NOFILE as i32, |_| OPEN_FILES);
    // With 0, Linux would still pipe core dumps to a crash reporter.
    set_limit(libc::RLIMIT_CORE as i32, |_| 1);
    let (on, none): (c_long, c_long) = (1, 0);
    // SAFETY: these calls use no memory, and change only this process.
    unsafe {
        // Without our terminal, it gets no Ctrl-C.
        libc::setsid();
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_long);
        // Some containers forbid fixed addresses.
        libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong);
        libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV as c_long);
        // An inherited socket could lead to a real network.
        let close_on_exec = libc::CLOSE_RANGE_CLOEXEC;
        if libc::syscall(libc::SYS_close_range, 3, u32::MAX, close_on_exec) < 0 {
            for fd in 3..OPEN_FILES as i32 {
                libc::fcntl(fd, libc::F_SETFD, libc::FD_CLOEXEC);
            }
        }
        if libc::prctl(libc::PR_SET_NO_NEW_PRIVS, on, none, none, none) < 0
            || libc::ptrace(libc::PTRACE_TRACEME, 0, none, none) < 0
        {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}
