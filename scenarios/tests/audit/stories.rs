//! Each outage and each lost write has one story, and each event of a story is in the log.

use redrill::reports::measures::{Story, StoryEvent, StoryEventKind as Kind};
use redrill::sim::trace::{Event, Outcome, Phase};
use redrill_node::Fact;

use crate::run::Run;

/// "About seven".
const MOST_EVENTS: usize = 8;

impl Run {
    pub(crate) fn stories(&self) -> &[Story] {
        self.outcome.summary.runs[0]
            .measures
            .as_ref()
            .unwrap()
            .stories()
    }

    /// A time of the log, as results have it.
    pub(crate) fn ms(&self, at_us: u64) -> f64 {
        let formed = self
            .trace
            .records
            .iter()
            .find(|record| record.event.begins(Phase::Disturb));
        (at_us as f64 - formed.unwrap().at_us as f64) / 1000.0
    }

    /// The story that people get in place of a sentence of `explanations`.
    pub(crate) fn story_for(&self, sentence: &str) -> Option<&Story> {
        if crate::sentences::lost_writes(sentence).is_some() {
            return self
                .stories()
                .iter()
                .rev()
                .max_by_key(|story| story.lost_writes);
        }
        // Of outages with the same sentence, people get the longest.
        let outages = self.result.outages.iter().enumerate().rev();
        let (longest, _) = outages
            .filter(|(_, outage)| outage.explanation == sentence)
            .max_by_key(|(_, outage)| outage.lasted_ms as u64)?;
        self.stories()
            .iter()
            .find(|story| story.outages.contains(&longest))
    }
}

pub(crate) fn check(run: &Run) {
    for (index, outage) in run.result.outages.iter().enumerate() {
        let own = run
            .stories()
            .iter()
            .filter(|story| story.outages.contains(&index));
        require!(
            run,
            own.count() == usize::from(outage.is_down()),
            "an outage lacks its one story",
            outage
        );
    }
    let lost: u64 = run.stories().iter().map(|story| story.lost_writes).sum();
    require!(
        run,
        lost == run.result.lost_acked_writes as u64,
        "the stories miscount lost writes",
        lost
    );
    for story in run.stories() {
        let fits = (1..=MOST_EVENTS).contains(&story.events.len())
            && story.events.is_sorted_by_key(|event| event.at_ms);
        require!(
            run,
            fits,
            "a story is empty, long or out of order",
            story.to_string()
        );
        for event in &story.events {
            require!(
                run,
                is_in_log(run, event),
                "an event is not in the log",
                event
            );
        }
    }
}

fn is_in_log(run: &Run, event: &StoryEvent) -> bool {
    let record = &run.trace.records[event.line - 2];
    let names = |node: u16| event.text.contains(run.log.name(node)) || event.text.contains(" more");
    let fits = match (event.kind, &record.event) {
        (Kind::Fault, Event::FaultBegan { step, .. }) => {
            event.because.is_empty()
                || event.at_ms < 0.0
                || event.text.starts_with(&format!("Step {}: ", step + 1))
        }
        (Kind::Fault, Event::WeatherBegan { .. }) => true,
        (Kind::Fault, _) => event.because.is_empty(),
        (
            Kind::Promotion,
            Event::Node {
                node,
                fact: Fact::ElectionWon { .. },
            },
        )
        | (
            Kind::Write,
            Event::Operator {
                node,
                failed: false,
                ..
            },
        ) => names(*node),
        (
            Kind::MarkedFail,
            Event::Node {
                fact: Fact::MarkedFailing { node, .. },
                ..
            },
        ) => run
            .trace
            .header
            .nodes
            .iter()
            .all(|info| info.id != *node || info.name == event.nodes[0]),
        (Kind::Write, Event::Operation(write)) => {
            write.outcome == Outcome::Ok && names(write.node.unwrap())
        }
        (Kind::Promotion | Kind::MarkedFail | Kind::Write, _) => false,
        (Kind::Replicas, _) => event
            .nodes
            .iter()
            .all(|name| is_true_of_replica(run, event, name)),
        (Kind::End, _) => run
            .result
            .outages
            .iter()
            .any(|outage| (outage.span().to - event.at_ms).abs() < 0.01),
        _ => true,
    };
    fits && run.ms(record.at_us) == event.at_ms
}

fn is_true_of_replica(run: &Run, event: &StoryEvent, name: &str) -> bool {
    let replica = run.log.node(name).unwrap();
    let state = run.log.state(event.at_ms - 0.0005);
    let is_stopped = state.stopped.contains(&replica);
    let is_cut = state
        .replica_of
        .get(&replica)
        .is_some_and(|master| !state.reaches(replica, *master));
    let says = |words: &str| event.text.contains(&format!("{name} {words}"));
    says("had a replication link") <= !(is_stopped || is_cut) && says("had been cut off") <= is_cut
}
