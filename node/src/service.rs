//! Records whether the node would execute a write, so that reports know it also while no client tries.

use redrill_cluster::{Fact, WriteRefusals};

use crate::data::{commands, eviction};
use crate::node::Node;

impl Node {
    /// Asks what the checks before a command ask, and records a change. We do this once per turn, instead of in each place
    /// that can change an answer: there are many, such as `CONFIG SET`, a promotion or an expired key.
    pub(crate) fn record_service(&mut self) {
        let data = &self.data;
        let disk = &data.persistence;
        let refusals = WriteRefusals {
            out_of_memory: eviction::is_out_of_memory(data),
            disk_failed: disk.is_troubled() && disk.refusal(&data.config).is_some(),
            too_few_replicas: !commands::has_good_replicas(data),
            paused: data.clients.paused().is_some(),
        };
        if std::mem::replace(&mut self.refusals, refusals) != refusals {
            self.data.note(Fact::Service { refusals });
        }
    }
}
