//! redis-rs, sync: two worker threads report that they are alive, for ever.
//! Bug: `unwrap` in the worker. The threads die and the process lives on.
use redis::Commands;
use redis::cluster::{ClusterClient, ClusterConnection};
use std::{thread, time::Duration};

pub const KEY: &str = "workers:heartbeat";

pub fn run(url: &str, mended: bool) -> crate::Result<()> {
    let client = ClusterClient::builder(crate::seeds(url)?)
        .connection_timeout(Duration::from_secs(1))
        .response_timeout(Duration::from_secs(1))
        .retries(1)
        .build()?;
    for id in 0..2 {
        let con = client.get_connection()?;
        let client = client.clone();
        thread::spawn(move || worker(id, client, con, mended));
    }
    loop {
        thread::park();
    }
}

fn worker(id: u32, client: ClusterClient, mut con: ClusterConnection, mended: bool) {
    for beat in 1u64.. {
        let result: redis::RedisResult<()> = con.hset(KEY, id, beat);
        if !mended {
            result.unwrap();
        } else if let Err(e) = result {
            eprintln!("worker {id}: {e}");
            thread::sleep(Duration::from_millis(200));
            // The old connection would keep its stale slot map.
            if let Ok(fresh) = client.get_connection() {
                con = fresh;
            }
        }
        thread::sleep(Duration::from_millis(50));
    }
}
