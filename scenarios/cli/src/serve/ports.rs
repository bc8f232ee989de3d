//! Where the nodes listen, and what they tell their clients.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};

use redrill_node::Address;

use super::ServeArguments;

/// A node also needs a bus port, which exists only in the simulation.
const HIGHEST_PORT: u16 = u16::MAX - Address::BUS_PORT_OFFSET;

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

impl ServeArguments {
    /// The host name of `--announce`.
    pub(super) fn announced_name(&self) -> Option<&str> {
        self.announce
            .as_deref()
            .filter(|it| it.parse::<IpAddr>().is_err())
    }

    /// The overrides with which nodes announce that name.
    pub(super) fn announcing(&self) -> Vec<String> {
        let each = self.announced_name().into_iter().flat_map(|name| {
            [
                format!(
                    "config.cluster-announce-hostname={}",
                    toml::Value::from(name)
                ),
                "config.cluster-preferred-endpoint-type=hostname".to_owned(),
            ]
        });
        each.collect()
    }

    /// The addresses that the nodes have in the simulation. `needs_password`: no node lets a client in without one.
    pub(super) fn addresses(
        &self,
        nodes: usize,
        needs_password: bool,
    ) -> Result<Vec<SocketAddr>, String> {
        let bind = self.bind.unwrap_or(LOCALHOST);
        if !bind.is_loopback() && !needs_password {
            return Err(format!(
                "with --bind {bind}, other hosts can connect, so every user needs a password. Add --set config.requirepass=PASSWORD"
            ));
        }
        let ip = match (
            self.announce.as_deref().map(str::parse),
            bind.is_unspecified(),
        ) {
            (Some(Ok(ip)), _) => ip,
            (_, false) => bind,
            (Some(Err(_)), true) => LOCALHOST,
            (None, true) => {
                return Err(format!(
                    "clients cannot be redirected to {bind}. Add --announce with the address or the name that they use"
                ));
            }
        };
        let ports = free_ports(bind, self.port, nodes)?.into_iter();
        Ok(ports.map(|port| SocketAddr::new(ip, port)).collect())
    }

    /// Where the real port of a node is, if not at its simulated address.
    pub(super) fn listens_on(&self) -> Option<IpAddr> {
        self.bind.or(self.announce.as_ref().map(|_| LOCALHOST))
    }
}

/// One free port for each node, from `first` on. 0: any free ports.
fn free_ports(ip: IpAddr, first: u16, nodes: usize) -> Result<Vec<u16>, String> {
    let mut reserved: Vec<TcpListener> = Vec::new();
    let mut ports: Vec<u16> = Vec::new();
    let mut port = first;
    while reserved.len() < nodes {
        let listener = TcpListener::bind((ip, port)).map_err(|error| {
            format!("cannot listen on port {port} of {ip}: {error}; --port 0 uses any free ports")
        })?;
        let bound = listener
            .local_addr()
            .map_err(|error| error.to_string())?
            .port();
        let meets_bus = ports
            .iter()
            .any(|other| other.abs_diff(bound) == Address::BUS_PORT_OFFSET);
        if bound <= HIGHEST_PORT && !meets_bus {
            reserved.push(listener);
            ports.push(bound);
        } else if first != 0 {
            return Err(format!(
                "port {bound} is too high: use one below {}",
                HIGHEST_PORT + 1
            ));
        }
        if first != 0 {
            port += 1;
        }
    }
    Ok(ports)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_free_port_is_the_bus_port_of_another_node() {
        // Among 200 random ports, Linux has about two such pairs.
        for _ in 0..5 {
            let ports = free_ports(LOCALHOST, 0, 200).unwrap();
            let twice = ports.iter().find(|port| ports.contains(&(**port + 10_000)));
            assert_eq!(twice, None);
        }
    }
}
