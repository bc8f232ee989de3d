//! The arguments of `GEOSEARCH`, `GEORADIUS` and their variants.

use redrill_cluster::Engine::Valkey90;

use super::area::{Area, Shape};
use super::grid::Point;
use super::{point, unit_m};
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, text};
use crate::data::commands::number::float_of;
use crate::data::commands::spec::Flags;
use crate::data::store::SortedSet;
use crate::word::Word;

#[derive(Clone, Copy)]
enum Center {
    Member(Point),
    Given(Point),
}

#[derive(Clone, Copy)]
pub(super) enum Order {
    NearestFirst,
    FarthestFirst,
}

#[derive(Default)]
pub(super) struct Query<'a> {
    center: Option<Center>,
    shape: Option<Shape>,
    /// The unit of distances in the result.
    pub(super) unit_m: f64,
    pub(super) order: Option<Order>,
    pub(super) count: Option<usize>,
    /// Whether the search ends when it has `count` results, instead of finding the nearest ones.
    pub(super) any: bool,
    pub(super) with_distance: bool,
    pub(super) with_score: bool,
    pub(super) with_point: bool,
    /// The key that gets the result.
    pub(super) target: Option<&'a Word>,
    pub(super) stores_distances: bool,
}

impl<'a> Query<'a> {
    pub(super) fn parse(call: &Call<'a>, set: Option<&SortedSet>) -> Result<Self, CommandError> {
        let mut query = Self::default();
        let mut index = match call.spec.name {
            "geosearch" => 2,
            "geosearchstore" => {
                query.target = Some(call.word(1));
                3
            }
            "georadius" | "georadius_ro" => {
                query.center = Some(Center::Given(point(call, 2)?));
                query.parse_circle(call, 4)?;
                6
            }
            _ if set.is_none() => 5,
            _ => {
                query.center = Some(member(call, set, 2)?);
                query.parse_circle(call, 3)?;
                5
            }
        };
        while index < call.words.len() {
            index += 1 + query.parse_option(call, set, index)?;
        }
        query.check(call).map(|()| query)
    }

    pub(super) fn area(&self) -> Option<Area> {
        let (Center::Member(center) | Center::Given(center)) = self.center?;
        self.shape.map(|shape| Area { center, shape })
    }

    pub(super) const fn has_details(&self) -> bool {
        self.with_distance || self.with_score || self.with_point
    }

    /// Returns the number of its arguments.
    fn parse_option(
        &mut self,
        call: &Call<'a>,
        set: Option<&SortedSet>,
        index: usize,
    ) -> Result<usize, CommandError> {
        let (option, first) = (call.word(index).to_ascii_lowercase(), index + 1);
        let writes = call.spec.flags.contains(Flags::WRITE);
        match (option.as_slice(), call.words.get(first)) {
            (b"withdist", _) => self.with_distance = true,
            (b"withhash", _) => self.with_score = true,
            (b"withcoord", _) => self.with_point = true,
            (b"any", _) => self.any = true,
            (b"asc", _) => self.order = Some(Order::NearestFirst),
            (b"desc", _) => self.order = Some(Order::FarthestFirst),
            (b"count", Some(_)) => {
                call.integer(first)?;
                self.count = Some(call.number_from(first, 1, "ERR COUNT must be > 0")?);
                return Ok(1);
            }
            (b"storedist", _) if writes && is_search(call) => self.stores_distances = true,
            _ if is_search(call) => return self.parse_area(call, set, &option, first),
            (b"store" | b"storedist", Some(key)) if writes => {
                self.target = Some(key);
                self.stores_distances = option == b"storedist";
                return Ok(1);
            }
            _ => return Err(CommandError::SYNTAX),
        }
        Ok(0)
    }

    /// Like [`Query::parse_option`], for the center and the shape of `GEOSEARCH`.
    fn parse_area(
        &mut self,
        call: &Call<'_>,
        set: Option<&SortedSet>,
        option: &[u8],
        first: usize,
    ) -> Result<usize, CommandError> {
        match (option, call.words.len() - first, self.center, self.shape) {
            (b"frommember", 1.., None | Some(Center::Member(_)), _) => {
                self.center = Some(member(call, set, first)?);
                Ok(1)
            }
            (b"fromlonlat", 2.., None | Some(Center::Given(_)), _) => {
                self.center = Some(Center::Given(point(call, first)?));
                Ok(2)
            }
            (b"byradius", 2.., _, None | Some(Shape::Circle { .. })) => {
                self.parse_circle(call, first).map(|()| 2)
            }
            (b"bybox", 3.., _, None | Some(Shape::Rectangle { .. })) => {
                self.parse_rectangle(call, first).map(|()| 3)
            }
            _ => Err(CommandError::SYNTAX),
        }
    }

    fn parse_circle(&mut self, call: &Call<'_>, first: usize) -> Result<(), CommandError> {
        let radius = length(call, first, "radius")?;
        if radius < 0.0 {
            return Err(CommandError::err("radius cannot be negative"));
        }
        self.unit_m = unit_m(call.word(first + 1))?;
        self.shape = Some(Shape::Circle {
            radius_m: radius * self.unit_m,
        });
        Ok(())
    }

    fn parse_rectangle(&mut self, call: &Call<'_>, first: usize) -> Result<(), CommandError> {
        let width = length(call, first, "width")?;
        let height = length(call, first + 1, "height")?;
        if width < 0.0 || height < 0.0 {
            return Err(CommandError::err("height or width cannot be negative"));
        }
        self.unit_m = unit_m(call.word(first + 2))?;
        self.shape = Some(Shape::Rectangle {
            width_m: width * self.unit_m,
            height_m: height * self.unit_m,
        });
        Ok(())
    }

    fn check(&self, call: &Call<'_>) -> Result<(), CommandError> {
        let one_of = |options| {
            format!(
                "exactly one of {options} can be specified for {}",
                text(call.word(0))
            )
        };
        let error = if self.target.is_some() && self.has_details() {
            let what = if is_search(call) {
                "GEOSEARCHSTORE"
            } else {
                "STORE option in GEORADIUS"
            };
            format!("{what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
        } else if is_search(call) && self.center.is_none() {
            one_of("FROMMEMBER or FROMLONLAT")
        } else if is_search(call) && self.shape.is_none() {
            one_of(if call.has(&[Valkey90]) {
                "BYRADIUS, BYBOX and BYPOLYGON"
            } else {
                "BYRADIUS and BYBOX"
            })
        } else if self.any && self.count.is_none() {
            "the ANY argument requires COUNT argument".to_owned()
        } else {
            return Ok(());
        };
        Err(CommandError::err(error))
    }
}

fn is_search(call: &Call<'_>) -> bool {
    call.spec.name.starts_with("geosearch")
}

fn length(call: &Call<'_>, index: usize, what: &str) -> Result<f64, CommandError> {
    float_of(call, call.word(index))
        .ok_or_else(|| CommandError::err(format_args!("need numeric {what}")))
}

/// If the key does not exist, any member is accepted, and the result is empty.
fn member(call: &Call<'_>, set: Option<&SortedSet>, index: usize) -> Result<Center, CommandError> {
    let name = call.word(index);
    match set.map_or(Some(0.0), |set| set.score(name)) {
        Some(score) => Ok(Center::Member(Point::from_score(score))),
        None if call.has(&[Valkey90]) => Err(CommandError::err(format_args!(
            "member {} does not exist",
            text(name)
        ))),
        None => Err(CommandError::err("could not decode requested zset member")),
    }
}
