//! The log of a run as people know its nodes.

use crate::client::operator::with_nodes;
use crate::log::trace::{Event, Trace};
use crate::sentence::RealNames;

/// Gives the nodes their real names, so that all results of this log have these. A name changes no event.
pub fn rename_nodes(trace: &mut Trace, names: &RealNames) {
    for node in &mut trace.header.nodes {
        node.name = names.of(&node.name).to_owned();
    }
    for record in &mut trace.records {
        let event = &mut record.event;
        if let Event::FaultBegan { targets, .. } | Event::WeatherBegan { targets, .. } = event {
            targets.words.fix_names(names);
        } else if let Event::FaultMissed { why, .. } = event {
            why.fix_names(names);
        } else if let Event::Operator { command, .. } = event {
            *command = with_nodes(command).shown(names);
        }
    }
}
