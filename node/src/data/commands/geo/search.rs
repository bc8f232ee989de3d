//! Finds the members within an area (`georadiusGeneric`).

use super::area::Area;
use super::grid::Point;
use super::query::{Order, Query};
use super::{distance_reply, point_reply};
use crate::contract::reply::Reply;
use crate::data::commands::call::Call;
use crate::data::commands::error::Outcome;
use crate::data::store::SortedSet;
use crate::word::Word;

struct Found {
    member: Word,
    score: f64,
    /// In the unit of the query.
    distance: f64,
}

pub(super) fn search(call: &mut Call<'_>) -> Outcome {
    let source = if call.spec.name == "geosearchstore" {
        2
    } else {
        1
    };
    let index = call.read(call.word(source));
    let set = index.map(|index| call.collection(index)).transpose()?;
    let query = Query::parse(call, set)?;
    let found = set
        .zip(query.area())
        .map(|(set, area)| find(set, area, &query));
    let found = found.into_iter().flatten();
    let Some(target) = query.target else {
        return Ok(Reply::Array(
            found.map(|found| reply(call, &query, found)).collect(),
        ));
    };
    let mut result = SortedSet::new();
    for found in found {
        let score = if query.stores_distances {
            found.distance
        } else {
            found.score
        };
        result.insert_within(found.member, score, &call.node.data.config.limits);
    }
    let (len, existed) = (result.len(), call.find(target).is_some());
    if call.put_value(target, result.into()) || existed {
        call.changed();
    }
    Ok(Reply::Integer(len as i64))
}

fn find(set: &SortedSet, area: Area, query: &Query<'_>) -> Vec<Found> {
    let rank = |limit| set.count_while(|_, score| score < limit);
    let scores = area.cells().into_iter().map(|cell| cell.scores());
    let candidates = scores.flat_map(|scores| set.range(rank(scores.start)..rank(scores.end)));
    let inside = candidates.filter_map(|(member, score)| {
        let distance = area.distance_m(Point::from_score(score))? / query.unit_m;
        Some(Found {
            member: member.clone(),
            score,
            distance,
        })
    });
    let count = query.count.unwrap_or(usize::MAX);
    let mut found: Vec<Found> = inside
        .take(if query.any { count } else { usize::MAX })
        .collect();
    let implied = (query.count.is_some() && !query.any).then_some(Order::NearestFirst);
    match query.order.or(implied) {
        Some(Order::NearestFirst) => {
            found.sort_by(|one, other| one.distance.total_cmp(&other.distance))
        }
        Some(Order::FarthestFirst) => {
            found.sort_by(|one, other| other.distance.total_cmp(&one.distance))
        }
        None => {}
    }
    found.truncate(count);
    found
}

fn reply(call: &Call<'_>, query: &Query<'_>, found: Found) -> Reply {
    let member = Reply::Bulk(found.member);
    if !query.has_details() {
        return member;
    }
    let parts = [
        Some(member),
        query.with_distance.then(|| distance_reply(found.distance)),
        query
            .with_score
            .then_some(Reply::Integer(found.score as i64)),
        query
            .with_point
            .then(|| point_reply(call, Point::from_score(found.score))),
    ];
    Reply::Array(parts.into_iter().flatten().collect())
}
