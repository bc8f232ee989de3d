//! `redrill record`: measures the pauses, the disk and the links of this host.
//!
//! Each probe has a thread of its own, and only the main thread writes the record. So a disk that hangs does not look
//! like a pause or a slow link.

mod digest;
mod file;
mod probes;

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use redrill::internal::record::{Entry, Event};
use redrill_reports::text::rough_time;
use tokio::time::timeout;

use self::digest::Digest;
use self::file::RecordFile;
use self::probes::Probes;
use crate::hunt::Time;
use crate::{Exit, output};

/// Record the pauses, fsyncs and round trips of this host, to choose a node-timeout.
///
/// Run it on all hosts of a cluster at the same time, for hours or days. It needs hardly any processor time, and sends no
/// commands to Redis. Ctrl-C ends it, and another start continues the same file. Then copy the files into one folder, and
/// run `redrill sweep mine.toml --records FOLDER`.
#[derive(Debug, clap::Args)]
pub(crate) struct RecordArguments {
    /// The other hosts, separated by commas. Each gets one TCP connection per second, without data. The port may be
    /// closed, but not filtered.
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT,...")]
    peer: Vec<String>,
    /// A folder on the disk that Redis writes to; that of --out by default.
    #[arg(long, value_name = "DIR")]
    disk: Option<PathBuf>,
    /// End after this time, for example 30m or 168h.
    #[arg(long = "for", value_name = "TIME")]
    time: Option<Time>,
    /// The name of the record: a node of the drill, or its address; the host name by default.
    #[arg(long, value_parser = host_name)]
    name: Option<String>,
    /// The folder for the record, NAME.csv.
    #[arg(long, short, default_value = "redrill-records", value_name = "DIR")]
    out: PathBuf,
}

/// Each peer needs a thread, and about 40 KB per week.
const MAX_PEERS: usize = 100;

/// How often the main thread collects the samples.
const COLLECT_EVERY: Duration = Duration::from_millis(250);

pub(crate) fn record(arguments: &RecordArguments) -> Exit {
    output::print_result(run(arguments), Exit::Usage)
}

/// Records until the time is over or the user interrupts, and returns the summary.
#[tokio::main(flavor = "current_thread")]
async fn run(arguments: &RecordArguments) -> Result<String, String> {
    let name = arguments.name.clone().map_or_else(this_host, Ok)?;
    let peers = resolve(&arguments.peer)?;
    let path = arguments
        .out
        .join(redrill::internal::file_name(&name) + ".csv");
    crate::files::create_folder(&arguments.out)?;
    let disk = arguments.disk.as_ref().unwrap_or(&arguments.out);
    let mut interrupted = tokio::spawn(crate::interrupt::requested());
    // Lets that task install its handlers.
    tokio::task::yield_now().await;
    let (sender, samples) = mpsc::channel();
    let probes = Probes::start(disk, &peers, sender)?;
    let mut file = RecordFile::open(&path)?;
    let clock = probes.clock;
    let mut first = vec![Entry::new(clock.start_us, Event::Start, 0, &name)];
    let addresses = probes::own_addresses(&peers).into_iter();
    first
        .extend(addresses.map(|ip| Entry::new(clock.start_us, Event::Address, 0, &ip.to_string())));
    file.append(&first)?;
    output::message(&format!("recording to {}; Ctrl-C ends it", path.display()));

    let mut digest = Digest::new(clock.start_us);
    let time = arguments.time.as_ref().map_or(Duration::MAX, |time| time.0);
    while clock.elapsed() < time && timeout(COLLECT_EVERY, &mut interrupted).await.is_err() {
        samples.try_iter().for_each(|sample| digest.add(sample));
        file.append(&digest.lines(clock.now_us()))?;
    }
    probes.stop();
    samples.try_iter().for_each(|sample| digest.add(sample));
    file.append(&digest.last_lines(clock.now_us()))?;
    let time = rough_time(clock.elapsed().as_secs_f64() * 1e3);
    Ok(format!(
        "Recorded {name} for {time}.\n\n{}\nrecord  {}\n",
        digest.table(),
        path.display()
    ))
}

/// Checks the value of `--name`, which becomes a field of a CSV file.
pub(crate) fn host_name(text: &str) -> Result<String, String> {
    let fits = |letter: char| letter.is_alphanumeric() || "-_.:".contains(letter);
    match text.starts_with(char::is_alphanumeric) && text.chars().all(fits) {
        true => Ok(text.to_owned()),
        false => Err("expected a host name, an IP address, or a node such as m1".to_owned()),
    }
}

fn this_host() -> Result<String, String> {
    // Small containers have no command `hostname`, and only Linux has the file.
    let name = std::fs::read("/proc/sys/kernel/hostname")
        .or_else(|_| Command::new("hostname").output().map(|it| it.stdout));
    host_name(String::from_utf8_lossy(&name.unwrap_or_default()).trim())
        .map_err(|_| "the name of this host is unknown: add --name".to_owned())
}

/// One address for each host among the peers.
fn resolve(peers: &[String]) -> Result<Vec<SocketAddr>, String> {
    if peers.len() > MAX_PEERS {
        return Err(format!(
            "at most {MAX_PEERS} peers are supported: name a few of each zone"
        ));
    }
    let mut addresses: Vec<SocketAddr> = Vec::new();
    for peer in peers {
        let found = peer.to_socket_addrs().map_err(|error| {
            format!("cannot find the peer {peer}: {error}\nWrite HOST:PORT, such as 10.0.0.2:6379")
        })?;
        let found = found.min_by_key(SocketAddr::is_ipv6);
        addresses.extend(found.filter(|new| addresses.iter().all(|old| old.ip() != new.ip())));
    }
    Ok(addresses)
}
