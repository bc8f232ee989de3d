//! The addresses of sockets, as programs write and read them.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::linux::call::{Answer, Call, returns};
use crate::linux::{Errno, Tracer};
use crate::{Network, SocketId};

/// A `sockaddr_nl` with the port 0, which is the kernel's.
pub(super) const NETLINK: [u8; 12] = [libc::AF_NETLINK as u8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

pub(super) const ANY: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// An IPv4 address in the form of IPv6 becomes an IPv4 address.
pub(super) fn read(call: &Call, (address, length): (u64, u64)) -> Result<SocketAddr, Errno> {
    let bytes = call.bytes(address, (length as u32).min(128) as usize)?;
    let ip = match bytes.first().map(|it| i32::from(*it)) {
        Some(libc::AF_INET) => bytes
            .get(4..)
            .and_then(|it| it.first_chunk::<4>())
            .map(|it| IpAddr::from(*it)),
        Some(libc::AF_INET6) => bytes
            .get(8..)
            .and_then(|it| it.first_chunk::<16>())
            .map(|it| IpAddr::from(*it)),
        _ => return Err(libc::EAFNOSUPPORT),
    };
    Ok(SocketAddr::new(
        ip.ok_or(libc::EINVAL)?.to_canonical(),
        u16::from_be_bytes([bytes[2], bytes[3]]),
    ))
}

pub(super) fn encode(address: SocketAddr, family: i32) -> Vec<u8> {
    let (family, ip) = match address.ip() {
        _ if family == libc::AF_NETLINK => return NETLINK.to_vec(),
        IpAddr::V4(ip) if family == libc::AF_INET => (family, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (libc::AF_INET6, vec![0; 24]),
        IpAddr::V4(ip) => (
            libc::AF_INET6,
            [&[0; 4], &ip.to_ipv6_mapped().octets()[..], &[0; 4]].concat(),
        ),
        IpAddr::V6(ip) => (
            libc::AF_INET6,
            [&[0; 4], &ip.octets()[..], &[0; 4]].concat(),
        ),
    };
    [
        &(family as u16).to_ne_bytes()[..],
        &address.port().to_be_bytes(),
        &ip,
    ]
    .concat()
}

impl Tracer {
    pub(super) fn is_own_ip(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip.is_unspecified() || ip == self.host.ip
    }

    /// `getsockname` and `getpeername`.
    pub(super) fn tell_address(
        &mut self,
        id: SocketId,
        call: &Call,
        network: &dyn Network,
    ) -> Answer {
        let has_peer = (self.sockets.status(id, network))
            .is_none_or(|it| it.is_connected && it.error.is_none());
        let socket = self.sockets.get(id)?;
        let address = match call.number {
            libc::SYS_getsockname => socket.local.unwrap_or(ANY),
            _ => socket.peer.filter(|_| has_peer).ok_or(libc::ENOTCONN)?,
        };
        call.put_sized(
            (call.arguments[1], call.arguments[2]),
            &encode(address, socket.family),
        )?;
        returns(0)
    }
}
