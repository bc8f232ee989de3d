//! Finds the client program. A host with Valkey may have only `redis-cli`, and the other way round.

use super::Shell;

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
        self.clients()[0]
    }

    /// Lines for a block or script, which exit without a client. Later lines keep the familiar name: if necessary, a link
    /// gives it to the other program. `None` if all nodes are pods, which have a client of their own.
    pub(crate) fn find_client(&self) -> Option<String> {
        let [own, other] = self.clients();
        let mut nodes = 0..self.scenario.cluster.nodes.len();
        nodes.any(|node| self.pod(node).is_none()).then(|| {
            format!(
                "command -v {own} >/dev/null || {{ other=$(command -v {other}) &&\n  \
                 links=$(mktemp -d) && ln -s \"$other\" \"$links/{own}\" &&\n  \
                 PATH=$PATH:$links; }} ||\n  \
                 {{ echo 'STOPPED: install redis-cli or valkey-cli.' >&2; exit 2; }}"
            )
        })
    }

    /// Puts a check before these lines for a terminal. If only the other client is installed, it defines a function with
    /// the usual name that calls it. Without `eval`, dash would refuse that name even where the function is not needed.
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
