//! The picture of a cluster: a row for each shard, and a column for each zone or host.
//!
//! Replication stays within a row, so its lines never cross. The price is height, so most shards of a large cluster share one
//! row. `still` draws a real cluster. For a run, we send the empty grid and lists of changes, and the script replays these.

mod captions;
mod faults;
mod flows;
mod grid;
mod lanes;
mod marks;
mod moments;
mod network;
mod notes;
mod piles;
mod progress;
mod seats;
#[cfg(feature = "command")]
pub(super) mod still;

use serde::Serialize;

use self::captions::Caption;
use self::flows::Flows;
use self::lanes::{Bar, Lane};
use self::marks::Marks;
use self::moments::Moments;
use self::seats::Seats;
use super::RunReport;
use crate::drawing::model::Model;
use crate::history::History;
use crate::results::summary::Answer;

pub(super) const STYLE: &str = include_str!("stage.css");

/// `script/types.d.ts` describes these fields.
#[derive(Serialize)]
pub(super) struct Stage {
    ended: u64,
    bars: Vec<Bar>,
    lanes: Vec<Lane>,
    captions: Vec<Caption>,
    moments: Option<Picture>,
}

#[derive(Serialize)]
struct Picture {
    grid: String,
    columns: Vec<usize>,
    hosts: Vec<Option<String>>,
    flows: Flows,
    #[serde(flatten)]
    moments: Moments,
    #[serde(flatten)]
    marks: Marks,
}

impl Stage {
    /// Only the lab has `hosts`, by node. There, zones, hosts and clients can be selected.
    pub(super) fn of(
        model: &Model,
        run: &RunReport<'_>,
        answer: &Answer,
        hosts: Option<&[Option<String>]>,
    ) -> Self {
        let history = History::new(run.trace, run.findings);
        let seats = Seats::of(&history, model, hosts);
        let flows = Flows::of(&history, &seats);
        Self {
            ended: history.times.healed_us(),
            bars: lanes::bars(&history, model),
            lanes: lanes::all(&history, &seats, &flows, run.measures),
            captions: captions::all(&history, model, run.measures, answer),
            moments: Moments::of(model, run.trace).map(|moments| Picture {
                grid: seats.markup().into_string(),
                columns: seats.grid.column_of.clone(),
                hosts: seats.hosts.clone(),
                flows,
                marks: Marks::of(&history, &seats, run),
                moments,
            }),
        }
    }
}
