//! A client that is an unmodified program. It has the same shim and kernel as a server, but the user's own files.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::path::Path;

use redrill_process::{Ended, Launch, Turn};

use super::connections::Connections;
use crate::log::trace::{ClientNumber, Event};
use crate::machine::network::HostNumber;
use crate::scenario::login::Login;
use crate::scenario::words::list;
use crate::worlds::real::Shared;
use crate::worlds::real::addresses::CONTROL;
use crate::worlds::real::config::CERTIFICATE_FILE;
use crate::worlds::real::kernel::{Boot, Kernel, Outside, SIGTERM};
use crate::worlds::real::server_log::last_lines;

/// How much of its output the event log gets.
const MOST_LINES: usize = 100_000;
const LINE_BYTES: usize = 4_000;

/// How much of it a message shows.
const LAST_LINES: usize = 6;

const USE_SERVE: &str = "`redrill serve` runs the cluster on real ports, for any program";

/// What is the same for all processes of a run.
#[derive(Clone, Copy)]
pub(super) struct Setup<'a> {
    pub(super) folder: &'a Path,
    pub(super) has_conductor: bool,
}

pub(super) struct Process {
    client: ClientNumber,
    pub(super) host: HostNumber,
    pub(super) kernel: Kernel,
    connections: Connections,
    /// What it has printed, and what is not a whole line yet.
    unread: Vec<u8>,
    last: VecDeque<String>,
    lines: usize,
    got_sigterm: bool,
    pub(super) is_paused: bool,
}

impl Process {
    /// `start` counts the starts of the run, so that a program that starts again draws other random numbers.
    pub(super) fn start(
        (client, host, start): (ClientNumber, HostNumber, u32),
        launch: &Launch,
        setup: Setup<'_>,
        run: &Shared<'_>,
    ) -> Result<Self, String> {
        let mut launch = launch.clone();
        let added = variables(setup, run).into_iter();
        launch
            .environment
            .extend(added.map(|(name, value)| (name.into(), value)));
        let boot = Boot {
            now_us: run.now_us,
            wall_ms: run.plan.epoch_ms,
            seed: xxhash_rust::xxh3::xxh3_64(&run.plan.node_seed(host, start).0),
        };
        let kernel = Kernel::start(host, &launch, &[], boot);
        let kernel = kernel
            .map_err(|error| format!("cannot start {}: {error}", launch.program.display()))?;
        Ok(Self {
            client,
            host,
            kernel,
            connections: Connections::new(client, run),
            unread: Vec::new(),
            last: VecDeque::new(),
            lines: 0,
            got_sigterm: false,
            is_paused: false,
        })
    }

