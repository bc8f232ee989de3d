//! Where the nodes listen, and what they tell their clients.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use redrill::internal::free_ports;

use super::ServeArguments;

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
