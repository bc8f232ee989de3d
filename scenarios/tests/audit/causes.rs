//! Runs are the referee of each "because": we remove the cause, and its effect must be gone.
//!
//! Where a story says why no replica took over, we also keep the master away. Then the log must have a promotion, or the new story
//! must name another obstacle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use redrill_node::Fact;
use redrill_reports::measures::{Because, Story, StoryEvent, StoryEventKind as Kind};
use redrill_sim::trace::{Event, FaultKind};

use crate::edit::Edit;
use crate::log::Fault;
use crate::result::Outage;
use crate::run::Run;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Finding {
    Confirmed,
    /// The cause is gone, and another one has the same effect.
    Replaced,
    Refuted,
    /// No drill can remove only this cause.
    LeftOut,
    /// A drill has one run for each kind of cause and event.
    NotTried,
}

/// Of all drills of this process. `None` counts the stories: those with a cause as confirmed, and the others as left out.
pub(crate) static COUNTS: Mutex<BTreeMap<Option<Because>, BTreeMap<Finding, u64>>> =
    Mutex::new(BTreeMap::new());

struct Claim<'r> {
    run: &'r Run,
    story: &'r Story,
    event: &'r StoryEvent,
    cause: Because,
}

pub(crate) fn check(run: &Run) -> Vec<(Because, Finding)> {
    let count = |cause, finding| {
        *COUNTS
            .lock()
            .unwrap()
            .entry(cause)
            .or_default()
            .entry(finding)
            .or_default() += 1
    };
    let mut tried = BTreeSet::new();
    let mut findings = Vec::new();
    for story in run
        .stories()
        .iter()
        .filter(|story| story.lost_writes > 0 || !story.outages.is_empty())
    {
        let claims: Vec<_> = story
            .events
            .iter()
            .flat_map(|event| {
                event.because.iter().map(move |&cause| Claim {
                    run,
                    story,
                    event,
                    cause,
                })
            })
            .collect();
        count(
            None,
            if claims.is_empty() {
                Finding::LeftOut
            } else {
                Finding::Confirmed
            },
        );
        for claim in claims {
            let kind = if claim.event.kind == Kind::KnockOn {
                Kind::Refusal
            } else {
                claim.event.kind
            };
            let finding = if tried.insert((claim.cause, kind)) {
                claim.test().unwrap_or(Finding::LeftOut)
            } else {
                Finding::NotTried
            };
            require!(
                run,
                finding != Finding::Refuted,
                format!("a run refutes {:?}", claim.cause).leak(),
                claim.event.text,
                story.to_string()
            );
            count(Some(claim.cause), finding);
            findings.push((claim.cause, finding));
        }
    }
    findings
}

const fn confirmed_if(is_gone: bool) -> Finding {
    if is_gone {
        Finding::Confirmed
    } else {
        Finding::Refuted
    }
}

