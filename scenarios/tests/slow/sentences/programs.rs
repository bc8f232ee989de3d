//! The runs that need code of a user, which a drill file cannot have.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use redrill::{Cluster, Drill, RealServers};
use redrill_reports::summary::Summary;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

const PAUSE: Duration = Duration::from_millis(100);

pub(super) fn summaries() -> Vec<Summary> {
    let fails = drill("").client("shop", |_| async { Err::<(), _>("no stock") });
    let late = drill("step = [{ at = '1s', stall = 'm1', for = '6s' }]");
    let late = late.client("shop", |cluster| work(cluster, false));
    let held = drill("step = [{ at = '1s', stall = 'r3', for = '3s' }]");
    let held = held.client("shop", |cluster| work(cluster, true));
    let spared = drill("step = [{ at = '1s', crash = 'm3' }]");
    let spared = spared.client("shop", |cluster| work(cluster, false));
    let early =
        drill("step = [{ at = '1s', crash = 'm3' }]").client("shop", |cluster| async move {
            let mut master = cluster.connect(cluster.addresses()[0]).await?;
            master.write_all(b"SET orders 1\r\n").await?;
            master.read(&mut [0; 200]).await
        });
    let all =
        [fails, late, held, spared, early].map(|drill| drill.simulate(&|_| ()).unwrap().summary);
    let mut all = Vec::from(all);
    all.extend(crate::programs::own_figures::examples());
    all.extend([
        never_ends(),
        untested(),
        interrupted(),
        steered(false),
        steered(true),
    ]);
    all
}

fn drill(steps: &str) -> Drill {
    let start =
        "duration = '12s'\nconfig.cluster-node-timeout = 500\nprogram = [{ name = 'shop' }]";
    Drill::parse(format!("{start}\n{steps}")).unwrap()
}

/// Writes to m1 without a timeout, and to r1 after an error. `like_pool`: each write waits for a ping of r3 first.
async fn work(cluster: Cluster, like_pool: bool) {
    let mut master = cluster.connect(cluster.addresses()[0]).await.unwrap();
    let mut replica = cluster.connect(cluster.addresses()[3]).await.unwrap();
    let mut pinged = cluster.connect(cluster.addresses()[5]).await.unwrap();
    while !cluster.is_over() {
        if like_pool {
            let _ = pinged.write_all(b"PING\r\n").await;
            let _ = pinged.read(&mut [0; 200]).await;
        }
        for stream in [&mut master, &mut replica] {
            let mut reply = [0; 200];
            let _ = stream.write_all(b"SET orders 1\r\n").await;
            let _ = stream.read(&mut reply).await;
            if reply[0] == b'+' {
                break;
            }
        }
        sleep(PAUSE).await;
    }
}

/// A service that dies of its `SIGTERM`.
fn never_ends() -> Summary {
    let text = "duration = '1s'\ncluster = { masters = 1, replicas-per-master = 0 }";
    let code = r#"exec 3<>/dev/tcp/${REDRILL_NODES/://}; echo SET orders 1 >&3; read -r <&3; exec sleep 999"#;
    let servers = RealServers::default()
        .client(&format!("bash -c '{code}'"))
        .unwrap();
    let drill = Drill::parse(text).unwrap().servers(servers).unwrap();
    drill.run().unwrap().summary
}

fn untested() -> Summary {
    let drill = Drill::parse("duration = '2s'\nstep = [{ at = '1s', crash = 'r3' }]").unwrap();
    drill
        .program("shop", |cluster| write(cluster.addresses()[0]))
        .run()
        .unwrap()
        .summary
}

fn write(address: &str) -> io::Result<usize> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(b"SET orders 1\r\n")?;
    BufReader::new(stream).read_line(&mut String::new())
}

/// A script kills a whole shard.
fn steered(starts_it_again: bool) -> Summary {
    let drill = Drill::parse("config.cluster-node-timeout = 500")
        .unwrap()
        .script(move |cluster| {
            cluster.crash("m1,r1")?;
            cluster.advance(Duration::from_secs(2));
            if starts_it_again {
                cluster.step("restart = 'm1'")?;
                cluster.advance(Duration::from_secs(4));
            }
            Ok(())
        });
    drill.simulate(&|_| ()).unwrap().summary
}

fn interrupted() -> Summary {
    let stop = AtomicBool::new(false);
    let drill = Drill::parse("duration = '1s'").unwrap().seeds(0..9).jobs(1);
    let outcome = drill.simulate_until(&stop, &|_| stop.store(true, Ordering::Relaxed));
    outcome.unwrap().summary
}
