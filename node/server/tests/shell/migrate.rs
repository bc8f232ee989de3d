//! Tests `MIGRATE`, which blocks the event loop until the other server has replied.

use std::time::Duration;

use redrill_node::Reply;
use tokio::time::{Instant, sleep};

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Host, config, simulate, start_master};

fn error(text: &str) -> Reply {
    Reply::Error(text.to_owned().into())
}

/// Two servers that are not in the same cluster. Both own all slots.
struct TwoServers {
    lan: Lan,
    hosts: [Host; 2],
    clients: [Client; 2],
}

impl TwoServers {
    async fn new() -> Self {
        let lan = Lan::default();
        let (first, first_client) = start_master(&lan, 1, config(7000)).await;
        let (second, second_client) = start_master(&lan, 2, config(7000)).await;
        Self {
            lan,
            hosts: [first, second],
            clients: [first_client, second_client],
        }
    }

    async fn migrate(&mut self, from: usize, key: &str, timeout_ms: &str, more: &[&str]) -> Reply {
        let to = self.hosts[1 - from].ip.to_string();
        let mut words = vec!["MIGRATE", &to, "7000", key, "0", timeout_ms];
        words.extend(more);
        self.clients[from].call(&words).await
    }

    async fn get(&mut self, at: usize, key: &str) -> Reply {
        self.clients[at].call(&["GET", key]).await
    }

