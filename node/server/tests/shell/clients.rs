//! Tests the client port: pipelines, incomplete commands, protocol errors and slow clients.

use std::time::Duration;

use bytes::BytesMut;
use redrill_node::Reply;
use redrill_node::Word;
use redrill_node::formats::resp::encode_command;
use tokio::time::sleep;

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Event, Host, eventually, simulate, single_master};

async fn another_client(lan: &Lan, host: &Host) -> Client {
    Client::connect(lan, host.client_address()).await
}

fn pong() -> Reply {
    Reply::Simple("PONG".into())
}

/// Starts a server. Returns it with a client, and with one that asks for 20 values of 60 kB and does
/// not read them.
async fn with_silent_client() -> (Host, Client, Client) {
    let lan = Lan::default();
    let (host, mut client) = single_master(&lan).await;
    client.ok(&["SET", "big", &"x".repeat(60_000)]).await;
    let mut silent = another_client(&lan, &host).await;
    for _ in 0..20 {
        silent.send(b"GET big\r\n").await;
    }
    (host, client, silent)
}

#[test]
fn get_returns_what_set_stored() {
    simulate(async {
        let (_host, mut client) = single_master(&Lan::default()).await;
        assert_eq!(client.call(&["PING"]).await, pong());
        client.ok(&["SET", "key", "value"]).await;
        assert_eq!(client.call(&["GET", "key"]).await, Reply::bulk("value"));
        assert_eq!(client.call(&["GET", "other"]).await, Reply::Nil);
    });
}

#[test]
fn an_incomplete_command_does_not_block_other_clients() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        let mut slow = another_client(&lan, &host).await;
        slow.send(b"*2\r\n$4\r\nECHO\r\n$5\r\nhe").await;
        sleep(Duration::from_secs(5)).await;
        assert_eq!(client.call(&["PING"]).await, pong());
        slow.send(b"llo\r\n").await;
        assert_eq!(slow.reply().await, Reply::bulk("hello"));
    });
}

#[test]
fn pipelined_commands_get_their_replies_in_order() {
    simulate(async {
        let (_host, mut client) = single_master(&Lan::default()).await;
        let mut bytes = BytesMut::new();
        for _ in 0..100 {
            encode_command(&["INCR", "counter"], &mut bytes);
        }
        client.send(&bytes).await;
        for expected in 1..=100 {
            assert_eq!(client.reply().await, Reply::Integer(expected));
        }
    });
}

#[test]
fn a_pipeline_that_is_longer_than_one_read_continues_in_later_turns() {
    simulate(async {
        let (_host, mut client) = single_master(&Lan::default()).await;
        let value = "x".repeat(3000);
        let mut bytes = BytesMut::new();
        for number in 0..30 {
            encode_command(&["SET", &format!("key:{number}"), &value], &mut bytes);
        }
        assert!(bytes.len() > 5 * 16 * 1024);
        client.send(&bytes).await;
        for _ in 0..30 {
            assert_eq!(client.reply().await, Reply::OK);
        }
        assert_eq!(client.call(&["DBSIZE"]).await, Reply::Integer(30));
    });
}

#[test]
fn a_protocol_error_closes_the_connection_after_the_replies_to_earlier_commands() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        let mut bad = another_client(&lan, &host).await;
        bad.send(b"PING\r\n*2\r\n$3\r\nGET\r\n$99999999999\r\nPING\r\n")
            .await;
        let received = String::from_utf8(bad.read_to_end().await).unwrap();
        assert_eq!(
            received,
            "+PONG\r\n-ERR Protocol error: invalid bulk length\r\n"
        );
        assert_eq!(client.call(&["PING"]).await, pong());
        let event = Event::BadCommand("Protocol error: invalid bulk length".to_owned());
        assert!(host.log.borrow().contains(&event));
    });
}

#[test]
fn a_command_that_announces_a_million_arguments_does_not_block_the_server() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        let mut bad = another_client(&lan, &host).await;
        bad.send(b"*1000000\r\n$3\r\nSET\r\n").await;
        assert_eq!(client.call(&["PING"]).await, pong());
        assert!(!bad.is_answered_within(Duration::from_secs(1)).await);
    });
}

