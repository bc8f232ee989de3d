//! For the command and `redrill-operate`. Any release may change it.

pub use crate::builder::live::{Leader, LiveDrill};
pub use crate::builder::seeds::Depth;
pub use crate::drill::deployment_file::DeploymentFile;
pub use crate::drill::grid::seeds;
pub use crate::drill::library::findings::{FINDINGS, Finding};
pub use crate::drill::objectives::limits_as_overrides;
pub use crate::drill::stand_ins::replace_passwords;
pub use crate::drill::starter::STARTER_DRILL;
pub use crate::drill::text_file::{
    check_size, check_text, decode_text, decode_text_lossy, decoded, file_name, read_file,
    read_stream, read_text_file,
};
pub use crate::drill::{
    Diagnostic, ParsedDrill, TextStyle, duration, even_slots, keys, load, named_files, on_cluster,
    parse, read_text, record, selector_words, slowest_failover_us, tables,
};
#[cfg(feature = "experiments")]
pub use crate::experiments::{
    bench::BenchDrill,
    calibration,
    sweep::{Journal, JournalError},
    trials::Watch,
    tuning::{Tuner, TuningOptions},
    upgrade,
};
pub use crate::real_time::clock::{Clock, Rehearsal};
pub use crate::real_time::gateway;
pub use crate::real_time::ports::free_ports;
pub use crate::run::judge::{replay, with_real_names};
pub use crate::run::runner::Runner;
#[cfg(any(feature = "experiments", feature = "hunt"))]
pub use crate::run::shard::{BadAssignment, BadShard, Shard};
pub use crate::run::{cores, memory};
pub use crate::steer::{LiveStep, Session, Transcript};
