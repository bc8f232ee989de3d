//! The cost of a client operation: the same small drill in both worlds, with few operations and
//! with many. Compare the results with each other; the absolute times depend on the machine.

#![allow(
    missing_docs,
    clippy::unwrap_used,
    reason = "a benchmark may panic and has no callers"
)]

use divan::Bencher;
use redrill::Drill;
use redrill::internal::BenchDrill;
use redrill_sim::checkers::check;
use redrill_sim::{Run, WorldKind, run};

fn main() {
    divan::main();
}

/// Ten seconds of a cluster with three masters and three replicas.
fn drill(rate_per_s: u32) -> Drill {
    let bench = BenchDrill {
        nodes: 6,
        rate_per_s,
        seconds: 10,
        node_timeout_ms: BenchDrill::default_node_timeout_ms(6),
    };
    Drill::parse(bench.text()).unwrap()
}

fn run_in(world: WorldKind, drill: &Drill) -> Run {
    run(drill.scenario(), 0, world).unwrap()
}

#[divan::bench(args = [2, 100, 1000], sample_count = 20)]
fn event_world(bencher: Bencher<'_, '_>, rate_per_s: u32) {
    let drill = drill(rate_per_s);
    bencher.bench(|| run_in(WorldKind::Event, &drill));
}

#[divan::bench(args = [100, 1000], sample_count = 2, sample_size = 1)]
fn turmoil_world(bencher: Bencher<'_, '_>, rate_per_s: u32) {
    let drill = drill(rate_per_s);
    bencher.bench(|| run_in(WorldKind::Turmoil, &drill));
}

#[divan::bench(args = [100, 1000], sample_count = 20)]
fn checks(bencher: Bencher<'_, '_>, rate_per_s: u32) {
    let run = run_in(WorldKind::Event, &drill(rate_per_s));
    bencher.bench(|| check(&run.trace));
}
