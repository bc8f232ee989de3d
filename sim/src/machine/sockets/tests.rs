use std::net::Ipv4Addr;

use super::*;
use crate::machine::network::Port;
use crate::machine::network::tests::constant;

const LATENCY_US: u64 = 100;

/// Host 0 has begun to connect to host 1.
fn connecting(is_listening: bool) -> (Sockets<&'static str>, SocketId) {
    let mut sockets = Sockets::new(constant(LATENCY_US, 2, 1448));
    if is_listening {
        sockets.listen(1, 6379, 1, "server");
    }
    let client = connect(&mut sockets, &TcpOptions::default(), 0);
    (sockets, client)
}

fn connect(sockets: &mut Sockets<&'static str>, options: &TcpOptions, now_us: u64) -> SocketId {
    let (opener, acceptor, port) = (0, 1, Port::Client);
    let route = Route {
        opener,
        acceptor,
        port,
    };
    let ip = Ipv4Addr::LOCALHOST.into();
    let ends = (ip, SocketAddr::new(ip, 6379));
    sockets.connect_with(options, ("client", route), ends, now_us)
}

/// Both ends are open at 1 ms, and the client has these options.
fn connected(options: TcpOptions) -> (Sockets<&'static str>, [SocketId; 2]) {
    let ((mut sockets, client), mut now_us) = (connecting(true), 0);
    next_news(&mut sockets, &mut now_us);
    let Some(News::Accepted(_, server)) = next_news(&mut sockets, &mut now_us) else {
        panic!("the server got no connection");
    };
    sockets.adopt(server, "server");
    sockets.set_options(client, &options, now_us);
    (sockets, [client, server])
}

/// The whole seconds after which a socket breaks, if it does within ten minutes.
fn breaks(sockets: &mut Sockets<&'static str>, socket: SocketId) -> Option<(u64, SocketError)> {
    while let now_us @ ..600_000_000 = sockets.next_us() {
        sockets.run_due(now_us);
        sockets.news.clear();
        if let Some(error) = sockets.get(socket).error {
            return Some((now_us / 1_000_000, error));
        }
    }
    None
}

const TIMED_OUT: SocketError = SocketError::Broken(ConnectionError::TimedOut);
const RESET: SocketError = SocketError::Broken(ConnectionError::Reset);

fn with_keepalive() -> TcpOptions {
    let keepalive = Some(redrill_tracer::Keepalive {
        idle_us: 2_000_000,
        interval_us: 1_000_000,
        probes: 3,
    });
    TcpOptions {
        keepalive,
        ..TcpOptions::default()
    }
}

fn with_user_timeout(options: TcpOptions) -> TcpOptions {
    TcpOptions {
        user_timeout_us: Some(9_000_000),
        ..options
    }
}

#[test]
fn keep_alive_notices_a_silent_peer_after_its_probes_or_after_the_user_timeout() {
    for (options, seconds) in [
        (with_keepalive(), 5),
        (with_user_timeout(with_keepalive()), 9),
    ] {
        let (mut sockets, [client, _]) = connected(options);
        sockets.network.cut(0, 1);
        assert_eq!(breaks(&mut sockets, client), Some((seconds, TIMED_OUT)));
    }
}

#[test]
fn keep_alive_does_not_notice_a_process_that_only_does_not_read() {
    let (mut sockets, [client, _]) = connected(with_user_timeout(with_keepalive()));
    sockets.write(client, b"PING", 1_000);
    assert_eq!(breaks(&mut sockets, client), None);
}

#[test]
fn a_host_that_has_booted_again_resets_the_first_probe() {
    let (mut sockets, [client, _]) = connected(with_keepalive());
    sockets.lose_power(1, 1_000);
    sockets.network.set_powered_off(1, false);
    assert_eq!(breaks(&mut sockets, client), Some((2, RESET)));
}

#[test]
fn only_the_user_timeout_helps_while_bytes_wait_for_their_acknowledgement() {
    let with_timeout = with_user_timeout(TcpOptions::default());
    for (options, end) in [
        (with_keepalive(), None),
        (with_timeout, Some((9, TIMED_OUT))),
    ] {
        let (mut sockets, [client, _]) = connected(options);
        sockets.network.cut(0, 1);
        sockets.write(client, b"PING", 1_000);
        assert_eq!(breaks(&mut sockets, client), end);
    }
}

#[test]
fn a_close_that_lingers_for_no_time_discards_what_was_not_delivered() {
    for (resets_on_close, arrives) in [(false, &b"INCR"[..]), (true, b"")] {
        let (mut sockets, [client, server]) = connected(TcpOptions {
            resets_on_close,
            ..TcpOptions::default()
        });
        sockets.network.cut(0, 1);
        sockets.write(client, b"INCR", 1_000);
        sockets.close(client, 1_000);
        sockets.network.heal(0, 1);
        breaks(&mut sockets, server);
        assert_eq!(sockets.get(server).received, arrives);
    }
}

#[test]
fn connect_gives_up_after_its_retries_or_after_the_user_timeout() {
    let (default, syn_retries) = (TcpOptions::default(), Some(1));
    let few = TcpOptions {
        syn_retries,
        ..default
    };
    for (options, seconds) in [(default, 131), (few, 3), (with_user_timeout(default), 9)] {
        let mut sockets = Sockets::new(constant(LATENCY_US, 2, 1448));
        sockets.network.cut(0, 1);
        let client = connect(&mut sockets, &options, 0);
        assert_eq!(breaks(&mut sockets, client), Some((seconds, TIMED_OUT)));
    }
}

#[test]
fn a_syn_to_an_old_address_gets_no_answer() {
    let (mut sockets, client) = connecting(true);
    sockets.leave_address(1, false);
    assert_eq!(breaks(&mut sockets, client), Some((131, TIMED_OUT)));
}

#[test]
fn a_connection_to_an_old_address_is_reset_only_if_a_host_has_that() {
    for is_reused in [true, false] {
        let (mut sockets, [client, _]) = connected(TcpOptions::default());
        sockets.lose_power(1, 1_000);
        sockets.leave_address(1, is_reused);
        sockets.network.set_powered_off(1, false);
        sockets.write(client, b"GET", 1_000);
        let error = breaks(&mut sockets, client).map(|(_, error)| error);
        assert_eq!(error, is_reused.then_some(RESET));
    }
}

#[test]
fn a_full_backlog_drops_the_syn_until_the_server_accepts() {
    let (mut sockets, [_, first]) = connected(TcpOptions::default());
    let later = [(); 2].map(|()| connect(&mut sockets, &TcpOptions::default(), 1_000));
    let mut now_us = 1_000;
    while now_us < 500_000 && sockets.next_us() < 500_000 {
        next_news(&mut sockets, &mut now_us);
    }
    assert_eq!(later.map(|it| sockets.get(it).is_connected), [true, false]);
    sockets.accept(first);
    next_news(&mut sockets, &mut now_us);
    assert!(sockets.get(later[1]).is_connected && now_us / 1_000_000 == 1);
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
    let ((mut sockets, [client, server]), mut now_us) = (connected(TcpOptions::default()), 1_000);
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
