//! Connects logs with drills: repeats an outage, or compares outages with the runs of a drill.

mod assumed_cluster;
mod outages_to_compare;
pub(super) mod repeat_outage;
