//! The kernel under a server answers as Linux does, or says that it does not.

use std::process::Command;

use serde_json::Value;

use super::{Drill, command, other_server};
use crate::support::installed::needs;

const ALONE: [&str; 6] = [
    "--set",
    "workload.clients=[]",
    "--set",
    "cluster.replicas-per-master=0",
    "--set",
    "duration=3s",
];

/// A question with another answer in the simulation, and the reason.
type Known = (&'static str, &'static str);

impl Drill {
    fn with_checks(program: &str) -> Self {
        let drill = Self::new(&command("m1", "CHECKS.RUN"));
        let source = crate::support::root().join(format!("sim/shim/tests/programs/{program}.c"));
        let code = format!("#include {source:?}");
        drill.compile("program", "-pthread", &code);
        drill.compile("module.so", "-shared", &format!("#define MODULE\n{code}"));
        drill
    }

    fn answers_on_linux(&self) -> Vec<(String, String)> {
        let mut program = Command::new(self.0.path().join("program"));
        let output = program.current_dir(self.0.path()).output().unwrap();
        answers_in(&String::from_utf8_lossy(&output.stdout))
    }

    /// The trace hash of a run with the module.
    fn simulate(&self) -> Value {
        let more = ["--load-module", "./module.so", "--format", "json"];
        let done = self.run("redis-server", &[&ALONE[..], &more].concat());
        assert_eq!(done.code, 0, "{}{}", done.out, done.err);
        serde_json::from_str::<Value>(&done.out).unwrap()["runs"][0]["trace_hash"].take()
    }

    /// What the event log says about the limits of the kernel.
    fn limits(&self) -> Vec<String> {
        let log = self.read("o/events.ndjson");
        let lines = log.lines().filter(|it| it.contains("the server of "));
        lines.map(str::to_owned).collect()
    }
}

fn answers_in(output: &str) -> Vec<(String, String)> {
    let lines = output.lines();
    let checks = lines.filter_map(|it| it.strip_prefix("check: ")?.rsplit_once(": "));
    Vec::from_iter(checks.map(|(question, answer)| (question.into(), answer.into())))
}

#[track_caller]
fn compare(program: &str, known: &[Known]) -> (Drill, Value) {
    let drill = Drill::with_checks(program);
    let (hash, linux) = (drill.simulate(), drill.answers_on_linux());
    let log = drill.read("o/logs/m1.log");
    let ours = answers_in(&log);
    assert_eq!(linux.last().unwrap().0, "end");
    assert_eq!(ours.len(), linux.len(), "{log}");
    let different = Vec::from_iter(linux.iter().zip(&ours).filter(|it| it.0 != it.1));
    assert_eq!(
        Vec::from_iter(different.iter().map(|it| &it.0.0)),
        Vec::from_iter(known.iter().map(|it| it.0)),
        "on Linux and simulated: {different:?}"
    );
    (drill, hash)
}

#[test]
fn destructors_and_exit_handlers_make_their_calls_and_a_seed_has_one_trace() {
    needs!(RedisServer);
    let (drill, hash) = compare("endings", &[]);
    assert_eq!([drill.simulate(), drill.simulate()], [hash.clone(), hash]);
}

#[test]
fn locks_are_those_of_linux() {
    needs!(RedisServer);
    compare("locks", &[]);
}

#[test]
fn signals_are_those_of_linux() {
    needs!(RedisServer);
    compare("signals", &[]);
}

#[test]
fn sockets_are_those_of_linux() {
    needs!(RedisServer);
    let known = [
        (
            "bind to a used port",
            "ports have no addresses here; a second listener is named in the log",
        ),
        (
            "a copy shares O_NONBLOCK",
            "the shim keeps the flag by descriptor, to need no call for it",
        ),
        ("fstat says socket", "the real descriptor is /dev/null"),
    ];
    compare("sockets", &known);
}

#[test]
fn events_are_those_of_linux() {
    needs!(RedisServer);
    let queued = "`epoll_ctl` is only queued, which saves two context switches, so it cannot fail";
    compare(
        "events",
        &[
            ("second EPOLL_CTL_ADD", queued),
            ("second EPOLL_CTL_DEL", queued),
        ],
    );
}

