//! What a hunt searches in: its engines, its servers, and the drill from which its own ones are made.

use std::collections::BTreeMap;
use std::path::Path;

use redrill_node::{Engine, UnknownServer};
use toml::Table;

use super::generate::Shape;
use super::guide::Guide;
use super::{Case, Real};
use crate::drill::{DrillFile, InvalidDrill};
use crate::run::servers::RealServers;

/// Where random drills come from.
#[derive(Clone, Debug)]
pub struct Hunt {
    pub(super) engines: Vec<Engine>,
    pub(super) style: Style,
    pub(super) servers: Servers,
    pub(super) base: Option<(Table, Shape)>,
    pub(super) unknown_servers: Vec<UnknownServer>,
    pub(super) real: Option<Real>,
    pub(super) guide: Option<Guide>,
    /// The drills of a guided search that a report may name. A seed alone does not give them again.
    pub(super) named: BTreeMap<u64, Case>,
}

/// In which servers a hunt searches.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Servers {
    /// Servers without the known bugs, so that every alarm is new.
    #[default]
    Fixed,
    /// Servers as they were released.
    Released,
}

/// How random drills choose their faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Style {
    /// Each drill has a few kinds of fault.
    #[default]
    Swarm,
    /// Each fault is of any kind, at any time. For comparison.
    Uniform,
}

impl Hunt {
    /// Random clusters with one of these engines.
    #[must_use]
    pub fn new(engines: &[Engine]) -> Self {
        Self {
            engines: engines.to_vec(),
            style: Style::default(),
            servers: Servers::default(),
            base: None,
            real: None,
            guide: None,
            named: BTreeMap::new(),
            unknown_servers: Vec::new(),
        }
    }

    /// Random faults in the cluster of a drill, in addition to its own steps.
    ///
    /// # Errors
    /// [`InvalidDrill`] if the drill cannot be read.
    pub fn in_drill(file: &Path) -> Result<Self, InvalidDrill> {
        Self::in_drill_for(file, &RealServers::default())
    }

    /// The same for a drill that may have directives which only these servers know. [`Self::on`] must follow.
    ///
    /// # Errors
    /// [`InvalidDrill`] if the drill cannot be read.
    pub fn in_drill_for(file: &Path, servers: &RealServers) -> Result<Self, InvalidDrill> {
        let found = DrillFile::find(file)?;
        let parsed = servers.parse(&found, &[])?;
        let scenario = parsed.scenario;
        // A valid drill is valid TOML.
        let mut drill: Table = toml::from_str(&found.text).unwrap_or_default();
        keep_files(&mut drill, file.parent().unwrap_or(Path::new("")));
        if parsed.cluster_text.is_some() {
            drill = crate::drill::resolved(&found.shown, &found.text, &[]);
        }
        let shape = Shape::of(&scenario);
        Ok(Self {
            engines: vec![scenario.engine],
            style: Style::default(),
            servers: Servers::default(),
            base: Some((drill, shape)),
            real: None,
            guide: None,
            named: BTreeMap::new(),
            unknown_servers: scenario.unknown_servers,
        })
    }

    /// The servers that the drill of this hunt names, but that redrill does not know.
    #[must_use]
    pub fn unknown_servers(&self) -> &[UnknownServer] {
        &self.unknown_servers
    }

    #[must_use]
    pub fn with_style(mut self, style: Style) -> Self {
        self.style = style;
        self
    }

    #[must_use]
    pub fn in_servers(mut self, servers: Servers) -> Self {
        self.servers = servers;
        self
    }
}

/// The recordings that a drill refers to are relative to its folder, and the new drills have none.
fn keep_files(drill: &mut Table, folder: &Path) {
    let weather = drill.get_mut("weather").and_then(toml::Value::as_table_mut);
    let Some(weather) = weather else { return };
    for key in ["trace", "rtt-trace", "records"] {
        if let Some(toml::Value::String(file)) = weather.get_mut(key) {
            let path = folder.join(&*file);
            *file = std::path::absolute(&path)
                .unwrap_or(path)
                .display()
                .to_string();
        }
    }
}
