//! Control requests from a program that runs in the simulation.
//!
//! They get the same answers as on a real port. But no runtime and no thread is involved: we poll each open request once in
//! every tick, so that a seed repeats.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use redrill::internal::{Leader, Session};
use redrill_sim::trace::{Event, Record};
use tower::ServiceExt;

use super::conductor::Steering;
use super::requests::{Control, Sender, invalid};
use super::routes::routes;

/// Gives the bytes of the response.
type Answering = Pin<Box<dyn Future<Output = Vec<u8>>>>;

pub(super) struct Simulated {
    steering: Steering,
    control: Arc<Control>,
    routes: Router,
    /// By connection.
    open: BTreeMap<u64, Answering>,
    records_seen: usize,
}

impl Simulated {
    pub(super) fn new(steering: Steering, control: Arc<Control>) -> Self {
        Self {
            steering,
            routes: routes(Arc::clone(&control)),
            control,
            open: BTreeMap::new(),
            records_seen: 0,
        }
    }
}

impl Leader for Simulated {
    fn tick(&mut self, session: &mut Session<'_>) {
        if self.has_program_ended(&session.controls.records()) {
            self.control.end();
        }
        self.steering.tick(session);
        let respond = &mut |connection, request: &[u8]| self.respond(connection, request);
        session.controls.answer_programs(respond);
    }
}

impl Simulated {
    fn has_program_ended(&mut self, records: &[Record]) -> bool {
        let new = &records[std::mem::replace(&mut self.records_seen, records.len())..];
        new.iter()
            .any(|record| matches!(record.event, Event::ProgramEnded { .. }))
    }

    fn respond(&mut self, connection: u64, request: &[u8]) -> Option<Vec<u8>> {
        let answering = match self.open.entry(connection) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(new) => {
                let request = parse(request).transpose()?;
                new.insert(Box::pin(answer(self.routes.clone(), request)))
            }
        };
        let context = &mut Context::from_waker(Waker::noop());
        let Poll::Ready(response) = answering.as_mut().poll(context) else {
            return None;
        };
        self.open.remove(&connection);
        Some(response)
    }
}

async fn answer(routes: Router, request: Result<Request, String>) -> Vec<u8> {
    let response: Response = match request {
        Ok(request) => routes.oneshot(request).await.into_response(),
        Err(why) => invalid(why + "\n").into_response(),
    };
    let status = response.status();
    let body = to_bytes(response.into_body(), usize::MAX)
        .await
        .unwrap_or_default();
    let length = body.len();
    let head =
        format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n");
    [head.as_bytes(), &body].concat()
}

/// `None` until the request is complete.
fn parse(bytes: &[u8]) -> Result<Option<Request>, String> {
    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut head = httparse::Request::new(&mut headers);
    let httparse::Status::Complete(start) = head.parse(bytes).map_err(|error| error.to_string())?
    else {
        return Ok(None);
    };
    let header = |name: &str| {
        head.headers
            .iter()
            .find(|header| header.name.eq_ignore_ascii_case(name))
    };
    if header("transfer-encoding").is_some() {
        return Err("send the body with its Content-Length".to_owned());
    }
    let length = header("content-length")
        .and_then(|length| str::from_utf8(length.value).ok()?.trim().parse().ok());
    let request = bytes[start..].get(..length.unwrap_or(0)).map(|body| {
        Request::builder()
            .method(head.method.unwrap_or_default())
            .uri(head.path.unwrap_or_default())
            .extension(Sender::Owner)
            .body(Body::from(body.to_vec()))
    });
    request.transpose().map_err(|error| error.to_string())
}
