//! Points on the earth, and the grid that turns them into scores (`geohash.c`).
//!
//! Floating-point operations have upstream's order, because clients see all digits of the results.

use std::ops::Range;

pub(super) const EARTH_RADIUS_M: f64 = 6_372_797.560_856;

/// A score has this many bits of each coordinate.
pub(super) const FINEST: u32 = 26;

pub(super) const LONGITUDE: Axis = Axis(180.0);
/// The Mercator projection ends here.
pub(super) const LATITUDE: Axis = Axis(85.051_128_78);

/// The degrees from minus this number to this number. At each level, it is divided into twice as many parts.
#[derive(Clone, Copy)]
pub(super) struct Axis(f64);

impl Axis {
    pub(super) fn contains(self, degrees: f64) -> bool {
        degrees.abs() <= self.0
    }

    fn index(self, degrees: f64, level: u32) -> u32 {
        ((degrees + self.0) / (2.0 * self.0) * f64::from(1 << level)) as u32
    }

    fn part(self, index: u32, level: u32) -> Range<f64> {
        let edge = |index| f64::from(index) / f64::from(1 << level) * (2.0 * self.0) - self.0;
        edge(index)..edge(index.wrapping_add(1))
    }

    fn middle(self, index: u32) -> f64 {
        let part = self.part(index, FINEST);
        part.start.midpoint(part.end).clamp(-self.0, self.0)
    }
}

/// Degrees.
#[derive(Clone, Copy)]
pub(super) struct Point {
    pub(super) longitude: f64,
    pub(super) latitude: f64,
}

impl Point {
    pub(super) fn from_score(score: f64) -> Self {
        let even_bits = |bits: i64| {
            (0..32)
                .map(|nth| ((bits >> (2 * nth) & 1) as u32) << nth)
                .sum()
        };
        let bits = score as i64;
        Self {
            longitude: LONGITUDE.middle(even_bits(bits >> 1)),
            latitude: LATITUDE.middle(even_bits(bits)),
        }
    }

    pub(super) fn score(self) -> u64 {
        self.cell(FINEST).bits()
    }

    pub(super) fn cell(self, level: u32) -> Cell {
        Cell {
            column: LONGITUDE.index(self.longitude, level),
            row: LATITUDE.index(self.latitude, level),
            level,
        }
    }

    /// The standard geohash, whose latitudes reach the poles. Upstream's eleventh digit is always 0.
    pub(super) fn geohash(self) -> Vec<u8> {
        const DIGITS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
        let row = Axis(90.0).index(self.latitude, FINEST);
        let bits = Cell {
            row,
            ..self.cell(FINEST)
        }
        .bits();
        let digit = |nth: u32| DIGITS[(bits >> (2 * FINEST - 5 * nth) & 31) as usize];
        (1..=10).map(digit).chain(*b"0").collect()
    }

    /// The haversine formula.
    pub(super) fn distance_m(self, other: Self) -> f64 {
        let (from, to) = (self.latitude.to_radians(), other.latitude.to_radians());
        let east = ((other.longitude.to_radians() - self.longitude.to_radians()) / 2.0).sin();
        if east == 0.0 {
            return EARTH_RADIUS_M * (to - from).abs();
        }
        let north = ((to - from) / 2.0).sin();
        let haversine = north * north + from.cos() * to.cos() * east * east;
        2.0 * EARTH_RADIUS_M * haversine.sqrt().min(1.0).asin()
    }
}

/// A rectangle of the grid. Its points have consecutive scores.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Cell {
    column: u32,
    row: u32,
    level: u32,
}

impl Cell {
    fn bits(self) -> u64 {
        let spread = |index: u32| {
            (0..32)
                .map(|nth| u64::from(index >> nth & 1) << (2 * nth))
                .sum::<u64>()
        };
        spread(self.column) << 1 | spread(self.row)
    }

    pub(super) fn scores(self) -> Range<f64> {
        let score = |bits: u64| (bits << (2 * (FINEST - self.level))) as f64;
        score(self.bits())..score(self.bits() + 1)
    }

    pub(super) fn longitudes(self) -> Range<f64> {
        LONGITUDE.part(self.column, self.level)
    }

    pub(super) fn latitudes(self) -> Range<f64> {
        LATITUDE.part(self.row, self.level)
    }

    /// The grid wraps around at its edges.
    pub(super) fn neighbour(self, east: i32, north: i32) -> Self {
        let moved = |index: u32, by| match by {
            0 => index,
            _ => index.wrapping_add_signed(by) % (1 << self.level),
        };
        Self {
            column: moved(self.column, east),
            row: moved(self.row, north),
            ..self
        }
    }
}
