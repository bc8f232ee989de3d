//! Sorted sets whose scores are points on the earth (`geo.c`).

mod area;
mod grid;
mod query;
mod search;

use redrill_cluster::Engine;

use self::grid::{LATITUDE, LONGITUDE, Point};
use self::search::search;
use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome};
use super::shapes::{CHANGE_KEY, READ, READ_KEY, Since, WRITE};
use super::sorted_sets::{self, score};
use super::spec::{FindKeys, Group, KeySpec, Spec, command, found_by, key};
use crate::contract::reply::Reply;
use crate::data::store::SortedSet;
use crate::word::Word;

/// Coordinates have as few digits as needed, instead of 17 decimals (redis#13494).
const SHORT_COORDINATES: Since = &[Engine::Redis80];

/// The keys of a command whose options begin at `first`.
const fn may_store(first: usize) -> [KeySpec; 3] {
    [
        key(1, &["RO", "access"]),
        found_by(first, FindKeys::After("STORE"), &["OW", "update"]),
        found_by(first, FindKeys::After("STOREDIST"), &["OW", "update"]),
    ]
}

pub(super) const COMMANDS: &[Spec] = &Group::GEO.of([
    command("geoadd", -5, WRITE, geoadd)
        .about("3.2.0", "Adds members with their coordinates.")
        .keys(CHANGE_KEY),
    command("geopos", -2, READ, geopos)
        .about("3.2.0", "Reads the coordinates of members.")
        .keys(READ_KEY),
    command("geohash", -2, READ, geohash)
        .about("3.2.0", "Reads the geohashes of members.")
        .keys(READ_KEY),
    command("geodist", -4, READ, geodist)
        .about("3.2.0", "Measures the distance between two members.")
        .keys(READ_KEY),
    command("geosearch", -7, READ, search)
        .about("6.2.0", "Finds the members in a circle or a rectangle.")
        .keys(READ_KEY),
    command("geosearchstore", -8, WRITE, search)
        .about("6.2.0", "Stores the members in a circle or a rectangle.")
        .keys(&[key(1, &["OW", "update"]), key(2, &["RO", "access"])]),
    command("georadius", -6, WRITE, search)
        .about("3.2.0", "Finds or stores the members near a point.")
        .keys(&may_store(6)),
    command("georadius_ro", -6, READ, search)
        .about("3.2.10", "Finds the members near a point.")
        .keys(READ_KEY),
    command("georadiusbymember", -5, WRITE, search)
        .about("3.2.0", "Finds or stores the members near another one.")
        .keys(&may_store(5)),
    command("georadiusbymember_ro", -5, READ, search)
        .about("3.2.10", "Finds the members near another one.")
        .keys(READ_KEY),
]);

fn geoadd(call: &mut Call<'_>) -> Outcome {
    let is_option = |&index: &usize| ["nx", "xx", "ch"].iter().any(|name| call.says(index, name));
    let first = 2 + (2..).take_while(is_option).count();
    let has = |option| (2..first).any(|index| call.says(index, option));
    if !(call.words.len() - first).is_multiple_of(3) || (has("nx") && has("xx")) {
        return Err(CommandError::SYNTAX);
    }
    let mut words = call.words[..first].to_vec();
    words[0] = fixed("zadd");
    for index in (first..call.words.len()).step_by(3) {
        words.extend([
            decimal(point(call, index)?.score() as i64),
            call.word(index + 2).clone(),
        ]);
    }
    sorted_sets::run_as_zadd(call, &words)
}

/// The points of members of the command's key.
fn points(call: &mut Call<'_>, members: &[Word]) -> Result<Vec<Option<Point>>, CommandError> {
    let set = call.read_as::<SortedSet>(call.word(1))?;
    let point = |member: &Word| set?.score(member).map(Point::from_score);
    Ok(members.iter().map(point).collect())
}

fn geopos(call: &mut Call<'_>) -> Outcome {
    let points = points(call, &call.words[2..])?.into_iter();
    let replies =
        points.map(|point| point.map_or(Reply::NilArray, |point| point_reply(call, point)));
    Ok(Reply::Array(replies.collect()))
}

fn geohash(call: &mut Call<'_>) -> Outcome {
    let points = points(call, &call.words[2..])?.into_iter();
    let replies = points.map(|point| point.map(Point::geohash).map_or(Reply::Nil, Reply::bulk));
    Ok(Reply::Array(replies.collect()))
}

fn geodist(call: &mut Call<'_>) -> Outcome {
    let unit_m = match &call.words[4..] {
        [] => 1.0,
        [unit] => unit_m(unit)?,
        _ => return Err(CommandError::SYNTAX),
    };
    Ok(match points(call, &call.words[2..4])?[..] {
        [Some(one), Some(other)] => distance_reply(one.distance_m(other) / unit_m),
        _ => Reply::Nil,
    })
}

/// Parses a longitude and the latitude after it.
fn point(call: &Call<'_>, index: usize) -> Result<Point, CommandError> {
    let longitude = score(call, call.word(index))?;
    let latitude = score(call, call.word(index + 1))?;
    if !LONGITUDE.contains(longitude) || !LATITUDE.contains(latitude) {
        return Err(CommandError::err(format_args!(
            "invalid longitude,latitude pair {longitude:.6},{latitude:.6}"
        )));
    }
    Ok(Point {
        longitude,
        latitude,
    })
}

fn unit_m(name: &[u8]) -> Result<f64, CommandError> {
    match name.to_ascii_lowercase().as_slice() {
        b"m" => Ok(1.0),
        b"km" => Ok(1000.0),
        b"ft" => Ok(0.3048),
        b"mi" => Ok(1609.34),
        _ => Err(CommandError::err(
            "unsupported unit provided. please use M, KM, FT, MI",
        )),
    }
}

fn distance_reply(distance: f64) -> Reply {
    Reply::bulk(format!("{distance:.4}"))
}

fn point_reply(call: &Call<'_>, point: Point) -> Reply {
    let reply = |degrees: f64| {
        if call.has(SHORT_COORDINATES) {
            return Reply::ShortDouble(degrees);
        }
        let text = format!("{degrees:.17}");
        match call.speaks_resp3() {
            // The same number as upstream's, without the digits that a double does not hold.
            true => Reply::ShortDouble(text.parse().unwrap_or(degrees)),
            false => Reply::bulk(text.trim_end_matches('0').trim_end_matches('.').to_owned()),
        }
    };
    Reply::Array(vec![reply(point.longitude), reply(point.latitude)])
}
