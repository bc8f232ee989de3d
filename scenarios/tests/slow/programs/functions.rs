//! `Drill::program`: a function of the test as a process, in simulated and in real time.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use redrill::{Drill, Outcome, ProgramCluster};

use super::real_sockets::RealServer;
use crate::one_line;

const PAUSE: Duration = Duration::from_millis(50);
const SECOND: Duration = Duration::from_secs(1);

fn one_master(keys: &str) -> Drill {
    Drill::parse(format!(
        "cluster = {{ masters = 1, replicas-per-master = 0 }}\n{keys}"
    ))
    .unwrap()
}

fn send(address: &str, command: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(format!("{command}\r\n").as_bytes())?;
    let mut reply = String::new();
    BufReader::new(stream).read_line(&mut reply)?;
    Ok(reply.trim().to_owned())
}

fn write(cluster: ProgramCluster) {
    let _ = send(cluster.addresses()[0], "SET orders 1");
    sleep(PAUSE);
}

fn work(cluster: ProgramCluster) {
    while !cluster.is_over() {
        write(cluster);
    }
}

/// In simulated time, and then in real time.
fn both(drill: Drill) -> [Outcome; 2] {
    let outcomes = [drill.clone(), drill.real_time()].map(|drill| drill.run().unwrap());
    let says_so = outcomes
        .each_ref()
        .map(|outcome| crate::one_line(outcome).contains("a seed does not repeat"));
    assert_eq!(says_so, [false, true]);
    outcomes
}

#[track_caller]
fn fails_with(outcome: &Outcome, parts: &[&str]) {
    let text = crate::one_line(outcome);
    assert!(
        !outcome.passed() && parts.iter().all(|part| text.contains(part)),
        "{text}"
    );
}

#[test]
fn each_of_several_drills_runs_its_own_code_and_nothing_else_of_the_test() {
    static HAS_BEGUN: AtomicBool = AtomicBool::new(false);
    HAS_BEGUN.store(true, Ordering::Relaxed);
    for orders in [3, 8] {
        let drill = one_master("").program_with("shop", orders, |cluster, orders: i64| {
            assert_eq!(io::stdin().lines().count(), 0);
            assert!(!HAS_BEGUN.load(Ordering::Relaxed));
            send(cluster.addresses()[0], &format!("SET orders {orders}"))
        });
        let drill = drill.script(move |cluster| {
            cluster.wait_for_program("shop")?;
            assert_eq!(cluster.command("m1", "GET orders")?, orders);
            Ok(())
        });
        for outcome in both(drill) {
            outcome.assert_valid();
        }
    }
}

#[test]
fn a_panic_on_any_thread_shows_its_line_and_its_seed() {
    let line = format!("at {}:{}:", file!(), line!() + 2);
    let drill = one_master("duration = '1s'").program("shop", |cluster| {
        spawn(|| panic!("no stock"));
        work(cluster);
    });
    for outcome in both(drill.seed(7)) {
        fails_with(&outcome, &["panic: no stock", &line, "REDRILL_SEED=7 "]);
    }
}

#[test]
fn a_panic_has_a_backtrace_only_if_one_is_wanted() {
    #[inline(never)]
    fn deep_inside_the_service() {
        panic!("no stock");
    }
    const VARIABLE: &str = "WITH_BACKTRACE";
    if std::env::var_os(VARIABLE).is_some() {
        let drill = one_master("duration = '1s'").program("shop", |_| deep_inside_the_service());
        return println!("{}", drill.run().unwrap());
    }
    for (value, has_frame) in [("1", true), ("0", false)] {
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["a_panic_has_a_backtrace", "--nocapture"])
            .envs([(VARIABLE, "1"), ("RUST_BACKTRACE", value)])
            .output();
        let text = String::from_utf8(output.unwrap().stdout).unwrap();
        assert!(text.contains("panic: no stock"), "{text}");
        assert_eq!(
            text.contains("::deep_inside_the_service"),
            has_frame,
            "{text}"
        );
    }
}

#[test]
fn a_check_after_the_drill_counts() {
    let drill = one_master("duration = '1s'").program("shop", |cluster| {
        work(cluster);
        Err::<(), _>(send(cluster.addresses()[0], "EXISTS orders").unwrap())
    });
    for outcome in both(drill) {
        fails_with(&outcome, &["Error: \":1\""]);
    }
}

