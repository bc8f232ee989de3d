//! Loopback sockets that answer with the saved replies. So all commands see the same moment of the cluster.
//!
//! redrill connects to each address in a list. So we hold a socket for each node, also for a dead one, and serve no list
//! that has another address.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;

use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, encode_reply};
use redrill_node::{Reply, key_slot};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::oneshot;

use crate::cluster::words;
use crate::design::{NETWORK, PORT, address, host};
use crate::replies::{NodeReplies, Replies};

/// Below the ports that the kernel gives to outgoing connections.
const PORTS: Range<u16> = 2000..4000;

/// By command, in lower case.
type Answers = BTreeMap<String, Reply>;

pub(crate) struct Listeners {
    port: u16,
    /// They are bound and do not listen, so they refuse connections.
    _of_dead_nodes: Vec<TcpSocket>,
    /// The thread that answers ends when this is dropped.
    _stop: oneshot::Sender<()>,
}

/// The process id keeps two runs of the test apart.
fn network() -> String {
    let [.., high, low] = std::process::id().to_be_bytes();
    format!("127.{high}.{low}.")
}

fn bind(node: usize, port: u16) -> Option<TcpSocket> {
    let address: SocketAddr = format!("{}{}:{port}", network(), host(node))
        .parse()
        .unwrap();
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(address).ok()?;
    Some(socket)
}

impl Listeners {
    pub(crate) fn start(replies: &Replies, node_count: usize) -> Self {
        for line in replies.nodes.iter().flat_map(NodeReplies::lines) {
            let is_ours = (0..node_count).any(|node| address(node) == line.address);
            assert!(
                is_ours || line.address.starts_with(':'),
                "no node has {}",
                line.address
            );
        }
        let bind_all = |port| {
            let sockets: Option<Vec<_>> = (0..node_count).map(|node| bind(node, port)).collect();
            Some((port, sockets?))
        };
        let (port, sockets) = PORTS.into_iter().find_map(bind_all).expect("a free port");
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .build()
            .unwrap();
        let mut of_dead_nodes = Vec::new();
        for (node, socket) in sockets.into_iter().enumerate() {
            let Some(replies) = replies.nodes.iter().find(|replies| replies.node == node) else {
                of_dead_nodes.push(socket);
                continue;
            };
            let _context = runtime.enter();
            runtime.spawn(accept(
                socket.listen(16).unwrap(),
                Arc::new(answers(replies, port)),
            ));
        }
        let (stop, stopped) = oneshot::channel();
        std::thread::spawn(move || runtime.block_on(stopped));
        Self {
            port,
            _of_dead_nodes: of_dead_nodes,
            _stop: stop,
        }
    }

    pub(crate) fn address(&self, node: usize) -> String {
        format!("{}{}:{}", network(), host(node), self.port)
    }
}

fn on_loopback(text: &str, port: u16) -> String {
    let forms = |port: u16| {
        [
            format!(":{port}@{}", port + 10_000),
            format!("port:{port}"),
            format!("port={port}"),
        ]
    };
    let changes = forms(PORT).into_iter().zip(forms(port));
    changes.fold(text.replace(NETWORK, &network()), |text, (old, new)| {
        text.replace(&old, &new)
    })
}

fn answers(replies: &NodeReplies, port: u16) -> Answers {
    let bulk = |text: &str| Reply::Bulk(on_loopback(text, port).into_bytes().into());
    let mut answers = Answers::from([
        ("ping".to_owned(), Reply::Simple("PONG".into())),
        ("info".to_owned(), bulk(&replies.info)),
        ("cluster nodes".to_owned(), bulk(&replies.list)),
        ("cluster info".to_owned(), bulk(&replies.cluster_info)),
        (
            "cluster shards".to_owned(),
            Reply::Array(replies.shards.iter().map(|word| bulk(word)).collect()),
        ),
    ]);
    for [name, value] in replies.config.as_chunks().0 {
        let value = if name == "port" {
            &port.to_string()
        } else {
            value
        };
        answers.insert(
            format!("config get {name}"),
            Reply::Array(vec![bulk(name), bulk(value)]),
        );
    }
    let mut counts = BTreeMap::new();
    for key in &replies.keys {
        *counts.entry(key_slot(key.as_bytes())).or_default() += 1;
    }
    for (slot, count) in counts {
        answers.insert(
            format!("cluster countkeysinslot {slot}"),
            Reply::Integer(count),
        );
    }
    answers
}

async fn accept(listener: TcpListener, answers: Arc<Answers>) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(converse(stream, Arc::clone(&answers)));
    }
}

async fn converse(mut stream: TcpStream, answers: Arc<Answers>) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut received, mut decoder) = (BytesMut::new(), ReplyDecoder::default());
    while stream.read_buf(&mut received).await? > 0 {
        let mut sent = BytesMut::new();
        // A command has the form of a reply with an array.
        while let Some(request) = decoder.next(&mut received).unwrap() {
            let command = words(request).join(" ").to_lowercase();
            let reply = match answers.get(&command) {
                Some(reply) => reply,
                None if command.starts_with("config get ") => &Reply::Array(Vec::new()),
                None if command.starts_with("cluster countkeysinslot ") => &Reply::Integer(0),
                None if command.starts_with("pfcount ") => &Reply::Integer(0),
                None => panic!("the test has saved no reply to {command}"),
            };
            encode_reply(reply, false, &mut sent);
        }
        stream.write_all(&sent).await?;
    }
    Ok(())
}
