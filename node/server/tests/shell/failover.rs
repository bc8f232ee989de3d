//! Tests a cluster of six nodes: it is formed with `CLUSTER MEET`, then a master is killed.

use std::time::Duration;

use redrill_node::bus;
use redrill_node::{Bug, Config, Fact, MessageKind, Reply};

use crate::shell::support::memory::Lan;
use crate::shell::support::{Client, Event, Host, config, eventually, simulate};

/// Hosts 0 to 2 are masters, hosts 3 to 5 are their replicas in the same order. Each has a client.
struct Cluster {
    hosts: Vec<Host>,
    clients: Vec<Client>,
}

impl Cluster {
    async fn form(lan: &Lan) -> Self {
        Self::form_with(lan, &[]).await
    }

    async fn form_with(lan: &Lan, bugs: &[Bug]) -> Self {
        let config = Config {
            bugs: bugs.to_vec(),
            ..config(7000)
        };
        let hosts: Vec<_> = (1..=6)
            .map(|number| Host::start(lan, number, config.clone()))
            .collect();
        let mut clients = Vec::new();
        for host in &hosts {
            clients.push(Client::connect(lan, host.client_address()).await);
        }
        for (master, range) in [("0", "5460"), ("5461", "10922"), ("10923", "16383")]
            .into_iter()
            .enumerate()
        {
            let epoch = (master + 1).to_string();
            clients[master]
                .ok(&["CLUSTER", "ADDSLOTSRANGE", range.0, range.1])
                .await;
            clients[master]
                .ok(&["CLUSTER", "SET-CONFIG-EPOCH", &epoch])
                .await;
        }
        for host in &hosts[1..] {
            let ip = host.ip.to_string();
            clients[0].ok(&["CLUSTER", "MEET", &ip, "7000"]).await;
        }
        let mut cluster = Self { hosts, clients };
        cluster.every_node_knows_all().await;
        for replica in 3..6 {
            let master = cluster.id(replica - 3);
            cluster.clients[replica]
                .ok(&["CLUSTER", "REPLICATE", &master])
                .await;
        }
        let hosts = &cluster.hosts;
        eventually("the replicas are in sync", || {
            hosts[3..].iter().all(in_sync)
        })
        .await;
        eventually("the state is ok everywhere", || {
            hosts.iter().all(Host::state_ok)
        })
        .await;
        cluster
    }

    async fn every_node_knows_all(&self) {
        let knows_all = |host: &Host| host.control.with_node(|node| node.view().peers().count());
        eventually("all nodes know each other", || {
            self.hosts.iter().all(|host| knows_all(host) == Some(6))
        })
        .await;
    }

    fn id(&self, index: usize) -> String {
        let id = |node: &redrill_node::Node| node.view().id().to_string();
        self.hosts[index].control.with_node(id).unwrap()
    }
}

fn in_sync(host: &Host) -> bool {
    host.control
        .with_node(|node| node.view().master_link_up())
        .unwrap()
}

/// Finds a vote in the voter's log. Returns the indexes at which it was granted, became durable and
/// was sent.
fn vote(voter: &Host) -> Option<[usize; 3]> {
    let log = voter.log.borrow();
    let granted = log
        .iter()
        .position(|event| matches!(event, Event::Fact(Fact::VoteGranted { .. })))?;
    let after = |what: &dyn Fn(&Event) -> bool| {
        let offset = log[granted..].iter().position(what).expect("it follows");
        granted + offset
    };
    let durable = after(&|event| *event == Event::Saved { sync: true });
    let sent = after(&|event| match event {
        Event::Wrote { port: 17000, bytes } => {
            packets(bytes).contains(&MessageKind::FailoverAuthAck)
        }
        _ => false,
    });
    Some([granted, durable, sent])
}

fn packets(bytes: &[u8]) -> Vec<MessageKind> {
    let mut bytes = bytes.into();
    let mut decoder = bus::Decoder::new();
    std::iter::from_fn(|| decoder.next(&mut bytes).ok().flatten())
        .map(|message| message.kind())
        .collect()
}

#[test]
fn a_replica_is_promoted_with_all_data_and_the_old_master_becomes_its_replica() {
    simulate(async {
        let lan = Lan::default();
        let mut cluster = Cluster::form(&lan).await;
        // The key is in slot 12182, which belongs to the third master.
        cluster.clients[2].ok(&["SET", "foo", "bar"]).await;
        assert_eq!(
            cluster.clients[2].call(&["WAIT", "1", "1000"]).await,
            Reply::Integer(1)
        );
        let moved = cluster.clients[0].call(&["GET", "foo"]).await;
        assert_eq!(moved, Reply::error("MOVED 12182 10.0.0.3:7000"));
        for host in &cluster.hosts {
            host.log.borrow_mut().clear();
        }

        cluster.hosts[2].control.kill();
        let hosts = &cluster.hosts;
        eventually("the replica is promoted", || hosts[5].is_master()).await;
        let survivors = || hosts.iter().filter(|host| host.control.is_running());
        eventually("the survivors are ok", || survivors().all(Host::state_ok)).await;
        assert_eq!(
            cluster.clients[5].call(&["GET", "foo"]).await,
            Reply::bulk("bar")
        );
        cluster.clients[5].ok(&["SET", "foo", "baz"]).await;

        for voter in &cluster.hosts[..2] {
            let [granted, durable, sent] = vote(voter).expect("both votes are needed");
            assert!(
                granted < durable && durable < sent,
                "the vote was sent before it was durable"
            );
        }

        let old = cluster.hosts.remove(2).restart().await;
        cluster.hosts.insert(2, old);
        let old = &cluster.hosts[2];
        eventually("the old master runs", || old.control.is_running()).await;
        eventually("it is a replica", || !old.is_master() && in_sync(old)).await;
        let mut client = Client::connect(&lan, old.client_address()).await;
        client.ok(&["READONLY"]).await;
        assert_eq!(client.call(&["GET", "foo"]).await, Reply::bulk("baz"));
    });
}

#[test]
fn a_thawed_replica_applies_the_writes_that_arrived_during_the_freeze() {
    simulate(async {
        let lan = Lan::default();
        let mut cluster = Cluster::form(&lan).await;
        cluster.clients[0].ok(&["SET", "{06S}", "1"]).await;
        cluster.hosts[3].control.freeze();
        cluster.clients[0].ok(&["SET", "{06S}", "2"]).await;
        cluster.hosts[3].control.thaw();
        assert_eq!(
            cluster.clients[0].call(&["WAIT", "1", "5000"]).await,
            Reply::Integer(1)
        );
        cluster.clients[3].ok(&["READONLY"]).await;
        assert_eq!(
            cluster.clients[3].call(&["GET", "{06S}"]).await,
            Reply::bulk("2")
        );
    });
}

#[test]
fn with_the_planted_bug_a_vote_is_sent_before_it_is_durable() {
    simulate(async {
        let cluster = Cluster::form_with(&Lan::default(), &[Bug::VotesBeforeSync]).await;
        for host in &cluster.hosts {
            host.log.borrow_mut().clear();
            host.disk.set_sync_duration(Duration::from_millis(20));
        }
        cluster.hosts[2].control.kill();
        eventually("the replica is promoted", || cluster.hosts[5].is_master()).await;
        let [granted, durable, sent] = vote(&cluster.hosts[0]).expect("its vote is needed");
        assert!(granted < sent && sent < durable);
    });
}
