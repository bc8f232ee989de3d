//! Known bugs that are recognized from the run of a real server.

use redrill::hunt::{AlarmKind, Case, Hunt, Known};
use redrill::sim::checkers::Invariant;
use redrill::{LibraryDrill, RealServers};

/// The cause of the alarm that a drill of the library raises. The built-in nodes get no drill, so they cannot find it.
fn cause(name: &str, server: &str, code: Invariant) -> Option<&'static str> {
    let drill = LibraryDrill::named(name).unwrap().text.parse().unwrap();
    let hunt = Hunt::new(&[]).on(RealServers::default().server(server).unwrap());
    let (hunt, mut case) = (hunt.unwrap(), Case { drill, seed: 0 });
    let alarm = hunt.real().unwrap().alarm(&case, AlarmKind::Broken(code));
    case.drill.insert("engine".into(), "none".into());
    Known::behind_real(&case, &alarm.unwrap()).map(|it| it.name)
}

#[test]
fn a_fail_mark_right_after_a_start_is_recognized() {
    if let Some(server) = super::other_server("v=9.1") {
        assert_eq!(
            cause("quorum-of-one", &server, Invariant::F),
            Some("quorum-of-one")
        );
    }
}
