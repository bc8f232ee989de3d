//! Programs on a host without a network. These tests need a C compiler and Python.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![cfg(all(test, target_os = "linux", target_arch = "x86_64"))]

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self, UnixListener};
use std::path::Path;
use std::process::Command;

use redrill_process::{Ended, Launch, Role};
use redrill_tracer::{Connections, Host, Network, ProgramId, SocketId, Status, TcpOptions, Tracer};

struct Nothing;

impl Network for Nothing {
    fn connect(
        &mut self,
        _: ProgramId,
        _: SocketId,
        _: SocketAddr,
        _: &TcpOptions,
    ) -> Option<SocketAddr> {
        None
    }

    fn set_options(&mut self, _: SocketId, _: &TcpOptions) {}

    fn names(&self) -> Vec<(String, IpAddr)> {
        vec![("redis-0".to_owned(), Ipv4Addr::new(10, 0, 0, 7).into())]
    }
}

impl Connections for Nothing {
    fn status(&self, _: SocketId) -> Status<'_> {
        Status::default()
    }

    fn consume(&mut self, _: SocketId, _: usize) {}

    fn send(&mut self, _: SocketId, _: &[u8]) -> usize {
        0
    }

    fn shut_down(&mut self, _: SocketId) {}

    fn close(&mut self, _: SocketId) {}
}

/// What the last program of a run has done.
#[derive(PartialEq, Debug)]
struct Done {
    ended: Option<Ended>,
    output: String,
    refused: Vec<String>,
    seconds: u64,
}

/// Runs commands of the shell side by side, until the last one ends or nothing can happen. It gets `SIGTERM` if it prints
/// `ready`.
fn run(seed: u64, commands: &[&str]) -> Done {
    let folder = tempfile::tempdir().unwrap();
    let host = Host {
        folder: folder.path().to_owned(),
        epoch_ms: 1_700_000_000_000,
        ip: Ipv4Addr::new(192, 0, 2, 1).into(),
        seed,
    };
    let (mut tracer, mut now_us) = (Tracer::new(host).unwrap(), 0);
    for (program, command) in (0..).zip(commands) {
        let launch = Launch {
            program: "/bin/sh".into(),
            arguments: ["sh", "-c", command].map(Into::into).to_vec(),
            environment: std::env::vars_os().collect(),
            folder: folder.path().join("tmp"),
            role: Role::Program,
        };
        tracer.start(program, &launch, seed).unwrap();
    }
    let last = commands.len() as ProgramId - 1;
    let mut output = Vec::new();
    while tracer.ended(last).is_none() && tracer.next_us() != u64::MAX {
        now_us = tracer.next_us().max(now_us);
        tracer.run(now_us, &mut Nothing).unwrap();
        let printed = tracer.take_output(last);
        if printed.starts_with(b"ready") {
            tracer.terminate(last);
        }
        output.extend(printed);
    }
    Done {
        ended: tracer.ended(last),
        output: String::from_utf8_lossy(&output).into_owned(),
        refused: tracer.refused(last).to_vec(),
        seconds: now_us / 1_000_000,
    }
}

fn python(code: &str) -> String {
    format!("python3 -S - <<'END'\nimport os, socket, time\n{code}\nEND")
}

/// The command of a compiled program.
fn compile(folder: &Path, source: &Path, flag: &str) -> String {
    let program = folder.join("program");
    let mut compiler = Command::new("cc");
    compiler
        .args(["-pthread", flag, "-o"])
        .args([&program, source]);
    assert!(compiler.status().unwrap().success());
    program.display().to_string()
}

#[test]
fn a_script_with_pipes_and_children_sleeps_in_simulated_time() {
    let done = run(0, &["(sleep 3600; date -u +%H:%M) | tr : . & wait; exit 3"]);
    assert_eq!((done.ended, done.seconds), (Some(Ended::Exit(3)), 3_600));
    assert_eq!(done.output, "23.13\n");
}

#[test]
fn a_script_that_dies_of_sigterm_does_not_hide_the_exit_code_of_its_service() {
    for (code, ended) in [(1, Ended::Exit(1)), (0, Ended::Signal(libc::SIGTERM))] {
        let service = format!("trap \"exit {code}\" TERM; echo ready; sleep 99 & wait");
        assert_eq!(
            run(0, &[&format!("sh -c '{service}'; true")]).ended,
            Some(ended)
        );
    }
}

