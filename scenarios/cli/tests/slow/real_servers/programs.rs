//! `--client`: unmodified programs in simulated time. `PYTHON` is a Python with the package `redis`.

use std::net::TcpListener;

use serde_json::Value;

use super::{Drill, KILL};
use crate::support::installed::needs;
use crate::support::redrill;

const PYTHON_BEGINS: &str = "import asyncio, os, random, socket, sys, threading, time, redis\n\
    URL = os.environ['REDRILL_URL']\n";

/// m3, which has the slot of `{a}`, cannot reach its replica for a second, and then dies.
const LOSS: &str = "[[step]]\nat = \"1s\"\npartition = [\"m3\", \"r3\"]\nfor = \"1s\"\nport = \"client\"\n\
    [[step]]\nat = \"1900ms\"\ncrash = \"m3\"\nhow = \"power-off\"\nrestart-after = \"4s\"\n";

impl Drill {
    /// The command of a Python program with this code.
    fn python(&self, code: &str) -> String {
        std::fs::write(
            self.0.path().join("service.py"),
            format!("{PYTHON_BEGINS}{code}"),
        )
        .unwrap();
        let python = std::env::var("PYTHON").unwrap_or_else(|_| "python3".to_owned());
        format!("{python} service.py")
    }

    /// The summary of a run whose only client is a program.
    #[track_caller]
    fn with_client(&self, code: i32, command: &str) -> Value {
        let more = [
            "--set",
            "workload.clients=[]",
            "--format",
            "json",
            "--client",
            command,
        ];
        let done = self.run("redis-server", &more);
        assert_eq!(done.code, code, "{}{}", done.out, done.err);
        serde_json::from_str::<Value>(&done.out).unwrap()["runs"][0].take()
    }
}

#[test]
fn threads_clocks_and_random_numbers_repeat_with_the_seed() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new("");
    let command = drill.python(
        "client = redis.RedisCluster.from_url(URL)
def work(name):
    while True:
        time.sleep(random.random())
        print(name, time.time(), client.incr('{a}' + name))
for name in 'xy': threading.Thread(target=work, args=[name]).start()",
    );
    let run = || {
        let (summary, output) = (
            drill.with_client(0, &command),
            drill.read("o/logs/program.log"),
        );
        (summary["trace_hash"].clone(), output)
    };
    let first = run();
    assert!(
        first.1.contains("x 17") && first.1.contains("y 17"),
        "{}",
        first.1
    );
    assert_eq!(first, run());
}

#[test]
fn the_writes_that_redrill_finds_lost_are_those_that_the_program_misses() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(LOSS);
    let command = drill.python(
        "async def main():
    client = redis.asyncio.RedisCluster.from_url(URL, socket_timeout=0.2)
    await client.set('{a}flag', 1)
    acknowledged, until = 0, time.monotonic() + 1.7
    while time.monotonic() < until:
        await client.incr('{a}count'); await client.get('{a}count'); await client.set('{a}flag', 1)
        acknowledged += 1
        await asyncio.sleep(0.1)
    await asyncio.sleep(6)
    client = redis.asyncio.RedisCluster.from_url(URL)
    print('missing', acknowledged - int(await client.get('{a}count')))
import redis.asyncio
asyncio.run(main())",
    );
    let run = drill.with_client(0, &command);
    let lost = run["lost_acked_writes"].as_u64().unwrap();
    let output = drill.read("o/logs/program.log");
    assert!(
        lost > 3 && output.contains(&format!("missing {lost}\n")),
        "{lost}, {output}"
    );
    assert_eq!(run["lower_bounds"]["lost-acked-writes"], Value::Null);
}

