//! What a supervisor has done that a reader would not expect: stops by probes, kills, and pods without a host.

use litemap::LiteMap;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::log::supervised::{Happening, Supervised};
use redrill_sim::trace::{NodeNumber, Record};

use super::{RunTimes, SideEffect};

const BRIEF_US: u64 = 30_000_000;

pub(super) fn find(
    records: &[Record],
    model: &ClusterModel<'_>,
    times: &RunTimes,
) -> Vec<SideEffect> {
    let mut by_node: LiteMap<NodeNumber, Vec<(u64, &Supervised)>> = LiteMap::new();
    for record in records {
        if let Some(it) = record.event.supervised() {
            by_node.entry(it.node).or_default().push((record.at_us, it));
        }
    }
    let kinds = [
        (Happening::ProbeFailed, Happening::Ready),
        (Happening::Killed, Happening::Ready),
        (Happening::Pending, Happening::Scheduled),
    ];
    let each = by_node
        .iter()
        .flat_map(|of_node| kinds.map(|kind| (of_node, kind)));
    let found = each.filter_map(|((node, all), (what, ends))| {
        let meant = Vec::from_iter(all.iter().filter(|it| it.1.what == what));
        let ((from_us, first), (last_us, _)) = (meant.first()?, meant.last()?);
        let end = all.iter().find(|it| it.0 >= *last_us && it.1.what == ends);
        let span = (*from_us, end.map_or(times.ended_us, |it| it.0));
        let often = match meant.len() {
            1 => String::new(),
            count => format!(" That happens {count} times."),
        };
        // An ordered set always waits a little.
        let is_brief = end.is_some() && what == Happening::Pending && span.1 - span.0 < BRIEF_US;
        (!is_brief).then(|| {
            SideEffect::new(times, span, |time| {
                let outcome = match (end, ends) {
                    (None, Happening::Ready) => {
                        "It is not ready again when the run ends".to_owned()
                    }
                    (None, _) => "That is still so when the run ends".to_owned(),
                    (Some(_), Happening::Ready) => format!("It is ready again after {time}"),
                    (Some(_), _) => format!("That lasts for {time}"),
                };
                format!("{} {}.{often} {outcome}.", model.name(*node), first.words)
            })
        })
    });
    found.collect()
}
