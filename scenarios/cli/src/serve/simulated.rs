//! Control requests from a program that runs in the simulation.
//!
//! They get the same answers as on a real port. But no runtime and no thread is involved: we poll each open request once in
//! every tick, so that a seed repeats.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use redrill::internal::{Leader, Session};
use redrill::sim::trace::{Event, Record};

use super::conductor::Steering;
use super::requests::{Answer, Control, Sender, invalid, with_status};

type Answering<'a> = Pin<Box<dyn Future<Output = Answer> + 'a>>;

pub(super) struct Simulated<'a> {
    steering: Steering,
    control: &'a Control,
    /// By connection.
    open: BTreeMap<u64, Answering<'a>>,
    records_seen: usize,
}

impl<'a> Simulated<'a> {
    pub(super) const fn new(steering: Steering, control: &'a Control) -> Self {
        Self {
            steering,
            control,
            open: BTreeMap::new(),
            records_seen: 0,
        }
    }
}

impl Leader for Simulated<'_> {
    fn tick(&mut self, session: &mut Session<'_>) {
        if self.has_program_ended(&session.controls.records()) {
            self.control.end();
        }
        self.steering.tick(session);
        let respond = &mut |connection, request: &[u8]| self.respond(connection, request);
        session.controls.answer_programs(respond);
    }
}

impl Simulated<'_> {
    fn has_program_ended(&mut self, records: &[Record]) -> bool {
        let new = &records[std::mem::replace(&mut self.records_seen, records.len())..];
        new.iter()
            .any(|record| matches!(record.event, Event::ProgramEnded { .. }))
    }

    fn respond(&mut self, connection: u64, request: &[u8]) -> Option<Vec<u8>> {
        let answering = match self.open.entry(connection) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(new) => new.insert(begin(self.control, request)?),
        };
        let Poll::Ready(answer) = answering
            .as_mut()
            .poll(&mut Context::from_waker(Waker::noop()))
        else {
            return None;
        };
        self.open.remove(&connection);
        let (code, body) = with_status(answer);
        let length = body.len();
        Some(
            format!(
                "HTTP/1.1 {code}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
            )
            .into_bytes(),
        )
    }
}

/// `None` until the request is complete.
fn begin<'a>(control: &'a Control, bytes: &[u8]) -> Option<Answering<'a>> {
    let refuse = |why: String| Some(Box::pin(async { Err(invalid(why)) }) as Answering<'a>);
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut request = httparse::Request::new(&mut headers);
    let start = match request.parse(bytes) {
        Ok(httparse::Status::Complete(start)) => start,
        Ok(httparse::Status::Partial) => return None,
        Err(error) => return refuse(error.to_string()),
    };
    let header = |name: &str| {
        request
            .headers
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    };
    if header("transfer-encoding").is_some() {
        return refuse("send the body with its Content-Length".to_owned());
    }
    let length =
        header("content-length").and_then(|it| str::from_utf8(it.value).ok()?.trim().parse().ok());
    let body = bytes[start..].get(..length.unwrap_or(0))?.to_vec();
    let (method, path) = (request.method?.to_owned(), request.path?.to_owned());
    Some(Box::pin(async move {
        control.answer(&method, &path, body, Sender::Owner).await
    }))
}
