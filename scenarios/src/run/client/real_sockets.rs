//! Keeps the code of a client away from real servers.
//!
//! A library that is given the address of a node opens a real socket, and a real cluster may listen there. We go by the port
//! alone, because host names and port forwards lead to the same servers by other addresses.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::SocketAddr;
use std::sync::Once;

use redrill_hooks::guard::Guard;
use redrill_sim::RunError;
use redrill_sim::plan::Plan;
use redrill_sim::scenario::Scenario;

/// Each with the index of a node that has it.
pub(crate) fn ports_of(scenario: &Scenario) -> Result<BTreeMap<u16, usize>, RunError> {
    Ok(Plan::new(scenario, 0)?.addresses(scenario).client_ports())
}

/// For the thread of one seed.
pub(crate) fn guard(scenario: &Scenario) -> Result<Guard, RunError> {
    let guard = Guard::this_thread(ports_of(scenario)?.into_keys().collect(), warn);
    guard.ok_or_else(|| {
        RunError::Threads(
            "too many seeds run at once. Lower their number with .jobs(...)".to_owned(),
        )
    })
}

pub(crate) fn refusal(to: SocketAddr) -> String {
    format!(
        "your code tried to open a real socket to {to}, which has the port of a node. redrill refused that, \
         because a real server may listen there. Run code that takes a URL with Drill::program, and give it cluster.url()"
    )
}

/// Code that retries without an `await` keeps its run from ever having a result.
fn warn(to: SocketAddr) {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let _ = std::io::stderr().write_all(format!("\nerror: {}\n", refusal(to)).as_bytes());
    });
}