#[test]
fn either_end_of_a_named_pipe_can_come_first() {
    let done = run(
        0,
        &["mkfifo a b; (sleep 1; echo one > a; echo two > b) & cat a; sleep 1; cat b"],
    );
    assert_eq!((&*done.output, done.seconds), ("one\ntwo\n", 2));
}

#[test]
#[ignore = "needs Python"]
fn ids_times_random_numbers_and_the_order_of_threads_follow_the_seed() {
    let code = python(
        "import random, threading
def work(name):
    for _ in range(5): time.sleep(random.random() / 1000); print(name, time.time_ns(), end=' ')
for name in 'abc': threading.Thread(target=work, args=[name]).start()
print(os.getpid(), hash('a'), os.urandom(4), open('/dev/urandom', 'rb').read(4))",
    );
    let first = run(1, &[&code]);
    assert_eq!(first.ended, Some(Ended::Exit(0)), "{first:?}");
    assert_eq!(first, run(1, &[&code]));
    assert_ne!(first.output, run(2, &[&code]).output);
}

/// Refuses these calls to this thread and its children, as containers do.
fn forbid(calls: &[i64]) {
    let rule = |code, jf, k| libc::sock_filter { code, jt: 0, jf, k };
    let refuse = |it: &i64| {
        [
            rule(0x15, 1, *it as u32),
            rule(6, 0, libc::SECCOMP_RET_ERRNO | 1),
        ]
    };
    let rules = [rule(0x20, 0, 0)]
        .into_iter()
        .chain(calls.iter().flat_map(refuse));
    let mut rules = Vec::from_iter(rules.chain([rule(6, 0, libc::SECCOMP_RET_ALLOW)]));
    let (len, filter) = (rules.len() as u16, rules.as_mut_ptr());
    let program = libc::sock_fprog { len, filter };
    #[allow(unsafe_code, reason = "there is no safe way to install a filter")]
    // SAFETY: the program and its rules outlive the calls.
    unsafe {
        assert_eq!(
            libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_i64, 0_i64, 0_i64, 0_i64),
            0
        );
        assert_eq!(
            libc::prctl(libc::PR_SET_SECCOMP, 2_i64, &raw const program),
            0
        );
    }
}

#[test]
#[ignore = "needs Python"]
fn in_a_container_addresses_and_the_random_numbers_of_openssl_repeat() {
    forbid(&[
        libc::SYS_unshare,
        libc::SYS_pidfd_getfd,
        libc::SYS_personality,
    ]);
    let code = python(
        "import ssl\nlong = bytearray(1 << 20)\nlong *= 2\nprint(ssl.RAND_bytes(8), id(long), len(long))",
    );
    let first = run(0, &[&code]);
    assert_eq!(first.ended, Some(Ended::Exit(0)), "{first:?}");
    assert_eq!(first, run(0, &[&code]));
}

#[test]
#[ignore = "needs Python"]
fn a_program_takes_the_same_time_in_a_container() {
    let code = python("long = [bytearray(1 << 20) for _ in range(9)]\nprint(time.time_ns())");
    let on_host = run(0, &[&code]);
    forbid(&[libc::SYS_personality]);
    assert_eq!(run(0, &[&code]), on_host);
}

#[test]
#[ignore = "needs Python"]
fn programs_reach_each_other_by_loopback_unix_sockets_and_files() {
    let addresses = "[(2, ('127.0.0.1', 80)), (1, 'path'), (1, '\\0abstract')]";
    let server = python(&format!(
        "listeners = [socket.create_server(address, family=family) for family, address in {addresses}]
for it in listeners: it.accept()[0].send(b'hello')"
    ));
    let client = python(&format!(
        "time.sleep(1)
for family, address in {addresses}: it = socket.socket(family); it.connect(address); print(it.recv(9))
print(os.listdir(os.environ['TMPDIR']), socket.gethostbyname('redis-0'))"
    ));
    let done = run(0, &[&server, &client]);
    assert_eq!(done.output, "b'hello'\n".repeat(3) + "['path'] 10.0.0.7\n");
    assert!(done.refused.is_empty(), "{done:?}");
}

#[test]
#[ignore = "needs Python"]
fn a_socket_outside_of_tmpdir_belongs_to_its_run_and_leaves_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let code = python(&format!(
        "os.chdir({:?})
it = socket.create_server('app', family=1); os.chmod('app', 0o600)
socket.socket(1).connect(os.path.abspath('app'))
print(it.getsockname(), oct(os.stat('app').st_mode))
os.unlink('app'); socket.create_server('app', family=1)",
        folder.path()
    ));
    let done = run(0, &[&code]);
    assert_eq!(
        (done.ended, &*done.output),
        (Some(Ended::Exit(0)), "app 0o140600\n")
    );
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0);
}

