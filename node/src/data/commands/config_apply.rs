//! Applies configuration changes at run time (the `apply` functions of `config.c`).

use crate::config::Config;
use crate::data::replication;
use crate::node::Node;

/// Why a new value cannot take effect while the node runs; `None` if it can. The node opens its
/// sockets only at start, and it does not support TLS.
pub(super) fn refusal(config: &Config, directive: &str, value: &str) -> Option<&'static str> {
    let reason = match directive {
        "port" | "bind" => "Unable to listen on this port. Check server logs.",
        "tls-port" | "tls-cluster" | "tls-replication" => "redrill does not support TLS",
        _ => return None,
    };
    (config.get(directive).as_deref() != Some(value.trim())).then_some(reason)
}

/// Applies the settings that are copied elsewhere. All others are read from the configuration when
/// they are needed.
pub(super) fn changes(node: &mut Node, before: &Config) {
    let config = &node.data.config;
    node.cluster.configure(config.protocol());
    let delay = "key-load-delay";
    let delays_us = [before, config].map(|config| config.number_of(delay).unsigned_abs());
    if let Some(loading) = &mut node.data.loading
        && delays_us[0] != delays_us[1]
    {
        loading.reschedule(node.data.now.mono, delays_us[0], delays_us[1]);
    }
    let config = &node.data.config;
    if config.repl_backlog_size_bytes != before.repl_backlog_size_bytes {
        let limit_bytes = config.repl_backlog_size_bytes;
        node.data.replication.resize_backlog(limit_bytes);
    }
    let needs = |config: &Config| (config.min_replicas_to_write, config.min_replicas_max_lag_s);
    if needs(&node.data.config) != needs(before) {
        replication::count_good_replicas(&mut node.data);
    }
}
