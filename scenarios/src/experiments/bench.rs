//! The drill that `redrill bench` and the benchmarks run.

/// Parameters of the benchmark drill. Half of the nodes are masters. One master is killed after a
/// quarter of the run and restarted at half of it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BenchDrill {
    /// Masters and replicas together; an even number.
    pub nodes: u16,
    /// Client operations per second, of all clients together.
    pub rate_per_s: u32,
    /// Duration of the drill, s.
    pub seconds: u32,
    /// `cluster-node-timeout`, ms.
    pub node_timeout_ms: u32,
}

impl BenchDrill {
    /// The default node-timeout for a cluster of this size, ms. Clusters of more than 100 nodes get
    /// 15 s, Redis's own default: nodes ping each other less often, as they would in production.
    #[must_use]
    pub const fn default_node_timeout_ms(nodes: u16) -> u32 {
        if nodes > 100 { 15_000 } else { 5000 }
    }

    /// The drill as TOML.
    #[must_use]
    pub fn text(&self) -> String {
        let Self {
            nodes,
            rate_per_s,
            seconds,
            node_timeout_ms,
        } = *self;
        let masters = nodes / 2;
        let (down_ms, up_ms) = (seconds * 250, seconds * 250);
        let each = f64::from(rate_per_s) / 2.0;
        format!(
            r#"schema = 1
name = "bench"
duration = "{seconds}s"

[cluster]
masters = {masters}
replicas-per-master = 1

[config]
cluster-node-timeout = {node_timeout_ms}

[workload]
clients = {{ count = 2, rate = "{each}/s", timeout = "500ms" }}
keys = "uniform(10000)"

[[step]]
at = "{down_ms}ms"
crash = "m1"
restart-after = "{up_ms}ms"
"#
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::builder::Drill;

    #[test]
    fn the_drill_is_valid_for_every_cluster_size() {
        for nodes in [6, 100, 102, 2000] {
            let bench = BenchDrill {
                nodes,
                rate_per_s: 100,
                seconds: 60,
                node_timeout_ms: BenchDrill::default_node_timeout_ms(nodes),
            };
            let text = bench.text();
            let drill = Drill::parse(&text).unwrap_or_else(|bad| panic!("{bad}"));
            assert_eq!(drill.scenario().cluster.nodes.len(), usize::from(nodes));
        }
    }
}