#[test]
fn the_test_gets_the_last_value_of_the_run_with_faults() {
    // In real time, a stall of the master could hit the write instead of the PING.
    let text = "duration = '4s'\ncluster.masters = 1\nstep = [{ at = '1s', stall = 'r1', for = '1500ms' }]";
    let drill = Drill::parse(text).unwrap().program("shop", |cluster| {
        cluster.hand_over(&(true, "an early value"));
        while !cluster.is_over() {
            let _ = send(cluster.addresses()[1], "PING");
            write(cluster);
        }
        cluster.hand_over(&(cluster.is_without_faults(), "long ".repeat(9000)));
    });
    for outcome in both(drill.seed(3)) {
        let values = outcome.values::<(bool, String)>("shop").unwrap();
        assert_eq!(values, [(3, (false, "long ".repeat(9000)))].into());
        assert!(outcome.values::<u8>("shop").is_err() && outcome.values::<()>("mail").is_err());
    }
}

#[test]
fn one_baseline_comes_first_and_serves_all_seeds() {
    let folder = tempfile::tempdir().unwrap();
    let keys = "duration = '4s'\nstep = [{ at = '1s', stall = 'm1', for = '1500ms' }]";
    let drill =
        one_master(keys).program_with("shop", folder.path().to_owned(), |cluster, folder| {
            let mut runs = std::fs::File::options()
                .create(true)
                .append(true)
                .open(folder.join("runs"))?;
            runs.write_all(format!("{} ", cluster.is_without_faults()).as_bytes())?;
            work(cluster);
            io::Result::Ok(())
        });
    let outcome = drill.clone().seeds(0..3).run().unwrap();
    let runs = std::fs::read_to_string(folder.path().join("runs")).unwrap();
    assert_eq!(runs, "true false false false ");
    let alone = drill.seed(2).run().unwrap();
    assert_eq!(
        outcome.assert_valid().summary.runs[2].trace_hash,
        alone.summary.runs[0].trace_hash
    );
}

#[test]
fn a_driver_checks_through_its_service_before_that_is_ended() {
    let free = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let drill = one_master("duration = '1s'\nworkload.clients = []")
        .program_with("web", free, |cluster, address| -> io::Result<()> {
            for stream in std::net::TcpListener::bind(address)?.incoming() {
                let mut stream = BufReader::new(stream?);
                stream.read_line(&mut String::new())?;
                write(cluster);
                stream.get_mut().write_all(b"done\n")?;
            }
            Ok(())
        })
        .endless()
        .program_with("driver", free.to_string(), |cluster, address| {
            while !cluster.is_over() {
                let _ = send(&address, "order");
                sleep(PAUSE);
            }
            sleep(4 * PAUSE);
            assert_eq!(send(&address, "check").unwrap(), "done");
        });
    for outcome in both(drill) {
        outcome.assert_valid();
    }
}

#[test]
fn a_seed_repeats_with_threads_on_any_number_of_jobs() {
    let drill = one_master("duration = '1s'")
        .seeds(0..4)
        .program("shop", |cluster| {
            for worker in [(); 3].map(|()| spawn(move || work(cluster))) {
                worker.join().unwrap();
            }
        });
    let hashes = |jobs| -> Vec<_> {
        let outcome = drill.clone().jobs(jobs).run().unwrap();
        outcome
            .assert_valid()
            .summary
            .runs
            .iter()
            .map(|run| run.trace_hash.unwrap())
            .collect()
    };
    assert_eq!(hashes(1), hashes(2));
}

#[test]
fn tests_of_one_process_can_run_the_same_seed_at_once() {
    let drill = one_master("duration = '1s'").program("shop", work);
    let inner = drill.clone();
    let outer = drill.script(move |_| {
        inner.run()?.assert_valid();
        Ok(())
    });
    outer.run().unwrap().assert_valid();
}

#[test]
fn two_programs_with_one_name_are_refused() {
    let drill = one_master("").program("shop", work).program("shop", work);
    assert!(
        drill
            .run()
            .unwrap_err()
            .to_string()
            .contains("its own name")
    );
}