#[test]
fn the_writes_of_a_program_move_with_their_slot_and_are_lost_with_its_new_master() {
    needs!(RedisServer, RedisPy);
    let moved = "[[program]]\noptional = true\n[[step]]\nat = '1s'\nmove-slots = { slots = '15495', from = 'm3', to = 'm2' }\n";
    let restart = "[[step]]\nat = '3s'\ncrash = 'm2'\nrestart-after = '300ms'\nexpect = 'any'\n[expect]\nloss = 'any'\n";
    for (steps, lost) in [(moved.to_owned(), 0), (format!("{moved}{restart}"), 20)] {
        let drill = Drill::new(&steps);
        let command = drill.python(
            "client = redis.RedisCluster.from_url(URL)
for job in range(20): client.rpush(f'{{a}}jobs:{job % 5}', job)",
        );
        let run = drill.with_client(0, &command);
        assert_eq!(run["lost_acked_writes"], lost);
        assert_eq!(run["lower_bounds"]["lost-acked-writes"], Value::Null);
    }
}

#[test]
fn keys_that_expire_hide_a_loss_only_if_they_are_gone_before_the_failover() {
    needs!(RedisServer);
    let drill = Drill::new(LOSS);
    let [late, early] =
        ["1h", "50ms"].map(|ttl| drill.ends_with(0, &["--set", &format!("workload.ttl={ttl}")]));
    assert!(
        late.contains("lost 0.8 s of acknowledged writes (9)")
            && !late.contains("keys that expire"),
        "{late}"
    );
    assert!(
        early.contains("Whether writes were lost is unknown: keys that expire"),
        "{early}"
    );
}

#[test]
fn writes_that_a_script_has_deleted_without_declaring_their_keys_are_not_lost() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(
        "[[step]]\nat = '1s'\ncrash = 'm3'\nrestart-after = '5s'\n[[program]]\noptional = true\n",
    );
    let command = drill.python(
        "client = redis.RedisCluster.from_url(URL)
for job in range(40): client.set(f'{{a}}job:{job}', 1)
client.eval(\"for job = 0, 39 do redis.call('del', '{a}job:' .. job) end\", 1, '{a}jobs')",
    );
    let run = drill.with_client(0, &command);
    assert_eq!(run["lost_acked_writes"], 0);
    assert_eq!(run["lower_bounds"]["lost-acked-writes"], Value::Null);
}

#[test]
fn steps_pause_and_kill_a_process_and_it_starts_again_with_other_random_numbers() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(
        "[[program]]\nname = 'web'\n[[step]]\nat = '500ms'\nstall = 'web'\nfor = '2s'\n\
         [[step]]\nat = '3s'\ncrash = 'web'\nrestart-after = '1s'\n",
    );
    let command = drill.python(
        "client, began = redis.RedisCluster.from_url(URL), time.monotonic()
print(client.incr('a'), client.sadd('ids', random.random()))
time.sleep(1)
print(int(time.monotonic() - began))
time.sleep(999)",
    );
    drill.with_client(0, &command);
    assert_eq!(drill.read("o/logs/web.log"), "1 1\n2\n2 1\n1\n");
}

#[test]
fn a_program_that_fails_misses_an_expectation_and_the_report_has_its_output() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(KILL);
    let command = drill.python("time.sleep(2); print('<b>paid</b>'); sys.exit(3)");
    let printed = drill.ends_with(100, &["--client", &command]);
    assert!(
        printed.contains("exited with code 3") && printed.contains("<b>paid</b>"),
        "{printed}"
    );
    let report = drill.read("o/report.html");
    assert!(report.contains("paid") && !report.contains("<b>paid"));
}

#[test]
fn a_program_that_ignores_sigterm_is_reported_with_its_unanswered_command() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(KILL);
    let code = "import signal; signal.signal(signal.SIGTERM, signal.SIG_IGN)\n\
        redis.RedisCluster.from_url(URL, socket_timeout=None).blpop('{a}jobs')";
    let error = drill.with_client(100, &drill.python(code))["client_errors"].to_string();
    assert!(
        error.contains("did not end after SIGTERM") && error.contains("`BLPOP {a}jobs` to m3"),
        "{error}"
    );
}

