//! Asks one server what it can do, outside of any run.

use std::cell::RefCell;
use std::rc::Rc;

use redrill_node::Reply;

use super::programs::Programs;
use super::{RealWorld, Shared};
use crate::director::plan::Plan;
use crate::director::world::Hosts;
use crate::log::recorder::Recorder;
use crate::scenario::Scenario;
use crate::worlds::program::processes::Processes;
use crate::worlds::run_folder::{RunFolder, folder_error};

/// Sends a command. `None`: the server does not answer at once.
pub type Ask<'a> = dyn FnMut(&[&str]) -> Option<Reply> + 'a;

/// Starts the first node of a scenario, confined as in a run, and lets `talk` send it commands.
///
/// # Errors
/// A message that says why the server cannot run, and the way out.
pub fn interview<T>(
    scenario: &Scenario,
    talk: impl FnOnce(&mut Ask<'_>) -> T,
) -> Result<T, String> {
    let servers = scenario.servers.as_deref().ok_or("it needs a server")?;
    let plan = Plan::new(scenario, 0).map_err(|error| error.to_string())?;
    let (nodes, clients) = (
        plan.nodes.len() as u16,
        scenario.workload.clients.len() as u16,
    );
    let (hosts, addresses) = (Hosts { nodes, clients }, plan.addresses(scenario));
    let folder = RunFolder::new().map_err(folder_error)?;
    let recorder = Rc::new(RefCell::new(Recorder::new()));
    let processes = Processes::new((scenario, &plan, hosts), &addresses, &recorder, None, false);
    let shared = Shared::new(scenario, &plan, servers, addresses, &[], recorder);
    let programs = Programs::new(&shared, hosts, &[], processes);
    let mut world = RealWorld::new(shared, hosts, programs, &folder).map_err(folder_error)?;
    world.start_and_wait(0);
    let result = talk(&mut |command| world.question(0, command));
    world.failure.take().map_or(Ok(result), Err)
}
