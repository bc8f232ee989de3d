//! Finds the client program. A host with Valkey may have only `redis-cli`, and the other way round.

use super::Shell;

/// The word for the program in a block or script, after [`Shell::find_client`].
const FOUND: &str = "\"$cli\"";

impl Shell<'_> {
    /// The program of the engine, and the other one.
    fn clients(&self) -> [&'static str; 2] {
        if self.scenario.engine.name().starts_with("valkey") {
            ["valkey-cli", "redis-cli"]
        } else {
            ["redis-cli", "valkey-cli"]
        }
    }

    pub(super) fn client(&self) -> &'static str {
        if self.finds_client {
            FOUND
        } else {
            self.clients()[0]
        }
    }

    /// For commands that follow the lines of [`Self::find_client`].
    pub(crate) fn with_found_client(&self) -> Self {
        Self {
            finds_client: true,
            ..self.clone()
        }
    }

    /// Lines that set `$cli`, or exit. `None` if all nodes are pods, which have a client of their own.
    pub(crate) fn find_client(&self) -> Option<String> {
        let [own, other] = self.clients();
        let mut nodes = 0..self.scenario.cluster.nodes.len();
        nodes.any(|node| self.pod(node).is_none()).then(|| {
            format!(
                "cli={own}; command -v {FOUND} >/dev/null || cli={other}\n\
                 command -v {FOUND} >/dev/null ||\n  \
                 {{ echo 'STOPPED: install redis-cli or valkey-cli.' >&2; exit 2; }}"
            )
        })
    }

    /// The first lines for a terminal. Later ones keep the familiar name, which then stands for the other program if
    /// necessary. Without `eval`, dash would refuse the name of the function even where it is not needed.
    pub(crate) fn after_client_check(&self, lines: Vec<String>) -> Vec<String> {
        let [own, other] = self.clients();
        let check = vec![
            format!("command -v {own} ||"),
            format!("  {{ command -v {other} && eval '{own}() {{ {other} \"$@\"; }}'; }} ||"),
            "  echo 'Do not begin: install redis-cli or valkey-cli.'".to_owned(),
        ];
        [check, lines].concat()
    }
}