#[test]
fn clocks_and_names_are_those_of_linux() {
    needs!(RedisServer);
    let known = [
        ("the time of a new file agrees with time", "files are real"),
        (
            "a sleep takes processor time",
            "computing takes no time, so these clocks are the monotonic one",
        ),
        (
            "getpid agrees with the system call",
            "the real id differs between runs",
        ),
        ("/proc can be opened", "it describes the real machine"),
    ];
    compare("machine", &known);
}

#[test]
fn a_call_that_is_not_simulated_ends_the_run_with_its_name() {
    needs!(RedisServer);
    let hidden = "sigset_t all; sigfillset(&all); sigprocmask(SIG_BLOCK, &all, 0); signal(SIGSYS, SIG_IGN); sync();";
    let calls = [
        (
            "timerfd_create(CLOCK_MONOTONIC, 0);",
            "the system call `timerfd_create`",
        ),
        (
            "timer_t timer; timer_create(CLOCK_MONOTONIC, 0, &timer);",
            "the system call `timer_create`",
        ),
        (hidden, "the system call `sync`"),
        (
            "if (!fork()) setsid(); sleep(1);",
            "the system call `setsid`",
        ),
        ("syscall(999);", "system call 999"),
        ("killpg(0, 0);", "`killpg`"),
        (
            "int ends[2]; pipe(ends); fdopen(ends[0], \"r\");",
            "`fdopen of a socket or a pipe`",
        ),
    ];
    let drill = Drill::new("");
    for (code, name) in calls {
        let printed = drill.ends_with(4, &["--load-module", &drill.module(code)]);
        assert!(
            printed.contains(&format!("m1 uses {name}, which")),
            "{printed}"
        );
    }
}

#[test]
fn what_has_no_effect_is_named_once() {
    needs!(RedisServer);
    let drill = Drill::new("tcp-keepalive = 60\nwatchdog-period = 500\n");
    let code = "#include <signal.h>\n#include <sys/socket.h>\n#include <unistd.h>\nstatic void handle(int signal) {}
        int RedisModule_OnLoad(void *context) {
            void (*name)(void *, const char *, int, int);
            (*(int (**)(const char *, void *)) context)(\"RedisModule_SetModuleAttribs\", &name);
            name(context, \"mine\", 1, 1);
            alarm(1);
            signal(SIGCHLD, handle);
            socket(AF_INET, SOCK_DGRAM, 0);
            return setsockopt(socket(AF_INET, SOCK_STREAM, 0), SOL_SOCKET, SO_SNDBUF, &(int){4096}, sizeof(int));
        }";
    let module = drill.compile("module.so", "-shared", code);
    drill.ends_with(103, &["--set", "duration=1s", "--load-module", &module]);
    let limits = drill.limits();
    let names = [
        "`alarm`",
        "`setitimer`",
        "SIGCHLD",
        "not TCP",
        "`SO_SNDBUF`",
        "after 60 s",
    ];
    let counts = names.map(|name| limits.iter().filter(|it| it.contains(name)).count());
    assert_eq!((counts, limits.len()), ([1; 6], 6), "{limits:#?}");
}

#[test]
fn servers_fork_sleep_and_crash_without_touching_a_limit() {
    needs!(RedisServer);
    let steps = [
        command("m1", "BGSAVE"),
        command("m2", "BGREWRITEAOF"),
        command("m3", "DEBUG SLEEP 0.1"),
        command("r1", "DEBUG SEGFAULT"),
    ];
    let others = ["v=6.2.", "v=8.8.", "v=9.1."]
        .into_iter()
        .filter_map(other_server);
    for server in others.chain(["redis-server".to_owned()]) {
        let drill = Drill::new(&format!("appendonly = 'yes'\n{}", steps.concat()));
        let done = drill.run(&server, &["--set", "duration=2s"]);
        assert_eq!(done.code, 102, "{server}: {}{}", done.out, done.err);
        for (node, line) in [
            ("m1", "DB saved on disk"),
            ("m2", "rewrite finished successfully"),
            ("r1", "BUG REPORT END"),
        ] {
            assert!(
                drill.read(&format!("o/logs/{node}.log")).contains(line),
                "{server}: {line}"
            );
        }
        assert_eq!(drill.limits(), [""; 0], "{server}");
    }
}
