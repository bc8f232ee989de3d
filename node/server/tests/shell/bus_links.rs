//! Tests the cluster bus port: complete, incomplete and invalid packets.

use std::time::Duration;

use bytes::BytesMut;
use redrill_node::bus::{self, encode};
use redrill_node::{
    Body, Fact, Header, LinkFailure, Message, MessageFlags, MessageKind, NodeFlags, NodeId, Ping,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::shell::support::memory::{Lan, MemoryStream};
use crate::shell::support::{Event, Host, Log, config, eventually, simulate};

/// A peer that can send any bytes.
struct Peer {
    stream: MemoryStream,
    received: BytesMut,
}

impl Peer {
    async fn connect(lan: &Lan, host: &Host) -> Self {
        use redrill_server::Network;
        let network = lan.host("10.0.1.1".parse().unwrap(), Log::default());
        eventually("the node runs", || host.control.is_running()).await;
        sleep(Duration::from_millis(1)).await;
        let stream = network.connect(host.bus_address()).await.unwrap();
        Self {
            stream,
            received: BytesMut::new(),
        }
    }

    async fn send(&mut self, bytes: &[u8]) {
        self.stream.write_all(bytes).await.unwrap();
    }

    async fn next(&mut self) -> Message {
        loop {
            if let Some(message) = bus::Decoder::new().next(&mut self.received).unwrap() {
                return message;
            }
            let read = self.stream.read_buf(&mut self.received);
            let read = timeout(Duration::from_secs(60), read).await;
            assert_ne!(
                read.expect("no packet within a minute").unwrap(),
                0,
                "connection closed"
            );
        }
    }

    async fn is_closed(&mut self) -> bool {
        let read = self.stream.read_buf(&mut self.received);
        matches!(timeout(Duration::from_secs(60), read).await, Ok(Ok(0)))
    }
}

fn ping() -> Vec<u8> {
    let header = Header {
        sender: NodeId([7; 20]),
        current_epoch: 0,
        config_epoch: 0,
        offset: 0,
        slots: std::sync::Arc::default(),
        replica_of: None,
        ip: None,
        port: 7001,
        plain_port: 0,
        bus_port: 17001,
        flags: NodeFlags::MASTER | NodeFlags::MYSELF,
        state_ok: true,
        message_flags: MessageFlags::empty(),
    };
    let mut packet = BytesMut::new();
    encode(
        &Message {
            header,
            body: Body::Ping(Ping::default()),
        },
        &mut packet,
    );
    packet.to_vec()
}

#[test]
fn pings_are_answered_even_if_they_arrive_in_small_chunks() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        let mut peer = Peer::connect(&lan, &host).await;
        let two = [ping(), ping()].concat();
        for chunk in two.chunks(777) {
            peer.send(chunk).await;
            sleep(Duration::from_millis(3)).await;
        }
        assert_eq!(peer.next().await.kind(), MessageKind::Pong);
        assert_eq!(peer.next().await.kind(), MessageKind::Pong);
    });
}

#[test]
fn an_invalid_packet_closes_only_its_own_link() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        let mut good = Peer::connect(&lan, &host).await;
        let mut bad = Peer::connect(&lan, &host).await;
        bad.send(b"GET / HTTP/1.1\r\n\r\n").await;
        assert!(bad.is_closed().await);
        good.send(&ping()).await;
        assert_eq!(good.next().await.kind(), MessageKind::Pong);
        let log = host.log.borrow();
        assert!(log.contains(&Event::LinkDown(LinkFailure::BadPacket)));
        let reported = log.iter().any(|event| {
            matches!(event, Event::Fact(Fact::BadPacket { error }) if error.contains("signature"))
        });
        assert!(reported, "{log:?}");
    });
}

#[test]
fn a_packet_with_a_wrong_gossip_count_is_skipped_and_the_link_stays_open() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        let mut peer = Peer::connect(&lan, &host).await;
        let mut wrong_count = ping();
        wrong_count[14..16].copy_from_slice(&u16::MAX.to_be_bytes());
        peer.send(&wrong_count).await;
        peer.send(&ping()).await;
        assert_eq!(peer.next().await.kind(), MessageKind::Pong);
        let log = host.log.borrow();
        let bad = log
            .iter()
            .filter(|event| matches!(event, Event::BadPacket(_)))
            .count();
        assert_eq!(bad, 1);
        assert!(!log.iter().any(|event| matches!(event, Event::LinkDown(_))));
    });
}

#[test]
fn an_incomplete_packet_does_not_block_other_links() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        let mut slow = Peer::connect(&lan, &host).await;
        slow.send(&ping()[..1000]).await;
        let mut peer = Peer::connect(&lan, &host).await;
        peer.send(&ping()).await;
        assert_eq!(peer.next().await.kind(), MessageKind::Pong);
    });
}

#[test]
fn a_link_closed_by_the_peer_is_reported_as_closed() {
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        drop(Peer::connect(&lan, &host).await);
        let closed = Event::LinkDown(LinkFailure::Closed);
        eventually("the link is down", || host.log.borrow().contains(&closed)).await;
    });
}

#[test]
fn accepted_links_have_tcp_nodelay() {
    // As in Redis, links that the node opens itself do not have TCP_NODELAY.
    simulate(async {
        let lan = Lan::default();
        let host = Host::start(&lan, 1, config(7000));
        let mut peer = Peer::connect(&lan, &host).await;
        peer.send(&ping()).await;
        peer.next().await;
        assert!(host.log.borrow().contains(&Event::Nodelay {
            port: 17000,
            on: true
        }));
    });
}
