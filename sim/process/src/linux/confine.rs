//! What the kernel enforces, also for a program that does not load the shim.
//!
//! An imported drill has the addresses and node ids of a production cluster. A server with that `nodes.conf` and a real
//! socket would gossip with that cluster. So the process can create no socket and inherits none, or it does not start.
//! It can send no signal to another process. Where the kernel has Landlock, it can also write only in its folder.
//!
//! redrill has threads, so the code between `fork` and `exec` only makes system calls: it must not allocate or lock.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};

use libc::{c_long, sock_filter};

use super::filter::Filter;

const NONE: libc::rlimit = libc::rlimit {
    rlim_cur: 0,
    rlim_max: 0,
};

/// Starts a confined process in a group of its own, so that Ctrl-C reaches only redrill. It gets its standard streams, and
/// each first descriptor of `inherited` under the second number.
pub(super) fn spawn(
    mut command: Command,
    mut filter: Filter,
    only_folder: &Path,
    inherited: Vec<(RawFd, RawFd)>,
) -> io::Result<Child> {
    check_limit(&inherited)?;
    let rules = writes_only_in(only_folder)?;
    let parent = std::process::id();
    let confine = move || {
        end_with(parent)?;
        make_repeatable();
        restrict_files(rules.as_ref())?;
        keep_only(&inherited)?;
        restrict_calls(filter.for_process(std::process::id()))
    };
    // SAFETY: `confine` only makes system calls, with memory that exists before the fork.
    unsafe { command.process_group(0).pre_exec(confine) }.spawn()
}

/// The inherited descriptors have fixed numbers, and [`keep_only`] needs as many above them.
fn check_limit(inherited: &[(RawFd, RawFd)]) -> io::Result<()> {
    let above = inherited.iter().map(|(_, to)| to + 1).max().unwrap_or(0);
    let (needed, most) = (
        above as u64 + inherited.len() as u64,
        open_files().map(|it| it.rlim_max),
    );
    match most.filter(|most| *most < needed) {
        Some(most) => Err(io::Error::other(format!(
            "the limit of open files is {most}, and a simulated process needs {needed}. Raise it with `ulimit -n`"
        ))),
        None => Ok(()),
    }
}

fn open_files() -> Option<libc::rlimit> {
    let mut limit = NONE;
    // SAFETY: the limit is valid.
    (unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit) } == 0).then_some(limit)
}

fn checked(result: impl Into<c_long>) -> io::Result<c_long> {
    match result.into() {
        ..0 => Err(io::Error::last_os_error()),
        result => Ok(result),
    }
}

/// A Landlock ruleset; `None` if the kernel has no Landlock.
fn writes_only_in(folder: &Path) -> io::Result<Option<OwnedFd>> {
    #[repr(C, packed)]
    struct PathBeneath(u64, RawFd);
    let (ask_for_version, path_beneath) = (1, 1);
    // SAFETY: a request for the version has no attributes.
    let version =
        unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, 0, 0, ask_for_version) };
    // All rights except executing and reading. Versions 2 and 3 added those to move and to truncate files.
    let rights: u64 = match version {
        ..1 => return Ok(None),
        1 => 0x1ff2,
        2 => 0x3ff2,
        _ => 0x7ff2,
    };
    let folder = File::open(folder)?;
    let rule = PathBeneath(rights, folder.as_raw_fd());
    // SAFETY: both structs have the kernel's layout, and nothing else owns the new descriptor.
    unsafe {
        let rules = checked(libc::syscall(
            libc::SYS_landlock_create_ruleset,
            &rights,
            size_of::<u64>(),
            0,
        ))?;
        let owned = OwnedFd::from_raw_fd(rules as RawFd);
        checked(libc::syscall(
            libc::SYS_landlock_add_rule,
            rules,
            path_beneath,
            &rule,
            0,
        ))?;
        Ok(Some(owned))
    }
}

/// The kernel kills the process when the thread that started it ends, also after `kill -9`.
fn end_with(parent: u32) -> io::Result<()> {
    // SAFETY: these calls use no memory.
    unsafe {
        checked(libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as c_long))?;
        match libc::getppid() as u32 == parent {
            true => Ok(()),
            false => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }
}

/// Gives the process fixed addresses, all the descriptors that it may have, and no core dumps. Some containers forbid the
/// first; then only crash reports differ between runs.
fn make_repeatable() {
    // SAFETY: the limits are valid, and the other call uses no memory.
    unsafe {
        libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong);
        libc::setrlimit(libc::RLIMIT_CORE, &NONE);
        if let Some(mut limit) = open_files() {
            limit.rlim_cur = limit.rlim_max;
            libc::setrlimit(libc::RLIMIT_NOFILE, &limit);
        }
    }
}

fn restrict_files(rules: Option<&OwnedFd>) -> io::Result<()> {
    let (on, unused): (c_long, c_long) = (1, 0);
    // SAFETY: the ruleset is an open descriptor.
    unsafe {
        // Then a setuid program gets no privileges, and the filter cannot be removed.
        checked(libc::prctl(
            libc::PR_SET_NO_NEW_PRIVS,
            on,
            unused,
            unused,
            unused,
        ))?;
        if let Some(rules) = rules {
            checked(libc::syscall(
                libc::SYS_landlock_restrict_self,
                rules.as_raw_fd(),
                0,
            ))?;
        }
    }
    Ok(())
}

/// This comes last, because it forbids calls that the other steps need.
fn restrict_calls(filter: &[sock_filter]) -> io::Result<()> {
    let program = libc::sock_fprog {
        len: filter.len() as u16,
        filter: filter.as_ptr().cast_mut(),
    };
    let mode = libc::SECCOMP_MODE_FILTER as c_long;
    // SAFETY: the kernel only reads the filter.
    checked(unsafe { libc::prctl(libc::PR_SET_SECCOMP, mode, &program) }).map(drop)
}

/// `exec` closes all other descriptors. We cannot close them now: one of them reports an error of `exec`.
fn keep_only(inherited: &[(RawFd, RawFd)]) -> io::Result<()> {
    let above = inherited.iter().map(|(_, to)| to + 1).max().unwrap_or(0);
    let mut moved = [(0, 0); 2];
    // SAFETY: these calls use no memory, and change only the descriptors of the new process.
    unsafe {
        // Our descriptors may have the numbers that the process expects for others.
        for (moved, (from, to)) in moved.iter_mut().zip(inherited) {
            *moved = (
                checked(libc::fcntl(*from, libc::F_DUPFD, above))? as RawFd,
                *to,
            );
        }
        if libc::syscall(
            libc::SYS_close_range,
            3,
            u32::MAX,
            libc::CLOSE_RANGE_CLOEXEC,
        ) < 0
        {
            // Linux before 5.11.
            for fd in 3..libc::sysconf(libc::_SC_OPEN_MAX).min(1 << 20) as RawFd {
                libc::fcntl(fd, libc::F_SETFD, libc::FD_CLOEXEC);
            }
        }
        for (from, to) in moved.into_iter().take(inherited.len()) {
            checked(libc::dup2(from, to))?;
        }
    }
    Ok(())
}
