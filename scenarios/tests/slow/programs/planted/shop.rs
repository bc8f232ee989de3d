//! A service in many shapes, which keeps its own count. Its bug shows only after an error.

use std::cell::{Cell, RefCell};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrill::Cluster;
use redrill_testing::Dice;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use super::super::{Link, pause};

/// The master of `{b}`, and its replica.
const NODES: [usize; 2] = [0, 3];

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Pace {
    EveryMs(u64),
    /// With this mean.
    RandomMs(u64),
    /// So many jobs every two seconds.
    Bursts(u64),
    /// A job is due every 100 ms, and late ones follow at once.
    Backlog,
    NoSleep,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Job {
    Count,
    CountAndWait,
    UnderLock,
    /// The workers subscribe, and another task publishes.
    Receive,
}

/// What a worker does after its first error.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Bug {
    Dies,
    SleepsLong,
    SlowsDown,
    KeepsNode,
    LeaksLock,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Shop {
    pub(super) job: Job,
    pub(super) pace: Pace,
    pub(super) workers: usize,
    pub(super) has_heartbeat: bool,
    pub(super) bug: Option<Bug>,
    /// How many workers have it.
    pub(super) buggy: usize,
}

#[derive(Default, Debug)]
pub(super) struct Count {
    /// The workers whose bug has taken effect.
    pub(super) struck: usize,
    /// Those of them that have not worked normally since.
    pub(super) impaired: usize,
    pub(super) longest_gap: Duration,
}

struct Shared {
    shop: Shop,
    cluster: Cluster,
    count: RefCell<Count>,
    last_job: Cell<Instant>,
}

pub(super) async fn run(cluster: Cluster, shop: Shop, result: Arc<Mutex<Count>>) {
    let shared = std::rc::Rc::new(Shared {
        shop,
        cluster,
        count: RefCell::default(),
        last_job: Cell::new(Instant::now()),
    });
    for number in 0..shop.workers {
        let shared = shared.clone();
        tokio::task::spawn_local(async move { shared.work(number).await });
    }
    for (is_wanted, command) in [
        (shop.has_heartbeat, "INCR alive:{b}"),
        (shop.job == Job::Receive, "SPUBLISH {b}news x"),
    ] {
        let mut client = Client::new(&shared.cluster);
        tokio::task::spawn_local(async move {
            while is_wanted && !client.link.cluster.is_over() {
                client.send(command).await;
                pause(100).await;
            }
        });
    }
    while !shared.cluster.is_over() {
        pause(100).await;
    }
    shared.finish_job();
    *result.lock().unwrap() = shared.count.take();
}

/// It tries the other node of its shard after an error.
struct Client {
    link: Link,
    keeps_node: bool,
}

impl Client {
    fn new(cluster: &Cluster) -> Self {
        Self {
            link: Link::to(NODES[0], cluster),
            keeps_node: false,
        }
    }

    async fn send(&mut self, command: &str) -> Option<String> {
        let reply = self.link.send(command).await.ok();
        if reply.is_none() {
            self.go_on();
        }
        reply
    }

    fn go_on(&mut self) {
        let other = NODES[usize::from(self.link.node == NODES[0])];
        self.link = Link::to(
            if self.keeps_node { NODES[0] } else { other },
            &self.link.cluster,
        );
    }
}

impl Shared {
    fn finish_job(&self) {
        let gap = self.last_job.replace(Instant::now()).elapsed();
        let mut count = self.count.borrow_mut();
        count.longest_gap = count.longest_gap.max(gap);
    }

    async fn work(&self, number: usize) {
        let mut bug = self.shop.bug.filter(|_| number < self.shop.buggy);
        let mut client = Client::new(&self.cluster);
        let mut dice = Dice::new(self.cluster.seed() * 8 + number as u64);
        let (began, mut is_slow) = (Instant::now(), false);
        for turn in 1.. {
            let started = Instant::now();
            let has_worked = self.do_job(&mut client, bug).await;
            self.rest(turn, began, &mut dice).await;
            // With equal pauses, two workers can take turns at finding the lock taken for ever. That halves their rate.
            if self.shop.job == Job::UnderLock {
                pause(dice.number_below(20)).await;
            }
            if is_slow {
                tokio::time::sleep(2 * started.elapsed() + Duration::from_millis(250)).await;
            }
            if has_worked {
                continue;
            }
            pause(50).await;
            let Some(bug) = bug.take() else {
                continue;
            };
            self.count.borrow_mut().struck += 1;
            self.count.borrow_mut().impaired +=
                usize::from(matches!(bug, Bug::Dies | Bug::SlowsDown));
            match bug {
                Bug::Dies => return,
                Bug::SleepsLong => pause(25_000).await,
                Bug::SlowsDown => is_slow = true,
                Bug::KeepsNode => client.keeps_node = true,
                Bug::LeaksLock => while client.send("SET {b}lock 1 EX 25").await.is_none() {},
            }
        }
    }

    async fn rest(&self, turn: u64, began: Instant, dice: &mut Dice) {
        match self.shop.pace {
            Pace::EveryMs(ms) => pause(ms).await,
            Pace::RandomMs(mean_ms) => {
                let share = (1 + dice.number_below(1_000_000)) as f64 / 1e6;
                pause((-share.ln() * mean_ms as f64) as u64).await;
            }
            Pace::Bursts(jobs) if turn.is_multiple_of(jobs) => pause(2_000).await,
            Pace::Backlog => {
                tokio::time::sleep_until(began + Duration::from_millis(100 * turn)).await
            }
            Pace::Bursts(_) | Pace::NoSleep => {}
        }
    }

    /// Returns false after an error.
    async fn do_job(&self, client: &mut Client, bug: Option<Bug>) -> bool {
        match self.shop.job {
            Job::Receive => {
                let _ = self.receive(client.link.node).await;
                client.go_on();
                return false;
            }
            Job::UnderLock => match client.send("SET {b}lock 1 NX PX 1000").await {
                Some(reply) if reply == "+OK" => {}
                reply => return reply.is_some(),
            },
            Job::Count | Job::CountAndWait => {}
        }
        if client.send("INCR orders:{b}").await.is_none() {
            return false;
        }
        self.finish_job();
        match self.shop.job {
            Job::CountAndWait => client.send("WAIT 1 100").await.is_some(),
            Job::UnderLock => client.send("DEL {b}lock").await.is_some() || bug.is_none(),
            Job::Count | Job::Receive => true,
        }
    }

    /// Until the messages stay away for a second.
    async fn receive(&self, node: usize) -> std::io::Result<()> {
        let second = Duration::from_secs(1);
        let mut stream =
            timeout(second, self.cluster.connect(self.cluster.addresses()[node])).await??;
        stream.write_all(b"SSUBSCRIBE {b}news\r\n").await?;
        let mut bytes = [0; 999];
        while let length @ 1.. = timeout(second, stream.read(&mut bytes)).await?? {
            if String::from_utf8_lossy(&bytes[..length]).contains("smessage") {
                self.finish_job();
            }
        }
        Ok(())
    }
}
