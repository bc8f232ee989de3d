//! The lines of an incident as an event log and as a timeline.
//!
//! The event log lists no evidence, because no kind of it is complete in log files. Roles, slots and settings in its header
//! mean nothing then.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Config, Fact, NodeId};
use redrill_reports::html::{Bar, BarKind, Lane, Timeline};
use redrill_reports::measures::{Measures, ShardOutage};
use redrill_sim::checkers::Findings;
use redrill_sim::server_lines::words::Said;
use redrill_sim::trace::{
    Event, Header, LIVE_WORLD, NodeInfo, NodeNumber, Phase, ProcessChange, Record, Trace,
    VERSION_WITHOUT_PROGRAMS,
};

use super::report_sections::AFTER_MS;
use crate::incident::read::processes::is_of_start;
use crate::incident::read::{Role, dates};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::wording::merged_lines::Statement;

/// Of more nodes, the timeline has those with most to show.
const MOST_LANES: usize = 24;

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
            schema_version: VERSION_WITHOUT_PROGRAMS,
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
        Measures {
            outages: episode
                .iter()
                .flat_map(|it| &it.downs)
                .map(outage)
                .collect(),
            ..Measures::of(trace, findings)
        }
    }

    pub(crate) fn timeline(&self, episode: &Episode, course: &[Statement]) -> Timeline {
        let mut silences = self.silences_of(episode);
        silences.retain(|silence| silence.beyond_timeout_ms > 0);
        let returns = silences.iter().map(|silence| silence.back.at_ms());
        let end_ms = returns
            .fold(episode.to_ms, i64::max)
            .min(episode.to_ms + AFTER_MS);
        let margin_ms = ((end_ms - episode.from_ms) / 4).max(2000);
        let (from_ms, to_ms) = (episode.from_ms - margin_ms, end_ms + margin_ms);
        let share =
            |at_ms: i64| ((at_ms - from_ms) as f64 / (to_ms - from_ms) as f64).clamp(0.0, 1.0);
        let mut lanes: BTreeMap<Who, Vec<Bar>> = BTreeMap::new();
        let mut add = |who, kind, from: i64, to: i64, text: String| {
            if from <= to_ms && to >= from_ms {
                lanes.entry(who).or_default().push(Bar {
                    kind,
                    from: share(from),
                    to: share(to),
                    text,
                });
            }
        };
        for (who, node) in self.nodes.logged() {
            let own: Vec<_> = node
                .within(from_ms - 600_000, to_ms + 600_000)
                .iter()
                .filter(|it| it.role != Role::Child)
                .collect();
            for same in own.chunk_by(|one, next| {
                (one.pid, one.role) == (next.pid, next.role) && !is_of_start(next.said)
            }) {
                let (first, last) = (same[0], same[same.len() - 1]);
                let kind = if first.role == Role::Replica {
                    BarKind::Replica
                } else {
                    BarKind::Master
                };
                if first.role == Role::Replica || same.iter().any(|it| node.is_master_in(it)) {
                    add(who, kind, first.at_ms, last.at_ms, String::new());
                }
            }
        }
        for stop in &episode.stops {
            add(
                stop.from.who,
                BarKind::StateFail,
                stop.from.at_ms(),
                stop.to.unwrap_or(stop.from).at_ms(),
                String::new(),
            );
        }
        for silence in &silences {
            let woke_ms = silence.woke.at_ms();
            add(
                silence.back.who,
                BarKind::Down,
                woke_ms - silence.beyond_timeout_ms,
                woke_ms,
                "silent".to_owned(),
            );
        }
        for down in &episode.downs {
            add(
                down.absence.who,
                BarKind::Down,
                down.proof.start_ms(),
                down.proof.to.at_ms(),
                self.down(down),
            );
        }
        for (statement, sign) in course
            .iter()
            .flat_map(|it| it.signs.iter().map(move |sign| (it, sign)))
        {
            let text = format!(
                "{} {} {}",
                self.time(*sign),
                self.name(sign.who),
                statement.deed.words
            );
            add(sign.who, BarKind::Line, sign.at_ms(), sign.at_ms(), text);
        }
        let mut lanes: Vec<Lane> = lanes
            .into_iter()
            .map(|(who, bars)| Lane {
                name: self.name(who).to_owned(),
                bars,
            })
            .collect();
        let is_down = |lane: &Lane| lane.bars.iter().any(|it| it.kind == BarKind::Down);
        lanes.sort_by_key(|it| std::cmp::Reverse((is_down(it), it.bars.len())));
        let left_out = lanes.len().saturating_sub(MOST_LANES);
        lanes.truncate(MOST_LANES);
        lanes.sort_by(|one, other| {
            (one.name.len(), &one.name).cmp(&(other.name.len(), &other.name))
        });
        Timeline {
            times: [from_ms, from_ms.midpoint(to_ms), to_ms].map(dates::time_of_day),
            lanes,
            left_out,
        }
    }
}
