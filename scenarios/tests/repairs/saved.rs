//! Cases as files. A seed draws another case whenever the generator grows, so a drill that once failed is kept here.
//!
//! A file is a drill with one more table, `[circumstances]`, which has the rest of its case.

use std::path::Path;

use redrill::RealServers;
use toml::Table;

use crate::case::{Case, Circumstances, scenario};

pub(crate) const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/repairs/drills");

const TABLE: &str = "circumstances";

/// The names of the files in [`FOLDER`], without their ending.
pub(crate) fn names() -> Vec<String> {
    let paths = std::fs::read_dir(FOLDER).unwrap();
    let stems = paths.map(|entry| Some(entry.ok()?.path().file_stem()?.to_str()?.to_owned()));
    let mut names: Vec<String> = stems.map(Option::unwrap).collect();
    names.sort();
    names
}

impl Case {
    pub(crate) fn saved(name: &str, server: Option<&str>) -> Self {
        let text = std::fs::read_to_string(format!("{FOLDER}/{name}.toml")).unwrap();
        let mut drill: Table = text.parse().unwrap();
        let at: Circumstances = drill.remove(TABLE).unwrap().try_into().unwrap();
        let servers = server.map(|path| RealServers::default().server(path).unwrap());
        let drill = drill.to_string();
        Self {
            scenario: scenario(&drill, servers.as_ref()),
            drill,
            at,
        }
    }

    pub(crate) fn save(&self, file: &Path) {
        let mut drill: Table = self.drill.parse().unwrap();
        drill.insert(TABLE.into(), Table::try_from(&self.at).unwrap().into());
        std::fs::write(file, drill.to_string()).unwrap();
    }
}
