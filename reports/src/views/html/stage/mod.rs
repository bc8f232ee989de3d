//! The picture of a cluster: a row for each shard, and a column for each zone or host.
//!
//! Replication stays within a row, so its lines never cross. The price is height, so most shards of a large cluster share one
//! row. `still` draws a real cluster. For a run, we send the empty grid and lists of changes, and the script replays these.

mod faults;
mod grid;
mod lanes;
mod marks;
mod moments;
mod network;
mod notes;
mod piles;
mod progress;
mod seats;
pub(super) mod still;

use serde::Serialize;

use self::lanes::{Bar, Lane};
use self::marks::Marks;
use self::moments::Moments;
use self::seats::Seats;
use super::RunReport;
use crate::drawing::model::Model;
use crate::history::History;

pub(super) const STYLE: &str = include_str!("stage.css");

/// `script/types.d.ts` describes these fields.
#[derive(Serialize)]
pub(super) struct Stage {
    ended: u64,
    bars: Vec<Bar>,
    lanes: Vec<Lane>,
    moments: Option<Picture>,
}

#[derive(Serialize)]
struct Picture {
    grid: String,
    columns: Vec<usize>,
    #[serde(flatten)]
    moments: Moments,
    #[serde(flatten)]
    marks: Marks,
}

impl Stage {
    /// Only the lab has `hosts`, by node. There, zones, hosts and clients can be selected.
    pub(super) fn of(model: &Model, run: &RunReport<'_>, hosts: Option<&[Option<String>]>) -> Self {
        let history = History::new(run.trace, run.findings);
        let seats = Seats::of(&history, model, hosts);
        Self {
            ended: history.times.healed_us(),
            bars: lanes::bars(&history, model),
            lanes: lanes::all(&history, &seats, run.measures),
            moments: Moments::of(model, run.trace).map(|moments| Picture {
                grid: seats.markup().into_string(),
                columns: seats.grid.column_of.clone(),
                marks: Marks::of(&history, &seats, run),
                moments,
            }),
        }
    }
}
