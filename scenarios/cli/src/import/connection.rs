//! A connection to a running server, which only asks.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use bytes::BytesMut;
use redrill_node::formats::resp::{ReplyDecoder, encode_command};
use redrill_node::{Reply, Slot};

use super::access::Access;

/// How long to wait for a connection, or for the next part of a reply.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The longest reply that we accept. `CLUSTER NODES` of 1000 nodes has 200 KB.
const LONGEST_REPLY: usize = 50_000_000;

/// All commands that `redrill import` sends, besides `AUTH`. They only read.
#[derive(Clone, Copy, Debug)]
pub(super) enum Question<'a> {
    ClusterNodes,
    ClusterShards,
    Info,
    ConfigGet(&'a str),
    CountKeysInSlot(Slot),
    Select(u32),
    /// Of the commands that only read, this one alone waits during a pause of writes.
    Cardinality(&'a str),
    /// Only `incident` asks this.
    Slowlog,
}

impl Question<'_> {
    fn words(self) -> Vec<String> {
        let words: &[&str] = match self {
            Self::ClusterNodes => &["CLUSTER", "NODES"],
            Self::ClusterShards => &["CLUSTER", "SHARDS"],
            Self::Slowlog => &["SLOWLOG", "GET", "128"],
            Self::Info => &["INFO"],
            Self::Select(database) => &["SELECT", &database.to_string()],
            Self::Cardinality(key) => &["PFCOUNT", key],
            Self::ConfigGet(name) => &["CONFIG", "GET", name],
            Self::CountKeysInSlot(slot) => &["CLUSTER", "COUNTKEYSINSLOT", &slot.to_string()],
        };
        words.iter().map(|word| (*word).to_owned()).collect()
    }
}

trait Stream: Read + Write + Send {}
impl<T: Read + Write + Send> Stream for T {}

pub(super) struct Connection {
    stream: Box<dyn Stream>,
    received: BytesMut,
}

impl Connection {
    /// Connects to `host:port`, and authenticates if there is a password.
    ///
    /// # Errors
    /// Why the server cannot be asked.
    pub(super) fn open(address: &str, access: &Access) -> Result<Self, String> {
        let stream = connect(address).map_err(|error| format!("cannot connect: {error}"))?;
        let stream: Box<dyn Stream> = match &access.tls {
            Some(tls) => Box::new(tls.wrap(stream, address)?),
            None => Box::new(stream),
        };
        let mut connection = Self {
            stream,
            received: BytesMut::new(),
        };
        if let Some(password) = &access.password {
            let words = ["AUTH".to_owned()].into_iter();
            let words = words.chain(access.user.clone()).chain([password.clone()]);
            let sent = connection.send(&words.collect::<Vec<_>>());
            sent.map_err(|refused| without_arguments(&refused, password))?;
        }
        Ok(connection)
    }

    /// Asks, and returns the words of the reply.
    ///
    /// # Errors
    /// The error reply, or why there is none.
    pub(super) fn ask(&mut self, question: Question<'_>) -> Result<Vec<String>, String> {
        self.send(&question.words())
    }