#[test]
fn a_program_reaches_no_real_service_and_the_message_names_serve() {
    needs!(RedisServer, RedisPy);
    let (drill, service) = (Drill::new(KILL), TcpListener::bind("127.0.0.1:0").unwrap());
    let port = service.local_addr().unwrap().port();
    let code = format!("socket.create_connection(('localhost', {port}))");
    let error = drill.with_client(100, &drill.python(&code))["client_errors"].to_string();
    for part in [&format!("connect to 127.0.0.1:{port}"), "redrill serve"] {
        assert!(error.contains(part), "{error}");
    }
    service.set_nonblocking(true).unwrap();
    assert!(service.accept().is_err());
}

#[test]
fn a_script_and_its_children_work_without_a_real_server_and_their_folder_has_one_name() {
    needs!(RedisServer, RedisCli, RedisPy);
    let drill = Drill::new("");
    let command = "sh -c 'redis-cli -c -u $REDRILL_URL incr a > $TMPDIR/n; grep -H . $TMPDIR/n'";
    let done = super::redrill(
        drill.0.path(),
        &["run", "d.toml", "--client", command, "--out", "o"],
    );
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    assert_eq!(drill.read("o/logs/program.log"), "$TMPDIR/n:1\n");
}

#[test]
fn keep_alive_ends_a_read_from_a_master_without_power() {
    needs!(RedisServer, RedisPy);
    let drill =
        Drill::new("[[step]]\nat = '1s'\ncrash = 'm3'\nhow = 'power-off'\nrestart-after = '6s'\n");
    let command = drill.python(
        "options = {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 1, socket.TCP_KEEPCNT: 2}
host, port = os.environ['REDRILL_NODES'].split(',')[2].split(':')
it = redis.Connection(host=host, port=port, socket_timeout=None, socket_keepalive=True, socket_keepalive_options=options)
it.send_command('BLPOP', '{a}jobs', 0)
began = time.monotonic()
try: it.read_response()
except redis.RedisError: print(round(time.monotonic() - began))
time.sleep(4)
redis.RedisCluster.from_url(URL).get('a')",
    );
    drill.with_client(0, &command);
    assert_eq!(drill.read("o/logs/program.log"), "4\n");
}

#[test]
fn with_tls_a_program_works_and_its_lost_writes_are_not_checked() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(
        "tls-cluster = \"yes\"\ntls-replication = \"yes\"\nuser = [\"app on >S3cret ~* +@all\"]\n",
    );
    let command = drill.python(
        "file = os.environ['REDRILL_CERTIFICATE']
client = redis.RedisCluster.from_url(URL, ssl_ca_certs=file, ssl_certfile=file)
print(client.set('a', 1), client.acl_whoami(target_nodes='default-node'))",
    );
    let run = drill.with_client(0, &command);
    assert_eq!(drill.read("o/logs/program.log"), "True app\n");
    let why = run["lower_bounds"]["lost-acked-writes"].to_string();
    assert!(why.contains("not checked"), "{run}");
}

#[test]
fn a_program_that_waits_for_a_sleeping_master_is_named_beside_the_clients_of_the_workload() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new("[[step]]\nat = '2s'\nstall = 'm3'\nfor = '8s'\n");
    let command = drill.python(
        "import signal
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = redis.RedisCluster.from_url(URL, socket_timeout=None)
while True:
    client.get('a')
    time.sleep(0.1)",
    );
    let printed = drill.ends_with(0, &["--set", "duration=11s", "--client", &command]);
    let sentence = "program could not read for 8.";
    assert!(printed.contains(sentence), "{printed}");
    assert!(
        printed.contains("program still waited for m3."),
        "{printed}"
    );
    assert!(!printed.contains("a normal failover"), "{printed}");
}

#[test]
fn a_program_that_sends_nothing_after_an_outage_is_not_late() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(KILL);
    let command = drill.python(
        "for wait in (9, 0):
    client = redis.RedisCluster.from_url(URL)
    for _ in range(5): client.get('b')
    time.sleep(wait)",
    );
    let printed = drill.ends_with(0, &["--set", "duration=11s", "--client", &command]);
    assert!(!printed.contains("shard was back after"), "{printed}");
}

