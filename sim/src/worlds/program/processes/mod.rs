//! The user's unmodified programs. They run under the [`Tracer`], beside built-in nodes or real servers.
//!
//! For the network, each is a host of its own, so that a step can cut it off. Among themselves they share a loopback
//! interface and a `TMPDIR`, like the containers of a pod.

mod connections;
mod process;

use std::cell::RefCell;
use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::rc::Rc;

use redrill_process::Launch;
use redrill_tracer::{Host, Stuck, Tracer};

use crate::director::plan::Plan;
use crate::director::world::Hosts;
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, ProcessChange};
use crate::machine::addresses::Addresses;
use crate::machine::tcp::NEVER;
use crate::scenario::login::Login;
use crate::scenario::{CrashKind, Origin, Scenario};
use crate::worlds::live::Respond;
use crate::worlds::net::Net;
use crate::worlds::run::{ENDLESS, WITHOUT_FAULTS};
use crate::worlds::run_folder::{RunFolder, folder_error};
pub(in crate::worlds) use connections::Traced;
use connections::{CONTROL, Connections};
use process::Process;

/// The address of the programs' host. Servers trust a loopback address, which only our own clients have. We
/// tell a program from a node by it, so it is the dummy address of RFC 7600, which no host has.
pub(in crate::worlds) const PROGRAM_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 0, 8));

pub(in crate::worlds) struct Processes<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    hosts: Hosts,
    variables: Vec<(&'static str, OsString)>,
    /// `None` until the first program starts.
    traced: Option<(Tracer, RunFolder)>,
    connections: Connections,
    /// Those that have not ended.
    running: Vec<Process<'a>>,
    restarts: u32,
    is_over: bool,
}

impl<'a> Processes<'a> {
    /// `certificate` is that of servers with TLS.
    pub(in crate::worlds) fn new(
        (scenario, plan, hosts): (&'a Scenario, &'a Plan, Hosts),
        addresses: &Addresses,
        recorder: &Rc<RefCell<Recorder>>,
        certificate: Option<PathBuf>,
        takes_requests: bool,
    ) -> Self {
        let mut variables = variables(scenario, plan, addresses);
        let certificate = certificate.filter(|_| Login::of(scenario).tls);
        variables.extend(certificate.map(|it| ("REDRILL_CERTIFICATE", it.into())));
        let control = takes_requests.then(|| format!("http://{CONTROL}"));
        variables.extend(control.map(|it| ("REDRILL_CONTROL", it.into())));
        Self {
            scenario,
            plan,
            hosts,
            variables,
            traced: None,
            connections: Connections::new(hosts, Rc::clone(recorder), takes_requests),
            running: Vec::new(),
            restarts: 0,
            is_over: false,
        }
    }

    /// It does nothing for a client that is no process.
    ///
    /// # Errors
    /// If the program cannot be started.
    pub(in crate::worlds) fn change<Owner: Copy + From<Traced>>(
        &mut self,
        client: ClientNumber,
        change: ProcessChange,
        net: &mut Net<Owner>,
    ) -> Result<(), String> {
        let index = self.running.iter().position(|it| it.client == client);
        let Some((index, (tracer, _))) = index.zip(self.traced.as_mut()) else {
            return match change == ProcessChange::Started {
                true => self.start(client),
                false => Ok(()),
            };
        };
        match change {
            ProcessChange::Started => {}
            ProcessChange::Crashed(CrashKind::Shutdown) => self.running[index].terminate(tracer),
            ProcessChange::Crashed(_) => drop(self.kill(index, net)),
            ProcessChange::Stalled(_) => tracer.pause(client, true),
            ProcessChange::Resumed => tracer.pause(client, false),
        }
        Ok(())
    }

    fn start(&mut self, client: ClientNumber) -> Result<(), String> {
        let mut launches = (self.scenario.program_clients()).zip(self.scenario.launches());
        let Some(mut launch) = launches.find(|it| it.0 == client).map(|it| it.1.clone()) else {
            return Ok(());
        };
        let added = self.variables.iter().map(|it| (it.0.into(), it.1.clone()));
        launch.environment.extend(added);
        let spec = &self.scenario.workload.clients[usize::from(client)];
        launch.environment.extend(
            spec.program
                .is_endless
                .then(|| (ENDLESS.into(), "1".into())),
        );
        let (tracer, folder) = match &mut self.traced {
            Some(traced) => traced,
            none => none.insert(new_tracer(self.plan.epoch_ms, self.plan.streams.seed())?),
        };
        // A program that starts again draws other random numbers.
        self.restarts += u32::from(self.connections.add(client));
        let seed = self
            .plan
            .node_seed(self.hosts.client(client), self.restarts);
        (tracer.start(client, &launch, xxhash_rust::xxh3::xxh3_64(&seed.0)))
            .map_err(|error| process::cannot_start(&launch, &error))?;
        self.running.push(Process::new(client, spec, folder.path()));
        Ok(())
    }

    /// Returns why it counts as failed, if no step has killed it.
    fn kill<Owner: Copy + From<Traced>>(
        &mut self,
        index: usize,
        net: &mut Net<Owner>,
    ) -> Option<(ClientNumber, String)> {
        let ((tracer, _), mut process) = (self.traced.as_mut()?, self.running.remove(index));
        let (client, nodes) = (process.client, &self.scenario.cluster.nodes);
        let waits = match tracer.is_stopped(client) {
            true => "it had stopped itself with SIGSTOP".to_owned(),
            false => self.connections.what_waits(client, net.now_us, nodes),
        };
        tracer.kill(client, &mut self.connections.on(net));
        let mut recorder = self.connections.recorder.borrow_mut();
        process.record_output(tracer, true, (&mut recorder, net.now_us));
        let seconds = super::RETURNS_WITHIN_US / 1_000_000;
        let mut what = format!("it did not end after SIGTERM within {seconds} s; {waits}");
        if process.spec.program.origin == Origin::Function && !process.spec.program.is_endless {
            what += ". Let it return when is_over() is true, or call endless() after program()";
        }
        // Otherwise it was still waiting for another program.
        process
            .knows_end()
            .then(|| (client, process.failure(&what, tracer)))
    }

