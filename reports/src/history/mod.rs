//! What happened to each range of slots in a run, as typed facts.
//!
//! One pass over the event log records the status of each node, its claims to slots, and the
//! elections. From these, each range has intervals without gaps or overlaps. Outages, failovers
//! and the lanes of the timeline are queries on them, so they cannot contradict each other.
//!
//! What clients saw is a second list, from their operations alone. It can differ from the first,
//! for example for a client that is cut off.

mod announcements;
mod clients;
mod elections;
mod failovers;
mod faults;
mod nodes;
mod obstacles;
mod outages;
mod part;
pub(crate) mod replication;
mod slots;
mod status;
mod time;

use redrill_node::SlotRange;
use redrill_sim::checkers::{ClusterModel, Findings};
use redrill_sim::dead_ends::unwritable;
use redrill_sim::trace::{Event, NodeNumber, Trace};

pub(crate) use announcements::Announcements;
pub(crate) use clients::{ClientError, Clients, Window};
pub(crate) use elections::{Election, Elections, MasterLink, Masters};
pub(crate) use failovers::Failover;
pub(crate) use faults::Fault;
pub(crate) use nodes::{Absence, Nodes};
pub(crate) use obstacles::{Obstacle, Unfit};
pub(crate) use outages::{Outage, Stretch};
pub(crate) use part::Part;
pub(crate) use slots::{Interval, Slots, State};
pub(crate) use status::Cause;
pub use time::Span;
pub(crate) use time::{Changes, Length, NOTABLE_US, RunTimes, ms, since_ms};

#[derive(Debug)]
pub(crate) struct History<'t> {
    pub(crate) trace: &'t Trace,
    /// Only its operations count as what clients saw.
    pub(crate) part: Part<'t>,
    /// The cluster at the end of the log.
    pub(crate) model: ClusterModel<'t>,
    pub(crate) times: RunTimes,
    pub(crate) nodes: Nodes,
    pub(crate) slots: Slots,
    pub(crate) elections: Elections,
    pub(crate) clients: Clients,
    /// The slots that take no writes after the time to recover; `None` if the log lacks the real state.
    pub(crate) unserved: Option<Vec<SlotRange>>,
    /// By the first master of the shard.
    failing_writes: Vec<(NodeNumber, Span)>,
    /// In chronological order.
    pub(crate) failovers: Vec<Failover>,
    /// Ordered by start, however short they were.
    pub(crate) outages: Vec<Outage>,
}

impl<'t> History<'t> {
    pub(crate) fn new(trace: &'t Trace, findings: &Findings) -> Self {
        Self::of_part(trace, findings, Part::default())
    }

    pub(crate) fn of_part(trace: &'t Trace, findings: &Findings, part: Part<'t>) -> Self {
        let model = ClusterModel::new(&trace.header);
        let mut history = Self {
            trace,
            part,
            times: RunTimes::default(),
            nodes: Nodes::new(&model),
            slots: Slots::new(&trace.header),
            elections: Elections::default(),
            clients: Clients::new(&trace.header),
            unserved: None,
            failing_writes: Vec::new(),
            failovers: Vec::new(),
            outages: Vec::new(),
            model,
        };
        history.read_log();
        history.clients.drop_unrelated_connects();
        history.clients.add_holds(trace, part);
        history.failovers = history.find_failovers();
        history.mark_replaced_claims(&findings.ledger);
        history.failing_writes = history.find_failing_writes();
        history.outages = history.find_outages();
        assert!(
            history
                .failovers
                .is_sorted_by_key(|failover| failover.promotion.at_us)
        );
        assert!(
            history
                .outages
                .is_sorted_by_key(|outage| outage.span.from_us)
        );
        history
    }

    fn read_log(&mut self) {
        let mut last_state = None;
        for (index, record) in self.trace.ordered_records() {
            self.times.observe(record);
            if self.part.includes(&record.event) {
                self.clients.observe(record);
            }
            if record.event.data().is_some() {
                continue;
            }
            if let Event::State(state) = &record.event {
                last_state = Some(state);
            }
            if record.at_us > self.model.now_us() {
                self.end_instant();
            }
            self.nodes.observe(&self.model, index, record);
            self.slots.observe(&self.model, record);
            self.elections.observe(&self.model, &self.nodes, record);
            self.model.apply(record);
        }
        self.end_instant();
        self.unserved = last_state.map(|state| unwritable(state, &self.trace.header.nodes));
    }

    /// One change takes several records of the same time. Only the state after the last one counts.
    fn end_instant(&mut self) {
        for node in self.nodes.update(&self.model) {
            self.slots.update(&self.model, &self.nodes, node);
        }
        self.elections.update_quorum(&self.model);
    }
}
