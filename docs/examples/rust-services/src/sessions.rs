//! fred: keeps a session alive, for ever.
//! Bug: no reconnect policy (fred's default).
use fred::prelude::*;
use fred::types::config::ClusterDiscoveryPolicy;
use std::time::Duration;

pub const KEY: &str = "session:42";

pub async fn run(url: &str, mended: bool) -> crate::Result<()> {
    let mut config = Config::from_url_clustered(url)?;
    // Ask any known node for the slots, not only the one in the URL.
    config
        .server
        .set_cluster_discovery_policy(ClusterDiscoveryPolicy::UseCache)?;
    let mut builder = Builder::from_config(config);
    builder
        .with_performance_config(|c| c.default_command_timeout = Duration::from_secs(2))
        .with_connection_config(|c| {
            c.connection_timeout = Duration::from_secs(1);
            c.internal_command_timeout = Duration::from_secs(1);
            // Below the command timeout, because every write restarts this clock.
            c.unresponsive.max_timeout = Some(Duration::from_secs(1));
            c.unresponsive.interval = Duration::from_millis(250);
        });
    if mended {
        builder.set_policy(ReconnectPolicy::new_constant(0, 250));
    }
    let client = builder.build()?;
    client.init().await?;
    let mut touch = 0i64;
    loop {
        touch += 1;
        let ttl = Some(Expiration::EX(300));
        if let Err(e) = client.set::<(), _, _>(KEY, touch, ttl, None, false).await {
            eprintln!("session: {e}");
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}
