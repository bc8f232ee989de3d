//! The threads that measure.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind, Seek, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream, UdpSocket};
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use redrill::internal::record::PROBE_EVERY_US;

use crate::output;

/// A pause is measured as up to this much too short. A shorter sleep would cost more processor time.
const SLEEP: Duration = Duration::from_millis(20);

/// TCP sends a lost SYN again after a second. We give up before, so that loss does not look like latency.
const ANSWER_WITHIN: Duration = Duration::from_millis(950);

/// The file for fsyncs grows like an append-only file, and starts again at this size.
const SCRATCH_BYTES: u64 = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Probe {
    Processor,
    Disk,
    Peer(IpAddr),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) probe: Probe,
    pub(super) at_us: u64,
    pub(super) result: Measured,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Measured {
    /// An fsync has begun. It may still hang when the record ends.
    Began,
    TookUs(u64),
    Failed,
}

/// The time since 1970. It does not jump if somebody sets the clock.
#[derive(Clone, Copy)]
pub(super) struct Clock {
    start: Instant,
    pub(super) start_us: u64,
}

impl Clock {
    pub(super) fn elapsed(self) -> Duration {
        self.start.elapsed()
    }

    pub(super) fn now_us(self) -> u64 {
        self.start_us + self.elapsed().as_micros() as u64
    }
}

pub(super) struct Probes {
    pub(super) clock: Clock,
    stop: Sender<()>,
    processor: JoinHandle<()>,
}

impl Probes {
    pub(super) fn start(
        disk: &Path,
        peers: &[SocketAddr],
        samples: Sender<Sample>,
    ) -> Result<Self, String> {
        // The file has no name, so that even a killed recorder leaves nothing in the folder of Redis.
        let mut scratch = tempfile::tempfile_in(disk).map_err(|error| {
            format!(
                "cannot create a file in {}: {}; use another --disk",
                disk.display(),
                error.kind()
            )
        })?;
        let clock = Clock {
            start: Instant::now(),
            start_us: SystemTime::UNIX_EPOCH
                .elapsed()
                .unwrap_or_default()
                .as_micros() as u64,
        };
        let sender = samples.clone();
        spawn(move || repeat(Probe::Disk, clock, &sender, || sync(&mut scratch)))?;
        for &peer in peers {
            let sender = samples.clone();
            spawn(move || repeat(Probe::Peer(peer.ip()), clock, &sender, || connect(peer)))?;
        }
        let (stop, stopped) = mpsc::channel();
        let processor = spawn(move || watch_processor(clock, &samples, &stopped))?;
        Ok(Self {
            clock,
            stop,
            processor,
        })
    }

    /// Waits for the last sample of the processor. The other probes may hang, so they end with the process.
    pub(super) fn stop(self) {
        drop(self.stop);
        let _ = self.processor.join();
    }
}

fn spawn(work: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, String> {
    thread::Builder::new()
        .spawn(work)
        .map_err(|error| format!("cannot start a thread: {error}"))
}

/// Sleeps again and again, and measures how late it wakes up.
fn watch_processor(clock: Clock, samples: &Sender<Sample>, stopped: &mpsc::Receiver<()>) {
    let mut woke_us = clock.start_us;
    loop {
        let goes_on = stopped.recv_timeout(SLEEP) == Err(RecvTimeoutError::Timeout);
        let at_us = woke_us + SLEEP.as_micros() as u64;
        woke_us = clock.now_us();
        let result = Measured::TookUs(woke_us.saturating_sub(at_us));
        if samples
            .send(Sample {
                probe: Probe::Processor,
                at_us,
                result,
            })
            .is_err()
            || !goes_on
        {
            return;
        }
    }
}

/// Measures an operation once per second, and warns about its first error.
fn repeat(
    probe: Probe,
    clock: Clock,
    samples: &Sender<Sample>,
    mut operation: impl FnMut() -> io::Result<()>,
) {
    let mut has_warned = false;
    loop {
        let at_us = clock.now_us();
        let send = |result| {
            samples
                .send(Sample {
                    probe,
                    at_us,
                    result,
                })
                .is_ok()
        };
        if probe == Probe::Disk {
            send(Measured::Began);
        }
        let result = operation();
        let took_us = clock.now_us() - at_us;
        if !send(
            result
                .as_ref()
                .map_or(Measured::Failed, |()| Measured::TookUs(took_us)),
        ) {
            return;
        }
        if let Err(error) = result
            && !std::mem::replace(&mut has_warned, true)
        {
            output::message(&format!("warning: {} failed: {error}", probe.words()));
        }
        thread::sleep(Duration::from_micros(
            PROBE_EVERY_US.saturating_sub(took_us),
        ));
    }
}

impl Probe {
    pub(super) fn words(self) -> String {
        match self {
            Self::Processor => "pause".to_owned(),
            Self::Disk => "fsync".to_owned(),
            Self::Peer(ip) => format!("round trip to {ip}"),
        }
    }
}

fn sync(file: &mut File) -> io::Result<()> {
    if file.stream_position()? >= SCRATCH_BYTES {
        file.set_len(0)?;
        file.rewind()?;
    }
    file.write_all(&[b'.'; 512])?;
    file.sync_data()
}

/// The kernel of the peer answers, so this needs no password, and a refusal is a round trip too.
fn connect(peer: SocketAddr) -> io::Result<()> {
    match TcpStream::connect_timeout(&peer, ANSWER_WITHIN) {
        Err(error) if error.kind() != ErrorKind::ConnectionRefused => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// The addresses from which this host reaches its peers. Connecting a UDP socket sends nothing.
pub(super) fn own_addresses(peers: &[SocketAddr]) -> BTreeSet<IpAddr> {
    let towards = |peer: &SocketAddr| {
        let any: IpAddr = match peer {
            SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect(peer).ok()?;
        Some(socket.local_addr().ok()?.ip())
    };
    peers.iter().filter_map(towards).collect()
}