#[test]
fn a_program_that_dies_silently_is_neither_late_nor_given_an_old_output() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(KILL);
    drill.with_client(103, &drill.python("print('earlier')"));
    let command = drill.python(
        "client = redis.RedisCluster.from_url(URL, retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0))
while time.sleep(0.05) is None:
    try: [client.get(key) for key in 'abc']
    except Exception: os._exit(7)",
    );
    let printed = drill.ends_with(100, &["--set", "duration=11s", "--client", &command]);
    let first = "The client program failed: it exited with code 7. Commands for";
    assert!(
        printed.contains(first) && !printed.contains("No operation"),
        "{printed}"
    );
    assert!(!drill.0.path().join("o/logs/program.log").exists());
}

#[test]
fn node_js_runs_in_simulated_time() {
    needs!(RedisServer, RedisPy);
    let (drill, example) = (
        Drill::new(KILL),
        crate::support::root().join("docs/examples/clients/write.js"),
    );
    let run = drill.with_client(0, &format!("node {} ioredis", example.display()));
    let printed: Value = serde_json::from_str(&drill.read("o/logs/program.log")).unwrap();
    assert!(printed["writes"].as_u64() > Some(100), "{printed}");
    assert_eq!(printed["writes"], run["operations"]["ok"]);
}

/// Fails if it has counted an order twice.
const COUNTS_TWICE: &str = "def send(command):
    while True:
        try:
            with socket.create_connection(os.environ['REDRILL_NODES'].split(':'), timeout=0.5) as link:
                link.sendall(command)
                return int(link.recv(99).split()[-1][1:])
        except OSError: pass
assert send(b'INCR orders\\r\\n') == 1, 'counted twice'";

impl Drill {
    /// What a hunt or a sweep prints, with one node and a program that needs only the standard library.
    #[track_caller]
    fn with_program(&self, code: i32, arguments: &str, program: &str) -> String {
        let command = self.python("");
        let file = self.0.path().join("service.py");
        std::fs::write(file, format!("import os, socket\n{program}")).unwrap();
        let fixed = "d.toml --server redis-server --set workload.clients=[] --set cluster.masters=1 \
                     --set cluster.replicas-per-master=0 --set duration=1s --client";
        let words = arguments.split(' ').chain(fixed.split_whitespace());
        let done = redrill(self.0.path(), &Vec::from_iter(words.chain([&*command])));
        assert_eq!(done.code, code, "{}{}", done.out, done.err);
        Vec::from_iter(
            done.out
                .split_whitespace()
                .chain(done.err.split_whitespace()),
        )
        .join(" ")
    }
}

#[test]
fn a_hunt_prints_a_command_that_repeats_the_failure_of_a_program() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new("");
    let printed = drill.with_program(
        100,
        "hunt --seeds 50..52 --set program=[{name='web'}]",
        COUNTS_TWICE,
    );
    assert!(
        printed.contains("| AssertionError: counted twice"),
        "{printed}"
    );
    let repeat = printed
        .split("repeat redrill ")
        .nth(1)
        .unwrap()
        .split(" --client")
        .next()
        .unwrap();
    let command = drill.python(COUNTS_TWICE);
    let done = redrill(
        drill.0.path(),
        &Vec::from_iter(repeat.split(' ').chain(["--client", &command])),
    );
    assert!(
        done.out.contains("counted twice"),
        "{}{}",
        done.out,
        done.err
    );
    assert!(
        !drill
            .read("redrill-regressions.toml")
            .contains("service.py")
    );
}

#[test]
fn a_sweep_counts_the_failures_of_a_program_and_does_not_mix_two_versions_of_it() {
    needs!(RedisServer, RedisPy);
    let drill =
        Drill::new("[[step]]\nat = '0s'\nblock = { from = 'm1', to = 'program' }\nfor = '1ms'\n");
    let sweep = "sweep --seeds 1 --out o --set step.1.at=0s,900ms";
    let printed = drill.with_program(100, sweep, "raise SystemExit(3)");
    assert!(
        printed.contains("2 x client program failed: it exited with code 3"),
        "{printed}"
    );
    assert!(
        drill
            .with_program(2, sweep, "")
            .contains("a program (--client)")
    );
}

