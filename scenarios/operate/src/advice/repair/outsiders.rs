//! The layout of a real cluster, together with the nodes that its drill lacks: lone nodes, and old ids without an address.
//!
//! Steps can only name nodes of a layout, so these get names there. No drill has them, so results call them by their
//! address or id, also in JSON.

use crate::advice::script::shell::Shell;
use redrill_node::{Address, NodeId};
use redrill_reports::diagnostics::naming::Identity;
use redrill_reports::diagnostics::{RealNames, Sentence};

use super::as_it_is;
use super::of_run::MOST_NODES;
use super::script_steps::Repair;
use crate::import::facts::ghosts::short_id;
use crate::import::facts::lone_nodes::LoneNode;
use redrill::RealServers;
use redrill::advice::change::Change;
use redrill::advice::trial::apply::with_spare;
use redrill::drill::Condition;
use redrill::layout::Layout;

const TOO_LARGE: &str = "The cluster is too large for a simulation.";

#[derive(Clone)]
pub(super) struct Extended {
    pub(super) layout: Layout,
    outsiders: Vec<Identity>,
}

/// Whether a run has tried a change.
#[derive(Clone, Copy)]
pub(super) enum Simulated {
    Yes,
    /// With the reason, as a sentence.
    No(&'static str),
}

fn called(name: &str, real: &str) -> Identity {
    Identity {
        name: name.to_owned(),
        pod: Some(real.to_owned()),
        ..Identity::default()
    }
}

/// With slots that have no owner, no drill could begin otherwise.
pub(super) fn layout_with_gaps(drill: &str, names: &RealNames) -> Option<Layout> {
    let overrides = ["config.cluster-require-full-coverage=no".to_owned()];
    layout_of(drill, names, &overrides)
}

pub(super) fn layout_of(drill: &str, names: &RealNames, overrides: &[String]) -> Option<Layout> {
    let keys = redrill::drill::resolved("the imported drill", drill, overrides);
    let mut layout = Layout::of(keys, &RealServers::default(), &[]).ok()?;
    layout.real_names.clone_from(names);
    Some(layout)
}

impl Extended {
    pub(super) fn of(drill: &str, names: &RealNames) -> Option<Self> {
        Some(Self::around(layout_of(drill, names, &[])?))
    }

    pub(super) const fn around(layout: Layout) -> Self {
        Self {
            layout,
            outsiders: Vec::new(),
        }
    }

    /// Gives a node of the layout this name in all results.
    pub(super) fn call(&mut self, name: &str, real: &str) {
        self.outsiders.push(called(name, real));
    }

    fn add_spare(&mut self, prefix: &str, real: &str) -> Option<String> {
        let mut names = (1..=u16::MAX).map(|number| format!("{prefix}{number}"));
        let name = names.find(|name| self.layout.find(name).is_none())?;
        self.layout = with_spare(&self.layout, &name, "").ok()?;
        self.call(&name, real);
        Some(name)
    }

    /// Adds it as a dead replica of this master, and returns its name.
    pub(super) fn add_ghost(&mut self, id: NodeId, master: &str) -> Option<String> {
        let name = self.add_spare("old", &short_id(id))?;
        let (ghost, master) = (self.layout.find(&name)?, self.layout.find(master)?);
        let changed = self.layout.with_nodes(|nodes| {
            let (spec, trouble) = &mut nodes[ghost];
            spec.id = Some(id);
            spec.is_spare = false;
            spec.replica_of = Some(master);
            trouble.condition = Some(Condition::Gone);
        });
        self.layout = changed.ok()?;
        Some(name)
    }

    /// Adds it as a spare node, and returns its name.
    pub(super) fn add_lone(&mut self, lone: &LoneNode) -> Option<String> {
        let name = self.add_spare("new", &lone.address)?;
        let added = self.layout.find(&name)?;
        let Address { port, bus_port, .. } = lone.line.address;
        let ip = lone.socket().map(|socket| socket.ip());
        let changed = self.layout.with_nodes(|nodes| {
            let invented = nodes[added].0.ip;
            // The list may still have its address for its old id.
            for (spec, trouble) in nodes.iter_mut() {
                if spec.ip == ip && spec.port == port {
                    spec.ip = invented;
                    trouble.lacks_address = true;
                }
            }
            let (spec, trouble) = &mut nodes[added];
            spec.id = Some(lone.line.id);
            spec.ip = ip.or(invented);
            spec.port = port;
            trouble.lacks_address = ip.is_none();
        });
        let with_bus_port = changed.ok()?.with_keys(|keys| {
            let operations = keys
                .entry("operations")
                .or_insert(toml::Table::new().into());
            let ports = (operations.as_table_mut()).map(|table| {
                table
                    .entry("bus-ports")
                    .or_insert(toml::Table::new().into())
            });
            if let Some(toml::Value::Table(ports)) = ports.filter(|_| bus_port > 0) {
                ports.insert(name.clone(), i64::from(bus_port).into());
            }
        });
        self.layout = with_bus_port.ok()?;
        Some(name)
    }

    /// `None` if the change does not work in its run.
    pub(super) fn tried(&self, change: Change, when: Option<Sentence>) -> Option<Repair> {
        if self.layout.nodes().len() > MOST_NODES + self.outsiders.len() {
            return Some(self.repair(change, when, Simulated::No(TOO_LARGE)));
        }
        let worked = as_it_is::tried(&self.layout, change, None).ok()?;
        Some(self.repair(worked.change, when, Simulated::Yes))
    }

    pub(super) fn repair(
        &self,
        change: Change,
        when: Option<Sentence>,
        simulated: Simulated,
    ) -> Repair {
        let mut change = change.with_precautions();
        let note = match simulated {
            Simulated::Yes => super::of_run::WORKED,
            Simulated::No(reason) => {
                change.title += " (not simulated)";
                reason
            }
        };
        let mut layout = self.layout.clone();
        let is_listed = |name: &&str| self.outsiders.iter().all(|outsider| outsider.name != *name);
        let listed = self.layout.nodes().iter().map(|spec| spec.name.as_str());
        let listed = listed.filter(is_listed);
        let listed = listed.map(|name| called(name, self.layout.real_names.of(name)));
        let all: Vec<Identity> = self.outsiders.iter().cloned().chain(listed).collect();
        layout.real_names = RealNames::new(&all);

        let mut repair = Repair::new(&Shell::for_layout(&layout), &change, when, note);
        let names = RealNames::new(&self.outsiders);
        repair
            .sentences_mut()
            .for_each(|sentence| sentence.fix_names(&names));
        repair
    }
}
