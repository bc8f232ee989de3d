//! Socket options. One that would change what a program sees, and that we do not simulate, is named.

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use litemap::LiteMap;

use super::State;
use crate::linux::Tracer;
use crate::linux::call::{Answer, Call, returns};
use crate::{Keepalive, Network, SocketId, TcpOptions};

/// The options that are simulated or make no difference here, with their defaults in Linux.
const KNOWN: [(i32, i32, i32); 25] = [
    (SOL_SOCKET, libc::SO_REUSEADDR, 0),
    (SOL_SOCKET, libc::SO_REUSEPORT, 0),
    (SOL_SOCKET, libc::SO_KEEPALIVE, 0),
    (SOL_SOCKET, libc::SO_LINGER, 0),
    (SOL_SOCKET, libc::SO_RCVTIMEO, 0),
    (SOL_SOCKET, libc::SO_SNDTIMEO, 0),
    (SOL_SOCKET, libc::SO_BROADCAST, 0),
    (SOL_SOCKET, libc::SO_OOBINLINE, 0),
    (SOL_SOCKET, libc::SO_INCOMING_NAPI_ID, 0),
    (IPPROTO_TCP, libc::TCP_NODELAY, 0),
    (IPPROTO_TCP, libc::TCP_KEEPIDLE, 7_200),
    (IPPROTO_TCP, libc::TCP_KEEPINTVL, 75),
    (IPPROTO_TCP, libc::TCP_KEEPCNT, 9),
    (IPPROTO_TCP, libc::TCP_USER_TIMEOUT, 0),
    (IPPROTO_TCP, libc::TCP_SYNCNT, 6),
    (IPPROTO_TCP, libc::TCP_DEFER_ACCEPT, 0),
    (IPPROTO_TCP, libc::TCP_FASTOPEN, 0),
    (IPPROTO_IP, libc::IP_TOS, 0),
    (IPPROTO_IP, libc::IP_RECVERR, 0),
    (IPPROTO_IP, libc::IP_MULTICAST_ALL, 1),
    (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT, 0),
    (IPPROTO_IPV6, libc::IPV6_V6ONLY, 0),
    (IPPROTO_IPV6, libc::IPV6_TCLASS, 0),
    (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS, 1),
    (IPPROTO_IPV6, libc::IPV6_RECVERR, 0),
];

/// These can be read and set, but have no effect.
const IGNORED: [(i32, i32, i32, &str); 6] = [
    (SOL_SOCKET, libc::SO_SNDBUF, 87_040, "SO_SNDBUF"),
    (SOL_SOCKET, libc::SO_RCVBUF, 131_072, "SO_RCVBUF"),
    (SOL_SOCKET, libc::SO_RCVLOWAT, 1, "SO_RCVLOWAT"),
    (IPPROTO_TCP, libc::TCP_MAXSEG, 1_448, "TCP_MAXSEG"),
    (IPPROTO_TCP, libc::TCP_CORK, 0, "TCP_CORK"),
    (IPPROTO_TCP, libc::TCP_QUICKACK, 1, "TCP_QUICKACK"),
];

/// By level and name. No value that we read has more than two words.
#[derive(Clone, Default)]
pub(super) struct Options(LiteMap<(i32, i32), [u8; 16]>);

impl Options {
    fn value(&self, level: i32, name: i32) -> Option<[u8; 16]> {
        let mut defaults = KNOWN
            .into_iter()
            .chain(IGNORED.map(|it| (it.0, it.1, it.2)));
        let default = || {
            defaults
                .find(|it| (it.0, it.1) == (level, name))
                .map(|it| i128::from(it.2).to_ne_bytes())
        };
        self.0.get(&(level, name)).copied().or_else(default)
    }

    fn number(&self, level: i32, name: i32) -> u128 {
        self.value(level, name).map_or(0, u128::from_ne_bytes)
    }

    pub(super) fn is_on(&self, level: i32, name: i32) -> bool {
        self.number(level, name) != 0
    }

    pub(super) fn timeout_ns(&self, writes: bool) -> Option<i64> {
        let time = self.number(
            SOL_SOCKET,
            if writes {
                libc::SO_SNDTIMEO
            } else {
                libc::SO_RCVTIMEO
            },
        );
        let whole_ns = (time as i64).saturating_mul(1_000_000_000);
        Some(whole_ns.saturating_add(((time >> 64) as i64).saturating_mul(1_000)))
            .filter(|it| *it > 0)
    }

