//! Each outage and each lost write has one story, and each event of a story is in the log.

use redrill_node::Fact;
use redrill_reports::measures::{Story, StoryEvent, StoryEventKind as Kind};
use redrill_sim::trace::{Event, Outcome, Phase};

use crate::run::Run;

/// Events that are less than this apart share a line.
const AT_ONCE_MS: f64 = 100.0;

/// About eight. A story keeps all its faults, its FAIL mark and its end.
const MOST_LINES: usize = 12;

impl Run {
    pub(crate) fn stories(&self) -> &[Story] {
        &self.outcome.summary.runs[0]
            .measures
            .as_ref()
            .unwrap()
            .stories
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
        let lines = story
            .events
            .chunk_by(|one, next| next.at_ms - one.at_ms < AT_ONCE_MS);
        let fits = (1..=MOST_LINES).contains(&lines.count())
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
            event.step == Some(*step) || event.because.is_empty()
        }
        (Kind::Fault, Event::WeatherBegan { .. }) => true,
        (Kind::Fault, _) => event.because.is_empty(),
        (
            Kind::Promotion,
            Event::Node {
                fact: Fact::ElectionWon { .. },
                ..
            },
        ) => true,
        (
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
            .all(|info| info.id != *node || event.nodes.contains(&info.name)),
        (Kind::Write, Event::Operation(write)) => {
            write.outcome == Outcome::Ok && names(write.node.unwrap())
        }
        (Kind::Promotion | Kind::MarkedFail | Kind::Write, _) => false,
        _ => true,
    };
    fits && run.ms(record.at_us) == event.at_ms
}
