//! UDP and netlink. Programs use them on the side, for metrics, DNS and the list of interfaces, and end if they cannot.
//!
//! No datagram of UDP arrives anywhere. Netlink knows only the two interfaces of the simulated host.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::{State, address};
use crate::SocketId;
use crate::linux::Tracer;
use crate::linux::call::{Answer, Call, returns};
use crate::linux::calls::transfer::Transfer;

const MOST_BYTES: usize = 65_507;
const DNS_PORT: u16 = 53;

impl Tracer {
    pub(super) fn connect_datagrams(&mut self, id: SocketId, call: &Call) -> Answer {
        let peer = address::read(call, (call.arguments[1], call.arguments[2])).ok();
        let ip = peer
            .map(|it| it.ip())
            .filter(IpAddr::is_loopback)
            .unwrap_or(self.host.ip);
        let socket = self.sockets.get(id)?;
        socket.local.get_or_insert(SocketAddr::new(ip, 32_768));
        socket.peer = peer;
        returns(0)
    }

    pub(super) fn send_datagram(
        &mut self,
        id: SocketId,
        call: &Call,
        transfer: &Transfer,
    ) -> Answer {
        let (bytes, socket) = (transfer.gather(call, MOST_BYTES)?, self.sockets.get(id)?);
        let State::Datagrams(arrived, error) = &mut socket.state else {
            return Err(libc::EINVAL);
        };
        if socket.family == libc::AF_NETLINK {
            arrived.extend(describe_interfaces(&bytes, self.host.ip).ok_or(libc::EOPNOTSUPP)?);
        } else {
            let to = match transfer.peer.0 {
                0 => socket.peer.ok_or(libc::EDESTADDRREQ)?,
                _ => address::read(call, transfer.peer)?,
            };
            let name = name_in(&bytes).filter(|_| to.port() == DNS_PORT);
            *error = name.as_ref().and(Some(libc::ECONNREFUSED));
            self.refuse(
                call.program,
                name.map_or(format!("send UDP to {to}"), |it| format!("look up {it}")),
            );
        }
        self.objects.touch(id);
        returns(bytes.len())
    }

    pub(super) fn receive_datagram(
        &mut self,
        id: SocketId,
        call: &mut Call,
        transfer: &Transfer,
    ) -> Answer {
        let State::Datagrams(arrived, error) = &mut self.sockets.get(id)?.state else {
            return Err(libc::EINVAL);
        };
        error.take().map_or(Ok(()), Err)?;
        let Some(datagram) = arrived.front() else {
            return self.wait_for_socket(id, call, (false, transfer.flags), libc::EAGAIN);
        };
        let count = transfer.scatter(call, datagram)?;
        let count = if transfer.flags & libc::MSG_TRUNC == 0 {
            count
        } else {
            datagram.len()
        };
        if transfer.flags & libc::MSG_PEEK == 0 {
            arrived.pop_front();
        }
        transfer
            .finish_read(call, &address::NETLINK)
            .and(returns(count))
    }
}

/// The name that a query of DNS asks for.
fn name_in(query: &[u8]) -> Option<String> {
    let (mut rest, mut labels) = (query.get(12..)?, Vec::new());
    while let (&length @ 1.., after) = rest.split_first()? {
        let (label, later) = after.split_at_checked(length.into())?;
        labels.push(label.escape_ascii().to_string());
        rest = later;
    }
    Some(labels.join("."))
}

/// The datagrams that answer `RTM_GETLINK` or `RTM_GETADDR`.
fn describe_interfaces(request: &[u8], own: IpAddr) -> Option<[Vec<u8>; 2]> {
    let sequence = request.get(8..12)?;
    let message = |kind: u16, body: &[u8]| {
        let (length, is_multipart) = (16 + body.len() as u32, 2u16);
        [
            &length.to_ne_bytes()[..],
            &kind.to_ne_bytes(),
            &is_multipart.to_ne_bytes(),
            sequence,
            &[0; 4],
            body,
        ]
        .concat()
    };
    let attribute = |kind: u16, value: &[u8]| {
        let mut bytes = [
            &(4 + value.len() as u16).to_ne_bytes()[..],
            &kind.to_ne_bytes(),
            value,
        ]
        .concat();
        bytes.resize(bytes.len().next_multiple_of(4), 0);
        bytes
    };
    let IpAddr::V4(own) = own else { return None };
    let up = libc::IFF_UP | libc::IFF_RUNNING;
    let interfaces = [
        (
            1u32,
            "lo\0",
            Ipv4Addr::LOCALHOST,
            8,
            up | libc::IFF_LOOPBACK,
        ),
        (2, "eth0\0", own, 24, up),
    ];
    let mut list = Vec::new();
    for (index, name, ip, prefix, flags) in interfaces {
        let (index, ip, name) = (
            index.to_ne_bytes(),
            ip.octets(),
            attribute(3, name.as_bytes()),
        );
        list.extend(
            match u16::from_ne_bytes(*request.get(4..)?.first_chunk()?) {
                libc::RTM_GETLINK => {
                    let hardware =
                        attribute(libc::IFLA_ADDRESS, &[2, 0, ip[0], ip[1], ip[2], ip[3]]);
                    message(
                        libc::RTM_NEWLINK,
                        &[
                            &[0, 0, 1, 0],
                            &index,
                            &flags.to_ne_bytes(),
                            &[0; 4],
                            &name[..],
                            &hardware,
                        ]
                        .concat(),
                    )
                }
                libc::RTM_GETADDR => {
                    let addresses = [
                        attribute(libc::IFA_ADDRESS, &ip),
                        attribute(libc::IFA_LOCAL, &ip),
                    ]
                    .concat();
                    message(
                        libc::RTM_NEWADDR,
                        &[
                            &[libc::AF_INET as u8, prefix, 0, 0],
                            &index,
                            &addresses[..],
                            &name,
                        ]
                        .concat(),
                    )
                }
                _ => return None,
            },
        );
    }
    Some([list, message(libc::NLMSG_DONE as u16, &[0; 4])])
}
