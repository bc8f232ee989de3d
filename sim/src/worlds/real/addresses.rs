//! The addresses that only this world has.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub(super) use crate::worlds::net::AddressBook;

/// Where the connections of users' clients come from. Servers trust a loopback address, which only our own clients have.
pub(super) const PROGRAM_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));

/// Where a client's process reaches the conductor.
pub(super) const CONTROL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 1);