impl Claim<'_> {
    fn test(&self) -> Option<Finding> {
        let edit = Edit::of(self.run);
        match self.event.kind {
            Kind::Fault => self.without_faults(edit),
            Kind::MarkedFail => self.with_lower_timeout(edit),
            Kind::NoFailover if self.cause == Because::NewNodeId => self.with_files(edit),
            Kind::Promotion | Kind::NoFailover => self.without_obstacle(edit),
            Kind::Refusal | Kind::KnockOn => self.without_refusal(edit),
            Kind::Loss => self.without_loss(edit),
            _ => self.lacks_test(),
        }
    }

    fn lacks_test(&self) -> ! {
        panic!(
            "the audit cannot remove {:?} in an event of the kind {:?}",
            self.cause, self.event.kind
        )
    }

    fn outage(&self) -> Option<&Outage> {
        let outages = self
            .story
            .outages
            .iter()
            .map(|index| &self.run.result.outages[*index]);
        outages.min_by(|one, other| one.from_ms.total_cmp(&other.from_ms))
    }

    fn nodes(&self) -> Vec<u16> {
        self.event
            .nodes
            .iter()
            .filter_map(|name| self.run.log.node(name))
            .collect()
    }

    fn quicker(&self) -> String {
        format!(
            "cluster-node-timeout {:.0}",
            self.run.case.timeouts_ms().start() / 4.0
        )
    }

    /// Whether a run has the same harm at the same time.
    fn recurs(&self, other: &Run) -> bool {
        match self.outage() {
            Some(outage) => other.result.outages.iter().any(|again| {
                again.shard == outage.shard
                    && again.reason == outage.reason
                    && (again.from_ms - outage.from_ms).abs() < 100.0
                    && again.lasted_ms > 0.95 * outage.lasted_ms
            }),
            None => other.stories().iter().any(|again| {
                again.lost_writes == self.story.lost_writes && is_same_loss(again, self.story)
            }),
        }
    }

    fn without_faults(&self, mut edit: Edit<'_>) -> Option<Finding> {
        for event in self
            .story
            .events
            .iter()
            .filter(|event| event.because.contains(&Because::Fault))
        {
            match self.run.trace.records[event.line - 2].event {
                // It may be the state of a node, which has no step in the text.
                _ if event.at_ms < 0.0 => return None,
                Event::FaultBegan { step, .. } => edit.drop_step(step)?,
                _ => edit
                    .keys
                    .retain(|key, _| !["weather", "supervisor"].contains(&key)),
            }
        }
        let mut events = self.story.events.iter();
        let has_earlier_cause =
            events.any(|event| !event.because.is_empty() && event.at_ms < self.event.at_ms);
        let other = edit.run()?;
        let recurs = self.recurs(&other);
        Some(
            if recurs && (has_earlier_cause || self.has_stand_in(&other)) {
                Finding::Replaced
            } else {
                confirmed_if(!recurs)
            },
        )
    }

    /// Whether another fault of the same kind hits the same nodes at the same time. The second of two crashes finds its
    /// node dead, so only the run without the first shows it.
    fn has_stand_in(&self, other: &Run) -> bool {
        let is_own = |fault: &&Fault| fault.at == self.event.at_ms && fault.step == self.event.step;
        let Some(own) = self.run.log.faults.iter().find(is_own) else {
            return false;
        };
        let is_stop =
            |fault: &Fault| matches!(fault.kind, FaultKind::Crash(_) | FaultKind::Stall(_));
        other.log.faults.iter().any(|fault| {
            let is_alike = fault.kind == own.kind || is_stop(fault) && is_stop(own);
            is_alike
                && fault.nodes == own.nodes
                && (fault.at - own.at).abs() < 100.0
                && self
                    .story
                    .events
                    .iter()
                    .all(|event| event.kind != Kind::Fault || event.step != fault.step)
        })
    }

    fn with_lower_timeout(&self, mut edit: Edit<'_>) -> Option<Finding> {
        let away = self
            .run
            .log
            .times(|state| state.is_disturbed(self.nodes()[0]));
        let earliest_ms = self.event.at_ms - 2.0 * self.run.case.timeouts_ms().end();
        let away = away.iter().find(|span| span.to > earliest_ms)?;
        // A node that is stopped would miss the setting.
        let is_other = |node: &u16| *node != self.nodes()[0];
        let stops = self
            .run
            .log
            .times(|state| state.stopped.iter().any(is_other));
        let starts_ms = stops.iter().map(|stop| stop.to + 10.0);
        let starts_ms =
            starts_ms.filter(|ms| *ms < self.event.at_ms - self.run.case.timeouts_ms().end());
        let from_ms = starts_ms.fold(away.from.max(earliest_ms), f64::max);
        if from_ms <= 0.0 {
            return None;
        }
        edit.set_at(from_ms, &self.quicker());
        let other = edit.run()?;
        let Event::Node {
            fact: Fact::MarkedFailing { node: master, .. },
            ..
        } = self.run.trace.records[self.event.line - 2].event
        else {
            return None;
        };
        Some(confirmed_if(has_fact(
            &other,
            from_ms,
            self.event.at_ms,
            |fact| matches!(fact, Fact::MarkedFailing { node, .. } if *node == master),
        )))
    }

    fn without_obstacle(&self, mut edit: Edit<'_>) -> Option<Finding> {
        let outage = self.outage()?;
        let shard = self.run.log.shard(&outage.shard);
        let at_ms = if self.cause == Because::TooEarly {
            self.event.at_ms - 2.0
        } else {
            outage.from_ms.midpoint(self.event.at_ms)
        };
        edit.hold(at_ms, 7.0 * self.run.case.timeouts_ms().end() + 8000.0)?;
        self.remove_obstacle(&mut edit, shard, at_ms)?;
        let other = edit.run()?;
        if other
            .log
            .wins_of(shard)
            .any(|win| outage.from_ms <= win.at && win.at < other.log.drill().to)
        {
            return Some(Finding::Confirmed);
        }
        // A supervisor can bring the master back.
        let (index, _) = other
            .result
            .outages
            .iter()
            .enumerate()
            .find(|(_, again)| again.shard == outage.shard && again.is_open)?;
        let story = other
            .stories()
            .iter()
            .find(|story| story.outages.contains(&index))?;
        let again = story
            .events
            .iter()
            .find(|event| event.kind == Kind::NoFailover && event.at_ms == other.log.drill().to)?;
        let has_asked = has_fact(
            &other,
            at_ms,
            again.at_ms,
            |fact| matches!(fact, Fact::ElectionStarted { master, .. } if other.log.state(at_ms).masters(shard).any(|own| other.trace.header.nodes[usize::from(own)].id == *master)),
        );
        let at_end = other.log.state(again.at_ms - 1.0);
        let is_still_stopped = self.nodes().iter().any(|node| {
            at_end.stopped.contains(node) && !at_end.masters(shard).any(|master| master == *node)
        });
        Some(match self.cause {
            Because::TooEarly | Because::ElectionRetry if has_asked || again.because.is_empty() => {
                confirmed_if(has_asked)
            }
            // Another `scale-down` does the work of one that we have dropped.
            Because::ReplicaAbsent if is_still_stopped => Finding::LeftOut,
            Because::NoQuorum
                if is_still_stopped && edit.keys.to_string().contains("scale-down") =>
            {
                Finding::LeftOut
            }
            _ if again.because.contains(&self.cause) => Finding::Refuted,
            _ if again.because.is_empty() => Finding::LeftOut,
            _ => Finding::Replaced,
        })
    }

    fn with_files(&self, mut edit: Edit<'_>) -> Option<Finding> {
        let shard = &self
            .outage()
            .filter(|_| !self.run.case.has("'replaced'"))?
            .shard;
        edit.keep_files();
        let other = edit.run()?;
        let mut events = other.stories().iter().flat_map(|story| &story.events);
        let stays_down = other
            .result
            .outages
            .iter()
            .any(|again| again.shard == *shard && again.is_permanent);
        Some(if events.any(|event| event.because.contains(&self.cause)) {
            Finding::Refuted
        } else if stays_down {
            Finding::Replaced
        } else {
            Finding::Confirmed
        })
    }

    fn remove_obstacle(&self, edit: &mut Edit<'_>, shard: u16, at_ms: f64) -> Option<()> {
        match self.cause {
            // More time removes these.
            Because::TooEarly | Because::ElectionRetry => {}
            Because::NodeTimeout => edit.set(
                "cluster-node-timeout",
                &self.run.case.node_timeout_ms().to_string(),
            ),
            Because::NoReplica
                if self
                    .run
                    .trace
                    .header
                    .nodes
                    .iter()
                    .any(|node| node.replica_of == Some(shard)) =>
            {
                return None;
            }
            Because::NoReplica => drop(
                edit.table("cluster")
                    .insert("replicas-per-master".into(), 1.into()),
            ),
            Because::ReplicaMigration => edit.set("cluster-allow-replica-migration", "no"),
            Because::NoQuorum if self.run.log.shards.len() < 3 => {
                drop(edit.table("cluster").insert("masters".into(), 3.into()))
            }
            Because::NoQuorum | Because::ReplicaAbsent => {
                let log = &self.run.log;
                let master = log
                    .wins_of(shard)
                    .filter(|win| win.at < at_ms)
                    .last()
                    .map_or(shard, |win| win.new);
                edit.spare(&self.nodes(), Some(master), self.event.at_ms)?;
            }
            Because::Forgotten => edit.drop_steps_with("FORGET"),
            Because::NoFailover if self.run.case.has("stuck") => return None,
            Because::NoFailover => edit.set("cluster-replica-no-failover", "no"),
            Because::Loading => drop(edit.keys.remove("data")),
            Because::ValidityFactor => edit.set("cluster-replica-validity-factor", "0"),
            _ => self.lacks_test(),
        }
        Some(())
    }

    fn without_refusal(&self, mut edit: Edit<'_>) -> Option<Finding> {
        let at_ms = self.event.at_ms;
        match self.cause {
            Because::FullCoverage => edit.set("cluster-require-full-coverage", "no"),
            Because::Maxmemory => edit.set("maxmemory", "0"),
            Because::MinReplicas => edit.set("min-replicas-to-write", "0"),
            Because::DiskFailed => edit.spare(&self.nodes(), None, at_ms)?,
            Because::NoQuorum => {
                let others: Vec<u16> = (0..self.run.trace.header.nodes.len() as u16)
                    .filter(|node| !self.nodes().contains(node))
                    .collect();
                edit.spare(&others, None, at_ms)?;
                // Its own bad links keep it from the voters too.
                edit.drop_steps_with("loss = ");
            }
            _ => self.lacks_test(),
        }
        let other = edit.run()?;
        let is_near = |ms: f64| (ms - at_ms).abs() < 200.0;
        let mut events = other.stories().iter().flat_map(|story| &story.events);
        if events.any(|event| {
            event.because.contains(&self.cause)
                && event.nodes == self.event.nodes
                && is_near(event.at_ms)
        }) {
            return Some(Finding::Refuted);
        }
        let node = self.nodes().first().copied();
        let mut writes = other
            .log
            .operations
            .iter()
            .filter(|operation| operation.is_write && operation.node == node);
        let next = writes.find(|write| write.span.from > at_ms)?;
        Some(if next.is_ok() {
            Finding::Confirmed
        } else {
            Finding::Replaced
        })
    }

    fn without_loss(&self, mut edit: Edit<'_>) -> Option<Finding> {
        match self.cause {
            Because::NotReplicated => {
                let replicas = self
                    .run
                    .trace
                    .header
                    .nodes
                    .iter()
                    .filter(|node| node.replica_of == Some(0))
                    .count();
                edit.table("workload")
                    .insert("wait-for-replicas".into(), (replicas as i64).into());
            }
            Because::NotPersisted => {
                edit.set("appendonly", "yes");
                edit.set("appendfsync", "always");
                edit.keep_files();
            }
            _ => self.lacks_test(),
        }
        let other = edit.run()?;
        let mut losses = other
            .stories()
            .iter()
            .flat_map(|story| &story.events)
            .filter(|event| event.kind == Kind::Loss);
        Some(
            if other
                .stories()
                .iter()
                .any(|again| is_same_loss(again, self.story))
            {
                Finding::Refuted
            } else if losses.any(|loss| loss.nodes == self.event.nodes) {
                Finding::Replaced
            } else {
                Finding::Confirmed
            },
        )
    }
}

fn is_same_loss(one: &Story, other: &Story) -> bool {
    let [one, other] =
        [one, other].map(|story| story.events.iter().find(|event| event.kind == Kind::Loss));
    one.zip(other).is_some_and(|(one, other)| {
        one.because == other.because
            && one.nodes == other.nodes
            && (one.at_ms - other.at_ms).abs() < 1000.0
    })
}

fn has_fact(run: &Run, from_ms: f64, to_ms: f64, is_wanted: impl Fn(&Fact) -> bool) -> bool {
    run.trace.records.iter().any(|record| {
        matches!(&record.event, Event::Node { fact, .. } if is_wanted(fact))
            && (from_ms..to_ms).contains(&run.ms(record.at_us))
    })
}
