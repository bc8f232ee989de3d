//! The area of a search, and the cells that cover it (`geohash_helper.c`).

use std::ops::Range;

use super::grid::{Cell, EARTH_RADIUS_M, FINEST, Point};

/// Half of the equator in the Mercator projection.
const HALF_EQUATOR_M: f64 = 20_037_726.37;

/// Steps to the east and north. Their order is that of unsorted results, and decides what `ANY` finds.
const NEIGHBOURS: [(i32, i32); 9] = [
    (0, 0),
    (0, 1),
    (0, -1),
    (1, 0),
    (-1, 0),
    (1, 1),
    (-1, 1),
    (1, -1),
    (-1, -1),
];

#[derive(Clone, Copy)]
pub(super) enum Shape {
    Circle { radius_m: f64 },
    Rectangle { width_m: f64, height_m: f64 },
}

#[derive(Clone, Copy)]
pub(super) struct Area {
    pub(super) center: Point,
    pub(super) shape: Shape,
}

impl Area {
    /// The distance of a point from the center; `None` if it is outside.
    pub(super) fn distance_m(self, point: Point) -> Option<f64> {
        let distance_m = self.center.distance_m(point);
        let is_inside = match self.shape {
            Shape::Circle { radius_m } => distance_m <= radius_m,
            Shape::Rectangle { width_m, height_m } => {
                let corner = Point {
                    latitude: point.latitude,
                    ..self.center
                };
                corner.distance_m(self.center) <= height_m / 2.0
                    && point.distance_m(corner) <= width_m / 2.0
            }
        };
        is_inside.then_some(distance_m)
    }

    /// The cell of the center, and those of its neighbours that the area may reach.
    pub(super) fn cells(self) -> Vec<Cell> {
        let (longitudes, latitudes) = self.bounds();
        let level = self.level();
        let cell = self.center.cell(level);
        let is_too_fine = cell.neighbour(0, 1).latitudes().end < latitudes.end
            || cell.neighbour(0, -1).latitudes().start > latitudes.start
            || cell.neighbour(1, 0).longitudes().end < longitudes.end
            || cell.neighbour(-1, 0).longitudes().start > longitudes.start;
        let level = (level - u32::from(is_too_fine)).max(1);
        let cell = self.center.cell(level);
        let ends_inside = |area: &Range<f64>, cell: Range<f64>, step: i32| {
            level > 1
                && ((step < 0 && cell.start < area.start) || (step > 0 && cell.end > area.end))
        };
        let mut cells = Vec::new();
        for (east, north) in NEIGHBOURS {
            let neighbour = cell.neighbour(east, north);
            if !ends_inside(&longitudes, cell.longitudes(), east)
                && !ends_inside(&latitudes, cell.latitudes(), north)
                && !cells.contains(&neighbour)
            {
                cells.push(neighbour);
            }
        }
        cells
    }

    /// The level whose cells are about as large as the area. Near the poles, cells are narrower.
    fn level(self) -> u32 {
        let reach_m = match self.shape {
            Shape::Circle { radius_m } => radius_m,
            Shape::Rectangle { width_m, height_m } => width_m.hypot(height_m) / 2.0,
        };
        let doublings = (0..32).take_while(|&nth| reach_m * 2_f64.powi(nth) < HALF_EQUATOR_M);
        let latitude = self.center.latitude.abs();
        let coarser = 1 + u32::from(latitude > 66.0) + u32::from(latitude > 80.0);
        (doublings.count() as u32)
            .saturating_sub(coarser)
            .clamp(1, FINEST)
    }

    /// The longitudes and latitudes that it spans. It spans most longitudes on the side of the pole.
    fn bounds(self) -> (Range<f64>, Range<f64>) {
        let (east_m, north_m) = match self.shape {
            Shape::Circle { radius_m } => (radius_m, radius_m),
            Shape::Rectangle { width_m, height_m } => (width_m / 2.0, height_m / 2.0),
        };
        let Point {
            longitude,
            latitude,
        } = self.center;
        let north = (north_m / EARTH_RADIUS_M).to_degrees();
        let east =
            (east_m / EARTH_RADIUS_M / (latitude.abs() + north).to_radians().cos()).to_degrees();
        (
            longitude - east..longitude + east,
            latitude - north..latitude + north,
        )
    }
}