    /// Sends all questions at once, and returns the words of each reply.
    ///
    /// # Errors
    /// As [`Self::ask`]. The connection is useless then.
    pub(super) fn ask_all<'a>(
        &mut self,
        questions: impl Iterator<Item = Question<'a>>,
    ) -> Result<Vec<Vec<String>>, String> {
        let commands: Vec<_> = questions.map(Question::words).collect();
        self.write(&commands)?;
        commands.iter().map(|_| self.read()).collect()
    }

    /// Whether the server leaves a question unanswered, although it has answered a later one on the `other` connection.
    ///
    /// # Errors
    /// As [`Self::ask`].
    pub(super) fn holds_back(
        mut self,
        question: Question<'_>,
        other: &mut Self,
    ) -> Result<bool, String> {
        self.write(&[question.words()])?;
        other.ask(Question::Info)?;
        let mut first = [0];
        match self.stream.read_exact(&mut first) {
            Ok(()) => self.received.extend_from_slice(&first),
            Err(error) if has_timed_out(&error) => return Ok(true),
            Err(error) => return Err(no_reply(&error)),
        }
        self.read().map(|_| false)
    }

    fn send(&mut self, words: &[String]) -> Result<Vec<String>, String> {
        self.write(&[words.to_vec()])?;
        self.read()
    }

    fn write(&mut self, commands: &[Vec<String>]) -> Result<(), String> {
        let mut request = BytesMut::new();
        for words in commands {
            encode_command(words, &mut request);
        }
        let sent = self.stream.write_all(&request);
        sent.and_then(|()| self.stream.flush())
            .map_err(|error| no_reply(&error))
    }

    fn read(&mut self) -> Result<Vec<String>, String> {
        let mut reply = Vec::new();
        flatten(self.receive()?, &mut reply)?;
        Ok(reply)
    }

    fn receive(&mut self) -> Result<Reply, String> {
        let (mut part, mut decoder) = (vec![0; 65_536], ReplyDecoder::default());
        loop {
            let decoded = decoder
                .next(&mut self.received)
                .map_err(|_| "this is not a Redis server".to_owned())?;
            if let Some(reply) = decoded {
                return Ok(reply);
            }
            if self.received.len() > LONGEST_REPLY {
                return Err("the reply is too long".to_owned());
            }
            match self
                .stream
                .read(&mut part)
                .map_err(|error| no_reply(&error))?
            {
                0 => return Err("the server closed the connection".to_owned()),
                length => self.received.extend_from_slice(&part[..length]),
            }
        }
    }
}

/// Whether a connection opens and stays silent. The kernel accepts connections for a paused process too.
pub(super) fn hangs(address: &str) -> bool {
    let Ok(mut stream) = connect(address) else {
        return false;
    };
    let read = stream
        .write_all(b"PING\r\n")
        .and_then(|()| stream.read(&mut [0]));
    read.is_err_and(|error| has_timed_out(&error))
}

fn has_timed_out(error: &io::Error) -> bool {
    [io::ErrorKind::WouldBlock, io::ErrorKind::TimedOut].contains(&error.kind())
}

/// A server that does not know `AUTH` repeats its arguments, and cuts off long ones.
fn without_arguments(refused: &str, password: &str) -> String {
    let refused = refused.split(", with args").next().unwrap_or_default();
    let is_standard = refused.starts_with("WRONGPASS") || password.is_empty();
    match is_standard {
        true => refused.to_owned(),
        false => refused.replace(password, "***"),
    }
}

fn connect(address: &str) -> io::Result<TcpStream> {
    let mut failed = io::Error::from(io::ErrorKind::NotFound);
    for address in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, TIMEOUT) {
            Ok(stream) => {
                stream.set_read_timeout(Some(TIMEOUT))?;
                stream.set_write_timeout(Some(TIMEOUT))?;
                stream.set_nodelay(true)?;
                return Ok(stream);
            }
            Err(error) => failed = error,
        }
    }
    Err(failed)
}

fn no_reply(error: &io::Error) -> String {
    match has_timed_out(error) {
        true => format!("no answer within {} s", TIMEOUT.as_secs()),
        false => format!("no answer: {error}"),
    }
}

fn flatten(reply: Reply, words: &mut Vec<String>) -> Result<(), String> {
    match reply {
        Reply::Error(error) => return Err(error.into_owned()),
        Reply::Simple(text) => words.push(text.into_owned()),
        Reply::Bulk(text) => words.push(String::from_utf8_lossy(&text).into_owned()),
        Reply::Verbatim(text) | Reply::BigNumber(text) => words.push(text),
        Reply::Formatted(_, text) => words.push(String::from_utf8_lossy(&text).into_owned()),
        Reply::Integer(number) => words.push(number.to_string()),
        Reply::Double(number) | Reply::ShortDouble(number) => words.push(number.to_string()),
        Reply::Boolean(value) => words.push(value.to_string()),
        Reply::Nil | Reply::NilArray => {}
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => {
            for item in items {
                flatten(item, words)?;
            }
        }
        Reply::Map(pairs) => {
            for (name, value) in pairs {
                flatten(name, words)?;
                flatten(value, words)?;
            }
        }
    }
    Ok(())
}
