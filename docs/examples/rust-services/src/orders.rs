//! bb8: queues a fixed number of orders, each exactly once.
//! Bug: retries LPUSH after a timeout, so an order is queued more than once.
use redis::{RedisError, RedisResult, cluster::ClusterClient, cluster_async::ClusterConnection};
use std::time::Duration;

pub const KEY: &str = "{orders}:queue";
pub const SEEN: &str = "{orders}:seen";
const PUSH_ONCE: &str =
    "if redis.call('SADD', KEYS[2], ARGV[1]) == 1 then redis.call('LPUSH', KEYS[1], ARGV[1]) end";

struct Manager(ClusterClient);
struct Conn {
    inner: ClusterConnection,
    broken: bool,
}

impl bb8::ManageConnection for Manager {
    type Connection = Conn;
    type Error = RedisError;
    async fn connect(&self) -> RedisResult<Conn> {
        let inner = self.0.get_async_connection().await?;
        Ok(Conn {
            inner,
            broken: false,
        })
    }
    async fn is_valid(&self, con: &mut Conn) -> RedisResult<()> {
        redis::cmd("PING").exec_async(&mut con.inner).await
    }
    fn has_broken(&self, con: &mut Conn) -> bool {
        con.broken
    }
}

pub async fn run(url: &str, mended: bool, count: u64) -> crate::Result<()> {
    let client = ClusterClient::builder(crate::seeds(url)?)
        .response_timeout(Duration::from_millis(500))
        .retries(0)
        .build()?;
    let pool = bb8::Pool::builder()
        .max_size(4)
        .test_on_check_out(false)
        .build(Manager(client))
        .await?;
    for id in 0..count {
        let mut cmd = redis::cmd(if mended { "EVAL" } else { "LPUSH" });
        if mended {
            cmd.arg(PUSH_ONCE).arg(2).arg(KEY).arg(SEEN).arg(id);
        } else {
            cmd.arg(KEY).arg(id);
        }
        for attempt in 1.. {
            let mut con = pool.get().await?;
            match cmd.exec_async(&mut con.inner).await {
                Ok(()) => break,
                Err(e) if attempt == 100 => return Err(e.into()),
                Err(e) => eprintln!("order {id}: {e}"),
            }
            con.broken = true;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    Ok(())
}
