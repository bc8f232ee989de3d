//! A shop that adds orders with one of four libraries, and keeps its own clock and count.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use fred::prelude::{Builder, ClientLike, Config, ReconnectPolicy, SetsInterface};
use redis::cluster::{ClusterClient, ClusterClientBuilder};
use redrill::ProgramCluster;
use serde::{Deserialize, Serialize};
use services::Result;
use tokio::runtime::Runtime;

pub const KEY: &str = "orders";

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Library {
    Sync,
    Async,
    Pooled,
    Fred,
}

/// `None` is the default of the library.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Settings {
    pub library: Library,
    pub timeout_ms: Option<u64>,
    pub retries: Option<u32>,
    /// The delay between an error and the reconnect of the shop.
    pub reconnect_ms: Option<u32>,
    pub pause_ms: u64,
    pub start_ms: u64,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub struct Count {
    /// Each confirmed order with its time, ms since the start.
    pub confirmed: Vec<(u32, f64)>,
    pub failures_ms: Vec<f64>,
    pub stored: BTreeSet<u32>,
}

/// Adds one order.
type Add = Box<dyn FnMut(u32) -> bool>;

/// The orders are added on a thread of their own, because some libraries hang for ever.
pub fn run(cluster: ProgramCluster, settings: Settings) -> Result<()> {
    let (sender, results) = std::sync::mpsc::channel();
    let start = Instant::now();
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(settings.start_ms));
        let mut add = connect(cluster, settings).unwrap();
        for id in (0..).take_while(|_| !cluster.is_over()) {
            let _ = sender.send((id, add(id), start.elapsed().as_secs_f64() * 1000.0));
            std::thread::sleep(Duration::from_millis(settings.pause_ms));
        }
    });
    while !cluster.is_over() {
        std::thread::sleep(Duration::from_millis(200));
    }
    std::thread::sleep(Duration::from_secs(1));
    let mut count = Count::default();
    for (id, is_confirmed, at_ms) in results.try_iter() {
        if is_confirmed {
            count.confirmed.push((id, at_ms));
        } else {
            count.failures_ms.push(at_ms);
        }
    }
    let mut redis = ClusterClient::new(cluster.urls())?.get_connection()?;
    count.stored = redis::cmd("SMEMBERS").arg(KEY).query(&mut redis)?;
    cluster.hand_over(&count);
    Ok(())
}

fn connect(cluster: ProgramCluster, settings: Settings) -> Result<Add> {
    match settings.library {
        Library::Sync => with_sync(cluster, settings),
        Library::Async => with_async(cluster, settings),
        Library::Pooled => with_pool(cluster, settings),
        Library::Fred => with_fred(cluster, settings),
    }
}

fn order(id: u32) -> redis::Cmd {
    redis::cmd("SADD").arg(KEY).arg(id).clone()
}

fn builder(cluster: ProgramCluster, settings: Settings) -> ClusterClientBuilder {
    let mut builder = ClusterClient::builder(cluster.urls());
    if let Some(timeout) = settings.timeout_ms.map(Duration::from_millis) {
        builder = builder
            .connection_timeout(timeout)
            .response_timeout(timeout);
    }
    match settings.retries {
        Some(retries) => builder.retries(retries),
        None => builder,
    }
}

fn with_sync(cluster: ProgramCluster, settings: Settings) -> Result<Add> {
    let client = builder(cluster, settings).build()?;
    let mut redis = client.get_connection()?;
    Ok(Box::new(move |id| {
        let is_confirmed = order(id).exec(&mut redis).is_ok();
        if let (false, Some(delay_ms)) = (is_confirmed, settings.reconnect_ms) {
            std::thread::sleep(Duration::from_millis(delay_ms.into()));
            if let Ok(fresh) = client.get_connection() {
                redis = fresh;
            }
        }
        is_confirmed
    }))
}

fn with_async(cluster: ProgramCluster, settings: Settings) -> Result<Add> {
    let (runtime, client) = (Runtime::new()?, builder(cluster, settings).build()?);
    let mut redis = runtime.block_on(client.get_async_connection())?;
    Ok(Box::new(move |id| {
        runtime.block_on(order(id).exec_async(&mut redis)).is_ok()
    }))
}

/// The pool pings before it hands out a connection.
fn with_pool(cluster: ProgramCluster, settings: Settings) -> Result<Add> {
    let runtime = Runtime::new()?;
    let config = deadpool_redis::cluster::Config::from_urls(cluster.urls());
    let timeout = settings.timeout_ms.map(Duration::from_millis);
    let builder = config.builder()?.runtime(deadpool_redis::Runtime::Tokio1);
    let pool = builder
        .recycle_timeout(timeout)
        .create_timeout(timeout)
        .build()?;
    Ok(Box::new(move |id| {
        runtime.block_on(async {
            let Ok(mut redis) = pool.get().await else {
                return false;
            };
            let mut order = deadpool_redis::redis::cmd("SADD");
            order.arg(KEY).arg(id).exec_async(&mut redis).await.is_ok()
        })
    }))
}

fn with_fred(cluster: ProgramCluster, settings: Settings) -> Result<Add> {
    let runtime = Runtime::new()?;
    let mut builder = Builder::from_config(Config::from_url_clustered(cluster.url())?);
    if let Some(timeout) = settings.timeout_ms.map(Duration::from_millis) {
        builder.with_performance_config(|config| config.default_command_timeout = timeout);
    }
    if let Some(delay_ms) = settings.reconnect_ms {
        builder.set_policy(ReconnectPolicy::new_constant(0, delay_ms));
    }
    let redis = runtime.block_on(async {
        let redis = builder.build()?;
        redis.init().await.map(|_| redis)
    })?;
    Ok(Box::new(move |id| {
        runtime.block_on(redis.sadd::<(), _, _>(KEY, id)).is_ok()
    }))
}
