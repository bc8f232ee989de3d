//! The lanes and bars of the timeline on the page of an incident.

use litemap::LiteMap;
use redrill_reports::html::{Bar, BarKind, Lane, Timeline};

use crate::incident::read::Role;
use crate::incident::read::processes::is_of_start;
use crate::incident::timeline::analysis::{AFTER_MS, Analysis};
use crate::incident::timeline::nodes::Who;
use crate::incident::timeline::outages::Episode;
use crate::incident::wording::merged_lines::Statement;

/// Of more nodes, the timeline has those with most to show.
const MOST_LANES: usize = 24;

impl Analysis {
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
        let mut lanes: LiteMap<Who, Vec<Bar>> = LiteMap::new();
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
            let from_ms = silence.timed_out.unwrap_or(silence.woke).at_ms();
            add(
                silence.back.who,
                BarKind::Down,
                from_ms,
                from_ms + silence.beyond_timeout_ms,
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
            times: [from_ms, from_ms.midpoint(to_ms), to_ms].map(|ms| self.time_of_day(ms)),
            lanes,
            left_out,
        }
    }
}
