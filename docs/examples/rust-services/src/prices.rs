//! redis-rs, async, on its own runtime: stores the latest price, for ever.
//! Bug: no response timeout, so it hangs on a silent master.
use redis::{AsyncCommands, cluster::ClusterClient};
use std::time::Duration;

pub const KEY: &str = "price:latest";

pub fn run(url: &str, mended: bool) -> crate::Result<()> {
    let mut builder = ClusterClient::builder(crate::seeds(url)?);
    if mended {
        builder = builder.response_timeout(Duration::from_secs(1));
    }
    let client = builder.build()?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    runtime.block_on(runtime.spawn(publish(client)))?
}

async fn publish(client: ClusterClient) -> crate::Result<()> {
    let mut con = client.get_async_connection().await?;
    let mut price = 0u64;
    loop {
        price += 1;
        if let Err(e) = con.set::<_, _, ()>(KEY, price).await {
            eprintln!("price {price}: {e}");
            // A timeout does not refresh the slot map; a new connection does.
            match client.get_async_connection().await {
                Ok(fresh) => con = fresh,
                Err(e) => eprintln!("reconnect: {e}"),
            }
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
}
