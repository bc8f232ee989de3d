//! Tests the order in which the event loop does its work, in particular after a stall.

use std::time::Duration;

use redrill_node::{Fact, Reply};
use tokio::time::{Instant, sleep};

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Event, Host, config, eventually, simulate, single_master};

#[test]
fn debug_sleep_blocks_all_clients_while_the_kernel_still_accepts_connections() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut sleeper) = single_master(&lan).await;
        let mut early = Client::connect(&lan, host.client_address()).await;
        early.ok(&["SET", "key", "1"]).await;
        let asked = Instant::now();
        sleeper.send(b"DEBUG SLEEP 5\r\n").await;
        eventually("it sleeps", || host.log.borrow().contains(&Event::Sleeping)).await;
        // The kernel accepts a connection and buffers the data of both clients.
        let mut late = Client::connect(&lan, host.client_address()).await;
        late.send(b"GET key\r\n").await;
        early.send(b"SET key 2\r\n").await;
        assert!(asked.elapsed() < Duration::from_secs(1));
        assert!(!early.is_answered_within(Duration::from_secs(3)).await);
        assert_eq!(sleeper.reply().await, Reply::OK);
        assert!(asked.elapsed() >= Duration::from_secs(5));
        assert_eq!(early.reply().await, Reply::OK);
        assert_eq!(
            late.reply().await,
            Reply::bulk("2"),
            "runs after the SET of the older connection"
        );
        assert!(asked.elapsed() < Duration::from_secs(6));
    });
}

#[test]
fn commands_of_the_same_poll_run_right_after_debug_sleep_and_later_ones_in_the_next_turn() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut sleeper) = single_master(&lan).await;
        let mut same_poll = Client::connect(&lan, host.client_address()).await;
        let mut later = Client::connect(&lan, host.client_address()).await;
        same_poll.call(&["PING"]).await;
        later.call(&["PING"]).await;
        host.log.borrow_mut().clear();
        sleeper.send(b"DEBUG SLEEP 5\r\n").await;
        same_poll.send(b"ECHO same\r\n").await;
        sleep(Duration::from_millis(1)).await;
        later.send(b"ECHO later\r\n").await;
        later.reply().await;
        let wrote: Vec<String> = host
            .log
            .borrow()
            .iter()
            .filter_map(|event| match event {
                Event::Wrote { port: 7000, bytes } => {
                    Some(String::from_utf8_lossy(bytes).into_owned())
                }
                _ => None,
            })
            .collect();
        assert_eq!(wrote, ["+OK\r\n", "$4\r\nsame\r\n", "$5\r\nlater\r\n"]);
    });
}

/// Starts two nodes and waits until they know each other.
async fn pair(lan: &Lan) -> (Host, Host, Client) {
    let (first, second) = (
        Host::start(lan, 1, config(7000)),
        Host::start(lan, 2, config(7000)),
    );
    let mut client = Client::connect(lan, first.client_address()).await;
    eventually("the second runs", || second.control.is_running()).await;
    client.ok(&["CLUSTER", "MEET", "10.0.0.2", "7000"]).await;
    eventually("they know each other", || {
        knows(&first, &second) && knows(&second, &first)
    })
    .await;
    sleep(Duration::from_secs(3)).await;
    (first, second, client)
}

fn knows(host: &Host, other: &Host) -> bool {
    let id = other.control.with_node(|node| node.view().id()).unwrap();
    host.control
        .with_node(|node| {
            node.view()
                .peers()
                .any(|peer| peer.id == id && peer.is_linked())
        })
        .unwrap()
}

/// How a host's opinion of its peer changed: to PFAIL ("pfail") or back ("ok").
fn pfail_changes(host: &Host) -> Vec<&'static str> {
    host.facts()
        .iter()
        .filter_map(|fact| match fact {
            Fact::PossiblyFailing { .. } => Some("pfail"),
            Fact::NoLongerPossiblyFailing { .. } => Some("ok"),
            _ => None,
        })
        .collect()
}

/// Stalls the first host for longer than the node-timeout while a pong waits in its kernel's receive
/// buffer. To get there, the second host is frozen until the first one waits for its pong.
///
/// When the stall ends, the timers run first and find the pong overdue (PFAIL). The event loop reads
/// the pong afterwards and clears PFAIL.
async fn stall_with_an_unread_pong(
    first: &Host,
    second: &Host,
    stall: impl AsyncFnOnce(),
    end_stall: impl FnOnce(),
) {
    second.control.freeze();
    let id = second.control.with_node(|node| node.view().id()).unwrap();
    let waits = || {
        let of = |node: &redrill_node::Node| {
            let view = node.view();
            view.peers()
                .any(|peer| peer.id == id && peer.ping_sent().is_some())
        };
        first.control.with_node(of).unwrap()
    };
    eventually("the first waits for a pong", waits).await;
    stall().await;
    second.control.thaw();
    sleep(Duration::from_secs(5)).await;
    assert_eq!(pfail_changes(first), <[&str; 0]>::default(), "stalled");
    end_stall();
    sleep(Duration::from_secs(1)).await;
    assert_eq!(
        pfail_changes(first),
        ["pfail", "ok"],
        "timers run before unread data"
    );
}

#[test]
fn after_a_freeze_timers_run_before_unread_data() {
    simulate(async {
        let (first, second, _client) = pair(&Lan::default()).await;
        let stall = async || first.control.freeze();
        stall_with_an_unread_pong(&first, &second, stall, || first.control.thaw()).await;
    });
}

#[test]
fn after_debug_sleep_timers_run_before_unread_data() {
    simulate(async {
        let (first, second, mut client) = pair(&Lan::default()).await;
        let stall = async || client.send(b"DEBUG SLEEP 5\r\n").await;
        stall_with_an_unread_pong(&first, &second, stall, || ()).await;
    });
}

#[test]
fn without_a_stall_a_late_pong_does_not_cause_pfail() {
    simulate(async {
        let (first, second, _client) = pair(&Lan::default()).await;
        second.control.freeze();
        sleep(Duration::from_millis(1500)).await;
        second.control.thaw();
        sleep(Duration::from_secs(3)).await;
        assert_eq!(pfail_changes(&first), <[&str; 0]>::default());
    });
}

#[test]
fn nothing_is_sent_during_a_sync_of_the_state_file() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        host.disk.set_sync_duration(Duration::from_millis(700));
        host.log.borrow_mut().clear();
        let asked = Instant::now();
        // This changes the epoch, which must be durable before the reply is sent.
        assert!(matches!(
            client.call(&["CLUSTER", "BUMPEPOCH"]).await,
            Reply::Simple(_)
        ));
        assert!(asked.elapsed() >= Duration::from_millis(700));
        let log = host.log.borrow();
        let index = |wanted: &dyn Fn(&Event) -> bool| log.iter().position(wanted).unwrap();
        let saving = index(&|event| *event == Event::Saving { sync: true });
        let saved = index(&|event| *event == Event::Saved { sync: true });
        let wrote = index(&|event| matches!(event, Event::Wrote { .. }));
        assert!(saving < saved && saved < wrote, "{log:?}");
        assert_eq!(saved, saving + 1);
    });
}
