//! An answer begins with the program, and has its own figures.

use std::time::Duration;

use redrill::{Cluster, Drill};
use redrill_reports::document::Document;
use redrill_reports::expectations::ExpectationOutcome::{Met, NotEnoughData};
use redrill_reports::summary::{Asker, Summary};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use super::{Link, pause};
use crate::one_line;

const KILL: &str = "{ at = '1s', crash = 'm1' }";
const CUT: &str = "{ at = '1s', cut = 'm1', for = '8s' }";
const SPLIT: &str =
    "{ at = '1s', crash = 'm1' }, { at = '1s', partition = ['shop', 'r1'], for = '8s' }";
const LOSS: &str = "{ at = '1s', block = { from = 'm1', to = 'r1' }, for = '1s' }, { at = '1900ms', crash = 'm1', how = 'power-off' }";

/// What the shop does after an error.
#[derive(Clone, Copy)]
enum Then {
    FindsReplica,
    Stays,
    Sleeps,
}

/// `orders` is on m1.
async fn shop(cluster: Cluster, then: Then) {
    let mut link = Link::to(0, &cluster);
    while !cluster.is_over() {
        if link.send("INCR orders").await.is_err() {
            link = match then {
                Then::FindsReplica => Link::to(3 - link.node, &cluster),
                Then::Stays => link,
                Then::Sleeps => {
                    pause(7000).await;
                    Link::to(3, &cluster)
                }
            };
        }
        pause(100).await;
    }
}

fn summary(steps: &str, then: Then, seeds: u64) -> Summary {
    let text = format!(
        "duration = '10s'\nconfig.cluster-node-timeout = 1000\nconverge-within = '8s'\nprogram = [{{ name = 'shop' }}]\nstep = [{steps}]"
    );
    let drill = Drill::parse(&text).unwrap().seeds(0..seeds);
    let drill = drill.client("shop", move |cluster| shop(cluster, then));
    drill.simulate(&|_| ()).unwrap().summary
}

/// Sends a command for `orders` to m1, which sleeps for 2 s, and perhaps one to m2.
fn paused(command: &'static str, uses_two_shards: bool) -> Summary {
    let text =
        "duration = '4s'\nworkload.clients = []\nstep = [{ at = '1s', stall = 'm1', for = '2s' }]";
    let drill = Drill::parse(text)
        .unwrap()
        .client("shop", move |cluster| async move {
            while !cluster.is_over() {
                let _ = Link::to(0, &cluster)
                    .send(&format!("{command} orders"))
                    .await;
                if uses_two_shards {
                    let _ = Link::to(1, &cluster)
                        .send(&format!("{command} {{c}}art"))
                        .await;
                }
                pause(100).await;
            }
        });
    drill.simulate(&|_| ()).unwrap().summary
}

/// Writes to m1, which sleeps until it is replaced. With a timeout, it goes on and keeps its connection, as fred does.
fn impatient(has_timeout: bool) -> Summary {
    let text = "duration = '7s'\nconfig.cluster-node-timeout = 1000\nworkload.clients = []
        step = [{ at = '1s', stall = 'm1', for = '5s' }]\nprogram = [{ name = 'shop' }]
        expect.client.shop = { lost-acked-writes = 'max == 0', failed-operations = ['max == 0%', 'max < 50%'] }";
    let drill = Drill::parse(text)
        .unwrap()
        .client("shop", move |cluster| async move {
            let mut stream = cluster.connect(cluster.addresses()[0]).await?;
            let (mut reply, patience) = (
                [0; 999],
                Duration::from_secs(if has_timeout { 2 } else { 99 }),
            );
            for order in (0..).take_while(|_| !cluster.is_over()) {
                stream
                    .write_all(format!("SET orders {order}\r\n").as_bytes())
                    .await?;
                let started = Instant::now();
                let is_answered = timeout(patience, stream.read(&mut reply)).await.is_ok();
                if is_answered && started.elapsed() > Duration::from_millis(500) {
                    stream = cluster.connect(cluster.addresses()[3]).await?;
                }
                pause(100).await;
            }
            std::io::Result::Ok(())
        });
    drill.simulate(&|_| ()).unwrap().summary
}

fn text(summary: &Summary) -> String {
    one_line(Document::new(summary.answer(Asker::default()).sections()).text(false))
}

/// For the list of all sentences.
pub(crate) fn examples() -> [Summary; 11] {
    [
        locking(false),
        impatient(true),
        paused("GET", false),
        paused("GET", true),
        paused("INCR", true),
        summary(KILL, Then::Stays, 1),
        summary(CUT, Then::Stays, 1),
        summary(SPLIT, Then::Stays, 1),
        summary(KILL, Then::Sleeps, 1),
        summary(LOSS, Then::FindsReplica, 1),
        summary(LOSS, Then::FindsReplica, 2),
    ]
}

