//! The seccomp filter: which system calls reach the real kernel.
//!
//! A call that the shim does not see would use the real clock, block with the turn, or act on a descriptor that is only a
//! placeholder. So a server may make only the calls that are listed here, and any other raises `SIGSYS`, on which the shim
//! reports its name.
//!
//! The filter is installed before `exec`, so it must let that call pass. The shim refuses it, and a program that is started
//! in spite of that has the same filter.

use libc::{BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_LD, BPF_RET, BPF_W, sock_filter};
use libc::{SECCOMP_RET_ALLOW as ALLOW, SECCOMP_RET_ERRNO, SECCOMP_RET_TRAP as TRAP};

use crate::system_calls_named;

const MEMORY: &str = "\
    brk mmap munmap mremap mprotect madvise mincore msync mlock mlock2 munlock mlockall munlockall membarrier \
    get_mempolicy set_mempolicy mbind";

/// Files are real. Syncs are missing, because the simulated disk must know of them.
const FILES: &str = "\
    open openat creat close dup dup2 dup3 read readv pread64 preadv write writev pwrite64 pwritev lseek stat fstat \
    lstat newfstatat statx statfs fstatfs access faccessat faccessat2 readlink readlinkat getdents getdents64 getcwd \
    mkdir mkdirat rmdir rename renameat renameat2 link linkat symlink symlinkat unlink unlinkat truncate ftruncate \
    fallocate fadvise64 readahead flock chmod fchmod fchmodat umask fcntl";

/// The shim needs these for threads, children and signal handlers.
const TASKS: &str = "\
    execve clone clone3 exit exit_group wait4 futex pause sched_yield set_tid_address set_robust_list rseq arch_prctl \
    prctl rt_sigaction rt_sigprocmask rt_sigpending rt_sigreturn sigaltstack restart_syscall";

/// The C library reads the real clock and real random numbers for itself, for `malloc` and the names of temporary files.
const QUESTIONS: &str = "\
    getpid gettid getppid getuid geteuid getgid getegid uname sysinfo getcpu getrlimit sched_getaffinity \
    sched_getparam sched_getscheduler sched_get_priority_min sched_get_priority_max clock_getres clock_gettime \
    gettimeofday time getrandom";

/// A ring can create sockets too, and the last two calls reach the descriptors of other processes.
const NETWORK: &str = "socket socketpair io_uring_setup pidfd_getfd ptrace";

const SIGNALS: &str = "kill tkill tgkill rt_sigqueueinfo rt_tgsigqueueinfo pidfd_send_signal";

/// `F_SETOWN` and `F_SETOWN_EX` choose a process that gets `SIGIO`.
const SIGNALS_BY_FCNTL: [u32; 2] = [8, 15];

/// `FIOSETOWN` and `SIOCSPGRP` do the same. `TIOCSTI` and `TIOCSIG` send signals through a terminal.
const SIGNALS_BY_IOCTL: [u32; 4] = [0x8901, 0x8902, 0x5412, 0x4004_5436];

/// `TCGETS`, `TCGETS2` and `TIOCGWINSZ` ask whether a file is a terminal. The last one is `FIONREAD`.
const QUESTIONS_BY_IOCTL: [u32; 4] = [0x5401, 0x802c_542a, 0x5413, 0x541b];

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

/// System calls of the x32 interface have this bit.
const X32: u32 = 0x4000_0000;

/// Offsets in `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const ARGUMENTS: u32 = 16;

const NO_ACCESS: u32 = SECCOMP_RET_ERRNO | libc::EACCES as u32;
const NOT_PERMITTED: u32 = SECCOMP_RET_ERRNO | libc::EPERM as u32;

/// The first rule that matches decides.
pub(super) struct Filter {
    rules: Vec<sock_filter>,
    /// The rule that compares with the id of the process, which we know only after the fork.
    own_pid: usize,
}

impl Filter {
    /// Only the shim can report a forbidden call. In a process without it, the call just returns an error.
    pub(super) fn new(has_shim: bool) -> Self {
        let for_network = if has_shim { TRAP } else { NO_ACCESS };
        let for_signals = if has_shim { TRAP } else { NOT_PERMITTED };
        let rules = vec![
            load(ARCHITECTURE),
            jump(BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0),
            decide(for_network),
            load(NUMBER),
            jump(BPF_JGE, X32, 0, 1),
            decide(for_network),
        ];
        let mut filter = Self { rules, own_pid: 0 };
        filter.own_pid = filter.by_argument(libc::SYS_tgkill, (0, 0), ALLOW);
        filter.by_name(SIGNALS, for_signals);
        for command in SIGNALS_BY_FCNTL {
            filter.by_argument(libc::SYS_fcntl, (1, command), for_signals);
        }
        for request in SIGNALS_BY_IOCTL {
            filter.by_argument(libc::SYS_ioctl, (1, request), for_signals);
        }
        // A low limit of processor time kills a process.
        filter.by_argument(libc::SYS_prlimit64, (0, 0), ALLOW);
        filter.by_name("prlimit64", for_signals);
        filter.by_name(NETWORK, for_network);
        if has_shim {
            filter.allow_calls_of_server();
        }
        filter
            .rules
            .push(decide(if has_shim { TRAP } else { ALLOW }));
        filter
    }

    /// It allocates nothing.
    pub(super) fn for_process(&mut self, pid: u32) -> &[sock_filter] {
        self.rules[self.own_pid].k = pid;
        &self.rules
    }

    fn allow_calls_of_server(&mut self) {
        for names in [TASKS, MEMORY, FILES, QUESTIONS] {
            self.by_name(names, ALLOW);
        }
        for request in QUESTIONS_BY_IOCTL {
            self.by_argument(libc::SYS_ioctl, (1, request), ALLOW);
        }
        self.by_argument(libc::SYS_sched_setaffinity, (0, 0), ALLOW);
    }

    fn by_name(&mut self, names: &str, action: u32) {
        for number in system_calls_named(names) {
            self.rules
                .extend([jump(BPF_JEQ, number, 0, 1), decide(action)]);
        }
    }

    /// For calls whose argument with this index, an `int`, has this value. Returns the index of the comparison.
    fn by_argument(
        &mut self,
        call: libc::c_long,
        (index, value): (u32, u32),
        action: u32,
    ) -> usize {
        self.rules.extend([
            jump(BPF_JEQ, call as u32, 0, 4),
            load(ARGUMENTS + 8 * index),
            jump(BPF_JEQ, value, 0, 1),
            decide(action),
            load(NUMBER),
        ]);
        self.rules.len() - 3
    }
}

const fn rule(code: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    let code = code as u16;
    sock_filter { code, jt, jf, k }
}

const fn load(offset: u32) -> sock_filter {
    rule(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0)
}

/// Skips the first number of rules if the comparison is true, and otherwise the second.
const fn jump(comparison: u32, value: u32, if_true: u8, if_false: u8) -> sock_filter {
    rule(BPF_JMP | comparison, value, if_true, if_false)
}

const fn decide(action: u32) -> sock_filter {
    rule(BPF_RET, action, 0, 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_listed_name_is_a_system_call() {
        let lists = [MEMORY, FILES, TASKS, QUESTIONS, NETWORK, SIGNALS];
        for name in lists.iter().flat_map(|it| it.split(' ')) {
            assert_eq!(system_calls_named(name).count(), 1, "{name}");
        }
    }
}