#[test]
fn a_limit_is_about_each_program_and_a_step_hits_only_the_one_that_it_names() {
    let drill = one_master("expect.write-gap = 'max < 2s'").program("shop", work);
    let drill = drill
        .client("task", |cluster| super::count(cluster, 100))
        .program("mail", work);
    let drill = drill.script(|cluster| {
        cluster
            .step("cut = 'mail'\nfor = '2500ms'")?
            .wait_for_end()?;
        cluster.advance(2 * SECOND);
        Ok(())
    });
    for outcome in both(drill) {
        fails_with(&outcome, &["for each program: it was", "s for mail"]);
    }
}

#[test]
fn the_gap_of_a_program_includes_its_connects_to_a_dead_node() {
    let keys = "duration = '6s'\nexpect.loss = 'any'\nexpect.write-gap = ['max > 3s', 'max < 5s']\nstep = [{ at = '1s', crash = 'm1', restart-after = '1500ms' }]";
    for outcome in both(one_master(keys).program("shop", work)) {
        outcome.assert_valid();
    }
}

#[test]
fn steps_pause_kill_and_start_the_process() {
    let drill = one_master("").program("shop", |cluster| -> io::Result<()> {
        let node = cluster.addresses()[0];
        send(node, "INCR starts")?;
        let mut last = Instant::now();
        while !cluster.is_over() {
            sleep(PAUSE);
            let before = std::mem::replace(&mut last, Instant::now());
            if last - before > SECOND {
                send(node, "SET was-paused 1")?;
            }
        }
        Ok(())
    });
    let drill = drill.script(|cluster| {
        for step in [
            "stall = 'shop'\nfor = '2s'",
            "crash = 'shop'\nrestart-after = '100ms'",
        ] {
            cluster.advance(SECOND);
            cluster.step(step)?.wait_for_end()?;
        }
        cluster.advance(2 * SECOND);
        assert_eq!(cluster.command("m1", "GET starts")?, 2);
        assert_eq!(cluster.command("m1", "GET was-paused")?, 1);
        Ok(())
    });
    for outcome in both(drill) {
        outcome.assert_valid();
    }
}

#[test]
fn code_that_is_not_endless_must_return_and_its_checks_run() {
    let drill = one_master("duration = '1s'");
    let endless = drill.clone().program("shop", |cluster| {
        loop {
            write(cluster);
            sleep(SECOND);
        }
    });
    fails_with(&endless.run().unwrap(), &["call endless()"]);
    // It never asks whether the drill is over.
    let long = drill.program("shop", |cluster| {
        (0..40).for_each(|_| write(cluster));
        Err::<(), _>("jobs are missing")
    });
    for outcome in both(long) {
        fails_with(&outcome, &["jobs are missing"]);
        assert!(
            outcome
                .values::<()>("shop")
                .unwrap_err()
                .to_string()
                .contains("jobs are missing")
        );
    }
}

#[test]
fn the_end_of_the_drill_interrupts_no_blocking_read() {
    let drill = one_master("duration = '1250ms'").program("shop", |cluster| {
        let mut stream = TcpStream::connect(cluster.addresses()[0])?;
        stream.set_read_timeout(Some(SECOND))?;
        while !cluster.is_over() {
            stream.write_all(b"BLPOP jobs 0.5\r\n")?;
            assert!(io::Read::read(&mut stream, &mut [0; 99])? > 0);
        }
        io::Result::Ok(())
    });
    for outcome in both(drill) {
        outcome.assert_valid();
    }
}