#[test]
fn a_late_program_is_told_with_what_it_did_after_its_shard_was_back() {
    for (steps, then, what) in [
        (KILL, Then::Stays, "kept connecting to the dead m1."),
        (CUT, Then::Stays, "kept trying m1 in vain."),
        (SPLIT, Then::Stays, "was cut off from its new master."),
        (KILL, Then::Sleeps, "then did not try it for 4."),
    ] {
        let text = text(&summary(steps, then, 1));
        assert!(text.starts_with("shop could not write for "), "{text}");
        assert!(!text.contains("To do"), "{text}");
        assert!(text.contains(&format!(" s, but shop {what}")), "{text}");
        assert_eq!(text.matches("shard was back after").count(), 1, "{text}");
    }
}

#[test]
fn a_standstill_says_whether_reads_or_writes_stopped_and_whether_all_did() {
    for (command, uses_two_shards, what) in [
        ("GET", false, "read"),
        ("GET", true, "read some keys"),
        ("INCR", false, "write"),
        ("INCR", true, "write some keys"),
    ] {
        let text = text(&paused(command, uses_two_shards));
        assert!(
            text.starts_with(&format!("shop could not {what} for 2.")),
            "{text}"
        );
    }
}

#[test]
fn a_program_that_follows_the_failover_has_a_gap_and_no_blame() {
    let text = text(&summary(KILL, Then::FindsReplica, 1));
    assert!(text.starts_with("shop could not write for 3."), "{text}");
    assert!(
        !text.contains("but shop") && !text.contains("shop lost"),
        "{text}"
    );
}

#[test]
fn a_program_that_no_fault_has_stopped_gets_no_gap() {
    let text = text(&summary("{ at = '1s', crash = 'r2' }", Then::Stays, 1));
    assert!(!text.contains("could not"), "{text}");
}

#[test]
fn the_lost_writes_of_a_program_are_not_those_of_the_workload() {
    let summary = summary(LOSS, Then::FindsReplica, 1);
    let all = summary.measures()[0].lost_acked_writes;
    // It writes ten times a second, and the replica is cut off for 0.9 s.
    let wanted = format!(
        "m1's shard lost 0.8 s of acknowledged writes. shop lost 9 acknowledged writes. The drill's own clients lost {} acknowledged writes.",
        all - 9
    );
    assert!(text(&summary).starts_with(&wanted), "{}", text(&summary));
}

#[test]
fn a_reply_that_a_program_may_have_given_up_is_neither_a_success_nor_a_loss() {
    for (has_timeout, no_failure) in [(true, NotEnoughData), (false, Met)] {
        let summary = impatient(has_timeout);
        let text = text(&summary);
        let limits = summary.all_expectations();
        let of = |words: &str| {
            limits
                .iter()
                .find(|limit| limit.text.contains(words))
                .expect(words)
        };
        assert_eq!(
            [of("0%").outcome, of("50%").outcome],
            [no_failure, Met],
            "{text}"
        );
        // Its timeout is not known, so it may have given up its last write too.
        let lost = if has_timeout { 0.0 } else { 1.0 };
        assert_eq!(of("lost").measured, Some(lost), "{text}");
        assert_eq!(
            text.contains("The reply to 3 of them came late"),
            has_timeout,
            "{text}"
        );
    }
}

/// A lock of 2.5 s is taken once after the fault, or all the time.
fn locking(is_always_long: bool) -> Summary {
    let text = "duration = '9s'\nworkload.clients = []\nstep = [{ at = '3s', crash = 'r2' }]";
    let locker = move |cluster: Cluster| async move {
        let (mut link, started) = (Link::to(0, &cluster), Instant::now());
        while !cluster.is_over() {
            let is_late = (3500..3700).contains(&started.elapsed().as_millis())
                && !cluster.is_without_faults();
            let lasts_ms = if is_late || is_always_long { 2500 } else { 50 };
            let _ = link.send(&format!("SET orders 1 NX PX {lasts_ms}")).await;
            pause(100).await;
        }
    };
    let drill = Drill::parse(text).unwrap().client("shop", locker);
    drill.simulate(&|_| ()).unwrap().summary
}

#[test]
fn a_lock_that_is_refused_for_long_is_a_gap_only_if_that_is_new() {
    for is_always_long in [false, true] {
        let text = text(&locking(is_always_long));
        let told = "SET orders of shop had no success for 2.";
        assert_eq!(text.contains(told), !is_always_long, "{text}");
        assert!(is_always_long || !text.contains("what-helps"), "{text}");
    }
}

#[test]
fn a_worker_that_waits_for_the_old_master_is_told_although_another_one_goes_on() {
    for (patience_s, is_told) in [(99, true), (5, false)] {
        let text = "duration = '16s'\nconfig.cluster-node-timeout = 1000\nworkload.clients = []
            step = [{ at = '1s', stall = 'm1', for = '15s' }]";
        let workers = move |cluster: Cluster| async move {
            let pinger = async {
                let mut stream = cluster.connect(cluster.addresses()[0]).await.unwrap();
                pause(1500).await;
                stream.write_all(b"PING\r\n").await.unwrap();
                let _ = timeout(Duration::from_secs(patience_s), stream.read(&mut [0; 9])).await;
            };
            tokio::join!(pinger, shop(cluster.clone(), Then::FindsReplica));
        };
        let drill = Drill::parse(text).unwrap().client("shop", workers);
        let text = self::text(&drill.simulate(&|_| ()).unwrap().summary);
        assert_eq!(text.contains("a part of shop was stuck"), is_told, "{text}");
    }
}
