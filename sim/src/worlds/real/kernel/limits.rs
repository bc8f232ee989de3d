//! Where the kernel is not Linux, it says so: it refuses a call, or it notes what it has ignored.

use std::collections::BTreeSet;

use redrill_process::shim::Refusal;
use redrill_process::system_call_name;

use super::objects::Object;
use super::{Kernel, Outside};
use crate::machine::network::Port;

const SOL_SOCKET: i64 = 1;
const IPPROTO_TCP: i64 = 6;

/// The default of `tcp-keepalive`, s.
const USUAL_KEEPALIVE: i64 = 300;

/// What every server sets: `SO_REUSEADDR`, `IPV6_V6ONLY`, and for keep-alive `SO_KEEPALIVE`, `TCP_KEEPINTVL` and
/// `TCP_KEEPCNT`.
const USUAL_OPTIONS: [(i64, i64); 5] = [
    (SOL_SOCKET, 2),
    (41, 26),
    (SOL_SOCKET, 9),
    (IPPROTO_TCP, 5),
    (IPPROTO_TCP, 6),
];

const TCP_KEEPIDLE: (i64, i64) = (IPPROTO_TCP, 4);

const OPTION_NAMES: [((i64, i64), &str); 18] = [
    ((0, 1), "IP_TOS"),
    ((SOL_SOCKET, 2), "SO_REUSEADDR"),
    ((SOL_SOCKET, 7), "SO_SNDBUF"),
    ((SOL_SOCKET, 8), "SO_RCVBUF"),
    ((SOL_SOCKET, 9), "SO_KEEPALIVE"),
    ((SOL_SOCKET, 13), "SO_LINGER"),
    ((SOL_SOCKET, 15), "SO_REUSEPORT"),
    ((SOL_SOCKET, 18), "SO_RCVLOWAT"),
    ((SOL_SOCKET, 36), "SO_MARK"),
    ((IPPROTO_TCP, 1), "TCP_NODELAY"),
    ((IPPROTO_TCP, 2), "TCP_MAXSEG"),
    ((IPPROTO_TCP, 3), "TCP_CORK"),
    (TCP_KEEPIDLE, "TCP_KEEPIDLE"),
    ((IPPROTO_TCP, 7), "TCP_SYNCNT"),
    ((IPPROTO_TCP, 9), "TCP_DEFER_ACCEPT"),
    ((IPPROTO_TCP, 11), "TCP_INFO"),
    ((IPPROTO_TCP, 12), "TCP_QUICKACK"),
    ((IPPROTO_TCP, 18), "TCP_USER_TIMEOUT"),
];

#[derive(Default)]
pub(in crate::worlds::real) struct Limits {
    /// What the process has tried, and cannot do in a simulation. Each follows "it tried to".
    pub(in crate::worlds::real) refused: BTreeSet<String>,
    /// What a server has asked for, without effect. Each follows "the simulation ignores".
    pub(in crate::worlds::real) ignored: BTreeSet<String>,
    /// The call after which a server cannot continue.
    pub(in crate::worlds::real) unsupported: Option<String>,
}

impl Kernel {
    pub(super) fn refuse(&mut self, what: String) {
        const MOST: usize = 3;
        if self.limits.refused.len() < MOST {
            self.limits.refused.insert(what);
        }
    }

    /// The shim has refused something itself.
    pub(super) fn refused(&mut self, refusal: i64, path: &[u8]) {
        let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        self.refuse(match refusal {
            _ if refusal == Refusal::UnixSocket as i64 => "open a Unix socket".to_owned(),
            _ if refusal == Refusal::OtherSocket as i64 => {
                "open a socket that is not TCP".to_owned()
            }
            _ => format!("start `{}`", String::from_utf8_lossy(name)),
        });
    }

    pub(super) fn unsupported(&mut self, number: i64, function: &[u8]) {
        let what = match u32::try_from(number).map(system_call_name) {
            Ok(Some(name)) => format!("the system call `{name}`"),
            Ok(None) => format!("system call {number}"),
            Err(_) => format!("`{}`", String::from_utf8_lossy(function)),
        };
        self.limits.unsupported = Some(what);
    }

    pub(super) fn ignore(&mut self, what: String) {
        self.limits.ignored.insert(what);
    }

    /// Keep-alive is worth a word only with a time that somebody has chosen. On the bus it follows from the node-timeout, and
    /// pings find a dead peer first.
    pub(super) fn ignore_option(
        &mut self,
        [object, level, name, value]: [i64; 4],
        outside: &Outside<'_>,
    ) {
        let is_bus = || matches!(self.objects.get(object as usize), Some(Object::Stream(it)) if outside.sockets.route(*it).port == Port::Bus);
        let (option, is_set) = ((level, name), object >= 0);
        if is_set
            && (USUAL_OPTIONS.contains(&option)
                || option == TCP_KEEPIDLE && (value == USUAL_KEEPALIVE || is_bus()))
        {
            return;
        }
        let known = OPTION_NAMES.iter().find(|it| it.0 == option);
        let name = known.map_or_else(
            || format!("{name} of level {level}"),
            |it| format!("`{}`", it.1),
        );
        self.ignore(match is_set {
            true if option == TCP_KEEPIDLE => format!("keep-alive after {value} s ({name})"),
            true => format!("the socket option {name}"),
            false => format!("the socket option {name}, and reads it as 0"),
        });
    }
}