#[test]
fn a_worker_that_shuts_down_its_blocking_connection_has_not_failed() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new("");
    let program = "import time
link = socket.create_connection(os.environ['REDRILL_NODES'].split(':'))
link.sendall(b'SET a 1\\r\\nBLPOP jobs 0\\r\\n')
link.shutdown(socket.SHUT_WR)
while link.recv(99): pass
link.close()
time.sleep(999)";
    let printed = drill.with_program(0, "run", program);
    assert!(printed.contains("No command failed"), "{printed}");
    assert_eq!(printed.matches("failed").count(), 1, "{printed}");
}

#[test]
fn a_program_finds_a_node_that_has_moved_by_the_name_of_the_service() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(
        "[[step]]\nat = \"1s\"\nrestart = \"r1\"\naddress = \"new\"\n[[program]]\noptional = true\n",
    );
    let command = drill.python(
        "time.sleep(4)
ids = {redis.Redis.from_url(URL).execute_command('CLUSTER', 'MYID') for _ in range(6)}
print(URL, len(ids), redis.RedisCluster.from_url(URL).incr('a'))",
    );
    let service = "workload.service=redis.shop.svc";
    drill.ends_with(0, &["--set", service, "--client", &command]);
    let output = drill.read("o/logs/program.log");
    assert!(
        output.contains("redis://redis.shop.svc:7000 6 1"),
        "{output}"
    );
}

#[test]
fn only_a_program_that_dies_of_the_last_sigterm_has_given_no_verdict() {
    needs!(RedisPy);
    let works = format!("import signal, time\n{COUNTS_TWICE}\n");
    let printed = |rest: &str| {
        Drill::new("").with_program(0, "run", &format!("{works}{rest}time.sleep(999)"))
    };
    let drill = Drill::new("");
    let cut_short = drill.with_program(0, "run --junit j.xml", &format!("{works}time.sleep(999)"));
    assert!(cut_short.contains("its own checks gave no verdict. Let a service handle SIGTERM"));
    assert!(
        drill
            .read("j.xml")
            .contains("<skipped message=\"SIGTERM ended it")
    );
    assert!(
        !printed("signal.signal(signal.SIGTERM, lambda *_: os._exit(0))\n").contains("no verdict")
    );
}

#[test]
fn a_run_that_cuts_a_suite_short_is_inconclusive_and_names_a_duration_that_is_enough() {
    needs!(RedisPy);
    let program = format!("import time\n{COUNTS_TWICE}\ntime.sleep(40)\nexit('a test has failed')");
    let drill = Drill::new("");
    let printed = drill.with_program(103, "run --out o", &program);
    let (_, advice) = printed
        .split_once("To let it finish without one, set ")
        .expect(&printed);
    let (option, _) = advice.split_once('.').unwrap();
    assert_eq!(
        crate::support::redrill(drill.0.path(), &["replay", "o/events.ndjson"]).code,
        103
    );
    let seconds = option.trim_start_matches("duration=").trim_end_matches('s');
    assert!(
        (41..50).contains(&seconds.parse::<u64>().unwrap()),
        "{printed}"
    );
}

#[test]
fn a_hunt_lets_a_suite_get_to_its_end() {
    needs!(RedisPy);
    let program = format!("import time\n{COUNTS_TWICE}\ntime.sleep(40)\nexit('a test has failed')");
    let printed = Drill::new("").with_program(100, "hunt --seeds 1", &program);
    assert!(printed.contains("a test has failed"), "{printed}");
}

