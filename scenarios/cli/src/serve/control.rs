//! What users can do while a drill runs: HTTP requests, lines on standard input, and signals.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use redrill::sim::live::Order;
use redrill::sim::scenario::Step;
use redrill::sim::trace::Phase;
use redrill::{LiveDrill, TextStyle};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, BufReader, stdin};
use tokio::net::TcpListener;
use tokio::sync::{Mutex, oneshot, watch};
use tokio::time::timeout;

use super::gateway::{self, Tunnels};
use crate::output;

/// The ports of the nodes were free when the command started, so this takes only a moment.
const BIND_WITHIN: Duration = Duration::from_secs(10);

/// What the simulation reports while it runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Status {
    pub(super) phase: Phase,
    /// Time of the drill, ms.
    pub(super) time_ms: u64,
    /// The client address of each node; `None` if its process does not run.
    pub(super) addresses: Vec<Option<SocketAddr>>,
}

impl Status {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            phase: Phase::Form,
            time_ms: 0,
            addresses: vec![None; nodes],
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Control {
    pub(super) drill: LiveDrill,
    pub(super) orders: mpsc::Sender<Order>,
    pub(super) status: watch::Receiver<Status>,
    /// With `--manual`, the step of the drill that runs next.
    pub(super) next_step: Arc<AtomicUsize>,
    pub(super) is_manual: bool,
    /// The summary as JSON, at the end.
    pub(super) result: Arc<Mutex<Option<oneshot::Receiver<String>>>>,
}

/// Runs everything with real sockets until the drill is over.
#[tokio::main(flavor = "current_thread")]
pub(super) async fn run_outside(
    control: Control,
    port: u16,
    tunnels: Tunnels,
) -> Result<(), String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener.map_err(|error| {
        // The user could not end the drill without this thread, so we end it.
        let _ = control.orders.send(Order::End);
        format!("cannot listen on port {port} for control requests: {error}")
    })?;
    let url = listener.local_addr().map_err(|error| error.to_string())?;
    let nodes = control.status.borrow().addresses.len();
    let (bound, mut all_bound) = watch::channel(0);
    for node in 0..nodes {
        let (status, tunnels) = (control.status.clone(), tunnels.clone());
        tokio::spawn(gateway::run_port(node, status, tunnels, bound.clone()));
    }
    let mut status = control.status.clone();
    let is_formed = (status.wait_for(|status| status.phase != Phase::Form).await).is_ok();
    let all_bound = all_bound.wait_for(|count| *count >= nodes);
    if is_formed && timeout(BIND_WITHIN, all_bound).await.is_err() {
        let _ = control.orders.send(Order::End);
        return Err(
            "another program took a port of the cluster: start again, or set --port".to_owned(),
        );
    }
    if is_formed {
        let addresses: Vec<String> = (control.status.borrow().addresses.iter())
            .flatten()
            .map(ToString::to_string)
            .collect();
        let line = json!({"nodes": addresses, "control": format!("http://{url}")});
        output::result(&format!("{line}\n"));
    }
    tokio::spawn(control.clone().read_lines());
    tokio::spawn(control.clone().wait_for_signals());
    let answering = Arc::new(AtomicUsize::new(0));
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let Ok((stream, _)) = accepted else { continue };
                let (control, answering) = (control.clone(), Arc::clone(&answering));
                answering.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(async move {
                    let service = service_fn(|request| control.answer(request));
                    let connection = hyper::server::conn::http1::Builder::new()
                        .keep_alive(false)
                        .serve_connection(TokioIo::new(stream), service);
                    let _ = connection.await;
                    answering.fetch_sub(1, Ordering::Relaxed);
                });
            }
            changed = status.changed() => if changed.is_err() { break },
        }
    }
    // Somebody may still read the result.
    for _ in 0..100 {
        if answering.load(Ordering::Relaxed) == 0 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

impl Control {
    async fn answer(
        &self,
        request: Request<Incoming>,
    ) -> Result<Response<Full<Bytes>>, Infallible> {
        let (method, path) = (request.method().clone(), request.uri().path().to_owned());
        let (code, text) = match (method, path.as_str()) {
            (Method::GET, "/") => (StatusCode::OK, self.describe()),
            (Method::POST, "/steps") => match request.into_body().collect().await {
                Ok(body) => {
                    let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
                    match self.run_step(&text) {
                        Ok(words) => (StatusCode::OK, json!({"running": words}).to_string()),
                        Err(error) => (StatusCode::BAD_REQUEST, error),
                    }
                }
                Err(error) => (StatusCode::BAD_REQUEST, error.to_string()),
            },
            (Method::POST, "/stop") => self.stop().await,
            (_, "/" | "/steps" | "/stop") => {
                let why = "use GET /, POST /steps or POST /stop\n";
                (StatusCode::METHOD_NOT_ALLOWED, why.to_owned())
            }
            _ => {
                let why = "there are GET /, POST /steps and POST /stop\n";
                (StatusCode::NOT_FOUND, why.to_owned())
            }
        };
        let mut response = Response::new(Full::from(text));
        *response.status_mut() = code;
        Ok(response)
    }

    /// The state of the drill as JSON.
    fn describe(&self) -> String {
        let status = self.status.borrow();
        let nodes = status.addresses.iter();
        let nodes = nodes.map(|address| address.map(|address| address.to_string()));
        let nodes: Vec<Option<String>> = nodes.collect();
        json!({"time_ms": status.time_ms, "phase": status.phase, "nodes": nodes}).to_string()
    }

    /// Runs a step, written in TOML or JSON. Without a text, the next one of the drill.
    fn run_step(&self, text: &str) -> Result<String, String> {
        let step = match text.trim() {
            "" => self.next_of_script()?,
            text if text.starts_with('{') => self.parse(&toml_from_json(text)?)?,
            text => self.parse(text)?,
        };
        let words = text.trim().lines().collect::<Vec<_>>().join(", ");
        let words = if words.is_empty() {
            format!("line {}", step.line)
        } else {
            words
        };
        let sent = self.orders.send(Order::Run(Box::new(step)));
        sent.map(|()| words)
            .map_err(|_| "the drill is over\n".to_owned())
    }

    fn parse(&self, text: &str) -> Result<Step, String> {
        let step = self.drill.parse_step(text);
        step.map_err(|bad| bad.render(TextStyle::default()) + "\n")
    }

    fn next_of_script(&self) -> Result<Step, String> {
        if !self.is_manual {
            return Err(
                "the steps of the drill run by themselves: send a step, or use --manual\n"
                    .to_owned(),
            );
        }
        let next = self.next_step.fetch_add(1, Ordering::Relaxed);
        let step = self.drill.script().get(next);
        let mut step = step.cloned().ok_or("the drill has no further step\n")?;
        // It runs now, not at its time in the drill.
        step.trigger = redrill::sim::scenario::Trigger::At {
            at_us: 0,
            jitter_us: 0,
        };
        Ok(step)
    }

    /// Ends the drill and returns its summary.
    async fn stop(&self) -> (StatusCode, String) {
        let _ = self.orders.send(Order::End);
        let result = self.result.lock().await.take();
        match result {
            Some(result) => match result.await {
                Ok(summary) => (StatusCode::OK, summary),
                Err(_) => (
                    StatusCode::INTERNAL_SERVER_ERROR,
                    "the run failed\n".to_owned(),
                ),
            },
            None => (
                StatusCode::CONFLICT,
                "somebody else has stopped the drill\n".to_owned(),
            ),
        }
    }

    /// Each line on standard input is a step. An empty line runs the next one of the drill.
    async fn read_lines(self) {
        let mut lines = BufReader::new(stdin()).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            match self.run_step(&line) {
                Ok(words) => output::message(&format!("running {words}")),
                Err(error) => output::error(error.trim_end()),
            }
        }
    }

    async fn wait_for_signals(self) {
        crate::interrupt::requested().await;
        let _ = self.orders.send(Order::End);
    }
}

fn toml_from_json(text: &str) -> Result<String, String> {
    let step: toml::Table = serde_json::from_str(text).map_err(|error| format!("{error}\n"))?;
    Ok(step.to_string())
}
