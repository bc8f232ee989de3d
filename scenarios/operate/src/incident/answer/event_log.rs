//! The lines of an incident as an event log, and its outages as measures.
//!
//! The event log lists no evidence, because no kind of it is complete in log files. Roles, slots and settings in its header
//! mean nothing then.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Config, Fact, NodeId};
use redrill_reports::measures::{Measures, ShardOutage};
use redrill_sim::checkers::Findings;
use redrill_sim::server_lines::words::Said;
use redrill_sim::trace::{
    Event, Header, LIVE_WORLD, NodeInfo, NodeNumber, Phase, ProcessChange, Record, SCHEMA_VERSION,
    Trace,
};

use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode};

impl Analysis {
    /// A node whose id is unknown or hidden gets its number instead.
    fn node_id(&self, who: Who) -> NodeId {
        let known = self.nodes[who].id.filter(|_| !self.hides);
        let mut number = [0; 20];
        number[12..].copy_from_slice(&(who as u64 + 1).to_be_bytes());
        let known = known.and_then(|id| self.input.known.ids.get_index(id.into()));
        known.copied().unwrap_or(NodeId(number))
    }

    /// `lines` are in the order of time.
    pub(super) fn event_log(&self, lines: &[(Sign, String)]) -> Trace {
        let epoch_ms = lines.first().map_or(0, |it| it.0.at_ms());
        let phase = |phase, at_us| Record {
            at_us,
            event: Event::Phase { phase },
        };
        let mut records = vec![phase(Phase::Form, 0), phase(Phase::Disturb, 0)];
        for (sign, text) in lines {
            let Ok(node) = NodeNumber::try_from(sign.who) else {
                continue;
            };
            let at_us = (sign.at_ms() - epoch_ms) as u64 * 1000;
            let logged = Event::Logged {
                node,
                line: text.as_str().into(),
            };
            let started = (sign.line.said == Said::Starts).then_some(Event::Process {
                node,
                change: ProcessChange::Started,
            });
            let fact = self
                .fact(sign.line.said)
                .map(|fact| Event::Node { node, fact });
            let events = [Some(logged), started, fact].into_iter().flatten();
            records.extend(events.map(|event| Record { at_us, event }));
        }
        records.push(phase(Phase::Done, records.last().map_or(0, |it| it.at_us)));
        let info = |who: Who| NodeInfo {
            engine: self.nodes[who].version(&self.input).map(|it| it.engine()),
            ..NodeInfo::new(self.name(who), self.node_id(who))
        };
        let nodes: Vec<NodeInfo> = (0..self.nodes.all.len().min(NodeNumber::MAX.into()))
            .map(info)
            .collect();
        let header = Header {
            step_numbers: Default::default(),
            schema_version: SCHEMA_VERSION,
            drill: "incident".to_owned(),
            question: None,
            seed: 0,
            world: LIVE_WORLD.to_owned(),
            engine: nodes.iter().find_map(|it| it.engine).unwrap_or_default(),
            node_timeout_ms: self
                .timeout
                .ms()
                .unwrap_or(Config::default().cluster_node_timeout_ms),
            config: BTreeMap::from_iter(
                self.timeout
                    .ms()
                    .map(|ms| ("cluster-node-timeout".to_owned(), ms.to_string())),
            ),
            zones: vec!["unknown".to_owned()],
            nodes,
            clients: Vec::new(),
            epoch_ms,
            converge_within_us: 0,
            simulation: None,
            expected: None,
            servers: None,
            not_simulated: Vec::new(),
            evidence: BTreeSet::new(),
        };
        Trace { header, records }
    }

    /// The facts of which a line has all parts.
    fn fact(&self, said: Said) -> Option<Fact> {
        let id = |id| Some(self.node_id(self.nodes.with_id(id)?));
        Some(match said {
            Said::HearsFailed { id: node, from } => Fact::FailReceived {
                node: id(node)?,
                from: id(from)?,
            },
            Said::Clears { id: node, why } => Fact::FailCleared {
                node: id(node)?,
                why,
            },
            Said::Cannot(why) => Fact::FailoverUnable { why },
            Said::Manual(how) => Fact::ManualFailoverAccepted { how },
            Said::ManualAskedBy(by) => Fact::ManualFailoverRequested { by: id(by)? },
            Said::ManualTimedOut => Fact::ManualFailoverTimedOut,
            Said::LinkLost => Fact::MasterLinkLost,
            _ => return None,
        })
    }

    pub(crate) fn measures(
        &self,
        trace: &Trace,
        findings: &Findings,
        episode: Option<&Episode>,
    ) -> Measures {
        let outage = |down: &Down| {
            let end = down.absence.end;
            ShardOutage {
                shard: self.name(down.absence.who).to_owned(),
                from_ms: (down.proof.start_ms() - trace.header.epoch_ms) as f64,
                lasted_ms: down.proof.length_ms() as f64,
                is_open: end.is_none(),
                successor: end
                    .and_then(End::successor)
                    .map(|who| self.name(who).to_owned()),
                failed_over: matches!(end, Some(End::Succeeded(_) | End::Replaced { .. })),
                explanation: self.down(down),
                ..ShardOutage::default()
            }
        };
        let downs = episode.iter().flat_map(|episode| &episode.downs);
        let mut measures = Measures::of(trace, findings);
        measures.outages = downs.map(outage).collect();
        measures
    }
}
