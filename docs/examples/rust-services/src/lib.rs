//! Five small Redis Cluster services, each with one failover bug and its fix.
pub mod heartbeat;
pub mod orders;
pub mod prices;
pub mod quota;
pub mod sessions;

pub type Error = Box<dyn std::error::Error + Send + Sync>;
pub type Result<T> = std::result::Result<T, Error>;

/// The URLs of all nodes, so that a reconnect does not depend on the one we were given.
/// Blocks briefly; called once at start-up.
pub fn seeds(url: &str) -> Result<Vec<String>> {
    let limit = std::time::Duration::from_secs(2);
    let mut con = redis::Client::open(url)?.get_connection_with_timeout(limit)?;
    con.set_read_timeout(Some(limit))?;
    let nodes: String = redis::cmd("CLUSTER").arg("NODES").query(&mut con)?;
    let addrs = nodes
        .lines()
        .filter_map(|line| line.split([' ', '@']).nth(1));
    Ok(addrs.map(|addr| format!("redis://{addr}")).collect())
}
