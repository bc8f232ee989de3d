//! The user's own clients: how they are judged, and what steps do to them.

mod functions;
mod hunts;
mod limits;
pub(crate) mod own_figures;
mod planted;
mod real_sockets;
mod repeats;
mod results;
mod steps;
mod untested;
mod workers;

use std::io;
use std::sync::Mutex;
use std::time::Duration;

use redrill::client::ClientStream;
use redrill::{Cluster, Drill};
use redrill_reports::summary::RunSummary;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

/// One master, and the program `shop`.
fn drill(rest: &str) -> Drill {
    let start = "duration = '4s'\nconverge-within = '4s'\ncluster = { masters = 1, replicas-per-master = 0 }\n\
                 workload.clients = []\nprogram = [{ name = 'shop' }]";
    Drill::parse(format!("{start}\n{rest}")).unwrap()
}

/// The result of seed 0, and its page.
fn run(drill: &Drill) -> (RunSummary, String) {
    let page = Mutex::new(String::new());
    let outcome = drill.simulate(&|run| *page.lock().unwrap() = run.report().unwrap());
    (
        outcome.unwrap().summary.runs.remove(0),
        page.into_inner().unwrap(),
    )
}

/// A client of one node, with a timeout of 200 ms. It connects again after an error.
struct Link {
    cluster: Cluster,
    node: usize,
    stream: Option<ClientStream>,
}

impl Link {
    fn to(node: usize, cluster: &Cluster) -> Self {
        let (cluster, stream) = (cluster.clone(), None);
        Self {
            cluster,
            node,
            stream,
        }
    }

    async fn send(&mut self, command: &str) -> io::Result<String> {
        let exchange = async {
            let mut stream = match self.stream.take() {
                Some(stream) => stream,
                None => {
                    self.cluster
                        .connect(self.cluster.addresses()[self.node])
                        .await?
                }
            };
            stream
                .write_all(format!("{command}\r\n").as_bytes())
                .await?;
            let mut reply = [0; 200];
            let length = stream.read(&mut reply).await?;
            self.stream = (length > 0).then_some(stream);
            match reply[0] {
                0 | b'-' => Err(io::Error::other("failed")),
                _ => Ok(String::from_utf8_lossy(&reply[..length]).trim().to_owned()),
            }
        };
        timeout(Duration::from_millis(200), exchange).await?
    }
}

async fn pause(ms: u64) {
    sleep(Duration::from_millis(ms)).await;
}

/// Counts every 100 ms, and waits this long after an error.
async fn count(cluster: Cluster, after_error_ms: u64) {
    let mut link = Link::to(0, &cluster);
    while !cluster.is_over() {
        let has_failed = link.send("INCR orders").await.is_err();
        for _ in 0..if has_failed { after_error_ms / 100 } else { 1 } {
            pause(100 * u64::from(!cluster.is_over())).await;
        }
    }
}
