//! How many runs fit into memory at the same time.

use std::fs::read_to_string;

use redrill_sim::scenario::Scenario;

/// A run that cannot fit is refused. The estimate can be too high by this factor.
const MARGIN: f64 = 1.3;

/// What `redrill bench --server` measures for each of 100 servers. In a small cluster, a server needs a third less.
const BYTES_PER_SERVER: f64 = 8e6;

/// A run needs more memory than this process can get.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
#[error(
    "a run of this drill needs about {needed_gb:.1} GB of memory, and this process can get {available_gb:.1} GB: \
     use fewer nodes, clients or operations"
)]
pub struct TooLarge {
    needed_gb: f64,
    available_gb: f64,
}

/// The number of threads for runs of a scenario: `jobs`, or fewer if that many runs need too much memory.
///
/// # Errors
/// [`TooLarge`] if not even one run fits.
pub fn threads(scenario: &Scenario, jobs: usize) -> Result<usize, TooLarge> {
    let address_space = limit("/proc/self/limits", "Max address space");
    within(scenario, (address_space, available_bytes()), jobs)
}

fn within(
    scenario: &Scenario,
    (address_space, available): (Option<f64>, Option<f64>),
    jobs: usize,
) -> Result<usize, TooLarge> {
    let own = scenario.memory_bytes();
    // Each server has an address space of its own.
    let jobs = fitting(own, address_space, jobs)?;
    fitting(own + bytes_of_servers(scenario), available, jobs)
}

/// What the processes of real servers need, without their keys.
fn bytes_of_servers(scenario: &Scenario) -> f64 {
    match scenario.servers {
        Some(_) => scenario.cluster.nodes.len() as f64 * BYTES_PER_SERVER,
        None => 0.0,
    }
}

fn fitting(needed: f64, available: Option<f64>, jobs: usize) -> Result<usize, TooLarge> {
    let Some(available) = available else {
        return Ok(jobs);
    };
    if needed > available * MARGIN {
        return Err(TooLarge {
            needed_gb: needed / 1e9,
            available_gb: available / 1e9,
        });
    }
    Ok(jobs.min((available / needed) as usize).max(1))
}

/// The memory that this process can get; `None` if the system does not say.
fn available_bytes() -> Option<f64> {
    let limits = [
        limit("/proc/meminfo", "MemAvailable:").map(|kib| kib * 1024.0),
        // Of a container.
        limit("/sys/fs/cgroup/memory.max", ""),
        limit("/sys/fs/cgroup/memory/memory.limit_in_bytes", ""),
    ];
    limits.into_iter().flatten().reduce(f64::min)
}

fn limit(path: &str, label: &str) -> Option<f64> {
    number_in(&read_to_string(path).ok()?, label)
}

/// The number after a label, at the start of a line.
fn number_in(text: &str, label: &str) -> Option<f64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
    rest.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_runs_start_as_fit() {
        assert_eq!(fitting(1e9, Some(10.5e9), 64), Ok(10));
        assert_eq!(fitting(1e6, Some(10e9), 64), Ok(64));
        assert_eq!(fitting(10e9, Some(9e9), 64), Ok(1));
        assert_eq!(fitting(10e9, None, 64), Ok(64));
        let error = fitting(10e9, Some(4e9), 1).unwrap_err().to_string();
        assert!(error.contains("needs about 10.0 GB of memory"), "{error}");
    }

    #[test]
    fn servers_need_memory_but_none_of_our_address_space() {
        let drill = crate::Drill::parse("cluster.masters = 50").unwrap();
        let (built_in, mut real) = (drill.scenario(), drill.scenario().clone());
        real.servers = Some(Default::default());
        let twice = Some(2.5 * built_in.memory_bytes());
        assert_eq!(within(built_in, (None, twice), 8), Ok(2));
        assert_eq!(within(&real, (twice, None), 8), Ok(2));
        assert!(within(&real, (None, twice), 8).is_err());
        let with_servers = twice.map(|it| it + 2.0 * 100.0 * BYTES_PER_SERVER);
        assert_eq!(within(&real, (None, with_servers), 8), Ok(2));
    }

    #[test]
    fn limits_are_read_as_linux_writes_them() {
        let memory = "MemFree:  1 kB\nMemAvailable:   20000 kB\n";
        assert_eq!(number_in(memory, "MemAvailable:"), Some(20000.0));
        let limits = "Max address space         4294967296           unlimited            bytes\n";
        assert_eq!(number_in(limits, "Max address space"), Some(4294967296.0));
        let limits = "Max address space         unlimited            unlimited            bytes\n";
        assert_eq!(number_in(limits, "Max address space"), None);
        assert_eq!(number_in("max\n", ""), None);
    }
}
