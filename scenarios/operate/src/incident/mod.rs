//! Explains real incidents from the logs of the servers.
//!
//! Logs are never complete: nodes, times and kinds of lines are missing, and clocks differ. So a statement must follow from
//! lines that are there, and never from lines that are not. Whatever does not follow is an `Option`, and is reported as
//! unknown. We assume only that a filter treats lines of one kind alike: if a log has a later "Cluster state changed: ok",
//! it would also have an earlier one. `truth` tests all this against real servers in the simulation.
//!
//! Each folder uses only those before it.
//!
//! | folder | job |
//! | --- | --- |
//! | `read` | finds the lines of servers in the files |
//! | `timeline` | who wrote them, by which clock, and what follows from them. It has no sentences |
//! | `wording` | the sentences for lines, names and times, which all rules share |
//! | `rules` | one file for each code, with its explanation, its rule and its words |
//! | `answer` | chooses an outage, asks the rules, and puts the result together |
//! | `drill` | repeats an outage as a drill, or chooses the outages to compare with one |

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "each part looks for a few kinds of lines, and ignores all others"
)]

mod answer;
mod drill;
mod read;
mod rules;
mod timeline;
#[cfg(test)]
mod truth;
mod wording;

pub use answer::headline::{ask_the_cluster, check_the_cluster};
pub use answer::outage_list::{Incidents, Outage};
pub use answer::report_sections::{Evidence, Incident, LogLine};
pub use drill::repeat_outage::{RepeatError, Repetition};
pub use read::OtherText;
pub use read::error::IncidentError;
pub use read::knowledge::{Knowledge, nodes};
pub use read::logs::Logs;
pub use rules::codes;
pub use rules::drill_comparison::Prediction;
pub use timeline::last_moment::{LastFact, NodeFact};
pub use timeline::real_names::Names;
