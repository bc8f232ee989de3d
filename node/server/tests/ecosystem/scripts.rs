//! Sends the cases of `scripts.txt` to `redis-server` and to `redrill-server`, in RESP2 and in RESP3.
//! Both must send the same bytes.

use std::io::{Read, Write};
use std::net::TcpStream;

use bytes::BytesMut;
use redrill_node::Reply;
use redrill_node::formats::resp::{decode_reply, encode_command, split_args};

use crate::Test;
use crate::sandbox::{Sandbox, ServerKind};
use crate::tools::Tool;

pub(crate) const TESTS: &[Test] = &[Test {
    name: "scripts_and_functions_get_the_same_replies_as_from_redis",
    needs: &[Tool::RedisTools, Tool::RedisServer],
    run: |sandbox| {
        let ports = start(sandbox);
        compare_cases(ports, "2");
        compare_cases(ports, "3");
        exchange_libraries(ports);
        ports.into_iter().for_each(kill_endless_script);
    },
}];

struct Client(TcpStream);

impl Client {
    fn new(port: u16) -> Self {
        Self(TcpStream::connect(("127.0.0.1", port)).unwrap())
    }

    fn send(&mut self, words: &[impl AsRef<[u8]>]) {
        let mut bytes = BytesMut::new();
        encode_command(words, &mut bytes);
        self.0.write_all(&bytes).unwrap();
    }

    /// The reply, and its bytes as text.
    fn receive(&mut self) -> (Reply, String) {
        let (mut bytes, mut piece) = (Vec::new(), [0; 1 << 16]);
        loop {
            let len = self.0.read(&mut piece).unwrap();
            assert!(len > 0, "the server closed the connection");
            bytes.extend(&piece[..len]);
            if let Some((reply, _)) = decode_reply(&bytes).unwrap() {
                return (reply, bytes.escape_ascii().to_string());
            }
        }
    }

    fn ask(&mut self, words: &[impl AsRef<[u8]>]) -> String {
        self.send(words);
        self.receive().1
    }
}

fn start(sandbox: &mut Sandbox) -> [u16; 2] {
    for (kind, port) in [(ServerKind::Redis, 7000), (ServerKind::Redrill, 7001)] {
        sandbox.start(kind, port, &[]);
        sandbox.cli(port, &["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]);
    }
    sandbox.wait_until_ok(&[7000, 7001]);
    [sandbox.port(7000), sandbox.port(7001)]
}

fn compare_cases(ports: [u16; 2], protocol: &str) {
    let mut clients = ports.map(Client::new);
    for client in &mut clients {
        client.ask(&["HELLO", protocol]);
    }
    let cases = include_str!("scripts.txt").replace("\n  ", " ");
    let mut differences = Vec::new();
    for case in cases
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let words = match case.strip_prefix("> ") {
            Some(command) => split_args(command.as_bytes()).unwrap(),
            None => ["EVAL", case, "1", "k", "first", "2"]
                .map(Vec::from)
                .to_vec(),
        };
        let [real, ours] = clients.each_mut().map(|client| client.ask(&words));
        if real != ours {
            let same = real.bytes().zip(ours.bytes()).take_while(|(a, b)| a == b);
            let from = same.count().saturating_sub(100);
            let (real, ours) = (&real[from..], &ours[from..]);
            differences.push(format!(
                "{case}\n  Redis:   {real:.300}\n  redrill: {ours:.300}"
            ));
        }
    }
    assert!(
        differences.is_empty(),
        "RESP{protocol}\n{}",
        differences.join("\n")
    );
}

/// Each server restores the `FUNCTION DUMP` of the other. The cases leave the function `echo`.
fn exchange_libraries([real, ours]: [u16; 2]) {
    for ports in [[real, ours], [ours, real]] {
        let [mut source, mut target] = ports.map(Client::new);
        source.send(&["FUNCTION", "DUMP"]);
        let (Reply::Bulk(payload), _) = source.receive() else {
            panic!("no payload");
        };
        let restore = |policy| [b"FUNCTION".as_slice(), b"RESTORE", &payload, policy];
        assert_eq!(
            target.ask(&restore(b"APPEND")),
            r"-ERR Library lib already exists\r\n"
        );
        assert_eq!(target.ask(&restore(b"REPLACE")), r"+OK\r\n");
        assert_eq!(target.ask(&restore(b"FLUSH")), r"+OK\r\n");
        assert_eq!(target.ask(&["FCALL", "echo", "0"]), r"*2\r\n*0\r\n*0\r\n");
    }
}

fn kill_endless_script(port: u16) {
    let [mut caller, mut other] = [port; 2].map(Client::new);
    other.ask(&["CONFIG", "SET", "busy-reply-threshold", "20"]);
    caller.send(&["EVAL", "while true do end", "0"]);
    let mut replies = (0..100_000).map(|_| other.ask(&["PING"]));
    assert_eq!(
        replies.find(|reply| !reply.starts_with("+PONG")).unwrap(),
        r"-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n"
    );
    assert_eq!(other.ask(&["SCRIPT", "KILL"]), r"+OK\r\n");
    assert_eq!(
        caller.receive().1,
        "-ERR Script killed by user with SCRIPT KILL... script: \
         694a5fe1ddb97a4c6a1bf299d9537c7d3d0f84e7, on @user_script:1.\\r\\n"
    );
    assert_eq!(other.ask(&["PING"]), r"+PONG\r\n");
}
