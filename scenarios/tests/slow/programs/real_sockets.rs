//! No test reaches a real server by accident. The server is a listener of the test, whose address a node has too.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};

use redrill::{Cluster, Drill};

pub(super) struct RealServer(TcpListener);

impl RealServer {
    pub(super) fn new() -> Self {
        let mut listeners = std::iter::repeat_with(|| TcpListener::bind("127.0.0.1:0").unwrap());
        // A node needs room for its bus port.
        Self(
            listeners
                .find(|listener| listener.local_addr().unwrap().port() < 55_000)
                .unwrap(),
        )
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.0.local_addr().unwrap()
    }

    pub(super) fn imported(&self) -> Drill {
        let node = format!(
            "{{ name = 'm1', address = '{}', slots = '0-16383' }}",
            self.address()
        );
        Drill::parse(format!("duration = '1s'\ncluster.node = [{node}]")).unwrap()
    }

    pub(super) fn was_reached(&self) -> bool {
        self.0.set_nonblocking(true).unwrap();
        self.0.accept().is_ok()
    }
}

async fn connect(way: &str, cluster: Cluster) -> io::Result<()> {
    let to = cluster.addresses()[0];
    let open = move || TcpStream::connect(to).map(drop);
    match way {
        "blocking" => open(),
        "by name" => TcpStream::connect(("localhost", to.port())).map(drop),
        "tokio" => tokio::net::TcpStream::connect(to).await.map(drop),
        "thread" => std::thread::spawn(open).join().unwrap(),
        _ => tokio::task::spawn_blocking(open).await?,
    }
}

#[test]
fn a_client_that_opens_a_real_socket_to_a_node_fails_even_if_it_ignores_the_error() {
    let server = RealServer::new();
    for way in ["blocking", "by name", "tokio", "thread", "spawn_blocking"] {
        let drill = server.imported().client("shop", move |cluster| async move {
            let _ = connect(way, cluster).await;
        });
        let outcome = drill.simulate(&|_| ()).unwrap();
        assert!(!server.was_reached(), "{way}");
        assert!(
            outcome.failures()[0].words.contains("with Drill::program"),
            "{way}: {outcome}"
        );
    }
}

#[test]
fn other_ports_stay_open_for_it_and_that_port_for_other_threads() {
    let [node, database] = [(); 2].map(|()| RealServer::new());
    let to = database.address();
    let drill = node.imported().client("shop", move |cluster| async move {
        TcpStream::connect(to)?;
        super::Link::to(0, &cluster).send("SET a 1").await
    });
    drill.run().unwrap().assert_valid();
    TcpStream::connect(node.address()).unwrap();
    assert!(node.was_reached() && database.was_reached());
}