#[test]
#[ignore = "needs Python"]
fn no_real_socket_is_reached_and_each_attempt_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let (path, name) = (folder.path().join("socket"), folder.path().display());
    let of_name = net::SocketAddr::from_abstract_name(name.to_string()).unwrap();
    let unix = [UnixListener::bind(&path), UnixListener::bind_addr(&of_name)].map(Result::unwrap);
    let (tcp, udp) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        UdpSocket::bind("127.0.0.1:0").unwrap(),
    );
    let ports = [tcp.local_addr(), udp.local_addr()].map(|it| it.unwrap().port());
    let code = python(&format!(
        "for family, address in [(2, ('127.0.0.1', {})), (1, {path:?}), (1, '\\0{name}')]:
    print(socket.socket(family).connect_ex(address))
socket.socket(2, socket.SOCK_DGRAM).sendto(b'x', ('127.0.0.1', {}))",
        ports[0], ports[1]
    ));
    let done = run(0, &[&code]);
    assert_eq!(done.output, format!("{}\n", libc::ECONNREFUSED).repeat(3));
    assert_eq!(done.refused.len(), 4, "{done:?}");
    tcp.set_nonblocking(true)
        .and(udp.set_nonblocking(true))
        .unwrap();
    assert!(tcp.accept().is_err() && udp.recv(&mut [0]).is_err());
    assert!(
        unix.iter()
            .all(|it| it.set_nonblocking(true).is_ok() && it.accept().is_err())
    );
}

#[test]
#[ignore = "needs Python"]
fn no_signal_reaches_a_process_outside() {
    use std::os::unix::process::CommandExt;
    let mut target = Command::new("sleep")
        .arg("600")
        .process_group(0)
        .spawn()
        .unwrap();
    let code = python(&format!(
        "import ctypes, fcntl
id, call = {}, ctypes.CDLL(None).syscall
print(call(62, id, 9), call(62, -id, 9), call(200, id, 9), call(234, id, id, 9), call(434, id, 0))
print(call(424, os.open(f'/proc/{{id}}', 0), 9, 0, 0), call(72, 0, fcntl.F_SETOWN, id), call(72, 0, fcntl.F_GETOWN))",
        target.id()
    ));
    let (done, lives) = (run(0, &[&code]), target.try_wait().unwrap().is_none());
    target.kill().and(target.wait()).unwrap();
    assert!(lives);
    assert_eq!(done.output, "-1 -1 -1 -1 -1\n-1 0 0\n");
}

#[test]
#[ignore = "needs Python"]
fn a_call_that_is_not_simulated_fails_and_is_named() {
    let done = run(0, &[&python("os.chroot('/')")]);
    assert!(done.output.contains("not implemented"), "{done:?}");
    assert_eq!(done.refused, ["use the system call `chroot`"]);
}

#[test]
fn a_static_program_has_the_simulated_clock() {
    let folder = tempfile::tempdir().unwrap();
    let source = folder.path().join("main.c");
    let code = "#include <stdio.h>\n#include <time.h>\n#include <unistd.h>\n\
        int main() { sleep(100); printf(\"%ld\", time(0)); }";
    std::fs::write(&source, code).unwrap();
    let done = run(0, &[&compile(folder.path(), &source, "-static")]);
    assert_eq!(done.output, "1700000100");
}

#[test]
fn the_checks_of_the_shim_get_the_answers_of_linux() {
    for name in ["endings", "events", "signals", "sockets"] {
        let folder = tempfile::tempdir().unwrap();
        let source = format!(
            "{}/../shim/tests/programs/{name}.c",
            env!("CARGO_MANIFEST_DIR")
        );
        let program = compile(folder.path(), source.as_ref(), "-O0");
        let on_linux = Command::new(&program)
            .current_dir(&folder)
            .output()
            .unwrap();
        let traced = run(0, &[&program]).output;
        let on_linux = String::from_utf8_lossy(&on_linux.stdout);
        let different = Vec::from_iter(
            on_linux
                .lines()
                .zip(traced.lines())
                .filter(|it| it.0 != it.1),
        );
        assert_eq!(
            (different, traced.lines().count()),
            (Vec::new(), on_linux.lines().count()),
            "{name}"
        );
    }
}
