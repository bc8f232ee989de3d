//! What users can do while a drill runs: HTTP requests, lines on standard input, and signals.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use redrill::internal::gateway::{self, Tunnels};
use redrill_sim::trace::Phase;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::timeout;

use super::heal::heal;
use super::requests::{Control, Sender};
use super::status::Status;
use super::{ServeArguments, routes};
use crate::http_listener::HttpListener;
use crate::output;

/// The ports of the nodes were free when the command started, so this takes only a moment.
const BIND_WITHIN: Duration = Duration::from_secs(10);

/// The options that are about real sockets.
pub(super) struct Outside {
    port: u16,
    until_eof: bool,
    listens_on: Option<IpAddr>,
    host_name: Option<String>,
}

impl Outside {
    pub(super) fn of(arguments: &ServeArguments) -> Self {
        Self {
            port: arguments.control,
            until_eof: arguments.until_eof,
            listens_on: arguments.listens_on(),
            host_name: arguments.announced_name().map(str::to_owned),
        }
    }

    fn announced(&self, address: SocketAddr) -> String {
        let by_name = |name| format!("{name}:{}", address.port());
        self.host_name
            .as_ref()
            .map_or_else(|| address.to_string(), by_name)
    }
}

/// Runs everything with real sockets until the drill is over.
#[tokio::main(flavor = "current_thread")]
pub(super) async fn run_outside(
    control: Arc<Control>,
    options: Outside,
    tunnels: Tunnels,
) -> Result<(), String> {
    let port = options.port;
    let of_nodes = Vec::from_iter(
        control
            .status
            .borrow()
            .nodes
            .iter()
            .map(|node| node.address.port()),
    );
    let listener = listen(port, |bound| of_nodes.contains(&bound)).await;
    let listener = listener.map_err(|error| {
        // The user could not end the drill without this thread, so we end it.
        control.end();
        format!("cannot listen on port {port} for control requests: {error}")
    })?;
    let url = listener.local_addr().map_err(|error| error.to_string())?;
    let nodes = control.status.borrow().nodes.len();
    let (bound, mut all_bound) = watch::channel(0);
    for node in 0..nodes {
        let (status, tunnels) = (control.status.clone(), tunnels.clone());
        tokio::spawn(gateway::run_port(
            move |status: &Status| status.address(node),
            move |address| {
                SocketAddr::new(options.listens_on.unwrap_or(address.ip()), address.port())
            },
            status,
            tunnels,
            bound.clone(),
        ));
    }
    let mut status = control.status.clone();
    let is_formed = (status.wait_for(|status| status.phase != Phase::Form).await).is_ok();
    let all_bound = all_bound.wait_for(|count| *count >= nodes);
    if is_formed && timeout(BIND_WITHIN, all_bound).await.is_err() {
        control.end();
        return Err(
            "another program took a port of the cluster: start again, or set --port".to_owned(),
        );
    }
    if is_formed {
        let addresses: Vec<_> = status
            .borrow()
            .nodes
            .iter()
            .map(|node| options.announced(node.address))
            .collect();
        let token = control.token_path.as_deref().unwrap_or_default();
        let line = json!({"nodes": addresses, "control": format!("http://{url}{token}")});
        output::result(&format!("{line}\n"));
    }
    read_lines(Arc::clone(&control), options.until_eof);
    tokio::spawn(end_on_interrupt(Arc::clone(&control)));
    answer_requests(listener, &control).await;
    Ok(())
}

/// The nodes do not listen yet, so for port 0 the kernel may choose one of their ports.
async fn listen(port: u16, is_of_node: impl Fn(u16) -> bool) -> std::io::Result<TcpListener> {
    loop {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        if port != 0 || !is_of_node(listener.local_addr()?.port()) {
            return Ok(listener);
        }
    }
}

async fn answer_requests(listener: TcpListener, control: &Arc<Control>) {
    let end_of_drill = || {
        let mut status = control.status.clone();
        async move { while status.changed().await.is_ok() {} }
    };
    let server = axum::serve(HttpListener(listener), routes::guarded(control));
    let server = tokio::spawn(server.with_graceful_shutdown(end_of_drill()).into_future());
    end_of_drill().await;
    // Somebody may still read the result.
    let _ = timeout(Duration::from_secs(1), server).await;
}

/// Each line on standard input is a step. An empty line runs the next one of the drill, and `heal` ends all faults.
///
/// This has a thread of its own, because tokio would wait for the next line before it lets the process end.
fn read_lines(control: Arc<Control>, until_eof: bool) {
    let runtime = Handle::current();
    std::thread::spawn(move || {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            let done = match line.trim() {
                "heal" => (runtime.block_on(heal("", &control)))
                    .map(|_| "the faults of all steps have ended".to_owned()),
                _ => (runtime.block_on(control.run_step(&line, Sender::Owner)))
                    .map(|(_, words)| format!("running {words}")),
            };
            match done {
                Ok(words) => output::message(&words),
                Err((_, why)) => output::error(why.trim_end()),
            }
        }
        if until_eof {
            control.end();
        }
    });
}

async fn end_on_interrupt(control: Arc<Control>) {
    crate::interrupt::requested().await;
    control.end();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_free_control_port_is_not_that_of_a_node() {
        let is_of_node = |port: u16| !port.is_multiple_of(101);
        let listener = listen(0, is_of_node).await.unwrap();
        assert!(!is_of_node(listener.local_addr().unwrap().port()));
    }
}
