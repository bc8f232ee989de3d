use std::net::Ipv4Addr;

use super::*;
use crate::machine::network::Port;
use crate::machine::network::tests::constant;

const LATENCY_US: u64 = 100;

/// Host 0 has begun to connect to host 1.
fn connecting(is_listening: bool) -> (Sockets<&'static str>, SocketId) {
    let mut sockets = Sockets::new(constant(LATENCY_US, 2, 1448));
    if is_listening {
        sockets.listen(1, 6379, "server");
    }
    let (opener, acceptor, port) = (0, 1, Port::Client);
    let route = Route {
        opener,
        acceptor,
        port,
    };
    let ip = Ipv4Addr::LOCALHOST.into();
    let client = sockets.connect("client", route, (ip, SocketAddr::new(ip, 6379)), 0);
    (sockets, client)
}

fn next_news(sockets: &mut Sockets<&'static str>, now_us: &mut u64) -> Option<News<&'static str>> {
    while sockets.news.is_empty() && sockets.next_us() != NEVER {
        *now_us = sockets.next_us().max(*now_us);
        sockets.run_due(*now_us);
    }
    sockets.take_news()
}

#[test]
fn a_port_without_a_listener_refuses_after_one_round_trip() {
    let ((mut sockets, client), mut now_us) = (connecting(false), 0);
    assert_eq!(
        next_news(&mut sockets, &mut now_us),
        Some(News::Changed("client"))
    );
    assert_eq!(
        (now_us, sockets.get(client).error),
        (2 * LATENCY_US, Some(SocketError::Refused))
    );
}

#[test]
fn more_bytes_than_all_buffers_hold_arrive_in_order_and_a_closed_connection_is_forgotten() {
    let ((mut sockets, client), mut now_us) = (connecting(true), 0);
    next_news(&mut sockets, &mut now_us);
    let Some(News::Accepted("server", server)) = next_news(&mut sockets, &mut now_us) else {
        panic!("the server got no connection");
    };
    sockets.adopt(server, "server");
    let sent: Vec<u8> = (0..20_000_000_u32)
        .map(|index| (index % 251) as u8)
        .collect();
    sockets.write_all(client, &sent, now_us);
    assert!(sockets.get(client).is_full);
    let mut received = Vec::new();
    while next_news(&mut sockets, &mut now_us).is_some() {
        let arrived = &sockets.get(server).received;
        received.extend_from_slice(arrived);
        sockets.consume(server, arrived.len(), now_us);
    }
    assert!(received == sent);
    sockets.close(client, now_us);
    next_news(&mut sockets, &mut now_us);
    assert!(sockets.get(server).is_at_end);
    sockets.close(server, now_us);
    next_news(&mut sockets, &mut now_us);
    assert!(sockets.connections.is_empty());
}
