//! Finds the handler of each call that stops a thread.

#![allow(
    non_upper_case_globals,
    reason = "the names of system calls are those of libc"
)]

mod control;
pub(super) mod epoll;
mod files;
pub(super) mod futex;
pub(super) mod local;
mod machine;
pub(super) mod memory;
mod poll;
pub(super) mod signals;
mod tasks;
mod time;
pub(super) mod timers;
pub(super) mod transfer;

use libc::*;
use redrill_process::system_call_name;

use super::Tracer;
use super::call::{Answer, Call, returns};
use crate::Network;

impl Tracer {
    pub(super) fn attempt(&mut self, call: &mut Call, network: &mut dyn Network) -> Answer {
        match call.number {
            SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg | SYS_recvmmsg | SYS_write
            | SYS_writev | SYS_sendto | SYS_sendmsg | SYS_sendmmsg => self.transfer(call, network),
            SYS_sendfile | SYS_copy_file_range | SYS_preadv2 | SYS_pwritev2 => {
                self.copy(call, network)
            }
            SYS_futex => self.futex(call),
            SYS_poll | SYS_ppoll => self.poll(call, network),
            SYS_select | SYS_pselect6 => self.select(call, network),
            SYS_epoll_ctl => self.epoll_control(call),
            SYS_epoll_wait | SYS_epoll_pwait | SYS_epoll_pwait2 => self.epoll_wait(call, network),
            SYS_socket => self.socket(call),
            SYS_bind | SYS_listen | SYS_accept | SYS_accept4 | SYS_connect | SYS_shutdown
            | SYS_getsockname | SYS_getpeername | SYS_setsockopt | SYS_getsockopt => {
                self.on_socket(call, network)
            }
            SYS_close => self.forget_descriptors(call, call.int(0), call.int(0)),
            SYS_close_range => self.close_range(call),
            SYS_dup => self.duplicate(call, None),
            SYS_dup2 | SYS_dup3 => self.duplicate(call, Some(call.int(1))),
            SYS_fcntl => self.fcntl(call),
            SYS_ioctl => self.ioctl(call, network),
            SYS_flock => self.flock(call),
            SYS_open | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_unlink
            | SYS_chmod | SYS_chown | SYS_lchown => self.on_path(call, 0, network),
            SYS_openat | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2
            | SYS_readlinkat | SYS_unlinkat | SYS_fchmodat | SYS_fchmodat2 | SYS_fchownat => {
                self.on_path(call, 1, network)
            }
            _ => self.attempt_without_descriptor(call),
        }
    }

    fn attempt_without_descriptor(&mut self, call: &mut Call) -> Answer {
        match call.number {
            SYS_clock_gettime | SYS_clock_getres | SYS_gettimeofday | SYS_time | SYS_times
            | SYS_getrusage => self.read_clock(call),
            SYS_nanosleep | SYS_clock_nanosleep => self.sleep(call),
            SYS_sched_yield => self.yield_turn(call),
            SYS_alarm | SYS_setitimer | SYS_getitimer => self.interval_timer(call),
            SYS_timer_create | SYS_timerfd_create => self.create_timer(call),
            SYS_timer_settime | SYS_timer_gettime | SYS_timer_getoverrun | SYS_timer_delete
            | SYS_timerfd_settime | SYS_timerfd_gettime => self.on_timer(call),
            SYS_clone | SYS_fork | SYS_vfork => self.create_task(call),
            SYS_execve | SYS_execveat => self.execute(call),
            SYS_exit | SYS_exit_group => self.exit(call),
            SYS_wait4 | SYS_waitid => self.wait_for_child(call),
            SYS_kill | SYS_tkill | SYS_tgkill | SYS_rt_sigqueueinfo | SYS_rt_tgsigqueueinfo => {
                self.signal(call)
            }
            SYS_pause | SYS_rt_sigsuspend | SYS_rt_sigtimedwait => self.wait_for_signal(call),
            SYS_getpid => returns(call.pid),
            SYS_gettid => returns(call.tid),
            SYS_set_tid_address => self.set_exit_futex(call),
            SYS_getppid | SYS_getpgrp | SYS_setsid => self.with_real_ids(call, &[], true),
            SYS_getpgid | SYS_getsid => self.with_real_ids(call, &[0], true),
            SYS_setpgid => self.with_real_ids(call, &[0, 1], false),
            SYS_prlimit64
            | SYS_get_robust_list
            | SYS_sched_getparam
            | SYS_sched_getscheduler
            | SYS_sched_getattr
            | SYS_sched_rr_get_interval => self.with_real_ids(call, &[0], false),
            SYS_getpriority if call.arguments[0] == 0 => self.with_real_ids(call, &[1], false),
            // All threads have the same core and the same priority.
            SYS_sched_setaffinity
            | SYS_sched_setparam
            | SYS_sched_setscheduler
            | SYS_sched_setattr
            | SYS_setpriority
            | SYS_ioprio_set => returns(0),
            SYS_getrandom | SYS_sched_getaffinity | SYS_getcpu | SYS_sysinfo => {
                self.describe_machine(call)
            }
            SYS_brk | SYS_mmap | SYS_mremap => self.place_memory(call),
            SYS_prctl => self.prctl(call),
            // Libraries only try these, and have another way.
            SYS_clone3 | SYS_rseq | SYS_io_uring_setup | SYS_pidfd_open | SYS_openat2 => {
                Err(ENOSYS)
            }
            SYS_splice | SYS_tee | SYS_vmsplice => Err(EINVAL),
            number => {
                let name = system_call_name(number as u32)
                    .map_or(number.to_string(), |it| format!("`{it}`"));
                self.refuse_call(call, format!("use the system call {name}"), ENOSYS)
            }
        }
    }

    pub(super) fn refuse_call(&mut self, call: &Call, what: String, error: c_int) -> Answer {
        self.refuse(call.program, what);
        Err(error)
    }
}