#[test]
fn quit_is_answered_and_closes_the_connection() {
    simulate(async {
        let lan = Lan::default();
        let (host, _client) = single_master(&lan).await;
        let mut leaving = another_client(&lan, &host).await;
        leaving.send(b"PING\r\nQUIT\r\nPING\r\n").await;
        assert_eq!(leaving.read_to_end().await, b"+PONG\r\n+OK\r\n");
    });
}

#[test]
fn a_client_that_does_not_read_does_not_block_others_and_its_queue_is_reported() {
    simulate(async {
        let (host, mut client, mut silent) = with_silent_client().await;
        let queued = || host.control.queued_bytes().clients.values().sum::<usize>();
        eventually("a megabyte is queued", || queued() > 1_000_000).await;
        assert_eq!(client.call(&["PING"]).await, pong());
        for _ in 0..20 {
            assert_eq!(
                silent.reply().await,
                Reply::Bulk(Word::from(vec![b'x'; 60_000]))
            );
        }
        assert!(host.control.queued_bytes().clients.is_empty());
        drop(silent);
        assert_eq!(client.call(&["PING"]).await, pong());
    });
}

#[test]
fn the_output_queue_of_a_client_that_disconnects_is_dropped() {
    simulate(async {
        let (host, mut client, silent) = with_silent_client().await;
        eventually("output is queued", || {
            !host.control.queued_bytes().clients.is_empty()
        })
        .await;
        drop(silent);
        eventually("the queue is gone", || {
            host.control.queued_bytes().clients.is_empty()
        })
        .await;
        assert_eq!(client.call(&["PING"]).await, pong());
    });
}

#[test]
fn hello_3_does_not_change_the_protocol_of_other_clients() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        assert_eq!(client.call(&["GET", "nothing"]).await, Reply::Nil);
        assert!(matches!(client.call(&["HELLO", "3"]).await, Reply::Map(_)));
        client.send(b"GET nothing\r\n").await;
        let mut raw = another_client(&lan, &host).await;
        raw.send(b"GET nothing\r\nQUIT\r\n").await;
        assert_eq!(raw.read_to_end().await, b"$-1\r\n+OK\r\n", "still RESP2");
    });
}

/// Sends the commands in `setup` and then `SYNC`. Returns the snapshot and everything that the server
/// sends after it before it closes the connection.
async fn sync_snapshot(setup: &[&str]) -> (Vec<u8>, Vec<u8>) {
    let lan = Lan::default();
    let (host, mut client) = single_master(&lan).await;
    for number in 0..2000 {
        let value = "v".repeat(100);
        client.ok(&["SET", &format!("key:{number}"), &value]).await;
    }
    let mut replica = another_client(&lan, &host).await;
    for line in setup {
        replica.send(format!("{line}\r\n").as_bytes()).await;
        assert_eq!(replica.reply().await, Reply::OK, "{line}");
    }
    replica.send(b"SYNC\r\n").await;
    let received = replica.read_to_end().await;
    assert_eq!(client.call(&["PING"]).await, pong());
    let received = received.strip_prefix(b"$EOF:").expect("starts with a mark");
    let (mark, rest) = (&received[..40], &received[42..]);
    let end = rest.windows(40).position(|part| part == mark).unwrap();
    (rest[..end].to_vec(), rest[end + 40..].to_vec())
}

#[test]
fn rdb_only_closes_the_connection_after_the_snapshot() {
    simulate(async {
        let (snapshot, after) = sync_snapshot(&["REPLCONF capa eof", "REPLCONF rdb-only 1"]).await;
        assert!(after.is_empty());
        let read = redrill_node::formats::rdb::decode(&snapshot).unwrap();
        assert_eq!(read.entries.len(), 2000);
    });
}

#[test]
fn rdb_filter_only_functions_sends_a_snapshot_without_keys() {
    simulate(async {
        let (snapshot, after) = sync_snapshot(&[
            "REPLCONF capa eof",
            "REPLCONF rdb-filter-only functions",
            "REPLCONF rdb-only 1",
        ])
        .await;
        assert!(after.is_empty());
        let read = redrill_node::formats::rdb::decode(&snapshot).unwrap();
        assert!(read.entries.is_empty());
    });
}