    pub(super) fn with_kernel<T>(
        &mut self,
        run: &mut Shared<'_>,
        work: impl FnOnce(&mut Kernel, &mut Outside<'_>) -> T,
    ) -> T {
        self.connections.now_us = run.now_us;
        work(
            &mut self.kernel,
            &mut run.net.outside(run.now_us, None, &mut self.connections),
        )
    }

    /// Lets it run until it waits.
    pub(super) fn run(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        let result = self.with_kernel(run, Kernel::run);
        self.record_output(result.is_err() || self.kernel.ended.is_some(), run);
        if let Err(turn) = result {
            return Err(self.stuck(turn, run));
        }
        let Some(ended) = self.kernel.ended else {
            return Ok(());
        };
        let sigterm = SIGTERM as i32;
        let error = match ended {
            Ended::Exit(0) => None,
            _ if self.got_sigterm
                && [Ended::Signal(sigterm), Ended::Exit(128 + sigterm)].contains(&ended) =>
            {
                None
            }
            Ended::Exit(code) => Some(self.failure(&format!("it exited with code {code}"))),
            Ended::Signal(signal) => Some(self.failure(&format!("signal {signal} ended it"))),
        };
        let (mut recorder, client) = (run.recorder.borrow_mut(), self.client);
        if let Some(refused) = self.refused().filter(|_| error.is_none()) {
            recorder.remark(run.now_us, format!("client {}: {refused}", self.name(run)));
        }
        recorder.record(run.now_us, Event::ProgramEnded { client, error });
        Ok(())
    }

    pub(super) fn end(&mut self) {
        self.got_sigterm = true;
        self.kernel.terminate();
    }

    /// Returns why it has failed.
    pub(super) fn kill(mut self, run: &mut Shared<'_>) -> (ClientNumber, String) {
        let waits = self.connections.what_waits(run);
        self.with_kernel(run, Kernel::kill);
        self.record_output(true, run);
        (
            self.client,
            self.failure(&format!("it did not end after SIGTERM; {waits}")),
        )
    }

    fn record_output(&mut self, is_last: bool, run: &Shared<'_>) {
        self.kernel.read_output(&mut self.unread);
        let end = match is_last || self.unread.len() > LINE_BYTES {
            true => self.unread.len(),
            false => memchr::memrchr(b'\n', &self.unread).map_or(0, |last| last + 1),
        };
        let (mut recorder, client) = (run.recorder.borrow_mut(), self.client);
        for line in self.unread[..end].split_inclusive(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(line[..line.len().min(LINE_BYTES)].trim_ascii_end());
            self.lines += 1;
            if self.lines <= MOST_LINES {
                let line = line.as_ref().into();
                recorder.record(run.now_us, Event::Printed { client, line });
            } else if self.lines == MOST_LINES + 1 {
                recorder.remark(
                    run.now_us,
                    format!("the output of a client is left out after {MOST_LINES} lines"),
                );
            }
            self.last
                .extend(Some(line.into_owned()).filter(|it| !it.is_empty()));
            self.last
                .drain(..self.last.len().saturating_sub(LAST_LINES));
        }
        self.unread.drain(..end);
    }

    fn name<'a>(&self, run: &Shared<'a>) -> &'a str {
        &run.scenario.workload.clients[usize::from(self.client)].name
    }

    fn refused(&self) -> Option<String> {
        let tried = Vec::from_iter(self.kernel.limits.refused.iter().map(String::as_str));
        (!tried.is_empty()).then(|| {
            format!(
                "it tried to {}, but the simulation has only the cluster",
                list(&tried)
            )
        })
    }

    fn failure(&self, what: &str) -> String {
        let refused = self
            .refused()
            .map(|it| format!("; {it}. If it needs that: {USE_SERVE}"));
        format!(
            "{what}{}. {}",
            refused.unwrap_or_default(),
            last_lines(&self.last)
        )
    }

    fn stuck(&self, turn: Turn, run: &Shared<'_>) -> String {
        let what = match turn {
            Turn::Spins => "computes for many seconds without a look at the clock",
            _ => "waits for something that redrill does not simulate",
        };
        let (name, seconds, lines) = (
            self.name(run),
            run.now_us as f64 / 1e6,
            last_lines(&self.last),
        );
        format!("client {name} {what} (at {seconds:.3} s). {lines}\n{USE_SERVE}.")
    }
}

/// How a program finds its cluster.
fn variables(setup: Setup<'_>, run: &Shared<'_>) -> Vec<(&'static str, OsString)> {
    let (login, nodes) = (Login::of(run.scenario), &run.plan.nodes);
    let addresses = Vec::from_iter(nodes.iter().map(|it| it.address.to_string()));
    // Drills mostly kill masters, so a replica is the better node to start from.
    let replica = run
        .scenario
        .cluster
        .nodes
        .iter()
        .rposition(|it| it.replica_of.is_some());
    let mut variables = vec![
        (
            "REDRILL_URL",
            login.url(nodes[replica.unwrap_or(0)].address).into(),
        ),
        ("REDRILL_NODES", addresses.join(",").into()),
        ("REDRILL_SEED", run.plan.streams.seed().to_string().into()),
        ("PYTHONUNBUFFERED", "1".into()),
    ];
    let certificate = setup.folder.join(CERTIFICATE_FILE);
    variables.extend(
        login
            .tls
            .then(|| ("REDRILL_CERTIFICATE", certificate.into())),
    );
    variables.extend(
        (setup.has_conductor).then(|| ("REDRILL_CONTROL", format!("http://{CONTROL}").into())),
    );
    variables
}
