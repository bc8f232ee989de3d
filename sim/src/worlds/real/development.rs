//! Which engine judges a build of the branch `unstable`, whose version is always 255.255.255.
//!
//! Nearly every release line adds directives, and their names are in the file of the server. A build between two releases
//! has some rules of each, so the nearest engine is only the best that we have.

use redrill_node::{Config, Engine};

/// The newest line of the same server of whose new directives the program has more than half. We do not ask for all, because
/// some depend on the options of the build.
pub(super) fn nearest_engine(program: &[u8], newest: Engine) -> Engine {
    let all = Engine::ALL.iter().copied();
    let lines = Vec::from_iter(all.filter(|it| it.server() == newest.server()));
    let has = |name: &&str| memchr::memmem::find(program, format!("{name}\0").as_bytes()).is_some();
    let is_reached = |pair: &&[Engine]| {
        let directives = Config::directives().iter();
        let added = directives.filter(|it| it.is_in(pair[1]) && !it.is_known_to(pair[0]));
        let (found, missing): (Vec<_>, Vec<_>) = added.map(|it| it.name).partition(has);
        found.len() > missing.len() || missing.is_empty()
    };
    let reached = lines.windows(2).rfind(is_reached).map(|pair| pair[1]);
    reached.or(lines.first().copied()).unwrap_or(newest)
}
