//! How much memory processes use, from `/proc`. On other systems than Linux it is unknown.

use std::process::Child;
use std::time::Duration;

/// The peak resident memory of this process, in bytes.
pub(crate) fn own_peak() -> Option<u64> {
    bytes_in("self", "VmHWM:")
}

/// Waits for the end of a process, and returns the most that its children had together. Their program is in memory only
/// once, so it does not count.
pub(crate) fn peak_of_children(process: &mut Child) -> Option<u64> {
    let (list, mut peak) = (format!("/proc/{0}/task/{0}/children", process.id()), None);
    while matches!(process.try_wait(), Ok(None)) {
        let children = std::fs::read_to_string(&list).unwrap_or_default();
        let each = children
            .split_whitespace()
            .filter_map(|id| Some(bytes_in(id, "RssAnon:")? + bytes_in(id, "RssShmem:")?));
        peak = peak.max(each.reduce(|sum, bytes| sum + bytes));
        std::thread::sleep(Duration::from_millis(100));
    }
    peak
}

fn bytes_in(process: &str, field: &str) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}