    pub(in crate::worlds) fn next_us(&self) -> u64 {
        self.traced.as_ref().map_or(NEVER, |it| it.0.next_us())
    }

    /// A socket has changed.
    pub(in crate::worlds) fn notice<Owner: Copy>(&mut self, socket: Traced, net: &Net<Owner>) {
        if let Some((tracer, _)) = &mut self.traced {
            self.connections.notice(socket, net);
            tracer.notice(socket.0);
        }
    }

    /// Lets them run until they wait.
    ///
    /// # Errors
    /// If one waits for something that we do not simulate. One that spins has failed.
    pub(in crate::worlds) fn run_due<Owner: Copy + From<Traced>>(
        &mut self,
        net: &mut Net<Owner>,
    ) -> Result<(), String> {
        let now_us = net.now_us;
        let Some((tracer, _)) = self.traced.as_mut().filter(|it| it.0.next_us() <= now_us) else {
            return Ok(());
        };
        let stuck = tracer.run(now_us, &mut self.connections.on(net)).err();
        if let Some(Stuck::Spins(client)) = stuck {
            tracer.kill(client, &mut self.connections.on(net));
        }
        let recorder = &mut *self.connections.recorder.borrow_mut();
        if let Some(stuck @ (Stuck::Spins(client) | Stuck::Hangs(client, _))) = stuck
            && let Some(index) = self
                .running
                .iter()
                .position(|process| process.client == client)
        {
            self.running
                .remove(index)
                .end_stuck(&stuck, tracer, (recorder, now_us))?;
        }
        (self.running).retain_mut(|it| it.record(tracer, (recorder, now_us)));
        if self.is_over {
            tell_end(&mut self.running, tracer);
        }
        Ok(())
    }

    /// Passes the control requests of programs to `respond`, and its responses back.
    pub(in crate::worlds) fn pass_requests(&mut self, respond: Respond<'_>) {
        if let Some((tracer, _)) = &mut self.traced {
            (self.connections).pass_requests(respond, |socket| tracer.notice(socket));
        }
    }

    /// Tells them that the drill is over.
    pub(in crate::worlds) fn end(&mut self) {
        self.is_over = true;
        if let Some((tracer, _)) = &mut self.traced {
            tell_end(&mut self.running, tracer);
        }
    }

    pub(in crate::worlds) const fn have_ended(&self) -> bool {
        self.running.is_empty()
    }

    /// Kills those that still run, and says why they count as failed.
    pub(in crate::worlds) fn unfinished<Owner: Copy + From<Traced>>(
        &mut self,
        net: &mut Net<Owner>,
    ) -> Vec<(ClientNumber, String)> {
        Vec::from_iter((0..self.running.len()).filter_map(|_| self.kill(0, net)))
    }
}

fn tell_end(running: &mut [Process<'_>], tracer: &mut Tracer) {
    let first = running
        .iter()
        .map(|process| process.spec.program.end_rank())
        .min();
    for process in running {
        if !process.knows_end() && Some(process.spec.program.end_rank()) == first {
            process.end_drill(tracer);
        }
    }
}

/// Starts a program under the tracer, and kills it before it runs.
///
/// # Errors
/// Why this machine cannot trace it.
pub fn check_tracer(launch: &Launch) -> Result<(), String> {
    if !redrill_process::is_supported() {
        return Err("simulated time needs Linux on x86-64".to_owned());
    }
    let (mut tracer, _folder) = new_tracer(0, 0)?;
    tracer
        .start(0, launch, 0)
        .map_err(|error| error.to_string())
}

fn new_tracer(epoch_ms: i64, seed: u64) -> Result<(Tracer, RunFolder), String> {
    let folder = RunFolder::new().map_err(folder_error)?;
    let host = Host {
        folder: folder.path().to_owned(),
        epoch_ms,
        ip: PROGRAM_IP,
        seed,
    };
    Ok((Tracer::new(host).map_err(folder_error)?, folder))
}

/// How a program finds its cluster.
#[must_use]
pub fn variables(
    scenario: &Scenario,
    plan: &Plan,
    addresses: &Addresses,
) -> Vec<(&'static str, OsString)> {
    let login = Login::of(scenario);
    let addresses = match addresses.service() {
        Some((name, address)) => vec![format!("{name}:{}", address.port())],
        None => Vec::from_iter(addresses.of_programs().iter().map(ToString::to_string)),
    };
    // Drills mostly kill masters, so a replica is the better node to start from.
    let replica = (scenario.cluster.nodes.iter()).rposition(|it| it.replica_of.is_some());
    let url = login.url(
        replica
            .and_then(|it| addresses.get(it))
            .unwrap_or(&addresses[0]),
    );
    let mut all = vec![
        ("REDRILL_URL", url.into()),
        ("REDRILL_NODES", addresses.join(",").into()),
        ("REDRILL_SEED", plan.streams.seed().to_string().into()),
        ("PYTHONUNBUFFERED", "1".into()),
    ];
    all.extend(scenario.is_baseline.then(|| (WITHOUT_FAULTS, "1".into())));
    all
}
