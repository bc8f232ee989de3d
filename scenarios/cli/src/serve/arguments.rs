//! The options of `redrill serve`.

use std::net::IpAddr;
use std::path::PathBuf;

use redrill_node::ServerVersion;

use crate::cluster::ClusterArguments;
use crate::completions::DrillPath;
use crate::engines;
use crate::servers::ServerArguments;

/// Run the cluster of a drill on real ports, for clients in any language.
///
/// The cluster runs in this process, in real time. As soon as it accepts writes, the first line on standard output
/// has the addresses of its nodes and a URL, as JSON. The steps of the drill run at their times. Further steps:
/// `curl URL/steps -d 'crash = "m1"'`, or the same text as a line on standard input. Ctrl-C or `curl -X POST URL/stop`
/// ends the drill, prints its results, and writes repeat.toml, a drill with all steps that ran. `curl URL/nodes` shows the
/// roles, and `curl URL/wait -d 'event = "failover"'` waits for a failover.
#[derive(Debug, clap::Args)]
pub(crate) struct ServeArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: PathBuf,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The port of the first node; the others follow. 0: any free ports.
    #[arg(long, default_value_t = 7000, value_name = "PORT")]
    pub(super) port: u16,
    /// The port for control requests. 0: any free port.
    #[arg(long, default_value_t = 0, value_name = "PORT")]
    pub(super) control: u16,
    /// The address on which the nodes listen, for clients on other hosts or in containers. The drill needs a password. The
    /// control port stays on loopback.
    #[arg(long, value_name = "IP")]
    pub(super) bind: Option<IpAddr>,
    /// The IP address or the host name to which nodes redirect clients; that of --bind by default.
    #[arg(long, value_name = "HOST")]
    pub(super) announce: Option<String>,
    /// How much faster than real time the drill runs.
    #[arg(long, default_value = "1", value_name = "FACTOR")]
    pub(super) speed: Speed,
    /// Run the steps of the drill only on request: an empty line on standard input, or an empty request to /steps.
    #[arg(long)]
    pub(super) manual: bool,
    /// End the drill when standard input is closed, so that it does not outlive the program that started it.
    #[arg(long)]
    pub(super) until_eof: bool,
    /// The seed of the simulated network and its random faults.
    #[arg(long, default_value_t = 0, value_name = "N")]
    pub(super) seed: u64,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = engines::AnyVersion)]
    pub(crate) engine: Option<ServerVersion>,
    #[command(flatten)]
    pub(super) servers: ServerArguments,
    /// Run this program in simulated time, and open no real port. It sends its control requests to $REDRILL_CONTROL, and
    /// the drill ends with it. The summary is printed as JSON, and files are written only with --out.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["bind", "announce", "control", "speed", "until_eof"])]
    pub(super) client: Option<String>,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    pub(super) set: Vec<String>,
    /// The folder for the report; redrill-out/DRILL-serve by default.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
}

/// How much faster than real time the drill runs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Speed(pub(super) f64);

impl std::str::FromStr for Speed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(speed) if (0.01..=1000.0).contains(&speed) => Ok(Self(speed)),
            Ok(_) | Err(_) => Err("expected a number from 0.01 to 1000, such as 10".to_owned()),
        }
    }
}
