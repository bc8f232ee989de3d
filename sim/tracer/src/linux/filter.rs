//! The seccomp filter. It lists the calls that pass; all others stop the thread, and fail if no tracer is there.

use libc::{BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_LD, BPF_RET, BPF_W};
use redrill_process::system_calls_named;

use super::calls::memory;

/// None of these waits for another process, reads a clock, takes a process id or reaches a network.
const PASSING: &str = "\
    munmap mprotect madvise mincore msync mlock mlock2 munlock mlockall munlockall membarrier \
    get_mempolicy set_mempolicy mbind pkey_alloc pkey_free pkey_mprotect mseal map_shadow_stack memfd_create shmget \
    shmat shmdt shmctl \
    creat pread64 preadv pwrite64 pwritev lseek fstat statfs fstatfs getdents getdents64 getcwd chdir fchdir mkdir \
    mkdirat rmdir rename renameat renameat2 link linkat symlink symlinkat mknod mknodat truncate \
    ftruncate fallocate fadvise64 readahead fchmod fchown umask utime \
    utimes futimesat utimensat fsync fdatasync sync_file_range syncfs getxattr lgetxattr fgetxattr setxattr lsetxattr \
    fsetxattr listxattr llistxattr flistxattr removexattr lremovexattr fremovexattr \
    pipe pipe2 socketpair eventfd eventfd2 signalfd signalfd4 epoll_create epoll_create1 inotify_init inotify_init1 \
    inotify_add_watch inotify_rm_watch \
    rt_sigaction rt_sigprocmask rt_sigpending rt_sigreturn sigaltstack arch_prctl set_robust_list personality \
    getuid geteuid getgid getegid getresuid getresgid getgroups setuid setgid setreuid setregid setresuid setresgid \
    setfsuid setfsgid setgroups capget capset uname getrlimit setrlimit sched_get_priority_min sched_get_priority_max";

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

/// System calls of the x32 interface have this bit.
const X32: u32 = 0x4000_0000;

/// Each word is a `sock_filter`.
pub(super) fn rules(places_memory: bool) -> Vec<u64> {
    let rule = |code: u32, [if_true, if_false]: [u64; 2], value: u32| {
        u64::from(code) | if_true << 16 | if_false << 24 | u64::from(value) << 32
    };
    let load = |offset| rule(BPF_LD | BPF_W | BPF_ABS, [0, 0], offset);
    let decide = |action| rule(BPF_RET, [0, 0], action);
    let refuse = decide(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32);
    let mut rules = vec![
        load(4),
        rule(BPF_JMP | BPF_JEQ, [1, 0], AUDIT_ARCH_X86_64),
        refuse,
        load(0),
        rule(BPF_JMP | BPF_JGE, [0, 1], X32),
        refuse,
    ];
    let for_memory = system_calls_named(memory::CALLS).filter(|_| !places_memory);
    for number in for_memory.chain(system_calls_named(PASSING)) {
        rules.extend([
            rule(BPF_JMP | BPF_JEQ, [0, 1], number),
            decide(libc::SECCOMP_RET_ALLOW),
        ]);
    }
    rules.push(decide(libc::SECCOMP_RET_TRACE));
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_listed_name_is_a_system_call() {
        assert_eq!(
            system_calls_named(PASSING).count(),
            PASSING.split(' ').count()
        );
    }
}
