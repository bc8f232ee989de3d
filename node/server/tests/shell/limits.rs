//! Tests the limits on the input and output buffers of clients.

use std::time::Duration;

use redrill_node::Reply;
use tokio::time::sleep;

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Host, simulate, single_master};

/// Length of a value that does not fit into the kernel's buffers, bytes.
const LARGE: usize = 4 << 20;

/// Starts a server with a large value `k` and this output buffer limit. Returns it with two clients.
async fn with_output_limit(limit: &str) -> (Host, Client, Client) {
    let lan = Lan::default();
    let (host, mut client) = single_master(&lan).await;
    client.ok(&["SET", "k", &"x".repeat(LARGE)]).await;
    client
        .ok(&["CONFIG", "SET", "client-output-buffer-limit", limit])
        .await;
    let slow = Client::connect(&lan, host.client_address()).await;
    (host, client, slow)
}

async fn connected_clients(client: &mut Client) -> usize {
    match client.call(&["CLIENT", "LIST"]).await {
        Reply::Bulk(list) => list.iter().filter(|&&byte| byte == b'\n').count(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_client_that_does_not_read_is_disconnected_at_the_hard_limit() {
    simulate(async {
        let (_host, mut client, mut slow) = with_output_limit("normal 8mb 0 0").await;
        slow.send(b"GET k\r\n").await;
        sleep(Duration::from_millis(100)).await;
        assert_eq!(
            connected_clients(&mut client).await,
            2,
            "one value is within the limit"
        );
        for _ in 0..3 {
            slow.send(b"GET k\r\n").await;
        }
        sleep(Duration::from_millis(100)).await;
        assert_eq!(connected_clients(&mut client).await, 1);
        assert!(slow.read_to_end().await.len() < 4 * LARGE);
    });
}

#[test]
fn a_client_that_does_not_read_is_disconnected_some_time_after_the_soft_limit() {
    simulate(async {
        let (_host, mut client, mut slow) = with_output_limit("normal 0 1mb 5").await;
        slow.send(b"GET k\r\n").await;
        sleep(Duration::from_secs(4)).await;
        assert_eq!(connected_clients(&mut client).await, 2);
        sleep(Duration::from_secs(3)).await;
        assert_eq!(connected_clients(&mut client).await, 1);
    });
}

#[test]
fn a_client_that_reads_in_time_is_not_disconnected() {
    simulate(async {
        let (_host, mut client, mut slow) = with_output_limit("normal 0 1mb 5").await;
        for _ in 0..3 {
            slow.send(b"GET k\r\n").await;
            sleep(Duration::from_secs(4)).await;
            assert!(matches!(slow.reply().await, Reply::Bulk(value) if value.len() == LARGE));
        }
        assert_eq!(connected_clients(&mut client).await, 2);
    });
}

#[test]
fn clients_with_incomplete_commands_do_not_block_others() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        let mut incomplete = Vec::new();
        for command in ["*2\r\n$3\r\nGET\r\n$5\r\nab", "*", "*3\r\n$3", "GET k", "$"] {
            let mut other = Client::connect(&lan, host.client_address()).await;
            other.send(command.as_bytes()).await;
            incomplete.push(other);
        }
        client.ok(&["SET", "k", "1"]).await;
        incomplete[0].send(b"cde\r\n").await;
        assert_eq!(incomplete[0].reply().await, Reply::Nil);
    });
}

#[test]
fn a_client_that_exceeds_the_query_buffer_limit_is_disconnected() {
    simulate(async {
        let lan = Lan::default();
        let (host, mut client) = single_master(&lan).await;
        let limits = [
            "client-query-buffer-limit",
            "1mb",
            "proto-max-bulk-len",
            "64mb",
        ];
        let words: Vec<&str> = ["CONFIG", "SET"].into_iter().chain(limits).collect();
        client.ok(&words).await;
        let mut other = Client::connect(&lan, host.client_address()).await;
        other.send(b"*2\r\n$3\r\nGET\r\n$9000000\r\n").await;
        let part = vec![b'x'; 64 << 10];
        for _ in 0..32 {
            // The server may close the connection before everything is sent.
            if !other.try_send(&part).await {
                break;
            }
        }
        sleep(Duration::from_millis(10)).await;
        assert_eq!(connected_clients(&mut client).await, 1);
        let mut long = Client::connect(&lan, host.client_address()).await;
        long.send(b"*2\r\n$3\r\nGET\r\n$70000000\r\n").await;
        assert_eq!(
            long.reply().await,
            Reply::error("ERR Protocol error: invalid bulk length")
        );
    });
}
