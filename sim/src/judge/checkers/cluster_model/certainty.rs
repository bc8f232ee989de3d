//! What a checker may take for granted about a node. If in doubt, the answer is the one that raises no alarm.

use redrill_node::{Config, NodeId, Quirk};

use super::{ClusterModel, pairs};
use crate::judge::succession::config_with;
use crate::log::trace::{NodeNumber, Phase};

impl ClusterModel<'_> {
    /// The peer with this id, if a node has it in its table. `None` also if one of them was ever reset or lost its files,
    /// because all ids of a host have one number here, and while the cluster forms.
    pub(in crate::judge::checkers) fn member(
        &self,
        node: NodeNumber,
        id: NodeId,
    ) -> Option<NodeNumber> {
        let peer = self.number(id).filter(|peer| *peer != node)?;
        let has_left = [node, peer].iter().any(|it| self.membership.has_left(*it));
        (self.node(node)?.view.peer(peer).known && !has_left && self.phase > Some(Phase::Form))
            .then_some(peer)
    }

    /// The configuration of a node; `None` if an operator has changed a setting of its protocol.
    pub(in crate::judge::checkers) fn config_of(&self, node: NodeNumber) -> Option<Config> {
        let own = &self.header.nodes.get(usize::from(node))?.config;
        (!self.operator_commands.has_changed_rules(node)).then(|| {
            config_with(
                pairs(&self.header.config).chain(pairs(own)),
                Config::default(),
            )
        })
    }

    /// Whether an operator may have paused a node since this time. A clock that goes back prolongs a pause.
    pub(in crate::judge::checkers) fn may_be_paused(
        &self,
        node: NodeNumber,
        since_us: u64,
    ) -> bool {
        let since_us = if self.connectivity.clock_was_moved(node) {
            0
        } else {
            since_us
        };
        self.operator_commands.may_have_paused(node, since_us)
    }

    /// Whether a node can have a quirk. After a restart, it can have any engine.
    pub(in crate::judge::checkers) fn may_have(&self, node: NodeNumber, quirk: Quirk) -> bool {
        self.node(node).is_none_or(|now| now.starts > 1)
            || self.header.engines().any(|engine| engine.has(quirk))
    }

    /// Whether the timers of a node have fired in time since this one: it has run, with the same settings, and nothing has
    /// blocked its event loop or moved its clock.
    pub(in crate::judge::checkers) fn keeps_time_since(
        &self,
        node: NodeNumber,
        since_us: u64,
    ) -> bool {
        let own = self
            .header
            .nodes
            .get(usize::from(node))
            .and_then(|it| it.config.get("hz"));
        let hz = own.map(String::as_str).or_else(|| self.config("hz"));
        hz.is_none_or(|it| it.parse::<u32>().is_ok_and(|hz| hz >= 10))
            && !self.operator_commands.has_changed_rules(node)
            && (self.connectivity.steady_since_us(node)).is_some_and(|it| it <= since_us)
    }
}
