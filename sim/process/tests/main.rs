//! Confined processes, with a kernel that answers every call with 0. These tests need a C compiler.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![cfg(all(test, target_os = "linux", target_arch = "x86_64"))]

use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::Command;

use redrill_process::shim::{Call, Requests};
use redrill_process::{Ended, Launch, Process, Turn, system_call_name};
use tempfile::TempDir;

const HEADERS: [&str; 7] = [
    "fcntl",
    "signal",
    "stdlib",
    "sys/resource",
    "sys/socket",
    "sys/syscall",
    "unistd",
];

/// A compiled program, and its working directory.
struct Program(TempDir);

impl Program {
    /// `code` is the body of `main`, which has the number in its argument as `number`.
    fn new(code: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let headers = HEADERS.map(|it| format!("#include <{it}.h>\n")).concat();
        let main =
            format!("int main(int count, char **words) {{ int number = atoi(words[1]); {code} }}");
        std::fs::write(folder.path().join("main.c"), headers + &main).unwrap();
        let mut compiler = Command::new("cc");
        compiler.args(["-D_GNU_SOURCE", "-o", "main", "main.c"]);
        assert!(compiler.current_dir(&folder).status().unwrap().success());
        Self(folder)
    }

    fn launch(&self, number: u32) -> Launch {
        let program = self.0.path().join("main");
        Launch::server(&program, &number.to_string(), self.0.path())
    }

    /// How it ends, and the names of the calls that it could not make.
    fn run(&self, number: u32) -> (Ended, Vec<String>) {
        let mut process = Process::start(&self.launch(number), &[], |_| {}).unwrap();
        let mut names = Vec::new();
        while process.wait_for_turn(process.id()) == Turn::Called {
            let queued = &process.shared().requests;
            let mut bytes = vec![0; queued.length()];
            queued.copy_to(0, &mut bytes);
            queued.clear();
            for request in Requests(&bytes).filter(|it| it.call == Call::Unsupported) {
                let name = system_call_name(request.numbers[0] as u32);
                names.push(
                    name.unwrap_or(str::from_utf8(request.bytes).unwrap())
                        .to_owned(),
                );
            }
            process.give_turn(0);
        }
        (process.end(), names)
    }
}

/// Whether `attempt` kills a process of ours, whose id it gets. That id is also the id of its group.
fn kills(attempt: impl FnOnce(u32)) -> bool {
    let mut target = Command::new("sleep")
        .arg("600")
        .process_group(0)
        .spawn()
        .unwrap();
    attempt(target.id());
    // SAFETY: it uses no memory, and we have not waited for our child yet.
    unsafe { libc::kill(target.id() as i32, libc::SIGTERM) };
    target.wait().unwrap().signal() == Some(libc::SIGKILL)
}

#[test]
fn no_way_to_send_a_signal_reaches_a_process_outside() {
    let ways = [
        ("killpg", "killpg(number, SIGKILL);"),
        ("sigqueue", "sigqueue(number, SIGKILL, (union sigval){0});"),
        ("kill", "syscall(SYS_kill, number, SIGKILL);"),
        ("tkill", "syscall(SYS_tkill, number, SIGKILL);"),
        ("tgkill", "syscall(SYS_tgkill, number, number, SIGKILL);"),
        (
            "rt_sigqueueinfo",
            "syscall(SYS_rt_sigqueueinfo, number, SIGKILL, &(siginfo_t){.si_code = SI_QUEUE});",
        ),
        (
            "rt_tgsigqueueinfo",
            "syscall(SYS_rt_tgsigqueueinfo, number, number, SIGKILL, &(siginfo_t){.si_code = SI_QUEUE});",
        ),
        (
            "pidfd_send_signal",
            "char path[32]; __builtin_sprintf(path, \"/proc/%d\", number); syscall(424, syscall(SYS_open, path, 0), SIGKILL, 0, 0);",
        ),
    ];
    for (name, code) in ways {
        let program = Program::new(code);
        let mut unconfined = Command::new(program.0.path().join("main"));
        assert!(
            kills(|pid| _ = unconfined.arg(pid.to_string()).status()),
            "{name}"
        );
        assert!(
            !kills(|pid| assert_eq!(program.run(pid).1, [name])),
            "{name}"
        );
        let without_shim = |pid| _ = redrill_process::output_of(&program.launch(pid));
        assert!(!kills(without_shim), "{name}");
    }
}

#[test]
fn a_process_cannot_make_the_kernel_send_a_signal_to_another() {
    let program = Program::new(
        "fcntl(0, F_SETOWN, number); prlimit(number, RLIMIT_CPU, &(struct rlimit){500, 500}, 0);",
    );
    kills(|pid| assert_eq!(program.run(pid).1, ["fcntl", "prlimit64"]));
}

#[test]
fn a_process_can_signal_itself() {
    let ended = Program::new("abort();").run(0);
    assert_eq!(ended, (Ended::Signal(libc::SIGABRT), Vec::new()));
}

#[test]
fn the_simulator_sends_no_signal_outside_on_request() {
    let program = Program::new("");
    let process = Process::start(&program.launch(0), &[], |_| {}).unwrap();
    assert!(!kills(|pid| process.kill_child(pid)));
}

#[test]
fn a_call_that_is_not_listed_is_named() {
    let program = Program::new("return getpgid(0) > 0;");
    assert_eq!(program.run(0), (Ended::Exit(0), vec!["getpgid".to_owned()]));
}

#[test]
fn a_server_gets_no_real_socket() {
    let program = Program::new("return syscall(SYS_socket, AF_INET, SOCK_STREAM, 0) > 0;");
    assert_eq!(program.run(0), (Ended::Exit(0), vec!["socket".to_owned()]));
}

#[test]
fn the_filter_lets_a_failed_start_report_its_error() {
    let folder = tempfile::tempdir().unwrap();
    let launch = Launch::server(&folder.path().join("missing"), "-", folder.path());
    let error = Process::start(&launch, &[], |_| {}).err();
    assert_eq!(error.map(|it| it.kind()), Some(io::ErrorKind::NotFound));
}

#[test]
fn system_calls_have_the_numbers_of_the_c_library() {
    let numbers = [
        libc::SYS_read,
        libc::SYS_futex,
        libc::SYS_rseq,
        libc::SYS_clone3,
        335,
    ];
    let names = [
        Some("read"),
        Some("futex"),
        Some("rseq"),
        Some("clone3"),
        None,
    ];
    assert_eq!(numbers.map(|it| system_call_name(it as u32)), names);
}