    pub(super) fn of_tcp(&self) -> TcpOptions {
        let number = |name| u64::from(self.number(IPPROTO_TCP, name) as u32);
        TcpOptions {
            nodelay: number(libc::TCP_NODELAY) != 0,
            keepalive: self
                .is_on(SOL_SOCKET, libc::SO_KEEPALIVE)
                .then(|| Keepalive {
                    idle_us: number(libc::TCP_KEEPIDLE) * 1_000_000,
                    interval_us: number(libc::TCP_KEEPINTVL) * 1_000_000,
                    probes: number(libc::TCP_KEEPCNT) as u8,
                }),
            user_timeout_us: Some(number(libc::TCP_USER_TIMEOUT) * 1_000).filter(|it| *it > 0),
            syn_retries: (self.0.contains_key(&(IPPROTO_TCP, libc::TCP_SYNCNT)))
                .then(|| number(libc::TCP_SYNCNT) as u8),
            resets_on_close: self.linger() == Some(0),
        }
    }

    fn linger(&self) -> Option<u32> {
        let linger = self.number(SOL_SOCKET, libc::SO_LINGER);
        (linger as u32 != 0).then_some((linger >> 32) as u32)
    }
}

const fn size_of(level: i32, name: i32) -> usize {
    match (level, name) {
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => 16,
        (SOL_SOCKET, libc::SO_LINGER) => 8,
        _ => 4,
    }
}

const fn is_in_range(level: i32, name: i32, value: i32) -> bool {
    match (level, name) {
        (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) => matches!(value, 1..=32_767),
        (IPPROTO_TCP, libc::TCP_KEEPCNT | libc::TCP_SYNCNT) => matches!(value, 1..=127),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => value >= 0,
        _ => true,
    }
}

impl Tracer {
    pub(super) fn set_option(
        &mut self,
        id: SocketId,
        call: &Call,
        network: &mut dyn Network,
    ) -> Answer {
        let (level, name, mut value) = (call.int(1), call.int(2), [0; 16]);
        let size = size_of(level, name).min(call.int(4).max(0) as usize);
        call.thread.read(call.arguments[3], &mut value[..size])?;
        if !is_in_range(level, name, i128::from_ne_bytes(value) as i32) {
            return Err(libc::EINVAL);
        }
        let socket = self.sockets.get(id)?;
        socket.options.0.insert((level, name), value);
        if matches!(socket.state, State::OnNetwork) {
            network.set_options(id, &socket.options.of_tcp());
        }
        let ignored = match IGNORED.iter().find(|it| (it.0, it.1) == (level, name)) {
            _ if socket.kind != libc::SOCK_STREAM => return returns(0),
            _ if socket.options.linger() > Some(0) => "`SO_LINGER` with a time".to_owned(),
            _ if KNOWN.iter().any(|it| (it.0, it.1) == (level, name)) => return returns(0),
            Some(option) => format!("`{}`", option.3),
            None => format!("{name} of level {level}"),
        };
        self.refuse(call.program, format!("set the socket option {ignored}"));
        returns(0)
    }

    pub(super) fn get_option(
        &mut self,
        id: SocketId,
        call: &Call,
        network: &dyn Network,
    ) -> Answer {
        let (level, name, socket) = (call.int(1), call.int(2), self.sockets.get(id)?);
        let number = |value: i32| Some(i128::from(value).to_ne_bytes());
        let value = match (level, name) {
            (SOL_SOCKET, libc::SO_TYPE) => number(socket.kind),
            (SOL_SOCKET, libc::SO_DOMAIN) => number(socket.family),
            (SOL_SOCKET, libc::SO_PROTOCOL) if socket.kind == libc::SOCK_STREAM => {
                number(IPPROTO_TCP)
            }
            (SOL_SOCKET, libc::SO_PROTOCOL) => number(libc::IPPROTO_UDP),
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => {
                number(matches!(socket.state, State::Listening(_)).into())
            }
            (SOL_SOCKET, libc::SO_ERROR) => number(self.take_error(id, network).unwrap_or(0)),
            _ => socket.options.value(level, name),
        };
        let Some(value) = value else {
            let what = format!("read the socket option {name} of level {level}");
            return self.refuse_call(call, what, libc::ENOPROTOOPT);
        };
        let size = size_of(level, name).min(call.int_at(call.arguments[4])?.max(0) as usize);
        call.put_sized((call.arguments[3], call.arguments[4]), &value[..size])
            .and(returns(0))
    }
}