#[test]
fn the_main_thread_of_each_program_gets_its_sigterm() {
    needs!(RedisPy);
    let program = "import os, signal, socket, threading, time
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
def work():
    host, port = os.environ['REDRILL_NODES'].split(',')[0].split(':')
    link = socket.create_connection((host, int(port)))
    while True:
        link.sendall(b'INCR b\\r\\n'); link.recv(99); time.sleep(0.2)
threading.Thread(target=work, daemon=True).start()
stop.wait()";
    let drill = Drill::new("");
    let command = drill.python(program);
    drill.ends_with(0, &["--client", &command, "--client", &command]);
}

#[test]
fn a_merged_hunt_still_says_that_a_program_gave_no_verdict() {
    needs!(RedisPy);
    let drill = Drill::new("");
    let counts = COUNTS_TWICE.replace("== 1", ">= 1");
    let program = format!("import time\n{counts}\ntime.sleep(9999)");
    drill.with_program(0, "hunt --seeds 1 --out part", &program);
    let merged = redrill(drill.0.path(), &["merge", "part", "--out", "all"]);
    assert!(
        merged.out.contains("SIGTERM ended"),
        "{}{}",
        merged.out,
        merged.err
    );
}

#[test]
fn no_command_of_a_server_raises_an_alarm_while_its_cluster_is_down() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new(
        "[cluster]\nreplicas-per-master = 0\n[[step]]\nat = '0s'\ncrash = 'm2'\nrestart-after = '5s'\nexpect = 'no-failover'\n",
    );
    let command = drill.python(
        "host, port = os.environ['REDRILL_NODES'].split(',')[0].split(':')
link = redis.Connection(host=host, port=port, protocol=2, decode_responses=True)
def send(*commands):
    link.send_packed_command(link.pack_commands(commands))
    for _ in commands:
        try: reply = link.read_response()
        except redis.RedisError as error: reply = error
    return reply
table = [each for entry in send(['COMMAND']) for each in entry[9] or [entry] if each[8]]
while 'cluster_state:ok' in send(['CLUSTER', 'INFO']): time.sleep(0.1)
for name, arity, *_ in sorted(table, key=lambda entry: 'subscribe' in entry[0]):
    words = name.split('|') + ['b'] * 9
    right, wrong = words[:max(2, abs(arity))], words[:2 if arity < 0 else arity + 1]
    send(right, wrong, ['MULTI'], right, wrong, ['EXEC'])
link.disconnect()
assert len(table) > 150 and 'cluster_state:fail' in send(['CLUSTER', 'INFO'])
time.sleep(4)
link.disconnect()
while isinstance(send(['GET', 'b']), Exception): time.sleep(0.1)",
    );
    let others = ["v=8.8", "v=9.1"]
        .into_iter()
        .filter_map(super::other_server);
    for server in others.chain(["redis-server".to_owned()]) {
        let done = drill.run(
            &server,
            &[
                "--set",
                "duration=12s",
                "--set",
                "workload.clients=[]",
                "--client",
                &command,
            ],
        );
        assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    }
}

#[test]
fn a_search_finds_the_pause_that_outlasts_the_timeout_of_a_program() {
    needs!(RedisServer, RedisPy);
    let drill = Drill::new("[[step]]\nat = '1s'\nstall = 'm3'\nfor = '100ms'\n");
    let command = drill.python(
        "host, port = os.environ['REDRILL_NODES'].split(',')[2].split(':')
it = socket.create_connection((host, port), timeout=0.5)
while True:
    it.sendall(b'SET {a} 1\\r\\n')
    it.recv(99)
    time.sleep(0.05)",
    );
    let search = "sweep d.toml --find step.1.for=400ms..600ms --seeds 1 --out o --client";
    let arguments = Vec::from_iter(search.split(' ').chain([command.as_str()]));
    let done = redrill(drill.0.path(), &arguments);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    let found: Value = serde_json::from_str(&drill.read("o/search.json")).unwrap();
    let [tolerated, failing] = [0, 1].map(|index| &found["ranges"][0][index]);
    assert_eq!(
        [&tolerated["missed"], &failing["missed"]],
        ["never", "always"]
    );
    let from_ms = failing["positions"][0].as_f64().unwrap();
    assert!((500.0..=570.0).contains(&from_ms), "{}", done.out);
}
