//! deadpool-redis: meters usage with a Lua script, for a fixed time.
//! Bug: sends the script once, then only EVALSHA, even after NOSCRIPT.
use deadpool_redis::cluster::{Config, Connection, Runtime};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

pub const KEY: &str = "quota:used";
const SCRIPT: &str = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
const SHA: &str = "8cd00688c05c46bde4a2e60658ef20a2e5c0b248";

/// Returns the number of acknowledged charges.
pub async fn run(url: &str, mended: bool, length: Duration) -> crate::Result<u64> {
    let pool = Config::from_urls(crate::seeds(url)?)
        .builder()?
        .max_size(4)
        .runtime(Runtime::Tokio1)
        .create_timeout(Some(Duration::from_secs(5)))
        .recycle_timeout(Some(Duration::from_secs(1)))
        .build()?;
    let (mut loaded, mut charged) = (false, 0);
    let end = Instant::now() + length;
    while Instant::now() < end {
        sleep(Duration::from_millis(50)).await;
        let Ok(mut con) = pool.get().await.inspect_err(|e| eprintln!("pool: {e}")) else {
            continue;
        };
        let (name, script) = if loaded {
            ("EVALSHA", SHA)
        } else {
            ("EVAL", SCRIPT)
        };
        let mut cmd = redis::cmd(name);
        cmd.arg(script).arg(1).arg(KEY).arg(1);
        match timeout(Duration::from_secs(1), cmd.exec_async(&mut con)).await {
            Ok(Ok(())) => {
                loaded = true;
                charged += 1;
            }
            Ok(Err(e)) if mended && e.code() == Some("NOSCRIPT") => loaded = false,
            Ok(Err(e)) => eprintln!("charge: {e}"),
            Err(_) => {
                eprintln!("charge: timed out");
                drop(Connection::take(con));
            }
        }
    }
    Ok(charged)
}
