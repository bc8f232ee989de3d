//! Writes `[data]` and `[workload]`.

use std::fmt::Write;

use redrill_reports::text::grouped;

use super::toml_text::comment;
use crate::import::facts::real_cluster::RealCluster;

const MEBIBYTE: f64 = 1_048_576.0;

pub(super) fn write_data(known: &RealCluster, text: &mut String) {
    let answers = known.all_answers();
    let sizes = answers.filter_map(|it| it.number("used_memory_dataset"));
    let largest = sizes.fold(0.0, f64::max) / MEBIBYTE;
    if largest >= 1.0 {
        let _ = writeln!(
            text,
            "\n[data]\nsize = \"{largest:.0}MiB\"   # the largest used_memory_dataset in INFO"
        );
    }
}

pub(super) fn write_workload(known: &RealCluster, text: &mut String) {
    text.push_str("\n[workload]\n");
    let answers = || known.all_answers();
    let operations: f64 = answers()
        .filter_map(|it| it.number("instantaneous_ops_per_sec"))
        .sum();
    let writes: Vec<f64> = answers().filter_map(|it| it.writes_per_s).collect();
    if !writes.is_empty() {
        let (operations, writes) = (
            grouped(operations as u64),
            grouped(writes.iter().sum::<f64>() as u64),
        );
        comment(
            text,
            &format!(
                "The real cluster had {operations} commands/s, and changed {writes} keys/s (INFO). A small load is \
                     enough to see what a failure does, and runs faster."
            ),
        );
    }
    text.push_str("clients = { per-zone = 1, rate = \"100/s\", timeout = \"500ms\" }\n");
}
