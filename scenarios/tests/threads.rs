//! A user's test may prepare a drill on one thread, and run or judge it on another.

const fn is_send<T: Send>() {}

#[test]
fn drills_and_results_can_move_to_another_thread() {
    is_send::<redrill::Drill>();
    is_send::<redrill::Outcome>();
    is_send::<redrill::RunDrillError>();
    is_send::<redrill::Cluster>();
    is_send::<redrill::sweep::Sweep>();
    is_send::<redrill::sim::trace::Trace>();
}