#[test]
fn a_script_finds_only_the_keys_of_its_program_and_gets_their_bytes() {
    let drill = one_master("").program("shop", |cluster| {
        send(cluster.addresses()[0], r#"SET orders "\x92\x01""#)
    });
    let drill = drill.script(|cluster| {
        cluster.wait_for_program("shop")?;
        cluster.advance(SECOND);
        assert_eq!(cluster.command(cluster.master_of("orders"), "DBSIZE")?, 1);
        assert_eq!(
            cluster.command("m1", "GET orders")?.as_bytes(),
            Some(&b"\x92\x01"[..])
        );
        Ok(())
    });
    drill.run().unwrap().assert_valid();
}

#[test]
fn a_test_in_which_no_fault_hits_its_program_is_inconclusive() {
    let keys = "duration = '3s'\nconfig.cluster-require-full-coverage = 'no'";
    // `orders` is on m1.
    for (step, program, passes) in [
        ("stall = 'm3'", "", false),
        ("stall = 'm1'", "", true),
        ("stall = 'm3', optional = true", "", true),
        ("stall = 'm3'", ", optional = true", true),
    ] {
        let text = format!(
            "{keys}\nprogram = [{{ name = 'shop'{program} }}]\nstep = [{{ at = '1s', for = '1s', {step} }}]"
        );
        let outcome = Drill::parse(text)
            .unwrap()
            .program("shop", work)
            .run()
            .unwrap();
        assert_eq!(outcome.passed(), passes, "{step}{program}: {outcome}");
        assert_eq!(
            one_line(&outcome).contains("add optional = true"),
            !passes,
            "{outcome}"
        );
        assert_eq!(outcome.summary.junit().unwrap().contains("<error"), !passes);
    }
}

#[test]
#[ignore = "long"]
fn a_program_that_spins_fails_its_run() {
    let drill = one_master("duration = '1s'").program("shop", |_| -> () {
        loop {
            std::hint::spin_loop();
        }
    });
    fails_with(
        &drill.seed(4).run().unwrap(),
        &["computed for many seconds", "REDRILL_SEED=4 "],
    );
}

#[test]
fn a_program_that_is_said_to_be_endless_runs_only_once_and_owes_no_verdict() {
    let drill = one_master("duration = '1s'\nworkload.clients = []").program("shop", |cluster| {
        loop {
            write(cluster);
        }
    });
    for outcome in both(drill.endless()) {
        let text = one_line(outcome.assert_valid());
        assert!(
            !text.contains("without faults") && !text.contains("no verdict"),
            "{text}"
        );
    }
}

#[test]
fn a_fixed_address_leads_to_its_node_and_not_to_the_real_server() {
    let server = RealServer::new();
    let drill =
        server
            .imported()
            .program_with("shop", server.address().to_string(), |_, address| {
                assert_eq!(send(&address, "SET orders 1").unwrap(), "+OK");
            });
    for outcome in both(drill) {
        outcome.assert_valid();
    }
    assert!(!server.was_reached());
}

#[test]
fn the_urls_have_the_password() {
    let drill =
        one_master("duration = '1s'\nconfig.requirepass = 'a/b@c'").program("shop", |cluster| {
            let address = cluster.addresses()[0];
            assert_eq!(cluster.url(), format!("redis://:a%2Fb%40c@{address}"));
            assert_eq!(cluster.urls(), [cluster.url()]);
            println!("it has the URL");
            let mut stream = TcpStream::connect(address)?;
            stream.write_all(b"AUTH a/b@c\r\nSET orders 1\r\n")?;
            BufReader::new(stream).lines().nth(1).unwrap()
        });
    println!(
        "<{}>",
        drill.run().unwrap().assert_valid().summary.runs[0]
            .trace_hash
            .unwrap()
    );
}

/// What the test above prints with this variable, and whether it passes.
fn rerun(variable: &str, value: &str, options: &[&str]) -> (String, bool) {
    let output = Command::new(std::env::current_exe().unwrap())
        .arg("the_urls_have_the_password")
        .args(options)
        .env(variable, value)
        .output()
        .unwrap();
    (
        String::from_utf8([output.stdout, output.stderr].concat())
            .unwrap()
            .replace('\n', " "),
        output.status.success(),
    )
}

#[test]
fn a_green_test_shows_that_it_ran_in_real_time() {
    for (way, warns) in [
        ("simulated", false),
        ("real-time", true),
        ("debugger", true),
    ] {
        let (text, has_passed) = rerun("REDRILL_PROGRAMS", way, &[]);
        assert!(
            has_passed && text.contains("a seed does not repeat") == warns,
            "{text}"
        );
    }
    assert!(
        rerun("REDRILL_PROGRAMS", "fast", &[])
            .0
            .contains("must be simulated, real-time or debugger")
    );
}

#[test]
fn a_repeated_seed_shows_what_the_program_prints() {
    let (text, _) = rerun("REDRILL_SEED", "3", &["--nocapture"]);
    assert!(text.contains("shop| it has the URL"), "{text}");
}

#[test]
fn a_seed_repeats_without_the_library_path_of_cargo() {
    let program = std::env::current_exe().unwrap();
    let [with, without] = [program.parent().unwrap().to_str().unwrap(), ""].map(|path| {
        let (text, _) = rerun("LD_LIBRARY_PATH", path, &["--nocapture"]);
        text.split(['<', '>']).nth(1).unwrap().to_owned()
    });
    assert_eq!(with, without);
}
