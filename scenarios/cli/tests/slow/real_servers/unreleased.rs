//! Builds with the version 255.255.255.

use redrill::RealServers;
use redrill::hunt::Hunt;
use redrill_sim::find_server;

use super::{Drill, other_server};
use crate::support::installed::needs;

/// A program that says that it is an unreleased build of this server, and has these bytes in its file.
fn unreleased(drill: &Drill, server: &str, bytes: &[u8]) -> String {
    let code = format!(
        "int puts(const char *); int main() {{ puts(\"{server} server v=255.255.255\"); }}"
    );
    let path = drill.compile(server, "-O0", &code);
    std::fs::write(&path, [&std::fs::read(&path).unwrap(), bytes].concat()).unwrap();
    path
}

/// The servers of a hunt with `--server` and this value, as results name them.
fn named(server: &str) -> String {
    let hunt = Hunt::new(&[]).on(RealServers::default().server(server).unwrap());
    hunt.unwrap().real().unwrap().builds.to_string()
}

#[test]
fn an_unreleased_build_is_judged_as_the_release_whose_directives_it_has() {
    needs!(RedisServer);
    let servers = [
        ("Redis", Some("redis-server".to_owned())),
        ("Redis", other_server("v=8.8")),
        ("Valkey", other_server("v=9.1")),
    ];
    for (name, server) in servers {
        let Some(server) = server else { continue };
        let (drill, released) = (Drill::new(""), find_server(server.as_ref()).unwrap());
        let path = unreleased(&drill, name, &std::fs::read(&released.path).unwrap());
        let wanted = format!("judged as {}", released.build.engine.line().name());
        assert!(named(&path).ends_with(&wanted), "{}", named(&path));
        assert!(!named(&server).contains("judged as"));
    }
}

#[test]
fn the_user_can_name_the_engine_of_an_unreleased_build() {
    let drill = Drill::new("");
    let path = unreleased(&drill, "Valkey", b"");
    assert!(named(&path).ends_with("judged as valkey-7.2"));
    assert!(named(&format!("valkey-8.1={path}")).ends_with("judged as valkey-8.1"));
}