    /// How many clients a server has, including the one that runs `CLIENT LIST`.
    async fn connections(&mut self, at: usize) -> usize {
        let list = self.clients[at].call(&["CLIENT", "LIST"]).await;
        match list {
            Reply::Bulk(text) => text.split(|byte| *byte == b'\n').count() - 1,
            Reply::Verbatim(text) => text.lines().count(),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn migrate_moves_a_key_with_its_time_to_live() {
    simulate(async {
        let mut two = TwoServers::new().await;
        two.clients[0].ok(&["SET", "k", "v", "PX", "60000"]).await;
        assert_eq!(two.migrate(0, "k", "1000", &[]).await, Reply::OK);
        assert_eq!(two.get(0, "k").await, Reply::Nil);
        assert_eq!(two.get(1, "k").await, Reply::bulk("v"));
        let Reply::Integer(left) = two.clients[1].call(&["PTTL", "k"]).await else {
            panic!("no time to live");
        };
        assert!((59_000..=60_000).contains(&left), "{left}");
        assert_eq!(
            two.migrate(0, "k", "1000", &[]).await,
            Reply::Simple("NOKEY".into())
        );
    });
}

#[test]
fn a_key_that_the_target_rejects_is_not_deleted() {
    simulate(async {
        let mut two = TwoServers::new().await;
        for client in &mut two.clients {
            client.ok(&["SET", "k", "v"]).await;
        }
        assert_eq!(
            two.migrate(0, "k", "1000", &[]).await,
            error(
                "ERR Target instance replied with error: BUSYKEY Target key name already exists."
            )
        );
        assert_eq!(two.get(0, "k").await, Reply::bulk("v"));
        assert_eq!(two.migrate(0, "k", "1000", &["REPLACE"]).await, Reply::OK);
        assert_eq!(two.get(0, "k").await, Reply::Nil);
    });
}

#[test]
fn the_connection_is_reused_for_ten_seconds_and_replaced_if_the_target_closes_it() {
    simulate(async {
        let mut two = TwoServers::new().await;
        for key in ["a", "b", "c", "d"] {
            two.clients[0].ok(&["SET", key, "v"]).await;
        }
        assert_eq!(two.migrate(0, "a", "1000", &[]).await, Reply::OK);
        assert_eq!(two.migrate(0, "b", "1000", &[]).await, Reply::OK);
        assert_eq!(two.connections(1).await, 2, "one connection for both keys");
        sleep(Duration::from_secs(12)).await;
        assert_eq!(two.connections(1).await, 1, "closed because it was idle");
        assert_eq!(two.migrate(0, "c", "1000", &[]).await, Reply::OK);
        two.clients[1]
            .call(&["CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"])
            .await;
        sleep(Duration::from_millis(10)).await;
        assert_eq!(two.migrate(0, "d", "1000", &[]).await, Reply::OK);
        assert_eq!(two.get(1, "d").await, Reply::bulk("v"));
    });
}

#[test]
fn migrate_fails_if_the_target_is_missing_or_does_not_reply_in_time() {
    simulate(async {
        let mut two = TwoServers::new().await;
        two.clients[0].ok(&["SET", "k", "v"]).await;
        let no_host = ["MIGRATE", "10.0.0.9", "7000", "k", "0", "1000"];
        let refused = error("IOERR error or timeout connecting to the client");
        assert_eq!(two.clients[0].call(&no_host).await, refused);
        let no_port = ["MIGRATE", "10.0.0.2", "none", "k", "0", "1000"];
        assert_eq!(two.clients[0].call(&no_port).await, refused);
        two.hosts[1].control.freeze();
        let start = Instant::now();
        assert_eq!(
            two.migrate(0, "k", "700", &[]).await,
            error("IOERR error or timeout reading to target instance")
        );
        let elapsed = start.elapsed();
        assert!((700..800).contains(&elapsed.as_millis()), "{elapsed:?}");
        assert_eq!(two.get(0, "k").await, Reply::bulk("v"));
        two.hosts[1].control.thaw();
    });
}

#[test]
fn migrate_blocks_all_clients() {
    simulate(async {
        let mut two = TwoServers::new().await;
        let mut other = Client::connect(&two.lan, two.hosts[0].client_address()).await;
        two.clients[0].ok(&["SET", "k", "v"]).await;
        two.hosts[1].control.freeze();
        let to = two.hosts[1].ip.to_string();
        let mut bytes = bytes::BytesMut::new();
        let migrate = ["MIGRATE", &to, "7000", "k", "0", "5000"];
        redrill_node::formats::resp::encode_command(&migrate, &mut bytes);
        two.clients[0].send(&bytes).await;
        sleep(Duration::from_millis(100)).await;
        other.send(b"PING\r\n").await;
        assert!(!other.is_answered_within(Duration::from_secs(3)).await);
        two.hosts[1].control.thaw();
        assert_eq!(two.clients[0].reply().await, Reply::OK);
        assert_eq!(other.reply().await, Reply::Simple("PONG".into()));
        assert_eq!(two.get(1, "k").await, Reply::bulk("v"));
    });
}

#[test]
fn two_servers_that_migrate_to_each_other_do_not_deadlock() {
    simulate(async {
        let mut two = TwoServers::new().await;
        let start = Instant::now();
        for (client, key) in two.clients.iter_mut().zip(["a", "b"]) {
            client.ok(&["SET", key, "v"]).await;
        }
        for from in [0, 1] {
            let to = two.hosts[1 - from].ip.to_string();
            let mut bytes = bytes::BytesMut::new();
            let migrate = ["MIGRATE", &to, "7000", ["a", "b"][from], "0", "500"];
            redrill_node::formats::resp::encode_command(&migrate, &mut bytes);
            two.clients[from].send(&bytes).await;
        }
        for client in &mut two.clients {
            let reply = client.reply().await;
            let timed_out = error("IOERR error or timeout reading to target instance");
            assert!(reply == timed_out || reply == Reply::OK, "{reply:?}");
        }
        assert!(start.elapsed() < Duration::from_secs(3));
        // Both servers work again.
        assert_eq!(
            two.migrate(0, "a", "500", &["REPLACE", "COPY"]).await,
            Reply::OK
        );
    });
}

#[test]
fn a_server_can_be_killed_during_migrate() {
    simulate(async {
        let mut two = TwoServers::new().await;
        two.clients[0].ok(&["SET", "k", "v"]).await;
        two.hosts[1].control.freeze();
        two.clients[0]
            .send(b"MIGRATE 10.0.0.2 7000 k 0 100000\r\n")
            .await;
        sleep(Duration::from_millis(100)).await;
        let [source, _target] = two.hosts;
        source.control.kill();
        assert_eq!(source.ended().await.unwrap(), redrill_server::Ended::Killed);
    });
}
